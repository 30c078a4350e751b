// Ephemeral values without a space: which values are sent, which are kept, and when the host is notified.
#include <dunlin/crdt/causal/stamp.hpp>
#include <dunlin/lib/dunlin.hpp>
#include <dunlin/lib/sim/node_clock.hpp>
#include <dunlin/lib/sim/world.hpp>
#include <dunlin/lib/space/ephemeral_exchange.hpp>
#include <gtest/gtest.h>

namespace dunlin {

struct exchanged_bird {
    ephemeral<std::int64_t> height;
};
DUNLIN_OBJECT_AS("exchanged bird", exchanged_bird, height)

namespace {

struct exchange_of_one : testing::Test, ephemeral_host {
    sim::world world{1};
    sim::node_clock clock{world, "one"};
    type_registry types;
    object_type& birds = types.of(struct_of<exchanged_bird>());
    std::vector<ephemeral_value> sent;
    std::vector<std::string> changes;
    bool saw_impossible = false;
    ephemeral_exchange all{types, clock, *this, 1 << 20};

    exchange_of_one() {
        all.own({{1}, 1});
        all.peer_up(1, {2});
    }
    // No object is in memory. Values are still kept and sent, and the host is still notified.
    object* in_memory(object_type&, std::string_view) override { return nullptr; }
    void end_running_turn() override {}
    void see_stamp_of_peer(std::uint64_t, bool impossible) override { saw_impossible |= impossible; }
    void ephemerals_changed(object_type& type, std::string_view key, std::uint64_t, bool remote) override {
        changes.push_back(type.name + " " + std::string(key) + (remote ? " remote" : " own"));
    }
    void send_ephemerals(peer_number, word::ephemerals&& said) override {
        for (auto& c : said.list) sent.push_back(std::move(c));
    }
    void when_link_is_idle(peer_number p) override { all.idle(p); }

    static std::string bytes(std::int64_t n) {
        encoder out;
        out.i(n);
        return out.take();
    }
    void hear(peer_number from, std::uint64_t stamp, std::int64_t height) {
        word::ephemerals said;
        said.list.push_back({birds.name, "a", field_id("height", "Ti"), stamp, {{2}, 1}, true, bytes(height), {}});
        all.receive(from, said);
    }
    std::string const* known() const {
        auto v = all.table().find(birds.name, "a", field_id("height", "Ti"));
        return v ? &v->bytes : nullptr;
    }
};

TEST_F(exchange_of_one, keeps_the_newest_value) {
    auto now = hybrid_clock::of(clock.wall_now());
    hear(1, now + 2, 20);
    hear(1, now + 1, 10);
    ASSERT_TRUE(known());
    EXPECT_EQ(*known(), bytes(20));
    EXPECT_EQ(changes, std::vector<std::string>{"exchanged bird a remote"});
    EXPECT_FALSE(saw_impossible);
}

TEST_F(exchange_of_one, refuses_what_no_clock_can_replace) {
    hear(1, ~std::uint64_t(0), 666);
    EXPECT_FALSE(known());
    EXPECT_TRUE(saw_impossible);
}

TEST_F(exchange_of_one, passes_values_on_to_other_links) {
    all.peer_up(2, {3});
    word::ephemerals hello;
    all.receive(2, hello); // shows that peer 2 accepts ephemeral values
    hear(1, hybrid_clock::of(clock.wall_now()), 7);
    all.tick();
    ASSERT_EQ(sent.size(), 1);
    EXPECT_EQ(sent[0].value, bytes(7));
}

TEST_F(exchange_of_one, forgets_the_values_of_an_erased_object) {
    auto now = hybrid_clock::of(clock.wall_now());
    hear(1, now, 7);
    all.erased(birds, "a", now + 1, {{2}, 1});
    EXPECT_FALSE(known());
}

} // namespace
} // namespace dunlin
