// Log rereader: after a failed file was opened again, reads the log rows above the checkpoint row a second time.
//
// Before the failure, the deltas that these rows have for cold objects were pending in memory. But memory may now be
// ahead of the file. So the space drops all pending deltas and reads them from the log again, as it does at start.
//
// After begin(), the rereader passes the entries of each row to the space's replay(). At the end it calls
// log_is_reread(). It calls rows_are_lost() instead if a row that may have had entries of the space is missing or
// damaged.
// Threads  Used only on the executor of the space.
#pragma once
#include "../../net/wire/entry.hpp"
#include "../store/store_rows.hpp"
#include <functional>

namespace dunlin {

/// What the rereader needs from its space.
class reread_host {
public:
    /// Replays entries of the space that were found in this row.
    virtual void replay(std::uint64_t row, series const& s) = 0;
    /// All rows were read.
    virtual void log_is_reread() = 0;
    /// The file has lost saved entries of the space.
    virtual void rows_are_lost() = 0;
    /// Called when a read fails. Returns true if the whole file has failed. begin() is then called again after the file
    /// is reopened.
    virtual bool lost(boost::system::error_code ec) = 0;

protected:
    ~reread_host() = default;
};

class log_rereader {
public:
    using rows_handler = std::function<void(boost::system::error_code, std::vector<log_row> const&)>;
    /// Reads some rows of the file, from the row `from` on. An empty result means that there are no more rows.
    using read_rows = std::function<void(std::uint64_t from, rows_handler handler)>;

    log_rereader(reread_host& host, read_rows read) : host_(host), read_(std::move(read)) {}
    /// The number of the space in the file. Rows have entries of other spaces too.
    void set_space(std::uint32_t n) { space_ = n; }

    /// Reads the log rows from `first` to `last`. The rows up to `joined` may be missing or damaged, because the space
    /// has joined a peer's state that includes their entries.
    void begin(std::uint64_t first, std::uint64_t last, std::uint64_t joined);
    /// Ends the rereading. Call it when the space has taken over the replayed entries.
    void end() { reading_ = 0; }
    bool is_reading() const { return reading_ != 0; }

private:
    reread_host& host_;
    read_rows read_;
    std::uint32_t space_ = 0;
    /// `next_` is the next log row to read. `last_` and `joined_` are the arguments of begin().
    std::uint64_t next_ = 0, last_ = 0, joined_ = 0;
    /// Each begin() increments `begun_` and copies it to `reading_`, so that late answers to an earlier begin() are
    /// ignored. `reading_` is 0 while no rereading runs.
    std::uint64_t reading_ = 0, begun_ = 0;

    void read_on();
    bool take(log_row const& r);
};

} // namespace dunlin
