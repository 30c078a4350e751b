// Join: the command that merges two clusters.
#include "commands.hpp"
#include "terminal.hpp"
#include <boost/json.hpp>
#include <thread>

namespace cli {

namespace {
/// The nodes would link, but exchange nothing of such a space.
void require_mergeable(boost::json::value const& own, boost::json::value const& other) {
    auto const has_closed_runs = [](boost::json::value const& status, std::string_view name) {
        auto const* const space = status.at("spaces").as_object().if_contains(name);
        return space && space->as_object().contains("closings") && space->at("closings") != 0;
    };
    for (auto const& space : own.at("spaces").as_object())
        if (has_closed_runs(own, space.key()) && has_closed_runs(other, space.key()))
            throw std::runtime_error("both clusters have compacted the history of the space '" +
                                     std::string(space.key()) +
                                     "', so they cannot merge; use `dunlin export` and `dunlin import`");
}
} // namespace

int join(call const& c) {
    auto node = c.connect();
    auto const own = node.json({"status"}), other = connection(c.words[1], c.key).json({"status"});
    if (own.at("node") == other.at("node"))
        throw std::runtime_error("both addresses lead to the same node; name one node of each cluster");
    auto const is_other = [&](boost::json::value const& one) { return one.at("node") == other.at("node"); };
    if (std::ranges::none_of(own.at("roster").as_array(), is_other)) require_mergeable(own, other);
    auto const begun = node.ask({"join", plain_text(other.at("node")), c.words[1]});
    if (begun.failed) return print(begun, node.address());
    auto const until = std::chrono::steady_clock::now() + std::chrono::minutes(1);
    while (std::chrono::steady_clock::now() < until) {
        if (auto const status = node.json({"status"}); std::ranges::any_of(status.at("roster").as_array(), is_other))
            return print_json(boost::json::object{{"joined", other.at("node")}});
        std::this_thread::sleep_for(std::chrono::milliseconds(100));
    }
    throw std::runtime_error("the node has not linked to " + c.words[1] + " within a minute; its alarms say why");
}

} // namespace cli
