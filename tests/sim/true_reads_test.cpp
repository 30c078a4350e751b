// A read gives all that was asked for, or says why it cannot. What it shows can be changed by the same name.
#include <boost/json.hpp>
#include <dunlin/dunlin.hpp>
#include <dunlin/lib/any_objects.hpp>
#include <dunlin/lib/sim/cluster.hpp>
#include <gtest/gtest.h>

namespace true_reads {
using namespace std::chrono_literals;
using boost::system::error_code;
using dunlin::awaitable;

struct item {
    dunlin::indexed<dunlin::latest<int>> size;
};
DUNLIN_OBJECT(item, size)

struct later_item {
    static constexpr dunlin::dropped_names dropped{"size"};
    dunlin::latest<std::string> size;
};
DUNLIN_OBJECT_AS("item", later_item, size)

awaitable<void> fill(dunlin::node& n, int count) {
    for (int k = 0; k < count; ++k) {
        auto const one = co_await n.open<item>(std::to_string(k));
        one->size = k + 1;
    }
}

TEST(true_reads, a_removed_node_refuses_every_kind_of_read) {
    dunlin::sim::cluster c(3, dunlin::sim::world::seed_from_env(1));
    c.run(2, [](dunlin::node& n) { return fill(n, 3); });
    auto const shards_at = [&](std::size_t i) {
        return c.node(i).sharded("items", dunlin::shard_options().shards(8).copies(2));
    };
    for (std::size_t i = 0; i < 3; ++i) shards_at(i).declare<item>();
    c.advance(30s);
    auto& removed = c.node(2);
    std::map<std::string, error_code> ends;
    auto const note = [&](char const* call) {
        ends[call] = {};
        return [&ends, call](error_code ec, auto const&...) { ends[call] = ec; };
    };
    auto const query = removed.all<item>().order_by(&item::size).limit(100);
    auto const held = removed.local<item>("0");
    auto rows = query.watch();
    auto changes = removed.watch<item>();
    rows.next(note("a waiting watch of a query"));
    c.advance(1s);
    ASSERT_TRUE(query.local());
    rows.next(note("a waiting watch of a query"));
    changes.next(note("a waiting watch of a type"));

    c.partition({0, 1}, {2});
    c.advance(1min);
    std::string const id(boost::json::parse(removed.status()).at("node").as_string());
    c.run(0, [&](dunlin::node& n) -> awaitable<void> { co_await n.remove(id); });
    c.heal();
    c.advance(1min);

    dunlin::any_objects const by_name(removed.space("main"));
    auto of_object = held.watch();
    of_object.next(note("a new watch of an object"));
    query.read(note("query"));
    removed.all<item>().keys().read(note("keys"));
    removed.all<item>().keys().count(note("count"));
    removed.list<item>(dunlin::page_cursor(), 10U, note("list"));
    by_name.list("item", {}, 10, note("list by name"));
    by_name.open("item", "0", note("open by name"));
    removed.space("new").all<item>().keys().count(note("count in a new space"));
    shards_at(2).all<item>().keys().count(note("count in shards"));
    by_name.types(note("types"));
    c.advance(1s);
    for (auto const& [call, ec] : ends) EXPECT_EQ(ec, dunlin::node_errc::removed) << call;
    EXPECT_FALSE(query.local());
    EXPECT_FALSE(query.rank("0"));
    EXPECT_FALSE(removed.local<item>("0"));
    EXPECT_FALSE(held.synced());
}

TEST(true_reads, the_first_listing_of_a_new_node_has_the_objects_of_the_cluster) {
    dunlin::sim::cluster c(1, dunlin::sim::world::seed_from_env(1));
    c.run(0, [](dunlin::node& n) { return fill(n, 3); });
    c.restart(c.add());
    std::size_t count = 0;
    c.node(1).list<item>(dunlin::page_cursor(), 10U,
                         [&](error_code, dunlin::listed_keys const& page) { count = page.first.size(); });
    c.advance(5s);
    EXPECT_EQ(count, 3U);
}

TEST(true_reads, a_large_limit_is_not_cut) {
    dunlin::sim::cluster c(1, 1, [](std::size_t, dunlin::options& o) { o.data(":memory:"); });
    c.run(0, [](dunlin::node& n) -> awaitable<void> {
        co_await fill(n, 10'050);
        for (std::size_t const limit : {std::size_t(10'049), SIZE_MAX}) {
            auto const rows = co_await n.all<item>().order_by(&item::size).limit(limit).read();
            auto const page = co_await n.all<item>().keys().limit(limit).read();
            EXPECT_EQ(rows.size(), std::min<std::size_t>(limit, 10'050));
            EXPECT_EQ(page.keys.size(), rows.size());
            EXPECT_EQ(rows.has_more(), limit != SIZE_MAX);
            EXPECT_EQ(page.has_more, limit != SIZE_MAX);
        }
    });
}

// Node 0 has the old type of the field, node 1 the new one, and node 2 neither.
TEST(true_reads, each_name_that_is_shown_changes_that_field_after_its_type_has_changed) {
    dunlin::sim::cluster c(3, dunlin::sim::world::seed_from_env(1));
    c.run(0, [](dunlin::node& n) { return fill(n, 2); });
    c.run(1, [](dunlin::node& n) -> awaitable<void> {
        for (int k = 1; k < 3; ++k) {
            auto const one = co_await n.open<later_item>(std::to_string(k));
            one->size = "large";
        }
    });
    ASSERT_TRUE(c.settle(1min));
    for (std::size_t i = 3; i-- > 0;)
        c.run(i, [](dunlin::node& n) -> awaitable<void> {
            dunlin::any_objects const all(n.space("main"));
            for (int k = 0; k < 3; ++k) {
                auto const one = co_await all.open("item", std::to_string(k));
                auto wanted = boost::json::parse(one.json()).as_object();
                EXPECT_FALSE(wanted.empty());
                for (auto& field : wanted) {
                    auto& value = field.value();
                    if (value.is_null()) continue; // declared, but never written
                    value.is_string() ? value.get_string().push_back('!') : void(++value.as_int64());
                    one.change({{field.key()}, "set", value});
                }
                EXPECT_EQ(boost::json::parse(one.json()), wanted);
            }
        });
}

} // namespace true_reads
