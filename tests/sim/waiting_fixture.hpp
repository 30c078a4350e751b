// The calls that can wait, and a node on which they have to wait.
#pragma once
#include "cluster_fixture.hpp"
#include <boost/asio/as_tuple.hpp>
#include <boost/asio/bind_cancellation_slot.hpp>
#include <boost/asio/experimental/awaitable_operators.hpp>
#include <dunlin/lib/space/features/space_waits.hpp>

namespace waiting_tests {

using namespace clusters;
namespace asio = boost::asio;

using boost::system::error_code;
using dunlin::node;
using dunlin::node_errc;

/// One waiting coroutine at a node, and how it ended.
struct waiter {
    asio::cancellation_signal signal;
    int ends = 0;
    error_code error;

    template <class F> void start(node& n, F f) {
        asio::co_spawn(n.executor(), f(n), asio::bind_cancellation_slot(signal.slot(), [this](std::exception_ptr e) {
                           ++ends;
                           try {
                               if (e) std::rethrow_exception(e);
                           } catch (boost::system::system_error const& x) { error = x.code(); }
                       }));
    }
    void give_up() { signal.emit(asio::cancellation_type::terminal); }
};

using wait = std::function<awaitable<void>(node&)>;
struct named_wait {
    std::string name;
    wait f;
    bool saves; // true if the call waits only for the disk, so it may still succeed during stop()
};

inline std::vector<named_wait> waits_to_open() {
    return {
        {"open",
         [](node& n) -> awaitable<void> { auto p = co_await n.open<player>("of another", std::chrono::hours(1)); },
         false},
        {"open, cold", [](node& n) -> awaitable<void> { auto p = co_await n.open<player>("cold", 0s); }, true},
    };
}

inline std::vector<named_wait> waits_after_writing() {
    return {
        {"saved",
         [](node& n) -> awaitable<void> {
             auto p = n.local<player>("here");
             p->score += 1;
             auto r = n.seal();
             co_await r.saved();
         },
         true},
        {"copies",
         [](node& n) -> awaitable<void> {
             auto p = n.local<player>("here");
             p->score += 1;
             auto r = n.seal();
             co_await r.copies(2);
         },
         false},
        {"copies with a deadline",
         [](node& n) -> awaitable<void> {
             auto p = n.local<player>("here");
             p->score += 1;
             auto r = n.seal();
             co_await r.copies(2, std::chrono::hours(1));
         },
         false},
        {"ready",
         [](node& n) -> awaitable<void> {
             auto p = n.local<player>("here");
             try {
                 for (;;) {
                     p->name = std::string(2000, 'x');
                     n.seal();
                 }
             } catch (boost::system::system_error const&) {}
             co_await n.ready();
         },
         true},
    };
}

inline std::vector<named_wait> waits_to_read() {
    return {
        {"watch.next",
         [](node& n) -> awaitable<void> {
             auto p = n.local<player>("here");
             auto changes = p.watch();
             auto present = co_await changes.next();
             auto next = co_await changes.next();
             if (!next) throw boost::system::system_error(node_errc::stopped); // an empty result means a stop
         },
         false},
        {"watch.next of a type",
         [](node& n) -> awaitable<void> {
             auto changes = n.watch<player>(dunlin::saved);
             auto next = co_await changes.next();
             if (!next) throw boost::system::system_error(node_errc::stopped);
         },
         false},
        {"list",
         [](node& n) -> awaitable<void> {
             dunlin::page_cursor begin;
             auto page = co_await n.list<player>(begin, 10);
         },
         true},
        {"digest", [](node& n) -> awaitable<void> { auto d = co_await n.digest(); }, true},
    };
}

/// Each of these calls waits for a long time at node 1 of the cluster `alone` below.
inline std::vector<named_wait> all_waits() {
    std::vector<named_wait> all;
    for (auto const& topic : {waits_to_open(), waits_after_writing(), waits_to_read()})
        all.insert(all.end(), topic.begin(), topic.end());
    return all;
}

/// Two nodes that have never met; node 1 holds "here" in memory, and its disk is busy for ten seconds.
struct alone {
    cluster c;
    dunlin::ref<player> here;
    waiter one;

    alone()
        : c(
              2, seed(31), [](std::size_t, dunlin::options& o) { o.log_budget(64 << 10).sync_deadline(8s); }, false) {
        c.partition({0}, {1});
        c.restart(0);
        c.restart(1);
        change(c, 1, "cold", [](player& p) { p.score += 1; });
        c.stop(1);
        c.restart(1); // now "cold" is only in the file
        c.run(1, [this](node& n) -> awaitable<void> {
            here = co_await n.open<player>("here", 0s);
            here->score += 1;
            auto r = n.seal();
            co_await r.saved();
        });
        c.advance(5s);
        c.disk(1).timing.sync = 10s;
        c.run(1, [this](node& n) -> awaitable<void> {
            here->score += 1;
            n.seal();
            co_await c.time().sleep(110ms); // the save_delay has passed, and the sync has begun
        });
    }
    ~alone() { here = {}; }
    /// Starts one of the waits above, and checks that it does not end by itself.
    void begin(wait const& f) {
        one.start(c.node(1), f);
        c.advance(100ms);
        EXPECT_EQ(one.ends, 0) << one.error.message();
    }
    std::size_t waits() { return c.node(1).space("main").body()->waits().size(); }
};

} // namespace waiting_tests
