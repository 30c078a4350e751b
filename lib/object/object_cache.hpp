// Object cache: keeps the objects of a space that are in memory, and tracks those that are being loaded. The least
// recently used object is evicted first.
//
// An object in the cache is in one of these stages:
//
//   loading   load() was called, and the row is being read. make() then creates the object.
//   pinned    A ref, a watch or the running turn holds the object. It cannot be evicted.
//   idle      Nothing holds the object. make_room() may evict it, at once if its state is already saved.
//   leaving   make_room() has chosen the object, and its state is being saved. saved() then evicts it.
//
// make_room() does not count objects that are leaving. Otherwise it would evict more and more until the disk answers.
// Cost     Measuring an object takes time that grows with its size. So a busy object is measured less and less often.
// Threads  Used only on the executor of the space.
#pragma once
#include "object_table.hpp"
#include <boost/asio/any_completion_handler.hpp>
#include <boost/intrusive/list.hpp>
#include <boost/system/error_code.hpp>
#include <map>
#include <optional>

namespace dunlin {

using used_list = boost::intrusive::list<object, boost::intrusive::member_hook<object, object::hook, &object::used>,
                                         boost::intrusive::constant_time_size<false>>;

/// Receives the object, pinned.
using open_handler = boost::asio::any_completion_handler<void(boost::system::error_code, object*)>;

/// What the cache needs from its space.
class cache_host {
public:
    virtual void object_is_made(object& o) = 0;
    virtual void object_is_forgotten(object& o) = 0;
    /// Writes the state of the object to its row. saved() is called after that.
    virtual void save_state(object& o) = 0;
    /// True if the object holds rights (rights.hpp). It is not evicted until they are back in the reserve.
    virtual bool has_rights(object& o) const = 0;
    /// Puts the rights of the object back into the reserve. False: that is not possible at the moment.
    virtual bool put_rights_back(object& o) = 0;

protected:
    ~cache_host() = default;
};

class object_cache {
public:
    object_cache(cache_host& host, object_host& owner) : host_(host), owner_(owner) {}

    // ---- objects in memory
    object* find(object_type const& type, std::string_view key) const { return table_.find(type, key); }
    std::vector<object*> all() const { return table_.all(); }
    std::size_t size() const { return table_.size(); }
    object& make(object_type& type, std::string_view key);
    /// The same, for a caller that has computed object_hash() already.
    object& make(object_type& type, std::string_view key, std::uint64_t hash);
    void forget(object& o);
    void forget_all();
    void pin(object& o);
    /// Removes one pin. True: it was the last pin, and the caller must release or forget the object.
    [[nodiscard]] bool unpin(object& o);
    /// Marks an unpinned object as the most recently used. Called after its last unpin, or when it is used again.
    void release(object& o);
    /// Called when `o` replaces an older object. `o` takes over the pins and the `leaving` flag of the older one.
    void replace(object& o, std::uint32_t pins, bool was_leaving);

    // ---- memory
    std::size_t bytes() const { return bytes_; }
    /// True if all objects in memory are pinned.
    bool nothing_is_idle() const { return idle_.empty() && leaving_.empty(); }
    void measure(object& o);
    /// Evicts objects until the remaining ones use at most `bytes_max`. Looks at 256 objects at most, so that the
    /// executor can do other things. Returns true if it stopped at that limit after evicting some: call it again soon.
    bool make_room(std::size_t bytes_max);
    /// Evicts an object, which must not be pinned.
    void evict(object& o);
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

private:
    cache_host& host_;
    object_host& owner_;
    object_table table_;
    /// `idle_` has the unpinned objects, least recently used first. `leaving_` has those being saved for eviction.
    used_list idle_, leaving_;
    std::size_t bytes_ = 0, leaving_bytes_ = 0;
    std::map<type_and_key, std::vector<open_handler>> loading_;

    void hold(object& o);
    void leave(object& o);
};

} // namespace dunlin
