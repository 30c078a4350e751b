#include "disk_reserve.hpp"
#include <algorithm>

namespace dunlin {

namespace {
constexpr std::uint64_t small_commits_bytes = 128 << 10;

std::uint64_t left_after(std::uint64_t all, std::uint64_t taken) { return all - std::min(all, taken); }
} // namespace

void disk_reserve::measured(std::optional<disk_usage> const& usage, std::uint64_t queued) {
    usage_ = usage.value_or(disk_usage());
    // A file that has grown without a reserve must not lose all its room to it.
    affordable_ = std::max({affordable_, recorded_, usage ? usage_.room() / 2 : bytes_max});
    bytes_ = usage_.capacity() < capacity_least ? 0 : std::min({usage_.capacity() / 8, bytes_max, affordable_});
    auto const room = applies() ? usage_.room() : no_limit;
    if (!kept_) kept_ = left_after(room, small_commits_bytes); // a node must be able to start on a full disk
    // Room that has come back refills the reserve. A part is left for the checkpoint that frees more.
    kept_ = std::min(applies() ? bytes_ : bytes_max, std::max(*kept_, left_after(room, queued + bytes_ / 4)));
    if (!queued && *kept_ >= bytes_) credit_ = 0;
}

bool disk_reserve::allows(std::uint64_t pages, std::uint64_t used) const {
    if (!applies()) return true;
    // A new page is first in the WAL, and then in both files. A WAL that cannot be checkpointed can never be reused.
    if (pages > usage_.pages && 2 * left_after(pages, usage_.database) + small_commits_bytes > usage_.free)
        return false;
    return used <= usage_.used || used + kept_.value_or(0) <= usage_.capacity();
}

/// The erases must also cover what is lent already. Otherwise a program that erases a little and writes a lot would use
/// the reserve up.
void disk_reserve::lend(std::uint64_t erased, std::uint64_t queued) {
    credit_ += erased;
    auto const kept = kept_.value_or(0);
    auto const price = queued + left_after(bytes_, kept);
    if (!applies() || credit_ < price || queued / 4 > usage_.room()) return;
    auto const loan = queued + std::min(credit_ + small_commits_bytes / 4, bytes_ / 4);
    kept_ = std::min(kept, left_after(usage_.room(), loan));
    credit_ -= price;
}

/// A checkpoint writes the content of the log once more before the log can be cut.
std::uint64_t disk_reserve::log_bytes_max(std::uint64_t log_bytes) const {
    return applies() ? std::max(bytes_ / 16, left_after(usage_.room() + log_bytes, bytes_) / 3) : no_limit;
}

/// A queue that is stuck must fit into the reserve. That is of no use if other files have taken the reserve.
std::uint64_t disk_reserve::queue_bytes_max() const {
    auto const room = usage_.room();
    if (!applies() || room + bytes_ / 8 < kept_.value_or(0)) return no_limit;
    return std::min(room, bytes_) / 3 + left_after(room, bytes_) / 2 + 1;
}

bool disk_reserve::wants_wal_truncated() const {
    return applies() && usage_.wal > std::max({usage_.free / 2, usage_.pages - usage_.used, small_commits_bytes});
}

} // namespace dunlin
