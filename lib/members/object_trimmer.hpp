// Object trimmer: after a closing (closing.hpp), removes from the objects the data that no node needs any more.
//
// In texts and lists, it frees the markers of erased elements (common_entries.hpp). In counters, it merges the sums of
// all retired runs of a node into one sum (folding.hpp).
//
// All nodes trim in the same way, because they have the same closings.
// Threads  Used only on the executor of the space.
#pragma once
#include "../../net/gossip/heads.hpp"
#include "../object/object.hpp"
#include "common_entries.hpp"
#include "folding.hpp"

namespace dunlin {

class object_trimmer {
public:
    explicit object_trimmer(heads const& known) : known_(known), common_(known.table()), folding_(known.table()) {}

    /// Frees the markers in the object's texts and lists that no node needs any more. This must be done at each closing
    /// for objects in memory, and on loading for all others. Otherwise a later change could refer to a marker that
    /// other nodes are about to free. Does nothing if `closings` is null, which means that the space has not read its
    /// closing_object yet.
    void forget_markers(object& o, closing_object const* closings) {
        if (!closings || o.in_turn || !(o.fields().may_forget() || o.undeclared)) return;
        common_.look(known_.closed(), *closings);
        o.fields().forget(o.value(), common_.stable(), common_.settled());
    }
    /// Makes the counters of an object keep one sum for all retired runs of a node.
    void fold(object& o) {
        if (o.in_turn) return;
        if (auto runs = folding_.of(known_.closed())) o.fields().fold(o.value(), *runs);
    }

private:
    heads const& known_;
    common_entries common_;
    dunlin::folding folding_;
};

} // namespace dunlin
