// Store format: encodes and decodes the bytes inside the rows of the file (docs/internals/disk.md).
// Private to store_file*.cpp.
// Below, `u` is an unsigned varint, and "n x (...)" repeats the bracket n times.
//
// The rowid `h` of an object says where its row lies. A hashed row lies at its hash, and the slot tells apart objects
// that have the same one. An appended row lies behind the last one of its space, and row_places.hpp finds it:
//   h         := 0 (1 bit), space (20 bits), hash (41 bits), slot (2 bits)  |  1 (1 bit), space, serial (43 bits)
//
// The column `heads` of a log row says which entries the row holds. It lists spans. A span is a range of entries that
// one writer made in one space. The checksum is the first 8 bytes of BLAKE2b-128 of the row's id and the spans:
//   heads     := checksum, spans
//   spans     := u n, n x (u space, u writer, u first, u last - first)
//
// A large object is stored in several rows of the table `part`. Its directory lists these parts. The first `base` parts
// hold its last whole state, and the others hold later deltas:
//   directory := u base, u n, n x (u id, u size in bytes)
//
// The column `sum` of a row is BLAKE2b-128 of the row's fields. An integer is hashed as u64, and a blob as its u64
// length and its bytes. `heads` has its own checksum, so that the scan at start does not have to read the entries. Log
// rows and appended rows have a lasting_hash of 8 bytes in that column. In an appended row, the hash of its object
// follows in 6 bytes.
//
// Any bit of a file may be damaged, so the decoders check everything.
#pragma once
#include "store_rows.hpp"
#include <array>

namespace dunlin {

/// The format that this release writes, as SQLite's `user_version`. Raise it with each change that the last release
/// would misread, and let a step in migrate/ bring older files there.
constexpr std::int64_t file_format = 6;

using row_sum = octets<16>;

class row_summer {
    hasher<16> hasher_;

public:
    row_summer& number(std::uint64_t n) {
        char b[8];
        for (int x = 8; x--; n >>= 8) b[x] = char(n);
        hasher_.update(bytes_view(b, 8));
        return *this;
    }
    row_summer& bytes(bytes_view b) {
        number(b.size());
        hasher_.update(b);
        return *this;
    }
    row_sum finish() { return hasher_.finish(); }
};

inline bool same_sum(row_sum const& a, bytes_view b) { return view_of(a) == b; }
inline bool same_sum(inline_bytes<16> const& a, bytes_view b) { return bytes_view(a) == b; }

/// See object_state::sum. It is never 0.
inline std::uint64_t short_sum(bytes_view sum) { return decoder(sum).u64() | 1; }

constexpr std::uint64_t slots_a_hash = 4;
inline std::int64_t window_of(std::uint32_t space, std::uint64_t hash) {
    return std::int64_t(std::uint64_t(space) << 43 | (hash & hash_max) << 2);
}
inline std::uint32_t space_of_row(std::int64_t h) { return std::uint32_t(h >> 43) & name_number_max; }
/// For a hashed row, or a window.
inline std::uint64_t hash_of(std::int64_t h) { return std::uint64_t(h) >> 2 & hash_max; }

constexpr std::int64_t serial_max = (std::int64_t(1) << 43) - 1;
inline bool is_appended(std::int64_t h) { return h < 0; }
inline std::int64_t appended_id(std::uint32_t space, std::uint64_t serial) {
    return INT64_MIN | window_of(space, 0) | (std::int64_t(serial) & serial_max);
}
inline std::uint64_t serial_of(std::int64_t h) { return std::uint64_t(h & serial_max); }
/// The greatest id of this space and kind.
inline std::int64_t last_beside(std::int64_t h) { return h | serial_max; }

inline void write_object_hash(encoder& out, std::uint64_t hash) {
    out.u8(std::uint8_t(hash >> 40));
    out.u8(std::uint8_t(hash >> 32));
    out.u32(std::uint32_t(hash));
}
inline std::uint64_t read_object_hash(decoder& in) {
    std::uint64_t hash = 0;
    for (char const c : in.raw(6)) hash = hash << 8 | std::uint8_t(c);
    return hash & hash_max;
}
/// For any row. `sum` is its column.
inline std::uint64_t hash_of(std::int64_t h, bytes_view sum) {
    decoder in(sum);
    in.u64();
    return is_appended(h) ? read_object_hash(in) : hash_of(h);
}

struct part_place {
    std::uint64_t id = 0;
    std::uint64_t bytes = 0;
};
struct part_directory {
    std::size_t base_count = 0; // this many parts hold the last whole state; the rest hold later deltas
    std::vector<part_place> parts;
    std::uint64_t base_bytes() const;
    std::uint64_t delta_bytes() const;
};

std::string encode_heads(std::uint64_t row, std::vector<entry_span> const& spans);
/// Returns false if `heads` is malformed or belongs to another row. Then `spans` is empty.
bool decode_heads(std::uint64_t row, bytes_view heads, std::vector<entry_span>& spans);
std::string encode_directory(part_directory const& directory);
bool decode_directory(bytes_view bytes, part_directory& directory);

inline_bytes<16> sum_of_log(std::uint64_t row, std::int64_t at_ms, bytes_view heads, bytes_view bytes);
bool is_sum_of_log(bytes_view sum, std::uint64_t row, std::int64_t at_ms, bytes_view heads, bytes_view bytes);
row_sum sum_of_part(std::uint64_t id, std::int64_t h, bytes_view bytes);
row_sum sum_of_name(std::uint64_t k, bytes_view bytes);
row_sum sum_of_meta(std::uint64_t k, bytes_view value);
// Keys of the table `meta`, and what is stored under them:
constexpr std::uint64_t meta_checkpoint = 1;   // the checkpoint row
constexpr std::uint32_t meta_writers_kept = 2; // how many writers were left when the unused ones were last deleted
constexpr std::uint32_t meta_reserve = 3;      // the size of the reserve (disk_reserve.hpp)
constexpr std::uint32_t meta_census = 5;       // see row_census.hpp
row_sum sum_of_space(std::uint64_t n, std::uint64_t at, bytes_view vector, bytes_view heads);

/// A copy of a damaged row, for the quarantine.
struct object_copy {
    std::int64_t h = 0;
    std::uint32_t type = 0;
    std::string key;
    std::string parts;
    std::string bytes; // the columns of the damaged row, in one string
    std::uint64_t hash = hash_of(h);

    std::int64_t window() const { return window_of(space_of_row(h), hash); }
};

/// A row of the table `object`. It does not own the bytes that its members point to.
struct object_row {
    std::int64_t h = 0;
    std::uint32_t type = 0;
    bytes_view key;
    std::uint64_t upto = 0;
    bytes_view parts; // the encoded part_directory; empty if the object has no rows in the table `part`
    bytes_view tail;
    bytes_view state;
    bytes_view stored_sum{}; // of a row that was read
    std::uint64_t hash = hash_of(h, stored_sum);

    inline_bytes<16> sum() const;
    object_copy copy() const;
    /// For a row that was found by this type and hash. Those in an appended row may be damaged.
    object_copy copy_at(std::uint32_t found_type, std::uint64_t found_hash) const;
};

} // namespace dunlin
