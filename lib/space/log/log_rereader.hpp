// Log rereader: after a failed file was opened again, reads the log rows above the checkpoint row a second time.
//
// Before the failure, the deltas that these rows have for cold objects were pending in memory. But memory may now be
// ahead of the file. So the space drops all pending deltas and reads them from the log again, as it does at start.
// Threads  Used only on the executor of the space.
#pragma once
#include "../../../net/wire/entry.hpp"
#include "../../store/store_rows.hpp"
#include <functional>

namespace dunlin {

class log_rereader {
public:
    using rows_handler = std::function<void(std::vector<log_row> const&)>;
    struct calls {
        /// Reads some rows of the file, from the row `from` on. An empty result means that there are no more rows. If
        /// the file fails again, there is no answer, and begin() is called anew later.
        std::function<void(std::uint64_t from, rows_handler handler)> read;
        /// Gets the entries of the space, in the order of the rows.
        std::function<void(std::uint64_t row, series const& s)> replay;
        /// Called at the end. `is_whole` is false if a row that may have had entries of the space is lost.
        std::function<void(bool is_whole)> done;
    };

    explicit log_rereader(calls c) : calls_(std::move(c)) {}
    /// The number of the space in the file. Rows have entries of other spaces too.
    void set_space(std::uint32_t n) { space_ = n; }

    /// Reads the log rows from `first` to `last`. The rows up to `joined` may be missing or damaged, because the space
    /// has joined a peer's state that includes their entries.
    void begin(std::uint64_t first, std::uint64_t last, std::uint64_t joined);

private:
    calls calls_;
    std::uint32_t space_ = 0;
    /// `next_` is the next log row to read. `last_` and `joined_` are the arguments of begin().
    std::uint64_t next_ = 0, last_ = 0, joined_ = 0;
    std::uint64_t begun_ = 0; // counts the calls of begin(), so that late answers to an earlier one are ignored

    void read_on();
    bool take(log_row const& r);
};

} // namespace dunlin
