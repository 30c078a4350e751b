// Delta saver: moves the deltas that wait for cold objects (cold_objects.hpp) from memory to the file. It does so at a
// checkpoint, when the deltas use too much memory, and when the node stops.
//
// A delta that was received since the start is appended to the object's row, without being decoded.
//
// A delta that was replayed from the log at the start cannot be appended, because the row may include it already. Only
// loading the object shows that. So the object is loaded, and object_saver.hpp writes it later.
//
// An object is also loaded if a delta erases it, because its row would keep the content. And all objects are loaded
// when the disk is short of room, because an append that is stuck would hold up listings and the erase of that object.
// Threads  Used only on the executor of the space.
#pragma once
#include "../context/space_types.hpp"
#include "../core/object/cold_objects.hpp"
#include "object_cache.hpp"
#include "object_rows.hpp"

namespace dunlin {

class delta_saver {
public:
    static constexpr std::size_t loads_max = 256; // it begins no load while so many are running

    /// `begin_load` loads an object, unless it is being loaded already.
    delta_saver(space_context const& context, space_types const& types, object_rows& rows, object_cache const& cache,
                cold_objects& cold, std::function<void(type_and_key const&)> begin_load)
        : context_(context), types_(types), codec_(types.codec), rows_(rows), cache_(cache), cold_(cold),
          begin_load_(std::move(begin_load)) {}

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
    space_context const& context_;
    space_types const& types_;
    object_codec const& codec_;
    object_rows& rows_;
    object_cache const& cache_;
    cold_objects& cold_;
    std::function<void(type_and_key const&)> begin_load_;
    std::int64_t last_hash_ = -1; // hash of the object whose deltas were written last

    void save_some(std::size_t bytes_max);
    bool save_next();
    bool must_load(pending_deltas::place const& where) const;
    bool save(pending_deltas::place const& where);
    type_and_key name_of(pending_deltas::place const& where) const { return {&codec_.type_of(where.type), where.key}; }
};

} // namespace dunlin
