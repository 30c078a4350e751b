// Common entries: finds the entries whose markers a node of release 0.2 may have freed (crdt/sequence/freed.hpp).
//
// If such a node proposes a closing, it names its last entry of each writer (closing_call::others). Another node agrees
// only if it has these entries too. If the latest closing is number n, release 0.2 takes these entries as common:
//
//   stable    the entries that closing n - 1 names
//   settled   the entries that closing n - 2 names
//
// Later releases name no entries, and keep the closings that do. This class goes back to those closings. So its result
// stops changing when release 0.2 stops proposing, and a cluster that never had that release has no common entries.
//
// Threads  Used only on the executor of the space.
#pragma once
#include "closing.hpp"

namespace dunlin {

class common_entries final : public settled_entries {
public:
    /// `closings` returns null while the space has not read its closing_object.
    common_entries(writers const& table, closed_runs const& closed, std::function<closing_object const*()> closings)
        : table_(table), closed_(closed), closings_(std::move(closings)) {}

    /// An entry that is not stable was made after its author had agreed to the closing that names the settled entries.
    version_vector const* before(dot at) override {
        if (closing_ != closed_.closing()) read_closings();
        if (before_.others.empty()) return nullptr;
        for (; looked_at_ < table_.size(); ++looked_at_) {
            stable_.raise(looked_at_, number_of(last_, table_.id(looked_at_)));
            settled_.raise(looked_at_, number_of(before_, table_.id(looked_at_)));
        }
        return stable_.covers(at) ? nullptr : &settled_;
    }

private:
    writers const& table_;
    closed_runs const& closed_;
    std::function<closing_object const*()> closings_;
    version_vector stable_, settled_;
    closing_call last_, before_; // the closings that name the stable and the settled entries
    std::uint64_t closing_ = 0;
    std::uint32_t looked_at_ = 0;

    void read_closings() {
        auto o = closings_();
        if (!o || !o->closings.find(std::to_string(closed_.closing()))) return; // a peer's state will bring it
        closing_ = closed_.closing();
        looked_at_ = 0;
        stable_ = settled_ = version_vector();
        last_ = before_ = closing_call();
        for (auto [number, stored] : o->closings) {
            closing_call c;
            if (!c.read(stored.value()) || c.others.empty()) continue;
            if (c.closing + 1 <= closing_ && c.closing > last_.closing) last_ = c;
            if (c.closing + 2 <= closing_ && c.closing > before_.closing) before_ = c;
        }
    }
    /// A closing does not name the runs that were closed before it. Every node has all entries of such a run. The
    /// number of a run is the second in which it began.
    std::uint64_t number_of(closing_call const& c, writer_id const& w) const {
        if (auto named = std::max(number_in(c.runs, w), number_in(c.others, w))) return named;
        return closed_.is_retired(w) && std::chrono::seconds(w.run) < c.at ? dot::number_max : 0;
    }
};

} // namespace dunlin
