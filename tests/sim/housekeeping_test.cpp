// What dunlin changes by itself never counts as a change of the program: it repeats no deadline, and keeps nothing
// alive that another node has erased. In each test node 0 is cut off and ends something, while the others sweep.
#include "cluster_fixture.hpp"

namespace housekeeping_tests {

using namespace clusters;

struct drawer {
    dunlin::latest<std::string> label;
    dunlin::map<std::string, dunlin::expiry> nonces;
    dunlin::expiry expires;
};
DUNLIN_OBJECT(drawer, label, nonces, expires)
struct desk {
    dunlin::latest<std::string> user;
    dunlin::map<std::string, dunlin::expiry> nonces;
    dunlin::map<std::string, drawer> named;
    dunlin::list<drawer> ordered;
    dunlin::presence<std::string> who;
    dunlin::expiry expires;
};
DUNLIN_OBJECT(desk, user, nonces, named, ordered, who, expires)

template <class T = desk, class F> auto at(cluster& c, std::size_t i, F f) {
    return c.run(i, [f](dunlin::node& n) -> awaitable<std::invoke_result_t<F, dunlin::ref<T>&>> {
        dunlin::ref<T> d = co_await n.open<T>("d");
        co_return f(d);
    });
}
using step = void (*)(dunlin::ref<desk>&);

/// Node 0 makes a desk with `fill`, and calls `end` while the others sweep. Returns what all nodes show afterwards.
std::string after_a_sweep(step fill, step end) {
    cluster c(3, seed(3311));
    at(c, 0, [](auto& d) { d->user = "ada", d->expires(24h); });
    at(c, 0, fill);
    c.advance(5s);
    for (std::size_t i : {1, 2}) at(c, i, [](auto&) {});
    c.partition({0}, {1, 2});
    at(c, 0, end);
    auto before = entries(c, 1);
    c.advance(65min);
    EXPECT_GT(entries(c, 1), before) << "nothing was swept";
    c.heal();
    c.advance(2min);
    EXPECT_SETTLES(c);
    auto shown = [](dunlin::ref<desk>& d) {
        std::string all = d.exists() ? "desk" : "nothing";
        for (auto [name, one] : d->named) all += " " + one.label.value();
        for (auto& one : d->ordered)
            if (!one.expires.is_over()) all += " " + one.label.value();
        return all;
    };
    for (std::size_t i : {1, 2}) EXPECT_EQ(at(c, i, shown), at(c, 0, shown));
    return at(c, 0, shown);
}
void fill_drawer(drawer& x, std::string label, std::chrono::seconds lasts) {
    x.label = label;
    x.nonces["n"](60s);
    x.expires(lasts);
}
void in_a_map(dunlin::ref<desk>& d) {
    d->named["x"]->label = "x";
    d->named["x"]->nonces["n"](60s);
    d->named["x"]->expires(24h);
}
/// One sweep erases the drawer "old", and a nonce in each of the other two.
void in_a_list(dunlin::ref<desk>& d) {
    fill_drawer(d->ordered.push_back(), "x", 24h);
    fill_drawer(d->ordered.push_back(), "y", 24h);
    fill_drawer(d->ordered.push_back(), "old", 60s);
}

TEST(housekeeping, does_not_repeat_the_deadline_of_an_object) {
    step on_top = [](auto& d) { d->nonces["n"](60s); };
    for (step fill : {on_top, in_a_map, in_a_list})
        EXPECT_EQ(after_a_sweep(fill, [](auto& d) { d->expires(0s); }), "nothing");
}

TEST(housekeeping, does_not_repeat_the_deadline_of_an_element) {
    EXPECT_EQ(after_a_sweep(in_a_map, [](auto& d) { d->named["x"]->expires(0s); }), "desk");
    EXPECT_EQ(after_a_sweep(in_a_list, [](auto& d) { d->ordered[0].expires(0s); }), "desk y");
}

TEST(housekeeping, does_not_keep_alive_what_was_erased) {
    EXPECT_EQ(after_a_sweep(in_a_map, [](auto& d) { d->named.erase("x"); }), "desk");
    EXPECT_EQ(after_a_sweep(in_a_list, [](auto& d) { d->ordered.erase(0); }), "desk y");
    for (step fill : {in_a_map, in_a_list}) EXPECT_EQ(after_a_sweep(fill, [](auto& d) { d.erase(); }), "nothing");
}

TEST(housekeeping, ends_with_the_sweep) {
    cluster c(2, seed(3312));
    at(c, 0, [](auto& d) { d->user = "ada", d->nonces["n"](1s), d->expires(24h); });
    c.advance(2min);
    c.partition({0}, {1});
    at(c, 1, [](auto& d) { d.erase(); });
    at(c, 0, [](auto& d) { d->user = "bob"; });
    c.heal();
    ASSERT_SETTLES(c);
    EXPECT_TRUE(at(c, 1, [](auto& d) { return d->expires.is_set(); })) << "the program's change repeats the deadline";
}

// No struct has both a bounded counter and a deadline, but two versions of a struct can give an object both.
struct purse {
    static constexpr dunlin::dropped_names dropped{"expires"};
    dunlin::bounded_counter coins;
};
DUNLIN_OBJECT_AS("purse", purse, coins)
struct ending_purse {
    dunlin::expiry expires;
};
DUNLIN_OBJECT_AS("purse", ending_purse, expires)

TEST(housekeeping, includes_moves_of_rights) {
    cluster c(2, seed(3313));
    at<ending_purse>(c, 0, [](auto& p) { p->expires(24h); });
    at<purse>(c, 1, [](auto& p) { p->coins.deposit(100); });
    c.advance(5s);
    c.partition({0}, {1});
    at<ending_purse>(c, 0, [](auto& p) { p->expires(0s); });
    c.stop(1); // puts the rights of its pocket back
    c.restart(1);
    c.heal();
    ASSERT_SETTLES(c);
    EXPECT_FALSE(at<purse>(c, 1, [](auto& p) { return p.exists(); }));
}

} // namespace housekeeping_tests
