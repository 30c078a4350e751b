// Packing: decides which objects the store may compress (lib/store/packed.hpp).
//
// Only objects that may have texts or lists are compressed.
#pragma once
#include "../../../store/packed.hpp"
#include "object.hpp"

namespace dunlin {

/// Marks the state as compressible if the object may have texts or lists. Call it before the state goes to the store.
inline void let_pack(object const& o, std::string& state, thresholds const& t) {
    auto& fields = *o.made_by();
    // If members() is empty, the program has no struct for this type. Such a state is not compressed.
    if (fields.may_forget() && !fields.members().empty()) may_be_packed(state, t);
}

} // namespace dunlin
