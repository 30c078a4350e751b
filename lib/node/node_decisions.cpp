// Node decisions: begins the decisions of a node when they are first needed, and tells them who may vote.
#include "../../net/explain.hpp"
#include "../decide/decisions_body.hpp"
#include "node_links.hpp"

namespace dunlin {

std::shared_ptr<deciding::decisions_body> const& node_body::decisions() {
    thread_check::scope const inside(*threads_);
    if (decisions_) return decisions_;
    auto on_start = while_alive(weak_from_this(), [this](boost::system::error_code failed) {
        if (failed) decisions_->refuse_waiting(failed);
    });
    auto start_node = while_alive(weak_from_this(), [this, on_start] {
        if (!started_) start(on_start);
    });
    auto const main = spaces_.find("main");
    decisions_ = std::make_shared<deciding::decisions_body>(
        main == spaces_.end() ? ended_space("main", executor_) : main->second, start_node);
    if (stopped_) decisions_->refuse(node_errc::stopped);
    // The program may be inside an atomic, where no space can be opened.
    boost::asio::post(executor_, while_alive(weak_from_this(), [this] { tell_decisions(); }));
    return decisions_;
}

/// Every member with a file takes part once any node has begun, because it may have to vote.
void node_body::join_decisions() {
    if (has_file() && !stopped_) decisions();
}

void node_body::tell_decisions() {
    if (!decisions_ || !started_ || stopped_) return;
    if (!links_) return decide_alone();
    deciding::cluster_facts facts;
    auto const& view = links_->cluster();
    auto& e = facts.electorate;
    if (options_.voters()) e.voters = options_.voters();
    e.members = view.members;
    e.disks = view.disks;
    for (auto const& n : view.members)
        if (!view.older_nodes.contains(n) && !view.without_address.contains(n)) e.candidates.insert(n);
    facts.older = view.older_nodes;
    facts.awaits_member = !alone() && view.members.size() == view.members.count(id_);
    e.is_known = view.is_known && view.members.contains(id_) && !facts.awaits_member;
    for (auto const& p : links_->roster())
        facts.names[p.node] = hex_of(p.node).substr(0, 8) + (p.name.empty() ? "" : " '" + printable(p.name) + "'") +
                              (p.addresses.empty() ? "" : " at " + printable(p.addresses.front()));
    decisions_->cluster_is(std::move(facts));
    begin_decisions();
}

/// Operators open the old file of a member in this way. That must not send its e-mails again.
void node_body::decide_alone() {
    if (!cluster_ || decisions_->has_begun()) return;
    auto counted = [this](boost::system::error_code failed, std::map<std::string, bool> const& removed) {
        if (stopped_ || decisions_->has_begun()) return;
        if (failed) return decisions_->refuse(failed);
        if (!removed.empty() || !cluster_->absent.empty())
            return decisions_->refuse(reworded(
                node_errc::no_majority, "the data file belongs to a cluster, and this node neither listens nor "
                                        "joins, so it must not decide alone; set DUNLIN_LISTEN and DUNLIN_JOIN"));
        decisions_->cluster_is({{true, {id_}, {id_}, 1}, {}, {}, false});
        begin_decisions();
    };
    read_all<removed_entry>(
        spaces_.at("dunlin"), [](removed_entry const&) { return true; }, while_alive(weak_from_this(), counted));
}

void node_body::begin_decisions() {
    if (decisions_->has_begun()) return;
    auto const it = spaces_.find(deciding::space_name);
    if (it != spaces_.end()) return decisions_->begin(it->second);
    if (repair_.has_ended_changes()) return decisions_->refuse(node_errc::stopped);
    try {
        decisions_->begin(open_while_running(deciding::space_name, executor_));
    } catch (boost::system::system_error const& e) { decisions_->refuse(e.code()); }
}

void node_body::stop_decisions(next then) { decisions_ ? decisions_->stop(std::move(then)) : then(); }

void node_body::drop_decisions() {
    if (decisions_) decisions_->drop();
}

std::optional<decision_stats> node_body::decision_figures() const {
    if (!decisions_) return std::nullopt;
    auto figures = decisions_->stats();
    // Another space may have found the file outdated. The restart then begins empty, so nobody may rely on this disk.
    figures.is_ready = figures.is_ready && readiness() != readiness::needs_restart;
    return figures;
}

std::uint64_t node_body::next_job_stamp() {
    constexpr int counter_bits = 16;
    return last_job_stamp_ =
               std::max(last_job_stamp_ + 1, std::uint64_t(seams_->clock.wall_now().count()) << counter_bits);
}

} // namespace dunlin
