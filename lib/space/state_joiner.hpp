// State joiner: joins a received state with the objects of a space that are not in memory.
//
// Normally the state was received into separate rows. join_rows() then reads these rows and ours a page at a time, in
// the order of hashes. Each joined object replaces our row.
//
// If the state was written directly into the rows of the space (first_state.hpp), most rows need no join.
// join_in_place() then joins only the objects that it is given.
//
// Rows can safely be written one by one, because the space raises its version vector last. Objects in memory are not
// joined here. The joiner only collects their received states, and the space joins them in one step at the end.
// Destroying the joiner stops the join. A new joiner may begin again, because joining twice gives the same result.
// Threads  Used only on the executor of the space.
#pragma once
#include "../object/object_codec.hpp"
#include "object_joiner.hpp"
#include <functional>
#include <set>

namespace dunlin {

/// Some rows, in the order of hashes.
struct row_page {
    struct row {
        std::uint64_t hash;
        object_type* type; // null: the row is damaged, so the type name is unknown
        std::string key;
        object_state object;
    };
    std::vector<row> rows;
    std::int64_t last = 0; // the page covers the hashes up to this one; hash_max: no row follows
};

/// What the joiner needs from its space.
class join_host {
public:
    enum class rows_of : std::uint8_t { space, state };
    /// Lists the rows with hashes above `after`. The list includes the rows that were written before this call.
    virtual void list_rows(rows_of whose, std::int64_t after, std::function<void(row_page&&)> then) = 0;
    /// Loads the rows of these objects, in this order, when all queued rows are written.
    virtual void load_rows(std::vector<type_and_key> const& names,
                           std::function<void(std::vector<object_state>&&)> then) = 0;
    /// The objects for which deltas wait, and those whose rows cannot be read.
    virtual std::vector<type_and_key> cold_names() = 0;
    virtual object* in_memory(object_type& type, std::string_view key) = 0;

    struct cold_object {
        std::shared_ptr<object> read; // our object; null if its row is unreadable and the state cannot replace it
        bool is_known = true;         // false: the row could not be read, and `read` is an empty object
    };
    /// Builds the object from its row and its pending deltas, and removes these deltas. `reach`: all entries that the
    /// peer's state includes.
    virtual cold_object take_cold(type_and_key const& name, object_state const& row, version_vector const& reach) = 0;
    /// Writes the row of the object. An empty `state` deletes the row.
    virtual void write_joined(object const& o, std::string state) = 0;
    /// Called for a damaged row whose type or key is lost, if the received state includes all our entries. The row is
    /// not needed any more, and can be deleted after the join.
    virtual void forget_nameless(std::uint64_t hash) = 0;
    /// Reports whether the join has changed the object. Called only if its type is watched, or in a join in place.
    virtual void note_joined(object const& o, bool has_changed) = 0;

    /// The joiner ends by calling either rows_are_joined() or join_failed().
    virtual void rows_are_joined() = 0;
    virtual void join_failed(std::string const& why) = 0;

protected:
    ~join_host() = default;
};

class state_joiner : public std::enable_shared_from_this<state_joiner> {
public:
    /// The joiner fills `in_memory` with the received states of the objects that are in memory on this node.
    state_joiner(join_host& host, object_codec const& codec, heads const& ours, heads const& theirs, std::uint32_t self,
                 std::map<type_and_key, object_state>& in_memory)
        : host_(host), codec_(codec), in_memory_(in_memory), objects_(ours, theirs, self) {}

    void join_rows() { join_after(-1); }
    void join_in_place(std::vector<type_and_key> names);

private:
    join_host& host_;
    object_codec const& codec_;
    std::map<type_and_key, object_state>& in_memory_;
    object_joiner objects_;
    bool in_place_ = false;
    std::set<std::uint64_t> damaged_;  // hashes of our rows that cannot be read
    std::set<std::uint64_t> nameless_; // hashes of the damaged rows whose type or key is lost
    std::string error_;

    template <class F> auto while_it_joins(F f) { return while_alive(weak_from_this(), std::move(f)); }
    void join_after(std::int64_t after);
    void join_pages(row_page const& ours, row_page&& theirs);
    void join_some(std::shared_ptr<std::vector<type_and_key>> const& names);

    // These functions return false if the state cannot be read any more. Then error_ says why.
    [[nodiscard]] bool join_up_to(std::int64_t last, row_page const& ours, row_page&& theirs);
    [[nodiscard]] bool join_rest();
    [[nodiscard]] bool join_one_in_place(type_and_key const& name, object_state&& theirs);
    [[nodiscard]] bool join_cold(type_and_key const& name, object_state const& row, object_state const* theirs);
    [[nodiscard]] bool note_for_memory(type_and_key const& name, object_state&& theirs);
    bool fail(std::string why);
    object_state no_row(type_and_key const& name) const;
};

} // namespace dunlin
