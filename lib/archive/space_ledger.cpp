#include "space_ledger.hpp"

namespace dunlin::archiving {

/// While the archive fails, the last debt takes in the later ones.
void space_ledger::note_change(std::uint64_t ticket, instant now) {
    constexpr std::size_t debts_max = 32;
    if (!debts_.empty() && (!debts_.back().until || debts_.size() == debts_max)) return debts_.back().until.reset();
    debts_.push_back({ticket, now});
}

void space_ledger::saw(extent has) {
    held_ = std::move(has);
    was_seen_ = true;
    if (!debts_.empty() && !debts_.back().until) debts_.back().until = held_;
    settle();
}

void space_ledger::note_archived(extent const& more) {
    archived_.join(more);
    settle();
}

void space_ledger::settle() {
    archived_.follow(held_.closed);
    std::erase_if(taken_.numbers, [this](auto const& one) { return archived_.has(one.first, one.second); });
    while (!debts_.empty() && debts_.front().until && archived_.covers(*debts_.front().until)) debts_.pop_front();
}

extent space_ledger::archived_or_taken() const {
    auto all = archived_;
    all.join(taken_);
    return all;
}

extent space_ledger::owed_since(instant time) const {
    for (auto it = debts_.rbegin(); it != debts_.rend(); ++it)
        if (it->since <= time && it->until) return *it->until;
    return {};
}

} // namespace dunlin::archiving
