// Node asked: answers requests from tools such as `dunlin status`. It returns the status, the schema or an object as
// JSON. Requests that change or watch an object are handled in tool_objects.hpp.
#include "../../crdt/json/json_text.hpp"
#include "../call/while_alive.hpp"
#include "../space/listing.hpp"
#include "decision_report.hpp"
#include "node_body.hpp"
#include "node_links.hpp"
#include "node_purge.hpp"
#include "tool_data.hpp"
#include "verify_report.hpp"
#include "withheld_rights.hpp"
#include <boost/asio/post.hpp>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/parse.hpp>

namespace dunlin {

namespace {
/// `ids` has 4 bytes for each key.
boost::json::array key_ids_json(bytes_view ids) {
    boost::json::array all;
    for (; ids.size() >= 4; ids.remove_prefix(4)) all.emplace_back(to_hex(ids.substr(0, 4)));
    return all;
}

void answer_about_purge(node_body& node, bool begins, std::function<void(tool_reply)> const& reply) {
    auto const show = [reply](boost::system::error_code ec, purge_report const& r) {
        auto const list = [](std::vector<std::string> const& sentences) {
            boost::json::array all;
            for (auto const& one : sentences) all.emplace_back(json_name(one));
            return all;
        };
        boost::json::object const out{
            {"round", r.round}, {"waits_for", list(r.waits_for)}, {"remains", list(r.remains)}};
        reply({ec.failed(), ec ? ec.message() : json_text(out)});
    };
    constexpr std::chrono::seconds patience{1};
    if (node.readiness() == readiness::stopped) return show(node_errc::stopped, {});
    begins ? node.purge().begin(patience, show) : node.purge().await(patience, show);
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

void node_body::get(std::string const& type, std::string const& key,
                    std::function<void(bool failed, std::string text)> done) {
    auto main = spaces_.at("main");
    auto reply = [to = executor_, weak = weak_from_this(), done](bool failed, std::string text) {
        boost::asio::post(
            to, while_alive(weak, [done, failed, text = std::move(text)]() mutable { done(failed, std::move(text)); }));
    };
    boost::asio::post(main->executor(), [main, type, key, reply] {
        auto t = main->find_type(type);
        // The schema may know a type although none of its objects was used on this node yet.
        if (!t && main->types().registry.kinds().knows(type)) t = &main->types().registry.named(type);
        if (!t) return reply(true, "this node knows no such type; `dunlin schema` lists the types");
        main->open(*t, key, [main, reply](boost::system::error_code ec, object* o) {
            if (ec) return reply(true, ec.message());
            reply(false, o->shows() ? object_json(*o) : "null");
            main->unpin(*o);
        });
    });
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

// ---- questions of tools

void node_links::answer(link_number tool, std::vector<std::string> const& words,
                        std::function<void(tool_reply)> reply) {
    auto is = [&](char const* question, std::size_t arguments) {
        return words.size() == arguments + 1 && words.front() == question;
    };
    auto either = [reply](bool failed, std::string text) { reply(tool_reply{failed, std::move(text)}); };
    auto text = [reply](std::string json) { reply(tool_reply{false, std::move(json)}); };
    if (is("status", 0)) return node_.status_with_digests(text);
    if (is("status", 1) && words[1] == "quick") return text(node_.status());
    if (is("schema", 0)) return node_.schema(text);
    if (is("get", 2)) return node_.get(words[1], words[2], either);
    if (is("set", 3)) return objects_.set(words[1], words[2], words[3], {}, reply);
    if (is("set", 4)) return objects_.set(words[1], words[2], words[3], words[4], reply);
    auto const is_linked = [this, tool] { return std::ranges::count(links(), tool, &link_status::number) > 0; };
    if (is("backup", 0)) return backup_.begin(is_linked, reply);
    if (is("backup", 2)) return backup_.read(words[1], words[2], reply);
    if (is("purge", 1) && (words[1] == "begin" || words[1] == "report"))
        return answer_about_purge(node_, words[1] == "begin", reply);
    if (is("watch", 3)) return objects_.watch(words[1], words[2], words[3], reply);
    if (is("release", 0))
        return release_withheld(node_, [either](boost::system::error_code ec, std::int64_t released) {
            either(bool(ec), ec ? ec.message() : "{\"released\":" + std::to_string(released) + "}");
        });
    if (is("repair", 0)) return text(node_.repair().status());
    if (is("repair", 1)) return reply(repair(words[1]));
    if (is("verify", 1) && node_.readiness() == readiness::removed)
        return reply({true, make_error_code(node_errc::removed).message()});
    if (is("verify", 1) && (words[1] == "begin" || words[1] == "report"))
        return verify_report(node_, words[1] == "begin", text);
    if (is("remove", 1))
        return remove(words[1], [reply](std::string const& problem, node_id const& removed) {
            boost::json::object out;
            out["removed"] = hex_of(removed);
            reply(tool_reply{!problem.empty(), problem.empty() ? json_text(std::move(out)) : problem});
        });
    if (!answer_about_decisions(node_, words, reply) && !answer_about_data(node_, words, reply) &&
        !answer_about_shards(words, reply))
        reply(tool_reply{true, unknown_question});
}

/// Answers a tool. Newer tools ask in JSON, and get the answer in pages. Tools of the first release get the whole
/// answer in one message. They get an error as a JSON object with the field `error`.
void node_links::on_tool(tool_question const& q) {
    if (q.text.starts_with('{')) return on_page(q);
    if (q.text.starts_with('+') || q.text.starts_with('=')) return on_piece(q);
    std::vector<std::string> words;
    decoder in(q.text);
    bool one_word = q.text == "status" || q.text == "schema";
    if (one_word) words.push_back(q.text);
    while (!one_word && in.ok() && !in.finished()) words.emplace_back(in.bytes());
    if (!in.ok()) words.clear();
    answer(q.from, words, while_alive(std::weak_ptr(alive_), [this, from = q.from, id = q.id](tool_reply r) {
               boost::json::object error;
               if (r.failed) error["error"] = r.text;
               mesh_.answer(from, id, r.failed ? json_text(std::move(error)) : std::move(r.text));
           }));
}

void node_links::on_piece(tool_question const& q) {
    auto const all = links();
    std::erase_if(pieces_, [&](auto const& one) { return !std::ranges::count(all, one.first, &link_status::number); });
    auto& whole = pieces_[q.from].append(q.text, 1);
    if (q.text.starts_with('=')) return on_page({q.from, q.id, std::move(pieces_.extract(q.from).mapped())});
    bool const fits = whole.size() <= tool_bounds::question_bytes;
    if (!fits) pieces_.erase(q.from);
    forget_pages_later();
    mesh_.answer(q.from, q.id, fits ? "+" : "-");
}

void node_links::forget_pages_later() {
    forget_pages_->expires_after(std::chrono::minutes(1), [this] {
        pages_.clear();
        pieces_.clear();
    });
}

void node_links::on_page(tool_question const& q) {
    boost::system::error_code failed;
    auto asked = boost::json::parse(q.text, failed);
    auto o = failed ? nullptr : asked.if_object();
    auto list = o && o->contains("ask") ? o->at("ask").if_array() : nullptr;
    auto at = o && o->contains("from") ? o->at("from").if_int64() : nullptr;
    std::vector<std::string> words;
    for (std::size_t k = 0; list && k < list->size(); ++k)
        if (auto word = list->at(k).if_string()) words.emplace_back(*word);
    if (at && *at > 0) return send_page(q.from, q.id, std::size_t(*at));
    answer(q.from, words, while_alive(std::weak_ptr(alive_), [this, from = q.from, id = q.id](tool_reply r) {
               pages_.insert_or_assign(from, std::move(r));
               send_page(from, id, 0);
           }));
}

/// Sends a tool the page of its answer that begins at byte `from`. If no tool fetches a page for a minute, all stored
/// answers are deleted, and the tools have to ask again.
void node_links::send_page(link_number to, std::uint64_t id, std::size_t from) {
    auto it = pages_.find(to);
    if (it == pages_.end())
        return mesh_.answer(to, id, write_page({true, "the answer was not fetched in time; ask again"}, 0));
    mesh_.answer(to, id, write_page(it->second, from));
    if (from + tool_bounds::page_bytes >= it->second.text.size()) pages_.erase(it);
    if (!pages_.empty()) forget_pages_later();
}

} // namespace dunlin
