#include <boost/json/value.hpp>
#include <dunlin/crdt/decimal.hpp>
#include <dunlin/crdt/json/value_from_json.hpp>
#include <gtest/gtest.h>

namespace decimal_test {
using dunlin::decimal;

TEST(decimal, has_bytes_that_sort_like_its_numbers) {
    std::vector<std::string> const rising{"-1000", "-10.01", "-10", "-9.99", "-1.1", "-1",  "-0.11", "-0.1", "-0.001",
                                          "0",     "0.001",  "0.1", "0.11",  "1",    "1.1", "9.99",  "10",   "10.01"};
    for (std::size_t k = 0; k < rising.size(); ++k) {
        EXPECT_EQ(decimal(rising[k]).text(), rising[k]);
        EXPECT_TRUE(k == 0 || decimal(rising[k - 1]).bytes() < decimal(rising[k]).bytes()) << rising[k];
    }
    EXPECT_EQ(decimal("12.50").bytes(), std::string("\xC0\x01\x02"
                                                    "125\0",
                                                    7));
    EXPECT_EQ(decimal("-1").bytes(), "\x40\xFE\xFE\xCE\xFF");
}

TEST(decimal, has_one_form_for_each_number_and_refuses_other_text) {
    for (auto const* same : {"012.500", "+12.5", "1.25e1", "1250E-2", ".125E+2"})
        EXPECT_EQ(decimal(same).text(), "12.5");
    for (auto const* zero : {"-0", "0.00", "0e999"}) EXPECT_EQ(decimal(zero), decimal());
    EXPECT_EQ(decimal("1e254").text().size(), 255u);
    EXPECT_EQ(decimal("1e-255").text().size(), 257u);
    for (auto const* wrong :
         {"", ".", "-", "1e", "e1", "1..2", "0.0.", "--1", "1 ", "1,5", "NaN", "1e255", "1e-256", "1e99999999999"})
        EXPECT_FALSE(decimal::from_text(wrong)) << wrong;
    EXPECT_THROW(decimal("x"), boost::system::system_error);
}

TEST(decimal, is_a_string_in_json_because_a_number_would_be_rounded) {
    std::string problem;
    boost::json::value shown;
    dunlin::value_to_json('n', dunlin::value_from_json('n', "0.10000000000000000001", {}, problem).value_or(""), shown);
    EXPECT_EQ(shown, "0.10000000000000000001");
    EXPECT_EQ(dunlin::value_from_json('n', -5, {}, problem), decimal("-5").bytes());
    EXPECT_EQ(dunlin::value_from_key('n', "1.50", problem), decimal("1.5").bytes());
    EXPECT_FALSE(dunlin::value_from_json('n', 0.1, {}, problem));
    dunlin::value_to_json('n', "odd", shown);
    EXPECT_TRUE(shown.is_object()) << "bytes that are no decimal stay bytes";
}

} // namespace decimal_test
