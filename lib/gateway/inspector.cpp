#include "inspector.hpp"
#include "../../crdt/bytes/value.hpp"
#include "../../crdt/json/json_text.hpp"
#include "../../net/explain.hpp"
#include "../node/node_status.hpp"
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

namespace dunlin::web {

namespace json = boost::json;

namespace {
/// The Content-Security-Policy of the inspector. Its page may load nothing from other sites, may run only its own
/// script files, and cannot be shown in a frame of another page.
constexpr char const* page_policy = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; "
                                    "img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

char const* type_of(std::string_view file) {
    if (file.ends_with(".js")) return "text/javascript; charset=utf-8";
    return file.ends_with(".css") ? "text/css; charset=utf-8" : "text/html; charset=utf-8";
}

page file_page(std::string path, inspector_file const& f) {
    auto write = [&f](response& a) {
        a.add_header("Content-Security-Policy", page_policy);
        a.add_header("Referrer-Policy", "no-referrer");
        a.type = type_of(f.name);
        a.body.append(f.text);
    };
    return {std::move(path), true, std::move(write)};
}

char const* name_of_state(readiness r) {
    switch (r) {
    case readiness::ready:
        return "ready";
    case readiness::starting:
        return "starting";
    case readiness::awaiting_cluster:
        return "awaiting_cluster";
    case readiness::file_failed:
        return "file_failed";
    case readiness::left:
    case readiness::removed:
        return "removed";
    case readiness::needs_restart:
        return "needs_restart";
    case readiness::repairing:
        return "repairing";
    case readiness::wrong_key:
        return "wrong_key";
    case readiness::refused:
        return "refused";
    case readiness::cannot_save:
        return "cannot_save";
    case readiness::catching_up:
        return "catching_up";
    case readiness::no_decisions:
        return "no_decisions";
    case readiness::stopping:
        return "stopping";
    case readiness::wrong_shards:
        return "wrong_shards";
    case readiness::other_protocol:
        return "other_protocol";
    case readiness::stopped:
        return "stopped";
    }
    return "";
}

json::object space_json(space_stats const& s) {
    return {{"name", json_name(s.name)},
            {"synced", s.synced},
            {"changes_made", s.changes_made},
            {"changes_received", s.changes_received},
            {"rights_stranded", s.rights_stranded},
            {"rights_withheld", s.rights_withheld},
            {"objects_in_memory", s.objects_in_memory},
            {"memory_bytes", s.memory_bytes}};
}

/// `links` names the nodes to which the peer is linked, as it has last told. It is null if that is not known.
json::object peer_json(peer_stats const& p, std::vector<link_status> const& links) {
    json::value its_links;
    if (auto const l = std::ranges::find(links, p.node, &link_status::node); l != links.end() && l->remote_links) {
        auto& all = its_links.emplace_array();
        for (auto const& n : *l->remote_links) all.emplace_back(hex_of(n).substr(0, 8));
    }
    return {{"node", hex_of(p.node)},          {"name", json_name(p.name)},
            {"address", json_name(p.address)}, {"linked", p.linked},
            {"lag_changes", p.lag_changes},    {"lag_seconds", p.lag_seconds},
            {"unsent_bytes", p.unsent_bytes},  {"suspected", p.suspected},
            {"links", std::move(its_links)}};
}

void write_node(node_body& node, response& a) {
    auto stats = stats_of(node);
    json::object out{{"node", hex_of(stats.node)},
                     {"name", json_name(stats.name)},
                     {"address", json_name(stats.address)},
                     {"state", name_of_state(stats.readiness)},
                     {"time", node.context.seams.clock.wall_now().count()},
                     {"has_file", node.context.has_file()},
                     {"file_bytes", stats.file_bytes},
                     {"log_bytes", stats.log_bytes},
                     {"log_budget_bytes", stats.log_budget_bytes},
                     {"memory_limit_bytes", stats.memory_limit_bytes},
                     {"save_queue_bytes", stats.save_queue_bytes}};
    out["decisions"] = decisions_json(stats.decisions);
    out["sharded"] = shards_json(stats.sharded);
    auto& spaces = out["spaces"].emplace_array();
    for (auto& s : stats.spaces)
        spaces.emplace_back(space_json(s)).as_object()["is_shard"] = node.spaces.is_shard(s.name);
    auto& peers = out["peers"].emplace_array();
    auto const links = node.members.links() ? node.members.links()->mesh.links() : std::vector<link_status>();
    for (auto& p : stats.peers) peers.push_back(peer_json(p, links));
    if (node.members.links()) node.members.links()->mesh.ask_for_links(); // for the next request
    out["alarms"] = alarms_json(node.context.alarms.recent);
    a.body += json_text(std::move(out));
    a.body += '\n';
}
} // namespace

std::vector<page> inspector_pages(std::shared_ptr<node_body> const& node) {
    std::vector<page> all;
    for (auto& f : inspector_files) {
        all.push_back(file_page(f.name == "index.html" ? "/inspector" : "/inspector/" + std::string(f.name), f));
        if (f.name == "gateway.js") all.push_back(file_page("/dunlin.js", f)); // users' own pages load it too
    }
    all.push_back({"/inspector/node", false, [node](response& a) { write_node(*node, a); }, {}, true});
    return all;
}

} // namespace dunlin::web
