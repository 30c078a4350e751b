// Ref: an object held in memory, used like a pointer to the user's struct.
//
// A ref pins its object: the object stays in memory while the ref exists. key<T> names an object without pinning it.
// After erase() a ref shows an empty object. The next write through it creates the object again, unless an erase wins.
// For a ref from get() or create(), see pinned::tied().
// A ref may outlive its node and its event loop, but you must not write through it then.
// Errors   Every use of an empty ref throws bad_call. Test a ref that comes from local() with `if`.
// Threads  Use a ref on the executor of its space. A snapshot may be used anywhere.
#pragma once
#include "pinned.hpp"
#include "watch.hpp"
#include <cassert>

namespace dunlin {

/// The name of an object. It does not keep the object in memory.
template <class T> struct key {
    std::string name;
    explicit key(std::string n) : name(std::move(n)) {}
};

template <class T> class ref : private pinned {
public:
    ref() = default;
    /// Takes over one pin that the caller holds.
    ref(std::shared_ptr<space_body> space, object* o) noexcept : pinned(std::move(space), o) {}
    explicit ref(pinned&& p) noexcept : pinned(std::move(p)) {}

    /// True if this ref holds an object.
    explicit operator bool() const { return object_; }
    /// The user's struct. If the object has expired (crdt/expiry.hpp), the struct is empty, and the first change
    /// creates the object again.
    T* operator->() const& { return static_cast<T*>(user_struct(holds<expiry, T>())); }
    ///@{
    /// The same. A temporary snapshot lasts until a loop over one of its fields has begun.
    [[gnu::always_inline]] T* operator->() && {
        if (is_frozen()) linger();
        return operator->();
    }
    T& operator*() const& { return *operator->(); }
    [[gnu::always_inline]] T& operator*() && { return *std::move(*this).operator->(); }
    ///@}
    /// These functions do not depend on T. They are described in pinned.hpp.
    using pinned::erase, pinned::exists, pinned::json, pinned::key, pinned::stranded, pinned::synced;
    using pinned::life;
    /// Spends n > 0 from a bounded counter of this object. If this node holds too few rights to spend, it asks its
    /// peers for more.
    ///   a receipt                n was spent; co_await saved() or copies() of the receipt, as after any change
    ///   too_few_rights, thrown   the counter is lower than n, as far as this node has seen
    ///   timed_out, thrown        the counter is high enough, but the rights did not arrive before the deadline
    ///   bad_amount, thrown       n is 0 or negative
    /// After an error, nothing was spent, and nothing will be spent later.
    template <class Token = default_token> auto spend(bounded_counter& from, std::int64_t n,
                                                      time_span<std::chrono::nanoseconds> deadline,
                                                      Token&& token = Token()) const {
        return wait_for<void(boost::system::error_code, receipt)>(std::forward<Token>(token),
                                                                  spending(from, n, deadline));
    }
    /// Returns a copy of the struct, which later changes do not affect. Do not call it inside an atomic: it seals all
    /// changes that were made before it.
    T snapshot() const {
        T copy;
        copy_to(struct_of<T>(), &copy);
        return copy;
    }
    /// The same as a ref, which also has the key: see pinned::frozen().
    ref frozen() const { return ref(pinned::frozen().as_meant_frozen()); }
    /// Reports the present state first, then every change. Changes that you do not fetch in time are joined into one.
    /// With when::saved it reports a change only when it is on the disk of this node.
    dunlin::watch<T> watch(object_watch::when w = object_watch::when::applied) const {
        return dunlin::watch<T>(space_, std::make_unique<object_watch>(own_space(), object_, held_type(), w));
    }
    /// For the library: the part that does not depend on T.
    friend pinned const& pinned_in(ref const& one) { return one; }
    friend bool operator==(ref const& a, ref const& b) { return a.object_ == b.object_; }
};

} // namespace dunlin
