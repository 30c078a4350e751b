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
//
// Folder lib/index/: objects in the order of a field. Read next: index.hpp (the tree itself) and load_queue.hpp.
#pragma once
#include "../../net/system/seams.hpp"
#include "../call/thread_check.hpp"
#include "../object/object_cache.hpp"
#include "index.hpp"
#include "load_queue.hpp"
#include <boost/system/error_code.hpp>
#include <memory>

namespace dunlin {

struct index_question;
struct indexed_type;

/// Receives a page of objects in the order of their hashes. `last`: the hash of the last one. `end`: none follows.
using object_page = std::function<void(boost::system::error_code, std::vector<std::shared_ptr<object>> const&,
                                       std::int64_t last, bool end)>;

/// What the indexes need from their space.
class index_host {
public:
    virtual bool stopped() const = 0;
    /// Expires when the space is destroyed. Callbacks that may run later check it first (while_alive.hpp).
    virtual std::weak_ptr<void const> life() const = 0;
    /// Ends the running turn, so that a query sees its changes. Inside an atomic, a query sees the state from before
    /// the atomic.
    virtual void end_turn_before_a_look() = 0;
    /// Calls f soon, unless the space has stopped by then.
    virtual void later(std::function<void()> f) = 0;
    /// Called when hold_back() becomes false. The space asks its peers again for the entries that it has refused.
    virtual void take_in_again() = 0;
    /// The error memory_full. Its message names the setting whose limit was reached.
    virtual boost::system::error_code memory_full() const = 0;

    // ---- objects
    /// Returns null if the object is not in memory.
    virtual object* in_memory(object_type& type, std::string_view key) = 0;
    virtual void open(object_type& type, std::string key, open_handler handler) = 0;
    virtual void unpin(object& o) = 0;
    virtual void each_object(object_type* type, std::int64_t after, std::size_t limit, object_page done) = 0;
    /// True while the rows of the file change, because a state is being joined or the file is being read again.
    virtual bool rebuilding() const = 0;
    /// True if the stored objects do not match the version vector. None can be loaded until a peer has sent its state.
    virtual bool rows_mislead() const = 0;

protected:
    ~index_host() = default;
};

class indexes {
public:
    static constexpr std::size_t loads_max = 64, waiting_max = 65536, page_objects = 512;

    /// `bytes_max` is the memory limit for all indexes together.
    indexes(index_host& host, clock& time, any_io_executor executor, thread_check& threads, std::size_t bytes_max);
    ~indexes();

    field_index& of(object_type& type, indexed_field const& field);
    /// The index on the field with this name; null: no query has asked for this index.
    field_index* find(object_type const& type, std::string_view field) const;
    /// The rows in the range, without waiting. Returns nothing if objects must first be read from the file. In that
    /// case it starts to build a missing index, but only if read() has been called for that index before.
    std::optional<index_page> page(field_index& x, index_range const& range);
    std::optional<std::size_t> rank(field_index& x, bytes_view key, index_range const& range);
    /// Calls the handler when the index includes everything that is applied now, and the rows in the range differ from
    /// those at `version`. If `version` is 0, the rows need not differ.
    void read(field_index& x, index_range const& range, std::uint64_t version, page_handler handler);

    /// An object in memory has changed: updates its rows.
    void changed(object const& o);
    /// Called when an entry changes an object that is not in memory. Loads the object if its row may change. `members`
    /// has a bit for each changed field.
    void waits(object_type& type, bytes_view key, std::uint64_t members);
    /// Called when an object of this type is damaged in the file. Answers for the type are then marked as not exact.
    void unknown(object_type& type);
    /// The rows in the file may differ from those that were read: all indexes must be read again.
    void outdated();
    /// The same for the indexes of one type. The caller must call notify().
    void outdated(object_type& type);
    /// A turn or an entry has ended: answers the queries that wait for a change.
    void notify();
    void stop();
    std::size_t bytes() const { return bytes_; }
    /// True while a query waits for objects that are being loaded: the space must take no more entries from peers.
    bool hold_back() const { return hold_; }

private:
    index_host& host_;
    clock& time_;
    any_io_executor executor_;
    thread_check& threads_;
    std::size_t bytes_max_;
    std::vector<std::unique_ptr<indexed_type>> all_; // in the order of creation
    std::size_t bytes_ = 0;
    bool moved_ = false, hold_ = false;
    std::unique_ptr<timer> timer_;
    std::int64_t timer_at_ms_;
    std::string scratch_;

    bool is_exact(field_index const& x) const;
    template <class Change> void change(field_index& x, bytes_view key, Change f);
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
