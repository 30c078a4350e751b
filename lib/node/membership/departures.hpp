// Departures: removes nodes from the cluster for good, by command or after a long silence, and completes each removal.
//
// Each removal has a record: a replicated object in which the nodes write how far they have got. This class reacts to
// three events:
//
//   - remove() is called. It writes the record and changes the roster. From then on, no node links to the removed node,
//     counts it, or adds it to the roster again.
//   - The roster changes. attendance.hpp then decides which nodes are silent, since when, and which for too long.
//   - A record changes. removals.hpp then decides what this node must write next. Each space is told which entries of
//     the removed node it may still accept (removed_nodes.hpp, departures_spaces.cpp).
//
// A node that leaves writes its own record, with an answer of its own. It keeps its links until a member turns it away,
// and members do that only when they have saved the record, and are not removing themselves.
//
// attendance.hpp and removals.hpp contain only the rules, and do no I/O. This class applies the rules to the roster,
// the links and the spaces of the node.
// Cost     A change of a record takes time linear in the number of answers in it. The start reads all records once.
#pragma once
#include "../../../net/mesh/mesh.hpp"
#include "../../space/core/members/attendance.hpp"
#include "../../space/core/members/member_names.hpp"
#include "../../space/core/members/removals.hpp"
#include "../../space/core/members/roster.hpp"
#include "../spaces/space_set.hpp"

namespace dunlin {

/// What each part of a node's links works with.
struct link_part {
    node_context& node_;
    data_file& file_;
    space_set& spaces_;
    mesh& mesh_;
    std::shared_ptr<space_body> const roster_space_ = spaces_.at("dunlin");
};

class departures : link_part {
public:
    explicit departures(link_part const& base);

    /// Called when a node was removed. The owner must then read the roster again.
    std::function<void()> on_removed;
    std::function<void(node_id const& by)> on_own_removal;
    std::function<void()> on_removing_self;
    std::function<void()> on_silence;             // called now and then while a node is silent
    std::function<void()> on_inheritance = [] {}; // estate() has grown
    /// Awaited before a forced removal, for each named space that has no other holder.
    std::function<awaitable<void>(std::string const&)> on_loss;
    std::function<std::vector<node_id>()> voters;

    /// Reads the records of all removed nodes, then calls `then` once, also if they cannot be read.
    /// After that it follows their changes, until it is interrupted.
    awaitable<void> follow_records(std::function<void()> then);
    void stop();
    /// The spaces in which removed nodes may have had rights, if this node is their heir. The list lasts across
    /// restarts until settle_estate(), which says that this node is listed for all of them.
    std::optional<std::set<std::string>> estate() const;
    void settle_estate();
    bool is_removed(node_id const& n) const { return removals_.contains(n); }
    void linked(node_id const& n, bool up);
    /// The node has said that it stops; it may be this one. Returns true if that is news.
    bool stops(node_id const& n) { return n == file_.id() ? !std::exchange(is_stopping_, true) : attendance_.stops(n); }
    /// The nodes that are stopping, or have stopped in order and are not back.
    std::set<node_id> stopped() const;
    /// When the node was last linked to this one, or has fallen silent for others, by the wall clock.
    std::chrono::milliseconds last_heard(node_id const& n) const { return attendance_.last_heard(n, now()); }
    bool was_heard_since(node_id const& n, std::chrono::milliseconds time) const { return last_heard(n) >= time; }
    /// Returns the nodes that were silent for `most` or longer. In a cluster where no node has a file, it returns only
    /// those that this side of a network partition may remove (attendance::gone). Otherwise the smaller side would
    /// conclude that the larger side is gone.
    std::set<node_id> silent_for(std::chrono::milliseconds most) {
        look_at_clock();
        return members_.empty() ? attendance_.gone(now(), most) : attendance_.silent(now(), most);
    }
    /// Call this after each read of the roster. The arguments must not contain removed nodes.
    void look(std::vector<known_peer> const& roster, std::set<node_id> const& members,
              std::set<node_id> const& disposable);
    /// Tells a new space about all removed nodes.
    void inform(std::shared_ptr<space_body> const& s);
    /// Removes a member from the cluster. `member` is a prefix of its id in hex. A problem is a whole sentence.
    /// Unless it is forced, it refuses the last holder of a space or a shard.
    awaitable<member_match> remove(std::string member, bool is_forced);
    /// Saves a mark with the heir in the file, and then writes the record of this node. It retries both.
    void remove_self(node_id const& heir);
    /// True from then on, also after a restart.
    bool is_removing_self() const { return own_ != own_removal::none; }
    bool has_left() const { return own_ == own_removal::confirmed; }
    /// Call it when that node turns this one away. Returns true if that completes remove_self().
    bool confirm_leaving(node_id const& by);
    void show(boost::json::object& status) const;

private:
    struct loss {
        std::string problem{};         // the rest of a sentence about the node; empty if nothing is lost
        std::set<std::string> named{}; // the spaces among the lost data that are no shards
    };
    enum class own_removal : std::uint8_t { none, begun, confirmed };

    object_type& removed_type_;
    removals removals_;
    std::map<node_id, node_holdings> accepted_; // the entries of each removed node that spaces may accept, decoded once
    attendance attendance_;
    std::optional<std::chrono::milliseconds> clock_ahead_; // how far the wall clock is ahead of the steady one
    std::set<node_id> ids_, members_, disposable_;
    std::set<node_id> open_;      // removed nodes whose removal is not complete
    std::set<node_id> estates_;   // removed nodes whose spaces this node is taking
    std::set<node_id> under_way_; // open removals whose next step this node is writing
    std::set<node_id> leaving_;   // nodes that this node is removing, until their removal record is read back
    std::unique_ptr<timer> timer_;
    std::chrono::nanoseconds timer_at_ = std::chrono::nanoseconds::max(); // when timer_ fires
    bool stopped_ = false, is_stopping_ = false;
    own_removal own_ = own_removal::none;

    std::chrono::milliseconds now() const;
    void look_at_clock();
    void read(node_id const& n, removals::record r);
    void apply(node_id const& n);
    void apply(node_id const& n, std::shared_ptr<space_body> const& s);
    void advance();
    awaitable<void> answer(node_id n, removals::step what);
    awaitable<std::optional<node_holdings>> gather(node_id n, bool limit);
    awaitable<void> read_lines();
    void write_lines();
    void remove_silent();
    bool outranks_absent() const;
    bool is_needed_voter(node_id const& n) const;
    bool may_remove_disposable(node_id const& n, bool is_on_larger_side) const;
    bool reaches_majority() const;
    void warn_if_cut_off();
    awaitable<void> remove_unasked(node_id n);
    void begin_own_removal();
    awaitable<void> write_own_removal(node_id heir);
    awaitable<loss> loss_without(node_id n, std::set<node_id> others);
    awaitable<std::string> write_removal(node_id n);
    std::string problem_with(std::string const& member, node_id& found) const;
    void wake(std::chrono::milliseconds after);
};

} // namespace dunlin
