// Run closer: decides when this node takes each step of closing the runs that have ended (closing.hpp).
//
// look() takes the next step if one is due. Each step is a separate entry, which is sent only when it is on disk.
// look() checks at most once a second, and once a minute if there is nothing to close.
//
// The steps of all nodes are stored in one object. When that object has changed, apply() makes the space close the runs
// of each new closing.
// Threads  Used only on the executor of the space.
#pragma once
#include "../core/members/closing.hpp"
#include "../core/members/common_entries.hpp"
#include "space_parts.hpp"

namespace dunlin {

class run_closer final : public space_observer {
public:
    static constexpr char const *type_name = "dunlin.closing", *key = "closing";

    explicit run_closer(space_parts const& parts);

    /// The object in which the nodes propose, answer and complete closings; null if it was not read yet.
    closing_object const* closings() const {
        return object_ ? static_cast<closing_object const*>(object_->value()) : nullptr;
    }
    /// Takes the next step if it is time for one.
    void look();
    /// Asks for a closing of the runs that have ended so far.
    void request();

    void cluster_is(cluster_view view);
    cluster_view const& cluster() const { return context_.cluster; }
    /// The nodes for which the next closing waits: they are not linked, or their step is overdue.
    std::set<node_id> waits_for() const;
    /// If this node has agreed to close the run `w`, returns the last entry of `w` that it may accept. Otherwise
    /// returns nothing.
    std::optional<std::uint64_t> last_of(writer_id const& w) const;
    /// True if this node has agreed to a pending proposal, and `node` has made it.
    bool is_proposed_by(node_id const& node) const;

    // ---- events
    void object_changed(object& o, object_change const&) override { changed_ = changed_ || &o == object_; }
    void state_joined(std::map<std::string, changes_by_key> const&) override { changed_ = true; }
    void changes_ended() override {
        if (changed_) apply();
    }
    void entries_saved() override { look(); }
    void tick() override { look(); }
    instant tick_due() override { return object_ && !gossip_.machine().is_quiet() ? due_ : instant::max(); }

private:
    static constexpr std::chrono::seconds look_again{1}, look_rarely{60};
    /// A healthy node takes its step within this time, even if it looks only rarely.
    static constexpr std::chrono::seconds step_time{90};

    space_context& context_;
    space_types const& types_;
    space_log& log_;
    gossip_runner const& gossip_;
    space_objects const& objects_;
    space_turns& turns_;
    space_runs& runs_;
    heads const& known_;
    common_entries common_;
    closing steps_;
    object* object_ = nullptr;
    closed_runs promised_;
    bool changed_ = false; // the object has changed since the last apply()
    instant due_{}, call_after_{}, started_{};
    std::set<node_id> awaited_; // whose turn it has been since awaited_since_
    instant awaited_since_{};

    closing_object& agreement() const { return *static_cast<closing_object*>(object_->value()); }
    void start(object& closings);
    /// Applies the closings that this node does not know yet.
    void apply();
    bool may_step() const;
    closing_view view() const;
    void look_at_own_runs(closing_view const& seen);
};

} // namespace dunlin
