// Node roster: keeps the list of the nodes in the cluster up to date.
//
// refresh() runs after a peer was linked, and after the roster has changed. It calls two functions:
//   read_roster()   reads the list and makes the view of the cluster from it. When the list is on the disk, the peers
//                   in it may use the other spaces (register_nodes)
//   sponsor()       adds linked peers that are not in the list yet, and updates the data of this node
#pragma once
#include "founding.hpp"

namespace dunlin {

class node_roster : link_part {
public:
    node_roster(link_part const& base, departures& removals);

    std::function<void()> on_view;   // the view may have changed
    std::function<void()> on_listed; // this node is in the list, and has caught up with it

    std::vector<known_peer> const& nodes() const { return roster_; }
    /// The nodes that have said that they have a file.
    std::set<node_id> const& members() const { return members_; }
    std::map<node_id, known_peer> const& linked() const { return linked_; }
    cluster_view const& view() const { return view_; }
    std::map<node_id, std::string> const& zones() const { return zones_; }
    dunlin::founding const& founding() const { return founding_; }
    dunlin::founding& founding() { return founding_; }
    std::set<node_id> const& disposable() const { return disposable_; }
    /// The nodes whose records say that they are on probation, with the time that their earlier runs have served.
    std::map<node_id, std::chrono::seconds> const& probations() const { return probations_; }
    /// The members that are away while another member has their address. They have probably lost their disks.
    std::set<node_id> displaced() const;
    /// Of the cluster (cluster_identity.hpp). 0 if it has none yet.
    std::uint64_t identity() const { return identity_; }
    /// True also if the first reading has failed.
    bool was_read() const { return was_read_; }
    bool has_left() const { return leaving_; }
    bool has_room_for(node_id const& n) const;

    void start();
    void peer_is(known_peer const& p, bool up);
    awaitable<void> refresh();
    void refresh_soon(std::chrono::milliseconds delay);
    void tell_cluster();
    /// Says in the roster whether this node is about to go for good.
    void set_ending(bool is);
    /// Called when the node stops. A node without a file erases itself.
    void leave();

private:
    struct roster_row {
        std::string name, address;
        bool member = false;
    };
    struct place {
        std::string disk, zone;
        bool is_disposable = false, is_ending = false;
        std::optional<std::chrono::seconds> probation{};
    };

    departures& departures_;
    dunlin::founding founding_{*this};
    std::shared_ptr<space_observer> roster_observer_; // null after the stop
    std::vector<known_peer> roster_;
    /// For a node that listens on 0.0.0.0: true until sponsor() has made the peers write its address to the roster
    /// again. The address may have changed since the last start.
    bool has_moved_ = true;
    std::set<node_id> members_, disposable_, ending_;
    std::map<node_id, std::chrono::seconds> probations_;
    bool is_ending_ = false;
    std::uint64_t identity_ = 0;
    std::map<node_id, bool> guests_;
    std::set<node_id> registered_; // the nodes in the roster, as it is on the disk of this node
    std::map<node_id, known_peer> linked_;
    std::map<node_id, std::chrono::nanoseconds> sponsor_at_;   // when it is this node's turn to add each linked peer
    std::map<node_id, std::chrono::nanoseconds> missed_since_; // linked peers that have left the roster
    std::map<node_id, std::string> disks_, zones_;
    cluster_view view_;
    std::unique_ptr<timer> refresh_ = node_.make_timer();
    std::chrono::nanoseconds refresh_at_ = std::chrono::nanoseconds::max();
    bool leaving_ = false, reported_unreadable_ = false, whole_ = false, awaits_sync_ = false, was_read_ = false;
    std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);

    void refresh_when_synced(std::chrono::milliseconds at_most);
    void roster_unreadable(boost::system::error_code ec);
    bool all_registered() const;
    void take_places(node_records<place> const& found);
    bool has_new_place() const;
    void read_roster(std::map<node_id, roster_row> const& rows);
    void register_nodes();
    void name_nodes(cluster_view& view) const;
    void name_standings(cluster_view& view) const;
    bool has_written(node_id const& n) const;
    void sponsor();
    void choose_identity();
    bool founds_the_roster() const;
    void write(known_peer const& who, bool member);
};

} // namespace dunlin
