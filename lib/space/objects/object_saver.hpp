// Object saver: knows which objects in memory have changes that their rows lack, and writes these objects.
//
// save() writes an object at a checkpoint, or before it is evicted. A large object is not written whole for each small
// change. Its deltas are appended to its row, unless they exceed half of its size (save_state.hpp).
//
// checkpointer.hpp decides when objects are saved. delta_saver.hpp writes the deltas that wait for cold objects.
// Threads  Used only on the executor of the space.
#pragma once
#include "../core/members/object_trimmer.hpp"
#include "../core/object/cold_objects.hpp"
#include "../log/space_log.hpp"
#include "object_cache.hpp"
#include "object_rows.hpp"
#include "unsaved_objects.hpp"

namespace dunlin {

class object_saver {
public:
    object_saver(space_context& context, space_file& file, space_log const& log, object_codec const& codec,
                 object_rows& rows, object_cache& cache, cold_objects const& cold, object_trimmer& trimmer)
        : context_(context), file_(file), log_(log), codec_(codec), rows_(rows), cache_(cache), cold_(cold),
          trimmer_(trimmer) {}

    // ---- changes. Nothing is noted without a file, or for an unknown object, whose row must not be overwritten
    /// Notes that the row lacks the entries from this log position on. The whole state will be written.
    void changed(object& o, std::uint64_t position);
    /// The same, for a caller that has the object's delta in the entry `e`.
    void changed(object& o, std::uint64_t position, entry const& e, entry_body const& body, bytes_view delta);
    /// Notes a change that no entry has made.
    void changed_without_entry(object& o) { changed(o, log_.position()); }
    bool is_large(object const& o) const { return o.counted_bytes >= codec_.thresholds().large_object_bytes; }
    unsaved_objects& unsaved() { return unsaved_; }
    /// True if many objects were changed for the first time since they came into memory, and no checkpoint has begun.
    bool has_many_new() const;
    /// The same for objects of types with indexes. After a crash, the first query must load all of them.
    bool has_many_indexed() const { return indexed_ > context_.setup.thresholds.index_unsaved_objects; }
    std::size_t indexed() const { return indexed_; }
    void checkpoint_begins() { new_bytes_ = indexed_ = 0; }

    // ---- writes
    /// Writes a dirty object that is in memory.
    void save(object& o);
    /// Writes all objects that were changed before this log position.
    void save_all(std::uint64_t before);
    /// Writes `state` to the row of a cold object, of which `o` is a copy. An empty state deletes the row.
    void save_cold(object const& o, std::string state);

private:
    space_context& context_;
    space_file& file_;
    space_log const& log_;
    object_codec const& codec_;
    object_rows& rows_;
    object_cache& cache_;
    cold_objects const& cold_;
    object_trimmer& trimmer_;
    unsaved_objects unsaved_;
    std::size_t new_bytes_ = 0; // the size of the objects that has_many_new() counts
    std::size_t indexed_ = 0;

    struct row_write {
        store_write write;
        std::int64_t ends_ms;
    };
    bool may_save(object const& o) const { return file_.exists() && !cold_.is_unknown(o); }
    void enlist(object& o);
    row_write write_of(object& o, std::unique_ptr<std::string> deltas);
    row_write replacing(object const& o, std::string state) const;
    row_terms terms_of(object const& o) const;
    void state_saved(type_and_key const& name, write_result const& r);
};

} // namespace dunlin
