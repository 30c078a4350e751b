// Index objects: the table `index_object`, which has the terms of each row of `object` in all of its indexes. The next
// write of the row needs them, to erase its old terms.
//
// It is in the order of the rows, so the terms of an appended row are appended too. They are not in the row itself,
// because building an index would then write every state anew.
// Errors   As in sorted_table.hpp.
// Threads  Only the thread that uses the store_file. Private to lib/store/.
#pragma once
#include "index_keys.hpp"
#include "store_connection.hpp"

namespace dunlin {

class store_file;

class index_objects {
public:
    struct row {
        std::int64_t id = 0;
        std::uint64_t hash = 0;
        object_indexes terms{};
    };
    /// All rows with hashes up to `last`, in any order.
    struct page {
        std::vector<row> rows{};
        std::int64_t last = 0;
    };

    explicit index_objects(store_file& file) : file_(file) {}

    /// Returns SQLite's error code.
    int open();
    bool is_damaged() const { return is_damaged_; }

    /// Empty if there is no such row.
    object_indexes get(std::uint32_t type, std::int64_t id);
    std::vector<row> with_hash(std::uint32_t space, std::uint32_t type, std::uint64_t hash);
    page list(std::uint32_t space, std::uint32_t type, std::int64_t after, std::size_t count);

    // ---- inside of a transaction
    /// Erases the row if no index has terms in it.
    void put(std::uint32_t type, std::int64_t id, object_indexes const& terms);
    /// Removes the terms of indexes that are not kept, from up to `count` rows with ids from `first` to `last`. Returns
    /// the id with which to go on, if any.
    std::optional<std::int64_t> sweep(std::uint32_t type, std::int64_t first, std::int64_t last, std::size_t count,
                                      std::function<bool(std::int64_t ix)> const& is_kept);
    /// 0 if no greater type has rows.
    std::uint32_t type_behind(std::uint32_t type);

private:
    store_file& file_;
    store_statement between_, put_, erase_, type_behind_;
    bool is_damaged_ = false;

    /// Calls f(id, terms) until it returns false.
    template <class F> void each(std::uint32_t type, std::int64_t first, std::int64_t last, F f);
};

} // namespace dunlin
