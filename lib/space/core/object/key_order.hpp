// Key order: the objects of one type that are in memory, in the order of their keys. A type has one only after it was
// listed in that order.
// Size  It takes 48 bytes for each object.
#pragma once
#include "object.hpp"
#include <set>

namespace dunlin {

struct key_less {
    using is_transparent = void;
    static std::string_view key_of(object const* o) { return o->key; }
    static std::string_view key_of(std::string_view key) { return key; }
    bool operator()(auto const& a, auto const& b) const { return key_of(a) < key_of(b); }
};

struct key_order : std::set<object*, key_less> {};

} // namespace dunlin
