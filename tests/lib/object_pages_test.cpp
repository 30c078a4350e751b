// Pages of objects in the order of their hashes, wherever the objects are. There is no file: the test has the rows.
#include "plain_host.hpp"
#include <dunlin/lib/dunlin.hpp>
#include <dunlin/lib/space/object_lister.hpp>
#include <gtest/gtest.h>

namespace dunlin {

struct paged_lamp {
    counter lit;
};
DUNLIN_OBJECT_AS("paged lamp", paged_lamp, lit)

namespace {

struct paged_objects : testing::Test, cache_host {
    using keys = std::vector<std::string>;
    plain_host owner;
    type_registry types;
    writers table;
    object_codec codec{nullptr, types, table, owner};
    object_type& lamps = types.of(struct_of<paged_lamp>());
    object_cache resident{*this, owner};
    cold_objects cold{codec, types, [](auto number) { return number == 1 ? "paged lamp" : ""; }};
    object_pages pages{types, resident, cold, codec, [](object&) {}};
    std::uint32_t self = table.intern({{1}, 1});
    std::uint64_t entries = 0;
    list_page rows = no_rows;

    paged_objects() {
        codec.own(self);
        lamps.number = 1;
    }
    ~paged_objects() {
        for (auto o : resident.all()) resident.forget(*o);
    }
    void object_is_made(object&) override {}
    void object_is_forgotten(object&) override {}
    void save_state(object&) override {}
    bool has_rights(object&) const override { return false; }
    bool put_rights_back(object&) override { return false; }

    /// The record of an entry. With it, this run has lit a lamp so many times.
    std::string record(int times = 1) {
        auto source = codec.make(lamps, "a");
        static_cast<paged_lamp*>(source->value())->lit += times;
        encoder delta;
        entry_writers named;
        named.begin(self);
        dot at(self, ++entries);
        delta_writer f{delta, named, at, entries};
        EXPECT_TRUE(source->fields().flush(source->value(), f));
        return codec.record_of({table.id(self), entries, entries, {}}, {}, delta.view(), 0);
    }
    void add_resident(std::string const& key) { EXPECT_TRUE(codec.apply(resident.make(lamps, key), record())); }
    void add_deltas(std::string const& key, int times) { cold.received.add(1, key, record(times), entries); }
    void add_row(std::string const& key, row_presence is = row_presence::present) {
        auto o = codec.make(lamps, key);
        EXPECT_TRUE(codec.apply(*o, record()));
        rows.items.push_back({1, o->hash, key, {is, 0, codec.encode(*o), {}}});
        std::sort(rows.items.begin(), rows.items.end(), [](auto& x, auto& y) { return x.hash < y.hash; });
    }
    /// All keys, read in pages with so many objects.
    keys read(std::size_t limit) {
        keys all;
        for (std::int64_t after = -1;;) {
            auto rest = rows;
            std::erase_if(rest.items, [&](auto& row) { return std::int64_t(row.hash) <= after; });
            auto page = pages.objects(&lamps, after, limit, rest);
            EXPECT_TRUE(page.whole);
            EXPECT_LE(page.objects.size(), limit);
            for (auto& o : page.objects) all.push_back(o->key);
            if (page.end) return all;
            after = page.last;
        }
    }
    keys by_hash(keys all) {
        std::sort(all.begin(), all.end(),
                  [](auto& x, auto& y) { return object_hash("paged lamp", x) < object_hash("paged lamp", y); });
        return all;
    }
};

TEST_F(paged_objects, come_from_memory_rows_and_deltas_once_each) {
    add_resident("a");
    add_resident("b");
    add_row("b"); // older than what is in memory
    add_row("c");
    add_row("d");
    add_deltas("d", 2);
    add_deltas("e", 1);
    auto all = by_hash({"a", "b", "c", "d", "e"});
    for (std::size_t limit = 1; limit < 7; ++limit) EXPECT_EQ(read(limit), all) << limit;
    auto states = pages.states(-1, 100, rows);
    EXPECT_TRUE(states.whole && states.end);
    EXPECT_EQ(states.objects.size(), 5u);
    for (auto& [type, key, state] : states.objects) {
        auto o = codec.make(lamps, key);
        ASSERT_TRUE(codec.decode_from_peer(*o, state));
        EXPECT_EQ(static_cast<paged_lamp*>(o->value())->lit.value(), key == "d" ? 2 : 1) << key;
    }
}

TEST_F(paged_objects, are_not_whole_if_a_row_is_damaged) {
    add_row("a");
    add_row("b", row_presence::damaged);
    auto page = pages.objects(nullptr, -1, 100, rows);
    EXPECT_EQ(page.objects.size(), 1u);
    EXPECT_FALSE(page.whole || page.has_nameless);
    EXPECT_EQ(page.damaged, (std::vector<type_and_key>{{&lamps, "b"}}));
    EXPECT_FALSE(pages.states(-1, 100, rows).whole);
    for (auto& row : rows.items)
        if (row.key == "b") row.key = "B"; // the damage is in the name
    page = pages.objects(nullptr, -1, 100, rows);
    EXPECT_TRUE(page.has_nameless);
    EXPECT_TRUE(page.damaged.empty());
}

struct listed_objects : paged_objects, lister_host, row_host, answer_host {
    answers answer{*this, {}};
    object_rows of_file{nullptr, answer, *this};
    boost::system::error_code broken;
    std::vector<boost::system::error_code> answered;
    std::size_t found = 0;

    void end_running_turn() override {}
    boost::system::error_code rows_error() const override { return broken; }
    bool rebuilding() const override { return true; }
    void make_room() override {}
    void now_unknown(object_type&, std::string const&) override {}
    void want_state() override {}
    bool has_lost_file() const override { return false; }
    std::uint32_t readable_space() const override { return 1; }
    void later(std::function<void()> f) override { f(); }
    bool stopped() const override { return false; }
    std::weak_ptr<void const> life() const override { return {}; }

    void ask(object_lister& lister) {
        lister.list(&lamps, -1, 10, [this](auto ec, auto const& objects, auto, bool) {
            answered.push_back(ec);
            found = objects.size();
        });
    }
};

TEST_F(listed_objects, come_at_once_if_there_is_no_file) {
    object_lister lister(*this, pages, nullptr);
    add_resident("a");
    ask(lister);
    EXPECT_EQ(found, 1u);
    EXPECT_TRUE(lister.stop().empty());
}

TEST_F(listed_objects, wait_for_a_join_and_are_answered_only_once) {
    object_lister lister(*this, pages, &of_file);
    ask(lister);
    EXPECT_EQ(lister.stop().size(), 1u);
    ask(lister);
    EXPECT_TRUE(answered.empty());
    broken = store_errc::reopen_needed;
    of_file.moved();
    EXPECT_EQ(answered, std::vector{broken});
}

} // namespace
} // namespace dunlin
