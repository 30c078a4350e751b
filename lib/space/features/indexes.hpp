// Indexes: keeps all indexes of a space (index.hpp, crdt/indexed.hpp) up to date, and answers queries from them.
//
// The first query builds an index by reading all objects of the type, a page at a time. After that, the index follows
// each change. If an object in memory changes, its row in the index moves at once. An object that is not in memory must
// be loaded first. It is loaded only if an entry changes the indexed field, or may create or erase the object.
//
// A query is answered when no object waits to be loaded. So the answer includes all applied entries, and never only a
// part of an atomic. While a query waits, peers may change more objects that must be loaded. Then the space takes no
// more entries from peers until all of these objects are loaded.
//
// Objects also change without entries: when a peer's state is joined, the file is opened again, the clock is set back,
// or a run gets or loses its lease. Then the indexes are discarded, and the next query or a watch builds them again.
// If a read fails while a watch waits, it is tried again each second.
// Bounds   At most 64 objects are loaded at a time. If 65,536 objects wait to be loaded, the indexes of their type are
//          discarded. All indexes together may use half of the memory setting. Beyond that, a query fails with
//          `memory_full`.
// Threads  Used only on the executor of the space.
#pragma once
#include "../core/index/index.hpp"
#include "../core/index/load_queue.hpp"
#include "space_parts.hpp"

namespace dunlin {

struct index_question;
struct indexed_type;

class indexes final : public space_observer {
public:
    static constexpr std::size_t loads_max = 64, waiting_max = 65536, page_objects = 512;

    explicit indexes(space_parts const& parts);
    ~indexes();

    field_index& of(object_type& type, indexed_fields const& fields);
    /// The index on the field with this name; null: no query has asked for this index.
    field_index* find(object_type const& type, std::string_view field) const;
    /// The rows in the range, without waiting. Returns nothing if objects must first be read from the file. In that
    /// case it starts to build a missing index, but only if read() has been called for that index before.
    std::optional<index_page> page(field_index& x, index_range const& range);
    std::optional<std::size_t> rank(field_index& x, bytes_view key, index_range const& range);
    /// Calls the handler when the index includes everything that is applied now, and the rows in the range differ from
    /// those at `version`. If `version` is 0, the rows need not differ.
    void read(field_index& x, index_range const& range, std::uint64_t version, page_handler handler);

    /// Discards the indexes of the type, because objects may have changed unnoticed. changes_ended() must follow.
    void outdated(object_type& type);
    std::size_t bytes() const { return bytes_; }
    /// True while a query waits for objects that are being loaded: the space must take no more entries from peers.
    bool hold_back() const { return hold_; }

    // ---- events
    void object_changed(object& o, object_change const& change) override {
        if (o.type->indexes && change.cause != change_cause::ephemeral) changed(o);
    }
    /// Loads the object if its row in an index may change.
    void cold_object_changed(object_type& type, std::string_view key, object_change const& change) override;
    /// Answers for the type are marked as not exact from now on.
    void object_unknown(object_type& type) override;
    void rows_replaced() override;
    /// Answers the queries that wait for a change.
    void changes_ended() override {
        if (moved_) notify();
    }
    void shut_out() override { stopped(); }
    void stopped() override;

private:
    space_context& context_;
    space_objects& objects_;
    space_turns& turns_;
    object_lister& lister_;
    std::size_t bytes_max_;
    std::vector<std::unique_ptr<indexed_type>> all_; // in the order of creation
    std::size_t bytes_ = 0;
    bool moved_ = false, hold_ = false;
    std::unique_ptr<timer> timer_;
    std::int64_t timer_at_ms_;
    std::string scratch_;

    void changed(object const& o);
    void notify();
    void count(std::size_t grown);
    bool is_exact(field_index const& x) const;
    template <class Change> void change_row(field_index& x, bytes_view key, Change f);
    void clear(field_index& x);
    bool put(field_index& x, object const& o);
    void give_up_memory(field_index& x);
    void take(field_index& x, object const& o);
    void begin(field_index& x);
    void read_on(field_index& x, std::int64_t after);
    void page_arrived(field_index& x, boost::system::error_code ec, std::vector<std::shared_ptr<object>> const& objects,
                      std::int64_t last, bool end);
    void load(indexed_type& t, bytes_view key);
    void load_more(indexed_type& t);
    void loaded(indexed_type& t, load_queue::load const& l, boost::system::error_code ec, object* o);
    void outdated(indexed_type& t);
    void look(field_index& x);
    void notify_soon();
    bool has_news(field_index& x, index_question& q);
    void answer(field_index& x);
    void hold_no_more();
    void wake();
    void refuse(field_index& x, boost::system::error_code ec, bool who_watches);
    void look_at_ends(field_index& x);
    index_page page_now(field_index& x, index_range const& range);
};

} // namespace dunlin
