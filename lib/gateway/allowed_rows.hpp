// Allowed rows: makes a page of the rows that the program lets a client see, as if there were no others. Each listing
// of a gateway with authorize() passes through here.
// Bounds  A page ends early after 10,000 to 21,000 hidden rows. The number is drawn for each page: with a fixed one, a
//         client could find a hidden key by trying from which start on the page ends early.
#pragma once
#include "bookmark.hpp"
#include "permit.hpp"

namespace dunlin::web {

struct row_batch {
    std::vector<index_row> rows;      // ordered by value, and then by key
    std::vector<std::string> objects; // as JSON: none, or one for each row
    bool has_more = false, is_exact = true;
};

/// Reads about `count` rows behind a place, hidden ones too. It returns at least one if there are more.
using row_source = std::function<awaitable<row_batch>(std::optional<index_row> after, std::size_t count)>;

struct wanted_rows {
    std::optional<index_row> after;
    std::size_t skip = 0, limit = 0; // both count allowed rows
    std::string listing;             // the link to this listing, with `after`; a bookmark is valid only for it
    std::string resume;              // a bookmark from the client, or empty
    bool keeps_ties = false;         // the page does not end between rows with equal values
    bool may_end_early = true;
    sorted_numbers numbers = sorted_numbers::none;
};

struct allowed_page : row_batch {
    std::size_t skipped = 0;
    std::string resume; // set if there are no rows, but more may follow: ask for the same with this bookmark
};

/// An object that the client may list, but not read, becomes `null`.
awaitable<allowed_page> allowed_rows(row_source const& read, wanted_rows const& wanted, permit const& only);

/// The parameters `cursor` and `resume` for a link, as far as they are needed.
std::string link_position(std::size_t skip, std::string const& resume);

} // namespace dunlin::web
