// Load queue: keeps the keys of the objects that must be loaded before the indexes of their type are up to date.
//
// add() queues a load, start() begins it, and finish() removes it. Loads are numbered from 1, and start in that order.
// fail() puts a load back into the queue. After that, no load starts until add() or resume() is called.
// Threads  It does no I/O and needs no executor.
#pragma once
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

namespace dunlin {

class load_queue {
public:
    struct load {
        std::uint64_t number;
        std::string key;
    };

    explicit load_queue(std::size_t under_way_max) : under_way_max_(under_way_max) {}

    /// contains(), size() and empty() cover both the loads that have not started and those that are under way.
    bool contains(std::string_view key) const { return keys_.contains(key); }
    std::size_t size() const { return keys_.size(); }
    bool empty() const { return keys_.empty(); }
    std::uint64_t last_number() const { return last_number_; }
    /// True if no load up to this number is left.
    bool is_done_through(std::uint64_t number) const;
    bool stalled() const { return stalled_; }

    /// The key must not be in the queue.
    void add(std::string_view key);
    /// The next load, if one may start now.
    std::optional<load> start();
    /// False for a load that started before clear().
    bool is_under_way(load const& l) const { return under_way_.contains(l.number); }
    void finish(load const& l);
    void fail(load const& l);
    void resume() { stalled_ = false; }
    void clear();

private:
    std::size_t under_way_max_;
    std::uint64_t last_number_ = 0;
    bool stalled_ = false;
    std::map<std::uint64_t, std::string> due_;
    std::set<std::uint64_t> under_way_;
    std::set<std::string, std::less<>> keys_; // the keys of the loads in due_ and under_way_
};

} // namespace dunlin
