// What the rows of objects hold after a checkpoint, and when the checkpoint row may rise. The file is a real one.
#include "sent_state.hpp"
#include <dunlin/lib/space/object_saver.hpp>

namespace dunlin {

struct saved_book {
    counter read;
    latest<std::string> text;
};
DUNLIN_OBJECT_AS("saved book", saved_book, read, text)

namespace {

struct saved_objects : sent_state, cache_host, saver_host {
    std::uint32_t self = table.intern({{1}, 1});
    object_type& books = types.of(struct_of<saved_book>());
    entry_log log;
    cold_objects cold{codec, types, [this](auto number) { return disk.file.name(name_kind::type, number); }};
    object_cache objects{*this, owner};
    object_saver saver{*this, &disk.file, answer, codec, objects, cold, rows, log, 1 << 20};

    std::vector<std::uint64_t> positions; // up to which the rows include the log
    std::vector<std::string> failed, loaded;
    std::size_t queued = 0, answered = 0;

    saved_objects() {
        codec.own(self);
        codec.set_space(1);
    }
    ~saved_objects() {
        for (auto o : objects.all()) objects.forget(*o);
    }
    static saved_book& book(object& o) { return *static_cast<saved_book*>(o.value()); }
    /// The program has changed the object: makes an entry of that.
    void seal(object& o) {
        encoder delta;
        entry_writers named;
        named.begin(self);
        auto number = log.next_position();
        delta_writer f{delta, named, dot(self, number), number};
        EXPECT_TRUE(o.fields().flush(o.value(), f));
        auto position = log.append(dot(self, number), number, 0, delta.view());
        bool was_dirty = o.dirty;
        saver.changed(o, position);
        saver.keep_delta(o, was_dirty, {table.id(self), number, number, {}}, {}, delta.view());
        o.in_turn = false;
    }
    object& read(std::string const& key) {
        auto o = objects.find(books, key);
        if (!o) o = &objects.make(books, key);
        ++book(*o).read;
        seal(*o);
        return *o;
    }
    /// A peer has changed a book that is not in memory.
    void wait_for(std::string const& key) {
        auto o = codec.make(books, key);
        ++book(*o).read;
        encoder delta;
        entry_writers named;
        named.begin(slot);
        auto number = log.next_position();
        delta_writer f{delta, named, dot(slot, number), number};
        EXPECT_TRUE(o->fields().flush(o->value(), f));
        auto position = log.append(dot(slot, number), number, 0, delta.view());
        cold.received.add(codec.number_of(books), key, codec.record_of({peer, number, number, {}}, {}, delta.view(), 0),
                          position);
    }
    void checkpoint() {
        auto before = positions.size();
        saver.checkpoint();
        disk.wait([&] { return positions.size() > before; });
        wait_for_rows();
    }
    void wait_for_rows() {
        disk.wait([&] { return answered == queued; });
    }
    object_state row(std::string const& key) {
        std::optional<object_state> found;
        disk.file.load(codec.name_of(books, key), [&](auto, object_state s) { found = std::move(s); });
        disk.wait([&] { return found.has_value(); });
        return std::move(*found);
    }

    bool may_checkpoint() const override { return true; }
    bool rebuilding() const override { return false; }
    std::uint32_t readable_space() const override { return 1; }
    std::int64_t now_ms() const override { return owner.wall_ms; }
    void end_running_turn() override {}
    void later(std::function<void()> f) override { sent_state::later(std::move(f)); }
    void fold(object&) override {}
    void load(object_type&, std::string const& key) override { loaded.push_back(key); }
    void row_is_queued(std::int64_t) override { ++queued; }
    void state_not_saved(type_and_key const& name, write_result const&) override { failed.push_back(name.key); }
    void row_not_written(type_and_key const& name, write_result const&) override { failed.push_back(name.key); }
    void check_room() override { ++answered; }
    void make_room() override {}
    void take_in_again() override { ++answered; }
    void raise_checkpoint_row(std::uint64_t position) override { positions.push_back(position); }

    void object_is_made(object&) override {}
    void object_is_forgotten(object&) override {}
    void save_state(object& o) override { saver.save(o); }
    bool has_rights(object&) const override { return false; }
    bool put_rights_back(object&) override { return false; }
};

TEST_F(saved_objects, are_in_their_rows_after_a_checkpoint) {
    read("a");
    read("b");
    EXPECT_TRUE(disk.keys(1).empty());
    checkpoint();
    EXPECT_EQ(positions.back(), 3u) << "all entries";
    EXPECT_EQ(disk.keys(1).size(), 2u);
    auto copy = codec.read(books, "a", row("a"));
    ASSERT_TRUE(copy);
    EXPECT_EQ(book(*copy).read.value(), 1);
}

TEST_F(saved_objects, keep_the_checkpoint_row_low_if_one_of_them_is_refused) {
    std::string const too_long(key_bytes_max + 1, 'k');
    read("a");
    read(too_long);
    checkpoint();
    EXPECT_EQ(failed, std::vector<std::string>{too_long});
    read("b");
    saver.save(*objects.find(books, "b"));
    ASSERT_TRUE(objects.find(books, too_long)->dirty);
    EXPECT_EQ(objects.find(books, too_long)->since, 0u);
    wait_for_rows();
}

TEST_F(saved_objects, that_are_large_are_written_whole_only_after_many_changes) {
    auto& o = objects.make(books, "a");
    std::string text; // that cannot be packed
    for (unsigned n = 1; text.size() < 200'000; n = n * 1664525 + 1013904223) text += char(' ' + (n >> 24) % 90);
    book(o).text = text;
    seal(o);
    objects.measure(o);
    checkpoint();
    EXPECT_TRUE(row("a").deltas.empty());
    read("a");
    checkpoint();
    EXPECT_FALSE(row("a").deltas.empty()) << "the whole text was written for a small change";
    EXPECT_EQ(book(*codec.read(books, "a", row("a"))).read.value(), 1);
    book(o).text = text + "!";
    seal(o);
    checkpoint();
    EXPECT_TRUE(row("a").deltas.empty());
    EXPECT_EQ(book(*codec.read(books, "a", row("a"))).text.value(), text + "!");
}

TEST_F(saved_objects, have_the_deltas_that_waited_for_them) {
    wait_for("a");
    wait_for("b");
    EXPECT_EQ(cold.received.size(), 2u);
    saver.limit_deltas(2 * cold.received.bytes() - 1); // half of this is a little less than what waits
    EXPECT_EQ(cold.received.size(), 1u);
    std::string first = object_hash(books.name, "a") < object_hash(books.name, "b") ? "a" : "b";
    EXPECT_FALSE(cold.has_deltas({&books, first})) << "its row comes first in the file";
    EXPECT_TRUE(rows.load_after({&books, first})) << "its row is being written";
    disk.wait([&] { return !loaded.empty(); });
    EXPECT_EQ(loaded, std::vector<std::string>{first});
    EXPECT_EQ(book(*codec.read(books, first, row(first))).read.value(), 1);
}

TEST_F(saved_objects, are_all_in_their_rows_after_a_stop) {
    read("a");
    wait_for("b");
    saver.log_has_grown(1);
    EXPECT_TRUE(saver.finish());
    wait_for_rows();
    EXPECT_EQ(disk.keys(1).size(), 2u);
    cold.replayed.add(codec.number_of(books), "c", "?", 0);
    EXPECT_FALSE(saver.finish()) << "nobody knows yet what is in the row of c";
}

} // namespace
} // namespace dunlin
