// Dot calls: lets a program call the methods of a map's child with a dot, as if the element were the field itself.
//
// For example, bag["x"].insert(1) does the same as bag["x"]->insert(1).
//
// C++ cannot overload the dot operator. So this file lists the methods of all field types once, and an element offers
// the methods that its field has. A method that only reads does not create the child. If the child is a user's struct,
// use the arrow.
#pragma once
#include "field.hpp"
#include <concepts>
#include <type_traits>
#include <utility>

namespace dunlin {

/// The type that a braced argument is converted to, in calls such as m[k].insert({1, 2}) on a field of type V.
template <class V> struct braces {
    using type = int;
};
template <class V>
    requires requires { typename V::argument; }
struct braces<V> {
    using type = typename V::argument;
};
template <class V>
    requires(
        !requires { typename V::argument; } && requires(V const& v) { v.value(); })
struct braces<V> {
    using type = std::remove_cvref_t<decltype(std::declval<V const&>().value())>;
};

/// Base of Element, a reference to a map's child of type V. Methods that only read use *e, which gives an empty V if
/// the child does not exist. The others use e->, which creates the child.
template <class Element, class V> class dot_calls : public any_element {
    using in_braces = typename braces<V>::type;

    template <class F> decltype(auto) call(F f) const {
        auto& e = static_cast<Element const&>(*this);
        if constexpr (std::invocable<F, V const&>)
            return f(*e);
        else
            return f(*e.operator->());
    }

public:
    // clang-format off
#define DUNLIN_DOT(NAME)                                                                                              \
    decltype(auto) NAME() const requires requires(V& v) { v.NAME(); }                                                 \
    { return call([](auto& v) -> decltype(v.NAME()) { return v.NAME(); }); }                                          \
    template <class X = in_braces, class... More>                                                                     \
    decltype(auto) NAME(X&& x, More&&... more) const                                                                  \
        requires requires(V& v) { v.NAME(std::forward<X>(x), std::forward<More>(more)...); }                          \
    {                                                                                                                 \
        return call([&](auto& v) -> decltype(v.NAME(std::forward<X>(x), std::forward<More>(more)...)) {               \
            return v.NAME(std::forward<X>(x), std::forward<More>(more)...);                                           \
        });                                                                                                           \
    }
    DUNLIN_DOT(value) DUNLIN_DOT(values) DUNLIN_DOT(conflict) DUNLIN_DOT(reset) DUNLIN_DOT(clear)
    DUNLIN_DOT(empty) DUNLIN_DOT(size) DUNLIN_DOT(contains) DUNLIN_DOT(find) DUNLIN_DOT(said_by)
    DUNLIN_DOT(insert) DUNLIN_DOT(erase) DUNLIN_DOT(set) DUNLIN_DOT(raise) DUNLIN_DOT(lower) DUNLIN_DOT(join)
    DUNLIN_DOT(enable) DUNLIN_DOT(disable) DUNLIN_DOT(accept) DUNLIN_DOT(announce) DUNLIN_DOT(leave)
    DUNLIN_DOT(begin) DUNLIN_DOT(end) DUNLIN_DOT(ordered) DUNLIN_DOT(from) DUNLIN_DOT(range) DUNLIN_DOT(each_held)
    DUNLIN_DOT(keep) DUNLIN_DOT(never) DUNLIN_DOT(left) DUNLIN_DOT(is_set) DUNLIN_DOT(is_over) DUNLIN_DOT(deadline_ms)
    DUNLIN_DOT(age) DUNLIN_DOT(told_ms)
    DUNLIN_DOT(push_back) DUNLIN_DOT(insert_all) DUNLIN_DOT(move) DUNLIN_DOT(at) DUNLIN_DOT(front) DUNLIN_DOT(back)
    DUNLIN_DOT(last) DUNLIN_DOT(cursor) DUNLIN_DOT(position)
    DUNLIN_DOT(str) DUNLIN_DOT(slice) DUNLIN_DOT(pieces) DUNLIN_DOT(append) DUNLIN_DOT(replace)
// clang-format on
#undef DUNLIN_DOT
};

} // namespace dunlin
