// Space objects: has the objects of a space, in memory and in the file. It loads them, pins them and evicts them.
//
// An object is present, absent or unknown. A present object is in memory or cold. A cold object consists of its row in
// the file and its pending deltas in memory. An object is unknown if its row is damaged. An unknown object cannot be
// opened and is not part of a digest. It does not count as erased, and it is fetched from peers.
//
// Reserved objects hold what the space itself replicates: its schema, its closings and its leases. They are always in
// memory. If the row of one is damaged, an empty object takes its place, which is unknown.
// Threads  Used only on the executor of the space.
//
// Folder lib/space/objects/: the objects of a space and their rows. Read next: object_cache.hpp (who is evicted) and
// object_saver.hpp (what is written).
#pragma once
#include "../context/time_slice.hpp"
#include "delta_saver.hpp"
#include "object_saver.hpp"

namespace dunlin {

class space_objects {
public:
    using error_code = boost::system::error_code;

    space_objects(space_context& context, space_file& file, space_types& types, space_log& log, gossip_runner& gossip);

    // ---- getting an object
    /// Returns null if the object is not in memory. It is not pinned.
    object* find(object_type const& type, std::string_view key) const { return cache_.find(type, key); }
    /// Call it before each of several keys is opened; `at` is its position.
    void look_ahead(object_type const& type, std::span<std::string const> keys, std::size_t at) const {
        if (at % object_cache::prefetched_max) return;
        std::array<bytes_view, object_cache::prefetched_max> next;
        auto const count = std::min(next.size(), keys.size() - at);
        std::ranges::copy(keys.subspan(at, count), next.begin());
        cache_.prefetch(type, std::span(next).first(count));
    }
    /// Returns the object, pinned, if it is in memory. If not, a space with a file returns null; others create it.
    object* local(object_type& type, std::string_view key);
    /// Makes an object whose key was never used, without reading the file. It is pinned.
    object& create(object_type& type, std::string_view key);
    /// Loads the object if necessary. The handler gets it pinned, or an error. It is never called from here.
    void open(object_type& type, std::string key, open_handler handler);
    /// The object, pinned, if open() has nothing to wait for or to refuse, and the time slice is not used up. Or null.
    /// A cold object needs no wait if the store knows that it has no row.
    object* open_at_once(object_type& type, std::string const& key, bool is_on_executor = true);
    /// Counts a call that need not wait. False if it must let other work run first.
    bool may_go_on() { return slice_.may_go_on(); }
    /// Like open(), but it blocks while the row is read, and throws its errors. An atomic may be open.
    object& open_now(object_type& type, std::string const& key);
    /// Loads an object for a feature, calls f with it, and unpins it. Unlike open(), this works when the program holds
    /// all memory, because the object can be evicted right away. An unknown object is null, but no failure.
    void visit(object_type& type, std::string const& key, std::function<void(object*, bool has_failed)> f);
    /// Brings a cold object into memory, from a row that was just read. Returns null if the object is unknown.
    object* take_row(object_type& type, std::string const& key, std::uint64_t hash, object_state const& row);
    void pin(object& o) {
        context_.threads().look();
        cache_.pin(o);
    }
    /// See share_snapshot(). Call make_room() or unpin() afterwards.
    object* snapshot(object& o);
    /// The object may be evicted by this call.
    void unpin(object& o);

    // ---- reserved objects
    /// Called before the space starts. `opened` gets the object when it is in memory.
    void reserve(struct_ops const& ops, char const* key, std::function<void(object&)> opened);
    /// Opens the reserved objects one after the other. Without a file, all that happens in this call.
    void open_reserved(std::function<void()> done);
    /// Those that are open, beginning with the schema.
    std::vector<object*> const& reserved() const { return reserved_; }

    // ---- memory
    /// Evicts objects, and writes pending deltas to their rows, until the space is within its memory limit.
    void make_room();
    /// Evicts an object that is not pinned. If its row is not up to date, it is written first.
    void evict(object& o);
    /// Frees the objects without a pin. Call it when the space has stopped.
    void forget_idle();
    /// A feature that keeps data about objects counts it here. `grown` wraps around if the data has shrunk.
    void count_feature_bytes(std::size_t grown) { feature_bytes_ += grown; }
    /// True if so many deltas wait for cold objects that no more entries of peers may come.
    bool is_full() const { return cold_.received.bytes() > context_.setup.pending_bytes_max(); }
    /// Pulls the entries that were refused, if there is room for a good number of them now.
    void pull_refused();

    // ---- trouble
    bool is_unknown(object const& o) const { return cold_.is_unknown(o); }
    /// Called when the row of the object cannot be read. Raises an alarm, and asks peers for a state.
    void set_unknown(object_type& type, std::string const& key);
    /// Called when the disk is full. Fails each open() and each listing that waits for the write of a row.
    void disk_is_full();
    /// Keeps `f` until resume(). Call it while the state is_rebuilding().
    void after_rebuilding(std::function<void()> f) { after_rebuilding_.push_back(std::move(f)); }
    /// The rebuilding has ended, and any row may have changed. Goes on with the calls that have waited.
    void resume();
    /// Gives the objects of a type, which only the schema knew so far, the program's struct. They get new addresses.
    void relocate(object_type& type, struct_ops const& ops);
    /// Loads an object for which many deltas have come, if there is room. Otherwise each listing and each comparison
    /// would join them all again.
    void load_busy(object_type& type, std::string_view key);
    /// Has the processor fetch what each entry needs.
    void prefetch() const;
    /// Answers all calls that wait.
    void stop();

    // ---- the pieces, for the parts above that work on many objects
    object_cache& cache() { return cache_; }
    object_cache const& cache() const { return cache_; }
    cold_objects& cold() { return cold_; }
    cold_objects const& cold() const { return cold_; }
    object_rows& rows() { return rows_; }
    object_saver& saver() { return saver_; }
    delta_saver& deltas() { return deltas_; }
    /// Merges the counts of each node's retired runs into one sum. Call it before `o` is encoded or compared.
    void fold(object& o) { trimmer_.fold(o); }

    void check_invariants() const;

private:
    struct reservation {
        object_type* type;
        char const* key;
        std::function<void(object&)> opened;
    };
    space_context& context_;
    space_file& file_;
    space_types& types_;
    space_log& log_;
    gossip_runner& gossip_;
    object_cache cache_;
    cold_objects cold_;
    object_trimmer trimmer_;
    object_rows rows_;
    object_saver saver_;
    delta_saver deltas_;
    std::vector<reservation> reservations_;
    std::vector<object*> reserved_;
    std::vector<std::function<void()>> after_rebuilding_;
    time_slice slice_{context_};
    std::size_t feature_bytes_ = 0;
    bool is_eviction_posted_ = false;

    error_code why_not_to_open(object_type const& type, std::string const& key) const;
    error_code why_not_to_load();
    bool is_behind() const;
    std::optional<std::uint64_t> hash_without_row(object_type& type, std::string const& key);
    error_code explained_for(object_type const& type, std::string const& key, error_code ec) const;
    object* load_now(object_type& type, std::string const& key, error_code& ec);
    void take_reserved(error_code ec, object* found);
    void load(object_type& type, std::string const& key);
    void loaded(object_type& type, object_name const& name, error_code ec, object_state&& row);
    void end_load(object_type& type, std::string const& key, error_code ec, object* o);
    void fold_row(type_and_key const& name);
    void pass_on(object& o);
    void report_memory();
    bool evict_some(std::size_t bytes_max);
};

} // namespace dunlin
