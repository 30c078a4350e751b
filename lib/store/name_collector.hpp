// Name collector: finds the writers that the objects in a file still name. The store erases the names of all others,
// so that the file does not grow with each start of a node.
//
//   idle ── begin() ─▶ reading: a page of objects in each step ─┬─▶ complete
//                                                               └─▶ idle, if a row cannot be read
//
// Writes go on meanwhile. A new row names only writers that this process has interned, and these stay anyway
// (store_names.hpp). So do the writers of the log.
// Cost     reads all objects, but only when the names have grown by a quarter, and by 1,024, since the last time.
// Threads  that of the file.
#pragma once
#include "store_file.hpp"
#include <boost/unordered/unordered_flat_set.hpp>
#include <optional>

namespace dunlin {

class name_collector {
public:
    using writer_numbers = boost::unordered_flat_set<std::uint32_t>;

    /// `kept`: how many writers the file had after the last collection.
    static bool is_due(std::uint64_t writers, std::uint64_t kept) {
        return writers >= kept + std::max<std::uint64_t>(1024, kept / 4);
    }
    /// Begins to read the spaces from this one down to 1.
    void begin(std::uint32_t last_space);
    void give_up() { *this = {}; }
    bool is_reading() const { return next_.space != 0; }
    /// Reads a page. After the last one, returns the writers that objects name.
    std::optional<writer_numbers> step(store_file& file);

private:
    list_query next_;
    writer_numbers named_;

    bool note(object_state const& row);
};

} // namespace dunlin
