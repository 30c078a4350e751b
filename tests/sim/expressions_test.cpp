// Expressions, sums and changes of many objects in C++ (docs/guides/queries.md), and the rules for pairs and for
// references whose target goes (docs/guides/rules.md). tests/python/test_expressions.py compares random queries with
// SQLite.
#include "decision_fixture.hpp"
#include <boost/asio/co_spawn.hpp>
#include <numeric>
#include <random>

namespace expressed {
namespace {

using namespace decided;
using dunlin::the;
using text = std::string;

struct hall {
    dunlin::ignoring_case<dunlin::unique<text>> name;
    dunlin::erase_wins life;
};
DUNLIN_OBJECT(hall, name, life)

struct concert {
    dunlin::optional_reference<hall, dunlin::on_erase::set_none> in;
    dunlin::searchable<dunlin::text> about;
    dunlin::indexed<dunlin::latest<int>> day;
    dunlin::latest<std::optional<int>> price;
    dunlin::erase_wins life;
};
DUNLIN_OBJECT(concert, in, about, day, price, life)

struct ticket {
    dunlin::paired<dunlin::latest<int>> row;
    dunlin::unique_with<dunlin::latest<int>, "row"> seat;
    dunlin::erase_wins life;
};
DUNLIN_OBJECT(ticket, row, seat, life)

struct town : cluster {
    explicit town(std::uint64_t of_seed) : cluster(3, of_seed, {}, false) {
        before_start([](std::size_t, dunlin::node& n) { n.declare<hall, concert, ticket>(); });
        for (std::size_t i = 0; i < size(); ++i) restart(i);
        advance(6s);
        for (text const name : {"Arena", "Barn"})
            result(0, node(0).create<hall>(name, [&](hall& h) { h.name = name; }));
        advance(2s);
    }
    template <class T> T result(std::size_t i, awaitable<T> work) {
        return run(i, [&](dunlin::node&) { return std::move(work); });
    }
    template <class Query> auto rows(std::size_t i, Query const& q) {
        return result(i, q.read(boost::asio::use_awaitable));
    }

    void add_concerts(std::size_t count) {
        std::vector<int> numbers(count);
        std::iota(numbers.begin(), numbers.end(), 0);
        auto const fill = [](concert& c, int n) {
            c.in = text(n % 2 ? "Arena" : "Barn");
            c.about = n % 5 ? "Brass band" : "Grosse Straße, brass";
            c.day = n % 7;
            if (n % 3) c.price = n % 4;
        };
        EXPECT_EQ(
            result(0, node(0).all<concert>().create_many(numbers, fill, [](int n) { return std::to_string(100 + n); })),
            count);
        advance(2s);
    }
};

TEST(expressions, give_the_same_pages_from_memory_and_from_the_file) {
    for (std::uint64_t seed = 1; seed <= 3; ++seed) {
        town t(seed);
        t.add_concerts(90);
        t.crash(1);
        t.restart(1);
        std::set<std::tuple<int, int, text>> right;
        for (int n = 0; n < 90; ++n)
            if ((n % 5 == 0 || n % 2 == 1) && !(n % 3 && n % 4 > 1))
                right.emplace(n % 7, n % 3 ? -(n % 4) : 1, std::to_string(100 + n));
        auto const wanted =
            (the(&concert::about).search("bra STRASS") || the(&concert::in).has(the(&hall::name).iequals("arena"))) &&
            !(the(&concert::price) > 1);
        for (std::size_t i = 0; i < 2; ++i) {
            auto query = t.node(i)
                             .all<concert>()
                             .limit(4)
                             .order_by(&concert::day)
                             .then_by(&concert::price, dunlin::descending)
                             .without_total()
                             .where(wanted);
            std::vector<std::tuple<int, int, text>> found;
            for (auto page = t.rows(i, query); !page.empty(); page = t.rows(i, query.after(page[page.size() - 1])))
                for (auto const& [key, value] : page)
                    found.emplace_back(std::get<0>(value), -std::get<1>(value).value_or(-1), key);
            EXPECT_EQ(found, std::vector(right.begin(), right.end())) << "seed " << seed;
        }
    }
}

TEST(expressions, sum_change_and_erase) {
    town t(1);
    t.add_concerts(12);
    auto const all = t.node(0).all<concert>();
    auto const by_hall = t.result(0, all.aggregate(&concert::price, &concert::in));
    auto const& arena = by_hall.at("Arena");
    EXPECT_EQ(std::tuple(arena.objects(), arena.count(), arena.sum(), arena.minimum(), arena.average()),
              std::tuple(6U, 4U, 8, 1, 2.0));
    auto const found = t.result(0, all.where(&concert::day, 1).where(&concert::price, 0).explain());
    EXPECT_EQ(std::tuple(found.index, found.examined, found.rows), std::tuple("day", 2U, 1U));
    EXPECT_EQ(t.result(0, t.node(0).all<hall>().where(the(&concert::in).from(the(&concert::day) == 6)).first()).key(),
              "Barn");

    EXPECT_EQ(t.result(0, all.where_above(&concert::day, 2).update([](concert& c) { c.day = c.day + 10; })), 6U);
    EXPECT_EQ(t.result(0, all.where_below(&concert::day, 10).erase()), 6U);
    EXPECT_EQ(t.result(0, all.aggregate(&concert::day)).sum(), 85);
    EXPECT_FALSE(t.result(0, all.where(dunlin::the_key<concert>().one_of({"100", "101"})).exists()));
    auto const halls = t.node(1).all<hall>();
    EXPECT_FALSE(t.result(1, halls.get_or_create(&hall::name, "BARN", [](hall&) {})).second);
    EXPECT_TRUE(t.result(1, halls.get_or_create("new", [](hall& h) { h.name = "Cellar"; })).second);
}

TEST(habits, a_reference_that_becomes_none_yields_to_an_earlier_concurrent_assignment) {
    town t(1);
    t.add_concerts(4);
    t.partition({0}, {1, 2});
    t.advance(20s);
    t.result(0, t.node(0).all<concert>().where(&concert::day, 1).update([](concert& c) { c.in = text("Barn"); }));
    t.advance(5s);
    t.result(1, t.node(1).all<hall>().where(&hall::name, "Arena").erase());
    t.advance(5s);
    auto const without_hall = [&](std::size_t i) {
        return t.rows(i, t.node(i).all<concert>().where(&concert::in, std::nullopt)).size();
    };
    EXPECT_EQ(without_hall(1), 2U);
    t.heal();
    t.advance(60s);
    for (std::size_t i = 0; i < 3; ++i) EXPECT_EQ(without_hall(i), 1U);
}

awaitable<void> move_ticket(dunlin::space in, text key, bool moves_row, int to) {
    auto const one = co_await in.get<ticket>(key);
    co_await in.update(one, [&](ticket& x) { moves_row ? void(x.row = to) : void(x.seat = to); });
}

// If one node changed only the row and another only the seat, the merge would be a pair that neither has taken.
TEST(habits, concurrent_updates_and_crashes_never_double_a_pair) {
    for (std::uint64_t seed = 1; seed <= 4; ++seed) {
        auto const moved = std::make_shared<int>();
        town t(seed);
        std::mt19937_64 draw(seed);
        auto const fill = [](ticket& x, int n) { x.row = n / 2, x.seat = n % 2; };
        t.result(0, t.node(0).all<ticket>().create_many(std::vector{0, 1, 2, 3}, fill,
                                                        [](int n) { return std::to_string(n); }));
        for (int round = 0; round < 40; ++round) {
            auto const key = std::to_string(draw() % 4);
            for (std::size_t i = 0; i < 3; ++i)
                boost::asio::co_spawn(t.node(i).executor(),
                                      move_ticket(t.node(i).space("main"), key, i % 2 == 1, int(draw() % 3)),
                                      [moved](std::exception_ptr const& e) { *moved += !e; });
            t.advance(std::chrono::milliseconds(draw() % 40));
            if (auto const victim = draw() % 12; victim < 3) {
                t.crash(victim);
                t.restart(victim);
            }
            t.advance(12s);
            EXPECT_EQ(t.result(0, t.node(0).all<ticket>().aggregate(&ticket::row, &ticket::row, &ticket::seat)).size(),
                      4U)
                << "seed " << seed;
        }
        EXPECT_GT(*moved, 40);
    }
}

TEST(habits, an_inner_atomic_shares_the_fate_of_the_outer) {
    town t(1);
    auto& n = t.node(0);
    dunlin::receipt inner;
    auto const add = [&] {
        inner = n.atomic([&] { n.create_now<concert>("", [](concert& c) { c.in = text("Barn"); }); });
    };
    auto const outer = n.atomic(add);
    EXPECT_EQ(inner.token(), outer.token());
    n.atomic([&] { return add(), false; });
    EXPECT_FALSE(inner);
    EXPECT_THROW(n.atomic([&] { n.atomic([&] { return add(), false; }); }), boost::system::system_error);
    EXPECT_EQ(t.rows(0, n.all<concert>().limit(9)).size(), 1U);
}

} // namespace
} // namespace expressed
