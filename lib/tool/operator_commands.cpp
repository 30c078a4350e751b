// Operator commands: the commands about a node and its cluster (commands.hpp).
#include "../../crdt/json/json_text.hpp"
#include "../../net/explain.hpp"
#include "../../net/system/address.hpp"
#include "../archive/node_archive.hpp"
#include "../backup/backup_source.hpp"
#include "../call/awaited.hpp"
#include "../decide/decisions_body.hpp"
#include "../leave/leave.hpp"
#include "../metrics.hpp"
#include "../node/node_status.hpp"
#include "../node/withheld_rights.hpp"
#include "../purge/node_purge.hpp"
#include "../repair/repair.hpp"
#include "tool_server.hpp"
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <charconv>

namespace dunlin::tooling {

namespace {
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
    return job_queue({node.spaces.at("main"), node.weak_from_this()}, node.weak_from_this(), r.words[1]);
}
} // namespace

bool request::asks_to_begin() const {
    if (words[1] != "begin" && words[1] != "report") throw refusal(unknown_question);
    return words[1] == "begin";
}

awaitable<std::string> status(request const& r) { return status_with_digest(r.node()); }

awaitable<std::string> quick_status(request const& r) {
    if (r.words[1] != "quick") throw refusal(unknown_question);
    co_return status_of(r.node());
}

awaitable<std::string> schema(request const& r) { return schema_of(r.node()); }

awaitable<std::string> metrics(request const& r) { co_return metrics_text(stats_of(r.node())); }

awaitable<std::string> lend_file(request const& r) {
    auto& server = r.server();
    if (r.words.size() > 1) return server.loan().check(r.words[1]);
    return server.loan().begin([&server, tool = r.from] { return server.is_linked(tool); });
}

awaitable<std::string> begin_backup(request const& r) {
    auto& server = r.server();
    return server.backup().begin([&server] { return server.node().shard_figures(); },
                                 [&server, tool = r.from] { return server.is_linked(tool); }, r.words[1]);
}

awaitable<std::string> read_backup(request const& r) { return r.server().backup().read(r.words[1], r.words[2]); }

awaitable<std::string> purge(request const& r) {
    if (r.words[1] == "cancel") {
        bool const was_running = co_await r.node().purge.cancel();
        co_return json_text(boost::json::object{{"cancelled", was_running}});
    }
    auto const report = co_await r.node().purge.run(r.asks_to_begin(), std::chrono::seconds(1));
    co_return json_text(boost::json::object{{"round", report.round},
                                            {"cancelled", report.is_cancelled},
                                            {"waits_for", sentences_json(report.waits_for)},
                                            {"remains", sentences_json(report.remains)}});
}

awaitable<std::string> archive(request const& r) {
    auto* const own = r.node().archive;
    if (!own) co_return "null";
    if (r.words[1] == "renew" || r.words[1] == "delete") own->begin_renewal(r.words[1] == "delete");
    auto const renewal = own->renewal();
    boost::json::object answer{{"keep_seconds", r.node().context.settings.archive_keep().count()},
                               {"renewing", !renewal},
                               {"problem", json_name(renewal.value_or(""))}};
    if (r.words[1] == "versions") {
        bool const keeps_them = co_await own->keeps_versions();
        answer["keeps_versions"] = keeps_them;
    }
    if (r.words[1] == "times") {
        auto const earliest = co_await own->earliest_time();
        answer["earliest"] = earliest ? boost::json::value(time_text(*earliest)) : nullptr;
    }
    co_return json_text(answer);
}

awaitable<std::string> find_away(request const& r) {
    std::string ids;
    auto const away = co_await find_away_members(r.node().parts);
    for (auto const& n : away) ids += hex_of(n);
    co_return ids;
}

awaitable<std::string> release(request const& r) {
    auto const released = co_await release_withheld(r.node().parts);
    co_return json_text(boost::json::object{{"released", released}});
}

awaitable<std::string> repair_status(request const& r) { co_return r.node().repair.status(); }

awaitable<std::string> begin_repair(request const& r) {
    auto const why = r.node().repair.begin(r.words[1]);
    if (!why.empty()) throw refusal(why + "; nothing was changed");
    return repair_status(r);
}

awaitable<std::string> remove_member(request const& r) {
    bool const is_forced = r.words.size() > 2;
    if (is_forced && r.words[2] != "force") throw refusal(unknown_question);
    auto const removed = co_await r.node().members.remove(r.words[1], is_forced);
    if (!removed.problem.empty()) throw refusal(removed.problem);
    co_return json_text(boost::json::object{{"removed", hex_of(removed.node)}});
}

awaitable<std::string> leave_status(request const& r) { co_return json_text(r.node().leave.status()); }

awaitable<std::string> begin_leave(request const& r) {
    auto const& text = r.words[1];
    std::uint32_t seconds = 0;
    auto const [end, error] = std::from_chars(text.data(), text.data() + text.size(), seconds);
    if (error != std::errc() || end != text.data() + text.size()) throw refusal(unknown_question);
    r.node().leave.begin(std::chrono::seconds(seconds));
    return leave_status(r);
}

awaitable<std::string> join_cluster(request const& r) {
    node_id other;
    if (!read_hex(r.words[1], other)) throw refusal(unknown_question);
    (void)parse_address(r.words[2]);
    r.node().members.links()->identity.invite(other, r.words[2]);
    co_return "{}";
}

awaitable<std::string> show_decisions(request const& r) {
    co_return json_text(decisions_json(r.node().decisions.figures()));
}

awaitable<std::string> force_decisions(request const& r) {
    if (r.words[1] != "force") throw refusal(unknown_question);
    auto& all = *r.node().decisions.body();
    co_await awaited([&](auto done) { all.force(done); });
    co_return co_await show_decisions(r);
}

awaitable<std::string> trust_files(request const& r) {
    if (r.words[1] != "on" && r.words[1] != "off") throw refusal(unknown_question);
    auto& all = *r.node().decisions.body();
    co_await awaited([&](auto done) { all.trust_files(r.words[1] == "on", done); });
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
    if (!made) throw refusal("this queue has no failed job with this id");
    co_await made.saved(boost::asio::use_awaitable);
    co_return R"({"retried":1})";
}

} // namespace dunlin::tooling
