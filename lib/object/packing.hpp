// Packing: decides which objects the store may compress (lib/store/packed.hpp).
//
// Only objects that may have texts or lists are compressed, so the first release can still read the rows of all others.
#pragma once
#include "../store/packed.hpp"
#include "object.hpp"

namespace dunlin {

/// Call it for a state that is about to be written to the store.
inline void let_pack(object const& o, std::string& state) {
    auto& fields = *o.made_by;
    if (fields.may_forget() && !fields.members().empty()) may_be_packed(state); // no members: the fields are unknown
}

} // namespace dunlin
