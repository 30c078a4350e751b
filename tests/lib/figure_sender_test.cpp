// How often the figures of a space are sent to its node.
#include "../net/pipe.hpp"
#include <boost/asio/io_context.hpp>
#include <dunlin/lib/space/context/figure_sender.hpp>
#include <gtest/gtest.h>

namespace dunlin {
namespace {

struct sent_figures : testing::Test {
    boost::asio::io_context io;
    test::standing_clock time;
    int sent = 0;
    figure_sender sender{time, io.get_executor(), [this] { ++sent; }};
};

TEST_F(sent_figures, have_all_changes_of_a_while) {
    EXPECT_FALSE(time.ring_all()) << "nothing has changed";
    sender.changed();
    sender.changed();
    EXPECT_EQ(sent, 0);
    EXPECT_TRUE(time.ring_all());
    EXPECT_EQ(sent, 1);
    EXPECT_FALSE(time.ring_all());
    sender.changed();
    EXPECT_TRUE(time.ring_all());
    EXPECT_EQ(sent, 2);
}

TEST_F(sent_figures, are_not_sent_after_a_stop) {
    sender.changed();
    sender.stop();
    sender.changed();
    EXPECT_FALSE(time.ring_all());
    EXPECT_EQ(sent, 0);
}

TEST_F(sent_figures, are_not_sent_if_the_node_asks_for_them) {
    figure_sender none{time, io.get_executor(), nullptr};
    none.changed();
    EXPECT_FALSE(time.ring_all());
}

} // namespace
} // namespace dunlin
