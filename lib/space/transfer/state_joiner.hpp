// State joiner: joins a received state with the objects of a space.
//
// Normally the state was received into separate rows. join_rows() then reads these rows and ours a page at a time, in
// the order of hashes. Each joined object replaces our row.
//
// If the state was written directly into the rows of the space (first_state.hpp), most rows need no join.
// join_in_place() then joins only the objects that it is given.
//
// Rows can safely be written one by one, because the space raises its version vector last. Objects in memory are not
// joined with the rows. The joiner only collects their received states, and join_residents() joins them in one step.
// Destroying the joiner stops the join. A new joiner may begin again, because joining twice gives the same result.
// Threads  Used only on the executor of the space.
#pragma once
#include "../core/state/incoming_state.hpp"
#include "../objects/space_objects.hpp"
#include "object_joiner.hpp"
#include <set>

namespace dunlin {

class state_joiner : public std::enable_shared_from_this<state_joiner> {
public:
    /// Called when all joined rows are on disk. Or with an error, if the received state cannot be read any more.
    using done_handler = std::function<void(std::string const& error)>;

    state_joiner(space_context const& context, space_file const& file, object_codec const& codec, heads const& ours,
                 space_objects& objects, incoming_state& theirs, done_handler done)
        : context_(context), file_(file), codec_(codec), objects_(objects), theirs_(theirs), done_(std::move(done)),
          joiner_(ours, theirs.heads, context.self) {}

    // ---- the rows. Call one of the two if there is a file
    void join_rows() { join_after(-1); }
    void join_in_place();

    // ---- the end
    /// Joins the objects that are in memory, and queues them for the file. Without a file, these are all objects.
    /// Returns those that may have changed, the reserved ones first.
    std::vector<object*> join_residents();
    /// Deletes the damaged rows whose type or key is lost, if the state has replaced them.
    void erase_nameless_rows();

private:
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
    struct cold_object {
        std::shared_ptr<object> read; // our object; null if its row is unreadable and the state cannot replace it
        bool is_known = true;         // false: the row could not be read, and `read` is an empty object
    };

    space_context const& context_;
    space_file const& file_;
    object_codec const& codec_;
    space_objects& objects_;
    incoming_state& theirs_;
    done_handler done_;
    object_joiner joiner_;
    std::set<std::uint64_t> damaged_;  // hashes of our rows that cannot be read
    std::set<std::uint64_t> nameless_; // hashes of the damaged rows whose type or key is lost
    std::string error_;

    template <class F> auto while_it_joins(F f) { return while_alive(weak_from_this(), std::move(f)); }
    void list_rows(std::uint32_t space, std::int64_t after, std::function<void(row_page&&)> then);
    void join_after(std::int64_t after);
    void join_pages(row_page const& ours, row_page&& theirs);
    void join_some(std::shared_ptr<std::vector<type_and_key>> const& names);
    void rows_are_joined();
    cold_object take_cold(type_and_key const& name, object_state const& row);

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
