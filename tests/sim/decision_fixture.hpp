// Helper functions for the tests of claims, owners and jobs.
#pragma once
#include "cluster_fixture.hpp"
#include <boost/asio/as_tuple.hpp>
#include <dunlin/dunlin.hpp>
#include <dunlin/lib/decide/decisions_body.hpp>
#include <dunlin/lib/decide/node_decisions.hpp>
#include <dunlin/lib/node/node_body.hpp>
#include <dunlin/net/system/rare_path.hpp>

namespace decided {

using namespace clusters;
using boost::system::error_code;
using dunlin::node_errc;

inline constexpr auto as_values = boost::asio::as_tuple(boost::asio::deferred);

/// Makes a call at node i, and returns its error and its value. `start` gets the node and a completion handler.
template <class Value, class Start> std::pair<error_code, Value> call(cluster& c, std::size_t i, Start start) {
    auto const out = std::make_shared<std::optional<std::pair<error_code, Value>>>();
    start(c.node(i), [out](error_code ec, auto... value) { out->emplace(ec, Value(std::move(value)...)); });
    EXPECT_TRUE(c.time().run_until([&] { return out->has_value(); }, 10min));
    return std::move(*out).value_or(std::pair<error_code, Value>());
}
template <class Value> Value value_of(std::pair<error_code, Value> answer) {
    EXPECT_FALSE(answer.first) << answer.first.message();
    return std::move(answer.second);
}

inline std::pair<error_code, bool> try_claim(cluster& c, std::size_t i, std::string const& name,
                                             std::string const& holder, nanoseconds deadline = 10s) {
    return call<bool>(c, i, [&](dunlin::node& n, auto done) { n.claim("email", name, holder, deadline, done); });
}
inline bool claim(cluster& c, std::size_t i, std::string const& name, std::string const& holder) {
    return value_of(try_claim(c, i, name, holder));
}
inline std::pair<error_code, dunlin::ownership> try_own(cluster& c, std::size_t i, std::string const& name,
                                                        nanoseconds deadline) {
    return call<dunlin::ownership>(c, i, [&](dunlin::node& n, auto done) { n.own(name, deadline, done); });
}
inline dunlin::ownership own(cluster& c, std::size_t i, std::string const& name) {
    return value_of(try_own(c, i, name, 1min));
}

inline dunlin::decision_stats figures(cluster& c, std::size_t i) {
    return c.node(i).stats().decisions.value_or(dunlin::decision_stats());
}

/// The node that decides, as far as node `asked` knows.
inline std::size_t decider(cluster& c, std::size_t asked = 0) {
    auto const id = figures(c, asked).decider;
    std::size_t i = 0;
    while (i < c.size() && !(c.running(i) && c.node(i).id() == id)) ++i;
    return i;
}

/// A cluster whose voters are chosen.
struct voting_cluster : cluster {
    voting_cluster(std::size_t nodes, std::uint64_t of_seed, adjuster const& adjust = {})
        : cluster(nodes, of_seed, adjust) {
        advance(2s);
        EXPECT_TRUE(claim(*this, 0, "first", "test"));
        advance(2s);
    }
    void cut_off(std::size_t i) {
        for (std::size_t k = 0; k < size(); ++k)
            if (k != i) wire().block(name(i), name(k)), wire().block(name(k), name(i));
    }
    static std::string name(std::size_t i) { return "n" + std::to_string(i); }
};

/// As `dunlin decisions trust ADDRESS off`.
inline void distrust_files(cluster& c) {
    value_of(
        call<bool>(c, 0, [](dunlin::node& n, auto done) { n.body()->decisions.body()->trust_files(false, done); }));
    c.advance(1s);
}

inline void make_lone(std::size_t, dunlin::options& o) { o.listen(""); }

inline bool has_alarm(cluster& c, std::size_t i, std::string const& part) {
    return std::ranges::any_of(c.alarms(i), [&](auto const& text) { return text.find(part) != std::string::npos; });
}

inline void expect_paths_reached(std::string_view prefix) {
    for (auto const* m = dunlin::path_mark::first; m; m = m->next)
        EXPECT_TRUE(m->count || !std::string_view(m->name).starts_with(prefix)) << m->name;
}

#define EXPECT_SAYS(ec, part) EXPECT_NE((ec).message().find(part), std::string::npos) << (ec).message()

} // namespace decided
