#include "decision_report.hpp"
#include "../../crdt/json/json_text.hpp"
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

namespace dunlin {

boost::json::value decisions_json(std::optional<decision_stats> const& stats) {
    if (!stats) return nullptr;
    boost::json::array voters, queues;
    boost::json::object owned;
    for (auto const& n : stats->voters) voters.emplace_back(hex_of(n));
    for (auto const& [name, token] : stats->owned_names) owned[json_name(name)] = token;
    for (auto const& q : stats->queues)
        queues.push_back(boost::json::object{{"name", json_name(q.name)},
                                             {"runs_here", q.runs_here},
                                             {"waiting", q.waiting},
                                             {"running", q.running},
                                             {"set_aside", q.set_aside},
                                             {"done", q.done},
                                             {"failures", q.failures}});
    return boost::json::object{
        {"term", stats->term},
        {"decider", stats->decider ? boost::json::value(hex_of(*stats->decider)) : nullptr},
        {"voters", std::move(voters)},
        {"ready", stats->is_ready},
        {"trouble", json_name(stats->trouble)},
        {"calls",
         boost::json::object{{"answered", stats->answered}, {"failed", stats->failed}, {"waiting", stats->waiting}}},
        {"owned", stats->owned},
        {"tokens", std::move(owned)},
        {"queues", std::move(queues)}};
}

} // namespace dunlin
