#include "voter_poll.hpp"

namespace dunlin::deciding {

using namespace std::chrono_literals;

voter_poll::voter_poll(space_body& space)
    : space_(space), began_ms_(space.context().now_ms()), level_{space.context().setup.node} {
    begin_round();
}

void voter_poll::begin_round() {
    round_ = std::make_shared<heads_poll>(space_.context().setup.chance->next());
    round_began_ = space_.context().now();
}

voter_poll::state voter_poll::look(std::set<node_id> const& voters) {
    auto const has_most = [&](std::set<node_id> const& some) {
        return 2 * std::ranges::count_if(voters, [&](auto const& n) { return some.contains(n); }) > std::ssize(voters);
    };
    if (has_most(level_)) return state::level;
    auto const now = space_.context().now();
    if (now >= round_began_ + 5s) round_->waive_tickets(); // a voter with a damaged row returns none
    auto found = round_->look(space_);
    level_.merge(found.level);
    if (has_most(level_)) return state::level;
    if (now < round_began_ + patience_) return state::waiting;
    found.ahead.insert(level_.begin(), level_.end());
    if (!has_most(found.ahead)) return state::unanswered;
    // A voter may have crashed, and lost the entries that it has named.
    patience_ *= 2;
    begin_round();
    return state::waiting;
}

std::chrono::nanoseconds voter_poll::pause() const {
    return std::clamp<std::chrono::nanoseconds>((space_.context().now() - round_began_) / 4, 5ms, 100ms);
}

} // namespace dunlin::deciding
