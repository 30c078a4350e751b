// Delta saver: moves the deltas that wait for cold objects (cold_objects.hpp) from memory to the file. It does so at a
// checkpoint, when the deltas use too much memory, and when the node stops.
//
// A delta that was received since the start is appended to the object's row, without being decoded.
//
// A delta that was replayed from the log at the start cannot be appended, because the row may include it already. Only
// loading the object shows that. So the object is loaded, and object_saver.hpp writes it later.
// Threads  Used only on the executor of the space.
#pragma once
#include "../object/cold_objects.hpp"
#include "../object/row_access.hpp"

namespace dunlin {

/// What the delta saver needs from its space.
class delta_host {
public:
    /// The number of the space in the file. 0 while its rows must not be used.
    virtual std::uint32_t readable_space() const = 0;
    /// False while the row is being read or written, or while a state is being joined.
    virtual bool may_append_to_row(type_and_key const& name) const = 0;
    /// Begins to load the object, unless it is being loaded already.
    virtual void begin_load(type_and_key const& name) = 0;
    /// The wall clock.
    virtual std::int64_t now_ms() const = 0;
    /// Called for each write of a row. `ends_ms` says when to look for expired parts in the row, or is 0.
    virtual void row_is_queued(std::int64_t ends_ms) = 0;
    /// Called when the write has failed. The object is then unknown until a peer's state replaces it.
    virtual void row_not_written(type_and_key const& name, write_result const& r) = 0;

protected:
    ~delta_host() = default;
};

class delta_saver {
public:
    delta_saver(delta_host& host, row_access& rows, object_codec const& codec, cold_objects& cold)
        : host_(host), rows_(rows), codec_(codec), cold_(cold) {}

    /// Keeps the deltas in memory below this size.
    void limit(std::size_t bytes_max) {
        if (cold_.received.bytes() > bytes_max / 2 || cold_.replayed.bytes() > bytes_max) save_some(bytes_max);
    }

    // ---- for checkpoints
    /// Writes the deltas of one object if some delta is older than this log position. False if nothing was written.
    bool save_older(std::uint64_t position);
    /// Begins to load one object that has replayed deltas. False if there is no such object.
    bool load_replayed();
    /// The log position of the oldest delta that waits, or 0 if one was replayed. Empty if no delta waits.
    std::optional<std::uint64_t> oldest() const;

    // ---- for a stop
    /// True if the deltas can all be written without a load, and in little time.
    bool are_few() const;
    /// Writes all received deltas. False if some cannot be written now.
    bool save_all();

private:
    delta_host& host_;
    row_access& rows_;
    object_codec const& codec_;
    cold_objects& cold_;
    std::int64_t last_hash_ = -1; // hash of the object whose deltas were written last

    void save_some(std::size_t bytes_max);
    bool save_next();
    bool save(pending_deltas::place const& where);
    type_and_key name_of(pending_deltas::place const& where) const { return {&codec_.type_of(where.type), where.key}; }
};

} // namespace dunlin
