// type: kind X
// Maximum and minimum: the greatest, or the least, of all values that were written (max-register).
//
// Concurrent  a maximum shows the greater value, a minimum the lesser one. The losing value is kept. It is shown if a
//             reset or an erase removes the winning value without having seen the losing one.
//
// A value that does not exceed the present one is not a change and is not sent. So it does not survive a concurrent
// erase.
// register.hpp describes the state, size, cost, encoding and errors. A change sends 1 byte and the value.
// Source  max-register as a join of values: Shapiro et al. 2011 (RR-7506); dots make it removable.
#pragma once
#include "type/register.hpp"

namespace dunlin {

/// Values that can be compared, and whose bytes sort in the same order.
template <class T>
concept ordered_value = value<T> && std::totally_ordered<T> &&
    (std::string_view("iubdns").find(value_codec<T>::kind) != std::string_view::npos || is_raw_bytes<T>);

template <class T> class maximum : public register_body {
    static_assert(ordered_value<T> || !checked_value<T>::is_value,
                  "a maximum holds what has an order: numbers, bool, double, enums, strings, "
                  "bytes and time_points");
    friend class register_body;
    T value_{};

public:
    maximum() = default;
    maximum(maximum&&) = default;

    maximum& operator=(T) = delete; // a maximum is not assigned: use raise(x), and reset() to forget all
    /// Returns true if v is a new maximum. NaN never is.
    bool raise(value_to_write<T> v) {
        if (!(holds_nothing() ? v == v : value_ < v)) return false;
        write_to(value_, T(v));
        return true;
    }
    /// Removes all values that this node has seen.
    void reset() { reset_of(value_); }
    bool empty() const { return holds_nothing(); }
    /// T() if there is none.
    T const& value() const { return value_; }
    operator T const&() const { return value_; }

    static type_ops const& of() {
        static auto const& one =
            *new auto(make_register_ops(access_of<maximum, T>(value_codec<T>::kind), register_view::maximum));
        return *one;
    }
};

template <class T> class minimum : public register_body {
    static_assert(ordered_value<T> || !checked_value<T>::is_value,
                  "a minimum holds what has an order: numbers, bool, double, enums, strings, "
                  "bytes and time_points");
    friend class register_body;
    T value_{};

public:
    minimum() = default;
    minimum(minimum&&) = default;

    minimum& operator=(T) = delete; // a minimum is not assigned: use lower(x), and reset() to forget all
    /// Returns true if v is a new minimum. NaN never is.
    bool lower(value_to_write<T> v) {
        if (!(holds_nothing() ? v == v : v < value_)) return false;
        write_to(value_, T(v));
        return true;
    }
    /// Removes all values that this node has seen.
    void reset() { reset_of(value_); }
    bool empty() const { return holds_nothing(); }
    /// T() if there is none.
    T const& value() const { return value_; }
    operator T const&() const { return value_; }

    static type_ops const& of() {
        static auto const& one =
            *new auto(make_register_ops(access_of<minimum, T>(value_codec<T>::kind), register_view::minimum));
        return *one;
    }
};

} // namespace dunlin
