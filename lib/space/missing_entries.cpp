#include "missing_entries.hpp"
#include "../../net/explain.hpp"
#include "heads_poll.hpp"

namespace dunlin {

void missing_entries::expect(writer_id const& w, std::uint64_t number) {
    if (!given_up_.empty()) forget_arrived(given_up_);
    if (space_.stopped() || space_.known().covers(w, number) || given_up_.contains(w)) return;
    auto& last = expected_[w];
    last = std::max(last, number);
}

/// A poll that has begun may have its answers already, so it is not used for a later gap.
void missing_entries::ask(node_id const& worker) {
    if (space_.stopped()) return;
    if (!gap_ || gap_->poll) gap_ = std::make_shared<gap>(gap{gap_ ? gap_->workers : decltype(gap::workers)(), {}, {}});
    gap_->workers.insert(worker);
    gap_->since = space_.context().now();
}

void missing_entries::forget_arrived(last_entries& all) const {
    std::erase_if(all, [this](auto const& one) { return space_.known().covers(one.first, one.second); });
}

/// On a full disk, entries may be held back or refused for any time, and reads must go on.
bool missing_entries::may_arrive() const {
    bool const is_disk_full = space_.file().exists() && space_.file()->state() == store_state::disk_full;
    return !space_.context().ended() && !is_disk_full;
}

bool missing_entries::are_still_any() {
    forget_arrived(expected_);
    return (gap_ || !expected_.empty()) && may_arrive();
}

bool missing_entries::is_closed(gap& g) {
    auto const& context = space_.context();
    if (!g.poll) g.poll = std::make_shared<heads_poll>(context.setup.chance->next());
    bool const is_new = context.now() < g.since + std::chrono::seconds(1); // its link may be about to open
    if (g.workers.empty()) return true;
    auto const found = g.poll->look(space_);
    std::erase_if(g.workers, [&](node_id const& n) {
        bool const is_linked = found.ahead.contains(n) || found.silent.contains(n);
        return found.level.contains(n) || (!is_linked && !(is_new && context.cluster.members.contains(n)));
    });
    return g.workers.empty();
}

bool missing_entries::is_late(wait& w) {
    constexpr std::chrono::seconds patience{3}, longest{600}; // a large state takes minutes
    auto const& context = space_.context();
    auto const pulled = space_.gossip().has_machine() ? space_.machine().pulled_bytes() : 0;
    bool const has_moved = std::exchange(w.pulled, pulled) != pulled;
    if (has_moved || context.state.is(rows_stage::joining)) w.moved = context.now();
    return context.now() >= std::min<instant>(w.moved + patience, w.began + longest);
}

/// Nothing while the wait goes on.
std::optional<boost::system::error_code> missing_entries::outcome_of(wait& w) {
    forget_arrived(w.expected);
    bool const has_expired = is_late(w);
    bool const has_all = (!w.unknown || is_closed(*w.unknown)) && w.expected.empty();
    if (w.unknown == gap_ && gap_ && (has_expired || gap_->workers.empty())) gap_.reset();
    if (has_all || !may_arrive()) return error_code();
    if (!has_expired) return std::nullopt;
    for (auto const& [writer, number] : w.expected) {
        expected_.erase(writer);
        given_up_.emplace(writer, number);
    }
    return reworded(node_errc::timed_out, "the last changes of another worker in the space '" +
                                              printable(space_.name()) +
                                              "' have not arrived, so that worker may hang; try again");
}

void missing_entries::await(std::function<void(error_code)> then) {
    if (!are_any()) return then({});
    auto const now = space_.context().now();
    wait w{expected_, gap_, now, now, 0, std::move(then)};
    if (auto const ec = outcome_of(w)) return w.then(*ec);
    waits_.push_back(std::move(w));
    if (waits_.size() == 1) look();
}

/// These waits are rare and short, so a timer is simpler than following each event that may end one.
void missing_entries::look() {
    auto& context = space_.context();
    if (!timer_) timer_ = context.make_timer();
    timer_->expires_after(std::chrono::milliseconds(1), [this, &context] {
        if (context.setup.after_push) context.setup.after_push(); // reads the rings again
        std::erase_if(waits_, [&](wait& w) {
            auto const ec = outcome_of(w);
            if (ec) boost::asio::post(context.setup.executor, [then = w.then, ec = owned_error(*ec)] { then(ec); });
            return ec.has_value();
        });
        if (!waits_.empty()) look();
    });
}

void missing_entries::stop() {
    auto const& context = space_.context();
    timer_.reset();
    for (auto& w : std::exchange(waits_, {}))
        boost::asio::post(context.setup.executor, [then = std::move(w.then), ec = context.stop_reason] { then(ec); });
}

} // namespace dunlin
