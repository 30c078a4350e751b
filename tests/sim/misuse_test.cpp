// Whatever a caller can get wrong gives an error and changes nothing. The node goes on working.
#include "rights_fixture.hpp"
#include <dunlin/lib/any_objects.hpp>

namespace misuse_tests {

using namespace rights_tests;
using boost::system::error_code;
using dunlin::crdt_errc, dunlin::node_errc;

struct entrant {
    dunlin::indexed<dunlin::counter> points;
    dunlin::text motto;
    dunlin::list<int> laps;
};
DUNLIN_OBJECT(entrant, points, motto, laps)
struct second_purse {
    dunlin::counter n;
};
DUNLIN_OBJECT_AS("purse", second_purse, n)

constexpr auto most = std::numeric_limits<std::int64_t>::max(), least = std::numeric_limits<std::int64_t>::min();
constexpr auto size_max = std::numeric_limits<std::size_t>::max();

template <class F> error_code thrown(F f) {
    try {
        f();
    } catch (boost::system::system_error const& e) { return e.code(); }
    return {};
}
#define EXPECT_REFUSED(call, code) EXPECT_EQ(thrown([&] { (void)(call); }), make_error_code(code))

/// A node with a purse of 10 coins.
struct misuse : testing::Test {
    cluster c{1, seed(3350)};
    dunlin::node& n = c.node(0);
    dunlin::ref<purse> p = opened<purse>("p");
    std::vector<error_code> answers;
    std::uint64_t entries_before = 0;

    misuse() {
        p->balance.deposit(10);
        n.seal();
        entries_before = entries(c, 0);
    }
    template <class T> dunlin::ref<T> opened(std::string key) {
        return c.run(0, [=](dunlin::node& node) -> awaitable<dunlin::ref<T>> { co_return co_await node.open<T>(key); });
    }
    /// A handler that adds its error to `answers`.
    auto noted() {
        return [this](error_code ec, auto&&...) { answers.push_back(ec); };
    }
    void expect_answers(std::vector<error_code> const& wanted) {
        c.advance(10ms);
        EXPECT_EQ(std::exchange(answers, {}), wanted);
    }
    void expect_no_change() {
        n.seal();
        EXPECT_EQ(entries(c, 0), entries_before);
        EXPECT_EQ(p->balance.value(), 10);
        EXPECT_TRUE(n.atomic([&] { return p->balance.try_spend(10); }));
    }
};

TEST_F(misuse, of_amounts) {
    for (std::int64_t amount : {std::int64_t(-1), least}) {
        EXPECT_REFUSED(p->balance.try_spend(amount), crdt_errc::bad_amount);
        EXPECT_REFUSED(p->balance.deposit(amount), crdt_errc::bad_amount);
    }
    EXPECT_REFUSED(p->balance.deposit(most), crdt_errc::out_of_bound);
    EXPECT_REFUSED(n.atomic([&] { p->balance.try_spend(5), p->balance.try_spend(-1); }), crdt_errc::bad_amount);
    EXPECT_TRUE(p->balance.try_spend(0));
    p->balance.deposit(0);
    for (std::int64_t amount : {std::int64_t(0), std::int64_t(-1), least}) {
        p.spend(p->balance, amount, 1s, noted());
        expect_answers({crdt_errc::bad_amount});
    }
    EXPECT_FALSE(p->balance.try_spend(most));
    EXPECT_EQ(spend(c, 0, most, nanoseconds::max()), answer::insufficient);
    expect_no_change();
}

TEST_F(misuse, of_amounts_by_name) {
    auto o = dunlin::any_objects(n.space("main")).local("purse", "p");
    auto change = [&](std::string const& op, std::string const& amount) {
        return o.apply(dunlin::read_operations(R"({"path":"balance","op":")" + op + R"(","value":)" + amount + "}"));
    };
    for (auto op : {"deposit", "spend"})
        for (auto amount : {"-1", "-9223372036854775808", "9223372036854775808", "1e300", "0.5"})
            EXPECT_REFUSED(change(op, amount), crdt_errc::bad_operation) << op << amount;
    EXPECT_REFUSED(change("deposit", std::to_string(most)), crdt_errc::out_of_bound);
    EXPECT_REFUSED(change("spend", std::to_string(most)), crdt_errc::too_few_rights);
    EXPECT_TRUE(change("spend", "0"));
    EXPECT_FALSE(n.atomic([&] { return change("spend", "1"), false; }));
    expect_no_change();
}

TEST_F(misuse, of_a_counter_of_another_object) {
    auto other = opened<purse>("other");
    other.spend(p->balance, 1, 1s, noted());
    expect_answers({node_errc::bad_call});
    EXPECT_REFUSED(other.stranded(p->balance), node_errc::bad_call);
    expect_no_change();
}

TEST_F(misuse, of_receipts) {
    auto undone = n.atomic([&] { return p->balance.try_spend(5) && false; });
    undone.saved(noted());
    undone.copies(1, noted());
    n.seal().copies(std::size_t(-1), noted());
    p.spend(p->balance, 11, 1s, [&](error_code, dunlin::receipt too_low) { too_low.saved(noted()); });
    expect_answers(std::vector<error_code>(4, node_errc::bad_call));
    EXPECT_REFUSED(dunlin::receipt().saved(noted()), node_errc::bad_call);
    expect_no_change();
    auto made = n.atomic([&] { p->owner = "ada"; });
    made.copies(0, noted());
    c.advance(1s);
    made.copies(2, nanoseconds::min(), noted());
    expect_answers({error_code(), node_errc::timed_out});
}

TEST_F(misuse, inside_an_atomic) {
    auto inside = [&](auto f) { n.atomic([&] { p->balance.try_spend(5), f(); }); };
    EXPECT_REFUSED(inside([&] { n.atomic([] { return false; }); }), node_errc::bad_call);
    EXPECT_REFUSED(inside([&] { n.seal(); }), node_errc::bad_call);
    EXPECT_REFUSED(inside([&] { p.snapshot(); }), node_errc::bad_call);
    n.atomic([&] { p.spend(p->balance, 1, 1s, noted()); });
    expect_answers({node_errc::bad_call});
    expect_no_change();
}

TEST_F(misuse, that_an_atomic_catches_leaves_it_whole) {
    n.atomic([&] {
        p->balance.try_spend(5);
        EXPECT_REFUSED(n.seal(), node_errc::bad_call);
        p->balance.try_spend(5);
        return false;
    });
    expect_no_change();
}

TEST_F(misuse, of_calls_that_wait_inside_an_atomic_lets_them_run_after_it) {
    auto ranks = n.all<entrant>().order_by(&entrant::points);
    n.atomic([&] {
        p->balance.try_spend(5);
        n.list<purse>(dunlin::page_cursor(), 10, noted());
        n.digest(noted());
        n.open<purse>("cold", noted());
        n.ready(noted());
        n.release_rights(noted());
        ranks.read(noted());
        n.status();
        n.stats();
        return false;
    });
    c.advance(100ms);
    expect_answers(std::vector<error_code>(6));
    expect_no_change();
    n.atomic([&] { n.stop(noted()); });
    c.advance(10s);
    expect_answers({error_code()});
}

TEST_F(misuse, does_not_include_the_first_use_of_a_type_inside_an_atomic) {
    p = {};
    c.stop(0);
    c.restart(0);
    auto& again = c.node(0);
    dunlin::any_objects(again.space("main")).open("purse", "p", noted());
    c.advance(1s);
    EXPECT_TRUE(again.atomic([&] { return again.local<purse>("p").exists(); }));
    EXPECT_EQ(spend(c, 0, 10), answer::spent);
}

TEST_F(misuse, of_a_watch_that_waits_leaves_the_first_call_waiting) {
    auto of_type = n.watch<entrant>();
    auto of_query = n.all<entrant>().order_by(&entrant::points).limit(100).watch();
    auto by_name = dunlin::any_objects(n.space("main")).watch("entrant");
    of_query.next(noted());
    c.advance(1s);
    answers.clear();
    for (int k = 0; k < 2; ++k) {
        of_type.next(noted());
        of_query.next(noted());
        by_name.next(noted());
    }
    expect_answers(std::vector<error_code>(3, node_errc::bad_call));
    opened<entrant>("e")->points += 1;
    c.advance(1s);
    expect_answers(std::vector<error_code>(3));
}

// NOLINTBEGIN(bugprone-use-after-move,clang-analyzer-cplusplus.Move)
TEST_F(misuse, of_empty_refs_and_watches) {
    auto none = n.local<purse>("cold");
    EXPECT_REFUSED(none->balance.value(), node_errc::bad_call);
    EXPECT_REFUSED(none.key(), node_errc::bad_call);
    EXPECT_REFUSED(none.exists(), node_errc::bad_call);
    EXPECT_REFUSED(dunlin::ref<purse>().synced(), node_errc::bad_call);
    EXPECT_REFUSED(none.json(), node_errc::bad_call);
    EXPECT_REFUSED(none.erase(), node_errc::bad_call);
    EXPECT_REFUSED(none.snapshot(), node_errc::bad_call);
    EXPECT_REFUSED(none.watch(), node_errc::bad_call);
    EXPECT_REFUSED(none.stranded(p->balance), node_errc::bad_call);
    EXPECT_REFUSED(none.spend(p->balance, 1, 1s, noted()), node_errc::bad_call);
    dunlin::any_ref any;
    EXPECT_REFUSED(any.type(), node_errc::bad_call);
    EXPECT_REFUSED(any.json(), node_errc::bad_call);
    EXPECT_REFUSED(any.erase(), node_errc::bad_call);
    EXPECT_REFUSED(any.apply({}), node_errc::bad_call);
    EXPECT_REFUSED(any.watch(), node_errc::bad_call);
    auto moved_from = [&](auto watch) {
        auto taker = std::move(watch);
        watch.next(noted());
    };
    dunlin::any_objects all(n.space("main"));
    EXPECT_REFUSED(moved_from(p.watch()), node_errc::bad_call);
    EXPECT_REFUSED(moved_from(all.watch("purse")), node_errc::bad_call);
    EXPECT_REFUSED(moved_from(all.local("purse", "p").watch()), node_errc::bad_call);
    EXPECT_REFUSED(moved_from(n.all<entrant>().order_by(&entrant::points).limit(100).watch()), node_errc::bad_call);
    expect_no_change();
}

TEST_F(misuse, of_empty_nodes_and_spaces) {
    dunlin::node gone(n.executor());
    dunlin::node taker(std::move(gone));
    EXPECT_REFUSED(gone.start(noted()), node_errc::bad_call);
    EXPECT_REFUSED(gone.stop(noted()), node_errc::bad_call);
    EXPECT_REFUSED(gone.status(), node_errc::bad_call);
    EXPECT_REFUSED(gone.space("a"), node_errc::bad_call);
    EXPECT_REFUSED(gone.open<purse>("p", noted()), node_errc::bad_call);
    EXPECT_REFUSED(gone.atomic([] {}), node_errc::bad_call);
    dunlin::space none;
    EXPECT_REFUSED(none.name(), node_errc::bad_call);
    EXPECT_REFUSED(none.seal(), node_errc::bad_call);
    EXPECT_REFUSED(none.digest(noted()), node_errc::bad_call);
    EXPECT_REFUSED(none.local<purse>("p"), node_errc::bad_call);
    EXPECT_REFUSED(none.watch<purse>(), node_errc::bad_call);
    EXPECT_REFUSED(none.all<entrant>().order_by(&entrant::points), node_errc::bad_call);
    EXPECT_REFUSED(dunlin::any_objects(none).open("purse", "p", noted()), node_errc::bad_call);
    EXPECT_REFUSED(n.space("main", c.time().make_process("other").get_executor()), node_errc::bad_call);
}
// NOLINTEND(bugprone-use-after-move,clang-analyzer-cplusplus.Move)

TEST_F(misuse, of_structs) {
    EXPECT_REFUSED(n.local<second_purse>("p"), crdt_errc::bad_struct);
    expect_no_change();
}

TEST_F(misuse, of_positions) {
    auto e = opened<entrant>("e"), other = opened<entrant>("other");
    e->motto = "ab";
    e->laps.push_back(1);
    for (auto at : {std::size_t(3), size_max, size_max / 2 + 1, std::size_t(1) << 32}) {
        EXPECT_REFUSED(e->motto.insert(at, "x"), crdt_errc::out_of_bound);
        EXPECT_REFUSED(e->motto.erase(at, 1), crdt_errc::out_of_bound);
        EXPECT_REFUSED(e->motto.hold(at), crdt_errc::out_of_bound);
        EXPECT_REFUSED(e->motto.replace(e->motto.seen(), at, 1, "x"), crdt_errc::out_of_bound);
        EXPECT_REFUSED(e->laps.insert(at, 1), crdt_errc::out_of_bound);
        EXPECT_REFUSED(e->laps.erase(1, at), crdt_errc::out_of_bound);
        EXPECT_REFUSED(e->laps.move(0, at), crdt_errc::out_of_bound);
        EXPECT_REFUSED(e->laps.set(at, 1), crdt_errc::out_of_bound);
        EXPECT_REFUSED(e->laps.range(at, 0), crdt_errc::out_of_bound);
        EXPECT_REFUSED(e->laps.cursor(at), crdt_errc::out_of_bound);
        EXPECT_REFUSED(dunlin::ranking<int>()[at], crdt_errc::out_of_bound);
    }
    EXPECT_REFUSED(other->laps.back(), crdt_errc::out_of_bound);
    EXPECT_EQ(e->motto, "ab");
    EXPECT_EQ(e->laps.size(), 1u);
}

TEST_F(misuse, of_a_cursor_of_another_text_or_list_stays_inside) {
    auto e = opened<entrant>("e"), other = opened<entrant>("other");
    e->motto = "a long motto";
    for (int k = 0; k < 9; ++k) e->laps.push_back(k);
    for (int round = 0; round < 3; ++round) {
        EXPECT_LE(other->motto.position(e->motto.hold(9)), other->motto.size());
        EXPECT_LE(other->laps.position(e->laps.cursor(8)).value_or(0), other->laps.size());
        thrown([&] { other->motto.replace(e->motto.seen(), 7, 2, "y"); });
        other->motto += "x";
        other->laps.push_back(1);
        if (round) n.seal();
    }
}

TEST_F(misuse, of_extreme_pages_gives_pages) {
    dunlin::any_objects all(n.space("main"));
    auto ranks = n.all<entrant>().order_by(&entrant::points);
    opened<entrant>("e")->points += 1;
    for (auto after : {least, std::int64_t(-2), std::int64_t(-1), most})
        for (auto limit : {std::size_t(0), size_max}) {
            n.list<purse>(dunlin::page_cursor{after}, limit, noted());
            all.list("entrant", "points", true, {after}, limit, noted());
            ranks.skip(std::size_t(after)).limit(limit).read(noted());
            c.advance(1s);
            expect_answers(std::vector<error_code>(3));
        }
}

TEST(misuse_of_options, with_extreme_values_leaves_a_node_that_works) {
    for (bool large : {false, true}) {
        cluster c(2, seed(3351), [=](std::size_t, dunlin::options& o) {
            o.memory(large ? size_max : 0).log_budget(large ? size_max : 0);
            o.sync_deadline(large ? std::chrono::hours::max() : std::chrono::hours::min());
            if (large) o.remove_after(std::chrono::hours::max());
        });
        deposit(c, 0, 10);
        c.advance(5s);
        EXPECT_EQ(value(c, 0), 10);
        if (!large) continue;
        EXPECT_EQ(spend(c, 1, 10, nanoseconds::max() - 1ns), answer::spent);
        EXPECT_SETTLES(c);
    }
}

} // namespace misuse_tests
