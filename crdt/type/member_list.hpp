// Member list: describes the members of a struct for Boost.Describe. BOOST_DESCRIBE_STRUCT does the same, but takes
// only 52 members.
#pragma once
#include <algorithm>
#include <array>
#include <boost/describe/modifiers.hpp>
#include <boost/mp11/list.hpp>
#include <string_view>

namespace dunlin {

/// Lets a string literal be the argument of a template.
template <std::size_t N> struct rule_text {
    std::array<char, N> text{};
    constexpr rule_text() = default;
    constexpr rule_text(char const (&given)[N]) { std::ranges::copy(given, text.begin()); }
};

template <auto Pointer, rule_text Name> struct listed_member {
    static constexpr auto pointer = Pointer;
    static constexpr char const* name = Name.text.data();
    static constexpr unsigned modifiers = boost::describe::mod_public;
};
template <class... Members> boost::mp11::mp_list<Members...> listed_members(int, Members...) { return {}; }

constexpr bool is_short_member_list(std::string_view names) {
    return std::ranges::count(names.substr(0, names.find_last_not_of(", ")), ',') < 200;
}

} // namespace dunlin

// clang-format off
#define DUNLIN_DESCRIBE(T, ...)                                                                                        \
    static_assert(::dunlin::is_short_member_list(#__VA_ARGS__),                                                        \
                  "DUNLIN_OBJECT takes at most 200 fields: move some into a nested struct with its own DUNLIN_OBJECT");\
    [[maybe_unused]] inline auto boost_public_member_descriptor_fn(T**) {                                              \
        return ::dunlin::listed_members(0 DUNLIN_MEMBERS_50(T, __VA_ARGS__)                                            \
            DUNLIN_MEMBERS_50(T, DUNLIN_SKIP_50(__VA_ARGS__)) DUNLIN_MEMBERS_50(T, DUNLIN_SKIP_100(__VA_ARGS__))       \
            DUNLIN_MEMBERS_50(T, DUNLIN_SKIP_50(DUNLIN_SKIP_100(__VA_ARGS__))));                                       \
    }                                                                                                                  \
    [[maybe_unused]] inline ::boost::mp11::mp_list<> boost_protected_member_descriptor_fn(T**) { return {}; }          \
    [[maybe_unused]] inline ::boost::mp11::mp_list<> boost_private_member_descriptor_fn(T**) { return {}; }            \
    [[maybe_unused]] inline ::boost::mp11::mp_list<> boost_base_descriptor_fn(T**) { return {}; }

// The preprocessor has no loops. So these fill the list up with empty names, and take 25 at a time. They
// are nested as little as possible, because each level adds three lines to an error.
#define DUNLIN_MEMBERS_50(T, ...) DUNLIN_MEMBERS_25(T, __VA_ARGS__) DUNLIN_MEMBERS_25(T, DUNLIN_SKIP_25(__VA_ARGS__))
#define DUNLIN_MEMBERS_25(T, ...) DUNLIN_FIRST_25(T, __VA_ARGS__,,,,,,,,,,,,,,,,,,,,,,,,,)
#define DUNLIN_SKIP_100(...) DUNLIN_SKIP_50(DUNLIN_SKIP_50(__VA_ARGS__))
#define DUNLIN_SKIP_50(...) DUNLIN_SKIP_25(DUNLIN_SKIP_25(__VA_ARGS__))
#define DUNLIN_SKIP_25(...) DUNLIN_AFTER_25(__VA_ARGS__,,,,,,,,,,,,,,,,,,,,,,,,,)
#define DUNLIN_AFTER_25(a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, r, s, t, u, v, w, x, y, ...) __VA_ARGS__
#define DUNLIN_FIRST_25(T, a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, r, s, t, u, v, w, x, y, ...)             \
    DUNLIN_MEMBER(T, a) DUNLIN_MEMBER(T, b) DUNLIN_MEMBER(T, c) DUNLIN_MEMBER(T, d) DUNLIN_MEMBER(T, e)                \
    DUNLIN_MEMBER(T, f) DUNLIN_MEMBER(T, g) DUNLIN_MEMBER(T, h) DUNLIN_MEMBER(T, i) DUNLIN_MEMBER(T, j)                \
    DUNLIN_MEMBER(T, k) DUNLIN_MEMBER(T, l) DUNLIN_MEMBER(T, m) DUNLIN_MEMBER(T, n) DUNLIN_MEMBER(T, o)                \
    DUNLIN_MEMBER(T, p) DUNLIN_MEMBER(T, q) DUNLIN_MEMBER(T, r) DUNLIN_MEMBER(T, s) DUNLIN_MEMBER(T, t)                \
    DUNLIN_MEMBER(T, u) DUNLIN_MEMBER(T, v) DUNLIN_MEMBER(T, w) DUNLIN_MEMBER(T, x) DUNLIN_MEMBER(T, y)
// For a misspelt name, g++ suggests the right one only after an arrow.
#define DUNLIN_MEMBER(T, ...)                                                                                          \
    __VA_OPT__(, (void(sizeof(static_cast<T*>(nullptr)->__VA_ARGS__)),                                                 \
                  ::dunlin::listed_member<&T::__VA_ARGS__, #__VA_ARGS__>()))
// clang-format on
