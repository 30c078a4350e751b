// Repair order: tells the next start of a node to replace its data file (repair.hpp). It is stored as the note
// FILE.repair. In the notation of crdt/bytes/codec.hpp:
//
//   order := u run | bytes source | bytes address | u n, n x bytes space | u64 sum
//
// `sum` is the first half of the hash of all bytes before it. A power loss may leave a part of the note.
#pragma once
#include "../../../crdt/bytes/codec.hpp"
#include "../../../crdt/causal/writer.hpp"
#include <optional>
#include <set>

namespace dunlin {

struct repair_order {
    std::uint32_t run = 0; // the highest run number of the old file; the new file has only higher ones
    node_id source{};
    std::string address;          // of the source
    std::set<std::string> spaces; // the spaces to refill

    /// True if a file with this run number is the old file, or a copy of it. A file without a run is new.
    bool replaces(std::uint32_t run_of_file) const { return run_of_file && run_of_file <= run; }

    std::string write() const;
    /// Returns nothing if `text` is not a whole order.
    static std::optional<repair_order> read(bytes_view text);
};

} // namespace dunlin
