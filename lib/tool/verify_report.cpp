// Verify report: answers `dunlin verify` (docs/operating/verify.md).
// "begin" first begins to compare all spaces with all peers.
#include "../../crdt/json/json_text.hpp"
#include "../node/node_status.hpp"
#include "../space/features/comparison_runner.hpp"
#include "commands.hpp"
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

namespace dunlin {

namespace {
using results_by_space = std::map<std::string, std::vector<comparison_result>>;

boost::json::object peer_in_report(peer_stats const& p) {
    return {{"node", hex_of(p.node)}, {"name", json_name(p.name)}, {"address", json_name(p.address)}};
}

boost::json::object round_in_report(std::string const& space, comparison_result const& r, peer_stats const& peer) {
    bool const is_complete = r.stopped_by == comparison_result::obstacle::none;
    boost::json::object out;
    out["space"] = space;
    out["peer"] = peer_in_report(peer);
    out["result"] = !r.has_ended ? "running" : r.found.count ? "different" : is_complete ? "equal" : "not_compared";
    if (!is_complete) out["problem"] = text_of(r.stopped_by);
    out["compared"] = r.objects;
    out["differing"] = r.found.count;
    auto& objects = out["objects"].emplace_array();
    if (!r.has_ended) return out;
    for (auto& o : r.found.named)
        objects.push_back(
            boost::json::object{{"type", json_name(o.type)}, {"key", json_name(o.key)}, {"is", text_of(o.is)}});
    return out;
}

std::string report_text(results_by_space const& results, std::vector<peer_stats> const& peers) {
    boost::json::array rounds, left_out;
    bool is_running = false, differs = false, has_failed = false;
    double done = 0;
    std::uint64_t compared = 0;
    std::set<node_id> asked;
    for (auto& [space, list] : results)
        for (auto& r : list) {
            auto peer = std::find_if(peers.begin(), peers.end(), [&](auto& p) { return p.node == r.peer; });
            rounds.push_back(round_in_report(space, r, peer != peers.end() ? *peer : peer_stats{r.peer, {}, {}}));
            is_running = is_running || !r.has_ended;
            differs = differs || r.found.count;
            has_failed = has_failed || r.stopped_by != comparison_result::obstacle::none;
            done += r.has_ended ? 1 : double(r.from) / double(hash_max + 1); // hashes are spread evenly
            compared += r.objects;
            if (space == "main") asked.insert(r.peer);
        }
    // Each node has the space `main`, but it is opened to a peer a moment after the link.
    for (auto& p : peers) {
        if (asked.contains(p.node)) continue;
        left_out.push_back(peer_in_report(p));
        has_failed = has_failed || p.linked;
    }
    boost::json::object out;
    out["result"] = is_running                    ? "running"
                    : differs                     ? "different"
                    : has_failed || asked.empty() ? "not_compared"
                                                  : "equal";
    out["percent"] = rounds.empty() ? 100 : int(100 * done / double(rounds.size()));
    out["compared"] = compared;
    out["rounds"] = std::move(rounds);
    out["not_linked"] = std::move(left_out);
    return json_text(std::move(out));
}
} // namespace

awaitable<std::string> tooling::verify(request const& r) {
    auto& node = r.node();
    if (node.context.state.is(node_health::removed)) throw boost::system::system_error(node_errc::removed);
    auto const compare = [begins = r.asks_to_begin()](space_body& s) -> std::vector<comparison_result> {
        if (begins && !s.stopped()) s.features().comparisons.hurry();
        return s.features().comparisons.machine().hurried();
    };
    auto const results = co_await node.spaces.each(compare);
    co_return report_text(results, stats_of(node).peers);
}

} // namespace dunlin
