// Node network: starts, uses and stops the links of a node. A node without links reads the members from its roster.
#include "../../net/explain.hpp"
#include "../call/while_alive.hpp"
#include "../tool/tool_server.hpp"
#include "environment.hpp"
#include "node_links.hpp"
#include <boost/asio/post.hpp>

namespace dunlin {

/// Counts the members for a node without links. The roster in its file may still list other members, and these members
/// must confirm each move of a bounded counter's rights.
void node_body::count_members() {
    auto roster = spaces_.at("dunlin");
    auto counted = while_alive(weak_from_this(), [this](auto ec, auto const& rows) {
        if (ec || stopped_) return;
        cluster_view view;
        view.is_known = true;
        for (auto& [key, is_member] : rows)
            if (node_id n; read_hex(key, n) && n != id_) (is_member ? view.members : view.others).insert(n);
        view.absent = view.members;
        if (has_file()) view.members.insert(id_);
        cluster_ = view;
        for (auto& [name, s] : spaces_)
            boost::asio::post(s->executor(), [s = s, view] {
                s->gossip().members_are(view.absent.size(), view.others.size());
                s->features().closer.cluster_is(view);
            });
        tell_decisions();
        tell_purge();
    });
    read_all<roster_entry>(
        roster, [](roster_entry const& e) { return bool(e.member); }, counted);
}

void node_body::start_links() {
    if (stopped_) return;
    if (is_unlinked()) {
        for (auto& [name, s] : spaces_) boost::asio::post(s->executor(), [s = s] { s->recovery().nobody_else(); });
        count_members();
        return finish_start({});
    }
    try {
        links_ = std::make_unique<node_links>(*this);
        links_->keep(machine_);
        links_->start();
        tools_ = std::make_shared<tool_server>(*this, links_->network());
        use_detector({}, false);
        watch_key_file();
    } catch (boost::system::system_error const& e) {
        // The port could not be opened. No other setting can be the cause, because those were checked earlier.
        drop_links();
        return finish_start(explained(e.code(), setting_text("listen", options_.listen())));
    }
    finish_start({});
}

cluster_view const* node_body::members() const { return links_ ? &links_->cluster() : cluster_ ? &*cluster_ : nullptr; }

// ---- which cluster this is

/// A node belongs to an ordinary cluster once it has both a roster and data. So new nodes that meet each other first
/// can still join a restored cluster.
std::optional<std::uint64_t> node_body::cluster_id() const {
    auto const roster = spaces_.find("dunlin");
    if (cluster_id_ || roster == spaces_.end()) return cluster_id_;
    auto const has_entries = [](heads const& h) { return h.size() || h.closed().closing(); };
    auto const has_data = [&](auto const& one) {
        auto const& [name, s] = one;
        if (name.starts_with("dunlin")) return false;
        if (s->executor() == executor_) return has_entries(s->known());
        auto const it = figures_.elsewhere.find(name);
        return !began_empty_ || (it != figures_.elsewhere.end() &&
                                 it->second.shown.changes_made + it->second.shown.changes_received > 0);
    };
    auto const decided = decision_figures();
    bool const is_in_use =
        !ended_.closed.empty() || (decided && !decided->voters.empty()) || std::ranges::any_of(spaces_, has_data);
    return is_in_use && has_entries(roster->second->known()) ? std::optional<std::uint64_t>(0) : std::nullopt;
}

/// The id is queued before any entry of that cluster.
void node_body::join_cluster(std::uint64_t id) {
    cluster_id_ = id;
    encoder bytes;
    bytes.u(id);
    if (id && store_) store_->write(meta_write{meta_cluster, bytes.take()});
}

// ---- the key file

void node_body::watch_key_file() {
    if (key_path_.empty()) return;
    if (!key_timer_) key_timer_ = seams_->clock.make_timer(executor_);
    key_timer_->expires_after(std::chrono::seconds(1), [this] {
        read_keys_again();
        watch_key_file();
    });
}

/// A change counts when two looks in a row find the same, because the file may be half written.
void node_body::read_keys_again() {
    constexpr char const* cause = "the key file";
    auto const setting = setting_text("key_file", options_.key_file());
    std::vector<cluster_key> found; // empty: the file cannot be used
    std::string problem;
    try {
        found = cluster_key::read_all(key_path_);
    } catch (boost::system::system_error const& e) {
        problem = explained(e.code(), setting + remark_on(key_path_, e), explained_by_others).message();
    }
    bool const is_new = std::exchange(next_keys_, found) != found;
    looks_at_same_keys_ = is_new ? 1 : looks_at_same_keys_ + 1;
    if (looks_at_same_keys_ != 2) return;
    if (found.empty()) {
        node_alarm a{"the node keeps the cluster keys that it has: " + problem, severity::warning, cause};
        a.kind = alarm_kind::setting;
        return alarm(std::move(a));
    }
    alarm(end_of_alarm(alarm_kind::setting, cause));
    if (found == keys_) return;
    keys_ = std::move(found);
    links_->use_keys(keys_);
    alarm({alarm_kind::event, "the node uses the changed keys of " + setting, severity::note});
}

void node_body::leave_roster(std::function<void()> done) {
    if (links_)
        links_->leave(std::move(done));
    else
        done();
}
void node_body::renew_links(std::chrono::nanoseconds older_than) {
    if (links_) links_->renew(older_than);
}
void node_body::stop_links(std::function<void()> done) {
    tools_.reset();
    if (links_)
        links_->stop(std::move(done));
    else
        done();
}
void node_body::drop_links() {
    tools_.reset();
    links_.reset();
}
void node_body::send(std::string const& space, peer_number to, space_message&& content) {
    if (links_) links_->send(space, to, std::move(content));
}
void node_body::when_idle(std::string const& space, peer_number p) {
    if (links_) links_->when_idle(space, p);
}
void node_body::use_detector(std::string const& space, bool is_needed) {
    is_needed ? void(needs_detector_.insert(space)) : void(needs_detector_.erase(space));
    if (links_) links_->detect_failures(options_.detect_failures() || !needs_detector_.empty());
}
std::string node_body::address() const { return links_ ? links_->address() : std::string(); }

} // namespace dunlin
