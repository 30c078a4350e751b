// How an index follows the objects of a space, and when a query is answered. The test plays the space.
#include "plain_host.hpp"
#include <boost/asio/post.hpp>
#include <dunlin/crdt/counter.hpp>
#include <dunlin/crdt/indexed.hpp>
#include <dunlin/crdt/object.hpp>
#include <dunlin/lib/error.hpp>
#include <dunlin/lib/index/indexes.hpp>
#include <dunlin/lib/object/type_registry.hpp>
#include <dunlin/lib/sim/node_clock.hpp>
#include <gtest/gtest.h>

namespace dunlin {

struct ranked_runner {
    indexed<counter> laps;
};
DUNLIN_OBJECT_AS("ranked runner", ranked_runner, laps)

namespace {

struct kept_indexes : testing::Test, index_host {
    using keys = std::vector<std::string>;
    sim::world world{1};
    sim::node_clock clock{world, "one"};
    any_io_executor executor = world.make_process("one").get_executor();
    std::shared_ptr<int> alive = std::make_shared<int>();
    thread_check threads;
    plain_host owner;
    type_registry types;
    object_type& runners = types.of(struct_of<ranked_runner>());
    std::map<std::string, std::shared_ptr<object>> objects;
    indexes all{*this, clock, executor, threads, 100'000};
    field_index& by_laps = all.of(runners, laps());

    std::vector<std::pair<std::string, open_handler>> loads;
    int listings = 0;
    std::optional<keys> answer; // the keys in the answer to the last query
    boost::system::error_code error;
    std::uint64_t version = 0;

    static indexed_field laps() {
        auto& member = struct_of<ranked_runner>().at_offset(0);
        return {0, member.number, member.type, [](void const* field, encoder& out) {
                    indexed<counter>::put_value(static_cast<indexed<counter> const*>(field)->value(), out);
                }};
    }
    object& run(std::string const& key, int laps) {
        auto& o = objects[key];
        if (!o) o = {object::make(owner, runners, key), object::destroy};
        static_cast<ranked_runner*>(o->value())->laps += laps;
        return *o;
    }
    void settle() { world.run_for(std::chrono::milliseconds(1)); }
    /// Queries the two runners with the fewest laps. If `since` is not 0, the answer comes only when the result differs
    /// from the result that had this version.
    void ask(std::uint64_t since = 0) {
        answer.reset();
        all.read(by_laps, {{}, {}, false, 0, 2}, since, [this](boost::system::error_code ec, index_page page) {
            error = ec;
            version = page.version;
            answer.emplace();
            for (auto& row : page.rows) answer->push_back(row.key);
        });
        settle();
    }
    void report(object const& o) {
        all.changed(o);
        all.notify();
        settle();
    }

    bool stopped() const override { return false; }
    std::weak_ptr<void const> life() const override { return alive; }
    void end_turn_before_a_look() override {}
    void later(std::function<void()> f) override { boost::asio::post(executor, std::move(f)); }
    void take_in_again() override {}
    boost::system::error_code memory_full() const override { return node_errc::memory_full; }
    object* in_memory(object_type&, std::string_view) override { return nullptr; }
    void open(object_type&, std::string key, open_handler then) override { loads.emplace_back(key, std::move(then)); }
    void unpin(object&) override {}
    void each_object(object_type*, std::int64_t, std::size_t, object_page done) override {
        ++listings;
        std::vector<std::shared_ptr<object>> page;
        for (auto& [key, o] : objects) page.push_back(o);
        done({}, page, 0, true);
    }
    bool rebuilding() const override { return false; }
    bool rows_mislead() const override { return false; }
};

TEST_F(kept_indexes, read_all_objects_once_and_again_when_they_are_outdated) {
    run("ann", 3);
    run("bob", 1);
    run("cyd", 2);
    ask();
    EXPECT_EQ(answer, (keys{"bob", "cyd"}));
    report(run("bob", 9));
    ask();
    EXPECT_EQ(answer, (keys{"cyd", "ann"}));
    EXPECT_EQ(listings, 1);
    run("dan", 1); // the index is not told of this object, as if it had come with a peer's state
    all.outdated();
    ask();
    EXPECT_EQ(answer, (keys{"dan", "cyd"}));
}

TEST_F(kept_indexes, wake_a_watch_only_if_its_rows_have_changed) {
    for (auto key : {"ann", "bob", "cyd", "dan"}) run(key, 5);
    ask();
    ask(version);
    report(run("dan", 1));
    EXPECT_FALSE(answer);
    report(run("dan", -4));
    EXPECT_EQ(answer, (keys{"dan", "ann"}));
}

TEST_F(kept_indexes, answer_only_when_changed_cold_objects_are_loaded) {
    run("ann", 1);
    run("bob", 2);
    ask();
    all.waits(runners, "ann", struct_ops::bit(laps().number));
    ask();
    EXPECT_FALSE(answer);
    ASSERT_EQ(loads.size(), 1u);
    std::move(loads[0].second)(boost::system::error_code(), &run(loads[0].first, 5));
    settle();
    EXPECT_EQ(answer, (keys{"bob", "ann"}));
}

TEST_F(kept_indexes, refuse_a_query_and_free_their_rows_beyond_their_memory) {
    for (int n = 0; n < 1000; ++n) run(std::to_string(n), 1);
    ask();
    EXPECT_EQ(error, node_errc::memory_full);
    EXPECT_EQ(all.bytes(), 0u);
}

TEST_F(kept_indexes, answer_waiting_queries_at_a_stop) {
    run("ann", 1);
    ask();
    ask(version);
    all.stop();
    settle();
    EXPECT_EQ(error, node_errc::stopped);
}

} // namespace
} // namespace dunlin
