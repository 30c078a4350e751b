// Store names: gives each space, type and writer a small number, and knows which names this process has used.
//
// Spaces, types and writers are numbered separately: 1, 2, ... in the order of first use. The number 0 means none. A
// number is never used for another name, not even if its row is damaged or erased. Only the number of a dropped space
// is used again, when nothing refers to it any more.
//
// If no row refers to a writer any more, its name is erased from the file (name_collector.hpp). The name stays here
// until the process ends, because a row that was read earlier may still refer to it.
// Bounds   Numbers go up to greatest_number(). When they are used up, intern() returns 0.
// Threads  Only one thread at a time may use it.
#pragma once
#include "store_rows.hpp"
#include <array>
#include <boost/unordered/unordered_flat_map.hpp>
#include <boost/unordered/unordered_flat_set.hpp>

namespace dunlin {

class store_names {
public:
    using numbers_in_file = boost::unordered_flat_set<std::pair<name_kind, std::uint32_t>>;

    static bool known_kind(name_kind kind) { return kind >= name_kind::space && kind <= name_kind::writer; }

    /// Adds a name that already has a number, as read from the file. It replaces another name with that number.
    void add(name_kind kind, std::uint32_t number, bytes_view bytes);
    /// Keeps the number of a damaged row from being given to a new name.
    void reserve(name_kind kind, std::uint32_t number);
    void reuse_space_number(std::uint32_t number) { free_spaces_.push_back(number); }
    /// Returns the number of the name, and marks the name as used. Sets `fresh` if the name's row must be written.
    std::uint32_t intern(name_kind kind, bytes_view bytes, bool& fresh);
    std::uint32_t find(name_kind kind, bytes_view bytes) const;
    /// Empty if no name has this number, or if its row is damaged.
    bytes_view name(name_kind kind, std::uint32_t number) const;
    /// The greatest number so far.
    std::uint32_t last(name_kind kind) const { return of(kind).last; }
    std::size_t count(name_kind kind) const { return of(kind).names.size(); }
    /// Returns a name_write for each name that this object has and the file lacks. Erased names are left out.
    std::vector<name_write> rows_missing_in(numbers_in_file const& file) const;

    /// Marks the writer as used, because a row of the file refers to it.
    void keep_writer(std::uint32_t number);
    /// Returns the writers for which neither keep_writer() nor intern() was called. The caller erases their rows. The
    /// writer with the greatest number always stays, so that its number is not reused.
    std::vector<std::uint32_t> take_unused_writers();

private:
    struct item {
        std::string bytes;
        bool is_used = false, is_erased = false;
    };
    struct kind_table {
        boost::unordered_flat_map<std::string, std::uint32_t> numbers;
        boost::unordered_flat_map<std::uint32_t, item> names;
        std::uint32_t last = 0;
    };
    std::array<kind_table, 3> kinds_;
    std::vector<std::uint32_t> free_spaces_;

    kind_table& of(name_kind kind) { return kinds_[std::size_t(kind) - 1]; }
    kind_table const& of(name_kind kind) const { return kinds_[std::size_t(kind) - 1]; }
};

} // namespace dunlin
