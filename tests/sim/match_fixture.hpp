// Helper functions for tests with spaces that only some nodes hold.
#pragma once
#include "cluster_fixture.hpp"
#include <boost/asio/as_tuple.hpp>
#include <boost/json/parse.hpp>

namespace matches {

using namespace clusters;
using boost::system::error_code;
using dunlin::drop_options;
using dunlin::node_errc;

struct board {
    dunlin::counter points;
    dunlin::bounded_counter coins;
    dunlin::latest<std::string> notes;
};
DUNLIN_OBJECT(board, points, coins, notes)

inline constexpr auto no_throw = boost::asio::as_tuple(boost::asio::deferred);

/// Changes the space `main` at node i, and waits for nothing.
inline void add_one(cluster& c, std::size_t i) {
    change(c, i, "p", [](player& p) { p.score += 1; });
}

/// Changes the board of the space at node i, and waits until that is on a disk.
template <class F> void edit(cluster& c, std::size_t i, std::string const& space, F f, std::string const& key = "b") {
    c.run(i, [&](dunlin::node& n) -> awaitable<void> {
        auto const s = n.space(space);
        auto b = co_await s.open<board>(key);
        f(*b);
        auto const r = s.seal();
        std::size_t const disks = r.durable() ? 1 : 0; // on a disposable node, saved() would wait for a second one
        co_await r.copies(disks);
    });
}
inline void add_points(cluster& c, std::size_t i, std::string const& space, long n, std::string const& key = "b") {
    edit(
        c, i, space, [n](board& b) { b.points += n; }, key);
}
inline long points(cluster& c, std::size_t i, std::string const& space, std::string const& key = "b") {
    return c.run(i, [&](dunlin::node& n) -> awaitable<long> {
        auto const s = n.space(space);
        auto b = co_await s.open<board>(key);
        co_return b->points.value();
    });
}
inline error_code close(cluster& c, std::size_t i, std::string const& space) {
    return c.run(i, [&](dunlin::node& n) -> awaitable<error_code> {
        auto const s = n.space(space);
        auto [ec] = co_await s.close(no_throw);
        co_return ec;
    });
}
inline error_code drop(cluster& c, std::size_t i, std::string const& space, drop_options how = {}) {
    return c.run(i, [&](dunlin::node& n) -> awaitable<error_code> {
        auto const s = n.space(space);
        auto [ec] = co_await s.drop(how, no_throw);
        co_return ec;
    });
}
/// Begins a drop, and returns at once. The result is empty until the drop has ended.
inline std::shared_ptr<std::optional<error_code>> begin_drop(cluster& c, std::size_t i, std::string const& space,
                                                             drop_options how = {}) {
    auto result = std::make_shared<std::optional<error_code>>();
    c.spawn(i, [space, how, result](dunlin::node& n) -> awaitable<void> {
        auto const s = n.space(space);
        auto [ec] = co_await s.drop(how, no_throw);
        *result = ec;
    });
    return result;
}

inline boost::json::object status(cluster& c, std::size_t i) {
    return boost::json::parse(c.node(i).status()).as_object();
}
inline bool is_open(cluster& c, std::size_t i, std::string const& space) {
    return status(c, i).at("spaces").as_object().contains(space);
}
inline std::size_t members(cluster& c, std::size_t i, std::string const& space) {
    return status(c, i).at("spaces").at(space).at("members").as_array().size();
}
inline std::int64_t closings(cluster& c, std::size_t i, std::string const& space) {
    return status(c, i).at("spaces").at(space).at("closings").as_int64();
}
inline std::size_t links(cluster& c, std::size_t i) {
    return std::size_t(std::ranges::count_if(c.node(i).stats().peers, &dunlin::peer_stats::linked));
}
inline bool has_alarm(cluster& c, std::size_t i, std::string_view part) {
    return std::ranges::any_of(c.alarms(i), [&](auto& text) { return text.find(part) != std::string::npos; });
}

/// A cluster that closes runs after seconds.
struct closing_cluster : cluster {
    closing_cluster(std::size_t nodes, std::uint64_t seed_of_test) : cluster(nodes, seed_of_test, {}, false) {
        close_runs(2, 10s);
        for (std::size_t i = 0; i < nodes; ++i) restart(i);
        advance(3s);
    }
};

} // namespace matches
