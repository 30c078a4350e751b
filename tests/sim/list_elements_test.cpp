// Elements of lists in a cluster: elements that expire, elements with presence, and elements with ephemeral values.
#include "enemy.hpp"
#include <dunlin/crdt/list.hpp>
#include <dunlin/lib/space/features/ephemeral_exchange.hpp>

namespace list_elements_test {
using namespace clusters;

struct seat {
    dunlin::latest<std::string> label;
    dunlin::presence<std::int64_t> taken;
    dunlin::ephemeral<std::int64_t> weight;
    dunlin::expiry until;
};
DUNLIN_OBJECT_AS("ferry.seat", seat, label, taken, weight, until)
struct ferry {
    dunlin::latest<std::string> name;
    dunlin::list<seat> seats;
    dunlin::list<dunlin::ephemeral<std::int64_t>> lamps;
};
DUNLIN_OBJECT_AS("ferry", ferry, name, seats, lamps)

template <class F> auto with(cluster& c, std::size_t i, F f) {
    using answer = std::invoke_result_t<F, ferry&>;
    return c.run(i, [f](dunlin::node& n) -> awaitable<answer> {
        dunlin::ref<ferry> x = co_await n.open<ferry>("one");
        co_return f(*x);
    });
}
template <class F> void change_ferry(cluster& c, std::size_t i, F f) {
    c.run(i, [f](dunlin::node& n) -> awaitable<void> {
        dunlin::ref<ferry> x = co_await n.open<ferry>("one");
        f(*x);
        auto r = n.seal();
        co_await r.saved();
    });
}
/// Lists each seat, with its weight if it has one, and `!` if it has expired.
std::string seats(cluster& c, std::size_t i) {
    return with(c, i, [](ferry const& x) {
        std::string all;
        for (auto& s : x.seats)
            all += s.label.value() + (s.weight.empty() ? "" : std::to_string(s.weight.value())) +
                   (s.until.is_over() ? "!" : "") + " ";
        return all;
    });
}
std::string everywhere(cluster& c, std::string const& all) {
    for (std::size_t i = 0; i < c.size(); ++i)
        if (auto is = seats(c, i); is != all) return "at node " + std::to_string(i) + ": " + is;
    return all;
}
void fill(cluster& c) {
    change_ferry(c, 0, [](ferry& x) {
        for (auto label : {"a", "b", "c"}) x.seats.push_back().label = label;
    });
    (void)c.settle(2min);
}

/// The number of ephemeral fields that have a value at node i.
std::size_t known(cluster& c, std::size_t i) {
    std::size_t n = 0;
    main_of(c, i).features().ephemerals.table().each([&](auto&, auto& v) { n += v.held; });
    return n;
}

TEST(list_elements, that_expire_keep_their_position_until_one_node_erases_them) {
    cluster c(3, seed(851));
    fill(c);
    change_ferry(c, 1, [](ferry& x) { x.seats[1].until(100s); });
    ASSERT_SETTLES(c);
    c.advance(99s);
    EXPECT_EQ(everywhere(c, "a b c "), "a b c ");
    auto made = entries(c, 0);
    c.advance(2s);
    EXPECT_EQ(everywhere(c, "a b! c "), "a b! c ");
    EXPECT_EQ(entries(c, 0), made) << "nothing is sent at the deadline";
    c.advance(50s);
    EXPECT_EQ(everywhere(c, "a b! c "), "a b! c ");
    c.advance(1min);
    ASSERT_SETTLES(c);
    EXPECT_EQ(everywhere(c, "a c "), "a c ");
}

TEST(list_elements, that_expire_while_all_nodes_are_down_are_erased_when_they_are_back) {
    cluster c(2, seed(852));
    fill(c);
    change_ferry(c, 0, [](ferry& x) { x.seats[0].until(60s); });
    ASSERT_SETTLES(c);
    for (std::size_t i : {0, 1}) c.stop(i);
    c.advance(10min);
    for (std::size_t i : {0, 1}) c.restart(i);
    for (std::size_t i : {0, 1}) c.run(i, [](dunlin::node& n) -> awaitable<void> { co_await n.open<ferry>("two"); });
    c.advance(5min); // nobody opens ferry "one", but its row records when a seat expires
    ASSERT_SETTLES(c);
    EXPECT_EQ(everywhere(c, "b c "), "b c ");
}

TEST(list_elements, show_the_names_of_nodes_that_are_there) {
    cluster c(3, seed(854));
    fill(c);
    change_ferry(c, 2, [](ferry& x) { x.seats[1].taken.announce("ann", 7); });
    ASSERT_SETTLES(c);
    auto taken = [&](std::size_t i) { return with(c, i, [](ferry& x) { return x.seats[1].taken.contains("ann"); }); };
    c.advance(5min);
    EXPECT_TRUE(taken(0) && taken(1)) << "its node is still there";
    c.crash(2);
    c.advance(2min);
    EXPECT_FALSE(taken(0) || taken(1));
    EXPECT_EQ(seats(c, 0), "a b c ");
}

TEST(list_elements, have_ephemerals_that_are_shown_everywhere_and_make_no_entry) {
    cluster c(3, seed(855));
    fill(c);
    change_ferry(c, 1, [](ferry& x) {
        x.lamps.push_back();
        x.lamps.push_back();
    });
    ASSERT_SETTLES(c);
    c.advance(30s);
    auto made = entries(c, 0);
    change_ferry(c, 0, [](ferry& x) { x.seats[0].weight = 70; });
    change_ferry(c, 2, [](ferry& x) { x.seats[2].weight = 80, x.lamps[1] = 9; });
    c.advance(2s);
    EXPECT_EQ(everywhere(c, "a70 b c80 "), "a70 b c80 ");
    for (std::size_t i : {0, 1, 2}) EXPECT_EQ(with(c, i, [](ferry& x) { return x.lamps[1].value(); }), 9);
    EXPECT_EQ(entries(c, 0), made);
    change_ferry(c, 1, [](ferry& x) { x.seats.move(0, 2); });
    c.advance(2s);
    EXPECT_EQ(everywhere(c, "b c80 a70 "), "b c80 a70 ");
    change_ferry(c, 2, [](ferry& x) {
        x.seats[2].weight = 71;
        x.seats[0].weight = 60;
        x.seats.erase(1);
    });
    c.advance(2s);
    EXPECT_EQ(everywhere(c, "b60 a71 "), "b60 a71 ");
    EXPECT_EQ(known(c, 0), 3u) << "the value of the erased seat is gone, also from the table";
    change_ferry(c, 0, [](ferry& x) { x.seats.clear(), x.lamps.clear(); });
    c.advance(2s);
    for (std::size_t i : {0, 1, 2}) EXPECT_EQ(known(c, i), 0u);
}

TEST(list_elements, have_ephemerals_that_later_nodes_and_loaded_objects_show) {
    cluster c(3, seed(856), [](std::size_t, dunlin::options& o) { o.log_budget(64 << 10); });
    fill(c);
    c.stop(2);
    change_ferry(c, 1, [](ferry& x) {
        x.seats.insert(1).label = "d";
        x.seats.move(3, 0);
        x.seats[0].weight = 80;
        x.seats[2].weight = 90;
    });
    fill_log(c, 0); // node 0 drops old entries, so node 2 needs a whole state
    c.restart(2);
    c.run(2, [](dunlin::node& n) -> awaitable<void> { co_await n.open<ferry>("one"); });
    c.advance(30s);
    ASSERT_SETTLES(c);
    EXPECT_EQ(everywhere(c, "c80 a d90 b "), "c80 a d90 b ");
    c.stop(0);
    c.restart(0);
    c.advance(10s);
    EXPECT_EQ(everywhere(c, "c80 a d90 b "), "c80 a d90 b ") << "from the others; it has kept nothing";
}

TEST(list_elements, that_a_change_brings_back_have_the_ephemeral_that_was_written_with_it) {
    cluster c(2, seed(857));
    fill(c);
    c.partition({0}, {1});
    change_ferry(c, 0, [](ferry& x) { x.seats.erase(1); });
    change_ferry(c, 1, [](ferry& x) {
        x.seats[1].label = "B";
        x.seats[1].weight = 50;
    });
    c.heal();
    ASSERT_SETTLES(c);
    c.advance(5s);
    EXPECT_EQ(everywhere(c, "a B50 c "), "a B50 c ");
}

} // namespace list_elements_test
