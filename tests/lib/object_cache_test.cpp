// Which objects stay in memory, and who waits for one that is being loaded.
#include "plain_host.hpp"
#include <dunlin/lib/dunlin.hpp>
#include <dunlin/lib/object/hash_order.hpp>
#include <dunlin/lib/object/object_cache.hpp>
#include <dunlin/lib/object/type_registry.hpp>
#include <gtest/gtest.h>

namespace dunlin {

struct cached_lamp {
    counter lit;
};
DUNLIN_OBJECT_AS("cached lamp", cached_lamp, lit)

namespace {

struct cached_objects : testing::Test, cache_host {
    using keys = std::vector<std::string>;
    plain_host owner;
    type_registry types;
    object_type& lamps = types.of(struct_of<cached_lamp>());
    object_cache all{*this, owner};
    std::vector<std::string> saved, forgotten;
    std::set<std::string> with_rights;
    bool may_put_back = true;

    ~cached_objects() { all.forget_all(); }
    void object_is_made(object&) override {}
    void object_is_forgotten(object& o) override { forgotten.push_back(o.key); }
    void save_state(object& o) override {
        saved.push_back(o.key);
        o.dirty = false;
        ++o.writing;
    }
    bool has_rights(object& o) const override { return with_rights.contains(o.key); }
    bool put_rights_back(object& o) override { return may_put_back && with_rights.erase(o.key); }

    object& make(std::string const& key) { return all.make(lamps, key); }
    type_and_key name(std::string const& key) { return {&lamps, key}; }
};

TEST_F(cached_objects, leave_in_the_order_of_their_last_use) {
    auto& a = make("a");
    make("b");
    make("c");
    all.pin(a);
    ASSERT_TRUE(all.unpin(a));
    all.release(a); // now `a` is the most recently used
    auto one = a.counted_bytes;
    EXPECT_FALSE(all.make_room(2 * one));
    EXPECT_EQ(forgotten, keys{"b"});
    EXPECT_FALSE(all.make_room(one));
    EXPECT_EQ(forgotten, (keys{"b", "c"}));
    EXPECT_EQ(all.find(lamps, "a"), &a);
    EXPECT_EQ(all.bytes(), one);
}

TEST_F(cached_objects, can_all_be_forgotten_at_once) {
    for (int k = 0; k < 300; ++k) make(std::to_string(k));
    all.forget_all();
    EXPECT_EQ(forgotten.size(), 300u);
    EXPECT_EQ(all.size(), 0u);
    EXPECT_EQ(all.bytes(), 0u);
    EXPECT_TRUE(all.nothing_is_idle());
    auto& again = make("7");
    EXPECT_EQ(all.find(lamps, "7"), &again);
    EXPECT_EQ(lamps.by_hash->all(), std::vector{&again});
}

TEST_F(cached_objects, stay_while_they_are_pinned) {
    auto& a = make("a");
    all.pin(a);
    all.pin(a);
    EXPECT_TRUE(all.nothing_is_idle());
    all.make_room(0);
    EXPECT_FALSE(all.unpin(a));
    all.make_room(0);
    EXPECT_EQ(forgotten, keys{});
    ASSERT_TRUE(all.unpin(a));
    all.release(a);
    all.make_room(0);
    EXPECT_EQ(forgotten, keys{"a"});
}

TEST_F(cached_objects, stay_until_their_state_is_saved) {
    auto& a = make("a");
    auto& b = make("b");
    a.dirty = b.dirty = true;
    all.make_room(0);
    EXPECT_EQ(saved, (keys{"a", "b"}));
    EXPECT_EQ(forgotten, keys{});
    b.dirty = true; // b is changed again while its state is being written
    a.writing = b.writing = 0;
    all.saved(a, true);
    all.saved(b, true);
    EXPECT_EQ(forgotten, keys{"a"});
    EXPECT_FALSE(b.leaving);
    all.make_room(0);
    b.writing = 0;
    all.saved(b, false);
    EXPECT_EQ(all.find(lamps, "b"), &b) << "nothing may leave now";
}

TEST_F(cached_objects, put_their_rights_back_before_they_leave) {
    make("a");
    with_rights = {"a"};
    may_put_back = false;
    EXPECT_FALSE(all.make_room(0));
    EXPECT_EQ(forgotten, keys{});
    may_put_back = true;
    all.make_room(0);
    EXPECT_EQ(forgotten, keys{"a"});
}

TEST_F(cached_objects, leave_in_steps) {
    for (int n = 0; n < 300; ++n) make(std::to_string(n));
    EXPECT_TRUE(all.make_room(0));
    EXPECT_EQ(all.size(), 300 - 256);
    EXPECT_FALSE(all.make_room(0));
    EXPECT_EQ(all.size(), 0);
}

TEST_F(cached_objects, are_loaded_once_for_all_that_wait) {
    int calls = 0;
    auto count = [&](boost::system::error_code, object*) { ++calls; };
    EXPECT_TRUE(all.load(name("a")));
    EXPECT_FALSE(all.is_awaited(name("a")));
    EXPECT_FALSE(all.load(name("a"), count));
    EXPECT_FALSE(all.load(name("a"), count));
    EXPECT_TRUE(all.is_awaited(name("a")) && all.is_loading(name("a")));
    auto waiting = all.end_load(name("a"));
    ASSERT_TRUE(waiting);
    for (auto& h : *waiting) std::move(h)(boost::system::error_code(), nullptr);
    EXPECT_EQ(calls, 2);
    EXPECT_FALSE(all.end_load(name("a")));
    EXPECT_TRUE(all.load(name("b"), count));
    EXPECT_EQ(all.end_loads().size(), 1);
    EXPECT_EQ(all.loads(), 0);
}

} // namespace
} // namespace dunlin
