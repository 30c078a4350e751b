// Row access: the interface through which the parts of a space read and write rows of objects. object_rows.hpp
// implements it with the store.
//
// The store answers reads before it takes queued writes, so a read may miss a row that is being written. There are
// three ways to write, which differ in the reads that wait for them:
//
//   write()        writes the row of an object in memory. No read waits, because readers use the object, not its row.
//   write_cold()   writes the row of a cold object. read_page(), load() and when_written() wait for it.
//   write_other()  writes a row of a peer's state, or deletes an unused row. load() and when_written() wait for it.
//
// Threads  Used only on the executor of the space. Handlers run there too, but not after the space has stopped.
#pragma once
#include "../store/store_rows.hpp"
#include "object.hpp"
#include <functional>

namespace dunlin {

class row_access {
public:
    using write_handler = std::function<void(write_result const&)>;
    using page_reader = std::function<void(boost::system::error_code, list_page&&)>;

    // ---- writing
    virtual void write(store_write write, write_handler then) = 0;
    virtual void write_cold(type_and_key const& name, store_write write, write_handler then) = 0;
    virtual void write_other(store_write write, write_handler then) = 0;
    /// Deletes all rows of a space of the file. A second call for the same space replaces the first one, whose handler
    /// is then never called.
    virtual void erase_all(std::uint32_t space, std::function<void(bool ok)> then) = 0;
    /// The size of all writes that the store has not finished.
    virtual std::size_t queued_bytes() const = 0;
    /// Calls `then` when the queued rows are on disk. If the file fails, `then` is not called.
    virtual void when_written(std::function<void()> then) = 0;

    // ---- reading
    /// Reads the next rows of the space. No pending delta is written to a row until `then` has returned.
    virtual void read_page(list_query query, page_reader then) = 0;
    /// Reads the next rows of any space of the file, without waiting for queued writes.
    virtual void list(list_query query, page_reader then) = 0;
    /// Loads the rows of these objects, in this order. If a row cannot be loaded, `then` is not called.
    virtual void load(std::vector<object_name> const& names, std::function<void(std::vector<object_state>&&)> then) = 0;

protected:
    ~row_access() = default;
};

} // namespace dunlin
