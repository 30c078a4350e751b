// Layout: the names and the contents of the files of an archive. docs/internals/archive.md explains how they work
// together, and has their bytes. These functions only compute, and a read() returns nothing for malformed bytes.
#pragma once
#include "../../net/key.hpp"
#include "extent.hpp"
#include <set>

namespace dunlin::archiving {

using milliseconds = std::chrono::milliseconds;

/// Begins a generation, or a base. Marks are numbered from 1, and the newest says which cluster may write.
struct mark {
    std::uint64_t number = 0;
    std::uint64_t generation = 0;      // the number of the mark that has begun it
    std::uint64_t id = 0;              // of the generation; random
    std::uint64_t nonce = 0;           // so that a node recognizes its own write
    bool has_several_machines = false; // the cluster
    std::set<std::string> service{};   // the addresses by which its machines find each other

    static std::string name_of(std::uint64_t number);
    /// 0 for another name.
    static std::uint64_t number_in(std::string_view name);
    std::string bytes() const;
    static std::optional<mark> read(bytes_view bytes);
};

/// The state of one space, as the pieces that a new node would get.
struct space_base {
    std::uint32_t shards = 0; // of its sharded space; 0 for an ordinary space
    bool is_closed = false;
    std::string stem{}; // of the names of its files
    std::uint64_t files = 0, bytes = 0;
    std::uint64_t position = 0; // it has no later commit
    extent has{};
    std::uint32_t copies = 0; // see archive_parts::copies_of()

    static std::string stem_of(std::uint64_t mark, std::uint64_t random);
    /// The number of the mark in the name of such a file.
    static std::uint64_t mark_in(std::string_view name);
    std::string file(std::uint64_t k) const;
    void write(encoder& out) const;
    static space_base read(decoder& in);
};

struct segment_name {
    std::uint64_t generation = 0, mark = 0;
    milliseconds earliest{}; // no entry in it is older
    std::uint64_t uploader = 0, random = 0;

    static std::uint64_t tag_of(node_id const& uploader) { return hash64(view_of(uploader)); }
    /// All names of this generation begin with the first, and those from this mark on are greater than the second.
    static std::pair<std::string, std::string> range(std::uint64_t generation, std::uint64_t mark);
    std::string text() const;
    static std::optional<segment_name> read(std::string_view text);
};

struct manifest_name {
    std::uint64_t mark = 0, generation = 0;
    milliseconds time{}; // no change in the base is later

    std::string text() const;
    static std::optional<manifest_name> read(std::string_view text);
};

/// Lists a base of all spaces. It is written last.
struct manifest {
    /// The base may lack entries that a member has uploaded, or has passed to another for that.
    struct absence {
        std::uint64_t from = 0, until = 0; // marks: all segments between them count, and all later ones of that member
    };
    manifest_name name{};
    std::map<std::string, space_base> spaces{};
    std::map<std::uint64_t, absence> absent{}; // by segment_name::uploader
    std::set<std::string> lacking{};           // spaces that no reachable member had, and that no earlier base has
    bool follows_gap = false;                  // it has entries that the log will never have
    std::map<std::string, std::uint32_t> shard_copies{}; // see archive_parts::shard_copies()
    std::set<std::uint64_t> members{};                   // by segment_name::uploader
    /// Lost spaces that were begun again, each with a mark. Their portions in earlier segments no longer count.
    std::map<std::string, std::uint64_t> replaced{};

    /// True if a restore from this base must read the segment.
    bool needs(segment_name const& segment) const;
    /// It needs no segment with a lower mark.
    std::uint64_t first_mark() const;
    std::uint64_t bytes_of_spaces() const;
    std::string bytes() const;
    static std::optional<manifest> read(manifest_name const& name, bytes_view bytes);
};

/// What a segment says about one space.
struct portion {
    std::string space{};
    std::uint32_t shards = 0;
    std::vector<series> entries{};
    std::optional<extent> dropped{}; // the space was deleted with these entries,
    milliseconds dropped_at{};       // at this time
    std::uint32_t copies = 0;        // see archive_parts::copies_of()

    milliseconds earliest() const;
    void write(encoder& out) const;
};

struct segment {
    std::string previous{}; // the name of the last segment of the same run
    std::vector<portion> portions{};

    /// `portions` are the results of portion::write().
    static std::string bytes(std::string const& previous, bytes_view portions);
    static std::optional<segment> read(bytes_view bytes);
};

/// Compresses and encrypts the content of a file. It can then be opened only under this name.
std::string sealed(cluster_key const& key, std::string const& name, bytes_view content, chance& source);
enum class unsealing : std::uint8_t { done, other_key, damaged };
unsealing unseal(std::vector<cluster_key> const& keys, std::string const& name, std::string& bytes);

} // namespace dunlin::archiving
