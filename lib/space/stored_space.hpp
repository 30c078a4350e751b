// Stored space: what the file holds of a space, apart from its objects. A space gets it when it starts, and when its
// file is open again after a failure.
#pragma once
#include "../store/store_rows.hpp"
#include <deque>

namespace dunlin {

struct stored_space {
    /// While a state for the space NAME is received, its rows lie in the file as those of a space `dunlin.staged NAME`.
    static constexpr char const* staging_prefix = "dunlin.staged ";

    struct row_heads {
        std::uint64_t row;
        std::vector<entry_span> spans; // of this space
    };
    std::uint32_t number = 0;    // in the file
    std::string joined, heads;   // the bytes of join_progress, and of the heads
    std::uint64_t as_of = 0;     // the last log row that these two include
    std::vector<row_heads> rows; // all log rows with entries of the space
    std::deque<log_row> replay;  // the rows to replay, with entry bytes: mostly rows above the checkpoint row

    /// The last damaged log row whose entries may be in no object either. 1: no such row, but the heads or a name is
    /// damaged. 0: nothing is lost.
    std::uint64_t last_hole = 0;
    /// The objects have all entries of rows up to this one, though the heads lack some. 0: the heads lack none.
    std::uint64_t objects_hold = 0;
};

} // namespace dunlin
