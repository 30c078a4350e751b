// Ring format: the bytes of FILE.ring (ring.hpp), and how they are read. docs/internals/disk.md has the layout.
//
// A position counts all bytes that were ever put into the ring. The checksum of a record includes its position, so a
// record that was overwritten, torn or never written is not mistaken for another one.
#pragma once
#include "mapped_file.hpp"
#include <array>
#include <optional>

namespace dunlin {

constexpr char const* ring_suffix = ".ring";
/// Like the WAL, the ring is beside the file to which a link leads.
std::string ring_path(std::string const& vfs, std::string const& data_file);

/// The words of the header that change. All are in the first sector, so a power cut leaves them from one moment.
namespace ring_word {
constexpr std::uint64_t saved_run = 64, run = 72; // the data file names a run between these two
constexpr std::uint64_t head = 128;               // the records before this position may be read
constexpr std::uint64_t skipped = 136;            // counts the entries that did not fit
constexpr std::uint64_t recent = 144;             // a position from which a new reader can begin
constexpr std::uint64_t tail = 192;               // the records before this position are in the data file
} // namespace ring_word
constexpr std::uint64_t ring_header_bytes = 4096;

/// The part of the header that never changes.
struct ring_label {
    std::array<char, 8> format{'d', 'u', 'n', 'r', 'i', 'n', 'g', '1'};
    std::array<std::uint8_t, 16> owner{}; // a node
    std::uint64_t bytes = 0;              // the room for records
    std::uint64_t first = 0;              // the position of the first record
    std::uint64_t sum = 0;

    /// Nothing if the file is no ring, or is damaged.
    static std::optional<ring_label> read(mapped_file const& from);
    bool write(mapped_file& to);
};

struct ring_record {
    std::uint32_t space = 0; // its number in the data file
    bytes_view name;         // of the space
    bytes_view series;       // one entry; empty: the space was dropped
    bool is_held = false;    // no other node may get it before it is in the data file

    std::uint64_t size() const;
    /// Reads the record at `position`, which must end by `head`. Its views point into `buffer`.
    static std::optional<ring_record> read(mapped_file const& from, ring_label const& label, std::uint64_t position,
                                           std::uint64_t head, std::string& buffer);
    bool write(mapped_file& to, ring_label const& label, std::uint64_t position, std::string& buffer) const;
};

} // namespace dunlin
