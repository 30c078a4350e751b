// The calls of a tree (crdt/tree_shape.hpp). An empty key stands for the top, or for no sibling.
#include "bindings.hpp"
#include "states.hpp"
#include <dunlin/dunlin.hpp>
#include <nanobind/stl/map.h>
#include <nanobind/stl/pair.h>
#include <nanobind/stl/string.h>
#include <nanobind/stl/vector.h>

namespace dunlin::python {

namespace {
using key_list = std::vector<std::string>;
using key_pairs = std::vector<std::pair<std::string, std::string>>;
using edges_by_key = std::map<std::string, key_list>;

key_pairs as_pairs(std::vector<tree_item> const& items) {
    key_pairs all;
    for (auto const& one : items) all.emplace_back(one.key, one.parent);
    return all;
}

/// Makes the error for a missing key the one of Python.
tree_shape with_items(tree_shape const& tree, std::initializer_list<std::string> keys) {
    for (auto const& key : keys)
        if (!key.empty() && !tree.contains(key)) throw nb::key_error(key.c_str());
    return tree;
}

void add_item(any_field const& f, std::string const& key, std::string const& parent, std::string const& before,
              nb::handle state) {
    auto const value = f.read([&](dynamic_field const& d) { return f.with(d.in_tree(key)); });
    auto const content = state.is_none() ? std::nullopt : std::optional(to_state(value.get().form(), state));
    f.change([&](dynamic_field const& d) {
        with_items(d.view_tree(), {parent, before});
        d.as_tree().add(key, parent, before, [&] {
            if (content) service::write_content(value.get(), *content);
        });
    });
}

/// These two convert between the items and the first two maps of a state.
key_pairs items_of_links(edges_by_key const& edges, key_list const& order) {
    tree_links links;
    for (auto const& [key, texts] : edges)
        for (auto const& text : texts) links.edges[key]->insert(text);
    for (auto const& line : order) links.order[line] = true;
    return as_pairs(tree_shape({&links.edges, &links.order, nullptr}).items(""));
}

std::pair<edges_by_key, key_list> links_of_items(key_pairs const& items) {
    tree_links links;
    tree_shape tree({&links.edges, &links.order, nullptr});
    for (auto const& [key, parent] : items) tree.add(key, parent, "", [] {});
    std::pair<edges_by_key, key_list> made;
    for (auto const [key, texts] : links.edges)
        for (auto const text : texts) made.first[std::string(key)].emplace_back(text);
    for (auto const [line, is_set] : links.order) made.second.emplace_back(line);
    return made;
}
} // namespace

void bind_trees(nb::module_& m) {
    using key = std::string const&;
    using dynamic = dynamic_field const&;
    m.def("tree_contains",
          [](any_field const& f, key k) { return f.read([&](dynamic d) { return d.view_tree().contains(k); }); });
    m.def("tree_size",
          [](any_field const& f) { return f.read([](dynamic d) { return d.view_tree().items("").size(); }); });
    m.def("tree_is_empty", [](any_field const& f) { return f.read([](dynamic d) { return d.view_tree().empty(); }); });
    m.def("tree_parent", [](any_field const& f, key k) {
        return f.read([&](dynamic d) { return with_items(d.view_tree(), {k}).parent(k); });
    });
    m.def("tree_children", [](any_field const& f, key k) {
        return f.read([&](dynamic d) { return with_items(d.view_tree(), {k}).children(k); });
    });
    m.def("tree_items", [](any_field const& f, key k) {
        return as_pairs(f.read([&](dynamic d) { return with_items(d.view_tree(), {k}).items(k); }));
    });
    m.def("tree_add", add_item, nb::arg(), nb::arg(), nb::arg(), nb::arg(), nb::arg().none());
    m.def("tree_move", [](any_field const& f, key k, key parent, key before) {
        f.change([&](dynamic d) {
            with_items(d.view_tree(), {k, parent, before});
            d.as_tree().move(k, parent, before);
        });
    });
    m.def("tree_erase", [](any_field const& f, key k) {
        return f.change([&](dynamic d) { return d.view_tree().contains(k) && d.as_tree().erase(k); });
    });
    m.def("items_of_links", items_of_links);
    m.def("links_of_items", links_of_items);
}

} // namespace dunlin::python
