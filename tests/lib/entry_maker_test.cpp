// What the entries of a run hold: changes, dependencies, and the run before it.
#include "plain_host.hpp"
#include <dunlin/lib/dunlin.hpp>
#include <dunlin/lib/space/core/entries/entry_delta.hpp>
#include <dunlin/lib/space/core/object/type_registry.hpp>
#include <dunlin/lib/space/turns/entry_maker.hpp>
#include <gtest/gtest.h>

namespace dunlin {

struct entered_lamp {
    counter lit;
    latest<std::string> colour;
};
DUNLIN_OBJECT_AS("entered lamp", entered_lamp, lit, colour)

namespace {

struct made_entries : testing::Test {
    plain_host host;
    type_registry types;
    writers table;
    heads known{table};
    new_dependencies fresh;
    std::uint32_t us = table.intern({{1}, 1});
    entry_maker maker{known, fresh};
    std::vector<std::shared_ptr<object>> made;
    std::vector<ephemeral_update> ephemerals;
    std::uint64_t stamp = 0;

    made_entries() { maker.own(us); }
    entered_lamp& change(std::string const& key) {
        auto o = made.emplace_back(object::make(host, types.of(struct_of<entered_lamp>()), key), object::destroy);
        auto& l = *static_cast<entered_lamp*>(o->value());
        l.lit += 1;
        return l;
    }
    std::vector<object*> flush(std::size_t& from, std::size_t bytes) {
        return maker.flush(host.changed, from, bytes, ++stamp, ephemerals, [](object&, bool) {});
    }
    std::vector<object*> flush_all() {
        std::size_t from = 0;
        return flush(from, entry_maker::one_entry);
    }
    std::vector<std::string> keys() const {
        std::vector<std::string> all;
        EXPECT_TRUE(each_object_delta(maker.body().delta, [&](object_delta const& d) {
            all.emplace_back(d.key);
            return true;
        }));
        return all;
    }
};

TEST_F(made_entries, have_all_changes_of_a_turn) {
    change("a");
    change("b");
    EXPECT_EQ(flush_all(), host.changed);
    auto e = maker.next();
    EXPECT_TRUE(e.is_first && e.is_last);
    EXPECT_EQ(e.of.number, 1);
    EXPECT_EQ(keys(), (std::vector<std::string>{"a", "b"}));
    EXPECT_EQ(known[us].number, 1);
    EXPECT_EQ(known[us].stamp, 1);
}

TEST_F(made_entries, are_several_if_a_turn_is_large) {
    for (std::string key : {"a", "b", "c"}) change(key).colour = std::string(1000, 'x');
    std::size_t from = 0;
    EXPECT_EQ(flush(from, 1500).size(), 2);
    EXPECT_EQ(from, 2);
    maker.next();
    EXPECT_EQ(flush(from, 1500).size(), 1);
    EXPECT_EQ(from, 3);
    EXPECT_FALSE(maker.next().is_first);
    EXPECT_EQ(keys(), std::vector<std::string>{"c"});
}

TEST_F(made_entries, name_what_was_applied_since_the_last_one) {
    constexpr std::uint32_t others = 5000; // more dependencies than the 4096 that fit into one entry
    for (std::uint32_t n = 0; n < others; ++n) {
        writer_id w{{2}, n + 1};
        auto slot = table.intern(w);
        known.adopt(slot, {1, 1, {std::uint8_t(1)}, {}});
        fresh.add(slot);
    }
    maker.before = predecessor{{{1}, 0}, 7, {}};
    change("a");
    ASSERT_EQ(flush_all().size(), 1);
    EXPECT_EQ(maker.number(), 2);
    auto first = maker.next();
    EXPECT_FALSE(first.is_last);
    EXPECT_EQ(maker.body().dependencies.size(), 4096);
    EXPECT_EQ(keys(), std::vector<std::string>());
    auto second = maker.next();
    EXPECT_TRUE(second.is_last);
    EXPECT_EQ(maker.body().dependencies.size(), others - 4096);
    EXPECT_EQ(keys(), std::vector<std::string>{"a"});
}

TEST_F(made_entries, are_not_made_without_a_change) {
    std::size_t from = 0;
    EXPECT_TRUE(flush(from, 100).empty());
}

} // namespace
} // namespace dunlin
