// Packed (compressed) states: the store returns them unchanged, and they take less room.
#include "store_folder.hpp"
#include <dunlin/lib/store/packed.hpp>

namespace dunlin {
namespace {

/// Words in an order that does not repeat, so that they can be packed to about a quarter.
std::string words(std::size_t bytes) {
    std::string all;
    for (unsigned n = 1; all.size() < bytes; n = n * 1'103'515'245 + 12'345)
        all += std::array{
            "a node ", "keeps ", "its own ", "state, ", "as long as ", "nobody ", "erases ", "it. "}[n >> 16 & 7];
    all.resize(bytes);
    return all;
}
state_write packable(std::string const& key, std::string state) {
    may_be_packed(state);
    return {named(key), std::move(state)};
}

} // namespace

TEST(packed, states_come_back_as_they_were) {
    opened o;
    for (std::size_t bytes : {4'096, 16'384, 16'385, 100'000, 5'000'000}) {
        auto state = words(bytes);
        o.write({packable("note", state), delta_write{named("note"), "a delta"}});
        o.reopen();
        auto found = load(o.file, named("note"));
        EXPECT_TRUE(found.state == state) << bytes;
        EXPECT_EQ(found.deltas, "a delta");
        list_query all{1};
        all.states = true;
        auto page = o.file.list(all);
        ASSERT_EQ(page.items.size(), 1u);
        EXPECT_TRUE(page.items[0].object.state == state) << bytes;
    }
    EXPECT_EQ(o.file.integrity_check(), "ok");
}

TEST(packed, states_take_a_third_of_their_size) {
    auto state = words(300'000), allowed = state;
    may_be_packed(allowed);
    std::string packed;
    auto in_row = pack(allowed, packed);
    EXPECT_LT(in_row.size(), state.size() / 3);
    std::string back(in_row);
    EXPECT_TRUE(unpack(back));
    EXPECT_TRUE(back == state);
}

TEST(packed, what_does_not_get_smaller_stays_as_it_is) {
    std::string state;
    for (char n = 0; state.size() < 10'000; ++n) state += std::to_string(object_hash("noise", state + n));
    for (char& c : state) c = char(object_hash("noise", {&c, state.size() - std::size_t(&c - state.data())}));
    opened o;
    o.write({packable("noise", state)});
    EXPECT_TRUE(load(o.file, named("noise")).state == state);
}

TEST(packed, damaged_states_are_refused_whatever_size_they_claim) {
    auto state = words(50'000);
    may_be_packed(state);
    std::string packed;
    std::string const row(pack(state, packed));
    for (std::size_t n = 1; n < row.size(); n += 1 + n / 20) {
        auto cut = row.substr(0, n);
        EXPECT_FALSE(unpack(cut)) << n;
    }
    // A zstd frame that claims 2^40 bytes. It has the magic number, a descriptor for an 8-byte size, and that size.
    std::string huge("\xFF\x28\xB5\x2F\xFD\xE0\0\0\0\0\0\1\0\0\1\0\0", 17);
    EXPECT_FALSE(unpack(huge));
    // A frame of a few bytes that claims 256 MiB, which is within the size limit of a state.
    std::string large("\xFF\x28\xB5\x2F\xFD\xE0\0\0\0\x10\0\0\0\0\1\0\0", 17);
    EXPECT_FALSE(unpack(large));
}

// The row has a correct checksum but cannot be unpacked, as after a bug in the program that wrote it.
TEST(packed, a_row_that_cannot_be_unpacked_is_damaged) {
    opened o;
    o.write({state_write{named("note"), "\xFF\xFFno frame"}, state_write{named("other"), "sound"}});
    EXPECT_EQ(load(o.file, named("note")).is, row_presence::damaged);
    EXPECT_EQ(load(o.file, named("other")).state, "sound");
    o.reopen();
    EXPECT_EQ(load(o.file, named("note")).is, row_presence::damaged) << "it is in quarantine";
    o.write({packable("note", words(9'000))});
    EXPECT_TRUE(load(o.file, named("note")).state == words(9'000)) << "a whole state mends it";
}

} // namespace dunlin
