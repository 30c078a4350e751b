// Index keys: the bytes of the two tables that hold the indexes (store_indexes.hpp). This code does no I/O.
//
// The keys of the sorted table `index_term` begin with `u ix` and a letter:
//
//   letter  then                             number
//   t       value, 00 00, key                the deadline of a term XOR 2^63 - 1; or without a key, a count
//   d       hash (6 bytes), key              the stage of a doubtful object
//   e       i deadline, hash, key            0
//
// In a value, 00 is written as 00 01. A row of `index_object` has the terms of one object in all indexes:
//
//   bytes key, and for each index: u ix, u (deadline XOR 2^63 - 1), bytes filtered, u n, n x bytes value
#pragma once
#include "index_rows.hpp"
#include <boost/container/small_vector.hpp>

namespace dunlin {

enum class index_part : char { doubtful = 'd', ends = 'e', terms = 't' };

/// The beginning of all keys of an index, or of one of its parts.
std::string index_prefix(std::int64_t ix);
std::string index_prefix(std::int64_t ix, index_part part);
/// The least key behind that part.
inline std::string index_end(std::int64_t ix, index_part part) { return index_prefix(ix, index_part(char(part) + 1)); }

std::string term_key(std::int64_t ix, bytes_view value, bytes_view key);
std::string doubtful_key(std::int64_t ix, std::uint64_t hash, bytes_view key);
std::string end_key(std::int64_t ix, std::int64_t ends_ms, std::uint64_t hash, bytes_view key);

/// What a key of `index_term` says. Its views are valid as long as the key and this object are.
class index_key {
public:
    explicit index_key(bytes_view bytes);
    index_key(index_key const&) = delete;
    index_key& operator=(index_key const&) = delete;

    std::int64_t ix = 0, ends_ms = 0;
    std::uint64_t hash = 0;
    bytes_view value, key;

private:
    std::string unescaped_;
};

/// A row of `index_object`.
struct object_indexes {
    std::string key{};
    boost::container::small_vector<std::pair<std::int64_t, object_terms>, 4> by_ix{};

    /// Removes the terms of this index, and returns them.
    object_terms take(std::int64_t ix);
    std::string encode() const;
    static std::optional<object_indexes> decode(bytes_view bytes);
};

} // namespace dunlin
