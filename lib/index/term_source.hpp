// Term source: answers queries from the sorted terms of an index. The same code reads an index in memory, one in the
// file, and the objects of a scan.
// Cost  A page takes one search for each group, and passes the rows that it skips, returns or filters out. A total
//       passes all rows of the range, unless the source knows their number.
#pragma once
#include "index_range.hpp"
#include "object_terms.hpp"
#include <functional>

namespace dunlin {

/// The terms from `least` on, up to `below`. Both have whole values, with the group.
struct term_span {
    index_row least{};
    std::optional<index_row> below{};

    bool is_all() const { return least == index_row() && !below; }
    bool is_empty() const { return below && !index_order{false}(least, *below); }
    bool contains(bytes_view value, bytes_view key) const;
};

/// The least bytes that come after all that begin with `prefix`. Empty if there are none.
std::string behind_all_with(std::string prefix);
/// The terms of one group that a range selects, whatever its page is.
term_span span_of(index_range const& range, std::string const& group);

class term_source {
public:
    using term_visitor = std::function<bool(bytes_view value, bytes_view key)>;
    using count_visitor = std::function<bool(bytes_view value, std::size_t count)>;

    /// Calls f for the terms in order, until it returns false.
    virtual void each(term_span const& span, bool descending, term_visitor const& f) = 0;
    /// The same, with the number of terms for each value. A value may come several times.
    virtual void each_count(term_span const& span, count_visitor const& f);
    /// The number of terms, if that is quicker than to pass them.
    virtual std::optional<std::size_t> size_of(term_span const&) { return std::nullopt; }
    virtual object_terms terms_of(bytes_view key) = 0;
    /// The same, but it may leave out the values.
    virtual object_terms filtered_of(bytes_view key) { return terms_of(key); }

    index_page select(index_range const& range);

protected:
    term_source() = default;
    term_source(term_source const&) = default;
    term_source& operator=(term_source const&) = default;
    ~term_source() = default;
};

/// Finds the most frequent values among counts that come in pages.
class frequent_values {
public:
    explicit frequent_values(index_range const& wanted) : skip_(wanted.skip), needed_(rows_needed(wanted)) {}
    void add(std::vector<index_row> counted);
    index_page finish();

private:
    std::size_t skip_, needed_, values_ = 0;
    std::vector<index_row> best_;
};

/// The row with which an object is among the rows of the range.
std::optional<index_row> selected_row(index_range const& range, bytes_view key, object_terms const& terms);
/// Replaces the values by those of all rows that the object has in the range.
void keep_selected(index_range const& range, bytes_view key, object_terms& terms);
/// False if `page` is still the answer to `range`, apart from its total, after the object has got these terms.
bool may_change_page(index_range const& range, index_page const& page, bytes_view key, object_terms const& terms);

} // namespace dunlin
