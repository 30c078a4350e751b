// Object table: finds the objects of a space that are in memory, by type and key.
//
// The table consists of many small hash tables, because a hash table blocks the executor while it grows. A single table
// with a million objects would block it for a tenth of a second.
#pragma once
#include "../../../../crdt/type/table.hpp"
#include "object.hpp"
#include <array>
#include <boost/unordered/unordered_flat_set.hpp>

namespace dunlin {

class object_table {
    struct name {
        object_type const* type;
        std::string_view key;
    };
    struct likely : name {}; // equals the first object that the hash leads to
    struct by_name {
        using is_transparent = void;
        using is_avalanching = void;
        std::size_t operator()(name const& n) const {
            return hash_bytes(n.key) ^ (n.type->name_hash * 0x9E3779B97F4A7C15u);
        }
        std::size_t operator()(object const* o) const { return (*this)(name{o->type(), o->key}); }
    };
    struct same {
        using is_transparent = void;
        bool operator()(object const* a, object const* b) const { return a == b; }
        bool operator()(name const& n, object const* o) const { return o->type() == n.type && o->key == n.key; }
        bool operator()(object const* o, name const& n) const { return (*this)(n, o); }
        bool operator()(likely const&, object* const&) const { return true; }
        bool operator()(object* const&, likely const&) const { return true; }
    };
    using part = boost::unordered_flat_set<object*, by_name, same>;
    std::array<part, 64> parts_; // selected by hash bits that the small tables do not use
    std::size_t size_ = 0;

    static std::size_t part_of(name const& n) { return by_name()(n) >> 32 & 63; }

public:
    object* find(object_type const& type, std::string_view key) const {
        name n{&type, key};
        auto& in = parts_[part_of(n)];
        auto it = in.find(n);
        return it == in.end() ? nullptr : *it;
    }
    /// The place in the table that find() would read. It is seldom that of another object, because none is compared.
    object* const* guess(object_type const& type, std::string_view key) const {
        likely const n{{&type, key}};
        auto const& in = parts_[part_of(n)];
        auto const it = in.find(n);
        return it == in.end() ? nullptr : &*it;
    }
    void insert(object& o) { size_ += parts_[part_of({o.type(), o.key})].insert(&o).second; }
    void erase(object& o) { size_ -= parts_[part_of({o.type(), o.key})].erase(&o); }
    std::size_t size() const { return size_; }
    std::vector<object*> all() const {
        std::vector<object*> list;
        list.reserve(size_);
        for (auto& p : parts_) list.insert(list.end(), p.begin(), p.end());
        return list;
    }
};

} // namespace dunlin
