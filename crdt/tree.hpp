// type: kind M
// Tree: items with a key and a value, each below a parent and in an order among its siblings. For folders, outlines and
// the layers of a drawing.
//
//   struct workspace {
//       dunlin::tree<page> pages;
//   };
//   w->pages.add("plans")->title = "Plans";                 at the top
//   w->pages.add("june", "plans");                          as the last child
//   w->pages.move("june", "", "plans");                     to the top, before "plans"
//   for (auto const& key : w->pages.children("plans")) ...
//
// Concurrent  of two moves of one item, one wins. A move of an item wins over its erase. An item that was moved out of
//             an erased one stays, with all that is below it; one that was put into it is erased too. If moves would
//             form a ring, one of them has no effect.
//
// An erased item keeps its value until a purge, because a node that has not seen the erase may still move it.
// State   It is made of maps, sets and flags (tree_shape.hpp), so every node can store it.
// Cost    A call on one item is O(depth + log n), and children() adds O(children). erase() visits all that is below
//         the item. Past moves cost nothing.
// Errors  invalid_value for a key that is missing or taken, and for a move below the item itself. Nothing has changed.
// Source  the rules: Kleppmann, Mulligan, Gomes, Beresford 2022 (IEEE TPDS 33), but without their log of moves.
#pragma once
#include "object.hpp"
#include "tree_shape.hpp"

namespace dunlin {

template <class V> class tree : public map_body {
    struct parts {
        tree_links links;
        map<std::string, V> values;
    };
    using map_body::size; // of the map that holds the parts

    static struct_ops const& parts_ops() {
        auto const add = [](std::vector<struct_ops::member>& to, std::string const& prefix, std::size_t) {
            add_member(to, prefix, "edges", 0, decltype(tree_links::edges)::of(), sizeof(map_body));
            add_member(to, prefix, "order", sizeof(map_body), decltype(tree_links::order)::of(), sizeof(map_body));
            using values = map<std::string, V>;
            add_member(
                to, prefix,
                {"values", sizeof(tree_links), sizeof(values), values::of(), nullptr, field_words::of<values>, false});
        };
        static auto const& one = new_struct_ops(
            tree_shape::struct_name(ops_of<V>()).c_str(), sizeof(parts), [](void* at) { new (at) parts; },
            [](void* v) { static_cast<parts*>(v)->~parts(); }, add, "", "");
        return one;
    }
    tree_shape shape() const { return tree_shape(look(tree_shape::only_key)); }
    tree_shape changing() {
        encoder path;
        path.bytes(tree_shape::only_key);
        return tree_shape(reach_path(parts_ops(), path.view()));
    }
    element<V> value_of(std::string_view key) {
        encoder path;
        type_ops const* child = &parts_ops();
        auto& root = outermost(path, child);
        path.bytes(tree_shape::only_key);
        path.u(sizeof(tree_links));
        path.bytes(key);
        return element<V>(root, *child, path.take());
    }

public:
    tree() = default;
    tree(tree&&) = default; // NOLINT(performance-noexcept-move-constructor): it throws inside an object

    /// Adds an item with an empty value, and returns that. An empty `parent` is the top. The item comes before the
    /// sibling `before`, or else last.
    element<V> add(std::string_view key, std::string_view parent = {}, std::string_view before = {}) {
        changing().add(key, parent, before, [] {});
        return value_of(key);
    }
    /// Moves an item with all that is below it. The other arguments are those of add().
    void move(std::string_view key, std::string_view parent, std::string_view before = {}) {
        changing().move(key, parent, before);
    }
    /// Erases an item with all that is below it. Returns true if it was in the tree.
    bool erase(std::string_view key) { return contains(key) && changing().erase(key); }

    /// The value of an item, as in a map. Throws if the tree does not contain it.
    element<V> operator[](std::string_view key) {
        shape().require(key);
        return value_of(key);
    }
    V const& operator[](std::string_view key) const {
        shape().require(key);
        return *const_cast<tree*>(this)->value_of(key);
    }
    bool contains(std::string_view key) const { return shape().contains(key); }
    bool empty() const { return children().empty(); }
    /// Empty for an item at the top.
    std::string parent(std::string_view key) const { return shape().parent(key); }
    /// The keys of the children, in their order.
    std::vector<std::string> children(std::string_view parent = {}) const { return shape().children(parent); }
    /// All items below `top`: each one, then those below it, then its next sibling.
    std::vector<tree_item> items(std::string_view top = {}) const { return shape().items(top); }

    static type_ops const& of() {
        static auto const& one = *new auto(make_map_ops('s', parts_ops()));
        return *one;
    }
};

} // namespace dunlin
