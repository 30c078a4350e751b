// Running loops: tells each loop over objects which keys this node has created since the loop began. A loop that
// creates objects of its own type would otherwise meet them, and might never end.
//
// A space has the loops over its own objects, and `main` also has those over sharded spaces.
// Threads  Any thread may use these, because a transaction may create objects in a space with another executor.
#pragma once
#include <atomic>
#include <boost/unordered/unordered_flat_set.hpp>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

namespace dunlin {

/// The keys that one loop leaves out. It keeps only their hashes of 64 bits.
class skipped_keys {
public:
    void add(std::string_view key);
    bool has(std::string_view key) const;
    bool empty() const;

private:
    mutable std::mutex mutex_;
    boost::unordered_flat_set<std::uint64_t> hashes_;
};

class running_loops {
public:
    /// `place` is the name of a space or of a sharded space. The loop runs until the result is destroyed.
    std::shared_ptr<skipped_keys> begin(std::string place, std::string type);
    /// A quick test for the path of each change.
    bool may_have_some() const { return may_have_some_.load(std::memory_order_relaxed); }
    void note_created(std::string_view place, std::string_view type, std::string_view key);

private:
    struct loop {
        std::string place, type;
        std::weak_ptr<skipped_keys> skipped;
    };
    std::mutex mutex_;
    std::vector<loop> all_;
    std::atomic<bool> may_have_some_ = false;

    void forget_ended();
};

} // namespace dunlin
