// How rights move from the reserve of this node to the pocket of this run. Other members must store such a move before
// it counts. rights.hpp says why.
#include "rights.hpp"

namespace dunlin {

using namespace std::chrono_literals;

/// Witnesses protect a move only as long as the members change slowly. But the holders of a space come and go, and this
/// node may have dropped a copy whose spends only one of them has kept. So a new copy must hear from all of them once.
bool rights::knows_own_past() {
    if (record_.has_met_holders() || !context_.setup.has_own_members) return true;
    if (!has_file_ && table_.id(self_).run == 1) return true; // the first run of a new node
    auto is_here = [this](node_id const& n) { return n == context_.setup.node || contact_.is_linked(n); };
    if (!contact_.reaches_members() || (!has_file_ && !std::ranges::all_of(context_.cluster.others, is_here)))
        return false;
    record_.met_holders();
    return true;
}

/// Begins a move from the reserve. It takes the missing amount, or a quarter of the reserve if that is more.
void rights::begin_move(account& a, std::int64_t own, std::int64_t others) {
    auto& m = a.under_way;
    auto lacking = std::max(own, others);
    if (m.amount || lacking <= 0 || (has_file_ && !witnesses_.are_known())) return;
    auto now = time_.steady_now();
    auto all = reserve(a);
    if (all <= 0 || !knows_own_past()) return;
    if (now < a.retry) {
        if (!std::exchange(a.busy, true)) busy_.push_back({a.of, a.place});
        return wake_at(a.retry);
    }
    record_.uses_pockets();
    move made;
    made.own = own > 0;
    made.then = witnesses_.past();
    turns_.seal();
    made.amount = a.counter->pocket(std::min(all, std::max(lacking, all / 4)));
    a.retry = now + 1ms;
    // One writer may move only a limited total to its pocket. Nothing is moved if this run has reached that limit.
    if (!made.amount) return;
    made.number = turns_.seal();
    require(made.number, "a move of rights said nothing");
    if (has_file_) turns_.hurry_copies(dot(self_, made.number));
    m = std::move(made);
    check_move(a);
}

/// True if the move is on disk here, and at enough witnesses if this node has a file.
bool rights::is_confirmed(move const& m) const {
    if (!log_.is_saved(dot(self_, m.number))) return false;
    return !has_file_ || witnesses_.have_stored(m.number, m.then);
}

/// Confirms the pending move if is_confirmed() is true. Otherwise gives the move up if entries of other runs of this
/// node have arrived since the move began, because those runs may have taken the same rights. begin_move() can then
/// begin a new move.
void rights::check_move(account& a) {
    auto& m = a.under_way;
    if (!m.amount) return;
    if (is_confirmed(m)) {
        a.counter->confirm(m.amount);
        if (m.own) a.level = a.counter->available();
        m = {};
        return;
    }
    if (!witnesses_.is_stale(m.then)) return;
    a.counter->give_up(m.amount);
    turns_.seal();
    m = {};
}

} // namespace dunlin
