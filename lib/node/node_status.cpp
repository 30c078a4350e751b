#include "node_status.hpp"
#include "../../crdt/json/json_text.hpp"
#include "../archive/node_archive.hpp"
#include "../leave/leave.hpp"
#include "../space/core/index/index_shape.hpp"
#include "../space/features/ended_pockets.hpp"
#include "../space/features/run_closer.hpp"
#include "../space/listing.hpp"

namespace dunlin {

namespace {
/// The indexes in the file. Those of the shards of a sharded space are added up.
boost::json::array indexes_json(node_body& node) {
    struct sum {
        std::uint64_t rows = 0, copies = 0;
        double built = 0;
    };
    std::map<std::tuple<std::string, std::string, std::string>, sum> all;
    auto const& file = node.file.store();
    for (auto const& info : file ? file->indexes(0) : std::vector<index_info>()) {
        auto space = file->name(name_kind::space, info.id.space);
        if (node.spaces.is_shard(space)) space.resize(space.rfind('#'));
        auto& one = all[{space, file->name(name_kind::type, info.id.type), index_title(info.definition)}];
        one.rows += info.terms;
        one.built += double(info.built_to + 1) / double(hash_max + 1);
        ++one.copies;
    }
    boost::json::array out;
    for (auto const& [name, one] : all)
        out.push_back(boost::json::object{{"space", std::get<0>(name)},
                                          {"type", std::get<1>(name)},
                                          {"index", std::get<2>(name)},
                                          {"rows_in_file", one.rows},
                                          {"percent_built", int(100 * one.built / double(one.copies))}});
    return out;
}

/// `ids` has 4 bytes for each key.
boost::json::array key_ids_json(bytes_view ids) {
    boost::json::array all;
    for (; ids.size() >= 4; ids.remove_prefix(4)) all.emplace_back(to_hex(ids.substr(0, 4)));
    return all;
}

void show_withheld(ended_pockets::report const& withheld, boost::json::object& out) {
    out["rights"] = withheld.rights;
    out["objects"] = withheld.objects;
    auto& first = out["first"].emplace_array();
    for (auto& o : withheld.first)
        first.push_back(
            boost::json::object{{"type", json_name(o.type)}, {"key", json_name(o.key)}, {"rights", o.rights}});
}
} // namespace

boost::json::array alarms_json(recent_alarms const& alarms) {
    boost::json::array all;
    for (auto const& a : alarms)
        all.push_back(
            boost::json::object{{"severity", a.severity == severity::error  ? "error"
                                             : a.severity == severity::note ? "note"
                                                                            : "warning"},
                                {"kind", a.kind},
                                {"text", json_name(a.text)},
                                {"first", a.first.count()},
                                {"last", a.last.count()},
                                {"times", a.times},
                                {"ended", a.ended ? boost::json::value(a.ended->count()) : boost::json::value()}});
    return all;
}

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
        {"trusts_files", stats->trusts_files},
        {"trouble", json_name(stats->trouble)},
        {"calls",
         boost::json::object{{"answered", stats->answered}, {"failed", stats->failed}, {"waiting", stats->waiting}}},
        {"owned", stats->owned},
        {"tokens", std::move(owned)},
        {"queues", std::move(queues)}};
}

boost::json::object shard_summary_json(std::vector<sharded_stats> const& all) {
    boost::json::object out;
    for (auto const& one : all) {
        auto const count = [&](auto is) { return std::ranges::count_if(one.shards, is); };
        out[one.name] = {{"shards", one.shards.size()},
                         {"copies", one.copies},
                         {"draining", one.is_draining},
                         {"here", count(&shard_stats::is_here)},
                         {"moving", count([](auto const& s) { return !s.waits_for.empty(); })},
                         {"too_few_copies", count([&](auto const& s) { return s.answering < one.copies; })},
                         {"unreachable", count([](auto const& s) { return !s.answering; })}};
    }
    return out;
}

boost::json::object shards_json(std::vector<sharded_stats> const& all) {
    boost::json::object out;
    for (auto const& one : all) {
        boost::json::array shards;
        for (auto const& s : one.shards) {
            boost::json::array holders, serving;
            for (auto const& n : s.holders) holders.emplace_back(hex_of(n).substr(0, 8));
            for (auto const& n : s.serving) serving.emplace_back(hex_of(n).substr(0, 8));
            shards.push_back(boost::json::object{{"holders", std::move(holders)},
                                                 {"serving", std::move(serving)},
                                                 {"answering", s.answering},
                                                 {"here", s.is_here},
                                                 {"waits_for", json_name(s.waits_for)}});
        }
        out[one.name] = boost::json::object{{"copies", one.copies},
                                            {"draining", one.is_draining},
                                            {"shards", std::move(shards)},
                                            {"problem", json_name(one.problem)}};
    }
    return out;
}

static boost::json::object archive_json(archive_stats const& of) {
    return {{"address", json_name(of.address)},
            {"generation", of.generation},
            {"base", of.base_time.count() ? boost::json::value(time_text(of.base_time)) : nullptr},
            {"lag_seconds", of.lag_seconds},
            {"requests", of.requests},
            {"problem", json_name(of.problem)}};
}

std::string status_of(node_body& node) {
    auto const* const links = node.members.links();
    thread_check::scope inside(*node.context.threads);
    boost::json::object out;
    out["node"] = hex_of(node.file.id());
    out["name"] = json_name(node.context.settings.name());
    out["address"] = node.members.address();
    out["run"] = node.file.writer().run;
    out["file"] = json_name(node.context.settings.data());
    out["ready"] = node.probed_readiness() == readiness::ready;
    out["cluster"] =
        node.file.cluster().value_or(0) ? boost::json::value(std::to_string(*node.file.cluster())) : nullptr;
    out["identity"] =
        links && links->roster.identity() ? boost::json::value(std::to_string(links->roster.identity())) : nullptr;
    std::string key_ids;
    for (auto const& key : node.members.keys().all()) key_ids += view_of(key.id());
    out["keys"] = key_ids_json(key_ids);
    out["closed_spaces"] = node.spaces.ended().closed().size();
    out["detects_failures"] = links && node.spaces.needs_detector();
    out["leave"] = node.leave.status();
    if (node.archive) out["archive"] = archive_json(node.archive->figures());
    out["decisions"] = decisions_json(node.decisions.figures());
    if (auto const sharded = node.shard_figures(); !sharded.empty()) out["sharded"] = shard_summary_json(sharded);
    auto& spaces = out["spaces"].emplace_object();
    for (auto& [name, s] : node.spaces.all()) {
        auto& one = spaces[name].emplace_object();
        if (s->executor() != node.context.executor) continue; // a space may be read only on its own executor
        one["synced"] = s->synced();
        one["objects_in_memory"] = s->objects().cache().size();
        one["bytes_in_memory"] = s->objects().cache().bytes();
        auto& holders = one["members"].emplace_array();
        for (auto& n : s->context().cluster.members) holders.push_back(boost::json::string(hex_of(n)));
        one["closings"] = s->known().closed().closing();
        auto& waits = one["closing_waits_for"].emplace_array();
        for (auto& n : s->features().closer.waits_for()) waits.push_back(boost::json::string(hex_of(n)));
        show_withheld(s->features().pockets.withheld(), one["withheld"].emplace_object());
        show_withheld(s->features().pockets.stranded(), one["stranded"].emplace_object());
        auto& vector = one["vector"].emplace_object();
        for (std::uint32_t k = 0; k < s->known().size(); ++k)
            if (auto n = s->known()[k].number) {
                auto& w = s->table().id(k);
                vector[hex_of(w.node).substr(0, 8) + "/" + std::to_string(w.run)] = n;
            }
    }
    if (auto stored = indexes_json(node); !stored.empty()) out["indexes"] = std::move(stored);
    out["alarms"] = alarms_json(node.context.alarms.recent);
    // operator[] may move all members, even if it finds its key.
    out["roster"].emplace_array();
    auto& list = out["links"].emplace_array();
    auto& roster = out.at("roster").as_array();
    if (!links) return json_text(std::move(out));
    for (auto& p : links->roster.nodes()) {
        auto& one = roster.emplace_back(boost::json::object()).as_object();
        one["node"] = hex_of(p.node);
        one["name"] = json_name(p.name);
        one["address"] = p.addresses.empty() ? std::string() : json_name(p.addresses.front());
        one["member"] = node.members.is_member(p.node);
    }
    for (auto& l : links->mesh.links()) {
        auto& one = list.emplace_back(boost::json::object()).as_object();
        one["node"] = hex_of(l.node);
        one["name"] = json_name(l.name);
        one["address"] = l.address;
        one["secure"] = l.secure;
        one["key"] = to_hex(l.key);
        one["keys"] = key_ids_json(l.remote_keys);
        one["tool"] = l.tool;
        one["unsent_bytes"] = l.unsent_bytes;
        one["suspected"] = l.suspected;
    }
    // This call must come last. It adds to `out`, and that invalidates the references above.
    links->departures.show(out);
    return json_text(std::move(out));
}

awaitable<std::string> status_with_digest(node_body& node) {
    auto digest = co_await node.context.tasks.call<error_and<std::string>>(digest_objects, node.spaces.at("main"));
    if (digest.first) digest.second.clear();
    co_return status_of(node).insert(1, R"("digest":")" + digest.second + "\",");
}

awaitable<std::string> schema_of(node_body& node) {
    auto const describe = [](space_body& s) {
        boost::json::object one;
        s.types().schema.to_json(one);
        return one;
    };
    auto of_spaces = co_await node.spaces.each(describe);
    boost::json::object all;
    for (auto& [name, one] : of_spaces) all[json_name(name)] = std::move(one);
    co_return json_text(std::move(all));
}

} // namespace dunlin
