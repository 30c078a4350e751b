// A call means the same for every kind of type (docs/reference/places.md), for a program in C++.
// tests/python/test_places.py has the table for Python, the gateway and the tool.
#include "../decision_fixture.hpp"
#include <boost/asio/co_spawn.hpp>
#include <dunlin/lib/space/space_body.hpp>
#include <random>

namespace placed {

using namespace decided;
using dunlin::latest, dunlin::the, dunlin::with_rules;
using text = std::string;

// NOLINTBEGIN(bugprone-macro-parentheses): the arguments are declarations
#define PLACED_MEMBER(name, lives, where)                                                                              \
    struct name {                                                                                                      \
        where;                                                                                                         \
        dunlin::unique<text> email;                                                                                    \
        dunlin::indexed<with_rules<latest<int>, "min 0">> age;                                                         \
        dunlin::optional_reference<name, dunlin::cascade> sponsor;                                                     \
        latest<text> note;                                                                                             \
        lives life;                                                                                                    \
    };                                                                                                                 \
    DUNLIN_OBJECT(name, email, age, sponsor, note, life)
// NOLINTEND(bugprone-macro-parentheses)

PLACED_MEMBER(ordinary, dunlin::erase_wins, static constexpr int unused = 0)
PLACED_MEMBER(transacted, dunlin::transactional, static constexpr int unused = 0)
PLACED_MEMBER(spread, dunlin::erase_wins, static constexpr dunlin::sharded_in home{"club"})
PLACED_MEMBER(spread_transacted, dunlin::transactional, static constexpr dunlin::sharded_in home{"club"})

struct lounge {
    static constexpr dunlin::sharded_in home{"club"};
    dunlin::list<text> log;
    dunlin::counter unread;
    dunlin::disable_wins_flag is_open;
    latest<text> warning;
};
DUNLIN_OBJECT(lounge, log, unread, is_open, warning)

struct corner {
    dunlin::counter visits;
    dunlin::list<text> log;
    dunlin::set<text> tags;
};
DUNLIN_OBJECT(corner, visits, log, tags)
struct lobby {
    static constexpr dunlin::sharded_in home{"club"};
    dunlin::set<text> tags;
    dunlin::set<text, dunlin::remove_wins> guests;
    dunlin::map<text, dunlin::disable_wins_flag> rights;
    dunlin::map<text, corner> corners;
    dunlin::list<corner> row;
};
DUNLIN_OBJECT(lobby, tags, guests, rights, corners, row)
struct stray {
    latest<int> size;
    dunlin::map<int, with_rules<latest<text>, "choices(red, blue)">> colours;
};
DUNLIN_OBJECT(stray, size, colours)

namespace {

struct club : cluster {
    explicit club(std::size_t nodes = 3, std::uint64_t of_seed = 1) : cluster(nodes, of_seed, {}, false) {
        before_start([](std::size_t, dunlin::node& n) {
            n.sharded("club", dunlin::shard_options().shards(4).copies(2));
            n.declare<ordinary, transacted, spread, spread_transacted>();
        });
        for (std::size_t i = 0; i < size(); ++i) restart(i);
        advance(30s);
    }
    template <class T> T result(awaitable<T> work, std::size_t i = 0) {
        return run(i, [&](dunlin::node&) { return std::move(work); });
    }
    template <class T> text failure(awaitable<T> work) {
        try {
            result(std::move(work));
        } catch (boost::system::system_error const& e) { return e.what(); }
        return "";
    }
    template <class T> std::vector<dunlin::ref<T>> everybody(std::size_t i = 0) {
        std::vector<dunlin::ref<T>> all;
        for (auto cursor = node(i).all<T>().objects();;) {
            auto const some = result(cursor.next(boost::asio::use_awaitable), i);
            if (some.empty()) return all;
            all.insert(all.end(), some.begin(), some.end());
        }
    }
    template <class T> std::map<text, text> stored() {
        std::map<text, text> all;
        for (auto const& one : everybody<T>()) all[one.key()] = one.json();
        return all;
    }
};

struct row {
    text key, email;
    int age = 0;
    std::optional<text> sponsor{};
    text note{};
};

/// It moves its arguments, so a second run would store an empty note.
auto const fill = [](auto& member, row& from) {
    if (from.age == 99) return false;
    member.age = from.age;
    member.email = from.email;
    member.sponsor = from.sponsor;
    member.note = std::move(from.note);
    return true;
};

template <class T> awaitable<std::size_t> create_all(dunlin::node& n, std::vector<row> rows) {
    return n.all<T>().create_many(std::move(rows), fill, [](row const& r) { return r.key; });
}

std::vector<row> numbered(int count, text const& prefix = "") {
    std::vector<row> rows;
    for (int k = 0; k < count; ++k) rows.push_back({prefix + std::to_string(k), "e" + std::to_string(k), k % 50});
    return rows;
}

std::vector<row> random_rows(std::mt19937_64& dice, int first) {
    auto const seldom = [&] { return dice() % 25 == 0; };
    auto const earlier = [&](int k) { return std::to_string(k + 1 - int(dice() % 8)); };
    std::vector<row> rows;
    for (int k = first; k < first + 12; ++k) {
        auto& r = rows.emplace_back(row{std::to_string(k), "e" + std::to_string(k), k % 50, {}, text(40, 'n')});
        if (seldom()) r.key = earlier(k);
        if (seldom()) r.email = "e" + earlier(k);
        if (seldom()) r.age = -1;
        if (dice() % 8 == 0) r.age = 99;
        if (dice() % 8 == 0) r.sponsor = earlier(k);
    }
    return rows;
}

template <class T> class places : public testing::Test {};
using kinds = testing::Types<ordinary, transacted, spread, spread_transacted>;
TYPED_TEST_SUITE(places, kinds);

TYPED_TEST(places, create_many_has_the_result_of_a_loop) {
    using T = TypeParam;
    for (std::size_t const nodes : {1U, 3U}) {
        club together(nodes), in_a_loop(nodes);
        std::mt19937_64 dice(nodes);
        for (int first = 0; first < 240; first += 12) {
            auto rows = random_rows(dice, first);
            auto const said = together.failure(create_all<T>(together.node(0), rows));
            text wanted;
            for (std::size_t k = 0; k < rows.size() && wanted.empty(); ++k) {
                auto const one = [&](T& member) { return fill(member, rows[k]); };
                wanted = in_a_loop.failure(in_a_loop.node(0).create<T>(rows[k].key, one));
                if (!wanted.empty()) wanted.insert(0, "row " + std::to_string(k) + ", ");
            }
            ASSERT_EQ(said.substr(0, said.find(" [")), wanted.substr(0, wanted.find(" ["))) << first;
            ASSERT_EQ(together.stored<T>(), in_a_loop.stored<T>()) << first;
        }
    }
}

TYPED_TEST(places, an_update_of_many_sees_the_earlier_rows) {
    using T = TypeParam;
    club c;
    c.result(create_all<T>(c.node(0), numbered(9)));
    auto const all = c.node(0).all<T>().where_at_least(&T::age, 0);
    auto const move_by = [](int step) {
        return [step](T& member) { member.email = "e" + std::to_string(member.age + step); };
    };
    EXPECT_EQ(c.result(all.update(move_by(-1))), 9U);
    EXPECT_EQ(c.result(c.node(0).get(&T::email, "e7")).key(), "8");
    EXPECT_TRUE(c.failure(all.update(move_by(0))).starts_with("key '0', "));
    EXPECT_TRUE(c.failure(all.update([](T& member) { member.email = "same"; })).starts_with("key '1', "));
    EXPECT_EQ(c.result(c.node(0).get<T>("1"))->email, "e0");
    EXPECT_EQ(c.result(all.update([](T& member) { return member.age > 6; })), 2U);
    int runs = 0;
    EXPECT_EQ(c.result(all.update([&](T& member) { member.age = ++runs; })), 9U);
    EXPECT_EQ(runs, (std::same_as<T, ordinary> ? 9 : 18)); // the cluster throws a first run away if others may follow
    EXPECT_EQ(c.result(all.erase()), 9U);
    EXPECT_TRUE(c.stored<T>().empty());
}

TEST(a_row_that_a_batch_has_left_out, does_not_run_its_function_again) {
    club c;
    c.result(create_all<ordinary>(c.node(0), numbered(9)));
    int runs = 0;
    auto const take_earlier_email = [&](ordinary& member) {
        ++runs;
        member.email = "e" + std::to_string(member.age - 1);
    };
    EXPECT_EQ(c.result(c.node(0).all<ordinary>().where_at_least(&ordinary::age, 0).update(take_earlier_email)), 9U);
    EXPECT_EQ(runs, 9);
}

TYPED_TEST(places, racing_batches_never_share_a_value) {
    using T = TypeParam;
    for (std::uint64_t seed = 1; seed <= 4; ++seed) {
        club c(3, seed);
        std::mt19937_64 dice(seed);
        for (std::size_t i = 0; i < 3; ++i) {
            auto rows = numbered(30, std::to_string(i) + "/");
            std::ranges::shuffle(rows, dice);
            boost::asio::co_spawn(c.node(i).executor(), create_all<T>(c.node(i), rows), [](auto const&, auto) {});
            c.advance(std::chrono::milliseconds(dice() % 10));
        }
        if (seed % 2) c.crash(1), c.restart(1);
        c.advance(40s);
        for (auto const& r : numbered(30, "late/")) { // no value stays blocked
            auto const said = c.failure(create_all<T>(c.node(0), {r}));
            EXPECT_TRUE(said.empty() || said.find("taken") != text::npos) << said;
        }
        c.advance(5s);
        std::multiset<text> emails;
        for (auto const& one : c.everybody<T>(2)) emails.insert(one->email.value());
        EXPECT_EQ(emails.size(), 30U) << seed;
        EXPECT_EQ(std::set(emails.begin(), emails.end()).size(), 30U) << seed;
    }
}

TYPED_TEST(places, a_bound_is_not_cut_to_the_type_of_its_field) {
    using T = TypeParam;
    club c(1);
    c.result(create_all<T>(c.node(0), numbered(6)));
    auto const all = c.node(0).all<T>();
    auto const count = [&](auto const& query) { return c.result(query.count(boost::asio::use_awaitable)); };
    auto const check = [&](auto bound) {
        auto const right = [&](auto compare) {
            return std::size_t(std::ranges::count_if(numbered(6), [&](row const& r) { return compare(r.age, bound); }));
        };
        auto const age = the(&T::age);
        EXPECT_EQ(count(all.where(age >= bound)), right(std::greater_equal<long double>())) << bound;
        EXPECT_EQ(count(all.where(age > bound)), right(std::greater<long double>())) << bound;
        EXPECT_EQ(count(all.where_at_most(&T::age, bound)), right(std::less_equal<long double>())) << bound;
        EXPECT_EQ(count(all.where_below(&T::age, bound)), right(std::less<long double>())) << bound;
        EXPECT_EQ(count(all.where(&T::age, bound)), right(std::equal_to<long double>())) << bound;
        EXPECT_EQ(count(all.where_any(&T::age, std::vector{bound})), right(std::equal_to<long double>())) << bound;
        EXPECT_EQ(count(all.order_by(&T::age).at_least(bound)), right(std::greater_equal<long double>())) << bound;
    };
    for (double const bound : {3.5, 3.0, -0.5, 1e-300, 1e300, -HUGE_VAL, std::nan("")}) check(bound);
    for (std::uint64_t const bound : {UINT64_MAX, (std::uint64_t(1) << 32) + 2}) check(bound);
    check(INT64_MIN);
}

TYPED_TEST(places, a_loop_finds_the_objects_that_are_only_in_the_file) {
    club c(1);
    c.result(create_all<TypeParam>(c.node(0), numbered(300)));
    c.advance(2min);
    c.stop(0);
    c.restart(0);
    c.advance(30s);
    EXPECT_EQ(c.stored<TypeParam>().size(), 300U);
}

TYPED_TEST(places, a_transaction_finds_and_loops_over_the_objects) {
    using T = TypeParam;
    club c(1);
    c.result(create_all<T>(c.node(0), numbered(3)));
    auto const look = [](dunlin::transaction t) -> awaitable<std::size_t> {
        auto const one = co_await t.get(&T::email, "e2");
        auto cursor = t.all<T>().objects();
        auto const some = co_await cursor.next();
        co_return some.size() * 10 + std::size_t(one->age.value());
    };
    EXPECT_EQ(c.result(c.node(0).transact(look)), 32U);
}

TEST(batches, share_one_entry) {
    club c;
    auto const entries = [&] {
        auto const& body = *c.node(0).space("main").body();
        return body.known()[body.self()].number;
    };
    c.result(create_all<ordinary>(c.node(0), {{"first", "first"}}));
    auto const before = entries();
    EXPECT_EQ(c.result(create_all<ordinary>(c.node(0), numbered(600))), 600U);
    EXPECT_EQ(entries() - before, 3U);
}

TEST(batches, are_divided_if_they_do_not_fit) {
    club c(1);
    auto rows = numbered(40);
    for (auto& r : rows) r.note.assign(150'000, 'n');
    EXPECT_EQ(c.result(create_all<ordinary>(c.node(0), rows)), 40U);
    EXPECT_EQ(c.result(create_all<transacted>(c.node(0), rows)), 40U);
    for (auto const& one : c.everybody<ordinary>()) EXPECT_EQ(one->note->size(), 150'000U);
    for (auto const& one : c.everybody<transacted>()) EXPECT_EQ(one->note->size(), 150'000U);
}

TEST(rules_of_a_field, hold_through_a_reference_to_its_base) {
    club c(1);
    c.result(create_all<ordinary>(c.node(0), numbered(1)));
    auto const member = c.result(c.node(0).get<ordinary>("0"));
    auto const before = member.json();
    EXPECT_THROW(static_cast<latest<int>&>(member->age) = -1, boost::system::system_error);
    EXPECT_THROW(static_cast<latest<text>&>(member->email) = "other", boost::system::system_error);
    EXPECT_THROW(static_cast<latest<text>&>(member->email).reset(), boost::system::system_error);
    EXPECT_EQ(member.json(), before);
    auto const other = c.node(0).open_now<stray>("s");
    other->colours[1] = "red";
    EXPECT_THROW(other->colours[1] = "green", boost::system::system_error);
}

static_assert(std::is_assignable_v<dunlin::ignoring_case<dunlin::unique<text>>&, dunlin::unique<text> const&>);
static_assert(std::is_assignable_v<with_rules<dunlin::unique<text>, "required">&, dunlin::unique<text> const&>);

TEST(a_type_with_a_home, is_not_in_main) {
    club c(1);
    c.result(create_all<spread>(c.node(0), numbered(2)));
    EXPECT_EQ(c.result(c.node(0).sharded("club", dunlin::shard_options().shards(4).copies(2)).get<spread>("1"))->age,
              1);
    EXPECT_THROW(c.node(0).local<spread>("1"), boost::system::system_error);
    auto const old = c.result(c.node(0).get<spread>("1"));
    EXPECT_EQ(c.result(c.node(0).update(old, [](spread& member) { member.age = 7; }))->age, 7);
    EXPECT_TRUE(c.result(c.node(0).erase(old)));
    EXPECT_FALSE(has_alarm(c, 0, "spread"));
}

TEST(a_type_without_a_home, stays_in_main_with_an_alarm) {
    for (bool const main_is_first : {false, true}) {
        club c(1);
        if (main_is_first) c.node(0).declare<stray>();
        c.node(0).sharded("club", dunlin::shard_options().shards(4).copies(2)).declare<stray>();
        c.result(c.node(0).create<stray>("s", [](stray&) {}));
        EXPECT_TRUE(c.node(0).open_now<stray>("s").exists());
        EXPECT_TRUE(has_alarm(c, 0, "'stray' in `main` and in the sharded space 'club'"));
    }
}

void expect_success(std::exception_ptr const& failure, dunlin::ref<lounge> const& /*made*/) { EXPECT_FALSE(failure); }

TEST(sharded_updates, at_two_holders_merge_as_ordinary_changes_do) {
    club c(2);
    auto const made = c.result(c.node(0).create<lounge>("a", [](lounge& l) {
        for (auto const* const line : {"1", "2", "3"}) l.log.push_back(line);
        l.unread += 5;
    }));
    c.advance(5s);
    for (std::size_t const i : {0U, 1U}) {
        auto const change = [i](lounge& l) {
            l.log.push_back("new");
            l.log.erase(0);
            l.unread.reset();
            l.is_open = i == 1;
        };
        boost::asio::co_spawn(c.node(i).executor(), c.node(i).update(made, change), expect_success);
    }
    c.advance(5s);
    auto const now = c.result(c.node(0).get<lounge>("a"));
    EXPECT_EQ(std::vector<text>(now->log.begin(), now->log.end()), (std::vector<text>{"2", "3", "new", "new"}));
    EXPECT_EQ(now->unread, 0);
    EXPECT_FALSE(now->is_open);
}

TEST(sharded_updates, send_changes_that_do_not_show_and_those_inside_of_elements) {
    club c(2);
    auto const made = c.result(c.node(0).create<lobby>("a", [](lobby& l) {
        l.tags.insert("x");
        for (auto* const one : {l.corners["north"].operator->(), l.corners["gone"].operator->(), &l.row.push_back()}) {
            one->visits += 5;
            one->tags.insert("x");
            for (auto const* const line : {"1", "2", "3"}) one->log.push_back(line);
        }
    }));
    c.advance(5s);
    for (std::size_t const i : {0U, 1U}) {
        auto const change = [i](lobby& l) {
            i ? l.tags.erase("x") : l.tags.insert("x");
            i ? l.guests.insert("bob") : l.guests.erase("bob");
            l.rights["bob"] = i == 1;
            l.corners.erase("gone");
            for (auto* const one : {l.corners["north"].operator->(), &l.row[0]}) {
                one->visits.reset();
                i ? one->tags.erase("x") : one->tags.insert("x");
                one->log.push_back("new");
                one->log.erase(0);
            }
        };
        boost::asio::co_spawn(c.node(i).executor(), c.node(i).update(made, change),
                              [](std::exception_ptr const& failure, auto const&) { EXPECT_FALSE(failure); });
    }
    c.advance(5s);
    text const each = R"({"visits":0,"log":["2","3","new","new"],"tags":["x"]})";
    EXPECT_EQ(c.result(c.node(0).get<lobby>("a")).json(),
              R"({"tags":["x"],"guests":[],"rights":{},"corners":{"north":)" + each + R"(},"row":[)" + each + "]}");
}

TEST(a_sharded_update, may_write_an_empty_string_when_it_runs_again) {
    club c(1);
    auto const made = c.result(c.node(0).create<lounge>("a", [](lounge& l) { l.log.push_back("1"); }));
    auto const change = [](lounge& l) {
        l.warning = l.unread == 0 ? "nobody has written" : "";
        l.unread += 1;
    };
    for (int k = 0; k < 3; ++k)
        boost::asio::co_spawn(c.node(0).executor(), c.node(0).update(made, change), expect_success);
    c.advance(5s);
    EXPECT_EQ(c.result(c.node(0).get<lounge>("a"))->unread, 3);
}

TYPED_TEST(places, a_read_without_a_limit_gives_all_results) {
    using T = TypeParam;
    using boost::asio::use_awaitable;
    club c(1);
    c.result(create_all<T>(c.node(0), numbered(150)));
    auto const all = c.node(0).all<T>();
    auto const by_age = all.order_by(&T::age);
    auto const count = c.result(all.count(use_awaitable));
    ASSERT_GT(count, 100U);
    EXPECT_EQ(c.result(by_age.page()).size(), count);
    EXPECT_EQ(c.result(by_age.read(use_awaitable)).size(), count);
    EXPECT_EQ(c.result(all.count_by(&T::email).read(use_awaitable)).size(), count);
    EXPECT_EQ(c.result(all.keys().read(use_awaitable)).keys.size(), count);
    EXPECT_EQ(c.result(by_age.limit(100).page()).size(), 100U);
}

TYPED_TEST(places, a_loop_meets_neither_what_it_creates_nor_what_it_moves) {
    using T = TypeParam;
    for (bool const is_ordered : {false, true}) {
        club c(1);
        c.result(create_all<T>(c.node(0), numbered(300)));
        auto const all = c.node(0).all<T>();
        auto const count = c.result(all.count(boost::asio::use_awaitable));
        auto cursor = is_ordered ? all.order_by(&T::age).objects() : all.objects();
        auto const first = c.result(cursor.next(boost::asio::use_awaitable));
        std::vector<row> copies;
        for (auto const& one : first) copies.push_back({"z" + one.key(), "z" + one.key(), 1000});
        c.result(create_all<T>(c.node(0), copies));
        c.result(all.where(&T::email, first[0]->email.value()).update([](T& one) { one.age = 1000; }));
        auto met = first.size();
        while (auto const size = c.result(cursor.next(boost::asio::use_awaitable)).size()) met += size;
        EXPECT_EQ(met, count) << is_ordered;
    }
}

TYPED_TEST(places, only_a_transactional_type_changes_a_tested_field_of_one_object) {
    using T = TypeParam;
    club c(1);
    c.result(create_all<T>(c.node(0), numbered(3)));
    auto const key = c.result(c.node(0).get(&T::email, "e1")).key();
    auto const by_key = c.node(0).all<T>().where(dunlin::the_key<T>() == key && the(&T::age) < 50);
    auto const by_email = c.node(0).all<T>().where(&T::email, "e2").where_below(&T::age, 50);
    auto const take = [](T& one) { one.age = 50; };
    EXPECT_EQ(c.result(by_key.update([](T& one) { one.note = "seen"; })), 1U);
    bool const is_exclusive = dunlin::struct_of<T>().is_transactional();
    for (auto const& refusal : {c.failure(by_key.update(take)), c.failure(by_email.update(take))})
        EXPECT_EQ(refusal.find("declare the type as transactional") == text::npos, is_exclusive) << refusal;
    EXPECT_EQ(c.result(c.node(0).all<T>().where_below(&T::age, 50).update(take)), is_exclusive ? 1U : 3U);
}

} // namespace
} // namespace placed
