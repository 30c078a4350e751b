// The rules for removing a member, without a node: which step comes next, which member ends the removal, which entries
// a space still accepts, and which members count as silent.
#include <dunlin/lib/space/core/members/attendance.hpp>
#include <dunlin/lib/space/core/members/removals.hpp>
#include <dunlin/lib/space/core/members/removed_nodes.hpp>
#include <gtest/gtest.h>

namespace removal_rules {

using namespace dunlin;
using namespace std::chrono_literals;
using step = removals::step;
using ms = attendance::ms;

node_id node(std::uint8_t n) { return {n}; }
writer_number held(std::uint8_t n, std::uint32_t run, std::uint64_t number) { return {{node(n), run, 7}, number}; }
std::string told(node_holdings const& h) { return removals::told + removals::write(h); }

TEST(removals, go_on_only_when_all_others_have_answered) {
    removals all;
    std::set<node_id> roster{node(1), node(2), node(3)};
    removals::record r{node(1), {}, {}};
    auto next = [&](std::uint8_t self) { return all.read(node(9), r), all.next(node(9), node(self), roster); };
    EXPECT_EQ(next(1), step::know);
    r.answers[node(1)] = r.answers[node(2)] = removals::known;
    EXPECT_EQ(next(1), step::none) << "3 does not know it yet";
    EXPECT_EQ(all.missing(node(9), roster), std::vector{node(3)});
    r.answers[node(3)] = removals::known;
    EXPECT_EQ(next(1), step::tell);
    r.answers[node(1)] = told({{"main", {held(9, 1, 5)}}});
    r.answers[node(2)] = told({{"main", {held(9, 1, 7), held(9, 2, 1)}}, {"chess", {held(9, 2, 3)}}});
    EXPECT_EQ(next(1), step::none);
    r.answers[node(3)] = told({});
    EXPECT_EQ(next(1), step::end);
    EXPECT_EQ(next(2), step::none) << "it is not the heir";
    EXPECT_EQ(next(8), step::none) << "it is not in the roster";
    node_holdings sum{{"main", {held(9, 1, 7), held(9, 2, 1)}}, {"chess", {held(9, 2, 3)}}};
    EXPECT_EQ(all.has_been_told(node(9)), sum);
    r.ends[node(1)] = removals::write(sum);
    EXPECT_EQ(next(1), step::none);
    EXPECT_EQ(all.end(node(9)), sum);
    EXPECT_EQ(all.ended_by(node(9)), node(1));
}

TEST(removals, are_ended_by_the_heir_of_an_heir_that_was_removed) {
    removals all;
    std::set<node_id> roster{node(2), node(3)};
    removals::record r{node(1), {{node(1), told({})}, {node(2), told({})}, {node(3), told({})}}, {}};
    all.read(node(9), r);
    all.read(node(1), {node(2), {}, {}});
    EXPECT_EQ(all.next(node(9), node(2), roster), step::none) << "what 1 had written may still come to light";
    all.read(node(1), {node(2), {}, {{node(2), removals::write({})}}});
    EXPECT_EQ(all.next(node(9), node(2), roster), step::end);
    EXPECT_EQ(all.next(node(9), node(3), roster), step::none);
}

TEST(removals, leave_out_what_is_damaged_in_holdings) {
    auto whole = removals::write({{"main", {held(9, 1, 5), held(9, 2, 6)}}});
    for (std::size_t n = 0; n < whole.size(); ++n)
        EXPECT_TRUE(removals::read_holdings(node(9), whole.substr(0, n)).empty()) << n;
    EXPECT_EQ(removals::read_holdings(node(9), whole)["main"].size(), 2u);
    EXPECT_TRUE(removals::read_holdings(node(9), std::string(9, '\xFF')).empty());
}

TEST(removed_nodes, pass_their_rights_on_once_all_their_entries_are_here) {
    writers table;
    heads here(table);
    removed_nodes all;
    EXPECT_EQ(all.most_of({node(9), 1, 7}), dot::number_max);
    all.limit(node(9), {held(9, 1, 5)});
    EXPECT_EQ(all.most_of({node(9), 1, 7}), 5u);
    EXPECT_EQ(all.most_of({node(9), 2, 7}), 0u) << "a run that nobody has told of";
    all.limit(node(9), {held(9, 1, 4), held(9, 2, 1)});
    EXPECT_EQ(all.most_of({node(9), 1, 7}), 5u);
    EXPECT_FALSE(all.inherits(node(1), node(9), here));
    all.close(node(9), {held(9, 1, 2)}, node(1));
    EXPECT_FALSE(all.inherits(node(1), node(9), here)) << "two entries are missing";
    head h;
    h.number = 2;
    here.adopt(table.intern({node(9), 1, 7}), h);
    EXPECT_TRUE(all.inherits(node(1), node(9), here));
    EXPECT_FALSE(all.inherits(node(2), node(9), here));
    all.close(node(1), {}, node(2));
    EXPECT_TRUE(all.inherits(node(2), node(9), here)) << "from heir to heir";
    EXPECT_FALSE(all.inherits(node(1), node(9), here));
    EXPECT_FALSE(all.has_surplus(node(9), here));
    h.number = 3;
    here.adopt(table.intern({node(9), 1, 7}), h);
    EXPECT_TRUE(all.has_surplus(node(9), here));
}

TEST(attendance, writes_a_silence_down_once_and_takes_it_back) {
    attendance a(node(2), ms(1h));
    std::set<node_id> roster{node(1), node(2), node(3)};
    a.linked(node(1), ms(1h)), a.linked(node(3), ms(1h));
    a.read_roster(roster, {}, ms(1h));
    EXPECT_TRUE(a.all_there());
    a.unlinked(node(3), ms(2h));
    EXPECT_TRUE(a.news(2h + 61s).empty()) << "node 1 writes first";
    auto news = a.news(2h + 121s);
    ASSERT_EQ(news.size(), 1u);
    EXPECT_EQ(news[node(3)].since, ms(2h));
    EXPECT_EQ(news[node(3)].others, 2u);
    a.read_roster(roster, news, 2h + 122s);
    EXPECT_TRUE(a.news(9h).empty());
    EXPECT_EQ(a.last_heard(node(3), 9h), ms(2h));
    a.linked(node(3), 9h);
    EXPECT_EQ(a.news(9h + 10s)[node(3)].since, ms(0));
    EXPECT_EQ(a.last_heard(node(3), 9h), ms(9h));
}

TEST(attendance, takes_no_clock_that_was_set_for_a_silence) {
    attendance a(node(2), ms(1h));
    std::set<node_id> roster{node(1), node(2), node(3)};
    a.linked(node(1), ms(1h)), a.read_roster(roster, {}, ms(1h));
    a.clock_was_set(80h);
    EXPECT_TRUE(a.news(80h + 30s).empty());
    a.read_roster(roster, a.news(80h + 5min), 80h + 5min);
    EXPECT_TRUE(a.gone(80h + 10min, 24h).empty());
    EXPECT_TRUE(a.gone(105h, 24h).contains(node(3)));
}

TEST(attendance, gives_up_only_the_smaller_side_of_a_cut) {
    std::set<node_id> roster{node(1), node(2), node(3), node(4)};
    auto gone = [&](std::uint8_t self, std::uint8_t linked, std::map<node_id, attendance::line> const& lines) {
        attendance a(node(self), ms(1h));
        if (linked) a.linked(node(linked), ms(1h));
        a.read_roster(roster, lines, ms(1h));
        EXPECT_TRUE(a.gone(9h, 24h).empty());
        return a.gone(30h, 24h);
    };
    EXPECT_EQ(gone(1, 2, {{node(3), {1h, 2}}, {node(4), {1h, 2}}}), (std::set{node(3), node(4)}))
        << "equal: the least id";
    EXPECT_EQ(gone(3, 4, {{node(1), {1h, 2}}, {node(2), {1h, 2}}}), std::set<node_id>());
    EXPECT_EQ(gone(4, 3, {{node(1), {1h, 3}}, {node(2), {2h, 2}}}), (std::set{node(1), node(2)}))
        << "one after the other";
    EXPECT_EQ(gone(1, 0, {{node(2), {1h, 1}}, {node(3), {1h, 1}}, {node(4), {1h, 1}}}), std::set<node_id>());
    EXPECT_EQ(gone(1, 0, {{node(3), {1h, 3}}}), std::set<node_id>()) << "alone: the others may have heard of it since";
}

} // namespace removal_rules
