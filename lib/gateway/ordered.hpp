// Ordered lists: answers the requests at /v1/SPACE/TYPE that select, order or count by fields:
//
//   ?where.city=Oslo&order=score     a page of rows; lib/service/calls/query_words.hpp has all conditions
//   ?where.city=Oslo&count           how many there are
//   ?count_by=tags                   the most frequent values
//   ?filter=JSON&order=city,-score   any expression and order
//   ?aggregate=score&by=city         sums
//
// Each combination of fields needs an index, which stays. So clients can name only those that the program allows,
// unless they ask for a scan. The last two forms examine objects, which the index of one allowed field gives. They can
// test any field, so a client gets only what it may also read, and no limit depends on hidden objects.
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
};

/// True if the query names a field, or asks for a scan.
bool asks_for_index(target const& t);

/// What a client asks for in its URL query.
class ordered_list {
    enum class result : std::uint8_t { rows, count, counts, sums, explanation };
    struct wish;

    struct_ops const* type_;
    query_scope in_;
    query_builder built_;
    query_body what_;
    result gives_ = result::rows;
    std::string field_; // that gives the order
    bool with_objects_ = false;
    std::string link_;             // the URL of the next page, without the cursor
    std::shared_ptr<permit> only_; // if set, the client sees only the rows that it allows
    wanted_rows wanted_;
    std::optional<std::size_t> counted_; // the total of a scan's first page; counting again would read all objects

    ordered_list(query_scope const& in, struct_ops const& type, wish const& asked, target& t,
                 std::shared_ptr<permit> only);
    void take_page(target& t);
    std::string link_behind(allowed_page const& page, std::size_t rows) const;
    awaitable<void> count_allowed(response& a) const;
    bool examines() const { return bool(what_.plan().shape.examined); }
    awaitable<index_page> groups_of_allowed() const;
    awaitable<void> read_groups(response& a) const;
    awaitable<void> read_count(response& a) const;
    awaitable<void> read_rows(response& a) const;
    awaitable<std::string> json_of(allowed_page page, std::size_t total) const;
    awaitable<std::string> json_of(index_page page) const;
    row_source source() const;

    // ordered_watch.cpp
    class whole_feed;
    class allowed_feed;

public:
    /// Sets t.why() if the query is invalid or not allowed. It may return nothing then.
    static std::optional<ordered_list> of(query_scope const& in, std::deque<served_index> const& allowed, target& t,
                                          std::shared_ptr<permit> only);

    awaitable<void> read(response& a) const;
    bool can_be_watched() const { return !examines() && gives_ == result::rows; }
    std::unique_ptr<feed> watch() const;
};

} // namespace dunlin::web
