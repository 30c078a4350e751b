// Space ledger: what a node knows about one space and the archive. It only computes.
//
// Each change of the space leaves a debt, which is paid when the archive has all that the space had then. It does not
// matter who has uploaded it. A ticket is a number that rises with time, so a caller can wait for the debts so far.
#pragma once
#include "extent.hpp"
#include <deque>
#include <optional>

namespace dunlin::archiving {

class space_ledger {
public:
    using instant = std::chrono::nanoseconds;

    /// The space has something new. The next call of saw() tells what.
    void note_change(std::uint64_t ticket, instant now);
    void saw(extent has);
    /// These entries are on their way.
    void note_taken(writer_id const& w, std::uint64_t last) { taken_.raise(w, last); }
    void note_archived(extent const& more);
    /// For another generation.
    void forget_archived() { archived_ = taken_ = {}; }
    /// For a space that this node no longer has.
    void forgive() { debts_.clear(); }

    bool was_seen() const { return was_seen_; }
    extent const& held() const { return held_; }
    extent const& archived() const { return archived_; }
    /// All that need not be uploaded again.
    extent archived_or_taken() const;
    bool has_debts(std::uint64_t up_to_ticket = UINT64_MAX) const {
        return !debts_.empty() && debts_.front().ticket <= up_to_ticket;
    }
    std::optional<instant> oldest_debt() const {
        return has_debts() ? std::optional(debts_.front().since) : std::nullopt;
    }
    /// What the space had at that time, if some of it is still owed.
    extent owed_since(instant time) const;

private:
    struct debt {
        std::uint64_t ticket;
        instant since;
        std::optional<extent> until{};
    };
    extent held_, archived_, taken_;
    std::deque<debt> debts_;
    bool was_seen_ = false;

    void settle();
};

} // namespace dunlin::archiving
