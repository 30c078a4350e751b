// Object joiner: joins objects of this space with their copies in a received state.
//
// An element that only one side has was either added on that side or removed on the other. The version vectors of both
// sides tell which. If a side has seen the change that added the element, but lacks the element, it has removed it.
// Threads  Used only on the executor of the space.
#pragma once
#include "../../../net/gossip/heads.hpp"
#include "../core/members/folding.hpp"
#include "../core/object/object.hpp"

namespace dunlin {

class object_joiner {
public:
    /// `ours`, `theirs`: the heads of the space and of the state. Both must outlive the joiner.
    object_joiner(heads const& ours, heads const& theirs, std::uint32_t self)
        : ours_(ours), theirs_(theirs), self_(self), folding_(ours.table()) {}

    /// Joins `theirs`, the object in the received state, into `ours`. `theirs` is null if the state lacks the object.
    /// `is_known` is false if our object could not be read, and `ours` is an empty object in its place.
    void join(object& ours, object* theirs, bool is_known = true);
    /// All entries that the state includes.
    version_vector const& reach();
    /// True if the state includes all entries that this space has seen.
    bool reaches_all_of_ours();

private:
    heads const &ours_, &theirs_;
    std::uint32_t self_;
    dunlin::folding folding_;
    version_vector seen_by_us_, seen_by_them_;
    std::size_t writers_ = 0; // number of known writers when the two version vectors were computed

    void look();
};

} // namespace dunlin
