// Sums: +=, -=, ++ and -- for a latest<T> of a number, a decimal or a duration.
//
// They read the value and assign the result. Of two concurrent assignments one is lost, so the owner of the field must
// allow them: a transactional object does, and so does a struct that belongs to no node.
// Errors  bad_call in an ordinary object. out_of_bound if T cannot hold the result. Those of an assignment.
#pragma once
#include "../bytes/value.hpp"
#include "field.hpp"

namespace dunlin {

class decimal;

template <class T>
concept is_duration_value = requires {
    value_codec<T>::is_duration;
};
template <class T>
concept summable_value =
    (std::is_arithmetic_v<T> && !std::same_as<T, bool>) || is_duration_value<T> || std::same_as<T, decimal>;

/// What is added to a T. It needs a conversion, so that a program's own operator is the better match.
template <class T> class addend_of {
    __extension__ using wide = __int128; // holds the sum of any two integers, whatever their signs
    static constexpr bool is_whole = std::integral<T> || is_duration_value<T>;
    using amount = std::conditional_t<is_whole, wide, std::conditional_t<std::floating_point<T>, double, T>>;
    amount amount_;

    template <class X> static amount amount_of(X const& x) {
        if constexpr (std::derived_from<X, field>) {
            return amount_of(x.value());
        } else if constexpr (is_duration_value<T>) {
            static_assert(
                std::convertible_to<X, T>,
                "add a duration in the unit of the field or in a greater one: use std::chrono::duration_cast");
            if constexpr (std::convertible_to<X, T>)
                return wide(x.count()) * std::ratio_divide<typename X::period, typename T::period>::num;
        } else if constexpr (std::floating_point<T>) {
            return double(x);
        } else if constexpr (std::same_as<X, T>) {
            return x;
        } else {
            constexpr bool is_exact = requires { requires std::integral<decltype(+x)>; };
            static_assert(is_exact, "this sum would not be exact: add a whole number, or a decimal to a decimal");
            if constexpr (is_exact && is_whole)
                return +x;
            else if constexpr (is_exact)
                return T(std::to_string(+x));
        }
        return {};
    }
    template <class Number> static Number narrowed(wide sum) {
        if (sum < std::numeric_limits<Number>::min() || sum > std::numeric_limits<Number>::max())
            throw_out_of_bound("the result does not fit into the type of the field");
        return Number(sum);
    }

public:
    /// An element of a map converts itself.
    template <class X>
    requires(!std::derived_from<X, any_element>) addend_of(X const& x) : amount_(amount_of(x)) {}

    T added_to(T const& value, int sign) const {
        if constexpr (is_duration_value<T>)
            return T(narrowed<typename T::rep>(value.count() + sign * amount_));
        else if constexpr (is_whole)
            return narrowed<T>(value + sign * amount_);
        else if constexpr (std::floating_point<T>)
            return T(value + sign * amount_);
        else
            return sign > 0 ? value.plus(amount_) : value.minus(amount_);
    }
};

/// The base of Field, a latest<T>. As members of a base, the operators lose against those that a program defines.
template <class Field, class T> class sums_of {
    Field& self() { return static_cast<Field&>(*this); }
    Field& add(addend_of<T> const& x, int sign) {
        if (self().is_attached()) self().head().up->adds_to_value(self().head());
        return self() = x.added_to(self().value(), sign);
    }
    Field& step(int sign) { return add(std::conditional_t<is_duration_value<T>, T, int>(1), sign); }

public:
    Field& operator+=(addend_of<T> const& x) { return add(x, 1); }
    Field& operator-=(addend_of<T> const& x) { return add(x, -1); }
    Field& operator++() { return step(1); }
    Field& operator--() { return step(-1); }
    /// Returns the value before the change.
    T operator++(int) {
        T before = self().value();
        step(1);
        return before;
    }
    T operator--(int) {
        T before = self().value();
        step(-1);
        return before;
    }
};

} // namespace dunlin
