// Text place: finds a text in an object by its path. The text may be a field, or may be inside maps and lists.
//
// Paths are written as in operations (crdt/type/operation.hpp), for example `body`, `notes/shopping` or
// `chapters/3/body`. A position in a list selects an element at the first call of find(). Later calls follow that
// element if it moves.
// Errors  find() fails with bad_operation if the path leads to no text, or if the selected list element was erased.
#pragma once
#include "../../crdt/list.hpp"
#include "../../crdt/text.hpp"
#include "../space/core/object/object.hpp"
#include <map>

namespace dunlin::web {

class text_place {
    std::vector<std::string> path_;
    std::vector<std::optional<list_cursor>> elements_; // for each list position in the path: its element
    bool lacks_element_ = false;                       // the last walk failed at an element that is not known here

    std::size_t position_in(list_body const* list, std::size_t n);
    text const* walk(object const& o, bool sees_hidden);
    [[noreturn]] void fail(std::string const& problem) const;

public:
    explicit text_place(std::string_view path);

    /// Returns the text. Returns null if nothing was ever written there, or if a map element on the path does not
    /// exist.
    text const* find(object const& o) { return walk(o, false); }
    /// Also finds the text in an object or element that was erased or has expired.
    text const* find_even_if_hidden(object const& o) { return walk(o, true); }
    /// The path as of the last call of find().
    std::vector<std::string> const& path() const { return path_; }

    /// The list elements on the path, by their place in it.
    using elements = std::map<std::size_t, list_cursor::name>;
    elements followed() const;
    void follow(elements const& all);
    /// False if this node has not received the insertion of one of these elements.
    bool knows_elements(object const& o);
};

} // namespace dunlin::web
