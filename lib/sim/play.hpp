// Play: tests a replicated type with random histories of 2 to 5 replicas, and checks the replicas after every step. If
// a history fails, play looks for a shorter history that fails in the same way.
//
// In each step of a history, a replica does one of these things:
//   - it makes 1 to 4 operations in one turn;
//   - it runs an atomic, which may be undone;
//   - it absorbs an entry;
//   - it joins the whole state of another replica;
//   - it erases the object.
//
// After every step, play checks that:
//   - the value is correct (subject::compare);
//   - the replica equals its shadow, a second replica that gets only the encoded bytes (rig.hpp);
//   - the state has the same bytes as every earlier state with the same version vector;
//   - the limits of bytes hold.
// After some steps, it also checks the laws of join with three states, and that an erase keeps concurrent changes. At
// the end every replica receives everything. Replicas intern writers in different orders, and their clocks show random
// times.
//
// Each step has a seed of its own. So a step can be left out without changing the others, to make the history shorter.
// Bounds  By default, a history has 60 steps, and play makes 300 attempts to shorten it. The `subject`, which describes
//         the type under test, can set other numbers.
#pragma once
#include "random.hpp"
#include "rig.hpp"
#include <functional>

namespace dunlin::sim::rig {

using chance = sim::generator;

/// A set of operations, such as those that a replica has seen. Bit n stands for operation number n.
class moment {
    std::vector<std::uint64_t> bits_;

public:
    bool has(std::size_t n) const { return n / 64 < bits_.size() && (bits_[n / 64] >> n % 64 & 1); }
    void add(std::size_t n) {
        if (n / 64 >= bits_.size()) bits_.resize(n / 64 + 1);
        bits_[n / 64] |= std::uint64_t(1) << n % 64;
    }
    void add(moment const& m) {
        if (m.bits_.size() > bits_.size()) bits_.resize(m.bits_.size());
        for (std::size_t k = 0; k < m.bits_.size(); ++k) bits_[k] |= m.bits_[k];
    }
};

/// The context in which subject::act makes an operation. If other replicas can see the operation, `act` gives it a
/// number with seen.add(count++).
struct doing {
    moment& seen;
    std::size_t& count;
    unsigned turn;
    std::uint64_t clock;
    std::vector<std::string>& told; // describes what was done, one line each
};

struct subject {
    std::vector<struct_ops const*> types;
    /// Makes one random operation.
    std::function<void(replica&, doing&, chance&)> act;
    /// Throws `broken` if the value of the replica is not the correct result of these operations.
    std::function<void(replica&, moment const&)> compare;
    /// Called at the beginning of each history.
    std::function<void()> begin = [] {};
    /// Erases the first object, and records the erase as an operation. If this function is not set, only `act` can
    /// erase objects.
    std::function<void(replica&, doing&)> erase{};
    kind_registry const* kinds = nullptr;
    bool clocks = true; // if true, the clocks of the replicas show random times
    unsigned steps = 60, shorter = 300;
    std::size_t state_bytes = ~std::size_t(0), delta_bytes = ~std::size_t(0); // the greatest allowed sizes
};

struct failure {
    std::string law, detail;
    std::uint64_t seed = 0;
    std::vector<std::string> history; // what was done, and what the replicas showed after it
    friend std::ostream& operator<<(std::ostream& out, failure const& f);
};

/// Plays one history for each of `count` seeds, and returns the first failure.
std::optional<failure> play(subject const& p, std::uint64_t first_seed, std::uint64_t count);

} // namespace dunlin::sim::rig
