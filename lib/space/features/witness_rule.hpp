// Witness rule: how many other members must witness an entry, so that no two runs of this node take the same rights
// from its reserve.
//
// A witness has the entry on disk, and had then no entry of another run of this node that the entry had not seen. If
// entries of two runs share a witness, one of them has seen the other. So the rule makes sure that they share one:
//
//   1. An entry needs most of the other members, that is, more than half.
//   2. A run that has had one such entry, its greeting, is confirmed. Its later entries need only half of them, which
//      is a majority together with this node. Any half shares a member with the greeting of any later run.
//   3. A run is not confirmed any more when it sees a new entry of another run of its node.
//   4. A half of the old members may share nobody with most of the new ones. So a greeting stores the list of the
//      members, and an entry of a run that is not confirmed needs most of each stored list too.
//
// With options::trust_clean_stop, half is enough from the start, until point 3 applies. That is safe only if the file
// is no old copy.
//
// Bounds  A run greets only if it has 2, 4 or 6 other members. With an odd number, half is most. With more, one
//         witness less is not worth an entry from each node at each change of the members.
// Model   tests/lib/witness_rule_test.cpp, which also shows that each of the four points is needed.
#pragma once
#include "../../../crdt/causal/writer.hpp"
#include <algorithm>
#include <optional>
#include <vector>

namespace dunlin {

using node_list = std::vector<node_id>; // sorted

/// What a run knew of the other runs of its node when it wrote an entry.
struct own_past {
    /// For each other run that has entries: its slot, and the number of its last entry.
    std::vector<std::pair<std::uint32_t, std::uint64_t>> seen;
    std::vector<node_list> lists; // stored by greetings
};

class witness_rule {
public:
    static constexpr std::size_t members_max = 6;

    /// The list that a greeting stores. It is empty if the greeting only serves to end older lists.
    static node_list list_for(node_list const& members) {
        return members.size() % 2 == 0 && members.size() <= members_max ? members : node_list();
    }
    bool needs_greeting(own_past const& now, node_list const& members) const {
        auto const list = list_for(members);
        if (list.empty()) return !members.empty() && !now.lists.empty();
        return !is_confirmed(now) || confirmed_->list != list;
    }
    /// A greeting has had enough witnesses. All other lists that it has seen may be erased now.
    void confirm(own_past const& then, node_list list) { confirmed_.emplace(greeting{then.seen, std::move(list)}); }
    /// No other run of this node has entries beyond these.
    void trust(decltype(own_past::seen) seen) { trusted_ = std::move(seen); }

    /// `members` are the other members now. `has_left(node)` is true if a node of a list can never witness again.
    template <class F>
    bool are_enough(node_list const& witnesses, own_past const& then, node_list const& members, F has_left) const {
        auto has = [&](node_list const& list, bool is_half_enough) {
            std::ptrdiff_t all = 0, some = 0;
            for (auto const& node : list) {
                if (has_left(node)) continue;
                ++all;
                some += std::ranges::binary_search(witnesses, node);
            }
            return all == 0 || 2 * some > all || (is_half_enough && 2 * some == all);
        };
        if (is_confirmed(then)) return has(confirmed_->list, true) && has(members, members == confirmed_->list);
        bool const is_trusted = trusted_ == then.seen;
        return has(members, is_trusted) &&
               std::ranges::all_of(then.lists, [&](auto& list) { return has(list, is_trusted); });
    }

private:
    struct greeting {
        decltype(own_past::seen) seen;
        node_list list;
    };
    std::optional<greeting> confirmed_;
    std::optional<decltype(own_past::seen)> trusted_;

    bool is_confirmed(own_past const& past) const { return confirmed_ && confirmed_->seen == past.seen; }
};

} // namespace dunlin
