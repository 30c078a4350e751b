// Which objects stay in memory, and who waits for one that is being loaded.
#include "stored_lamps.hpp"

namespace dunlin {
namespace {

struct cached_objects : stored_lamps {
    object_cache& all = objects().cache();
    keys& evicted = seen->evicted;

    object& make(std::string const& key) { return all.make(lamps(), key); }
    type_and_key name(std::string const& key) { return {&lamps(), key}; }
    std::size_t count() { return all.size() - objects().reserved().size(); }
    std::size_t reserved_bytes() {
        std::size_t sum = 0;
        for (auto o : objects().reserved()) sum += o->counted_bytes;
        return sum;
    }
    /// Evicts once, as if the lamps were allowed this much memory.
    void make_room(std::size_t bytes) {
        auto usual = std::exchange(setup().memory_bytes, reserved_bytes() + bytes);
        objects().make_room();
        setup().memory_bytes = usual;
    }
};

TEST_F(cached_objects, leave_in_the_order_of_their_last_use) {
    auto& a = make("a");
    make("b");
    make("c");
    objects().pin(a);
    objects().unpin(a); // now `a` is the most recently used
    auto one = a.counted_bytes;
    make_room(2 * one);
    EXPECT_EQ(evicted, keys{"b"});
    make_room(one);
    EXPECT_EQ(evicted, (keys{"b", "c"}));
    EXPECT_EQ(resident("a"), &a);
    EXPECT_EQ(all.bytes(), reserved_bytes() + one);
}

TEST_F(cached_objects, stay_while_they_are_pinned) {
    auto& a = make("a");
    all.pin(a);
    all.pin(a);
    EXPECT_TRUE(all.nothing_is_idle());
    make_room(0);
    EXPECT_FALSE(all.unpin(a));
    make_room(0);
    EXPECT_EQ(evicted, keys{});
    ASSERT_TRUE(all.unpin(a));
    all.release(a);
    make_room(0);
    EXPECT_EQ(evicted, keys{"a"});
}

TEST_F(cached_objects, stay_until_their_state_is_saved) {
    add_resident("a");
    auto& b = add_resident("b");
    make_room(0);
    EXPECT_EQ(seen->rows, 2u);
    EXPECT_EQ(evicted, keys{});
    objects().saver().changed_without_entry(b); // while its state is being written
    space.settle();
    ASSERT_EQ(evicted, keys{"a"});
    EXPECT_FALSE(b.leaving);
    make_room(0);
    space.state().begin_join();
    space.settle();
    EXPECT_EQ(resident("b"), &b) << "nothing may leave now";
}

TEST_F(cached_objects, stay_while_a_feature_keeps_them) {
    make("a");
    make("b");
    seen->kept = {"a"};
    make_room(0);
    EXPECT_EQ(evicted, keys{"b"});
    space.settle();
    setup().memory_bytes = 0;
    objects().make_room();
    EXPECT_EQ(space.world.run_until_idle(), 0u) << "trying again at once would never end";
    seen->kept.clear();
    make_room(0);
    EXPECT_EQ(evicted, (keys{"b", "a"}));
}

TEST_F(cached_objects, leave_in_steps) {
    for (int n = 0; n < 300; ++n) make(std::to_string(n));
    setup().memory_bytes = 0;
    objects().make_room();
    EXPECT_EQ(count(), 300u - 256);
    space.settle();
    EXPECT_EQ(count(), 0u);
}

TEST_F(cached_objects, are_loaded_once_for_all_that_wait) {
    int calls = 0;
    auto count_call = [&](boost::system::error_code, object*) { ++calls; };
    EXPECT_TRUE(all.load(name("a")));
    EXPECT_FALSE(all.is_awaited(name("a")));
    EXPECT_FALSE(all.load(name("a"), count_call));
    EXPECT_FALSE(all.load(name("a"), count_call));
    EXPECT_TRUE(all.is_awaited(name("a")) && all.is_loading(name("a")));
    auto waiting = all.end_load(name("a"));
    ASSERT_TRUE(waiting);
    for (auto& h : *waiting) std::move(h)(boost::system::error_code(), nullptr);
    EXPECT_EQ(calls, 2);
    EXPECT_FALSE(all.end_load(name("a")));
    EXPECT_TRUE(all.load(name("b"), count_call));
    EXPECT_EQ(all.end_loads().size(), 1u);
    EXPECT_EQ(all.loads(), 0u);
}

} // namespace
} // namespace dunlin
