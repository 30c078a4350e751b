#include <boost/asio/io_context.hpp>
#include <dunlin/net/mesh/remote_spaces.hpp>
#include <gtest/gtest.h>

namespace dunlin {
namespace {

/// A space that records the calls that it gets.
struct noting_space : space_side {
    std::vector<std::string> told;
    void peer_up(peer_number p, node_id const&) override { told.push_back("up " + std::to_string(p)); }
    void peer_down(peer_number p) override { told.push_back("down " + std::to_string(p)); }
    void receive(peer_number, space_message&& said) override {
        told.push_back("message " + std::to_string(said.index()));
    }
    void congested(peer_number, bool is) override { told.push_back(is ? "congested" : "free"); }
    void idle(peer_number) override { told.push_back("idle"); }
};
using notes = std::vector<std::string>;

struct remote : testing::Test {
    boost::asio::io_context io;
    local_spaces local;
    remote_spaces spaces{local, 5, node_id{1}, true};

    std::shared_ptr<noting_space> open(std::string name, bool here = true,
                                       space_access access = space_access::everybody) {
        auto side = std::make_shared<noting_space>();
        local.open(std::move(name), local_spaces::space(io.get_executor(), side, here, access));
        return side;
    }
    void run() {
        io.restart();
        io.run();
    }
};

TEST_F(remote, spaces_hear_only_of_a_peer_that_has_them_too) {
    auto main = open("main"), chat = open("chat");
    spaces.receive("main", word::same{});
    spaces.add("main");
    spaces.add("main");
    spaces.add("not open here");
    spaces.receive("main", word::same{});
    spaces.remove("main");
    spaces.remove("main");
    spaces.receive("main", word::same{});
    spaces.link_down();
    EXPECT_EQ(main->told, (notes{"up 5", "message 1", "down 5"}));
    EXPECT_EQ(chat->told, notes{});
}

TEST_F(remote, spaces_for_registered_nodes_hear_nothing_of_others) {
    remote_spaces stranger(local, 6, node_id{2}, false);
    auto main = open("main", true, space_access::registered), roster = open("roster");
    for (auto name : {"main", "roster"}) {
        stranger.add(name);
        stranger.receive(name, word::same{});
    }
    stranger.congested(true);
    run();
    EXPECT_EQ(main->told, notes{});
    EXPECT_EQ(roster->told, (notes{"up 6", "message 1", "congested"}));
    stranger.be_registered([](auto& name) { EXPECT_EQ(name, "main"); });
    stranger.receive("main", word::same{});
    stranger.link_down();
    EXPECT_EQ(main->told, (notes{"up 6", "message 1", "down 6"}));
    EXPECT_EQ(roster->told, (notes{"up 6", "message 1", "congested", "down 6"}));
}

TEST_F(remote, spaces_are_told_in_order_even_if_something_was_posted) {
    for (bool here : {true, false}) {
        auto main = open("main", here);
        spaces.add("main");
        spaces.congested(true);
        spaces.receive("main", word::same{});
        EXPECT_EQ(main->told, here ? notes{"up 5"} : notes{});
        run();
        EXPECT_EQ(main->told, (notes{"up 5", "congested", "message 1"}));
        spaces.remove("main");
        run();
    }
}

TEST_F(remote, spaces_send_one_after_the_other_when_the_link_is_idle) {
    auto main = open("main"), chat = open("chat");
    int done = 0;
    auto link_is_idle = [&] {
        spaces.let_one_go_on([&] { ++done; });
        run();
    };
    for (auto name : {"closed meanwhile", "main", "main", "chat"}) spaces.wait_for_idle(name);
    link_is_idle();
    link_is_idle();
    EXPECT_EQ(main->told, notes{"idle"});
    EXPECT_EQ(chat->told, notes{}) << "the first one has not gone on";
    EXPECT_EQ(done, 1);
    spaces.went_on();
    link_is_idle();
    EXPECT_EQ(chat->told, notes{"idle"});
    spaces.went_on();
    EXPECT_FALSE(spaces.one_may_go_on());
}

} // namespace
} // namespace dunlin
