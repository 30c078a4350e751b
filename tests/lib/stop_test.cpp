// A node stops while its program goes on. Changes that it has accepted are in the file, and later changes are refused.
#include "folder.hpp"
#include "two_executors.hpp"
#include <boost/asio/as_tuple.hpp>
#include <gtest/gtest.h>

namespace {
using dunlin::node_errc;
using dunlin::test::on_thread;
using dunlin::test::temporary_folder;
namespace asio = boost::asio;

struct tally {
    dunlin::counter n;
    dunlin::set<std::string> notes;
};
DUNLIN_OBJECT(tally, n, notes)

/// Increments a counter until a change is refused. Returns the number of accepted changes.
asio::awaitable<long> count_on(dunlin::space s, std::string key, boost::system::error_code& why) {
    dunlin::ref<tally> t = co_await s.open<tally>(key);
    long accepted = 0;
    try {
        for (;;) {
            t->n += 1;
            ++accepted;
            co_await asio::post(asio::use_awaitable);
        }
    } catch (boost::system::system_error const& e) { why = e.code(); }
    co_return accepted;
}

long counted(dunlin::options const& o, std::string const& space, std::string const& key) {
    on_thread home;
    std::optional<dunlin::node> node;
    home.call([&] { node.emplace(home.io.get_executor(), o); });
    auto n = home.run([&]() -> asio::awaitable<long> {
        dunlin::ref<tally> t = co_await node->space(space).open<tally>(key);
        long found = t->n;
        co_await node->stop();
        co_return found;
    });
    home.call([&] { node.reset(); });
    return n;
}
} // namespace

TEST(stopping, keeps_all_that_busy_sessions_have_written) {
    temporary_folder f;
    auto o = dunlin::options().data(f.file());
    for (int round = 0; round < 5; ++round) {
        on_thread home, away;
        std::optional<dunlin::node> node;
        home.call([&] { node.emplace(home.io.get_executor(), o); });
        std::optional<dunlin::space> far;
        home.call([&] { far.emplace(node->space("far", away.io.get_executor())); });
        home.run([&]() -> asio::awaitable<void> { co_await node->start(); });
        auto key = "r" + std::to_string(round);
        boost::system::error_code here_why, far_why;
        auto here = asio::co_spawn(home.io, count_on(node->space("main"), key, here_why), asio::use_future);
        auto there = asio::co_spawn(away.io, count_on(*far, key, far_why), asio::use_future);
        home.run([&]() -> asio::awaitable<void> {
            for (int k = 0; k < 100 * round; ++k) co_await asio::post(asio::use_awaitable);
            co_await node->stop();
        });
        auto here_accepted = here.get(), far_accepted = there.get();
        EXPECT_EQ(here_why, node_errc::stopped);
        EXPECT_EQ(far_why, node_errc::stopped);
        away.call([&] { far.reset(); });
        home.call([&] { node.reset(); });
        EXPECT_EQ(counted(o, "main", key), here_accepted);
        EXPECT_EQ(counted(o, "far", key), far_accepted);
    }
}

TEST(stopping, refuses_what_comes_later) {
    temporary_folder f;
    for (auto& o : {dunlin::options().data(f.file()), dunlin::options().data(":memory:")}) {
        on_thread home;
        std::optional<dunlin::node> node;
        home.call([&] { node.emplace(home.io.get_executor(), o); });
        home.run([&]() -> asio::awaitable<void> {
            dunlin::ref<tally> t = co_await node->open<tally>("t");
            t->n += 1;
            co_await node->stop();
            auto stopped = [](auto change) {
                try {
                    change();
                } catch (boost::system::system_error const& e) { return e.code() == node_errc::stopped; }
                return false;
            };
            EXPECT_TRUE(stopped([&] { t->n += 1; }));
            EXPECT_TRUE(stopped([&] { t->notes.insert("x"); }));
            EXPECT_TRUE(stopped([&] { t.erase(); }));
            EXPECT_TRUE(stopped([&] { node->atomic([&] { t->n += 1; }); }));
            EXPECT_EQ(long(t->n), 1) << "reading goes on";
            EXPECT_EQ(node->seal().is_saved(), true);
            auto [failed, none] = co_await node->open<tally>("other", asio::as_tuple(asio::deferred));
            EXPECT_EQ(failed, node_errc::stopped);
            auto late = node->space("late");
            auto [again, nobody] = co_await late.open<tally>("t", asio::as_tuple(asio::deferred));
            EXPECT_EQ(again, node_errc::stopped);
            if (auto local = late.local<tally>("t")) {
                EXPECT_TRUE(stopped([&] { local->n += 1; }));
            }
            auto [ready] = co_await node->ready(asio::as_tuple(asio::deferred));
            EXPECT_EQ(ready, node_errc::stopped);
            co_await node->stop();
        });
        home.call([&] { node.reset(); });
    }
}

// A wait for an accepted change ends with "saved", no matter when the node is stopped.
TEST(stopping, confirms_what_was_accepted) {
    temporary_folder f;
    on_thread home;
    std::optional<dunlin::node> node;
    home.call([&] { node.emplace(home.io.get_executor(), dunlin::options().data(f.file())); });
    home.run([&]() -> asio::awaitable<void> {
        dunlin::ref<tally> t = co_await node->open<tally>("t");
        t->n += 100;
        auto receipt = node->seal();
        auto stopping = asio::co_spawn(
            home.io, [&]() -> asio::awaitable<void> { co_await node->stop(); }, asio::use_future);
        co_await receipt.saved();
        EXPECT_TRUE(receipt.is_saved());
    });
    home.run([&]() -> asio::awaitable<void> { co_await node->stop(); });
    home.call([&] { node.reset(); });
    EXPECT_EQ(counted(dunlin::options().data(f.file()), "main", "t"), 100);
}
