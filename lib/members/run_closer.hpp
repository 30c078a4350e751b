// Run closer: decides when this node takes each step of closing the runs that have ended (closing.hpp).
//
//   look()   a step is due ─▶ an entry of its own, sent when it is on disk
//   apply()  the object with the closings has changed ─▶ the space closes these runs
//
// It looks at most once a second, and once a minute if there is nothing to close.
// Threads  the executor of the space.
#pragma once
#include "../../net/system/seams.hpp"
#include "../object/object.hpp"
#include "closing.hpp"

namespace dunlin {

/// What the closer needs from its space.
class closing_host {
public:
    /// What this node knows now.
    virtual closing_view view_of_closing(cluster_view const& cluster, bool is_new) const = 0;
    /// True if a change would be accepted now, and this node can read the calls and answers of the other nodes.
    virtual bool may_close_runs() const = 0;
    virtual void end_running_turn() = 0;
    /// Makes an entry of the running turn. It is sent when it is on disk, because a crash must not undo it.
    virtual void end_turn_on_disk() = 0;
    virtual void close_runs(closed_runs const& then) = 0;
    /// Called after all new closings were applied.
    virtual void runs_are_closed() = 0;
    /// An earlier run of this node has a higher run number, because its clock was ahead. The next run needs a greater
    /// number.
    virtual void later_run_found(std::uint32_t run) = 0;

protected:
    ~closing_host() = default;
};

class run_closer {
public:
    static constexpr char const *type_name = "dunlin.closing", *key = "closing";

    run_closer(closing_host& host, clock const& time, chance& random, heads const& known, closing_pace const& pace)
        : host_(host), time_(time), random_(random), known_(known), steps_(pace) {}

    /// `closings` is the object with the calls and closings. It must be pinned.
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
    /// The nodes that must be linked before runs can be closed.
    std::set<node_id> waits_for() const;
    /// If this node has agreed to close the run `w`, returns the last entry of `w` that it may accept. Otherwise
    /// returns nothing.
    std::optional<std::uint64_t> last_of(writer_id const& w) const;

private:
    using instant = std::chrono::nanoseconds;
    static constexpr std::chrono::seconds look_again{1}, look_rarely{60};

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

    closing_object& agreement() const { return *static_cast<closing_object*>(object_->value()); }
    closing_view view() const;
};

} // namespace dunlin
