// A space lives and ends by itself, while another space goes on with the same store. Events may also reach it at
// an awkward moment: while it starts, or while its objects move.
#include "stored_lamps.hpp"
#include <dunlin/lib/space/features/ended_pockets.hpp>

namespace dunlin {
namespace {

struct space_beside_another : stored_lamps {
    real::space other{space, "other"};
    std::vector<boost::system::error_code> answers;

    /// Leaves the other space with writes, a load and a listing in the queue of the store, and with a running turn.
    void keep_busy() {
        other.meet();
        light(other, "cold");
        other.evict<stored_lamp>("cold");
        auto& lamp = other.get<stored_lamp>("a");
        other.hold_disk();
        lamp.lit += 1;
        other.seal();
        other->checkpoints().begin();
        other.settle();
        auto& type = other.type<stored_lamp>();
        other->open(type, "cold", [this](boost::system::error_code ec, object*) { answers.push_back(ec); });
        other->lister().list(&type, -1, 10, [this](auto ec, auto&, auto, bool) { answers.push_back(ec); });
        lamp.lit += 10;
    }
    void destroy_other() {
        std::weak_ptr<space_body> life = other.body;
        other.body.reset();
        EXPECT_TRUE(life.expired()) << "something that is queued keeps the space";
    }
    /// Checks that the first space still works, and starts both spaces again from the file.
    void go_on_and_restart() {
        space.release_disk();
        add_resident("a");
        space.advance(std::chrono::seconds(2));
        EXPECT_TRUE(space->log().all_saved());
        space.restart();
        other.start();
        EXPECT_EQ(space.get<stored_lamp>("a").lit.value(), 1);
        EXPECT_EQ(other.get<stored_lamp>("cold").lit.value(), 1);
        EXPECT_EQ(space.alarms, keys{});
        EXPECT_EQ(other.alarms, keys{});
    }
};

TEST_F(space_beside_another, answers_all_callers_and_keeps_its_last_turn_when_it_stops) {
    keep_busy();
    other->stop();
    destroy_other();
    go_on_and_restart();
    EXPECT_EQ(answers, decltype(answers)(2, node_errc::stopped));
    EXPECT_EQ(other.get<stored_lamp>("a").lit.value(), 11);
}

TEST_F(space_beside_another, may_be_destroyed_without_a_stop_while_writes_are_queued) {
    keep_busy();
    destroy_other();
    go_on_and_restart();
    EXPECT_TRUE(answers.empty()) << "calls that arrive later are dropped";
    EXPECT_EQ(other.get<stored_lamp>("a").lit.value(), 1) << "the running turn was never sealed";
}

TEST_F(space_beside_another, neither_writes_nor_sends_after_it_has_stopped) {
    auto& lamp = other.get<stored_lamp>("a");
    other.meet();
    other->stop();
    other.settle();
    other.sent.clear();
    EXPECT_THROW(lamp.lit += 1, boost::system::system_error);
    EXPECT_THROW(other.of<stored_lamp>("b"), boost::system::system_error);
    EXPECT_FALSE(other.take(light(peer, "a")));
    other->checkpoints().begin();
    other->end_changes();
    other->stop();
    EXPECT_EQ(space.file().queued_bytes(), 0u);
    other.advance(std::chrono::seconds(2));
    EXPECT_TRUE(other.sent.empty());
}

} // namespace
} // namespace dunlin

namespace space_moments_tests {

using namespace dunlin;
using namespace std::chrono_literals;

struct moved_purse {
    bounded_counter coins;
};
DUNLIN_OBJECT(moved_purse, coins)
struct other_lamp {
    counter lit;
};
DUNLIN_OBJECT(other_lamp, lit)

TEST(first_use_of_a_type, keeps_the_rights_of_an_object_that_is_due_for_eviction) {
    real::space here({.file = true}), peer({.node = 2});
    peer.get<moved_purse>().coins.deposit(1);
    ASSERT_TRUE(here.take(peer.seal()));
    auto& purse = here.open(*here->find_type("moved_purse"), "k");
    for (auto& field : *purse.undeclared()) static_cast<bounded_counter*>(field.value)->deposit(5);
    here->unpin(purse);
    here.advance(20s);
    auto& lamp = here.of<other_lamp>();
    static_cast<other_lamp*>(lamp.value())->lit += 1;
    here->unpin(lamp); // only the running turn holds it, so the end of the turn evicts objects
    here->context().setup.memory_bytes = 1;
    here.type<moved_purse>();
    here->context().setup.memory_bytes = 1 << 20;
    here.settle();
    here->check_invariants();
    EXPECT_EQ(here.get<moved_purse>().coins.value(), 6);
}

TEST(space_that_is_loading, can_have_its_file_reopened) {
    real::space s({.file = true, .starts = false});
    s.start([&](space_body& body) {
        body.file().set_number(s.file().intern(name_kind::space, s.name));
        s.fail_file();
        s.reopen_file();
        s.settle();
    });
    s.get<other_lamp>().lit += 1;
    s.seal();
    s.settle();
    s.restart();
    EXPECT_EQ(s.get<other_lamp>().lit.value(), 1);
}

TEST(space_that_is_loading, remembers_that_no_peer_can_replace_its_lost_entries) {
    real::space s({.file = true});
    s.get<other_lamp>().lit += 1;
    s.stop();
    s.start([&](space_body& body) {
        s.host->found->damage.emplace_back().where = store_damage::place::name;
        body.recovery().nobody_else();
    });
    EXPECT_TRUE(s.state().allows(activity::read_rows));
    EXPECT_EQ(s.get<other_lamp>().lit.value(), 1);
}

TEST(space_that_is_loading, releases_rights_only_when_it_has_started) {
    real::space s({.file = true, .starts = false});
    std::optional<bool> had_started;
    s.start([&](space_body& body) {
        body.features().pockets.release([&](auto, auto) { had_started = s.state().is(start_stage::done); });
    });
    EXPECT_EQ(had_started, true);
}

TEST(interrupted_join, lets_no_entry_in_until_it_has_begun_again) {
    writers table;
    space_state state(true);
    state.progress.begin(heads(table));
    state.enter(file_stage::failed);
    state.enter(start_stage::done);
    EXPECT_FALSE(state.allows(activity::entries));
}

} // namespace space_moments_tests
