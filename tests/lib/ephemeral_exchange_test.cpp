// Ephemeral values of peers: which are kept, which are passed on, and when the observer is told.
#include "real_space.hpp"
#include <dunlin/crdt/ephemeral.hpp>
#include <dunlin/lib/space/features/ephemeral_exchange.hpp>
#include <gtest/gtest.h>

namespace ephemeral_exchange_tests {

using namespace dunlin;
using namespace std::chrono_literals;

struct exchanged_bird {
    ephemeral<std::int64_t> height;
    latest<std::int64_t> eggs;
};
DUNLIN_OBJECT_AS("exchanged bird", exchanged_bird, height, eggs)

struct cold_changes final : space_observer {
    std::vector<std::string> all;
    void cold_object_changed(object_type& type, std::string_view key, object_change const& change) override {
        all.push_back(type.name + " " + std::string(key) + (change.remote ? " remote" : " own"));
    }
};

/// No object is in memory. Values are still kept and sent, and the observer is still told.
struct exchange_of_one : testing::Test {
    real::space s;
    object_type& birds = s.type<exchanged_bird>();
    std::uint64_t const now = hybrid_clock::of(s.clock.wall_now());

    static std::string bytes(std::int64_t n) {
        encoder out;
        out.i(n);
        return out.take();
    }
    void hear(std::uint64_t stamp, std::int64_t height) {
        word::ephemerals said;
        auto by = real::writer_of(s.peer);
        said.list.push_back({birds.name, "a", field_id("height", "Ti"), stamp, by, true, bytes(height), {}});
        s.receive(said);
    }
    std::string const* known() const {
        auto v = s->features().ephemerals.table().find(birds.name, "a", field_id("height", "Ti"));
        return v ? &v->bytes : nullptr;
    }
};

TEST_F(exchange_of_one, keeps_the_newest_value) {
    auto changes = std::make_shared<cold_changes>();
    s->features().attach(changes);
    hear(now + 2, 20);
    hear(now + 1, 10);
    ASSERT_TRUE(known());
    EXPECT_EQ(*known(), bytes(20));
    EXPECT_EQ(changes->all, std::vector<std::string>{"exchanged bird a remote"});
    EXPECT_TRUE(s.alarms.empty());
    EXPECT_EQ(s.get<exchanged_bird>("a").height.value(), 20);
}

TEST_F(exchange_of_one, refuses_what_no_clock_can_replace) {
    hear(~std::uint64_t(0), 666);
    EXPECT_FALSE(known());
    ASSERT_EQ(s.alarms.size(), 1u);
    EXPECT_NE(s.alarms[0].find("the clock of another node"), std::string::npos) << s.alarms[0];
}

TEST_F(exchange_of_one, passes_values_on_to_other_links) {
    s->gossip().peer_up(2, real::writer_of(2).node, true);
    s->receive(2, word::ephemerals()); // shows that peer 2 accepts ephemeral values
    hear(now, 7);
    s.advance(500ms);
    std::vector<std::pair<peer_number, std::string>> sent;
    for (auto& m : s.sent)
        if (auto said = std::get_if<word::ephemerals>(&m.content))
            for (auto& v : said->list) sent.emplace_back(m.to, v.value);
    EXPECT_EQ(sent, (decltype(sent){{2, bytes(7)}}));
}

TEST_F(exchange_of_one, forgets_the_values_of_an_erased_object) {
    real::space peer{{.node = 2}};
    hear(now, 7);
    peer.advance(1s);
    ASSERT_TRUE(s.take(peer.change<exchanged_bird>("a", [](auto& bird) { bird.eggs = 1; })));
    EXPECT_TRUE(known());
    peer->turns().erase(peer.of<exchanged_bird>("a"));
    ASSERT_TRUE(s.take(peer.seal()));
    EXPECT_FALSE(known());
}

} // namespace ephemeral_exchange_tests
