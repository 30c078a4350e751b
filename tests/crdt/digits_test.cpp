// Hex and base64: each string of bytes has one text, and no other text is accepted.
#include <dunlin/crdt/bytes/digits.hpp>
#include <gtest/gtest.h>

TEST(digits, in_hex_are_two_for_each_byte) { EXPECT_EQ(dunlin::to_hex({"\x00\x9f\xa0\xff", 4}), "009fa0ff"); }

TEST(digits, in_base64_are_padded_and_read_back) {
    std::pair<std::string, std::string> const all[] = {{"", ""},        {"f", "Zg=="},        {"fo", "Zm8="},
                                                       {"foo", "Zm9v"}, {"foob", "Zm9vYg=="}, {"\xFB\xFF\xFE", "+//+"}};
    for (auto& [bytes, text] : all) {
        EXPECT_EQ(dunlin::to_base64(bytes), text);
        EXPECT_EQ(dunlin::from_base64(text), bytes);
    }
    for (auto wrong : {"Zg", "Zg=", "Zh==", "Zm9=", "Z===", "====", "Zg==Zg==", "Z=g=", "-__-"})
        EXPECT_FALSE(dunlin::from_base64(wrong)) << wrong;
}

TEST(digits, of_base64url_are_the_64_of_its_alphabet) {
    std::string_view const alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
    for (int c = 0; c < 256; ++c) {
        std::string const text{'A', 'A', 'A', char(c)};
        std::uint8_t bytes[3] = {};
        auto value = alphabet.find(char(c));
        ASSERT_EQ(dunlin::from_base64url(text, bytes), value != alphabet.npos) << c;
        if (value == alphabet.npos) continue;
        EXPECT_EQ(std::size_t(bytes[2]), value);
        EXPECT_EQ(dunlin::to_base64url({reinterpret_cast<char const*>(bytes), 3}), text);
    }
}
