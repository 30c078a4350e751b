// Cold objects: keeps what a space must remember about objects that are only in the file. These are the deltas that
// wait for such objects, and the names of the objects that cannot be read.
//
// A pending delta was either received in an entry, or replayed from the log at start. complete() loads an object from
// its row and its pending deltas, and removes these deltas. copy() builds a copy in the same way, but the deltas stay.
//
// An object is unknown if its row cannot be read. Its deltas are dropped then. Only a peer's state can replace the
// object, and this state must include all entries that may have changed the object here.
// Size     The deltas take the memory that pending_deltas.hpp states. Each unknown object adds a version vector.
// Threads  Used only on the executor of the space.
#pragma once
#include "object_codec.hpp"
#include "pending_deltas.hpp"
#include <map>
#include <optional>

namespace dunlin {

class cold_objects {
public:
    explicit cold_objects(object_codec const& codec)
        : received(type_names(codec)), replayed(type_names(codec)), codec_(codec) {}

    pending_deltas received; // deltas received since the node started
    pending_deltas replayed; // deltas read at start from the log rows above the checkpoint row
    void clear_deltas();
    void drop_deltas(type_and_key const& name);
    bool has_deltas(type_and_key const& name) const;

    // ---- objects from their rows, and from the deltas that wait for them
    std::shared_ptr<object> copy(object_type& type, std::string_view key, object_state const& row) const;
    /// Fills an object that is being loaded, and removes its pending deltas. Returns false if the row cannot be read.
    /// Sets `since` to the log position of the first delta that the row lacks, if there is such a delta.
    [[nodiscard]] bool complete(object& o, object_state const& row, std::optional<std::uint64_t>& since);

    // ---- unknown objects
    bool has_unknown() const { return !unknown_.empty(); }
    bool has_unknown(object_type& type) const {
        auto const first = unknown_.lower_bound({&type, {}});
        return first != unknown_.end() && first->first.type == &type;
    }
    bool is_unknown(type_and_key const& name) const { return has_unknown() && unknown_.contains(name); }
    bool is_unknown(object const& o) const { return has_unknown() && unknown_.contains({o.type(), o.key}); }
    /// Marks the object as unknown, because its row cannot be read. `needs` has all entries that may have changed the
    /// object: a peer's state must include them to replace it. Returns false if the object was already unknown.
    bool set_unknown(type_and_key const& name, version_vector const& needs);
    /// Notes that a peer's state must include the entry `at` to replace this unknown object. Returns false, and does
    /// nothing, if the object is not unknown.
    bool needs(object_type& type, std::string_view key, dot at);
    /// Called when a peer's state with the version vector `reach` has arrived for an unknown object. Returns true if
    /// the state replaces the object, which is then no longer unknown. Returns false if the state lacks entries that
    /// the object needs. A later state must then include these entries, and all of `reach` too.
    bool replace(type_and_key const& name, version_vector const& reach);
    void set_known(type_and_key const& name) { unknown_.erase(name); }

    // ---- names
    std::vector<type_and_key> with_deltas() const;
    /// The objects that have pending deltas or are unknown.
    std::vector<type_and_key> all() const;

private:
    object_codec const& codec_;
    std::map<type_and_key, version_vector> unknown_; // for each unknown object: the entries that a state must include

    static pending_deltas::type_names type_names(object_codec const& codec) {
        return [&codec](std::uint32_t number) { return codec.type_name(number); };
    }
};

} // namespace dunlin
