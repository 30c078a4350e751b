#include "space_runs.hpp"
#include "../../../net/explain.hpp"
#include "../../../net/system/rare_path.hpp"

namespace dunlin {

/// True if this node has entries of runs that `then` closes, which the other nodes do not have. That is a conflict with
/// them, unless a peer's state is going to replace the rows of this space anyway.
bool space_runs::has_more_than(closed_runs const& then) const {
    if (context_.state.progress.rows_mislead() || context_.setup.is_being_restored) return false;
    auto& known = log_.known();
    for (std::uint32_t s = 0; s < known.size(); ++s) {
        // A closing also closes the lower runs of a node that it does not list. Nobody else has entries of these.
        auto& w = context_.table.id(s);
        if (then.contains(w) && !then.is_retired(w) && known[s].number > number_in(then.latest(), w)) return true;
    }
    return false;
}

void space_runs::close(closed_runs const& then) {
    auto& known = log_.known();
    if (then.closing() <= known.closed().closing()) return;
    bool const has_more = has_more_than(then), has_own_entries = known[context_.self].number;
    log_.adopt(then);
    if (has_more || known.is_closed(context_.self)) own_run_is_closed(then, has_more || has_own_entries);
    gossip_.announce_closing();
    context_.observer().runs_closed();
}

bool space_runs::shut_out_if_ended_by(closed_runs const& then) {
    auto& known = log_.known();
    if (then.closing() <= known.closed().closing()) return false;
    bool const has_more = has_more_than(then);
    if (!has_more && !then.contains(context_.writer())) return false;
    own_run_is_closed(then, has_more || known[context_.self].number);
    return true;
}

void space_runs::own_run_is_closed(closed_runs const& by, bool has_entries) {
    auto& setup = context_.setup;
    if (setup.run_has_ended) setup.run_has_ended(by.latest_run(setup.node), has_entries);
    if (has_entries && setup.store) return outdated();
    if (context_.state.is(run_stage::shut_out)) return;
    context_.needs_restart({alarm_kind::membership,
                            "the cluster considers this process dead, in space " + setup.name + "; restart this node"});
    shut_out(explained(node_errc::outdated, "space " + setup.name));
}

void space_runs::outdated() {
    if (context_.state.is(run_stage::shut_out)) return;
    auto& setup = context_.setup;
    auto why = explained(node_errc::outdated, "space " + setup.name);
    rare_path<"closing: a file is outdated">();
    context_.needs_restart({alarm_kind::membership, why.message()});
    auto last_run = std::max(context_.writer().run, log_.known().closed().latest_run(setup.node));
    if (setup.run_has_ended) setup.run_has_ended(last_run, true);
    shut_out(why);
}

void space_runs::shut_out(boost::system::error_code why) {
    auto has_ended = [this] { return context_.is_stopped() || context_.state.is(run_stage::shut_out); };
    if (has_ended()) return;
    turns_.try_seal();
    if (has_ended()) return; // the turn has applied a closing
    context_.shut_out(why);
    gossip_.stop();
    context_.observer().shut_out();
}

} // namespace dunlin
