// Decoding of `ephemerals` messages: bytes that no correct peer sends are refused.
#include "ephemeral_values.hpp"
#include <dunlin/net/wire/message.hpp>
#include <gtest/gtest.h>

namespace dunlin {
namespace {
refusal::fault read_fault(std::string const& payload) {
    session s;
    encoder frame, name;
    name.u8(1);
    name.u(0);
    name.bytes("main");
    frame.bytes(name.view());
    encoder who;
    who.u8(2);
    who.u(0);
    write_writer(who, some_writer(1));
    frame.bytes(who.view());
    encoder word;
    word.u8(27);
    word.u(0);
    word.raw(payload);
    frame.bytes(word.view());
    decoder in(frame.view());
    message m;
    refusal why;
    return s.read(in, m, why) ? refusal::fault::none : why.what;
}
std::string one_value(std::uint64_t type, std::string const& key, std::uint32_t field, std::uint64_t writer,
                      std::uint8_t flags, std::string const& value, std::string const& below = {}) {
    encoder e;
    e.u(type);
    if (!type) e.bytes("avatar");
    e.bytes(key);
    e.u32(field);
    e.u(writer);
    e.u(5);
    e.u8(flags);
    if (flags & 2) e.bytes(below);
    if (flags & 1) e.bytes(value);
    return e.take();
}
std::string list_of(std::uint64_t n, std::string const& bytes) {
    encoder e;
    e.u8(0);
    e.u(n);
    e.raw(bytes);
    return e.take();
}
} // namespace

TEST(ephemeral_table, of_an_enemy_are_refused) {
    using fault = refusal::fault;
    auto good = one_value(0, "k", 1, 0, 1, "v");
    EXPECT_EQ(read_fault(list_of(1, good)), fault::none);
    EXPECT_EQ(read_fault(list_of(2, good + one_value(1, "k", 2, 0, 0, ""))), fault::none);
    EXPECT_EQ(read_fault(list_of(1, one_value(0, "k", 0, 0, 0, ""))), fault::none) << "an erase";
    EXPECT_EQ(read_fault(list_of(1, good + "x")), fault::malformed);
    EXPECT_EQ(read_fault(list_of(2, good)), fault::malformed);
    EXPECT_EQ(read_fault(list_of(1, one_value(1, "k", 1, 0, 1, "v"))), fault::malformed) << "a type that was not named";
    EXPECT_EQ(read_fault(list_of(1, one_value(0, "", 1, 0, 1, "v"))), fault::malformed);
    EXPECT_EQ(read_fault(list_of(1, one_value(0, std::string(513, 'k'), 1, 0, 1, "v"))), fault::malformed);
    EXPECT_EQ(read_fault(list_of(1, one_value(0, "k", 0, 0, 1, "v"))), fault::malformed)
        << "an erase that holds something";
    EXPECT_EQ(read_fault(list_of(1, one_value(0, "k", 1, 0, 4, "v"))), fault::malformed);
    EXPECT_EQ(read_fault(list_of(2, one_value(0, "k", 1, 0, 3, "v", "b") + one_value(1, "k", 1, 0, 2, "", "b"))),
              fault::none)
        << "below a map";
    EXPECT_EQ(read_fault(list_of(1, one_value(0, "k", 1, 0, 3, "v"))), fault::malformed) << "below nothing";
    EXPECT_EQ(read_fault(list_of(1, one_value(0, "k", 0, 0, 2, "", "b"))), fault::malformed) << "an erase of a part";
    EXPECT_EQ(read_fault(list_of(1, one_value(0, "k", 1, 0, 3, "v", std::string((17u << 10) + 1, 'b')))),
              fault::malformed);
    EXPECT_EQ(read_fault(list_of(1, one_value(0, "k", 1, 0, 1, std::string((16u << 10) + 1, 'v')))), fault::malformed);
    EXPECT_EQ(read_fault(list_of(1, one_value(0, "k", 1, 1, 1, "v"))), fault::unknown_number);
    EXPECT_EQ(read_fault(list_of(~std::uint64_t(0), good)), fault::malformed);
    std::string many;
    for (int k = 0; k < 1025; ++k) many += good;
    EXPECT_EQ(read_fault(list_of(1025, many)), fault::malformed);
    encoder links;
    links.u8(1);
    links.u(2);
    links.raw(std::string(16, 'b') + std::string(16, 'a'));
    links.u(0);
    EXPECT_EQ(read_fault(links.take()), fault::malformed) << "not in order";
    links = encoder();
    links.u8(1);
    links.u(2);
    links.raw(std::string(16, 'b'));
    links.u(0);
    EXPECT_EQ(read_fault(links.take()), fault::malformed);
    links = encoder();
    links.u8(1);
    links.u(~std::uint64_t(0));
    EXPECT_EQ(read_fault(links.take()), fault::malformed);
}

} // namespace dunlin
