// Snapshot: an object as it was at one moment. Unlike a ref, it lets the compiler refuse a write.
//
//   dunlin::snapshot<room> seen = db.find<room>("lobby");     each ref converts to one
//
// Threads  Any thread may copy, read and destroy it, also after its node is gone.
#pragma once
#include "ref.hpp"

namespace dunlin {

/// Like pinned::frozen(), but a missing object gives an empty result, and a transaction may have changed the object.
pinned snapshot_or_nothing(pinned const& object);

template <class T> class snapshot {
    ref<T> object_;

public:
    snapshot() = default;
    /// Copies a live object or the copy of a transaction. Throws bad_call if the running atomic has changed it.
    snapshot(ref<T> const& object) : object_(snapshot_or_nothing(pinned_in(object)).as_meant_frozen()) {}

    ///@{
    /// False if there was no such object.
    bool exists() const { return object_ && object_.exists(); }
    explicit operator bool() const { return exists(); }
    ///@}
    ///@{
    /// The user's struct.
    T const* operator->() const& { return object_.operator->(); }
    [[gnu::always_inline]] T const* operator->() && { return std::move(object_).operator->(); }
    T const& operator*() const& { return *object_; }
    [[gnu::always_inline]] T const& operator*() && { return *std::move(object_); }
    ///@}
    ///@{
    /// As for a ref. A watch reports an erased object as a snapshot that has only its key.
    std::string const& key() const { return object_.key(); }
    std::optional<std::uint64_t> life() const { return object_.life(); }
    std::string json() const { return object_.json(); }
    ///@}
};

} // namespace dunlin
