// The cost of an insertion does not depend on how many units were inserted at the same place. The cached shortcuts that
// achieve this must never be stale. These tests count steps, not time.
#include "sequence_crowd.hpp"
#include <gtest/gtest.h>

namespace sequence_cost_test {
using namespace sequence_rig;

constexpr std::uint32_t crowd = 40'000; // a linear scan of these units would take this many steps
constexpr std::size_t steps_max = 500;

/// Gives all messages to `r`, and returns the mean number of steps that it needed for one.
std::size_t steps_to_take(replica<>& r, std::vector<message> const& all) {
    auto before = r.body.units().steps();
    for (auto& m : all) EXPECT_TRUE(r.take(m));
    r.body.check();
    return (r.body.units().steps() - before) / all.size();
}

TEST(sequence_cost, a_member_returns_to_a_busy_chat) {
    busy_chat chat;
    chat.talk(crowd, side::back);
    EXPECT_LT(steps_to_take(chat.a, chat.written_apart(1, 1000, side::back)), steps_max);
    EXPECT_TRUE(chat.a.text() == "|" + std::string(1000, 'x') + std::string(crowd, '.'));
}

TEST(sequence_cost, hundreds_of_members_return_to_one_place) {
    auto const all = std::string(500, 'x') + std::string(crowd, '.') + std::string(500, 'x');
    for (auto where : {side::front, side::back}) {
        busy_chat chat;
        chat.talk(crowd, where);
        EXPECT_LT(steps_to_take(chat.a, chat.written_apart(500, 2, where)), steps_max);
        EXPECT_TRUE(chat.a.text() == (where == side::front ? all + "|" : "|" + all));
    }
}

// Each member leaves at a different point of the chat. So each late insertion hangs at a different depth in the tree of
// insertions (crdt/sequence/integrate.hpp). The writer ids decide whether it goes before or behind the later chat.
TEST(sequence_cost, members_that_left_one_by_one_return) {
    busy_chat chat;
    std::vector<message> late;
    std::string expected = "|";
    for (std::uint32_t k = 0; k < 300; ++k) {
        replica<> r(k % 2 ? k : 1000 + k);
        ASSERT_TRUE(r.load(chat.a.save()));
        late.push_back(write_at(r, side::back, k % 2 ? "<" : ">"));
        chat.talk(2, side::back);
        expected += k % 2 ? "<.." : "..";
    }
    chat.talk(crowd, side::back);
    EXPECT_LT(steps_to_take(chat.a, late), steps_max);
    EXPECT_TRUE(chat.a.text() == expected + std::string(crowd, '.') + std::string(150, '>'));
}

// A freshly loaded replica has no cached shortcuts, so it is the reference.
TEST(sequence_shortcuts, markers_are_found_where_an_earlier_search_found_nothing) {
    struct of_writer final : dunlin::settled_entries {
        dunlin::version_vector entries;
        explicit of_writer(replica<>& r) { entries.raise(r.table.find(writer(500)), 400); }
        dunlin::version_vector const* before(dunlin::dot) override { return &entries; }
    };
    busy_chat chat;
    chat.talk(1000, side::back);
    for (auto r : {&chat.a, &chat.b}) r->take(chat.written_apart(1, 1, side::back)[0]);
    chat.a.body.erase(500, 400);
    chat.b.take(*chat.a.seal());
    seq::freeing_node::free(chat.a.body, all_entries(chat.a));
    chat.b.insert(500, "b");
    chat.b.seal();
    replica<> loaded(502);
    ASSERT_TRUE(loaded.load(chat.b.save()));
    of_writer here(chat.b), there(loaded);
    chat.b.settled = &here;
    loaded.settled = &there;
    chat.a.insert(500, "a");
    auto m = *chat.a.seal();
    ASSERT_TRUE(chat.b.take(m) && loaded.take(m));
    EXPECT_TRUE(chat.b.save() == loaded.save());
}

TEST(sequence_shortcuts, a_climb_ends_at_any_depth_and_in_a_cycle) {
    constexpr std::uint32_t depth = 200;
    std::vector<seq::author> all(1);
    for (std::uint32_t n = 0; n < depth; ++n)
        all[0].insertions.push_back({n, n ? seq::unit_id{0, n - 1} : seq::edge, seq::edge, false});
    seq::ancestors above;
    for (std::uint32_t from = 0; from < depth; from += 3)
        for (std::uint32_t top = 0; top <= from; ++top)
            ASSERT_EQ(above.highest(all, {0, from}, [&](auto x) { return x != seq::edge && x.n >= top; }).n, top);
    all[0].insertions[0].left = {0, depth / 2};
    EXPECT_EQ(seq::ancestors().highest(all, {0, depth - 1}, [](auto x) { return x != seq::edge; }).n, 0u);
}

} // namespace sequence_cost_test
