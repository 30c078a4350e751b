// Figures: the counts and times that a node collects for its statistics (stats.hpp). Private to lib.
//
// Each part of a node counts its own events in plain integers. A space that has its own executor sends its figures to
// the node, because no other thread may read the space. It sends them after a change, but at most once per `pause`
// (lib/space/context/figure_sender.hpp).
//
// Folder lib/figures/: what a node counts and reports for its operators. The public side is in stats.hpp and log.hpp,
// one folder above. Read next: alarm_lines.hpp (alarms as text).
#pragma once
#include "../../net/system/seams.hpp"
#include "../stats.hpp"
#include "alarm_lines.hpp"
#include "recent_alarms.hpp"
#include <deque>
#include <memory>
#include <optional>

namespace dunlin {

/// Measures how long the changes of this node wait until they are on the disk. It needs 16 bytes of memory for each
/// change that waits.
class save_times {
    struct change {
        std::uint64_t position; // the position of the change's entry in the log of the space
        std::chrono::nanoseconds made;
    };
    std::deque<change> waiting_;
    duration_histogram taken_;

public:
    void made(std::uint64_t position, std::chrono::nanoseconds now) { waiting_.push_back({position, now}); }
    /// All changes before this position are on the disk.
    void saved(std::uint64_t position, std::chrono::nanoseconds now) {
        for (; !waiting_.empty() && waiting_.front().position < position; waiting_.pop_front())
            taken_.add(now - waiting_.front().made);
    }
    duration_histogram const& taken() const { return taken_; }
};

struct space_counts {
    std::uint64_t made = 0, opens = 0, loads = 0;
    std::uint64_t first_stamp = 0; // the time stamp of the first change that this run made
    save_times saves;
};

struct space_figures {
    struct lag {
        std::uint64_t changes = 0;
        std::uint64_t oldest_stamp = 0;
    };
    space_stats shown;
    std::optional<std::chrono::nanoseconds> stalled_since;
    std::map<node_id, lag> lags; // how far each peer is behind; only peers that were linked in this run
    lag lag_of_others;           // assumed for all other peers: they lack every change that this run made
    std::map<node_id, std::uint64_t> differing; // how many objects differ from those of each peer
};

} // namespace dunlin
