// Object rows: reads, writes and deletes the rows of a space's objects, so that no read misses a write.
//
// The store answers reads before it takes queued writes. So there are three ways to write, which differ in the reads
// that wait for them (row_writes.hpp):
//
//   write()        writes the row of an object in memory. No read waits, because readers use the object, not its row.
//   write_cold()   writes the row of a cold object. read_page(), load() and when_written() wait for it.
//   write_other()  writes a row of a peer's state, or deletes an unused row. load() and when_written() wait for it.
//
// After the file has failed, writes end with `operation_canceled`, and reads no longer wait for writes. Each caller
// then checks whether the file can be used. Without a file, only moved() and erase_all() may be called.
// Threads  Used only on the executor of the space. Handlers run there too, but not after the space has stopped.
#pragma once
#include "../context/space_file.hpp"
#include "../peers/gossip_runner.hpp"
#include "row_writes.hpp"

namespace dunlin {

class object_rows final : public row_writes {
public:
    using write_handler = std::function<void(write_result const&)>;
    using page_reader = std::function<void(boost::system::error_code, list_page&&)>;
    /// What had to wait for a write or a read, and can go on now.
    struct calls {
        std::function<void(type_and_key const&)> load; // the load of this object (row_writes::load_after)
        std::function<void()> may_append;              // the writing of pending deltas (row_writes::must_wait)
        std::function<void(type_and_key const&)> fold; // the row of this cold object has too many deltas
    };

    object_rows(space_context& context, space_file& file, gossip_runner& gossip, calls c)
        : context_(context), file_(file), gossip_(gossip), calls_(std::move(c)) {}

    // ---- writing. `ends_ms` is the first deadline in the row, or 0
    void write(store_write write, std::int64_t ends_ms, write_handler then);
    void write_cold(type_and_key const& name, store_write write, std::int64_t ends_ms);
    void write_other(store_write write, write_handler then);
    /// Deletes all rows of a space of the file. A second call for the same space replaces the first one, whose handler
    /// is then never called.
    void erase_all(std::uint32_t space, std::function<void(bool ok)> then);
    /// Calls `then` when the queued rows are on disk. If the file fails, `then` is not called.
    void when_written(std::function<void()> then);
    bool is_writing() const { return writes_ || !none(); }
    /// True if so many objects are being written that more would delay the changes of users.
    bool is_writing_much() const { return writes_ >= writes_wanted; }

    // ---- reading
    /// Reads the next rows of the space. No pending delta is written to a row until `then` has returned.
    /// If it `gives_up`, it fails with disk_full instead of waiting for rows that a full disk holds up.
    void read_page(list_query query, page_reader then, bool gives_up = false);
    /// Reads the next rows of any space of the file, without waiting for queued writes.
    void list(list_query query, page_reader then);
    /// Loads the rows of these objects, in this order. If a row cannot be loaded, `then` is not called.
    void load(std::vector<object_name> const& names, std::function<void(std::vector<object_state>&&)> then);

    /// Resumes all callers of wait(). Call it after a row was written, an object was loaded or a state was joined.
    void moved();

private:
    static constexpr std::size_t writes_wanted = 4096;
    space_context& context_;
    space_file& file_;
    gossip_runner& gossip_;
    calls calls_;
    std::size_t writes_ = 0; // writes of objects that the store has not answered
    /// Counts the calls of erase_all() for each space. An earlier call stops when it sees that a later one was made.
    std::map<std::uint32_t, std::uint64_t> erasings_;

    void note_queued(std::int64_t ends_ms);
    void write_is_answered();
    void cold_write_failed(type_and_key const& name, write_result const& r);
    void cold_row_is_written(type_and_key const& name);
    void read_after_writes(list_query query, page_reader const& then, bool gives_up);
    void erase_page(std::uint32_t space, std::uint64_t erasing, std::function<void(bool ok)> const& then);
};

} // namespace dunlin
