// What declarations in C++ promise at a node: sums in transactions, key types, and structs with 200 fields.
#include "../decision_fixture.hpp"

namespace declared {
using namespace decided;
using dunlin::transaction;

struct wallet {
    using key_type = std::int64_t;
    dunlin::field_of<std::int64_t, dunlin::rule::min<0>> coins;
    dunlin::map<int, dunlin::latest<int>> items;
    dunlin::transactional rule;
};
DUNLIN_OBJECT(wallet, coins, items, rule)

struct sheet {
    dunlin::latest<int> sum;
    dunlin::map<int, dunlin::latest<int>> cells;
    dunlin::list<dunlin::latest<int>> rows;
};
DUNLIN_OBJECT(sheet, sum, cells, rows)

#define TEN(x) x##0, x##1, x##2, x##3, x##4, x##5, x##6, x##7, x##8, x##9
#define FIFTY(x) TEN(x##0), TEN(x##1), TEN(x##2), TEN(x##3), TEN(x##4)
struct wide {
    dunlin::latest<int> FIFTY(a), FIFTY(b), FIFTY(c);
    dunlin::counter FIFTY(d);
};
DUNLIN_OBJECT(wide, FIFTY(a), FIFTY(b), FIFTY(c), FIFTY(d))
#undef FIFTY
#undef TEN

namespace {

std::string failure_of(std::function<void()> const& f) {
    try {
        f();
    } catch (boost::system::system_error const& e) { return e.what(); }
    return "";
}
#define EXPECT_FAILS(what, text) EXPECT_PRED_FORMAT2(testing::IsSubstring, text, failure_of([&] { what; }))

awaitable<void> add(transaction t, std::int64_t amount) {
    auto const one = co_await t.get<wallet>("7");
    ++one->items[1];
    one->coins += amount;
}
awaitable<void> adding(dunlin::node& n, std::int64_t amount) {
    return n.transact([=](transaction t) { return add(std::move(t), amount); });
}
void create_wallet(cluster& c, std::string const& key) {
    c.run(0, [&](dunlin::node& n) { return n.create<wallet>(key, [](wallet& w) { w.coins += 5; }); });
}
template <class T> dunlin::ref<T> opened(cluster& c, std::size_t i) {
    return c.run(i, [](dunlin::node& n) -> awaitable<dunlin::ref<T>> { co_return co_await n.open<T>("a"); });
}

TEST(a_sum, in_transactions_loses_nothing_and_keeps_the_rules) {
    cluster c(3, seed(1));
    c.advance(2s);
    EXPECT_FAILS(create_wallet(c, "ada"), "the key of wallet");
    create_wallet(c, "7");
    for (std::size_t i = 0; i < c.size(); ++i) c.spawn(i, [](dunlin::node& n) { return adding(n, 10); });
    c.advance(5s);
    EXPECT_FAILS(c.run(0, [](dunlin::node& n) { return adding(n, -36); }), "invalid_value");
    EXPECT_FAILS(c.run(0, [](dunlin::node& n) { return adding(n, INT64_MAX); }), "out_of_bound");
    auto const one = c.run(0, [](dunlin::node& n) { return n.get<wallet>("7"); });
    EXPECT_FAILS(one->coins += 1, "node.transact(");
    EXPECT_EQ(one->coins, 35);
    EXPECT_EQ(one->items[1], 3);
}

TEST(a_sum, in_an_ordinary_object_is_refused) {
    cluster c(1, seed(1));
    auto const one = opened<sheet>(c, 0);
    EXPECT_FAILS(one->sum += 1, "use a dunlin::counter");
    EXPECT_FAILS(one->cells[1] -= 1, "bad_call");
    c.advance(1s);
    EXPECT_FALSE(one.exists());
    one->sum = 1; // a field that has reported a change asks its owner too
    EXPECT_FAILS(one->sum++, "bad_call");
    one->rows.push_back() = 1;
    EXPECT_FAILS(one->rows[0] += 1, "bad_call");
    EXPECT_TRUE(one->sum == 1 && one->cells.empty() && one->rows[0] == 1);
}

awaitable<void> watch_last(dunlin::node& n, bool& has_seen) {
    auto const one = co_await n.open<wide>("a");
    auto changes = one.watch();
    while (!has_seen) {
        auto const next = co_await changes.next();
        if (!next) break;
        has_seen = next->touched(&wide::d49) && !next->touched(&wide::a00);
    }
}

TEST(a_struct_with_200_fields, is_changed_merged_watched_and_saved) {
    cluster c(2, seed(1));
    bool has_seen = false;
    c.spawn(1, [&](dunlin::node& n) { return watch_last(n, has_seen); });
    c.advance(2s);
    EXPECT_FALSE(has_seen);
    opened<wide>(c, 0)->d49 += 1;
    c.advance(1s);
    EXPECT_TRUE(has_seen);
    {
        auto const here = opened<wide>(c, 0), there = opened<wide>(c, 1);
        int n = 0;
        dunlin::for_each_field<wide>([&](char const*, auto member) {
            auto& field = (*(++n % 2 ? here : there)).*member;
            if constexpr (requires { field = n; })
                field = n;
            else
                field += n;
        });
    }
    ASSERT_SETTLES(c);
    c.advance(2s);
    c.crash(0);
    c.crash(1);
    c.restart(0);
    auto const copy = opened<wide>(c, 0).snapshot();
    int n = 0;
    dunlin::for_each_field<wide>([&](char const* name, auto member) {
        ++n;
        EXPECT_EQ((copy.*member).value(), n + (n == 200)) << name;
    });
    EXPECT_EQ(n, 200);
}

} // namespace
} // namespace declared
