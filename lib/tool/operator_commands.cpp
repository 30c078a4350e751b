// Operator commands: the commands about a node and its cluster (commands.hpp).
#include "../../crdt/json/json_text.hpp"
#include "../../net/explain.hpp"
#include "../call/awaited.hpp"
#include "../decide/decisions_body.hpp"
#include "../node/decision_report.hpp"
#include "../node/node_links.hpp"
#include "../node/node_purge.hpp"
#include "../node/verify_report.hpp"
#include "../node/withheld_rights.hpp"
#include "../shards/sharded_spaces.hpp"
#include "tool_server.hpp"
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

namespace dunlin::tooling {

namespace {
/// Like awaited(), for a callback without an error code.
template <class Value, class Start> awaitable<Value> result_of(Start start) {
    return awaited<Value>([start](auto done) { start(std::bind_front(done, boost::system::error_code())); });
}

std::string text_or_throw(tool_reply reply) {
    if (reply.failed) throw refusal(reply.text);
    return std::move(reply.text);
}

/// True for "begin", false for "report".
bool asks_to_begin(request const& r) {
    if (r.words[1] != "begin" && r.words[1] != "report") throw refusal(unknown_question);
    return r.words[1] == "begin";
}

boost::json::array sentences_json(std::vector<std::string> const& sentences) {
    boost::json::array all;
    for (auto const& one : sentences) all.emplace_back(json_name(one));
    return all;
}

/// At most 1,000 bytes. It does not end inside a character of UTF-8.
std::string_view beginning_of(std::string_view text) {
    constexpr std::size_t bytes_max = 1000, character_bytes_max = 4;
    auto size = std::min(text.size(), bytes_max);
    while (size < text.size() && size > bytes_max - character_bytes_max && (text[size] & 0xC0) == 0x80) --size;
    return text.substr(0, size);
}

job_queue queue_of(request const& r) {
    auto& node = r.node();
    return job_queue({node.spaces().at("main"), node.weak_from_this()}, node.weak_from_this(), r.words[1]);
}

void require_shards(node_body& node) {
    if (node.shard_figures().empty()) throw refusal("the program of this node names no sharded space");
}
} // namespace

awaitable<std::string> status(request const& r) {
    return result_of<std::string>([&node = r.node()](auto done) { node.status_with_digests(done); });
}

awaitable<std::string> quick_status(request const& r) {
    if (r.words[1] != "quick") throw refusal(unknown_question);
    co_return r.node().status();
}

awaitable<std::string> schema(request const& r) {
    return result_of<std::string>([&node = r.node()](auto done) { node.schema(done); });
}

awaitable<std::string> begin_backup(request const& r) {
    auto& server = r.server();
    auto const is_linked = [&server, tool = r.from] { return server.is_linked(tool); };
    auto reply = co_await result_of<tool_reply>([&](auto done) { server.backup().begin(is_linked, done); });
    co_return text_or_throw(std::move(reply));
}

awaitable<std::string> read_backup(request const& r) {
    auto& backup = r.server().backup();
    auto reply = co_await result_of<tool_reply>([&](auto done) { backup.read(r.words[1], r.words[2], done); });
    co_return text_or_throw(std::move(reply));
}

awaitable<std::string> purge(request const& r) {
    static constexpr std::chrono::seconds patience{1};
    bool const begins = asks_to_begin(r);
    auto& node = r.node();
    if (node.readiness() == readiness::stopped) throw boost::system::system_error(node_errc::stopped);
    auto const report = co_await awaited<purge_report>(
        [&](auto done) { begins ? node.purge().begin(patience, done) : node.purge().await(patience, done); });
    co_return json_text(boost::json::object{{"round", report.round},
                                            {"waits_for", sentences_json(report.waits_for)},
                                            {"remains", sentences_json(report.remains)}});
}

awaitable<std::string> release(request const& r) {
    auto& node = r.node();
    auto const released = co_await awaited<std::int64_t>([&](auto done) { release_withheld(node, done); });
    co_return json_text(boost::json::object{{"released", released}});
}

awaitable<std::string> repair_status(request const& r) { co_return r.node().repair().status(); }

awaitable<std::string> begin_repair(request const& r) {
    auto const refused = [](std::string const& why) { return refusal(why + "; nothing was changed"); };
    auto& node = r.node();
    auto const& source = r.words[1];
    node_id id;
    if (!read_hex(source, id)) throw refused("'" + printable(source) + "' is not the id of a node");
    if (id == node.id()) throw refused("the source is this node itself: name another node");
    if (!node.has_file()) throw refused("this node has no data file: restart it, and it begins empty");
    if (node.repair().is_under_way()) throw refused("a repair of this node is under way already");
    if (node.readiness() != readiness::ready) throw refused("this node is not ready: see its alarms");
    auto const links = node.links()->links();
    auto const link = std::ranges::find_if(links, [&](auto const& l) { return l.node == id && !l.tool; });
    if (link == links.end()) throw refused("this node is not linked to the source, node " + source);
    if (!node.links()->is_member(id))
        throw refused("the source has no data file, so it cannot keep the changes of this node");
    // The roster has the address at which the source is reached, even if the source listens on all interfaces.
    std::string address;
    for (auto const& p : node.links()->roster())
        if (p.node == id && !p.addresses.empty()) address = p.addresses.front();
    node.repair().begin(id, address);
    co_return node.repair().status();
}

awaitable<std::string> verify(request const& r) {
    auto& node = r.node();
    if (node.readiness() == readiness::removed) throw boost::system::system_error(node_errc::removed);
    return result_of<std::string>([&node, begins = asks_to_begin(r)](auto done) { verify_report(node, begins, done); });
}

awaitable<std::string> remove_member(request const& r) {
    auto& links = *r.node().links();
    auto const outcome = co_await result_of<std::pair<std::string, node_id>>([&](auto done) {
        links.remove(r.words[1], [done](std::string const& problem, node_id const& n) { done(std::pair(problem, n)); });
    });
    if (!outcome.first.empty()) throw refusal(outcome.first);
    co_return json_text(boost::json::object{{"removed", hex_of(outcome.second)}});
}

awaitable<std::string> show_decisions(request const& r) {
    co_return json_text(decisions_json(r.node().decision_figures()));
}

awaitable<std::string> force_decisions(request const& r) {
    if (r.words[1] != "force") throw refusal(unknown_question);
    auto& all = *r.node().decisions();
    co_await awaited([&](auto done) { all.force(done); });
    co_return co_await show_decisions(r);
}

awaitable<std::string> failed_jobs(request const& r) {
    constexpr std::size_t jobs_max = 1000;
    auto const queue = queue_of(r);
    auto const jobs = co_await queue.failed(jobs_max, boost::asio::use_awaitable);
    boost::json::array all;
    for (auto const& job : jobs)
        all.push_back(boost::json::object{{"id", json_name(job.id)},
                                          {"payload", json_name(beginning_of(job.payload))},
                                          {"failures", job.attempt},
                                          {"error", json_name(job.error)}});
    co_return json_text(boost::json::object{{"failed", std::move(all)}});
}

awaitable<std::string> retry_job(request const& r) {
    auto const queue = queue_of(r);
    receipt const made = co_await queue.retry(r.words[2], boost::asio::use_awaitable);
    if (!made) throw refusal("this queue has no job with this id that has failed");
    co_await made.saved(boost::asio::use_awaitable);
    co_return R"({"retried":1})";
}

awaitable<std::string> show_shards(request const& r) {
    require_shards(r.node());
    co_return json_text(shards_json(r.node().shard_figures()));
}

awaitable<std::string> drain(request const& r) {
    require_shards(r.node());
    auto const& keepers = r.node().sharded_spaces().keepers();
    for (auto const& [name, keeper] : keepers) {
        auto const failed = keeper->drain(r.words[1] == "begin");
        if (!failed) continue;
        for (auto const& [other, undone] : keepers) undone->drain(false);
        throw boost::system::system_error(failed);
    }
    return show_shards(r);
}

awaitable<std::string> refound(request const& r) {
    require_shards(r.node());
    auto const& keepers = r.node().sharded_spaces().keepers();
    auto const it = keepers.find(r.words[1]);
    if (it == keepers.end()) throw refusal("there is no such sharded space; `dunlin shards` lists them");
    co_return json_text(boost::json::object{{"shards", it->second->refound()}});
}

} // namespace dunlin::tooling
