// State joiner: joins a received state with the objects of a space that are not in memory.
//
//   join_rows()      the state has rows of its own: ours and theirs are read a page at a time, in the order of hashes,
//                    and the joined object replaces our row
//   join_in_place()  the state lies in the rows of the space (first_state.hpp): only the named objects are joined
//
// Each row is safe alone, as the space raises its version vector last. Objects in memory are not joined here: the space
// joins all of them in one step at the end. What the state has of them is noted for that.
// If the joiner is destroyed, it does nothing more. A later one may begin again: to join twice gives the same result.
// Threads  the executor of the space.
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
    std::int64_t last = 0; // greatest hash; hash_max: no row follows
};

/// What the joiner needs from its space.
class join_host {
public:
    enum class rows_of : std::uint8_t { space, state };
    /// Lists the rows after this hash. Rows that were written before are in the list.
    virtual void list_rows(rows_of whose, std::int64_t after, std::function<void(row_page&&)> then) = 0;
    /// Loads the rows of these objects, in this order, when all queued rows are written.
    virtual void load_rows(std::vector<type_and_key> const& names,
                           std::function<void(std::vector<object_state>&&)> then) = 0;
    /// The objects for which deltas wait, and those whose rows cannot be read.
    virtual std::vector<type_and_key> cold_names() = 0;
    virtual object* in_memory(object_type& type, std::string_view key) = 0;

    struct cold_object {
        std::shared_ptr<object> read; // null: the object stays unknown, as the peer's state lacks entries for it too
        bool is_known = true;         // false: the row could not be read, and `read` is an empty object
    };
    /// The object from its row and from the deltas that wait for it. These are used up. `reach`: see object_joiner.
    virtual cold_object take_cold(type_and_key const& name, object_state const& row, version_vector const& reach) = 0;
    /// Writes the row of the object. `state` empty: deletes it.
    virtual void write_joined(object const& o, std::string state) = 0;
    /// A damaged row with this hash, whose name is lost, hides no object any more.
    virtual void forget_nameless(std::uint64_t hash) = 0;
    /// Reports whether the join has changed the object. Called only for objects that are watched.
    virtual void note_joined(object const& o, bool has_changed) = 0;

    /// The joiner ends by calling one of the following functions.
    virtual void rows_are_joined() = 0;
    virtual void join_failed(std::string const& why) = 0;

protected:
    ~join_host() = default;
};

class state_joiner : public std::enable_shared_from_this<state_joiner> {
public:
    /// `in_memory`: gets what the state has of objects that are in memory here.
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
    std::set<std::uint64_t> nameless_; // of those whose names are lost
    std::string error_;

    template <class F> auto while_it_joins(F f) { return while_alive(weak_from_this(), std::move(f)); }
    void join_after(std::int64_t after);
    void join_pages(row_page const& ours, row_page&& theirs);
    void join_some(std::shared_ptr<std::vector<type_and_key>> const& names);

    // False: the state cannot be read any more, and error_ says why.
    [[nodiscard]] bool join_up_to(std::int64_t last, row_page const& ours, row_page&& theirs);
    [[nodiscard]] bool join_rest();
    [[nodiscard]] bool join_one_in_place(type_and_key const& name, object_state&& theirs);
    [[nodiscard]] bool join_cold(type_and_key const& name, object_state const& row, object_state const* theirs);
    [[nodiscard]] bool note_for_memory(type_and_key const& name, object_state&& theirs);
    bool fail(std::string why);
    object_state no_row(type_and_key const& name) const;
};

} // namespace dunlin
