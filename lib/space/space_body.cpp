// How a space is constructed, linked to peers, and stopped.
#include "space_body.hpp"
#include "../../net/explain.hpp"
#include "../../net/system/rare_path.hpp"
#include "../schema/schema.hpp"
#include "space_texts.hpp"
#include <boost/asio/post.hpp>

namespace dunlin {

space_body::space_body(space_setup setup)
    : setup_(std::move(setup)), store_(setup_.store), heads_(table_), forks_(forks()),
      figures_(*setup_.clock, setup_.executor,
               setup_.on_figures ? std::function<void()>([this] { setup_.on_figures(figures()); }) : nullptr),
      schema_(types_, table_,
              [this](auto& text) {
                  setup_.alarm({alarm_kind::setting, text});
              }),
      ephemerals_(types_, *setup_.clock, *this, setup_.memory_bytes / 8),
      gossip_(setup_, contact_, figures_,
              {[this] { return look_around(); }, [this] { copies_changed(); }, [this] { waits_.synced(); }}),
      rereader_(*this,
                [this](auto from, auto then) { store_->read_rows(from, 1 << 20, answers_.to(std::move(then))); }),
      rights_(*this, contact_, *setup_.clock, setup_.executor, heads_, removed_, *setup_.threads),
      expiry_sweeper_(*this, contact_, *setup_.clock, setup_.executor, table_, setup_.thresholds),
      leases_(*this, *setup_.clock, setup_.executor, table_),
      indexes_(*this, *setup_.clock, setup_.executor, *setup_.threads, setup_.memory_bytes / 2) {
    codec_.set_settled(common_);
    auto& type = type_of(struct_of<schema_object>(), true);
    type_of(struct_of<runs_object>(), true);
    type_of(struct_of<closing_object>(), true);
    type.described = true;
    for (auto& l : schema_lines(struct_of<schema_object>())) types_.add_line(l);
}

void space_body::own(writer_id const& w) {
    // If the space was created before the node started, the id of the node was unknown until now.
    setup_.node = w.node;
    self_ = table_.intern(w);
    codec_.own(self_);
    entries_.own(self_);
    rights_.own(self_);
    expiry_sweeper_.own(self_);
    leases_.own(self_);
    schema_.own(w.node);
    ephemerals_.own(w);
    intake_.own(self_);
    checks_.own(self_);
    stamps_.own(self_);
    waits_.own(self_);
    tombstones_.poll().own(w);
    gossip_.own(*this, w);
    contact_.own(*gossip_);
    if (setup_.alone) gossip_->set_synced();
    if (store_) return;
    schema_.take(*local(*types_.find(space_schema::type_name), space_schema::key));
    leases_.start(*local(*types_.find(leases::type_name), leases::key));
    closings_found(*local(*types_.find(run_closer::type_name), run_closer::key));
}

space_body::~space_body() { objects_.forget_all(); }

void space_body::stop() {
    if (stopped_) return;
    rights_.stop();
    pockets_.stop();
    expiry_sweeper_.stop();
    leases_.stop();
    if (!turn_.is_atomic()) seal();
    stopped_ = true;
    gossip_.stop();
    figures_.stop();
    tombstones_.stop();
    rows_.moved();
    waits_.fail_all(node_errc::stopped);
    indexes_.stop();
    for (auto& h : objects_.end_loads())
        boost::asio::post(setup_.executor, [h = std::move(h)]() mutable { std::move(h)(node_errc::stopped, nullptr); });
    auto joining = std::move(after_joining_);
    after_joining_.clear();
    for (auto& w : joining) w(); // each waiting call sees that the space has stopped
    for (auto& done : lister_.stop())
        boost::asio::post(setup_.executor, [done] { done(node_errc::stopped, {}, -1, true); });
    for (auto o : objects_.all())
        if (o->watches) o->watches->stop();
    for (auto& [name, t] : types_)
        if (t->watches) t->watches->stop();
    on_entry = nullptr;
}

/// Returns the error with which new waits fail, or no error if waiting is still possible.
boost::system::error_code space_body::ended() const {
    // A real node refuses to work in a forked child. A simulated node, whose setup_.keep is null, may go on.
    if (setup_.keep && is_forked()) return node_errc::forked;
    return stopped_ ? make_error_code(node_errc::stopped) : shut_out_;
}

void space_body::end_changes() {
    if (stopped_ || changes_ended_) return;
    if (self_ != writers::none) {
        leave();
        put_all_back();
        seal();
    }
    checkpoint_at_stop();
    changes_ended_ = true;
    waits_.fail_room(node_errc::stopped);
}

bool space_body::has_sent_all() {
    if (stopped_ || !gossip_) return true;
    bool all = gossip_->has_sent_all(gossip_.out());
    gossip_.act();
    return all && ephemerals_.table().has_sent_all();
}

handover space_body::hand_over(node_id const& to, bool is_last) {
    thread_check::scope inside(threads());
    // A busy or overloaded space could not return the rights in its pockets.
    if (!gossip_ || is_busy() || (!changes_ended_ && overloaded())) return {handover::stage::not_ready};
    is_last ? end_changes() : void(seal());
    auto left = gossip_->hand_over(to, is_last, now(), gossip_.out());
    gossip_.act();
    return left;
}

// ---- gossip

/// Periodic work, done at least ten times a second while there are links. Returns false if the replication must wait.
bool space_body::look_around() {
    if (loaded_) pockets_.look();
    closer_.look();
    tombstones_.look();
    comparisons_.look();
    look_whether_awake();
    if (now() >= ephemerals_due_) {
        ephemerals_due_ = now() + std::chrono::seconds(1);
        ephemerals_.tick();
    }
    return !rebuilding();
}

/// Called when peers may have saved more entries to their disks.
void space_body::copies_changed() {
    waits_.check_copies();
    rights_.look_again();
}

void space_body::peer_up(peer_number p, node_id const& node, bool counted) {
    contact_.link_opened();
    expiry_sweeper_.contact_changed();
    if (!stopped_ && gossip_) {
        gossip_->peer_up(p, node, counted, now(), gossip_.out());
        gossip_.act();
    }
    ephemerals_.peer_up(p, node);
    tombstones_.poll().peer_up(p, node);
    comparisons_.peer_up(p, node);
}
void space_body::peer_down(peer_number p) {
    contact_.link_closed(p);
    expiry_sweeper_.contact_changed();
    if (!stopped_ && gossip_) {
        gossip_->peer_down(p, now(), gossip_.out());
        gossip_.act();
    }
    ephemerals_.peer_down(p);
    tombstones_.poll().peer_down(p);
    comparisons_.peer_down(p);
}
void space_body::congested(peer_number p, bool is) {
    if (!stopped_ && gossip_) {
        gossip_->congested(p, is, now(), gossip_.out());
        gossip_.act();
    }
}
void space_body::count(node_id const& node, bool counted) {
    if (!stopped_ && gossip_) {
        gossip_->count(node, counted, gossip_.out());
        gossip_.act();
    }
}
void space_body::receive(peer_number from, space_message&& content) {
    thread_check::scope inside(threads());
    if (auto w = std::get_if<word::ephemerals>(&content)) {
        if (!stopped_) ephemerals_.receive(from, *w);
        return notify_watches();
    }
    if (!stopped_ && comparisons_.receive(from, content)) return;
    // No entry is applied while a state is being joined. Messages are ignored then, and gossip fetches their entries
    // later. The exception is `closed`: a peer of release 0.2 does not repeat it, and the link is useless without it.
    if (stopped_ || shut_out_ || !gossip_) return;
    if (rebuilding() && !std::holds_alternative<word::closed>(content)) return;
    rare_path<"closing: a peer names its closings during a join">(rebuilding());
    if (auto w = std::get_if<word::progress>(&content)) return tombstones_.receive(from, *w);
    // All spaces of the file share one log, so another space may have caused old rows to be cut. Tell log_ of that.
    if (store_) log_.rows_were_cut(store_->first_row());
    gossip_->receive(from, std::move(content), now(), gossip_.out());
    was_full_ = was_full_ || full();
    gossip_.act();
}

} // namespace dunlin
