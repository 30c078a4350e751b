// Index: keeps the objects of a type sorted by the value of one field. Objects with equal values are sorted by key.
// This class does no I/O.
//
// Each object has one row (value, key). A hash table finds a row by its key, and a sorted tree finds it by position.
//
// Values are stored as bytes that sort in the same order as the values (crdt/bytes/value.hpp). Rows do not expire by
// themselves: before a query, the caller erases or updates the rows that expired() returns.
// Size   A row takes 160 bytes, and 90 more if it has a deadline. Keys and values over 15 bytes add their length.
// Cost   put(), erase() and rank() take O(log n). A page takes O(log n + rows).
//
// Folder lib/space/core/index/: objects in the order of a field. Read next: lib/space/features/indexes.hpp (who fills
// an index).
#pragma once
#include "../../../../crdt/bytes/codec.hpp"
#include "index_page.hpp"
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace dunlin {

class object_index {
public:
    object_index();
    ~object_index();

    /// Adds or updates the row of an object. If `surely` is true, the object expires at `ends_ms`. Otherwise it may
    /// cease to exist at that time, and must be checked again. `held` is true if the indexed field has a value, so that
    /// changes to other fields cannot make the object vanish. Returns true if the row is new or has moved.
    bool put(bytes_view key, bytes_view value, std::int64_t ends_ms, bool surely, bool held);
    bool erase(bytes_view key);
    void clear();
    /// True if the object is in the index and its indexed field has a value. Changes to other fields then cannot make
    /// it vanish.
    bool is_held(bytes_view key) const;
    bool ends_surely(bytes_view key) const;
    /// The rows whose `ends_ms` has passed: that time, and the key.
    std::vector<std::pair<std::int64_t, std::string>> expired(std::int64_t now_ms) const;
    /// The earliest `ends_ms` of all rows, or never_ms.
    std::int64_t first_end_ms() const;
    /// Clears the expiry time of a row, so that expired() does not return the row again. The next put() sets a new one.
    void forget_end(bytes_view key);
    index_page page(index_range const& range) const;
    /// The place of an object in the range, from 0, without regard to skip and limit.
    std::optional<std::size_t> rank(bytes_view key, index_range const& range) const;
    /// place(): the position of an object among all rows. window(): the first position that a range selects, and one
    /// past the last.
    std::optional<std::size_t> place(bytes_view key) const;
    std::pair<std::size_t, std::size_t> window(index_range const& range) const;
    std::size_t size() const;
    std::size_t bytes() const { return bytes_; }

private:
    struct rows;
    std::unique_ptr<rows> rows_;
    std::size_t bytes_ = 0;
};

} // namespace dunlin
