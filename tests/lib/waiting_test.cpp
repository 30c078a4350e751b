// All operations that wait, on a real executor. If the node is destroyed meanwhile, each still gets an answer.
#include "folder.hpp"
#include <boost/asio/as_tuple.hpp>
#include <boost/asio/bind_allocator.hpp>
#include <boost/asio/bind_cancellation_slot.hpp>
#include <boost/asio/bind_executor.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/experimental/awaitable_operators.hpp>
#include <boost/asio/experimental/parallel_group.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/strand.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <dunlin/dunlin.hpp>
#include <gtest/gtest.h>
#include <list>

namespace asio = boost::asio;

namespace {
using boost::system::error_code;
using dunlin::test::temporary_folder;

struct note {
    dunlin::counter hits;
    dunlin::latest<std::string> text;
};
DUNLIN_OBJECT(note, hits, text)

struct answers {
    std::map<std::string, std::vector<error_code>> by_name;
    std::set<std::string> asked;
    auto operator[](std::string const& name) {
        asked.insert(name);
        return [this, name](error_code ec, auto const&...) { by_name[name].push_back(ec); };
    }
};

/// Asks for everything that can be waited for, from inside one handler.
void ask_all(dunlin::node& node, dunlin::ref<note>& here, answers& a) {
    here->hits += 1;
    auto r = node.seal();
    r.saved(a["saved"]);
    r.copies(2, a["copies"]);
    r.copies(2, std::chrono::hours(1), a["copies with a deadline"]);
    node.open<note>("cold", a["open"]);
    dunlin::page_cursor begin;
    node.list<note>(begin, 10, a["list"]);
    node.digest(a["digest"]);
}
} // namespace

TEST(waiting, is_answered_with_stopped_when_the_node_is_destroyed) {
    for (bool file : {true, false})
        for (bool run_first : {true, false}) {
            temporary_folder f;
            asio::io_context io;
            auto o = dunlin::options().data(":memory:");
            if (file) o.data(f.file("n.db"));
            std::optional<dunlin::node> node(std::in_place, io.get_executor(), o);
            answers a;
            std::optional<dunlin::watch<note>> changes;
            auto work = [&]() -> asio::awaitable<void> {
                dunlin::ref<note> here = co_await node->open<note>("here");
                changes.emplace(node->watch<note>());
                auto of_all = changes->next(asio::deferred);
                std::move(of_all)(a["watch"]);
                ask_all(*node, here, a);
                if (!run_first) node.reset();
            };
            asio::co_spawn(io, work(), [](std::exception_ptr e) {
                if (e) std::rethrow_exception(e);
            });
            if (run_first) {
                while (a.by_name.empty()) io.run_one();
                node.reset();
            }
            io.run();
            for (auto& name : a.asked) {
                ASSERT_EQ(a.by_name[name].size(), 1u) << name << (file ? ", file" : ", memory");
                auto ec = a.by_name[name].front();
                if (ec) {
                    EXPECT_EQ(ec, dunlin::make_error_code(dunlin::node_errc::stopped)) << name;
                } else {
                    EXPECT_TRUE(name == "watch" || run_first || !file) << name;
                }
            }
            EXPECT_TRUE(a.by_name["copies"].front());
        }
}

TEST(waiting, of_a_context_that_never_runs_again_is_destroyed_without_a_leak) {
    temporary_folder f;
    asio::io_context io;
    auto held = std::make_shared<int>(0);
    {
        dunlin::node node{io.get_executor(), dunlin::options().data(f.file("n.db"))};
        auto work = [&, held]() -> asio::awaitable<void> {
            dunlin::ref<note> here = co_await node.open<note>("here");
            here->hits += 1;
            auto r = node.seal();
            auto mine = held;
            co_await r.copies(3);
        };
        asio::co_spawn(io, work(), [held](std::exception_ptr) {});
        while (held.use_count() < 4) io.run_one();
        for (int k = 0; k < 20; ++k) io.poll();
    }
    // The node is destroyed, but the waiting coroutine still holds `held`. It is queued in `io`, which no longer runs,
    // and is freed only when `io` is destroyed.
    EXPECT_GT(held.use_count(), 1);
}

TEST(waiting, for_start_of_a_node_that_is_destroyed_or_stopped_meanwhile_ends) {
    for (bool stop : {false, true}) {
        temporary_folder f;
        asio::io_context io;
        std::optional<dunlin::node> node(std::in_place, io.get_executor(), dunlin::options().data(f.file("n.db")));
        answers a;
        asio::post(io, [&] {
            node->start(a["start"]);
            node->open<note>("x", a["open"]);
            if (stop)
                node->stop(a["stop"]);
            else
                node.reset();
        });
        io.run();
        EXPECT_EQ(a.by_name.size(), a.asked.size());
        for (auto& [name, all] : a.by_name) {
            EXPECT_EQ(all.size(), 1u) << name;
            EXPECT_EQ(all.front(), name == "stop" ? error_code() : make_error_code(dunlin::node_errc::stopped)) << name;
        }
    }
}

TEST(waiting, takes_any_token_and_runs_handlers_on_their_own_executor) {
    asio::io_context io;
    dunlin::node node{io.get_executor(), dunlin::options().data(":memory:")};
    auto strand = asio::make_strand(io);
    int calls = 0;
    auto counts = [&](error_code ec, dunlin::ref<note> const& n) {
        EXPECT_TRUE(!ec && n && strand.running_in_this_thread());
        ++calls;
    };
    node.open<note>("x", asio::bind_executor(strand, counts));
    node.open<note>("x", asio::bind_executor(strand, asio::bind_allocator(std::allocator<void>(), counts)));
    io.run();
    EXPECT_EQ(calls, 2);

    auto work = [&]() -> asio::awaitable<void> {
        using namespace asio::experimental::awaitable_operators;
        auto opens = node.open<note>("x"); // a deferred operation can be copied, restarted and chained
        opens(asio::bind_executor(strand, counts));
        auto again = opens;
        dunlin::ref<note> first = co_await std::move(again);
        auto key_of =
            asio::deferred([](error_code, dunlin::ref<note> const& n) { return asio::deferred.values(n.key()); });
        auto key = std::move(opens) | std::move(key_of);
        std::string name = co_await std::move(key);
        EXPECT_EQ(name, "x");

        first->hits += 1;
        dunlin::receipt made = node.seal();
        auto returned = made.copies(2, std::chrono::nanoseconds(1), asio::as_tuple(asio::deferred));
        auto [late] = co_await std::move(returned);
        EXPECT_TRUE(late);
        auto both = made.saved(asio::use_awaitable) && node.digest(asio::use_awaitable);
        std::string digest = co_await std::move(both);
        EXPECT_EQ(digest.size(), 64u);
        auto group = asio::experimental::make_parallel_group(made.saved(), node.open<note>("y"));
        auto all = group.async_wait(asio::experimental::wait_for_all(), asio::deferred);
        auto [order, saved, opened, second] = co_await std::move(all);
        EXPECT_TRUE(!saved && !opened && second.key() == "y" && order.size() == 2);
    };
    io.restart();
    bool ended = false;
    asio::co_spawn(io, work(), [&](std::exception_ptr e) {
        EXPECT_FALSE(e);
        ended = true;
    });
    io.run();
    EXPECT_TRUE(ended);
    EXPECT_EQ(calls, 3);
}

TEST(waiting, runs_a_cancelled_callback_on_the_executor_of_the_node) {
    temporary_folder f;
    asio::io_context io;
    dunlin::node node(io.get_executor(), dunlin::options().data(f.file("n.db")));
    std::list<asio::cancellation_signal> signals;
    std::atomic<std::size_t> answered = 0;
    auto const callback = [&](char const* name) {
        auto const check = [&io, &answered, name](error_code ec, auto const&...) {
            EXPECT_EQ(ec, asio::error::operation_aborted) << name;
            EXPECT_TRUE(io.get_executor().running_in_this_thread()) << name;
            ++answered;
        };
        return asio::bind_cancellation_slot(signals.emplace_back().slot(), check);
    };
    node.open<note>("cold", callback("open"));
    dunlin::page_cursor begin;
    node.list<note>(begin, 10, callback("list"));
    node.digest(callback("digest"));
    node.all<note>().keys().read(callback("read"));
    node.all<note>().keys().count(callback("count"));
    for (auto& one : signals) one.emit(asio::cancellation_type::terminal);
    node.stop([](error_code) {});
    io.run();
    EXPECT_EQ(answered, signals.size());
}
