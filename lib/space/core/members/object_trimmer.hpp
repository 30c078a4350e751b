// Object trimmer: after a closing (closing.hpp), removes from the objects the data that no node needs any more.
//
// In counters, it merges the sums of all retired runs of a node into one sum (folding.hpp).
//
// All nodes trim in the same way, because they have the same closings.
// Threads  Used only on the executor of the space.
#pragma once
#include "../../../../net/gossip/heads.hpp"
#include "../object/object.hpp"
#include "folding.hpp"

namespace dunlin {

class object_trimmer {
public:
    explicit object_trimmer(heads const& known) : known_(known), folding_(known.table()) {}

    /// Makes the counters of an object keep one sum for all retired runs of a node.
    void fold(object& o) {
        if (o.in_turn) return;
        if (auto runs = folding_.of(known_.closed())) o.fields().fold(o.value(), *runs);
    }

private:
    heads const& known_;
    dunlin::folding folding_;
};

} // namespace dunlin
