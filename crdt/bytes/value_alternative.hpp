// Alternatives: encodes a std::optional or a std::variant of values as bytes. The kind of such a value is `a`.
//
// If there is no value, the bytes are a single 0. Otherwise they say which alternative is held, its kind, and its
// value:
//   alternative := u number, u8 kind, value
#pragma once
#include "value.hpp"
#include <boost/mp11/algorithm.hpp>
#include <optional>
#include <variant>

namespace dunlin {

/// For optional and variant: a number above 0 says which alternative follows; 0 means that there is no value.
template <class T> void put_alternative(encoder& out, std::uint64_t number, T const& x) {
    encoder one;
    value_codec<T>::put(one, x);
    out.u(number);
    out.u8(std::uint8_t(value_codec<T>::kind));
    put_value(out, value_codec<T>::kind, one.view());
}

template <class T>
requires value<T>
struct value_codec<std::optional<T>> {
    static constexpr char kind = 'a';
    using view = std::optional<T>;
    using inside = T;
    static void put(encoder& out, std::optional<T> const& x) { x ? put_alternative(out, 1, *x) : out.u(0); }
    static fit get(bytes_view b, std::optional<T>& x) {
        x.reset();
        decoder in(b);
        auto number = in.u();
        if (number == 0) return in.finished() ? fit::exact : fit::none;
        auto k = char(in.u8());
        auto bytes = cut_value(in, k);
        if (!in.finished()) return fit::none;
        if (number != 1 || k != value_codec<T>::kind) return fit::nearest;
        return value_codec<T>::get(bytes, x.emplace());
    }
};

/// Alternatives are numbered by position, from 1: add new ones at the end. If the first one is std::monostate, it has
/// number 0, which means "no value".
template <class... T> struct value_codec<std::variant<T...>> {
    using all = std::variant<T...>;
    static constexpr char kind = 'a';
    using view = all;
    static constexpr std::uint64_t first = std::same_as<std::variant_alternative_t<0, all>, std::monostate> ? 0 : 1;
    static_assert((std::same_as<T, std::monostate> + ... + 0) == (first == 0),
                  "std::monostate must be the first alternative of the variant");

    static void put(encoder& out, all const& x) {
        std::visit(
            [&]<class A>(A const& one) {
                if constexpr (std::same_as<A, std::monostate>)
                    out.u(0);
                else
                    put_alternative(out, first + x.index(), one);
            },
            x);
    }
    static fit get(bytes_view b, all& x) {
        x = all();
        decoder in(b);
        auto number = in.u();
        if (number == 0) return !in.finished() ? fit::none : first == 0 ? fit::exact : fit::nearest;
        auto k = char(in.u8());
        auto bytes = cut_value(in, k);
        if (!in.finished()) return fit::none;
        auto how = fit::nearest;
        boost::mp11::mp_for_each<boost::mp11::mp_iota_c<sizeof...(T)>>([&](auto at) {
            using one = std::variant_alternative_t<at, all>;
            if constexpr (!std::same_as<one, std::monostate>) {
                static_assert(value<one>, "an alternative of a variant in a register is no value");
                if (number == first + at && k == value_codec<one>::kind)
                    how = value_codec<one>::get(bytes, x.template emplace<at>());
            }
        });
        return how;
    }
};

} // namespace dunlin
