// Any number: the argument of a query or a lookup, which C++ would otherwise cut to the type of the field.
#pragma once
#include "../crdt/type/register.hpp"
#include <array>
#include <charconv>
#include <cmath>
#include <limits>

namespace dunlin {

/// A number to compare with an integer field, whose values have the type V. It is never cut to that type.
template <class V> struct any_number {
    using whole = typename decltype(std::optional(std::declval<V>()))::value_type;
    static constexpr char kind = value_codec<whole>::kind;
    V value{};
    std::string other{}; // the number as text, if `value` may not be able to hold it
    bool fits = true;    // `value` holds it all the same

    any_number() = default;
    template <std::convertible_to<V> X> any_number(X const& x) {
        if constexpr (std::floating_point<X>) {
            std::array<char, 64> text{};
            other.assign(text.data(), std::to_chars(text.data(), text.data() + text.size(), x).ptr);
            using limits = std::numeric_limits<whole>;
            fits = x >= X(limits::min()) && x < std::ldexp(X(1), limits::digits) && X(whole(x)) == x;
            if (fits) value = whole(x);
        } else if constexpr (std::integral<X>) {
            value = whole(x);
            fits = std::cmp_equal(+x, +whole(x));
            if (!fits) other = std::to_string(+x);
        } else if constexpr (requires { bool(x), *x + 0; }) {
            if (x) *this = any_number(*x);
        } else if constexpr (requires { x.value() + 0; }) {
            *this = any_number(x.value());
        } else {
            value = x;
        }
    }
};
template <class V> constexpr bool is_whole_number = std::integral<V> && !std::same_as<V, bool>;
template <class V> constexpr bool is_whole_number<std::optional<V>> = is_whole_number<V>;
/// What can be compared with values of the type V.
template <class V> using comparable_to = std::conditional_t<is_whole_number<V>, any_number<V>, V>;
template <class Field> using sought_in = comparable_to<typename Field::value_type>;

///@{
/// The value of the type V that equals the argument. It is null if there is none.
template <class V> V const* exact_value(V const& value) { return &value; }
template <class V> V const* exact_value(any_number<V> const& n) { return n.fits ? &n.value : nullptr; }
///@}

/// The bytes by which a unique field is searched. They are empty for a number that the field cannot hold.
template <class Field> std::string sought_bytes(sought_in<Field> const& sought) {
    encoder bytes;
    if (auto const* const value = exact_value(sought)) value_codec<typename Field::value_type>::put(bytes, *value);
    return bytes.take();
}

} // namespace dunlin
