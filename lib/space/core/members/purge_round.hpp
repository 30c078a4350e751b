// Purge round: says whose turn it is in a purge. Each member records its steps in an object in the roster's space.
//
//   asked      A member begins a new round. It replaces all earlier ones.
//   reported   The member has named the latest entries that it has on disk.
//   blanked    It has all entries that the members have named. It has emptied the kept replies of the gateway, which
//              are copies of objects, and has named its entries again.
//   purged     It has all these entries too, and has purged its file (lib/purge/file_purge.hpp).
//
// The members purge their files one after the other, in the order of their ids, because each pauses its disk meanwhile.
// A member that joins when another one has already purged its file takes no part. It gets only purged states.
//
// To cancel a round, a member records the next one as `purged` at once. So nobody else takes part in it.
// Threads  It does no I/O and needs no executor.
#pragma once
#include "../../../../crdt/latest.hpp"
#include "../../../../crdt/map.hpp"
#include "../../../../crdt/maximum.hpp"
#include "../../../../crdt/object.hpp"
#include <map>
#include <set>

namespace dunlin {

struct purge_entry {                                      // object key: the node id in hex
    maximum<std::uint64_t> step;                          // 4 * round + stage
    map<std::string, latest<std::string>> latest_entries; // by a hash of the space's name: {writer 24, u number}*
    latest<std::string> problem, remains;                 // `remains` has one sentence on each line
};
DUNLIN_OBJECT_AS("dunlin.purge", purge_entry, step, latest_entries, problem, remains)

class purge_round {
public:
    enum stage : std::uint64_t { asked, reported, blanked, purged, stages };

    /// `steps` has the field `step` of each node that has one.
    purge_round(std::map<node_id, std::uint64_t> const& steps, std::set<node_id> const& members) {
        for (auto const& [node, step] : steps) number_ = std::max(number_, step / stages);
        bool const is_closed =
            !number_ || std::ranges::any_of(steps, [&](auto const& one) { return one.second == step_of(purged); });
        for (auto const& n : members) {
            auto const it = steps.find(n);
            bool const has_begun = number_ && it != steps.end() && it->second / stages == number_;
            if (has_begun || !is_closed) stages_[n] = has_begun ? stage(it->second % stages) : asked;
        }
    }

    std::uint64_t number() const { return number_; }
    std::uint64_t step_of(stage s) const { return stages * number_ + s; }
    /// How far each member that takes part has got.
    std::map<node_id, stage> const& members() const { return stages_; }
    /// True if the member can take its next step now.
    bool is_turn_of(node_id const& n) const {
        auto const own = stages_.find(n);
        if (own == stages_.end() || own->second == purged) return false;
        return std::ranges::all_of(stages_, [&](auto const& other) {
            return other.second >= (own->second == blanked && other.first < n ? purged : own->second);
        });
    }

private:
    std::uint64_t number_ = 0;
    std::map<node_id, stage> stages_;
};

} // namespace dunlin
