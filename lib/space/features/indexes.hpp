// Indexes: keeps all indexes of a space (crdt/indexed.hpp) up to date, and answers queries from them.
//
// The first query of an index puts it into the file (index_builder.hpp). From then on, each saved row brings its terms,
// and queries add the objects that are not saved yet (stored_index.hpp).
//
// An index may also have a copy in memory (index.hpp), which answers without the storage thread. It has one if it is
// small, if its queries have cost more than loading it would, or if a caller cannot wait. If the file cannot keep an
// index, that copy is made by reading all objects.
//
// A change of a cold object shows its terms only when the object is loaded, so such an object is loaded at once. A
// query is answered when no object waits to be loaded. So the answer includes all applied entries, and never only a
// part of an atomic. While a query waits, peers may change more objects that must be loaded. Then the space takes no
// more entries from peers until all of these objects are loaded.
//
// Objects also change without entries: when a peer's state is joined, the file is opened again, the clock is set back,
// or a run gets or loses its lease. Then the copies in memory and the patches are discarded, and made again when
// needed.
// If a read fails while a watch waits, it is tried again each second.
// Bounds   The file keeps at most 48 indexes of a type, and the last 8 only for single fields. All copies in memory
//          together may use half of the memory setting. Beyond that, a query that needs one fails with `memory_full`.
// Threads  Used only on the executor of the space.
#pragma once
#include "../core/index/index.hpp"
#include "../core/index/load_queue.hpp"
#include "space_parts.hpp"

namespace dunlin {

struct index_question;
struct indexed_type;

/// What indexes::check() has found so far.
struct index_checks {
    std::size_t running = 0, sound = 0, unchecked = 0;
    std::vector<std::pair<std::string, std::string>> damaged{}; // the type and the title
};

class indexes final : public space_observer {
public:
    static constexpr std::size_t stored_max = 48;

    explicit indexes(space_parts const& parts);
    ~indexes();

    field_index& of(object_type& type, index_shape const& shape);
    /// True if a query has made the index, in this run or in the file.
    static bool exists(field_index const& x);
    static index_shape const& shape_of(field_index const& x);
    /// True if the file has no room for it.
    static bool is_one_too_many(field_index const& x);
    static std::string const& title_of(field_index const& x);
    /// The index by which objects can be ordered by this field; null if none exists.
    field_index* find(object_type const& type, std::string_view field) const;

    // ---- queries (indexes_queries.cpp)
    /// The rows in the range, if the memory has them.
    std::optional<index_page> page_at_once(field_index& x, index_range const& range);
    /// True if it has called f as object_index::walk() does. A target is null only if its object is not in memory.
    bool walk_at_once(field_index& x, index_range const& range, walk_step f);
    /// Like page_at_once(), but if read() has been called for the index, it blocks to load it from the file.
    std::optional<index_page> page(field_index& x, index_range const& range);
    /// Calls the handler when the index includes everything that is applied now, and the rows differ from `last`.
    void read(field_index& x, index_range const& range, std::optional<index_page> last, page_handler handler);

    /// The key of the object that had this value of a unique field when it was last sought, or an empty one. It is only
    /// a hint, which spares the index.
    static std::string_view last_holder(object_type const& type, std::size_t offset, bytes_view value);
    void note_holder(object const& o, std::size_t offset, bytes_view value);

    // ---- for operators (indexes_stored.cpp)
    /// Puts the index into the file, although no query has asked for it.
    void prepare(object_type& type, index_shape const& shape);
    /// Called when a query first uses an index that was not prepared, and when one is dropped.
    std::function<void(std::string const& type, std::string const& definition, bool is_used)> on_use;
    /// Drops the indexes with this title (index_shape.hpp), and returns their number. A query makes one again.
    std::size_t drop(std::string const& type, std::string const& title);
    /// Begins to compare the indexes in the file with the rows. Damaged ones are built again.
    void check();
    index_checks checks();

    /// Call it if objects of the type may have changed unnoticed. changes_ended() must follow.
    void outdated(object_type& type);
    std::size_t bytes() const { return bytes_; }
    /// True while a query waits for objects that are being loaded: the space must take no more entries from peers.
    bool hold_back() const { return hold_; }

    // ---- events
    void object_changed(object& o, object_change const& change) override {
        if (o.type()->indexes && change.cause != change_cause::ephemeral) changed(o, change.members);
    }
    /// Loads the object if its terms may change.
    void cold_object_changed(object_type& type, std::string_view key, object_change const& change) override;
    /// Answers for the type are marked as not exact from now on.
    void object_unknown(object_type& type) override;
    void object_evicted(object& o) override {
        if (o.type()->indexes) evicted(o);
    }
    void add_terms(object const& o, row_terms& to) override;
    void type_declared(object_type& type) override;
    void started() override { take_stored(); }
    void rows_replaced() override;
    void entries_saved() override { look_at_file(); }
    void tick() override { look_at_file(); }
    /// Answers the queries that wait for a change.
    void changes_ended() override {
        if (moved_) notify();
    }
    void shut_out() override { stopped(); }
    void stopped() override;

private:
    using error_code = boost::system::error_code;
    static constexpr std::size_t query_work = 320; // the way to the storage thread costs as much as so many rows
    static constexpr std::size_t row_work = 8;     // so does a row that comes back, with the search for its object

    space_parts const space_;
    space_context& context_;
    space_objects& objects_;
    std::size_t bytes_max_;
    std::vector<std::unique_ptr<indexed_type>> all_; // in the order of creation
    std::size_t bytes_ = 0;
    bool moved_ = false, hold_ = false;
    std::unique_ptr<timer> timer_;
    std::int64_t timer_at_ms_;
    object_terms scratch_, saved_terms_;
    std::set<index_id> dropped_; // the file still has them

    // ---- indexes.cpp
    template <class Change> bool change_rows(field_index& x, Change f);
    void changed(object const& o, std::uint64_t members = struct_ops::all_members);
    void evicted(object const& o);
    void note_change(field_index& x, bytes_view key, object_terms const& terms);
    bool put(field_index& x, bytes_view key, object_terms const& terms, bool held);
    void take(field_index& x, object const& o);
    void take_all_terms(field_index& x, object const& o);
    void discard(field_index& x);
    void give_up_memory(field_index& x);
    void look_at_ends(field_index& x);
    void begin_reading(field_index& x);
    void end_reading(field_index& x);
    void list_objects(field_index& x);
    void list_after(field_index& x, std::int64_t after);
    void page_arrived(field_index& x, error_code ec, std::vector<std::shared_ptr<object>> const& objects,
                      std::int64_t last, bool end);
    void load(indexed_type& t, bytes_view key);
    void load_pending(indexed_type& t);
    void load_more(indexed_type& t);
    void loaded(indexed_type& t, load_queue::load const& l, error_code ec, object* o);
    void outdated(indexed_type& t);
    void hold_no_more();

    // ---- indexes_stored.cpp
    void take_stored();
    void drop_stored(index_id const& id);
    void look_at_file();
    void store(field_index& x);
    bool may_use_file(field_index const& x) const;
    boost::system::error_code why_it_has_no_room(field_index const& x) const;
    bool is_file_ready(field_index& x);
    std::size_t small_rows() const;
    std::size_t rows_paid_for(field_index const& x) const;
    bool fits(field_index const& x) const;
    bool is_answer(field_index& x, error_code ec, index_answer const& answer);
    void ask_file(field_index& x, std::shared_ptr<index_question> const& q);
    void copy_after(field_index& x, std::int64_t after);
    void copy_and_wait(field_index& x);
    bool take_terms(field_index& x, index_answer const& page);

    // ---- indexes_queries.cpp
    bool is_current_in_memory(field_index& x);
    index_page page_now(field_index& x, index_range const& range);
    static bool has_news(field_index const& x, index_question& q);
    void answer(field_index& x, bool is_between_turns = false);
    void answer_soon(field_index& x);
    bool deliver(std::shared_ptr<index_question> const& q, index_page page);
    void refuse(field_index& x, error_code ec, bool who_watches);
    void stall(field_index& x, error_code ec);
    void notify();
    void notify_soon();
    void wake();
};

} // namespace dunlin
