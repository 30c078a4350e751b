// Run closer: decides when this node takes each step of closing the runs that have ended (closing.hpp).
//
// look() takes the next step if one is due. Each step is a separate entry, which is sent only when it is on disk.
// look() checks at most once a second, and once a minute if there is nothing to close.
//
// The steps of all nodes are stored in one object. When that object has changed, apply() makes the space close the runs
// of each new closing.
// Threads  Used only on the executor of the space.
#pragma once
#include "../../net/system/seams.hpp"
#include "../object/object.hpp"
#include "closing.hpp"

namespace dunlin {

/// What the closer needs from its space.
class closing_host {
public:
    /// Collects what this node knows now about entries and links, to decide on the next step of a closing.
    virtual closing_view view_of_closing(cluster_view const& cluster, bool is_new) const = 0;
    /// True if this node can take a step of a closing now. The space must have started and must accept changes. Its
    /// file must work, and its rows must match the version vector. Both the schema and the closing_object must be
    /// readable.
    virtual bool may_close_runs() const = 0;
    virtual void end_running_turn() = 0;
    /// Seals the running turn. Its entry is sent only after it is on disk, because a crash must not undo the step.
    virtual void end_turn_on_disk() = 0;
    virtual void close_runs(closed_runs const& then) = 0;
    /// Called after all new closings were applied.
    virtual void runs_are_closed() = 0;
    /// Called if an earlier run of this node has a higher run number than the present run. This happens if the clock
    /// was ahead during the earlier run, or after a restore. The next run must get a number above `run`. The next entry
    /// must depend on the other runs of this node.
    virtual void later_run_found(std::uint32_t run) = 0;
    /// Called if another node keeps proposing to close the present run. Nothing is closed until this node restarts.
    virtual void run_holds_up_closing() = 0;

protected:
    ~closing_host() = default;
};

class run_closer {
public:
    static constexpr char const *type_name = "dunlin.closing", *key = "closing";

    run_closer(closing_host& host, clock const& time, chance& random, heads const& known, closing_pace const& pace)
        : host_(host), time_(time), random_(random), known_(known), steps_(pace) {}

    /// `closings` is the object in which the nodes propose, answer and complete closings. It must be pinned.
    void start(object& closings);
    /// The object with the closings; null if it was not read yet.
    object const* get() const { return object_; }
    closing_object const* closings() const {
        return object_ ? static_cast<closing_object const*>(object_->value()) : nullptr;
    }
    /// Takes the next step if it is time for one.
    void look();
    /// Called for every changed object. Notes whether it is the object with the closings.
    void changed(object const& o) { changed_ = changed_ || &o == object_; }
    void apply_changes() {
        if (changed_) apply();
    }
    /// Applies the closings that this node does not know yet.
    void apply();

    void cluster_is(cluster_view view);
    cluster_view const& cluster() const { return cluster_; }
    /// The nodes for which the next closing waits: they are not linked, or their step is overdue.
    std::set<node_id> waits_for() const;
    /// If this node has agreed to close the run `w`, returns the last entry of `w` that it may accept. Otherwise
    /// returns nothing.
    std::optional<std::uint64_t> last_of(writer_id const& w) const;

private:
    using instant = std::chrono::nanoseconds;
    static constexpr std::chrono::seconds look_again{1}, look_rarely{60};
    /// A healthy node takes its step within this time, even if it looks only rarely.
    static constexpr std::chrono::seconds step_time{90};

    closing_host& host_;
    clock const& time_;
    chance& random_;
    heads const& known_;
    closing steps_;
    cluster_view cluster_;
    object* object_ = nullptr;
    closed_runs promised_;
    bool changed_ = false;
    instant due_{}, call_after_{}, started_{};
    std::set<node_id> awaited_; // whose turn it has been since awaited_since_
    instant awaited_since_{};
    std::uint64_t goes_on_since_ = 0; // an entry with which this run has shown that it goes on; 0: none

    closing_object& agreement() const { return *static_cast<closing_object*>(object_->value()); }
    closing_view view() const;
    void look_at_own_runs(closing_view const& seen);
};

} // namespace dunlin
