// Tree shape: which item of a tree (tree.hpp) is where. It works on the three maps of a tree, whatever the values are.
//
//   edges    item -> the edges that nodes have written for it: "position rank mark parent"
//   order    "length:parent position rank mark item", one for each edge, so that a parent's children are a range
//   values   item -> its value
//
// A move replaces all edges that it has seen by one with the mark m, and an erase by one with the mark e, which leads
// to no parent. So an item has several only after concurrent changes. Then a move beats an erase, then a move to a
// parent that is not erased, and then the higher rank wins. An erase or an add would change that order, so it first
// *settles* the items concerned: their losing moves get the mark r.
//
// Rings. The edge of an item with the highest rank is its *fallback*. A writer makes sure that the parent's fallback
// has a higher rank than the edge that it writes. If needed, it *raises* the parent with an edge of the mark r, which
// names the place where the parent is, and never wins. Ranks only grow, so the fallbacks alone form no ring, however
// they are merged. If the winning edges form one, its item with the highest rank takes its fallback, which leads out of
// the ring. A reader finds that on its way to the root, so it needs no index, and all nodes read the same without a
// repair.
#pragma once
#include "flag.hpp"
#include "map.hpp"
#include <functional>
#include <map>

namespace dunlin {

/// An item and its parent, which is empty at the top.
struct tree_item {
    std::string key, parent;
    bool operator==(tree_item const&) const = default;
};

/// What all trees begin with. The map of the values follows.
struct tree_links {
    map<std::string, set<std::string>> edges;
    map<std::string, flag> order;
};

class tree_shape {
public:
    static constexpr std::size_t key_bytes_max = 1024, depth_max = 1000;
    /// A tree is a map with this one key. Its element is a struct of the three maps.
    static constexpr char only_key[] = "tree";
    /// The name of that struct.
    static std::string struct_name(type_ops const& value);
    static constexpr char name_prefix[] = "tree:";

    /// From edges, order and values. A null map is empty, and can only be read or freed.
    explicit tree_shape(std::array<map_body*, 3> const& maps);
    /// `parts` points to the struct. A null one is an empty tree, which can only be read.
    explicit tree_shape(void const* parts);

    bool empty() const { return below("", 1).empty(); }
    bool contains(std::string_view key) const;
    /// These two throw invalid_value for a key that the tree does not contain.
    std::string parent(std::string_view key) const;
    std::vector<std::string> children(std::string_view parent) const;
    /// All that is below `top`: each item, then what is below it, then its next sibling.
    std::vector<tree_item> items(std::string_view top) const;

    /// `fill` writes the value. It runs when the arguments are checked, and if it throws, the item is not added.
    void add(std::string_view key, std::string_view parent, std::string_view before, std::function<void()> const& fill);
    void move(std::string_view key, std::string_view parent, std::string_view before);
    bool erase(std::string_view key);
    void require(std::string_view key) const;

    /// Leaves in the JSON of the three maps only what belongs to items that the tree contains.
    void hide_erased(boost::json::object& maps) const;

    // ---- for a purge
    std::vector<std::string> erased_keys() const;
    /// Erases what is stored for an erased item. All nodes must have seen that it is erased.
    void free(std::string_view key);

private:
    struct edge;
    struct way;
    map<std::string, set<std::string>>* edges_;
    map<std::string, flag>* order_;
    map_body* values_;

    std::vector<edge> edges_of(std::string_view key) const;
    bool is_alive(std::string const& key, std::map<std::string, bool>& known) const;
    edge winner(std::vector<edge> all) const;
    way way_up(std::string_view key) const;
    way way_of_item(std::string_view key) const;
    /// The last `at_most` children.
    std::vector<std::string> below(std::string_view parent, std::size_t at_most = ~std::size_t(0)) const;
    way checked_target(std::string_view key, std::string_view parent, std::string_view before) const;
    std::string position_for(std::string_view key, std::string_view parent, std::string_view before) const;
    void write(std::string_view key, edge const& e);
    void drop(std::string_view key, char only_mark = 0);
    void keep_fallbacks(way const& up);
    void settle(std::string_view key);
    void hide(std::string_view key);
    void place(std::string_view key, way const& target, std::string_view before);
};

} // namespace dunlin
