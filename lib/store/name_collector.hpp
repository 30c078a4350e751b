// Name collector: finds the writers that the objects in a file still refer to. The store erases the names of all other
// writers, so that the file does not grow with each start of a node.
//
// One such search is called a collection. The collector goes through these states:
//
//   idle ── begin() ─▶ reading: a page of objects in each step ─┬─▶ complete
//                                                               └─▶ idle, if a row cannot be read
//
// The store goes on writing during a collection. This is safe, because a new row refers only to writers that this
// process has interned (store_names.hpp), and the store never erases their names. It also keeps the names of the
// writers in the log.
// Cost     A collection reads all objects. It runs only when the number of writers has grown by a quarter, and by at
//          least 1,024, since the last collection.
// Threads  Use it on the thread that uses the file.
#pragma once
#include "store_file.hpp"
#include <boost/unordered/unordered_flat_set.hpp>
#include <optional>

namespace dunlin {

class name_collector {
public:
    using writer_numbers = boost::unordered_flat_set<std::uint32_t>;

    /// True if a new collection should begin. The file has `writers` writers now, and had `kept` after the last one.
    static bool is_due(std::uint64_t writers, std::uint64_t kept) {
        return writers >= kept + std::max<std::uint64_t>(1024, kept / 4);
    }
    /// Begins a collection, which reads the spaces from `last_space` down to 1.
    void begin(std::uint32_t last_space);
    void give_up() { *this = {}; }
    bool is_reading() const { return next_.space != 0; }
    /// Reads one page of objects. After the last page, returns the writers that the objects refer to.
    std::optional<writer_numbers> step(store_file& file);

private:
    list_query next_;
    writer_numbers named_;

    bool note(object_state const& row);
};

} // namespace dunlin
