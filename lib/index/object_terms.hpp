// Object terms: all that one index knows of one object.
#pragma once
#include "../../crdt/type/type_ops.hpp"

namespace dunlin {

struct object_terms {
    /// The values of its terms, sorted. There are none if the object does not exist, or its indexed set is empty.
    std::vector<std::string> values{};
    /// For each filter of the index: u n, n x bytes value.
    std::string filtered{};
    /// If `is_certain`, the object expires at this time. Otherwise it must be looked at again then.
    std::int64_t ends_ms = never_ms;
    /// False if the object exists only through elements that expire, or through a presence.
    bool is_certain = true;

    bool operator==(object_terms const&) const = default;
    std::size_t bytes() const {
        auto sum = sizeof(object_terms) + filtered.size();
        for (auto const& value : values) sum += sizeof(std::string) + value.size();
        return sum;
    }
};

/// The terms that an object has gained and lost, while all else has stayed.
struct term_changes {
    object_terms added, removed;
};

} // namespace dunlin
