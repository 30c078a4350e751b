// Common entries: finds the entries that have reached every node that can still write. Texts and lists use them to
// decide which markers can be freed (crdt/sequence/collect.hpp).
//
// The node that proposes a closing names its last entry of each writer (closing.hpp). Another node agrees only if it
// has these entries too. So after closing n, every node has the entries that closing n names. But a node may run from a
// copy of a file that has missed the latest closing (net/gossip/closed_runs.hpp). Therefore this class lags by one
// closing. If the latest closing is number n, it returns these entries:
//
//   stable()    the entries that closing n - 1 names
//   settled()   the entries that closing n - 2 names; all nodes have treated them as stable since closing n - 1
//
// Threads  Used only on the executor of the space.
#pragma once
#include "closing.hpp"

namespace dunlin {

class common_entries {
public:
    explicit common_entries(writers const& table) : table_(table) {}

    /// Brings stable() and settled() up to date after a new closing, or after writers were added to the table.
    void look(closed_runs const& closed, closing_object const& o) {
        if (std::exchange(closing_, closed.closing()) != closed.closing()) {
            looked_at_ = 0;
            stable_ = settled_ = version_vector();
            last_ = call(o, closing_ - 1);
            before_ = call(o, closing_ - 2);
        }
        for (; looked_at_ < table_.size(); ++looked_at_) {
            auto& w = table_.id(looked_at_);
            // A closing does not name the runs that were closed before it. Every node has all entries of such a run, so
            // number_of() counts all of them.
            bool closed_before = closed.is_retired(w);
            stable_.raise(looked_at_, number_of(last_, w, closed_before));
            settled_.raise(looked_at_, number_of(before_, w, closed_before && !number_in(last_.runs, w)));
        }
    }
    version_vector const& stable() const { return stable_; }
    version_vector const& settled() const { return settled_; }

private:
    writers const& table_;
    version_vector stable_, settled_;
    closing_call last_, before_;
    std::uint64_t closing_ = 0;
    std::uint32_t looked_at_ = 0;

    static closing_call call(closing_object const& o, std::uint64_t number) {
        closing_call c;
        auto stored = o.closings.find(std::to_string(number));
        return stored && c.read(stored->value()) ? c : closing_call();
    }
    static std::uint64_t number_of(closing_call const& c, writer_id const& w, bool closed_before) {
        if (c.others.empty()) return 0;
        auto named = std::max(number_in(c.runs, w), number_in(c.others, w));
        return !named && closed_before ? dot::number_max : named;
    }
};

} // namespace dunlin
