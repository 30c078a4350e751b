// Keys in their order, counts, and where() (docs/guides/objects.md, "Finding objects").
#include "decision_fixture.hpp"
#include <set>

namespace finding {
namespace {

using namespace decided;
using words = std::vector<std::string>;

struct purchase {
    dunlin::indexed<dunlin::latest<std::string>> user, shop;
    dunlin::indexed<dunlin::latest<std::int64_t>> placed;
    dunlin::expiry expires;
};
DUNLIN_OBJECT(purchase, user, shop, placed, expires)

template <class F> void change_purchase(cluster& c, std::size_t i, std::string const& key, F f) {
    c.run(i, [&](dunlin::node& n) -> awaitable<void> {
        dunlin::ref<purchase> p = co_await n.open<purchase>(key);
        f(p);
        n.seal();
    });
}
void buy(cluster& c, std::size_t i, std::string const& key, std::string const& user, std::int64_t placed = 1,
         std::string const& shop = "web") {
    change_purchase(c, i, key, [&](auto& p) { p->user = user, p->placed = placed, p->shop = shop; });
}
void cancel(cluster& c, std::size_t i, std::string const& key) {
    change_purchase(c, i, key, [](auto& p) { p.erase(); });
}

dunlin::key_query keys_at(cluster& c, std::size_t i) { return c.node(i).all<purchase>().keys(); }
dunlin::key_page page_of(cluster& c, dunlin::key_query const& q) {
    return value_of(call<dunlin::key_page>(c, 0, [&](auto&, auto done) { q.read(done); }));
}
std::size_t count_of(cluster& c, dunlin::key_query const& q) {
    return value_of(call<std::size_t>(c, 0, [&](auto&, auto done) { q.count(done); }));
}
words all_pages(cluster& c, dunlin::key_query q) {
    for (words all;; q = q.after(all.back())) {
        auto const page = page_of(c, q);
        all.insert(all.end(), page.keys.begin(), page.keys.end());
        if (!page.has_more) return all;
    }
}
template <class Query> std::string rows_of(cluster& c, std::size_t i, Query const& q) {
    return c.run(i, [&](dunlin::node&) -> awaitable<std::string> {
        auto const rows = co_await q.read();
        std::string all;
        for (auto const& row : rows) all += row.key + " ";
        co_return all;
    });
}

bool has_key_index(cluster& c, std::size_t i) {
    auto const disk = c.disk(i).contents();
    return std::ranges::any_of(disk.files, [](auto const& f) { return f.second.find("object_key_") != f.second.npos; });
}

TEST(keys_in_order, come_in_pages_and_by_prefix) {
    cluster c(1, seed(1));
    for (auto const* key : {"bob/1", "ada/2", "ada0", "ada/10", "Zoe/1", "ada", "émile/1"}) buy(c, 0, key, "x");
    auto const keys = keys_at(c, 0);
    EXPECT_EQ(page_of(c, keys).keys, (words{"Zoe/1", "ada", "ada/10", "ada/2", "ada0", "bob/1", "émile/1"}));
    EXPECT_EQ(page_of(c, keys.prefix("ada/")).keys, (words{"ada/10", "ada/2"}));
    EXPECT_EQ(page_of(c, keys.prefix("ada").after("ada/15")).keys, (words{"ada/2", "ada0"}));
    EXPECT_EQ(page_of(c, keys.prefix("\xC3")).keys, words{"émile/1"});
    EXPECT_EQ(page_of(c, keys.prefix("\xFF")).keys, words{});
    EXPECT_TRUE(page_of(c, keys.limit(6)).has_more);
    EXPECT_FALSE(page_of(c, keys.limit(7)).has_more);
    EXPECT_EQ(count_of(c, keys), 7u);
    EXPECT_EQ(count_of(c, keys.prefix("ada")), 4u);
    EXPECT_NE(page_of(c, keys.prefix("bob").with_objects()).objects.at(0).find(R"("user":"x")"), std::string::npos);
}

TEST(keys_in_order, leave_out_what_has_expired) {
    cluster c(1, seed(2));
    buy(c, 0, "a", "x");
    change_purchase(c, 0, "b", [](auto& p) { p->user = "x", p->expires(1min); });
    EXPECT_EQ(count_of(c, keys_at(c, 0)), 2u);
    c.advance(61s);
    EXPECT_EQ(page_of(c, keys_at(c, 0)).keys, words{"a"});
    EXPECT_EQ(count_of(c, keys_at(c, 0)), 1u);
}

/// Objects are in memory, in the file, or only in deltas that came from the other node.
void compare_with_a_set(std::uint64_t of_seed) {
    SCOPED_TRACE(of_seed);
    dunlin::sim::generator draw(of_seed, "keys");
    cluster c(
        2, of_seed, [](std::size_t, dunlin::options& o) { o.memory(100 << 10); }, false);
    dunlin::thresholds t;
    bool const wants_index = of_seed % 2;
    if (wants_index) t.key_index_rows = draw.below(20);
    c.set_thresholds(t);
    c.restart(0);
    c.restart(1);
    std::set<std::string> model;
    for (int round = 0; round < 8; ++round) {
        std::size_t const writer = draw.below(2);
        for (int k = 0; k < 100; ++k) {
            auto const key = std::to_string(draw.below(7)) + "/" + std::to_string(draw.below(50));
            if (draw.happens(0.3))
                cancel(c, writer, key), model.erase(key);
            else
                buy(c, writer, key, std::string(300, 'u')), model.insert(key);
        }
        c.advance(3s);
        if (round % 3 == 1) c.stop(0), c.restart(0);
        if (round % 3 == 2) c.crash(1), c.restart(1);
        for (std::size_t const i : {0, 1}) {
            auto const prefix = draw.happens(0.5) ? "" : std::to_string(draw.below(7)) + "/";
            words expected;
            std::ranges::copy_if(model, std::back_inserter(expected), [&](auto& k) { return k.starts_with(prefix); });
            ASSERT_EQ(all_pages(c, keys_at(c, i).prefix(prefix).limit(1 + draw.below(40))), expected);
            ASSERT_EQ(count_of(c, keys_at(c, i).prefix(prefix)), expected.size());
        }
    }
    EXPECT_EQ(has_key_index(c, 0), wants_index);
}

TEST(keys_in_order, are_those_of_a_set_with_and_without_the_index_of_the_file) {
    for (std::uint64_t s = seed(1), end = s + 8; s < end; ++s) compare_with_a_set(s);
}

TEST(keys_in_order, and_counts_do_not_read_all_objects) {
    cluster c(1, seed(3), [](std::size_t, dunlin::options& o) { o.memory(2 << 20); });
    for (int k = 0; k < 3000; ++k) buy(c, 0, key_of(k), std::string(1000, char('a' + k % 26)) + key_of(k));
    EXPECT_EQ(count_of(c, keys_at(c, 0)), 3000u);
    c.stop(0);
    c.restart(0);
    page_of(c, keys_at(c, 0).limit(100));
    c.stop(0);
    c.restart(0);
    c.advance(1s);
    auto const reads = [&] { return c.disk(0).counts.reads; };
    auto const before = reads();
    EXPECT_EQ(page_of(c, keys_at(c, 0).prefix("p123")).keys.size(), 11u);
    EXPECT_EQ(count_of(c, keys_at(c, 0)), 3000u);
    EXPECT_LT(reads() - before, 50u);
    cancel(c, 0, "p5");
    c.advance(1s);
    EXPECT_EQ(count_of(c, keys_at(c, 0)), 2999u);
    EXPECT_LT(reads() - before, 100u);
}

TEST(where, finds_the_objects_with_a_value_and_follows_changes_of_peers) {
    cluster c(2, seed(4));
    buy(c, 0, "2", "ada");
    buy(c, 0, "1", "ada");
    buy(c, 0, "3", "adam");
    ASSERT_SETTLES(c);
    auto const of_ada = c.node(1).all<purchase>().where(&purchase::user, "ada");
    EXPECT_EQ(rows_of(c, 1, of_ada), "1 2 ");
    buy(c, 0, "1", "bob");
    buy(c, 0, "3", "ada");
    ASSERT_SETTLES(c);
    EXPECT_EQ(rows_of(c, 1, of_ada), "2 3 ");
    EXPECT_EQ(rows_of(c, 1, c.node(1).all<purchase>().where(&purchase::user, "eve")), "");
}

TEST(where, and_order_by_use_several_fields_also_of_objects_in_the_file) {
    cluster c(1, seed(5));
    buy(c, 0, "a", "ada", 30, "web");
    buy(c, 0, "b", "ada", -5, "store");
    buy(c, 0, "c", "ada", 700, "web");
    buy(c, 0, "d", "ad", 40, "aweb"); // the same letters as "ada" and "web"
    buy(c, 0, "e", "bob", 50, "web");
    c.stop(0);
    c.restart(0);
    auto const of_ada = c.node(0).all<purchase>().where(&purchase::user, "ada");
    auto const newest = of_ada.order_by(&purchase::placed, dunlin::descending);
    EXPECT_EQ(rows_of(c, 0, newest), "c a b ");
    EXPECT_EQ(rows_of(c, 0, newest.at_most(30).limit(1)), "a ");
    EXPECT_EQ(rows_of(c, 0, of_ada.where(&purchase::shop, "web").order_by(&purchase::placed)), "a c ");
    change_purchase(c, 0, "e", [](auto& p) { p->user = "ada"; });
    change_purchase(c, 0, "b", [](auto& p) { p->placed = 1000; });
    cancel(c, 0, "c");
    EXPECT_EQ(rows_of(c, 0, newest), "b e a ");
}

} // namespace
} // namespace finding
