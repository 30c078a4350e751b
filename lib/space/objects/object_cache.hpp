// Object cache: keeps the objects of a space that are in memory, and tracks those that are being loaded. The least
// recently used object is evicted first.
//
// An object in the cache is in one of these stages:
//
//   loading   load() was called, and the row is being read. make() then creates the object.
//   pinned    A ref, a watch or the running turn holds the object. It cannot be evicted.
//   idle      Nothing holds the object. It may be evicted, at once if its state is already saved.
//   leaving   leave() was called, and the object is being saved. saved() then evicts it.
//
// Eviction does not count objects that are leaving. Otherwise it would take more and more until the disk answers.
// Cost     Measuring an object takes time that grows with its size. So a busy object is measured less and less often.
// Threads  Used only on the executor of the space.
#pragma once
#include "../context/space_context.hpp"
#include "../core/object/object_table.hpp"
#include <boost/asio/any_completion_handler.hpp>
#include <boost/intrusive/list.hpp>
#include <boost/system/error_code.hpp>
#include <map>
#include <optional>
#include <span>

namespace dunlin {

using used_list = boost::intrusive::list<object, boost::intrusive::member_hook<object, object_hook, &object::used>,
                                         boost::intrusive::constant_time_size<false>>;

/// Receives the object, pinned.
using open_handler = boost::asio::any_completion_handler<void(boost::system::error_code, object*)>;

class object_cache {
public:
    /// The objects belong to `owner`. The observer of `context` hears when they come and go.
    object_cache(space_context const& context, object_host& owner) : context_(context), owner_(owner) {}
    ~object_cache();
    object_cache(object_cache const&) = delete;

    // ---- objects in memory
    object* find(object_type const& type, std::string_view key) const { return table_.find(type, key); }
    /// Has the processor fetch the objects of the first keys together, because waiting for memory is most of an open.
    void prefetch(object_type const& type, std::span<bytes_view const> keys) const;
    static constexpr std::size_t prefetched_max = 16;
    std::vector<object*> all() const { return table_.all(); }
    std::size_t size() const { return table_.size(); }
    object& make(object_type& type, std::string_view key);
    /// The same, for a caller that has computed object_hash() already.
    object& make(object_type& type, std::string_view key, std::uint64_t hash);
    void forget(object& o);
    void pin(object& o);
    /// Removes one pin. True: it was the last pin, and the caller must release or forget the object.
    [[nodiscard]] bool unpin(object& o);
    /// Marks an unpinned object as the most recently used. Called after its last unpin, or when it is used again.
    void release(object& o);
    /// Called when `o` replaces an older object. `o` takes over the pins and the `leaving` flag of the older one.
    void replace(object& o, std::uint32_t pins, bool was_leaving);

    // ---- memory
    std::size_t bytes() const { return bytes_; }
    /// Without the objects that leave as soon as they are saved.
    std::size_t staying_bytes() const { return bytes_ - leaving_bytes_; }
    /// True if an object of a type of the program is pinned. It looks at all objects.
    bool has_refs() const;
    /// True if all objects in memory are pinned.
    bool nothing_is_idle() const { return idle_.empty() && leaving_.empty(); }
    void measure(object& o);
    /// The idle object to evict next. Null if there is none, or if the objects that stay use at most `bytes_max`.
    object* next_to_evict(std::size_t bytes_max) {
        return staying_bytes() > bytes_max && !idle_.empty() ? &idle_.front() : nullptr;
    }
    /// Marks an idle object, which is being saved, for eviction.
    void leave(object& o);
    /// Cancels the eviction of an object that has changed, because the state that is being saved lacks the change.
    void stay(object& o);
    /// Called when the store answers a write of the object's state. If the object was waiting for this write in order
    /// to be evicted, it is evicted now, unless `may_leave` is false or it has changed again.
    void saved(object& o, bool may_leave);

    // ---- objects that are being loaded
    /// Notes that a load of the object begins. Returns false if the object is already being loaded.
    bool load(type_and_key const& name) { return loading_.try_emplace(name).second; }
    bool load(type_and_key const& name, open_handler handler);
    bool is_loading(type_and_key const& name) const { return loading_.contains(name); }
    /// True if a handler is waiting for the object to be loaded.
    bool is_awaited(type_and_key const& name) const;
    std::size_t loads() const { return loading_.size(); }
    /// Ends a load, successful or not, and returns the waiting handlers. Returns nullopt if there was no such load.
    std::optional<std::vector<open_handler>> end_load(type_and_key const& name);
    /// Ends all loads, and returns the handlers that were waiting for them.
    std::vector<open_handler> end_loads();

    void check_invariants() const;

private:
    space_context const& context_;
    object_host& owner_;
    /// `idle_` has the unpinned objects, least recently used first. `leaving_` has those being saved for eviction.
    used_list idle_, leaving_;
    std::size_t bytes_ = 0, leaving_bytes_ = 0;
    /// In `for (x : open()->field)`, the ref ends before the loop begins. So the object of the last ref is freed later.
    object const* last_released_ = nullptr;
    std::unique_ptr<object, void (*)(object*)> lingering_{nullptr, object::destroy};
    std::map<type_and_key, std::vector<open_handler>> loading_;
    object_table table_; // last, because it is large (space_objects::prefetch)

    void hold(object& o);
};

} // namespace dunlin
