// Reorder buffer: holds entries that arrived too early. They wait here until the entries that they follow arrive.
//
// Entries that do not fit are dropped. A pull brings them again.
// Threads Used only on the executor of the space. It reads no clock: the caller passes in the current time.
#pragma once
#include "heads.hpp"
#include <chrono>
#include <map>
#include <optional>

namespace dunlin {

class reorder_buffer {
public:
    using place = std::pair<writer_id, std::uint64_t>; // a writer, and the number of one of its entries

    reorder_buffer(std::size_t entries_max, std::size_t bytes_max) : entries_max_(entries_max), bytes_max_(bytes_max) {}

    void add(series&& s, std::chrono::nanoseconds now);
    /// Removes and returns the first series after the place `after` whose preceding entries are all applied.
    std::optional<series> take_next(place const& after, heads const& applied);
    void clear();
    /// For tests: aborts if the buffer is inconsistent or above its bounds.
    void check_invariants() const;

    bool empty() const { return waiting_.empty(); }
    std::size_t entries() const { return entries_; }
    std::size_t bytes() const { return bytes_; }
    /// When the first entry was added after the buffer had been empty.
    std::chrono::nanoseconds since() const { return since_; }

private:
    std::map<place, series> waiting_; // the key names the first entry of the series
    std::size_t entries_ = 0, bytes_ = 0;
    std::size_t entries_max_, bytes_max_;
    std::chrono::nanoseconds since_{};
};

} // namespace dunlin
