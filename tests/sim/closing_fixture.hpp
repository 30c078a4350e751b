// A cluster that closes runs early, and helpers for its tests.
#pragma once
#include "damage.hpp"
#include <boost/json/parse.hpp>
#include <dunlin/lib/metrics.hpp>
#include <dunlin/lib/node/node_body.hpp>

namespace early_closings {

using namespace clusters;

/// Closes runs when four have ended, or twenty seconds after one has ended.
struct closing_cluster : cluster {
    closing_cluster(std::size_t nodes, std::uint64_t s, adjuster const& adjust = {},
                    std::chrono::milliseconds every = 20s)
        : cluster(nodes, s, adjust, false) {
        close_runs(4, every);
        for (std::size_t i = 0; i < nodes; ++i) restart(i);
    }
    dunlin::space_body& main(std::size_t i) { return *node(i).space("main").body(); }
    std::uint64_t closings(std::size_t i) { return main(i).known().closed().closing(); }
    void add(std::size_t i) {
        change(
            *this, i, "alice", [](player& p) { p.score += 1; }, true);
    }
    /// Ends `count` runs of node i, each of which adds 1 to the score of alice.
    void end_runs(std::size_t i, int count, nanoseconds each = 200ms) {
        for (int k = 0; k < count; ++k) {
            add(i);
            advance(each);
            stop(i);
            restart(i);
        }
        add(i);
    }
    template <class F> bool until(F is, nanoseconds most = 5min) {
        for (auto end = time().now() + most; !is() && time().now() < end;) advance(100ms);
        return is();
    }
    /// Ends five runs of node i. Returns true if another closing follows.
    bool close_by(std::size_t i) {
        auto before = closings(i);
        end_runs(i, 5);
        return until([&] {
            for (std::size_t k = 0; k < size(); ++k)
                if (running(k) && closings(k) <= before) return false;
            return true;
        });
    }
    std::string id(std::size_t i) { return dunlin::to_hex(dunlin::view_of(node(i).id())); }
    std::vector<std::string> waits_for(std::size_t i) {
        std::vector<std::string> all;
        auto status = boost::json::parse(node(i).status());
        for (auto& n : status.at("spaces").at("main").at("closing_waits_for").as_array())
            all.emplace_back(n.as_string());
        return all;
    }
    bool says(std::size_t i, std::string const& text) {
        return std::any_of(alarms(i).begin(), alarms(i).end(), [&](auto& a) { return a.find(text) != a.npos; });
    }
    /// The probes and the metric of node i that are positive, such as "live ready metric".
    std::string probes(std::size_t i) {
        auto r = node(i).readiness();
        bool metric = dunlin::metrics_text(node(i).stats()).find("\ndunlin_ready 1") != std::string::npos;
        return std::string(dunlin::live_answer(r).ok ? "live" : "") + (dunlin::ready_answer(r).ok ? " ready" : "") +
               (metric ? " metric" : "");
    }
};

constexpr char healthy[] = "live ready metric";

} // namespace early_closings
