// Log reader: collects the entries of a space that a peer lacks, from the rows of the file and from the tail in memory.
// Threads  Used only on the executor of the space.
#pragma once
#include "../../../../net/gossip/replication.hpp"
#include "../../../store/store_rows.hpp"
#include "entry_log.hpp"

namespace dunlin {

class log_reader {
public:
    using rows_handler = std::function<void(bool failed, std::vector<log_row> const& rows)>;
    /// Reads rows of the file, from the row `from` on.
    using read_rows = std::function<void(std::uint64_t from, std::size_t budget_bytes, rows_handler handler)>;

    /// `read` is empty if there is no file.
    log_reader(entry_log& log, heads const& known, read_rows read) : log_(log), known_(known), read_(std::move(read)) {}
    /// Sets the number by which the file names this space. The reader needs it to skip the entries of other spaces,
    /// which are in the same rows.
    void set_space(std::uint32_t n) { space_ = n; }

    /// Collects entries above `have`. Calls `answer` at once if no row has to be read.
    void collect(id_vector const& have, std::size_t budget_bytes, std::function<void(log_range&&)> answer);

private:
    entry_log& log_;
    heads const& known_;
    read_rows read_;
    std::uint32_t space_ = 0;

    log_range in_rows(std::uint64_t from, std::vector<log_row> const& rows, version_vector& have, std::size_t budget);
    void note_lost(std::uint64_t from, std::vector<log_row> const& read);
    void take(series const& s, version_vector& have, std::size_t& budget, std::vector<series>& out) const;
};

} // namespace dunlin
