// State size: decides whether a peer that lacks many entries catches up faster from the state of the space or from its
// log.
//
// Both sizes are estimates. Objects are sent in the order of their hashes, which are evenly spread. So the size of the
// state can be estimated from its first objects. The size of the missing entries is estimated from the part of the log
// that was just read for the peer. A wrong estimate only costs time.
//
// Size     It uses a constant amount of memory.
// Threads  Only one thread may use it at a time.
#pragma once
#include "../../../store/store_rows.hpp"
#include <chrono>

namespace dunlin {

/// A number of entries or objects, and their size.
struct load_of_a_peer {
    double count = 0, bytes = 0;
    /// The work for the receiver, counted in bytes. Each entry or object costs as much as 200 more bytes.
    double cost() const { return bytes + 200 * count; }
};

class state_size {
    using instant = std::chrono::nanoseconds;
    static constexpr double log_min = 1 << 20; // if a peer lacks less than this, it always gets the log
    static constexpr double much = 4;
    static constexpr std::chrono::seconds holds{1};

    load_of_a_peer all_;
    instant until_ = instant::min();

public:
    static bool is_worth_a_look(load_of_a_peer const& log) { return log.cost() >= log_min; }

    /// Estimates the size of the state from `first`, the objects with hashes up to `last`. Set `end` if these are all.
    void measure(load_of_a_peer const& first, std::int64_t last, bool end, instant now) {
        auto part = end ? 1 : double(last + 1) / double(hash_max + 1);
        all_ = {first.count / part, first.bytes / part};
        until_ = now + holds;
    }
    bool is_known(instant now) const { return now < until_; }
    bool is_less_than(load_of_a_peer const& log) const { return all_.cost() < log.cost(); }
    bool is_much_less_than(load_of_a_peer const& log) const {
        return is_worth_a_look(log) && all_.cost() * much <= log.cost();
    }
};

} // namespace dunlin
