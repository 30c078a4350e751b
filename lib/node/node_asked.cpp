// Node asked: the status and the schema of a node, as JSON.
#include "../../crdt/json/json_text.hpp"
#include "../space/listing.hpp"
#include "decision_report.hpp"
#include "node_body.hpp"
#include "node_links.hpp"
#include "withheld_rights.hpp"
#include <boost/asio/post.hpp>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

namespace dunlin {

namespace {
/// `ids` has 4 bytes for each key.
boost::json::array key_ids_json(bytes_view ids) {
    boost::json::array all;
    for (; ids.size() >= 4; ids.remove_prefix(4)) all.emplace_back(to_hex(ids.substr(0, 4)));
    return all;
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

std::string node_body::status() {
    thread_check::scope inside(*threads_);
    boost::json::object out;
    out["node"] = hex_of(id_);
    out["name"] = json_name(options_.name());
    out["address"] = address();
    out["run"] = writer_.run;
    out["file"] = json_name(options_.data());
    out["ready"] = readiness() == readiness::ready;
    out["cluster"] = cluster_id_.value_or(0) ? boost::json::value(std::to_string(*cluster_id_)) : nullptr;
    std::string key_ids;
    for (auto const& key : keys_) key_ids += view_of(key.id());
    out["keys"] = key_ids_json(key_ids);
    out["closed_spaces"] = ended_.closed.size();
    out["detects_failures"] = links_ && links_->detects_failures();
    out["decisions"] = decisions_json(decision_figures());
    if (sharded_) out["sharded"] = shard_summary_json(shard_figures());
    auto& spaces = out["spaces"].emplace_object();
    for (auto& [name, s] : spaces_) {
        auto& one = spaces[name].emplace_object();
        if (s->executor() != executor_) continue; // a space may be read only on its own executor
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
    out["alarms"] = alarms_json(alarms());
    // Adding a key may move the others, so both are added before a reference is taken.
    out["roster"].emplace_array();
    auto& list = out["links"].emplace_array();
    auto& roster = out["roster"].as_array();
    if (!links_) return json_text(std::move(out));
    for (auto& p : links_->roster()) {
        auto& one = roster.emplace_back(boost::json::object()).as_object();
        one["node"] = hex_of(p.node);
        one["name"] = json_name(p.name);
        one["address"] = p.addresses.empty() ? std::string() : json_name(p.addresses.front());
        one["member"] = links_->is_member(p.node);
    }
    for (auto& l : links_->links()) {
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
    links_->departures().show(out);
    return json_text(std::move(out));
}

/// Like status(), but adds the digest of the space `main`. If the node is destroyed meanwhile, `done` is not called.
void node_body::status_with_digests(std::function<void(std::string)> done) {
    auto main = spaces_.at("main");
    auto answer = [to = executor_, weak = weak_from_this(), done](auto ec, std::string d) {
        boost::asio::post(to, [weak, done, ec, d] {
            auto self = weak.lock();
            if (!self) return;
            auto text = self->status();
            text.insert(1, "\"digest\":\"" + (ec ? std::string() : d) + "\",");
            done(text);
        });
    };
    boost::asio::post(main->executor(), [main, answer] { digest_objects(main, answer); });
}

/// Collects the schemas of all spaces as JSON. Each space is asked on its own executor.
void node_body::schema(std::function<void(std::string)> done) {
    struct answer {
        boost::json::object all;
        std::size_t missing;
    };
    auto out = std::make_shared<answer>(answer{{}, spaces_.size()});
    for (auto& [name, s] : spaces_)
        boost::asio::post(s->executor(), [space = s, name = name, out, done, to = executor_, weak = weak_from_this()] {
            auto one = std::make_shared<boost::json::object>();
            space->types().schema.to_json(*one);
            boost::asio::post(to, [name, one, out, done, weak] {
                out->all[json_name(name)] = std::move(*one);
                if (--out->missing == 0 && weak.lock()) done(json_text(std::move(out->all)));
            });
        });
}

} // namespace dunlin
