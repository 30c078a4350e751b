// What a space may do in which state, and which transitions end the program.
#include <dunlin/lib/space/context/space_state.hpp>
#include <gtest/gtest.h>

namespace dunlin {
namespace {

struct states_of_a_space : testing::Test {
    using enum activity;
    using activities = std::vector<activity>;
    activities const everything{change, housekeep, messages, entries, read_rows, write, evict, checkpoint, close_runs};
    writers table;
    heads none{table};
    space_state state{true};

    states_of_a_space() { state.enter(start_stage::done); }
    activities forbidden(space_state const& s) const {
        auto left = everything;
        std::erase_if(left, [&](activity a) { return s.allows(a); });
        return left;
    }
    /// Every state of a space with a file.
    std::vector<space_state> all_states() {
        std::vector<space_state> all{space_state(true)};
        auto add = [&](auto step) {
            for (auto const& s : std::vector(all)) step(all.emplace_back(s));
        };
        add([](auto& s) { s.enter(start_stage::done); });
        add([&](auto& s) {
            s.first.found(true, none);
            s.first.hide();
        });
        add([&](auto& s) { s.progress.rows_lost(none); });
        add([](auto& s) { s.begin_join(); });
        add([](auto& s) { s.enter(file_stage::failed); });
        add([](auto& s) { s.enter(file_stage::rereading); });
        for (auto run : {run_stage::draining, run_stage::shut_out, run_stage::stopped})
            add([&](auto& s) { s.enter(run); });
        return all;
    }
};

TEST_F(states_of_a_space, allow_everything_once_it_has_started) {
    EXPECT_EQ(forbidden(state), activities{});
    EXPECT_EQ(forbidden(space_state(true)), (activities{checkpoint, close_runs}));
    EXPECT_EQ(forbidden(space_state(false)), (activities{write, evict, checkpoint})) << "there is no file";
}

TEST_F(states_of_a_space, end_first_the_changes_then_the_gossip_and_then_the_writes) {
    state.enter(run_stage::draining);
    EXPECT_EQ(forbidden(state), (activities{change, housekeep, close_runs}));
    state.enter(run_stage::shut_out);
    EXPECT_EQ(forbidden(state), (activities{change, housekeep, messages, entries, close_runs}));
    state.enter(run_stage::stopped);
    EXPECT_EQ(forbidden(state), everything);
}

TEST_F(states_of_a_space, leave_a_failed_file_alone_until_it_was_read_again) {
    state.enter(file_stage::failed);
    EXPECT_EQ(forbidden(state), (activities{read_rows, write, evict, checkpoint, close_runs}));
    state.enter(file_stage::rereading);
    EXPECT_EQ(forbidden(state), activities(everything.begin() + 1, everything.end()));
    state.enter(file_stage::open);
    EXPECT_EQ(forbidden(state), activities{});
}

TEST_F(states_of_a_space, let_a_peer_repair_rows_that_do_not_match) {
    state.progress.rows_lost(none);
    EXPECT_EQ(forbidden(state), (activities{entries, read_rows, evict, checkpoint, close_runs}));
    state.begin_join();
    EXPECT_TRUE(state.allows(write));
    state.progress.end();
    state.end_join();
    EXPECT_EQ(forbidden(state), activities{});
}

TEST_F(states_of_a_space, keep_their_promises_in_every_combination) {
    for (auto& s : all_states()) {
        auto implies = [](bool a, bool b) { return !a || b; };
        EXPECT_EQ(s.allows(change), s.is(run_stage::serving)) << "no trouble with the file stops the program";
        EXPECT_TRUE(implies(s.allows(housekeep), s.allows(change)));
        EXPECT_TRUE(implies(s.allows(entries), s.allows(messages)));
        EXPECT_TRUE(implies(s.allows(write), s.is(file_stage::open))) << "no row gets ahead of the entries";
        EXPECT_TRUE(implies(s.allows(evict), s.allows(write) && s.allows(read_rows) && s.is(rows_stage::matching)));
        EXPECT_TRUE(implies(s.allows(checkpoint), s.allows(evict) && s.is(start_stage::done)));
        for (auto a : {housekeep, messages, entries, read_rows, close_runs})
            EXPECT_TRUE(implies(s.is_rebuilding(), !s.allows(a))) << int(a);
    }
}

TEST_F(states_of_a_space, never_go_back) {
    EXPECT_DEATH(state.enter(start_stage::done), "started twice");
    state.enter(run_stage::shut_out);
    EXPECT_DEATH(state.enter(run_stage::draining), "went back");
}

TEST_F(states_of_a_space, never_skip_a_step_with_the_file) {
    EXPECT_DEATH(space_state(false).enter(file_stage::failed), "got or lost its file");
    EXPECT_DEATH(state.enter(file_stage::none), "got or lost its file");
    state.enter(file_stage::failed);
    EXPECT_DEATH(state.enter(file_stage::failed), "handled twice");
    EXPECT_DEATH(state.enter(file_stage::open), "before it was reread");
}

TEST_F(states_of_a_space, never_begin_a_join_while_rows_are_rewritten) {
    EXPECT_DEATH(state.end_join(), "had not begun");
    state.begin_join();
    EXPECT_DEATH(state.begin_join(), "being rewritten");
    state.end_join();
    state.enter(file_stage::rereading);
    EXPECT_DEATH(state.begin_join(), "being rewritten");
}

} // namespace
} // namespace dunlin
