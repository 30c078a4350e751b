// Meshes on loopback, all on one io_context. The tests wait for conditions, never for a fixed time.
#include "mesh_fixture.hpp"

namespace dunlin::mesh_tests {

TEST_F(mesh_test, two_nodes_link_and_what_a_space_says_the_other_hears_in_order) {
    auto& a = make();
    auto& b = make({a.address()});
    ASSERT_TRUE(until([&] { return meshed(1); }));
    EXPECT_TRUE(a.main->peer(b.id()) && b.main->peer(a.id()));
    for (std::uint64_t i = 0; i < 500; ++i) {
        a.line->send(a.main->peer(b.id()), word_number(i));
        b.line->send(b.main->peer(a.id()), word_number(i));
    }
    ASSERT_TRUE(until([&] { return a.main->heard.size() == 500 && b.main->heard.size() == 500; }));
    for (std::uint64_t i = 0; i < 500; ++i) {
        EXPECT_EQ(std::get<word::state_pull>(a.main->heard[i].second), word_number(i));
        EXPECT_EQ(std::get<word::state_pull>(b.main->heard[i].second), word_number(i));
    }
    auto links = a.m->links();
    EXPECT_TRUE(links[0].secure);
    EXPECT_EQ(links[0].name, "node 2");
}

TEST_F(mesh_test, a_word_on_an_idle_link_is_one_write) {
    auto& a = make();
    auto& b = make({a.address()});
    ASSERT_TRUE(until([&] { return meshed(1); }));
    b.line->send(b.main->peer(a.id()), word_number(1));
    ASSERT_TRUE(until([&] { return a.main->heard.size() == 1; }));
    auto before = net.writes;
    b.line->send(b.main->peer(a.id()), word_number(2));
    ASSERT_TRUE(until([&] { return a.main->heard.size() == 2; }));
    EXPECT_EQ(net.writes - before, 1u);
}

// After when_idle(), the space gets one idle() call when all earlier messages are sent.
// Two requests that wait at the same time get only one call.
TEST_F(mesh_test, a_space_is_told_when_its_link_is_idle) {
    auto& a = make();
    auto& b = make({a.address()});
    ASSERT_TRUE(until([&] { return meshed(1); }));
    auto to = a.main->peer(b.id());
    a.line->when_idle(to);
    EXPECT_TRUE(a.main->idles.empty()) << "not inside of what the space does";
    ASSERT_TRUE(until([&] { return !a.main->idles.empty(); }));
    EXPECT_EQ(a.main->idles, std::vector<peer_number>{to});
    for (std::uint64_t i = 0; i < 300; ++i)
        a.line->send(to, word::state_chunk{i, "", std::string(1000, 'x'), "", false});
    a.line->when_idle(to);
    a.line->when_idle(to);
    ASSERT_TRUE(until([&] { return a.main->idles.size() == 2; }));
    EXPECT_EQ(a.m->links()[0].unsent_bytes, 0u);
    ASSERT_TRUE(until([&] { return b.main->heard.size() == 300; }));
    EXPECT_EQ(a.main->idles.size(), 2u);
    a.line->when_idle(77); // no link has the number 77, as if it had been closed
    a.line->when_idle(to);
    ASSERT_TRUE(until([&] { return a.main->idles.size() == 3; }));
}

// Four spaces share one link, and each sends a large message whenever its idle() is called. The mesh must call idle()
// of the next space only after that message has been sent.
TEST_F(mesh_test, spaces_that_wait_for_an_idle_link_go_on_one_by_one) {
    struct talker : listener {
        mesh_test::node* at = nullptr;
        std::unique_ptr<space_line> line;
        std::size_t unsent = 0, turns = 0;
        void idle(peer_number p) override {
            unsent = std::max(unsent, at->m->links()[0].unsent_bytes);
            if (++turns > 20) return;
            line->send(p, word::state_chunk{turns, "", std::string(100'000, 'x'), "", false});
            line->when_idle(p);
        }
    };
    auto& a = make();
    auto& b = make({a.address()});
    std::vector<std::shared_ptr<talker>> talkers;
    std::vector<std::pair<std::shared_ptr<listener>, std::unique_ptr<space_line>>> others;
    for (auto name : {"one", "two", "three", "four"}) {
        auto t = std::make_shared<talker>();
        t->at = &a;
        t->line = a.m->open_space(name, io.get_executor(), t);
        talkers.push_back(t);
        auto other = std::make_shared<listener>();
        others.emplace_back(other, b.m->open_space(name, io.get_executor(), other));
    }
    ASSERT_TRUE(
        until([&] { return std::all_of(talkers.begin(), talkers.end(), [&](auto& t) { return t->peer(b.id()); }); }));
    for (auto& t : talkers) t->line->when_idle(t->peer(b.id()));
    std::size_t widest = 0;
    ASSERT_TRUE(until([&] {
        auto [least, most] =
            std::minmax_element(talkers.begin(), talkers.end(), [](auto& x, auto& y) { return x->turns < y->turns; });
        widest = std::max(widest, (*most)->turns - (*least)->turns);
        return (*least)->turns > 20;
    }));
    EXPECT_LE(widest, 1u) << "all have their turn";
    for (auto& t : talkers) EXPECT_EQ(t->unsent, 0u);
    for (auto& t : talkers) t->line.reset();
}

TEST_F(mesh_test, nodes_that_know_one_of_them_come_to_know_all) {
    auto& a = make();
    auto first = a.address();
    for (int i = 0; i < 4; ++i) make({first});
    ASSERT_TRUE(until([&] { return meshed(4); }));
    EXPECT_EQ(nodes[4]->m->known().size(), 4u);
}

TEST_F(mesh_test, fifty_nodes_on_one_host_link_all_with_all) {
    auto first = make().address();
    for (int k = 1; k < 50; ++k) make({first});
    auto have_all = [&] {
        return std::all_of(nodes.begin(), nodes.end(), [](auto& n) { return n->main->up.size() == 49; });
    };
    EXPECT_TRUE(until(have_all, 90s));
    std::size_t links = 0;
    for (auto& n : nodes) links += n->m->links().size();
    EXPECT_EQ(links, 2450u);
}

TEST_F(mesh_test, two_nodes_that_dial_each_other_keep_one_link) {
    for (int round = 0; round < 5; ++round) {
        auto& a = make();
        auto& b = make({a.address()});
        a.m->learn({b.id(), "b", {b.address()}}, peers::source::roster);
        ASSERT_TRUE(until([&] { return a.main->up.size() == 1 && b.main->up.size() == 1; }));
        auto settled = [&] {
            return a.m->links().size() == 1 && b.m->links().size() == 1 && a.main->up.size() == 1 &&
                   b.main->up.size() == 1;
        };
        ASSERT_TRUE(until(settled));
        b.line->send(b.main->peer(a.id()), word_number(7));
        ASSERT_TRUE(until([&] { return !a.main->heard.empty() || !settled(); }));
        stop(a);
        stop(b);
    }
}

TEST_F(mesh_test, a_node_that_comes_back_is_linked_again) {
    auto& a = make();
    auto address = a.address();
    auto& b = make({address});
    ASSERT_TRUE(until([&] { return meshed(1); }));
    auto own = a.own;
    stop(a);
    ASSERT_TRUE(until([&] { return b.main->up.empty(); }));
    EXPECT_EQ(b.main->downs, 1u);
    EXPECT_TRUE(until([&] { return !b.faults.empty(); })) << "it is tried again meanwhile";
    auto& again = make({}, address, own);
    ASSERT_TRUE(until([&] { return b.main->up.size() == 1 && again.main->up.size() == 1; }));
}

TEST_F(mesh_test, a_space_hears_only_of_peers_that_have_it_too) {
    auto& a = make();
    auto& b = make({a.address()});
    ASSERT_TRUE(until([&] { return meshed(1); }));
    auto at_a = std::make_shared<listener>(), at_b = std::make_shared<listener>();
    auto line_a = a.m->open_space("den", io.get_executor(), at_a);
    b.line->send(b.main->peer(a.id()), word_number(1));
    ASSERT_TRUE(until([&] { return a.main->heard.size() == 1; }));
    EXPECT_TRUE(at_a->up.empty());
    auto line_b = b.m->open_space("den", io.get_executor(), at_b);
    ASSERT_TRUE(until([&] { return at_a->up.size() == 1 && at_b->up.size() == 1; }));
    line_b->send(at_b->peer(a.id()), word_number(2));
    ASSERT_TRUE(until([&] { return at_a->heard.size() == 1; }));
    a.m->close_space("den");
    ASSERT_TRUE(until([&] { return at_b->up.empty(); }));
    EXPECT_EQ(b.main->up.size(), 1u);
}

TEST_F(mesh_test, a_space_on_another_thread_hears_and_speaks_there) {
    auto& a = make();
    boost::asio::thread_pool other(1);
    auto there = std::make_shared<listener>();
    auto line = a.m->open_space("far", other.get_executor(), there);
    auto& b = make({a.address()});
    auto near = std::make_shared<listener>();
    auto near_line = b.m->open_space("far", io.get_executor(), near);
    ASSERT_TRUE(until([&] { return near->up.size() == 1; }));
    for (std::uint64_t i = 0; i < 100; ++i) near_line->send(near->peer(a.id()), word_number(i));
    boost::asio::post(other, [&] {
        for (std::uint64_t i = 0; i < 100; ++i) line->send(1, word_number(i));
    });
    ASSERT_TRUE(until([&] { return near->heard.size() == 100; }));
    stop(b);
    stop(a);
    other.join();
    EXPECT_NE(there->thread, std::this_thread::get_id());
    EXPECT_EQ(there->heard.size(), 100u);
    EXPECT_TRUE(there->up.empty());
    line->send(1, word_number(1)); // the mesh is gone: nothing happens
}

TEST_F(mesh_test, a_tool_asks_and_is_no_peer) {
    auto& a = make();
    a.m->on_tool([&](tool_question q) { a.m->answer(q.from, q.id, "{\"asked\":\"" + q.text + "\"}"); });
    std::optional<cluster_key> with = key;
    auto own = identity::make(chance);
    auto work = ask(world, a.address(), own, with, "status");
    EXPECT_EQ(test::run(io, std::move(work)), "{\"asked\":\"status\"}");
    EXPECT_TRUE(a.main->up.empty());
    EXPECT_TRUE(a.m->known().empty());
    ASSERT_TRUE(until([&] { return a.m->links().empty(); }));
}

TEST_F(mesh_test, a_script_can_start_one_tool_after_the_other) {
    auto& a = make();
    a.m->on_tool([&](tool_question q) { a.m->answer(q.from, q.id, "{}"); });
    std::optional<cluster_key> with = key;
    for (int n = 0; n < 100; ++n) {
        auto work = ask(world, a.address(), identity::make(chance), with, "status");
        ASSERT_EQ(test::run(io, std::move(work)), "{}") << n;
    }
}

TEST_F(mesh_test, another_key_makes_no_link_and_both_are_told) {
    auto& a = make();
    auto& b = make({a.address()}, "", {}, cluster_key::make(chance));
    ASSERT_TRUE(until([&] { return !a.faults.empty() && !b.faults.empty(); }));
    EXPECT_NE(b.faults[0].find("wrong_key"), std::string::npos) << b.faults[0];
    EXPECT_TRUE(a.m->links().empty());
}

TEST_F(mesh_test, its_own_address_among_those_to_join_is_left_alone) {
    auto& a = make();
    a.m->learn({node_id{9}, "mistaken", {a.address()}}, peers::source::seed);
    auto& b = make({a.address()});
    auto own = a.address();
    stop(a);
    auto& again = make({own}, own);
    ASSERT_TRUE(until([&] { return again.main->up.size() == 1; }));
    EXPECT_EQ(b.m->links().size(), 1u);
}

awaitable<void> greet_in_another_language(acceptor& a) {
    for (;;) {
        auto came = co_await a.accept();
        std::string text = "220 mail.example ESMTP\r\n";
        co_await came->write(boost::asio::buffer(text));
    }
}

TEST_F(mesh_test, a_name_leads_past_another_program_and_past_the_node_itself) {
    auto other = net.tcp.listen(io.get_executor(), "127.0.0.2:0");
    boost::asio::co_spawn(io, greet_in_another_language(*other), [](std::exception_ptr) {});
    auto& a = make();
    auto& b = make({"all:1"}, "127.0.0.3:0");
    net.names["all:1"] = {other->local_address(), b.address(), a.address()};
    ASSERT_TRUE(until([&] { return meshed(1); }));
    auto work = ask(world, "all:1", identity::make(chance), key, "status");
    a.m->on_tool([&](tool_question q) { a.m->answer(q.from, q.id, "{}"); });
    b.m->on_tool([&](tool_question q) { b.m->answer(q.from, q.id, "{}"); });
    EXPECT_EQ(test::run(io, std::move(work)), "{}") << "and so does a tool";
    other->close();
}

TEST_F(mesh_test, what_is_no_message_closes_its_link_and_nothing_else) {
    auto& a = make();
    auto& b = make({a.address()});
    ASSERT_TRUE(until([&] { return meshed(1); }));
    for (std::string const& bytes :
         {std::string("\x02\x45x", 3), std::string("\xFF\xFF"), std::string(100, '\0'), std::string("\x01")}) {
        link_options terms(clock, chance, identity::make(chance));
        terms.key = key;
        terms.hello = hello().write();
        auto dialling = dial(net, a.address(), terms);
        auto over = test::run(io, std::move(dialling));
        ASSERT_TRUE(over->queue(bytes));
        auto flushing = over->flush();
        test::run(io, std::move(flushing));
        auto faults = a.faults.size();
        ASSERT_TRUE(until([&] { return a.faults.size() > faults; }));
        ASSERT_TRUE(until([&] { return a.m->links().size() == 1; }));
    }
    EXPECT_NE(a.faults[0].find("kind 69"), std::string::npos) << a.faults[0];
    EXPECT_EQ(a.main->peer(b.id()), a.m->links()[0].number);
}

TEST_F(mesh_test, a_peer_that_reads_nothing_costs_a_bounded_amount) {
    auto& a = make();
    link_options terms(clock, chance, identity::make(chance));
    terms.key = key;
    terms.hello = hello().write();
    auto dialling = dial(net, a.address(), terms);
    auto over = test::run(io, std::move(dialling));
    session names;
    encoder frame;
    names.write(word::holds{"main", true}, frame);
    auto sending = over->send(frame.view());
    test::run(io, std::move(sending));
    ASSERT_TRUE(until([&] { return a.main->up.size() == 1; }));
    word::state_chunk big{1, "", std::string(100'000, 'x'), "", false};
    std::size_t most = 0;
    for (int i = 0; i < 1000; ++i) {
        a.line->send(a.main->up.begin()->first, word::state_chunk(big));
        io.restart();
        io.poll();
        most = std::max(most, a.m->links().at(0).unsent_bytes);
    }
    EXPECT_GT(most, 256u << 10);
    EXPECT_LT(most, 5u << 20);
    ASSERT_FALSE(a.main->congestion.empty());
    EXPECT_TRUE(a.main->congestion.back());
}

TEST_F(mesh_test, stopping_ends_dials_and_handshakes_under_way) {
    auto silent = net.listen(io.get_executor(), "127.0.0.1:0"); // the test never accepts a connection here
    auto& a = make({silent->local_address()});
    auto connecting = net.connect(io.get_executor(), a.address());
    auto mute = test::run(io, std::move(connecting));
    io.restart();
    io.poll();
    auto begin = std::chrono::steady_clock::now();
    stop(a);
    EXPECT_LT(std::chrono::steady_clock::now() - begin, 3s);
}

} // namespace dunlin::mesh_tests
