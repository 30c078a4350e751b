// The row that describes a space as a whole, and how it is written while answers of the store are pending.
#include "stored_lamps.hpp"

namespace dunlin {
namespace {

struct row_of_a_space : stored_lamps {
    using numbers = std::vector<std::uint64_t>;
    /// Records, for each commit, how many entries of one writer are on disk.
    struct commits final : space_observer {
        space_log const& log;
        std::uint32_t slot;
        numbers saved;
        commits(space_log const& of, std::uint32_t writer) : log(of), slot(writer) {}
        void entries_saved() override { saved.push_back(log.durable()[slot]); }
    };
    space_log& log = space->log();
    std::uint32_t slot = space->table().intern(peer.writer);
    std::shared_ptr<commits> told = std::make_shared<commits>(log, slot);

    row_of_a_space() { space->features().attach(told); }
    /// Raises the heads without an entry in the log, as the join of a state does.
    void apply(std::uint64_t entries) { log.known().adopt(slot, {entries, 1, {1}, {}}); }
    stored_space read_file() {
        auto number = space->file().number();
        space.crash();
        space.host->open_file(true);
        return space.host->found->take(number);
    }
};

TEST_F(row_of_a_space, has_the_heads_as_of_the_call) {
    apply(3);
    EXPECT_TRUE(log.save_heads());
    apply(4);
    space.settle();
    EXPECT_EQ(told->saved, numbers{3});
    auto found = read_file();
    writers table;
    heads read(table);
    decoder in(found.heads);
    ASSERT_TRUE(read.read_whole(in));
    EXPECT_EQ(read.of(peer.writer).number, 3u);
    EXPECT_TRUE(found.joined.empty()) << "no state was joined";
}

TEST_F(row_of_a_space, is_not_overwritten_before_the_end_of_a_join_is_on_disk) {
    apply(3);
    EXPECT_TRUE(log.save_heads(true));
    apply(4);
    EXPECT_FALSE(log.save_heads());
    EXPECT_FALSE(log.save_heads());
    space.settle();
    EXPECT_EQ(told->saved, (numbers{3, 4})) << "once, and with the newest heads";
    apply(5);
    EXPECT_TRUE(log.save_heads());
    space.settle();
    EXPECT_EQ(told->saved, (numbers{3, 4, 5}));
}

TEST_F(row_of_a_space, says_after_which_row_of_the_log_a_join_has_ended) {
    for (int n = 0; n < 3; ++n) add_resident("a");
    log.save_heads(true);
    space.settle();
    auto last = space.state().progress.last_joined_row();
    EXPECT_GT(last, 0u);
    auto found = read_file();
    EXPECT_EQ(join_progress::last_joined_row(found.joined, found.as_of), last);
}

TEST_F(row_of_a_space, ends_a_join_at_the_last_row_if_the_file_fails_before_the_answer) {
    add_resident("a");
    space.settle();
    space.fail_file();
    space.reopen_file();
    space.settle();
    EXPECT_EQ(space.state().progress.last_joined_row(), 0u) << "no join has ended";
    EXPECT_TRUE(log.save_heads(true));
    space.fail_file();
    space.reopen_file();
    space.settle();
    EXPECT_GT(log.entries().last_row(), 0u);
    EXPECT_EQ(space.state().progress.last_joined_row(), log.entries().last_row());
    EXPECT_TRUE(log.save_heads());
}

TEST_F(row_of_a_space, takes_the_checkpoint_row_of_a_file_that_is_open_again) {
    log.reopened({}, 7);
    EXPECT_EQ(log.checkpoint_row(), 7u);
    log.reopened({}, 5);
    EXPECT_EQ(log.checkpoint_row(), 5u) << "the file may have less than was written";
}

TEST_F(row_of_a_space, is_not_written_while_the_log_cannot_be_read_again) {
    add_deltas("a");
    space.settle();
    space.fail_file();
    space.host->open_file(false);
    auto held = space.host->found->take(space->file().number());
    space.fail_file();
    space->recovery().reopened(held, space.host->summary); // the news comes after the next failure
    space.settle();
    EXPECT_TRUE(space.state().is(file_stage::rereading));
    EXPECT_FALSE(log.save_heads());
    space.reopen_file();
    space.settle();
    EXPECT_TRUE(space.state().is(file_stage::open));
    EXPECT_EQ(space.get<stored_lamp>("a").lit.value(), 1);
}

TEST_F(row_of_a_space, counts_the_writes_that_were_refused) {
    auto& file = space->file();
    write_result r;
    EXPECT_FALSE(file.is_refused(r));
    r.error = store_errc::too_large;
    EXPECT_TRUE(file.is_refused(r));
    r.error = store_errc::unknown_outcome;
    EXPECT_FALSE(file.is_refused(r)) << "the whole file has failed";
    EXPECT_EQ(file.refusals(), 1u);
}

} // namespace
} // namespace dunlin
