// Name numbers: the file stores a small number in place of each name of a space, a type or a writer. The store
// implements this interface with store_names.hpp.
#pragma once
#include "store_rows.hpp"

namespace dunlin {

class name_numbers {
public:
    /// Returns the persistent number of a name. A new name gets a number, and its row is queued before all later
    /// writes. Returns 0 if there are too many names, or if the file was never opened.
    virtual std::uint32_t intern(name_kind kind, bytes_view bytes) = 0;
    /// Empty if no name has this number.
    virtual std::string name(name_kind kind, std::uint32_t number) const = 0;

protected:
    ~name_numbers() = default;
};

} // namespace dunlin
