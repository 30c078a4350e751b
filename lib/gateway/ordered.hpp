// Ordered lists: answers GET /v1/SPACE/TYPE?order=FIELD, which lists objects in the order of a field. Each such field
// needs an index in memory. So clients can order only by the fields that the program allows.
#pragma once
#include "../query.hpp"
#include "feed.hpp"
#include "response.hpp"
#include "target.hpp"

namespace dunlin::web {

/// A field by which clients may order the objects of a type.
struct served_index {
    struct_ops const* type;
    indexed_field field;
    char kind; // the kind of the field's values, see crdt/bytes/value.hpp
    std::string const& name() const { return type->at_offset(field.offset).name; }
};

/// The rows that a client asks for in its URL query. The constructor sets t.why() if the query is invalid.
class ordered_list {
    served_index const& index_;
    query_body what_;
    std::string link_; // the URL of the next page, without the cursor
    std::shared_ptr<permit> only_; // if set, the client sees only the rows that it allows

    std::string link_behind(index_row const* row, std::size_t skipped, std::size_t position) const;
    std::string json_of(std::vector<index_row> const& rows, std::size_t total, std::string const& next) const;
    awaitable<void> drop_forbidden(std::vector<index_row>& rows) const;
    awaitable<std::string> read_allowed() const;

public:
    ordered_list(space const& in, served_index const& index, target& t, std::shared_ptr<permit> only);

    awaitable<void> read(response& a) const;
    std::unique_ptr<feed> watch() const;
    /// What a client gets of this page.
    awaitable<std::string> report(index_page page) const;
};

} // namespace dunlin::web
