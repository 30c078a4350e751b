// Node network: starts, uses and stops the links of a node. A node without links reads the members from its roster.
#include "../../net/explain.hpp"
#include "../call/while_alive.hpp"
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
        use_detector({}, false);
    } catch (boost::system::system_error const& e) {
        // The port could not be opened. No other setting can be the cause, because those were checked earlier.
        links_.reset();
        return finish_start(explained(e.code(), setting_text("listen", options_.listen())));
    }
    finish_start({});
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
    if (links_)
        links_->stop(std::move(done));
    else
        done();
}
void node_body::drop_links() { links_.reset(); }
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
