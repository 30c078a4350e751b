// Founding: finds out whether this node belongs to a cluster, and founds one if the rule allows it (founding_rule.hpp).
// Voters and shards wait for that.
//
// A newcomer writes a newcomer_entry before it declares itself a member or a guest. So the cluster is founded as soon
// as the roster has a declared node without one. That covers a node without `join`, and the members in old files.
// To found the cluster, a node erases its entry. The others then erase theirs.
//
// Two nodes may do that at once. If both have counted the answer of one member, the roster on its disk names both. The
// first voters need all members, so they are chosen once (lib/decide/consensus.hpp).
//
// A node with another protocol shows that a cluster exists, although it gives no link. A newcomer that meets one writes
// a foreign_entry, which survives its restarts and reaches the other newcomers. None of them then founds an empty
// cluster, or answers calls as if there were no data. They may restore the archive,
// once they meet no such node any more.
//
// A node without `join` has founded a cluster before it can meet anybody. If it began empty, it may be the successor of
// a member that has lost its disk. So it refuses all calls in each run, until a member on another disk has come.
#pragma once
#include "../../space/own_objects.hpp"
#include "departures.hpp"
#include "founding_rule.hpp"

namespace dunlin {

class founding : link_part {
public:
    using records = node_records<seed_answers>;

    explicit founding(link_part const& base) : link_part(base) {}

    bool is_founded() const { return is_founded_; }
    /// True if the roster was read, and shows no cluster.
    bool is_awaited() const { return has_read_ && !is_founded_; }
    /// True if this node has said in the roster that it knows no cluster, and still knows none.
    bool is_newcomer() const { return !is_founded_ && saved_; }
    /// True if this run has founded the cluster, with options::expect.
    bool is_founder() const { return is_founder_; }
    /// True if this node knows no cluster, but it or another newcomer has met a node with another protocol.
    bool awaits_upgrade() const { return !is_founded_ && !foreign_.empty(); }
    /// For errors. Empty if the cluster is founded.
    std::string obstacle() const;

    // ---- for the roster
    /// Adds the entries to `found`. Call it before and after reading the roster, because they come and go meanwhile.
    awaitable<void> read(records& found);
    void take(records found, std::set<node_id> const& declared, std::set<node_id> const& members,
              std::map<node_id, std::string> const& disks);
    /// With options::expect, call it each second until the cluster is founded. `is_lone`: there is no roster yet.
    void look(bool is_lone);
    /// A member of some cluster is looking for this node, so the wait begins anew.
    void put_off() { complete_since_.reset(); }
    /// Call it when the mesh has met a node with another protocol, and when the roster was read.
    void note_foreign_nodes();
    /// Writes or erases the entry of this node, if that is due. Then calls `next`, which may be empty.
    void write(after_change const& next);

private:
    founding_facts facts_{file_.id()};
    std::optional<seed_answers> saved_; // the entry of this node
    std::string foreign_;               // see foreign_entry
    bool has_foreign_entry_ = false;
    bool is_lone_ = true, is_refusing_ = false; // lone: no member has another disk
    bool has_founded_too_early_ = false;
    bool is_founded_ = file_.is_alone();
    bool const is_restored_ = file_.cluster().value_or(0) != 0;
    bool has_read_ = false, is_declared_ = false, is_founder_ = false;
    std::optional<std::chrono::nanoseconds> complete_since_; // since when the rule of options::expect holds
    std::chrono::nanoseconds looked_at_{}, next_lookup_{};

    void record_foreign(char const* key, std::string const& text);
    void look_at_own_founding();
    bool may_begin_cluster() const;
    void stop_waiting();
    seed_answers own_answers() const;
    founding_verdict verdict() const;
    seed_answers present_answers() const;
    bool knows_of_cluster() const;
    std::string expected_obstacle() const;
};

} // namespace dunlin
