// Move witnesses: tells whether enough members have stored a move of rights (rights.hpp), by the rule of
// witness_rule.hpp. It also writes the greeting with which this run gets confirmed.
//
// A run greets as soon as it has caught up, because a member may be down when the first move is due. The lists of
// members are in one object for each node. A space without bounded counters has none, and writes nothing.
//
// Bounds   Two live runs of one node would answer each other's greetings for ever. So a run greets at most 8 times for
//          the same members. Afterwards its moves need most of the other members.
// Threads  Used only on the executor of the space.
#pragma once
#include "../../../crdt/object.hpp"
#include "../../../crdt/set.hpp"
#include "space_parts.hpp"
#include "witness_rule.hpp"

namespace dunlin {

struct witness_lists {
    set<std::string> lists; // each is the ids of its members in hex, without separators
};
DUNLIN_OBJECT_AS("dunlin.witnesses", witness_lists, lists)

class move_witnesses final : public space_observer {
public:
    explicit move_witnesses(space_parts const& parts);

    /// False until the members and the stored lists are known. No move may begin before that.
    bool are_known() const;
    /// Call it when the entry is written, and only if are_known().
    own_past past() const;
    /// True if entries of other runs of this node have arrived since. Those runs may have taken the same rights.
    bool is_stale(own_past const& then) const { return then.seen != seen(); }
    /// True if our entry `number` has enough witnesses.
    bool have_stored(std::uint64_t number, own_past const& then) const;
    /// True if enough members are linked, so that rights in the reserve can be moved out again.
    bool are_linked() const;

    // ---- events
    void started() override;
    void type_declared(object_type&) override { look_soon(); }
    void synced() override { look_soon(); }
    void copies_changed() override { look_soon(); }
    void tick() override;
    void draining() override { is_over_ = true; }
    void stopped() override;

private:
    static constexpr int greetings_max = 8;
    struct greeting {
        std::uint64_t number;
        own_past then;
    };

    space_context& context_;
    type_registry const& types_;
    object_type& type_;
    heads const& known_;
    cluster_contact const& contact_;
    space_objects& objects_;
    space_turns& turns_;
    removed_nodes const& removed_;
    bool const has_file_;
    witness_rule rule_;
    object* object_ = nullptr; // pinned
    node_list members_;        // whom the greetings that are counted in greetings_ were for
    int greetings_ = 0;
    std::optional<greeting> pending_;
    bool is_posted_ = false, is_loading_ = false, has_failed_ = false, is_over_ = false;

    set<std::string>& lists() const { return static_cast<witness_lists*>(object_->value())->lists; }
    decltype(own_past::seen) seen() const;
    bool are_enough(node_list const& witnesses, own_past const& then) const;
    void look_soon();
    void look();
    void load();
    void greet();
    void confirm();
};

} // namespace dunlin
