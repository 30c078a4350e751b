// What a collection waits for, and which tombstones it frees then.
#include "plain_host.hpp"
#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <dunlin/lib/dunlin.hpp>
#include <dunlin/lib/object/type_registry.hpp>
#include <dunlin/lib/space/tombstone_collector.hpp>
#include <gtest/gtest.h>

namespace dunlin {

struct swept_tally {
    counter early, late;
};
DUNLIN_OBJECT(swept_tally, early, late)

namespace {

struct collected_tombstones : testing::Test, tombstone_host, clock {
    struct hand_timer final : timer {
        std::function<void()>& due;
        explicit hand_timer(std::function<void()>& d) : due(d) {}
        void expires_after(std::chrono::nanoseconds, std::function<void()> f) override { due = std::move(f); }
        void cancel() override { due = nullptr; }
    };
    std::function<void()> due;
    boost::asio::io_context io;
    plain_host owner;
    type_registry types;
    heads known{owner.known};
    std::shared_ptr<object> one{object::make(owner, types.of(struct_of<swept_tally>()), "a"), object::destroy};
    swept_tally& tally = *static_cast<swept_tally*>(one->value());
    space_setup setup;
    std::unique_ptr<tombstone_collector> collector;
    std::uint64_t entries = 0;
    bool has_checkpoint = false;
    int freed = 0;

    void SetUp() override {
        setup.clock = this;
        collector = std::make_unique<tombstone_collector>(*this, setup, known, known.applied());
        collector->poll().own(owner.known.id(owner.known.intern({{1}, 1})));
        tally.early += 1;
        tally.late += 1;
        end_running_turn();
        tally.early.reset();
        end_running_turn();
    }
    std::chrono::nanoseconds steady_now() const override { return {}; }
    std::chrono::milliseconds wall_now() const override { return {}; }
    std::unique_ptr<timer> make_timer(any_io_executor) override { return std::make_unique<hand_timer>(due); }

    bool may_free_tombstones() const override { return true; }
    bool is_checkpointed(std::uint64_t, std::uint64_t&) override { return has_checkpoint; }
    std::uint64_t log_position() const override { return entries; }
    std::size_t resident_bytes() const override { return 8 << 20; }
    void each_object(object_type*, std::int64_t, std::size_t, object_page done) override { done({}, {one}, 0, true); }
    void open(object_type&, std::string, open_handler) override { ADD_FAILURE() << "it is in memory"; }
    void unpin(object&) override {}
    object* in_memory(object_type&, std::string_view) override { return one.get(); }
    void tombstones_are_freed(object&) override { ++freed; }
    void later(std::function<void()> f) override { boost::asio::post(io, std::move(f)); }
    std::weak_ptr<void const> life() const override { return one; }
    void end_running_turn() override {
        encoder delta;
        entry_writers named;
        named.begin(0);
        delta_writer f{delta, named, dot(0, ++entries), 1};
        one->fields().flush(one->value(), f);
        one->in_turn = false;
    }
};

TEST_F(collected_tombstones, are_left_alone_while_they_are_few) {
    collector->note(2000);
    EXPECT_EQ(io.poll(), 0u);
    EXPECT_FALSE(due);
}

TEST_F(collected_tombstones, are_those_from_before_the_wait) {
    collector->note(10'000);
    io.poll();
    ASSERT_EQ(freed, 0) << "a start would replay the additions";
    tally.late.reset();
    has_checkpoint = true;
    std::exchange(due, nullptr)();
    EXPECT_TRUE(counter::of().vacant(&tally.early));
    EXPECT_FALSE(counter::of().vacant(&tally.late));
    EXPECT_EQ(freed, 1);
    EXPECT_FALSE(due);
}

TEST_F(collected_tombstones, are_not_waited_for_without_end) {
    collector->note(10'000);
    io.poll();
    for (int k = 0; k < 100 && due; ++k) std::exchange(due, nullptr)();
    EXPECT_FALSE(due);
    EXPECT_EQ(freed, 0);
}

} // namespace
} // namespace dunlin
