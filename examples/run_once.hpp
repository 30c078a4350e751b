// Run once: periodic work on one node, a job that at most one node runs, and a request that counts once.
#pragma once
#include <boost/asio/as_tuple.hpp>
#include <dunlin/dunlin.hpp>
#include <functional>

namespace run_once {

/// Call this once on every node. One of them writes the report, and another takes over if that one fails.
inline void report_daily(dunlin::node& node, std::function<void()> write_report) {
    node.every("daily report", std::chrono::hours(24), [write_report]() -> dunlin::awaitable<void> {
        write_report();
        co_return;
    });
}

/// Returns true for one worker at most, in the whole cluster. Each worker needs a name of its own.
inline dunlin::awaitable<bool> is_first(dunlin::node& node, std::string job, std::string worker) {
    co_return co_await node.claim("job", job, worker);
}

struct job {
    dunlin::bounded_counter ticket; // the node that spends the ticket runs the job
    dunlin::latest<std::string> result;
};
DUNLIN_OBJECT(job, ticket, result)

/// Creates the job's ticket. Call this on one node only: the node that decides that the job is needed.
inline void create(dunlin::ref<job> const& j) { j->ticket.deposit(1); }

/// Returns true at one node at most. Returns false if another node has spent the ticket, or if the ticket cannot be
/// fetched now.
inline dunlin::awaitable<bool> take(dunlin::ref<job> j, std::chrono::milliseconds deadline) {
    auto [failed, mine] = co_await j.spend(j->ticket, 1, deadline, boost::asio::as_tuple(boost::asio::deferred));
    if (failed == dunlin::node_errc::timed_out || failed == dunlin::crdt_errc::too_few_rights) co_return false;
    if (failed) throw boost::system::system_error(failed);
    co_await mine.saved();
    co_return true;
}

struct account {
    dunlin::once<std::string, std::chrono::hours, 24> requests;
    dunlin::counter points;
    dunlin::map<std::string, dunlin::latest<std::int64_t>> points_by_request;
};
DUNLIN_OBJECT(account, requests, points, points_by_request)

/// Adds the points, unless this node has already seen the request.
inline bool add_points(dunlin::node& node, dunlin::ref<account> const& a, std::string const& request, int points) {
    return bool(node.atomic([&] {
        if (!a->requests.accept(request)) return false;
        a->points += points;
        return true;
    }));
}

} // namespace run_once
