// Text place: where a text is in an object: in a field, or below elements of maps and lists.
//
//   body    notes/shopping    chapters/3/body     a path as operations have it (crdt/type/operation.hpp)
//
// A position in a list selects an element at the first call of find(). Later calls follow that element if it moves.
// Errors  bad_operation: the path leads to no text, or its element of a list was erased.
#pragma once
#include "../../crdt/list.hpp"
#include "../../crdt/text.hpp"
#include "../object/object.hpp"

namespace dunlin::web {

class text_place {
    std::vector<std::string> path_;
    std::vector<std::optional<list_cursor>> elements_; // of each name in the path that is a position in a list

    std::size_t position_in(list_body const* list, std::size_t n);
    [[noreturn]] void fail(std::string const& problem) const;

public:
    explicit text_place(std::string_view path);
    bool operator==(text_place const&) const = default;

    /// Null: nothing was ever written there, or its element of a map does not exist.
    text const* find(object const& o);
    /// The path as of the last call of find().
    std::vector<std::string> const& path() const { return path_; }
};

} // namespace dunlin::web
