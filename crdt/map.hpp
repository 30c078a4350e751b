// type: kind M
// Map: maps keys to children, which are fields of any type and can be nested to any depth. It is an observed-remove map
// in which updates win.
//
// Concurrent  changes below one key are joined, even if several nodes created the child, because a child is identified
//             by (key, type). An erase removes the changes below the key that it has seen. Concurrent changes stay.
//
// A delta names the dots that a clear has removed, and has the n changed children. A state has all children
// (notation: bytes/codec.hpp):
//   delta := u 2 * n + cleared | [u m, m x {u writer, u number}] | n x {key, child's delta}
//   state := u n, n x {key, child's state}, by key
//
// A key exists while something below it is live. bag["sword"] is a name (map, key), not a reference. So reading creates
// nothing, and the name stays valid when the element is erased and created again. A child that was created but not
// written is deleted when the turn is sealed. ordered(), from() and range() read in the order of the keys. An erased
// child stays in memory only if it has a tombstone (crdt/counter.hpp).
//
// Size    A map takes 16 bytes. Each key takes about 32 bytes plus its child.
// Cost    An operation on one key is O(1). clear and erase are O(removed data). Their delta is O(writers) if they
//         remove no counters.
// Errors  out_of_bound for a key above 1 MiB.
// Source  observed-remove map with one causal context: Almeida, Shoker, Baquero 2018 (JPDC 111), section 7.
#pragma once
#include "set.hpp"
#include "type/dot_calls.hpp"
#include "type/table.hpp"
#include "type/type_ops.hpp"
#include <array>
#include <iterator>
#include <optional>
#include <span>

namespace dunlin {

template <class T> type_ops const& ops_of(); // crdt/object.hpp

/// A map whose keys are bytes. map_ops works on it; map<K, V> adds the C++ types.
class map_body : public field {
    friend class map_ops;
    friend class row_loop;
    friend class tree_shape;
    friend struct turn_marks;
    class rows;
    std::uint32_t size_ = 0; // live children that this turn has not changed
    std::unique_ptr<rows> rows_;

    /// In a snapshot, these stand in for the table.
    frozen_rows const* frozen() const;
    bool still_has(row_loop const& at) const { return look(at.key()) == at.child(); }

protected:
    map_body();
    map_body(map_body&& other);
    ~map_body();

    /// A loop in the order of the keys.
    class ordered_loop : public row_loop {
        std::optional<std::string> to_;
        boost::container::small_vector<std::uint32_t, 32> ahead_; // positions
        bool has_read_all_ = false;

        void read(bytes_view from, bool past);

    public:
        ordered_loop() = default;
        ordered_loop(map_body const& of, bytes_view from, std::optional<std::string> to);
        void next();
    };

    row_loop begin_loop() const;
    bool erase_key(bytes_view key);
    void const* look(bytes_view key) const;
    std::uint32_t row_count() const;
    /// shown() returns the child at a position if it is live and has not expired, else null. held() does the same, but
    /// also returns a child that has expired.
    void const* shown(std::uint32_t at) const;
    void const* held(std::uint32_t at) const;
    void const* child_at(std::uint32_t at) const;
    bytes_view key(std::uint32_t at) const;

    std::size_t live_count() const;
    /// Finds shown children in the order of their keys. Starts at key `from`, or after it if `past` is true. Stops
    /// before `to`, unless `to` is null. Writes their positions to `out`, and returns how many it has found.
    std::size_t in_order(bytes_view from, bool past, bytes_view const* to, std::span<std::uint32_t> out) const;

public:
    void clear();
    /// The number of keys. O(1), or O(n) if the elements have deadlines (expiry.hpp).
    std::size_t size() const;
    bool empty() const { return size() == 0; }

    /// For element<V>: returns the element at `path` in nested maps, or null. The path has one key for each map. If a
    /// key leads to a struct and the path goes on, the byte offset of the next map in that struct comes after the key.
    void const* look_path(bytes_view path) const;
    /// Like look_path(), but creates missing children. `child` is the type of this map's elements.
    void* reach_path(type_ops const& child, bytes_view path);
    /// Returns the outermost map above this one, and the path from there to this one. The outermost map stays when
    /// elements are erased and created again.
    map_body& outermost(encoder& path, type_ops const*& child);
};
static_assert(sizeof(map_body) == 16);

std::unique_ptr<type_ops const> make_map_ops(char key_kind, type_ops const& child, value_type_test key = {});

template <class K, class V> class map;

/// The name of this namespace is a hint to the user. g++ prints it in its error for `avatars["ada"].name`, which must
/// be written with an arrow: avatars["ada"]->name.
inline namespace members_by_arrow {

/// The result of map[key]. It refers to an element by the outermost map and the keys that lead from there to the
/// element. So it stays valid as long as the object does, even if elements are erased meanwhile.
template <class V> class element
    : public std::conditional_t<std::derived_from<V, field>, dot_calls<element<V>, V>, any_element> {
    map_body* map_;
    type_ops const* child_; // the type of map_'s children
    std::string path_;

    field_anchor anchor_; // for a map in an element of a list

    template <class> friend class element;
    template <class Outer> element(element<Outer> const& in, std::string path)
        : map_(in.map_), child_(in.child_), path_(std::move(path)), anchor_(in.anchor_) {}

    V& reach() const {
        anchor_.require();
        return *static_cast<V*>(map_->reach_path(*child_, path_));
    }
    V const* look() const { return static_cast<V const*>(anchor_.holds() ? map_->look_path(path_) : nullptr); }
    /// Its fields refuse changes by themselves.
    V* in_snapshot(owner& refusing) const {
        static auto const& blank = *new auto(make_element(ops_of<V>(), refusing));
        auto const* const found = look();
        return found ? const_cast<V*>(found) : reinterpret_cast<V*>(blank.get() + 1);
    }
    static V const& nothing() {
        static V const empty{};
        return empty;
    }

public:
    element(map_body& m, type_ops const& child, std::string path)
        : map_(&m), child_(&child), path_(std::move(path)), anchor_(m) {}

    /// True if something under this key is live.
    explicit operator bool() const requires(!std::convertible_to<V const&, bool>) { return look(); }
    bool exists() const { return look(); }
    /// The child, or an empty V if there is none.
    V const& operator*() const {
        auto v = look();
        return v ? *v : nothing();
    }
    /// For changes, and for calls of methods: creates the child if it is missing.
    V* operator->() const {
        anchor_.require();
        auto* const refusing = map_->is_attached() && !map_->is_dirty() ? map_->head().up->read_only() : nullptr;
        return refusing ? in_snapshot(*refusing) : &reach();
    }
    template <class T>
    requires std::convertible_to<V const&, T>
    operator T() const { return **this; }

    /// For a field with operator(): online["alice"](30s).
    template <class X> void operator()(X&& x) const requires requires(V& v) { v(x); }
    { reach()(std::forward<X>(x)); }
    template <class X> element const& operator+=(X&& x) const requires requires(V& v) { v += x; }
    {
        reach() += std::forward<X>(x);
        return *this;
    }
    template <class X> element const& operator-=(X&& x) const requires requires(V& v) { v -= x; }
    {
        reach() -= std::forward<X>(x);
        return *this;
    }
    template <class X>
    requires(std::derived_from<V, for_sums_use_dunlin_counter> && !requires(V & v, X&& x) { v += x; }) void
    operator+=(X&&) const = delete; // assign the new value, or for sums use dunlin::counter
    element const& operator++() const requires requires(V& v) { ++v; }
    {
        ++reach();
        return *this;
    }
    element const& operator--() const requires requires(V& v) { --v; }
    {
        --reach();
        return *this;
    }
    auto operator++(int) const requires requires(V& v) { v++; }
    { return reach()++; }
    auto operator--(int) const requires requires(V& v) { v--; }
    { return reach()--; }
    element(element const&) = default;
    element(element&&) = default;
    element& operator=(element const&) & = default; // rebinds this variable; writes nothing to the map
    element& operator=(element&&) & = default;
    /// scores["ann"] = scores["bob"] writes the value.
    void operator=(element const& other) const&& requires requires(V& v) { v = v.value(); }
    { reach() = (*other).value(); }
    void operator=(element const& other) const&& requires assignable_set<V> { reach() = *other; }
    template <assignable_set Set = V> element const& operator=(typename Set::braced_list all) const {
        reach() = all;
        return *this;
    }
    template <class X = typename braces<V>::type> element const& operator=(X&& x) const
        requires(!std::same_as<std::remove_cvref_t<X>, element> && requires(V & v) { v = std::forward<X>(x); }) {
        reach() = std::forward<X>(x);
        return *this;
    }
    /// For a map in a map: names an element of the inner map. Creates nothing.
    template <class Key> auto operator[](Key const& k) const requires requires { typename V::mapped_type; }
    {
        check_times(k);
        encoder path;
        path.raw(path_);
        path.bytes(value_bytes<typename V::key_type>(k).view());
        return element<typename V::mapped_type>(*this, path.take());
    }

    friend bool operator==(element const& a, element const& b) requires requires(V const& v) { v == v; }
    { return *a == *b; }
    template <class U>
    friend bool operator==(element const& e, U const& x) requires(!std::derived_from<U, any_element> &&
                                                                  requires(V const& v) { v == x; }) {
        return *e == x;
    }
    /// Prints a struct, or a field that prints as its value. Other elements are printed through a conversion: to
    /// shown_field (type_ops.hpp), or to a type for which the program defines <<.
    template <text_stream Out>
    requires(!std::derived_from<V, field> ||
             prints_as_value<V>) friend std::basic_ostream<char, typename Out::traits_type>&
    operator<<(Out& out, element const& e) {
        if constexpr (std::derived_from<V, field>)
            return out << *e;
        else
            return out << json_text(ops_of<V>(), &*e);
    }
};

} // namespace members_by_arrow

template <class K, class V> class map : public map_body {
public:
    using key_type = checked<K>;
    using mapped_type = V;
    using key_view = typename value_codec<K>::view;
    using argument = typename set<K>::argument;

    map() = default;
    map(map&&) = default;

    element<V> operator[](argument k) {
        check_times(k);
        encoder path;
        auto child = &ops_of<V>();
        auto& root = outermost(path, child);
        path.bytes(value_bytes<K>(k).view());
        return element<V>(root, *child, path.take());
    }
    V const* find(argument k) const { return static_cast<V const*>(look(value_bytes<K>(k).view())); }
    bool contains(argument k) const { return find(k); }
    /// Returns true if the key was in the map.
    bool erase(argument k) { return erase_key(value_bytes<K>(k).view()); }

    /// Gives pairs of key and child. The map may change during a loop (type/row_loop.hpp). A pair lasts as long as its
    /// iterator, and after that until the next change.
    template <class Loop> class basic_iterator {
        Loop loop_;

    public:
        using value_type = std::pair<key_view, V const&>;
        using difference_type = std::ptrdiff_t;

        basic_iterator() = default;
        explicit basic_iterator(Loop loop) : loop_(std::move(loop)) {}
        value_type operator*() const {
            key_view k{};
            value_codec<K>::get(loop_.key(), k);
            return {k, *static_cast<V const*>(loop_.child())};
        }
        basic_iterator& operator++() {
            if constexpr (std::same_as<Loop, row_loop>)
                loop_.template next<map_body>();
            else
                loop_.next();
            return *this;
        }
        basic_iterator operator++(int) {
            auto before = *this;
            ++*this;
            return before;
        }
        bool operator==(basic_iterator const& other) const { return loop_ == other.loop_; }
        bool operator==(std::default_sentinel_t) const { return loop_.has_ended(); }
    };
    /// In no order.
    using iterator = basic_iterator<row_loop>;
    iterator begin() const { return iterator(begin_loop()); }
    iterator end() const { return {}; }

    /// Encodes k as a bound of a range of keys. Older releases may have stored the key 0.0 as -0.0, which sorts just
    /// before it. So for 0.0 this returns the bytes of -0.0, and both keys fall on the same side of the bound.
    static std::string bound(argument k) {
        if constexpr (std::floating_point<K>)
            if (k == 0) {
                encoder least;
                value_codec<K>::put(least, -K(0));
                return least.take();
            }
        return std::string(value_bytes<K>(k).view());
    }

    /// Pairs of key and child in the order of the keys: numbers by size, strings by bytes. The first use sorts the
    /// keys. From then on the map keeps the order: 48 bytes more per key, and O(log n) more for each new or erased key.
    class ordered_view {
        map const* of_;
        field_anchor anchor_;
        std::string from_;
        std::optional<std::string> to_;

    public:
        using iterator = basic_iterator<ordered_loop>;

        ordered_view(map const& of, std::string from, std::optional<std::string> to)
            : of_(&of), anchor_(of), from_(std::move(from)), to_(std::move(to)) {}
        iterator begin() const { return anchor_.holds() ? iterator(ordered_loop(*of_, from_, to_)) : iterator(); }
        std::default_sentinel_t end() const { return {}; }
    };
    ordered_view ordered() const { return {*this, {}, std::nullopt}; }
    /// Keys from k on.
    ordered_view from(argument k) const { return {*this, bound(k), std::nullopt}; }
    /// Keys from `first` on, and before `end`.
    ordered_view range(argument first, argument end) const { return {*this, bound(first), bound(end)}; }

    /// Calls f(key, child) for all live children, also for those that have expired but are not erased yet (expiry.hpp).
    template <class F> void each_held(F f) const {
        for (std::uint32_t p = 0; p < row_count(); ++p) {
            key_view k{};
            value_codec<K>::get(key(p), k);
            if (auto v = held(p)) f(k, *static_cast<V const*>(v));
        }
    }

    static type_ops const& of() {
        static auto const& one = *new auto([] {
            if (ops_of<V>().size() != sizeof(V))
                throw_bad_struct(
                    "a map value that derives from a field type must not add data members: they would not be stored");
            if (ops_of<V>().is_ephemeral_alone())
                throw_bad_struct("a struct of ephemerals alone, below a map, would never be there: "
                                 "use dunlin::ephemeral of a described struct");
            return make_map_ops(value_codec<K>::kind, ops_of<V>(), value_type_test::of<K>());
        }());
        return *one;
    }
};

} // namespace dunlin
