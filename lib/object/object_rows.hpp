// Object rows: reads, writes and deletes the rows of a space in the file. Reads wait for queued writes, so that they
// miss nothing (row_writes.hpp).
//
//   read_page()   rows in the order of their hashes, with all deltas for them
//   erase_all()   deletes all rows of a space of the file
//
// While the file has failed, nobody waits for a write: each caller looks whether the file can be used.
// Threads  the executor of the space.
#pragma once
#include "../call/answers.hpp"
#include "../store/store.hpp"
#include "row_writes.hpp"

namespace dunlin {

/// What the rows need from their space.
class row_host {
public:
    /// The file cannot be used until it is open again.
    virtual bool has_lost_file() const = 0;
    /// The space of the file in which the objects are; 0: nobody may read its rows now.
    virtual std::uint32_t readable_space() const = 0;
    /// Deltas may be written to rows again.
    virtual void make_room() = 0;
    /// Calls f soon, unless the space has stopped by then.
    virtual void later(std::function<void()> f) = 0;

protected:
    ~row_host() = default;
};

class object_rows : public row_writes {
public:
    using page_reader = std::function<void(boost::system::error_code, list_page const&)>;

    /// `file`: null if there is none. Then only moved() and erase_all() may be called.
    object_rows(store* file, answers const& answer, row_host& host) : file_(file), answer_(answer), host_(host) {}

    /// Reads the next rows of the space. First waits for deltas that are being written, because the read would miss
    /// them. No further deltas are written until `then` has returned.
    void read_page(list_query query, page_reader then);
    /// Writes or deletes a row that is not one of an object of the space.
    void write_other(store_write write, std::function<void(write_result const&)> then);
    /// Calls `then` when all queued rows are on disk, so that a listing sees them. If the file fails, there is no call.
    void when_written(std::function<void()> then);
    /// Loads rows, in this order, when all queued rows are on disk. If one cannot be loaded, `then` is not called.
    void load(std::vector<object_name> const& names, std::function<void(std::vector<object_state>&&)> then);
    /// Deletes all rows of a space of the file. `then` is not called if this is started again for the same space.
    void erase_all(std::uint32_t space, std::function<void(bool ok)> then);
    /// A row was written, an object loaded or a state joined: calls all that wait for this.
    void moved();

private:
    store* file_;
    answers const& answer_;
    row_host& host_;
    std::map<std::uint32_t, std::uint64_t> erasings_; // by space of the file: only the latest erase_all() goes on

    void list(list_query query, page_reader const& then);
    void erase_page(std::uint32_t space, std::uint64_t erasing, std::function<void(bool ok)> const& then);
};

} // namespace dunlin
