// The space's part in closing runs that have ended. This file implements the calls that run_closer.hpp makes to the
// space, and handles the case that the other nodes have closed our own run.
#include "../../net/explain.hpp"
#include "../../net/system/rare_path.hpp"
#include "space_body.hpp"

namespace dunlin {

void space_body::changes_sequence() const {
    auto& older = closer_.cluster().older;
    if (!older.empty()) throw boost::system::system_error(explained(node_errc::older_member, older));
}

closing_view space_body::view_of_closing(cluster_view const& cluster, bool is_new) const {
    auto all = gossip_->linked();
    std::set<node_id> linked(all.begin(), all.end());
    linked.erase(table_.id(self_).node);
    return {heads_,
            store_ ? &durable_ : nullptr,
            table_.id(self_),
            linked,
            cluster,
            setup_.clock->wall_now(),
            is_new,
            synced() && gossip_->is_level(),
            [this](auto& w, auto n) { return gossip_->is_claimed_above(w, n); },
            types_.has_markers()};
}

bool space_body::may_close_runs() const {
    return (!store_ || loaded_) && !is_busy() && !overloaded() && !store_error_ && !rows_mislead() &&
           !is_unknown(*closer_.get()) && !is_unknown(*schema_.get());
}

void space_body::end_turn_on_disk() {
    hold_entry_ = store_;
    seal();
    hold_entry_ = false;
}

std::uint64_t space_body::most_of(writer_id const& w) const {
    if (auto last = closer_.last_of(w)) return *last;
    return removed_.empty() ? dot::number_max : removed_.most_of(w);
}

/// Adopts a newer set of closed runs. It comes from a closing that this node has applied, or from a peer's state.
void space_body::close_runs(closed_runs const& then) {
    if (then.closing() <= heads_.closed().closing()) return;
    bool has_more = std::any_of(then.latest().begin(), then.latest().end(),
                                [&](auto& x) { return heads_.of(x.writer).number > x.number; });
    bool const has_spoken = heads_[self_].number;
    heads_.adopt(then);
    unnamed_.remove_if([&](auto slot) { return heads_.is_closed(slot); });
    // `has_more`: this space has more entries of a closed run than the closing lists. That is a conflict with the other
    // nodes, unless a peer's state is going to replace the rows of this space anyway.
    has_more = has_more && !rows_mislead();
    if (has_more || heads_.is_closed(self_)) run_has_ended(has_more || has_spoken);
    gossip_->closed(gossip_.out());
    waits_.check_entries();
    if (loaded_) pockets_.look();
}

void space_body::runs_are_closed() {
    if (store_ && loaded_) row_.save();
}

void space_body::later_run_found(std::uint32_t run) {
    if (setup_.run_has_ended) setup_.run_has_ended(run, false);
    table_.each_run(setup_.node, [&](std::uint32_t slot) {
        if (slot != self_ && heads_[self_].dependencies[slot] < heads_[slot].number) unnamed_.add(slot);
    });
}

void space_body::run_holds_up_closing() {
    if (std::exchange(holds_up_closing_, true)) return;
    needs_restart({alarm_kind::membership,
                   "an earlier run of this node has a higher number, so a node of release 0.2 cannot close runs "
                   "in space " +
                       setup_.name + ": restart this node"});
}

/// Raises an alarm about a state that only a restart of the node can end.
void space_body::needs_restart(node_alarm why) {
    why.severity = severity::error;
    setup_.alarm(why);
    if (setup_.needs_restart) setup_.needs_restart();
}

/// Called if this copy of the space conflicts with the runs that the other nodes have closed. The space then refuses
/// all further changes. If its file has lost entries, it waits for the state of a peer instead.
void space_body::outdated() {
    if (shut_out_ || rows_mislead()) return;
    auto why = explained(node_errc::outdated, "space " + setup_.name);
    rare_path<"closing: a file is outdated">();
    needs_restart({alarm_kind::membership, why.message()});
    auto& self = table_.id(self_);
    if (setup_.run_has_ended) setup_.run_has_ended(std::max(self.run, heads_.closed().latest_run(self.node)), true);
    shut_out(why);
}

/// Called if the other nodes have closed this run while it was still running. Either its run number is too small,
/// because the clock was behind, or the node was away for too long. The node must restart, which makes a new writer.
/// `has_spoken` is true if this node has entries that the closing left out. No other node will accept them, so the file
/// cannot be used any more.
void space_body::run_has_ended(bool has_spoken) {
    if (setup_.run_has_ended) setup_.run_has_ended(heads_.closed().latest_run(table_.id(self_).node), has_spoken);
    if (has_spoken && store_) return outdated();
    if (shut_out_) return;
    needs_restart({alarm_kind::membership, "the others have taken this run of the node for over, in space " +
                                               setup_.name + ": restart this node"});
    shut_out(explained(node_errc::outdated, "space " + setup_.name));
}

} // namespace dunlin
