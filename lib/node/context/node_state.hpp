// Node state: where a node is in its life. Each transition is checked, also in release builds.
// Threads  Used only on the executor of the node, except the questions about its stage.
#pragma once
#include "../../../crdt/error.hpp"
#include <atomic>
#include <cstdint>

namespace dunlin {

///   created ◀──▶ starting ──▶ running or failed ──▶ draining ──▶ stopping ──▶ stopped
///
/// Only a node with shards drains: it takes no new calls, and lets the running ones finish.
/// A start that can be tried again leads back to `created`. A node can be stopped or destroyed in each stage.
enum class node_stage : std::uint8_t { created, starting, running, failed, draining, stopping, stopped };
/// Whether this run can still serve. It only gets worse.
enum class node_health : std::uint8_t { sound, needs_restart, removed };
/// See lib/repair/repair.hpp. `failed`: the handover could not be completed after the changes had ended.
enum class repair_stage : std::uint8_t { none, checking, handing_over, ordered, failed, refilling };

class node_state {
public:
    bool is(node_stage s) const { return stage_ == s; }
    bool is(node_health h) const { return health_ == h; }
    bool is(repair_stage r) const { return repair_ == r; }
    repair_stage repair() const { return repair_; }
    /// Stays true while the node stops, because jobs and calls may still open objects.
    bool has_started() const { return has_started_; }
    bool has_ended() const { return stage_ >= node_stage::draining; }
    /// True as long as a running call may use the voters, the shards and the other spaces.
    bool finishes_calls() const { return stage_ < node_stage::stopping; }
    bool opens_spaces() const {
        return !has_ended() && (repair_ <= repair_stage::checking || is(repair_stage::refilling));
    }

    void enter(node_stage next) {
        bool const is_end = next >= node_stage::draining;
        auto const before = next == node_stage::starting ? node_stage::created : node_stage::starting;
        require(is_end ? stage_ < next : stage_ == before, "a node cannot go from its stage to this one");
        stage_ = next;
        if (next == node_stage::running) has_started_ = true;
    }
    void enter(repair_stage next) {
        require(follows(next), "a repair cannot go from its stage to this one");
        repair_ = next;
    }
    void worsen(node_health h) { health_ = std::max(health_, h); }

private:
    std::atomic<node_stage> stage_ = node_stage::created;
    node_health health_ = node_health::sound;
    repair_stage repair_ = repair_stage::none;
    std::atomic<bool> has_started_ = false;

    bool follows(repair_stage next) const {
        using enum repair_stage;
        if (is(none)) return next == (is(node_stage::starting) ? refilling : checking);
        if (is(checking)) return next == none || next == handing_over;
        if (is(handing_over)) return next == ordered || next == failed;
        return is(refilling) && next == none;
    }
};

} // namespace dunlin
