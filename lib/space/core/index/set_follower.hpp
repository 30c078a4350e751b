// Set follower: finds out which terms an object with a large indexed set has gained and lost, without reading all.
//
// It keeps the elements as it has last seen them. They share their nodes with the later ones
// (crdt/type/frozen_rows.hpp), so a comparison takes O(log n) for each changed element, whoever has changed it.
#pragma once
#include "index_shape.hpp"
#include <map>

namespace dunlin {

class set_follower {
public:
    /// It follows the sets with at least `least` elements.
    set_follower(index_shape const& shape, std::size_t least);

    /// The changes since the last call for this object. Nothing if the caller must read all its terms.
    std::optional<term_changes> follow(object const& o) { return has_set_ ? compare(o) : std::nullopt; }
    void forget(std::string const& key) { seen_.erase(key); }
    void clear() { seen_.clear(); }

private:
    struct seen_set {
        frozen_rows elements;
        object_terms pattern; // those of an empty element, which show all other fields
    };
    index_shape const& shape_;
    std::size_t least_;
    bool has_set_;
    std::map<std::string, seen_set> seen_;

    std::optional<term_changes> compare(object const& o);
};

} // namespace dunlin
