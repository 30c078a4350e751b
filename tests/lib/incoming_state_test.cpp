// How a state is received: which pieces are taken, and what becomes of later entries.
#include "plain_host.hpp"
#include <dunlin/lib/dunlin.hpp>
#include <dunlin/lib/space/core/state/incoming_state.hpp>
#include <dunlin/lib/space/core/state/state_sender.hpp>
#include <gtest/gtest.h>

namespace dunlin {

struct received_lamp {
    counter lit;
};
DUNLIN_OBJECT_AS("received lamp", received_lamp, lit)

namespace {

/// A peer with one writer, and the receiver of its state. The receiver has no file.
struct received_state : testing::Test, state_checks {
    plain_host host;
    type_registry types;
    writers table;
    object_codec codec{nullptr, types, table, host};
    object_type& lamps = types.of(struct_of<received_lamp>());
    writer_id peer{{2}, 1};
    std::uint32_t slot = table.intern(peer);
    heads known{table}; // the heads of the peer
    incoming_state state{table, codec, *this, false};
    bool takes_heads = true, takes_entries = true;

    bool accepts(heads const&) override { return takes_heads; }
    bool accepts(entry const&, entry_body const&, heads const&) override { return takes_entries; }
    void learn_schema(object const&) override {}
    bool has_room_for_state() const override { return true; }

    bool read(encoder const& piece) {
        incoming_state::rows none;
        bool ok = state.read(piece.view(), 0, host.wall_ms, none);
        EXPECT_TRUE(none.list.empty()) << "there is no file";
        return ok;
    }
    /// Lets the peer add `times` to the counter of the lamp `key`. Returns the entry with this change.
    series light(std::string const& key, int times) {
        auto o = codec.make(lamps, key);
        static_cast<received_lamp*>(o->value())->lit += times;
        auto number = known[slot].number + 1;
        entry_builder body;
        body.begin(slot);
        auto& out = body.delta();
        out.u(0);
        out.bytes(lamps.name);
        out.bytes(key);
        encoder delta, bytes;
        entry_writers named;
        named.begin(slot);
        delta_writer f{delta, named, dot(slot, number), number};
        EXPECT_TRUE(o->fields().flush(o->value(), f));
        out.bytes(delta.view());
        body.finish(1, bytes);
        series one{peer, number, number, known[slot].prior(), 0, {}};
        one.add(bytes.view());
        entry_body read;
        EXPECT_TRUE(read.read(bytes.view()));
        EXPECT_EQ(known.advance({peer, number, number, bytes.view()}, read), slot);
        return one;
    }

    encoder heads_piece() const {
        encoder out;
        out.u8(std::uint8_t(piece_kind::heads));
        known.write_whole(out);
        return out;
    }
    /// Returns a piece with the objects up to the hash `last`. `all` has the key and the count of each lamp.
    encoder objects_piece(std::vector<std::pair<std::string, int>> all, std::uint64_t last = hash_max) {
        std::sort(all.begin(), all.end(), [](auto& a, auto& b) {
            return object_hash("received lamp", a.first) < object_hash("received lamp", b.first);
        });
        encoder out;
        out.u8(std::uint8_t(piece_kind::objects));
        out.u(1);
        write_writer(out, peer);
        out.u(known[slot].number);
        out.u(last);
        out.bytes({});
        out.u(all.size());
        for (auto& [key, times] : all) {
            auto o = codec.make(lamps, key);
            auto one = light(key, times);
            series_cursor c(one);
            entry_body body;
            EXPECT_TRUE(c.next() && body.read(c.entry().body));
            each_object_delta(body.delta, [&](object_delta const& d) {
                return codec.apply(*o, codec.record_of(c.entry(), body, d.delta, 0));
            });
            out.bytes(lamps.name);
            out.bytes(key);
            out.bytes(codec.encode_for_peers(*o));
        }
        return out;
    }
    static encoder entries_piece(std::vector<series> const& all) {
        encoder out;
        out.u8(std::uint8_t(piece_kind::entries));
        out.u(all.size());
        for (auto& s : all) s.write(out);
        return out;
    }
    /// Returns the count of the lamp in the received state, or -1 if the state does not have the lamp.
    std::int64_t lit(std::string const& key) {
        auto it = state.objects.find({&lamps, key});
        auto o = it == state.objects.end() ? nullptr : codec.read(lamps, key, it->second);
        return o ? static_cast<received_lamp*>(o->value())->lit.value() : -1;
    }
};

TEST_F(received_state, is_whole_when_the_last_object_has_come) {
    ASSERT_TRUE(read(heads_piece()));
    EXPECT_FALSE(state.whole());
    ASSERT_TRUE(read(objects_piece({{"a", 3}, {"b", 4}})));
    EXPECT_TRUE(state.whole());
    EXPECT_EQ(lit("a"), 3);
    EXPECT_EQ(lit("b"), 4);
    EXPECT_EQ(lit("c"), -1);
}

TEST_F(received_state, begins_with_heads_that_are_accepted) {
    EXPECT_FALSE(read(objects_piece({{"a", 3}})));
    takes_heads = false;
    EXPECT_FALSE(read(heads_piece()));
}

TEST_F(received_state, comes_in_the_order_of_hashes) {
    ASSERT_TRUE(read(heads_piece()));
    auto hash = object_hash("received lamp", "a");
    EXPECT_FALSE(read(objects_piece({{"a", 3}}, hash - 1))) << "the object lies behind the end of its piece";
    ASSERT_TRUE(read(objects_piece({{"a", 3}}, hash)));
    EXPECT_FALSE(read(objects_piece({{"a", 3}}))) << "that object has come before";
    EXPECT_FALSE(read(objects_piece({}, hash)));
    EXPECT_TRUE(read(objects_piece({})));
}

TEST_F(received_state, takes_each_later_entry_once) {
    auto before = light("a", 1);
    ASSERT_TRUE(read(heads_piece())); // these heads include the first entry
    auto second = light("a", 10);
    encoder objects; // a piece that was read when the peer had two entries
    objects.u8(std::uint8_t(piece_kind::objects));
    objects.u(1);
    write_writer(objects, peer);
    objects.u(2);
    objects.u(hash_max);
    objects.bytes({});
    objects.u(0);
    ASSERT_TRUE(read(objects));
    auto third = light("a", 100);
    ASSERT_TRUE(read(entries_piece({second, third})));
    EXPECT_EQ(lit("a"), 100) << "the objects have the second entry";
    EXPECT_EQ(state.heads[slot].number, 3);
    EXPECT_FALSE(read(entries_piece({third}))) << "it does not follow";
    takes_entries = false;
    EXPECT_FALSE(read(entries_piece({light("a", 1)})));
}

TEST_F(received_state, puts_a_large_piece_together) {
    ASSERT_TRUE(read(heads_piece()));
    auto whole = objects_piece({{"a", 3}}).take();
    for (std::size_t at = 0; at < whole.size(); at += 10) {
        encoder part;
        part.u8(std::uint8_t(piece_kind::part));
        part.u(at + 10 < whole.size());
        part.bytes(bytes_view(whole).substr(at, 10));
        ASSERT_TRUE(read(part));
    }
    EXPECT_TRUE(state.whole());
    EXPECT_EQ(lit("a"), 3);
}

} // namespace
} // namespace dunlin
