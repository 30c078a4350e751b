// Object saver: writes the state of an object to its row in the file.
//
// save() writes an object that is in memory, at a checkpoint or before the object is evicted. save_cold() writes a cold
// object after a peer's state was joined with it.
//
// A large object is not written whole for each small change. Its deltas are appended to its row. (The store spreads a
// large object over rows of the table `part`: see lib/store/store_format.hpp.) If the deltas exceed half of the
// object's size, the object is written whole.
//
// checkpointer.hpp decides when objects are saved. delta_saver.hpp writes the deltas that wait for cold objects.
// Threads  Used only on the executor of the space.
#pragma once
#include "../object/object_cache.hpp"
#include "../object/object_codec.hpp"
#include "../object/row_access.hpp"

namespace dunlin {

/// What the saver needs from its space.
class saver_host {
public:
    /// True while a state is being joined or the file is being read again.
    virtual bool rebuilding() const = 0;
    /// The position in the log that the next entry will get.
    virtual std::uint64_t log_position() const = 0;
    /// Merges the counts of each node's retired runs into one sum (object_trimmer.hpp). Called before `o` is encoded.
    virtual void fold(object& o) = 0;
    /// Makes a later checkpoint write the whole state. The row may lack the entries from this log position on.
    virtual void mark_unsaved(object& o, std::uint64_t position) = 0;

    /// Called for each write of a row. `ends_ms` is the first deadline in the row, or 0.
    virtual void row_is_queued(std::int64_t ends_ms) = 0;
    /// Called when the write of an object in memory has failed. The write is repeated later.
    virtual void state_not_saved(type_and_key const& name, write_result const& r) = 0;
    /// Called when the write of a cold object has failed. The object is unknown until a peer's state replaces it.
    virtual void row_not_written(type_and_key const& name, write_result const& r) = 0;
    /// Called when the queue of the store has become shorter. Calls that wait for room may then continue.
    virtual void check_room() = 0;

protected:
    ~saver_host() = default;
};

class object_saver {
public:
    object_saver(saver_host& host, row_access& rows, object_codec const& codec, object_cache& objects)
        : host_(host), rows_(rows), codec_(codec), objects_(objects) {}

    /// Returns all deltas that the row lacks, with `delta` as the last. Returns null if the whole state must be written
    /// instead. Call it before the object is marked as dirty for this delta.
    std::unique_ptr<std::string> records_with(object& o, entry const& e, entry_body const& body, bytes_view delta);
    /// Writes an object that is in memory.
    void save(object& o);
    /// Writes `state` to the row of a cold object, of which `o` is a copy. An empty state deletes the row.
    void save_cold(object const& o, std::string state);

private:
    saver_host& host_;
    row_access& rows_;
    object_codec const& codec_;
    object_cache& objects_;

    store_write write_of(object& o);
    store_write write_of(object const& o, std::string state);
    std::int64_t first_deadline(object const& o);
    void state_saved(type_and_key const& name, write_result const& r);
};

} // namespace dunlin
