// Index: keeps the terms of the objects of a type in memory, sorted by value and key. This class does no I/O.
//
// A hash table finds the rows of a key, and a sorted tree finds a row by its position. A row has room for the address
// of its object, which the caller sets when it first needs it, and clears at the eviction. Rows do not expire by
// themselves: before a query, the caller erases or updates the objects that expired() returns.
// Size   A row takes 160 bytes, and 90 more if it has a deadline. Keys and values over 15 bytes add their length.
// Cost   put() and erase() take O(log n) for each row of the object. So do a rank and a total of one group without
//        filters. A page takes O(log n + rows).
//
// Folder lib/space/core/index/: objects in the order of a field. Read next: query_plan.hpp (which index a query needs)
// and lib/space/features/indexes.hpp (who fills an index).
#pragma once
#include "../../../call/function_view.hpp"
#include "../../../index/term_source.hpp"
#include "index_page.hpp"
#include <memory>
#include <span>

namespace dunlin {

class object;

/// A row of an index in memory, until the next change. Its value lacks the group.
struct walked_row {
    bytes_view key, value;
    object** target;
};
using walk_step = function_view<bool(std::span<walked_row const>)>;

class object_index final : public term_source {
public:
    static constexpr std::size_t row_bytes = 160;

    object_index();
    ~object_index();
    object_index(object_index const&) = delete;
    object_index& operator=(object_index const&) = delete;

    /// Replaces the rows of an object. `held` is true if an indexed field has a value. Returns true if a query may see
    /// a difference.
    bool put(bytes_view key, object_terms const& terms, bool held);
    /// For an object that has rows, and keeps some.
    void change(bytes_view key, term_changes const& changes);
    bool erase(bytes_view key);
    void clear();
    /// True if the object is in the index and an indexed field has a value. Changes to other fields then cannot make
    /// it vanish.
    bool is_held(bytes_view key) const;
    bool ends_surely(bytes_view key) const;
    /// The objects whose `ends_ms` has passed: that time, and the key.
    std::vector<std::pair<std::int64_t, std::string>> expired(std::int64_t now_ms) const;
    /// The earliest `ends_ms` of all objects, or never_ms.
    std::int64_t first_end_ms() const;
    /// Clears the expiry time of an object, so that expired() does not return it again. The next put() sets a new one.
    void forget_end(bytes_view key);
    /// Like select(), but it skips rows without passing them.
    index_page page(index_range const& range);
    /// Calls f for the rows of a contiguous range, a few at a time, until it returns false. It ignores the limit.
    void walk(index_range const& range, walk_step f) const;
    void forget_target(bytes_view key);
    std::size_t size() const;
    std::size_t bytes() const { return bytes_; }

    void each(term_span const& span, bool descending, term_visitor const& f) override;
    void each_count(term_span const& span, count_visitor const& f) override;
    std::optional<std::size_t> size_of(term_span const& span) override;
    object_terms terms_of(bytes_view key) override;
    object_terms filtered_of(bytes_view key) override;

private:
    struct rows;
    std::unique_ptr<rows> rows_;
    std::size_t bytes_ = 0;

    bool move_only_row(bytes_view key, object_terms const& terms, bool held, bool& moves);
};

} // namespace dunlin
