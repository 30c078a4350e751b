// Ancestors: finds an ancestor in the tree of insertions (integrate.hpp) in O(log n) steps, however deep the tree is.
//
// The tree is deep where people alternately append to a chat, or always insert at the front. So an insertion gets a
// jump to one of its ancestors, 1, 3, 7, 15, ... levels up. Jumps are made when a long climb first needs them.
// An insertion is named by its first unit.
#pragma once
#include "author.hpp"
#include <utility>

namespace dunlin::sequence {

class ancestors {
    struct jump {
        unit_id to = edge;
        std::uint32_t levels = 0;
    };
    boost::unordered_flat_map<unit_id, jump, id_hash> jumps_;

    jump jump_of(unit_id x) const { return x == edge ? jump() : jumps_.at(x); }

    /// Adds a jump for x, and for each ancestor that has none. If the parent's jump is as long as the jump that starts
    /// where it lands, the new jump goes to where that second jump lands. Otherwise it goes to the parent.
    void add(std::vector<author> const& authors, unit_id x) {
        std::vector<unit_id> path;
        for (; x != edge && jumps_.try_emplace(x).second; x = parent(authors, x)) path.push_back(x);
        // A jump of 0 levels means that the loop above has come back to its own path. Only a damaged state has such a
        // cycle. Break it by using `edge` as the parent.
        if (jump_of(x).levels == 0) x = edge;
        for (; !path.empty(); path.pop_back()) {
            auto first = jump_of(x), second = jump_of(first.to);
            jumps_[path.back()] = first.levels == second.levels ? jump{second.to, 2 * first.levels + 1} : jump{x, 1};
            x = path.back();
        }
    }

public:
    /// The insertion that contains the unit on which x hangs, or `edge`.
    static unit_id parent(std::vector<author> const& authors, unit_id x) {
        auto holder = authors[x.author].remembered(x.n).holder();
        return holder == edge ? edge : unit_id{holder.author, authors[holder.author].remembered(holder.n).n};
    }

    /// Of x and its ancestors, the highest for which `is_inside` is true. `is_inside` must be false for `edge`, and for
    /// all ancestors of an insertion for which it is false.
    template <class F> unit_id highest(std::vector<author> const& authors, unit_id x, F is_inside) {
        add(authors, x);
        for (auto outside = edge;;) {
            auto up = jump_of(x);
            if (up.to == outside || !is_inside(up.to)) {
                outside = std::exchange(up.to, parent(authors, x));
                if (up.levels == 1 || !is_inside(up.to)) return x;
            }
            x = up.to;
        }
    }

    std::size_t heap_bytes() const { return jumps_.bucket_count() * (sizeof(unit_id) + sizeof(jump) + 1); }
};

} // namespace dunlin::sequence
