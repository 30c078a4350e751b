#include "space_runs.hpp"
#include "../../../net/explain.hpp"
#include "../../../net/system/rare_path.hpp"

namespace dunlin {

void space_runs::close(closed_runs const& then) {
    auto& known = log_.known();
    if (then.closing() <= known.closed().closing()) return;
    // More entries of a closed run than the closing lists are a conflict with the other nodes, unless a peer's state is
    // going to replace the rows of this space anyway.
    bool const has_more = !context_.state.progress.rows_mislead() &&
                          std::any_of(then.latest().begin(), then.latest().end(),
                                      [&](auto& x) { return known.of(x.writer).number > x.number; });
    bool const has_own_entries = known[context_.self].number;
    log_.adopt(then);
    if (has_more || known.is_closed(context_.self)) own_run_is_closed(has_more || has_own_entries);
    gossip_.announce_closing();
    context_.observer().runs_closed();
}

void space_runs::own_run_is_closed(bool has_entries) {
    auto& setup = context_.setup;
    if (setup.run_has_ended) setup.run_has_ended(log_.known().closed().latest_run(setup.node), has_entries);
    if (has_entries && setup.store) return outdated();
    if (context_.state.is(run_stage::shut_out)) return;
    context_.needs_restart({alarm_kind::membership, "the others have taken this run of the node for over, in space " +
                                                        setup.name + ": restart this node"});
    shut_out(explained(node_errc::outdated, "space " + setup.name));
}

void space_runs::outdated() {
    if (context_.state.is(run_stage::shut_out) || context_.state.progress.rows_mislead()) return;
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
