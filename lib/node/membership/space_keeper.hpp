// Space keeper: gives each named space its number of copies. It takes the spaces for which the plan chooses this node
// (lib/node/spaces/copy_plan.hpp). Such a *kept* copy is an ordinary replica, which the program has not opened.
//
// A kept copy goes again in two cases:
//   surplus   Enough other members have the space, and each of them confirms that (lib/space/space_ending.hpp).
//   dropped   A program has deleted the space for good. Then opened copies go too. See space_keeper_drop.cpp.
// Cost     None without named spaces. Otherwise it looks at a space when its holders change, and at all of them when a
//          member changes. With several machines, it looks at the members once a second.
// Threads  Used only on the executor of the node.
#pragma once
#include "../spaces/copy_plan.hpp"
#include "node_parts.hpp"

namespace dunlin {

class space_keeper {
public:
    static constexpr std::uint32_t copies_max = 9;

    explicit space_keeper(node_parts node) : node_(node) {}

    /// Call it when the links have started.
    void start();
    /// Call it when the members may have changed.
    void wake();

    /// Stores the number in the cluster, if this node holds the space.
    void ask(std::string const& space, std::uint32_t copies);
    /// Asks for three copies of a space that has commits. A smaller number of the program does not replace that.
    /// Returns on how many disks the members can keep them; 0 if it is no named space.
    std::size_t keep_commits(std::string const& space);
    /// The program's drop of its own copy.
    void drop(space_set::body const& s, drop_options const& how, space_set::ending_answer done);
    /// Throws bad_call if the program of another node has the space.
    awaitable<void> require_no_other_program(std::string space);
    /// Deletes all copies of the space. Returns when the running nodes have done so, or have had some time for it.
    /// `is_open` says if this node still has the copy that the program means.
    awaitable<void> drop_everywhere(std::string space, std::function<bool()> is_open,
                                    std::chrono::nanoseconds patience);
    awaitable<void> note_loss(std::string space, space_loss loss);
    /// True if no other node can have a copy of any space.
    bool is_alone() const;

    /// False for shards, and for the spaces of dunlin itself.
    bool is_named(std::string const& space) const;
    /// How many spaces should have two copies or more, and are on the disk of at most one running member.
    std::size_t spaces_at_risk() const { return at_risk_.size(); }

    // ---- for a leave (lib/leave/leave.hpp)
    /// Notes how the members are now. Call it before successors().
    void look_at_members();
    /// The running members that the plan chooses for the space. A node that leaves is not among them.
    std::set<node_id> successors(std::string const& space) const;

private:
    struct request {
        std::uint32_t copies = 0, least = 0;
        bool is_new = false; // it replaces the number that the cluster has
    };

    node_parts const node_;
    std::unique_ptr<timer> tick_;
    keeping::members members_;
    std::map<node_id, instant> away_since_;
    std::map<std::string, request> requests_;
    std::set<std::string> named_;             // all that have holders or terms
    std::set<std::string> changed_;           // look_at() is due
    std::map<std::string, instant> settling_; // it is due again at that time
    std::set<std::string> missing_;           // to be taken by the plan
    std::set<std::string> inherited_;         // to be taken for the rights of a removed node
    std::map<std::string, instant> filling_;  // the latest that were taken, and when
    std::set<std::string> ending_;            // the keeper is dropping them
    std::multiset<std::string> dropping_;     // the program is
    std::set<std::string> at_risk_;
    bool are_members_stale_ = true, is_ticking_ = false, detects_failures_ = false;
    bool has_estate_ = false; // the directory may not list this node for all that it has inherited

    node_links& links() const { return *node_.members.links(); }
    space_directory& directory() const { return links().lines.directory(); }
    node_id const& self() const { return node_.file.id(); }
    bool is_needed() const { return !named_.empty() || !changed_.empty() || has_estate_; }
    std::size_t copies_of(std::string const& space) const;
    keeping::space_facts facts_of(std::string const& space) const;

    void look(std::set<std::string> const& changed);
    void tick();
    void detect_failures(bool is_needed);
    void store_request(std::string const& space);
    void look_at(std::string const& space);
    bool holds(std::string const& space) const;
    bool has_source(keeping::space_facts const& space) const;
    bool is_handed_over(keeping::space_facts const& space) const;
    bool is_only_source(keeping::space_facts const& space, std::set<node_id> const& chosen) const;
    bool has_room() const;
    void hold_for_operator(std::string const& space);
    void take_some();
    void take(std::string const& space);
    void let_go(std::string const& space, std::set<node_id> const& witnesses);

    // space_keeper_drop.cpp
    awaitable<void> drop_and_tell(space_set::body s, drop_options how);
    std::shared_ptr<void> begin_drop(std::string const& space);
    awaitable<bool> decline(std::string space);
    std::optional<node_id> other_program(std::string const& space) const;
    awaitable<void> change_terms(std::string space, std::function<void(holder_entry&)> how);
    awaitable<void> tell_members(std::string space);
    bool has_stale_terms(std::string const& space) const;
};

} // namespace dunlin
