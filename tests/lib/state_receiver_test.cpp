// Where the rows of a received state are, and what becomes of them if the transfer is given up.
#include "sent_state.hpp"
#include <dunlin/lib/state/state_receiver.hpp>

namespace dunlin {
namespace {

struct staged_rows : sent_state, receiver_host {
    state_receiver receiver{*this, file, codec, *this, table};
    first_state& first = receiver.first();
    std::vector<bool> written; // for each piece, whether it was written
    int reaches = 0, gone = 0;

    bool has_lost_file() const override { return false; }
    void later(std::function<void()> f) override { file.post(std::move(f)); }
    std::int64_t now_ms() const override { return owner.wall_ms; }
    std::uint32_t place_of_state(bool in_place) override { return in_place ? 1 : 9; }
    void piece_is_written(bool ok) override { written.push_back(ok); }
    void save_progress() override { ++reaches; }
    void hidden_rows_are_gone() override { ++gone; }

    /// Gives the receiver this piece, and waits until it is written. Returns false if the receiver refused it.
    bool take(std::string piece, bool may_stay = false) {
        auto before = written.size();
        receiver.take(std::move(piece), may_stay);
        file.run();
        EXPECT_EQ(written.size(), before + 1);
        return written.back();
    }
};

TEST_F(staged_rows, lie_beside_those_of_the_space) {
    ASSERT_TRUE(take(heads_piece()));
    ASSERT_TRUE(take(lamp_piece("a")));
    EXPECT_TRUE(receiver->whole());
    EXPECT_EQ(file.keys(9), keys{"a"});
    EXPECT_TRUE(file.keys(1).empty());
    ASSERT_TRUE(take(heads_piece())) << "the transfer begins again";
    EXPECT_TRUE(file.keys(9).empty());
    ASSERT_TRUE(take(lamp_piece("b")));
    EXPECT_EQ(file.keys(9), keys{"b"});
    EXPECT_FALSE(first.hides_rows());
    EXPECT_EQ(reaches, 0);
}

TEST_F(staged_rows, are_hidden_in_a_space_without_rows_and_erased_if_the_state_is_given_up) {
    ASSERT_TRUE(take(heads_piece(), true));
    EXPECT_TRUE(first.hides_rows());
    ASSERT_TRUE(take(lamp_piece("a")));
    EXPECT_EQ(reaches, 1) << "the file says how far they reach";
    EXPECT_EQ(file.keys(1), keys{"a"});
    receiver.give_up();
    file.run();
    EXPECT_EQ(gone, 1);
    EXPECT_TRUE(file.keys(1).empty());
    EXPECT_FALSE(first.hides_rows());
    EXPECT_TRUE(first.is_fresh());
}

TEST_F(staged_rows, do_not_come_from_a_piece_that_is_malformed) {
    ASSERT_TRUE(take(heads_piece()));
    EXPECT_FALSE(take(std::string(1, char(piece_kind::objects))));
}

TEST_F(staged_rows, that_cannot_be_written_end_the_transfer) {
    ASSERT_TRUE(take(heads_piece()));
    file.error = store_errc::disk_full;
    EXPECT_FALSE(take(lamp_piece("a")));
}

TEST_F(staged_rows, of_a_transfer_that_was_given_up_are_not_reported) {
    ASSERT_TRUE(take(heads_piece()));
    receiver.take(lamp_piece("a"), false);
    ASSERT_TRUE(file.run_one()); // the row is queued now
    receiver.give_up();
    file.run();
    EXPECT_EQ(written.size(), 1u);
}

} // namespace
} // namespace dunlin
