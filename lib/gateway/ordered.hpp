// Ordered lists: answers GET /v1/SPACE/TYPE?order=FIELD, which lists objects in the order of a field. Each such field
// needs an index in memory. So clients can order only by the fields that the program allows.
#pragma once
#include "../query.hpp"
#include "allowed_rows.hpp"
#include "feed.hpp"
#include "response.hpp"
#include "target.hpp"
#include <deque>

namespace dunlin::web {

/// Fields by which clients may select and order the objects of a type.
struct served_index {
    struct_ops const* type;
    indexed_fields fields;
    std::string kinds; // the kinds of their values, see crdt/bytes/value.hpp

    std::string const& name(std::size_t field) const { return type->at_offset(fields[field].offset).name; }
    /// The field that gives the order.
    std::string const& name() const { return name(fields.size() - 1); }
};

/// True if the query has `order`, or a parameter such as `where.email`.
bool asks_for_index(target const& t);
/// Returns the index for such a query. If the program allows none, returns null and sets t.why().
served_index const* index_for(target& t, std::deque<served_index> const& allowed);

/// The rows that a client asks for in its URL query. The constructor sets t.why() if the query is invalid.
class ordered_list {
    served_index const& index_;
    query_scope in_;
    query_body what_;
    bool with_objects_ = false;
    std::string link_;             // the URL of the next page, without the cursor
    std::shared_ptr<permit> only_; // if set, the client sees only the rows that it allows
    wanted_rows wanted_;

    std::string link_behind(allowed_page const& page, std::size_t rows) const;
    std::optional<std::string> take_value(target& t, std::string const& parameter, char kind);
    awaitable<std::string> json_of(allowed_page page, std::size_t total) const;
    awaitable<std::string> json_of(index_page page) const;
    row_source source() const;

    // ordered_watch.cpp
    class whole_feed;
    class allowed_feed;

public:
    ordered_list(query_scope const& in, served_index const& index, target& t, std::shared_ptr<permit> only);

    awaitable<void> read(response& a) const;
    std::unique_ptr<feed> watch() const;
};

} // namespace dunlin::web
