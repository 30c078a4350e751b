// Pinned: keeps an object in memory. It is the part of ref<T> (ref.hpp) that does not depend on T.
#pragma once
#include "../crdt/object.hpp"
#include "error.hpp"
#include "one_moment.hpp"
#include "receipt.hpp"

namespace dunlin {

class object;
struct object_type;

std::string object_json(object const& o);
/// Copies the members one by one, as the program sees them: without expired elements, and without fields that the
/// program does not know. The copy is not connected to the object.
void copy_fields(struct_ops const& type, void const* from, void* to);

class pinned {
protected:
    std::shared_ptr<space_body> space_;
    object* object_ = nullptr;
    /// See tied().
    struct tie {
        std::uint64_t life = 0;
        std::uint32_t ends = 0; // see object::ends()
        bool is_tied = false;
        bool had_values = false;      // without any single value, it has shown its defaults all along
        bool can_tell_end = false;    // see is_gone()
        bool is_meant_frozen = false; // see as_meant_frozen()
    } tie_;

public:
    pinned() = default;
    /// Takes over one pin that the caller holds.
    pinned(std::shared_ptr<space_body> space, object* o) noexcept : space_(std::move(space)), object_(o) {}
    pinned(pinned const& other);
    pinned(pinned&& other) noexcept
        : space_(std::move(other.space_)), object_(std::exchange(other.object_, nullptr)), tie_(other.tie_) {}
    pinned& operator=(pinned other) noexcept {
        std::swap(space_, other.space_);
        std::swap(object_, other.object_);
        tie_ = other.tie_;
        return *this;
    }
    ~pinned();

    std::string const& key() const;
    /// True if something in the object has a value and the object has not expired.
    bool exists() const;
    /// True if this node has received everything that its peers had when it asked them. Then an object that does not
    /// exist here did not exist there either.
    bool synced() const;
    /// Erases the object. Changes that this node has not seen yet survive only if no object of its type was created.
    void erase() const;
    /// Returns the part of a bounded counter that no node can spend now. These are rights that earlier runs of a node
    /// still held when they ended, for example in a crash. value() includes them. They can be spent again after these
    /// runs are closed, unless they are withheld (escrow/ended_pockets.hpp).
    std::int64_t stranded(bounded_counter const& c) const;
    std::string json() const;
    /// A snapshot: a copy that does not follow the object, and refuses changes. It lacks ephemeral values. Throws
    /// not_found if the object does not exist. Inside an atomic, it throws bad_call if that has changed the object.
    /// Any thread may copy, read and destroy it.
    pinned frozen() const;
    /// For a snapshot that the program has asked for by name. A transaction may read it, although it is not checked.
    pinned as_meant_frozen() && {
        tie_.is_meant_frozen = true;
        return std::move(*this);
    }
    bool is_empty() const { return !object_; }
    /// Empty for a snapshot. Any thread may call it.
    std::string_view space_name() const;
    bool is_frozen() const { return object_ && !space_; }
    /// True for the private copy of a transaction whose function runs.
    bool is_in_transaction() const;
    friend object const& object_in(pinned const& one) { return one.held(); }
    /// For get() and create(): stands for the object that exists now, and not for its key. It never
    /// reaches a later object of that key. Once the object is gone, using its fields throws not_found.
    pinned tied(std::optional<std::uint64_t> to_life = {}) &&;
    /// The life (crdt/erase_wins.hpp) that a tied object or a snapshot stands for. Nothing for one from open().
    std::optional<std::uint64_t> life() const;
    /// True if it is tied, and its object was erased or has expired since. To empty the flags and collections of an
    /// object from open() does not end it, because a program may fill them again.
    bool is_gone() const { return tie_.can_tell_end ? has_ended() : tie_.is_tied && is_replaced(); }
    /// Throws not_found for such an object.
    void require_not_gone() const;
    /// Lets a tied object exist although the program empties its last value. This is a change.
    void keep_existing() const;
    /// The object does not expire while the result lives.
    one_moment hold_time() const;

protected:
    /// Throws bad_call if this ref is empty.
    object& held() const { return *not_empty(object_, "ref"); }
    /// In `for (x : snapshot()->field)`, C++20 destroys the snapshot before the loop begins. So each thread keeps the
    /// last few that it has used in that way, and the last one of each place in its running functions. The latter are
    /// for loops over a plain vector, whose iterators keep nothing. Inline the callers, so that each place differs.
    [[gnu::noinline]] void linger() const;
    /// Like held(), but it also throws if the object is live, and this thread lacks the lock of its threaded_node.
    object& used() const;
    /// Throws bad_call also for a snapshot.
    std::shared_ptr<space_body> const& own_space() const;
    /// The user's struct. If the object has expired, it is emptied first. `has_expiry`: the struct holds an expiry.
    void* user_struct(bool has_expiry) const;
    /// The same, but it does not look for defaults.
    void* fields(bool has_expiry) const;
    /// True if the object does not exist, unless the running turn has only emptied it and may fill it again.
    bool has_ended() const;
    /// Throws not_found if it is tied, and its object is gone.
    void require_tied_object() const;
    /// True if it is tied, and its key has a later object.
    bool is_replaced() const;
    object_type* held_type() const;
    call_start<receipt> spending(bounded_counter& from, std::int64_t n, std::chrono::nanoseconds deadline) const;
    /// Seals the running turn, then copies the object's struct to `to`. Copies nothing if the object has expired.
    void copy_to(struct_ops const& type, void* to) const;
};

} // namespace dunlin
