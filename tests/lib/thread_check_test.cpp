// A node may move between threads, but it aborts the program if two threads use it at the same time. These tests also
// run under ThreadSanitizer.
#include "folder.hpp"
#include <barrier>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/strand.hpp>
#include <boost/asio/thread_pool.hpp>
#include <boost/asio/use_future.hpp>
#include <dunlin/dunlin.hpp>
#include <dunlin/lib/call/thread_check.hpp>
#include <dunlin/net/key.hpp>
#include <dunlin/net/link/tcp.hpp>
#include <dunlin/net/system.hpp>
#include <gtest/gtest.h>
#include <latch>
#include <set>
#include <thread>

namespace asio = boost::asio;

namespace {
struct tally {
    dunlin::counter hits;
};
DUNLIN_OBJECT(tally, hits)

/// Four threads call run(number of the thread).
template <class F> void on_four_threads(F run) {
    std::vector<std::thread> threads;
    for (unsigned me = 0; me < 4; ++me) threads.emplace_back(run, me);
    for (auto& t : threads) t.join();
}

/// Runs one handler at a time, each on another thread than the one before.
void run_in_turn(asio::io_context& io) {
    std::atomic<unsigned> step = 0;
    std::atomic<bool> more = true;
    on_four_threads([&](unsigned me) {
        while (more) {
            auto n = step.load();
            if ((n + n / 4) % 4 != me) {
                step.wait(n);
                continue;
            }
            more = io.run_one();
            ++step;
            step.notify_all();
        }
    });
}

asio::awaitable<void> count(dunlin::node& node, std::set<std::thread::id>& seen, int& left) {
    dunlin::ref<tally> one = co_await node.open<tally>("one");
    for (int k = 0; k < 200; ++k) {
        one->hits += 1;
        auto r = node.seal();
        co_await r.saved();
        seen.insert(std::this_thread::get_id());
        node.atomic([&] { one->hits += 1; });
    }
    if (--left) co_return;
    EXPECT_EQ(one->hits, 8 * 400);
    co_await node.stop();
}

/// Blocks until the program ends.
void wait_for_ever() { std::latch(1).wait(); }

void change_a_space_beside_an_atomic() {
    asio::io_context io;
    dunlin::node node{io.get_executor(), dunlin::options().data(":memory:")};
    dunlin::ref<tally> one = node.local<tally>("one"), two = node.local<tally>("two");
    std::latch inside(1);
    std::thread other([&] {
        node.atomic([&] {
            inside.count_down();
            wait_for_ever();
        });
    });
    inside.wait();
    two->hits += 1;
}

void ask_a_node_that_is_being_started() {
    asio::io_context io;
    dunlin::machine_clock clock;
    dunlin::machine_chance chance;
    dunlin::tcp_transport transport;
    std::latch inside(1);
    dunlin::surroundings outside{dunlin::seams{clock, chance, transport}, {}, {}, {}, {}};
    outside.identity = [&](std::string const&) {
        inside.count_down();
        wait_for_ever();
        return dunlin::identity::make(chance);
    };
    dunlin::node node{io.get_executor(), dunlin::options().data("not opened"), outside};
    std::thread other([&] { node.start([](boost::system::error_code) {}); });
    inside.wait();
    node.status();
}

/// Two threads enter the check together. The program exits with 0 if the check does not notice.
void enter_at_the_same_moment() {
    dunlin::thread_check check;
    std::barrier together(2), both_inside(2);
    auto enter = [&] {
        together.arrive_and_wait();
        dunlin::thread_check::scope inside(check);
        both_inside.arrive_and_wait();
        std::_Exit(0);
    };
    std::thread other(enter);
    enter();
}

/// Makes all the nested calls that a handler may make while its thread is already inside a call to the node.
asio::awaitable<void> enter_again_inside(dunlin::node& node) {
    dunlin::ref<tally> one = co_await node.open<tally>("one");
    auto changes = std::make_unique<dunlin::watch<tally>>(one.watch());
    node.atomic([&] {
        dunlin::ref<tally> two = node.local<tally>("two"), same = two;
        two->hits += one->hits + 1;
        node.status();
        node.address();
        node.on_alarm([](std::string const&) {});
        dunlin::watch<tally> all = node.watch<tally>();
        changes.reset();
    });
    EXPECT_THROW(node.atomic([&] { one->hits += 1, throw std::runtime_error("undone"); }), std::runtime_error);
    one.erase();
    std::string copy = one.json();
}
} // namespace

TEST(threads_check, never_reports_a_strand_that_moves_between_four_threads) {
    for (bool in_turn : {true, false}) {
        asio::io_context io;
        auto strand = asio::make_strand(io);
        dunlin::node node{strand, dunlin::options().data(":memory:")};
        std::set<std::thread::id> seen;
        int left = 8;
        for (int k = 0; k < 8; ++k)
            asio::co_spawn(strand, count(node, seen, left), [](std::exception_ptr e) { EXPECT_FALSE(e); });
        if (in_turn)
            run_in_turn(io);
        else
            on_four_threads([&](unsigned) { io.run(); });
        EXPECT_EQ(left, 0);
        EXPECT_EQ(in_turn ? seen.size() : 4u, 4u);
    }
}

TEST(threads_check, never_reports_one_thread_after_the_other) {
    asio::io_context io;
    auto node = std::make_unique<dunlin::node>(io.get_executor(), dunlin::options().data(":memory:"));
    dunlin::ref<tally> one = node->local<tally>("one");
    one->hits += 1; // on the main thread, before any thread runs the executor
    for (int k = 0; k < 3; ++k)
        std::thread([&] {
            asio::co_spawn(io, enter_again_inside(*node), [](std::exception_ptr e) { EXPECT_FALSE(e); });
            io.restart();
            io.run();
        }).join();
    one->hits += 1;
    std::thread([&] { one = {}; }).join();
    node.reset(); // the node is destroyed on the main thread
}

TEST(threads_check, never_reports_a_stop_from_another_thread) {
    for (int k = 0; k < 10; ++k) {
        asio::thread_pool one_thread(1);
        dunlin::test::temporary_folder folder;
        dunlin::node node{one_thread.get_executor(), dunlin::options().data(folder.file("n.db"))};
        auto count_once = [&]() -> asio::awaitable<void> {
            dunlin::ref<tally> one = co_await node.open<tally>("one");
            one->hits += 1;
        };
        asio::co_spawn(one_thread, count_once, asio::use_future).get();
        node.stop(asio::use_future).get();
        one_thread.join();
    }
}

TEST(threads_check, a_stop_that_a_destructor_overtakes_says_so) {
    asio::io_context io;
    auto node = std::make_unique<dunlin::node>(io.get_executor(), dunlin::options().data(":memory:"));
    boost::system::error_code told;
    node->stop([&](boost::system::error_code ec) { told = ec; });
    node.reset();
    io.run();
    EXPECT_EQ(told, dunlin::node_errc::stopped);
}

TEST(threads_check, reports_two_threads_that_enter_at_the_same_moment) {
    GTEST_FLAG_SET(death_test_style, "threadsafe");
    for (int k = 0; k < 10; ++k)
        EXPECT_DEATH(enter_at_the_same_moment(), "two threads use one node or space at the same time");
}

TEST(threads_check, reports_two_threads_inside_one_space) {
    GTEST_FLAG_SET(death_test_style, "threadsafe");
    EXPECT_DEATH(change_a_space_beside_an_atomic(), "two threads use one node or space at the same time");
}

TEST(threads_check, reports_two_threads_inside_one_node) {
    GTEST_FLAG_SET(death_test_style, "threadsafe");
    EXPECT_DEATH(ask_a_node_that_is_being_started(), "two threads use one node or space at the same time");
}
