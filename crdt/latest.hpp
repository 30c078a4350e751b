// type: kind R
// Latest: holds one value, and the last write wins (last-writer-wins register with causal stamps).
//
// Concurrent  the write with the greater stamp wins; if the stamps are equal, the value with the greater bytes. A write
//             always wins over a value that its node had seen, whatever the clocks say.
//
// The stamp of a write is max(stamp of the entry, greatest stamp seen in this field + 1), saturating (stamp.hpp).
// register.hpp describes the state, size, cost, encoding and errors. A change sends 2 bytes and the value.
// Source  LWW register: Shapiro et al. 2011 (RR-7506), here over a multi-value register (causal).
#pragma once
#include "type/register.hpp"
#include "type/sums.hpp"
#include <compare>
#include <utility>

namespace dunlin {

template <class T> class latest
    : public register_body,
      public std::conditional_t<summable_value<T>, sums_of<latest<T>, T>, for_sums_use_dunlin_counter> {
    friend class register_body;
    checked<T> value_{};
    void reset_without_permit() { reset_of(value_); }

protected:
    /// For with_default.
    latest(std::in_place_t, T empty) : value_(std::move(empty)) {}
    void reset_to(T empty) {
        forget(value_);
        value_ = std::move(empty);
    }

public:
    latest() = default;
    /// A field of an object keeps its value, and is copied. So std::swap works.
    latest(latest&& other)
        : register_body(other.is_attached() ? static_cast<register_body&&>(latest())
                                            : static_cast<register_body&&>(other)),
          value_(other.is_attached() ? T(other.value()) : T(std::move(other.value_))) {}

    latest& operator=(value_to_write<T> v) {
        write_to(value_, T(v));
        return *this;
    }
    latest& operator=(latest const& other) { return *this = other.value(); }
    /// Removes the value; reads give T().
    void reset() {
        require_permit();
        reset_of(value_);
    }
    /// Throws bad_struct if another version of the program has replaced it by a value of another type.
    T const& value() const { return require_readable(), value_; }
    operator T const&() const { return value(); }
    T const* operator->() const { return &value(); }
    friend bool operator==(latest const& x, latest const& y) requires requires(T const& v) { v == v; }
    { return x.value() == y.value(); }
    template <not_a_field U> friend bool operator==(latest const& x, U const& y) requires requires(T const& v) {
        v == y;
    }
    { return x.value() == y; }
    /// For classes only: a latest<T> of a number is converted to T and then compared.
    friend auto operator<=>(latest const& x,
                            latest const& y) requires(std::is_class_v<T>&& requires(T const& v) { v <=> v; }) {
        return x.value() <=> y.value();
    }
    template <not_a_field U> friend auto
    operator<=>(latest const& x, U const& y) requires(std::is_class_v<T>&& requires(T const& v) { v <=> y; }) {
        return x.value() <=> y;
    }

    static type_ops const& of();
    static value_access access(char kind) { return access_of<latest, T>(kind); }
};

template <class T> type_ops const& latest<T>::of() {
    static auto const& one = *new auto(make_register_ops(access(value_codec<T>::kind), register_view::latest));
    return *one;
}

} // namespace dunlin
