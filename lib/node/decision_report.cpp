#include "decision_report.hpp"
#include "../../crdt/json/json_text.hpp"
#include "../decide/decisions_body.hpp"
#include <boost/asio/bind_executor.hpp>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

namespace dunlin {

namespace {
using tool_replier = std::function<void(tool_reply)>;

/// At most 1,000 bytes. It does not end inside a character of UTF-8.
std::string_view beginning_of(std::string_view text) {
    constexpr std::size_t bytes_max = 1000, character_bytes_max = 4;
    auto size = std::min(text.size(), bytes_max);
    while (size < text.size() && size > bytes_max - character_bytes_max && (text[size] & 0xC0) == 0x80) --size;
    return text.substr(0, size);
}

void list_failed_jobs(job_queue const& queue, any_io_executor const& on, tool_replier const& reply) {
    constexpr std::size_t jobs_max = 1000;
    auto listed = [reply](boost::system::error_code ec, std::vector<queued_job> const& jobs) {
        boost::json::array all;
        for (auto const& job : jobs)
            all.push_back(boost::json::object{{"id", json_name(job.id)},
                                              {"payload", json_name(beginning_of(job.payload))},
                                              {"failures", job.attempt},
                                              {"error", json_name(job.error)}});
        reply({ec.failed(), ec ? ec.message() : json_text(boost::json::object{{"failed", std::move(all)}})});
    };
    queue.failed(jobs_max, boost::asio::bind_executor(on, listed));
}

void retry_job(job_queue const& queue, std::string const& id, any_io_executor const& on, tool_replier const& reply) {
    auto saved_it = [reply](boost::system::error_code ec) {
        reply({ec.failed(), ec ? ec.message() : R"({"retried":1})"});
    };
    auto changed = [=](boost::system::error_code ec, receipt const& r) {
        if (ec || !r) return reply({true, ec ? ec.message() : "this queue has no job with this id that has failed"});
        r.saved(boost::asio::bind_executor(on, saved_it));
    };
    queue.retry(id, boost::asio::bind_executor(on, changed));
}
} // namespace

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

bool answer_about_decisions(node_body& node, std::vector<std::string> const& words, tool_replier const& reply) {
    auto const is = [&](char const* first, std::size_t size) { return words.size() == size && words.front() == first; };
    auto show = while_alive(node.weak_from_this(), [&node, reply](boost::system::error_code ec) {
        reply({ec.failed(), ec ? ec.message() : json_text(decisions_json(node.decision_figures()))});
    });
    auto const queue = [&] {
        return job_queue({node.spaces().at("main"), node.weak_from_this()}, node.weak_from_this(), words[1]);
    };
    try {
        if (is("decisions", 1))
            show(boost::system::error_code());
        else if (is("decisions", 2) && words[1] == "force")
            node.decisions()->force(std::move(show));
        else if (is("jobs", 2))
            list_failed_jobs(queue(), node.executor(), reply);
        else if (is("jobs", 3))
            retry_job(queue(), words[2], node.executor(), reply);
        else
            return false;
    } catch (boost::system::system_error const& e) { reply({true, e.code().message()}); }
    return true;
}

} // namespace dunlin
