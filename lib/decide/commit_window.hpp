// Commit window: the recent batches, in the memory of each node. It tells whether what was read is still current. It
// has no I/O.
#pragma once
#include "commit.hpp"
#include <boost/unordered/unordered_flat_set.hpp>
#include <chrono>
#include <map>
#include <memory>
#include <set>

namespace dunlin::deciding {

/// `conflict` and `too_old` never change, so a late copy of a refused request is refused too.
enum class standing_of_reads : std::uint8_t {
    current,
    conflict,
    too_old, // the batches since the position are no longer known
    early    // a commit that it follows is not decided yet
};

/// Which commit has last written each name.
struct write_marks {
    struct mark {
        std::uint64_t position, id;
    };
    boost::unordered_flat_map<std::uint64_t, mark> names;
    boost::unordered_flat_set<std::uint64_t> ids;

    void add(std::uint64_t position, std::uint64_t id, std::vector<std::uint64_t> const& written);
};

class commit_window {
public:
    /// No further commit is taken while the batches have so many bytes.
    static constexpr std::size_t bytes_max = 32 << 20;
    struct kept_batch {
        std::shared_ptr<commit_batch const> content;
        std::size_t bytes;
        std::chrono::nanoseconds since;
    };
    struct finding {
        standing_of_reads is = standing_of_reads::current;
        std::uint64_t name = 0;
    };

    void add(std::uint64_t position, kept_batch batch);
    /// This node will never see the batches up to this position that it lacks.
    void skip_to(std::uint64_t position);
    void drop(std::uint64_t first, std::uint64_t end);

    /// `undecided` has the commits of the batch that is being made.
    finding check(std::span<read_name const> reads, std::uint64_t position, write_marks const& undecided = {}) const;
    /// The same for queries. `undecided` is that batch.
    finding check(std::span<read_query const> queries, std::uint64_t position,
                  commit_batch const& undecided = {}) const;
    bool has(std::uint64_t id) const { return marks_.ids.contains(id); }
    bool has_seen_all_after(std::uint64_t position) const { return skipped_ <= position && position <= last_; }

    /// True if it knows that no batch after the position has an entry of the space.
    bool is_unchanged(std::string const& space, std::uint64_t position) const;

    std::uint64_t last() const { return last_; }
    std::size_t bytes() const { return bytes_; }
    std::map<std::uint64_t, kept_batch> const& batches() const { return batches_; }
    /// The positions of the batches that have entries for each space.
    std::map<std::string, std::set<std::uint64_t>> const& spaces() const { return spaces_; }
    /// The position of the last batch that ends a writer of the space, or 0. Earlier entries are of a deleted space.
    std::uint64_t end_of(std::string const& space) const;

private:
    std::map<std::uint64_t, kept_batch> batches_;
    std::map<std::string, std::uint64_t> ends_;
    std::map<std::string, std::set<std::uint64_t>> spaces_;
    write_marks marks_;
    std::uint64_t last_ = 0, skipped_ = 0, dropped_ = 0; // the greatest position of each kind
    std::size_t bytes_ = 0;

    bool knows_all_after(std::uint64_t position) const { return position >= dropped_ && has_seen_all_after(position); }
};

} // namespace dunlin::deciding
