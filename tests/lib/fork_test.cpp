// A process that forks after its node has started: in the child every call fails at once, and says why.
#include "folder.hpp"
#include <boost/asio/as_tuple.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>
#include <dunlin/dunlin.hpp>
#include <gtest/gtest.h>
#include <sys/wait.h>
#include <unistd.h>

namespace {
struct forked_note {
    dunlin::counter n;
};
DUNLIN_OBJECT(forked_note, n)
namespace asio = boost::asio;
using dunlin::node_errc;

template <class F> void run_here(asio::io_context& io, F f) {
    std::exception_ptr failed;
    bool ended = false;
    asio::co_spawn(io, std::move(f), [&](std::exception_ptr e) {
        failed = e;
        ended = true;
    });
    io.restart();
    while (!ended && io.run_one()) {}
    if (failed) std::rethrow_exception(failed);
}

/// Runs in the child. Returns one bit for each call that did not fail with `forked`, so 0 means success.
int fails_everywhere(asio::io_context& io, dunlin::node& node, dunlin::ref<forked_note>& x,
                     dunlin::receipt const& on_disk, dunlin::receipt const& before) {
    int wrong = 0;
    run_here(io, [&]() -> asio::awaitable<void> {
        bool refused = false;
        try {
            x->n += 1;
        } catch (boost::system::system_error const& e) { refused = e.code() == node_errc::forked; }
        wrong |= refused ? 0 : 1;
        auto [listed, keys] =
            co_await node.list<forked_note>(dunlin::page_cursor(), 10, asio::as_tuple(asio::deferred));
        wrong |= listed == node_errc::forked ? 0 : 2;
        auto [saved] = co_await before.saved(asio::as_tuple(asio::deferred));
        wrong |= saved == node_errc::forked ? 0 : 4;
        auto [copies] = co_await before.copies(2, asio::as_tuple(asio::deferred));
        wrong |= copies == node_errc::forked ? 0 : 8;
        auto [opened, none] = co_await node.open<forked_note>("other", asio::as_tuple(asio::deferred));
        wrong |= opened == node_errc::forked ? 0 : 16;
        auto [stopped] = co_await node.stop(asio::as_tuple(asio::deferred));
        wrong |= stopped == node_errc::forked ? 0 : 32;
        auto [known] = co_await on_disk.saved(asio::as_tuple(asio::deferred));
        wrong |= known == node_errc::forked ? 0 : 64;
    });
    return wrong;
}
} // namespace

TEST(fork, leaves_the_node_in_the_parent) {
    dunlin::test::temporary_folder f;
    auto o = dunlin::options().data(f.file());
    {
        asio::io_context io;
        std::optional<dunlin::node> node(std::in_place, io.get_executor(), o);
        dunlin::ref<forked_note> x;
        std::optional<dunlin::receipt> on_disk, before;
        run_here(io, [&]() -> asio::awaitable<void> {
            x = co_await node->open<forked_note>("x");
            x->n += 1;
            on_disk = node->seal();
            co_await on_disk->saved();
            x->n += 1;
            before = node->seal(); // at the fork, the store has not yet confirmed that this entry is saved
        });
        io.notify_fork(asio::execution_context::fork_prepare);
        auto child = ::fork();
        ASSERT_GE(child, 0);
        if (child == 0) {
            ::alarm(20); // kills the child if a call hangs
            io.notify_fork(asio::execution_context::fork_child);
            int wrong = fails_everywhere(io, *node, x, *on_disk, *before);
            x = {};
            on_disk.reset();
            before.reset();
            node.reset();
            ::_exit(wrong);
        }
        io.notify_fork(asio::execution_context::fork_parent);
        int status = 0;
        ASSERT_EQ(::waitpid(child, &status, 0), child);
        EXPECT_TRUE(WIFEXITED(status)) << "it ended by signal " << WTERMSIG(status);
        EXPECT_EQ(WEXITSTATUS(status), 0);
        run_here(io, [&]() -> asio::awaitable<void> {
            x->n += 1;
            co_await node->seal().saved();
            co_await node->stop();
        });
    }
    asio::io_context io;
    dunlin::node node(io.get_executor(), o);
    run_here(io, [&]() -> asio::awaitable<void> {
        dunlin::ref<forked_note> x = co_await node.open<forked_note>("x");
        EXPECT_EQ(long(x->n), 3);
        co_await node.stop();
    });
}
