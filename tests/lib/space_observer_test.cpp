// The events that an attached observer gets from a space, and their order (lib/space/context/space_observer.hpp).
#include "real_space.hpp"
#include <dunlin/crdt/counter.hpp>
#include <dunlin/crdt/ephemeral.hpp>
#include <gtest/gtest.h>

namespace space_observer_tests {

using namespace dunlin;
using events = std::vector<std::string>;

struct observed_kite {
    counter flights;
    ephemeral<std::int64_t> height;
};
DUNLIN_OBJECT(observed_kite, flights, height)

/// Keeps three lists of events. It leaves out those of the reserved objects.
struct recorder final : space_observer {
    events changes, memory, life;
    std::function<void(object_change const&)> on_change = [](auto&) {};

    static void add(events& to, std::string const& what, object_type const& type, std::string_view key) {
        if (!type.name.starts_with("dunlin")) to.push_back(what + " " + std::string(key));
    }
    static std::string text(object_change const& c) {
        return std::string(c.remote ? " remote" : " own") + (c.cause == change_cause::entry       ? " entry"
                                                             : c.cause == change_cause::state     ? " state"
                                                             : c.cause == change_cause::ephemeral ? " ephemeral"
                                                                                                  : " time");
    }

    void object_flushed(object& o, std::vector<ephemeral_update>&, bool, std::uint64_t) override {
        add(changes, "object_flushed", *o.type(), o.key);
    }
    void entry_logged(entry const&, bool remote) override {
        changes.push_back(remote ? "entry_logged remote" : "entry_logged own");
    }
    void delta_arrived(object_type& type, std::string_view key, bytes_view, entry const&) override {
        add(changes, "delta_arrived", type, key);
    }
    void object_changed(object& o, object_change const& c) override {
        add(changes, "object_changed" + text(c), *o.type(), o.key);
        if (o.made_by() == &struct_of<observed_kite>()) on_change(c);
    }
    void cold_object_changed(object_type& type, std::string_view key, object_change const& c) override {
        add(changes, "cold_object_changed" + text(c), type, key);
    }
    void turn_ended() override { changes.push_back("turn_ended"); }
    void state_joined(std::map<std::string, changes_by_key> const&) override { changes.push_back("state_joined"); }
    void rows_replaced() override { changes.push_back("rows_replaced"); }
    void changes_ended() override { changes.push_back("changes_ended"); }

    void object_made(object& o) override { add(memory, "object_made", *o.type(), o.key); }
    void object_loaded(object& o) override { add(memory, "object_loaded", *o.type(), o.key); }
    bool keeps(object& o) override { return o.key == "kept"; }
    void row_queued(std::int64_t) override { memory.push_back("row_queued"); }
    void object_evicted(object& o) override { add(memory, "object_evicted", *o.type(), o.key); }

    void file_found(stored_space const&) override { life.push_back("file_found"); }
    void run_began() override { life.push_back("run_began"); }
    void started() override { life.push_back("started"); }
    void file_failed() override { life.push_back("file_failed"); }
    void draining() override { life.push_back("draining"); }
    void shut_out() override { life.push_back("shut_out"); }
    void stopped() override { life.push_back("stopped"); }
};

struct attached_observer : testing::Test {
    std::shared_ptr<recorder> seen = std::make_shared<recorder>();
    real::space s{{.file = true}}, peer{{.node = 2}};

    void attach() { s->features().attach(seen); }
    static series fly(real::space& at, std::initializer_list<char const*> keys) {
        for (auto key : keys) at.get<observed_kite>(key).flights += 1;
        return at.seal();
    }
    void save_and_evict(std::string const& key) {
        s.change<observed_kite>(key, [](auto& kite) { kite.flights += 1; });
        s.evict<observed_kite>(key);
    }
    /// The space ends its own turn before it takes anything of a peer, also if that turn is empty.
    events changes_by_peer() const {
        auto first = std::ranges::find_if(seen->changes, [](auto& e) { return e != "turn_ended"; });
        return {first, seen->changes.end()};
    }
};

TEST_F(attached_observer, sees_a_turn) {
    auto &a = s.get<observed_kite>("a"), &b = s.get<observed_kite>("b");
    attach();
    std::vector<dot> entries;
    seen->on_change = [&](object_change const& c) {
        entries.push_back(c.at);
        EXPECT_EQ(c.members, struct_ops::bit(struct_of<observed_kite>().at_offset(0).number));
    };
    a.flights += 1;
    b.flights += 1;
    EXPECT_EQ(seen->changes, events());
    dot const made(s->self(), s->seal());
    EXPECT_EQ(seen->changes, (events{"entry_logged own", "object_changed own entry a", "object_changed own entry b",
                                     "turn_ended", "changes_ended"}));
    EXPECT_EQ(entries, (std::vector{made, made}));
}

TEST_F(attached_observer, sees_the_ephemeral_values_of_a_turn_before_its_entry) {
    auto& a = s.get<observed_kite>("a");
    attach();
    a.flights += 1;
    a.height = 7;
    s->seal();
    EXPECT_EQ(seen->changes, (events{"object_flushed a", "entry_logged own", "object_changed own entry a",
                                     "object_changed own ephemeral a", "turn_ended", "changes_ended"}));
}

TEST_F(attached_observer, sees_only_the_end_of_an_atomic_that_is_rolled_back) {
    auto& a = s.get<observed_kite>("a");
    s->turns().begin_atomic();
    attach();
    a.flights += 1;
    a.height = 7;
    s->turns().roll_back();
    EXPECT_EQ(seen->changes, events{"turn_ended"});
}

TEST_F(attached_observer, sees_the_objects_of_a_peers_entry_when_all_have_changed) {
    auto &a = s.get<observed_kite>("a"), &b = s.get<observed_kite>("b");
    attach();
    auto made = fly(peer, {"a", "b"});
    seen->on_change = [&](object_change const& c) {
        EXPECT_EQ(a.flights.value() + b.flights.value(), 2);
        EXPECT_EQ(c.at, dot(s->table().find(peer.writer), made.last()));
        EXPECT_FALSE(c.delta.empty());
    };
    ASSERT_TRUE(s.take(made));
    EXPECT_EQ(changes_by_peer(),
              (events{"entry_logged remote", "delta_arrived a", "delta_arrived b", "object_changed remote entry a",
                      "object_changed remote entry b", "changes_ended"}));
}

TEST_F(attached_observer, sees_a_peers_entry_for_a_cold_object_without_a_load) {
    save_and_evict("cold");
    s.get<observed_kite>("a");
    attach();
    ASSERT_TRUE(s.take(fly(peer, {"a", "cold"})));
    EXPECT_EQ(changes_by_peer(),
              (events{"entry_logged remote", "delta_arrived a", "delta_arrived cold",
                      "cold_object_changed remote entry cold", "object_changed remote entry a", "changes_ended"}));
    s.settle();
    EXPECT_EQ(seen->memory, events());
}

TEST_F(attached_observer, sees_a_peers_state) {
    fly(s, {"a"});
    s.settle();
    fly(peer, {"a", "cold"});
    s.ask_for_state();
    attach();
    for (auto& chunk : peer.chunks()) {
        s.give(chunk);
        s.settle();
    }
    EXPECT_EQ(changes_by_peer(), (events{"object_changed remote state a", "state_joined", "changes_ended",
                                         "rows_replaced", "changes_ended"}));
}

TEST_F(attached_observer, sees_a_load) {
    save_and_evict("a");
    attach();
    EXPECT_EQ(s.get<observed_kite>("a").flights.value(), 1);
    EXPECT_EQ(seen->memory, (events{"object_made a", "object_loaded a"}));
    EXPECT_EQ(seen->changes, events());
}

TEST_F(attached_observer, sees_an_eviction_after_the_write_and_can_put_it_off) {
    for (auto key : {"kept", "a"}) s.change<observed_kite>(key, [](auto& kite) { kite.flights += 1; });
    s.settle();
    attach();
    s.hold_disk();
    auto& limit = s->context().setup.memory_bytes;
    auto const usual = std::exchange(limit, 1);
    s->objects().make_room();
    limit = usual;
    EXPECT_EQ(seen->memory, events{"row_queued"});
    s.release_disk();
    EXPECT_EQ(seen->memory, (events{"row_queued", "object_evicted a"}));
    EXPECT_TRUE(s.find<observed_kite>("kept"));
}

TEST_F(attached_observer, sees_the_life_of_a_space_with_a_file) {
    s.stop();
    s.start([&](space_body& body) { body.features().attach(seen); });
    s.fail_file();
    for (int repeated = 0; repeated < 2; ++repeated) s->end_changes();
    for (int repeated = 0; repeated < 2; ++repeated) s->runs().shut_out(node_errc::outdated);
    for (int repeated = 0; repeated < 2; ++repeated) s->stop();
    EXPECT_EQ(seen->life,
              (events{"file_found", "run_began", "started", "file_failed", "draining", "shut_out", "stopped"}));
}

TEST_F(attached_observer, sees_the_life_of_a_space_without_a_file) {
    peer.stop();
    peer.start([&](space_body& body) { body.features().attach(seen); });
    peer.stop();
    EXPECT_EQ(seen->life, (events{"run_began", "draining", "stopped"}));
}

TEST_F(attached_observer, gets_events_only_as_long_as_it_lives) {
    int changes = 0;
    seen->on_change = [&](auto&) { ++changes; };
    attach();
    fly(s, {"a"});
    seen.reset();
    fly(s, {"a"});
    EXPECT_EQ(changes, 1);
}

} // namespace space_observer_tests
