// Node links: connects the node's spaces to the mesh, and keeps the roster. Private to lib.
#pragma once
#include "../../net/mesh/mesh.hpp"
#include "../members/roster.hpp"
#include "all_objects.hpp"
#include "departures.hpp"
#include "link_troubles.hpp"
#include "node_body.hpp"
#include "space_directory.hpp"
#include <set>
#include <unordered_map>

namespace dunlin {

/// Passes the events and messages of the mesh to one space, on the executor of that space.
class space_peers final : public space_side, public std::enable_shared_from_this<space_peers> {
    std::shared_ptr<space_body> space_;
    std::set<node_id> counted_;

public:
    explicit space_peers(std::shared_ptr<space_body> s) : space_(std::move(s)) {}
    void peer_up(peer_number p, node_id const& node) override {
        space_->gossip().peer_up(p, node, counted_.contains(node));
    }
    void peer_down(peer_number p) override { space_->gossip().peer_down(p); }
    void receive(peer_number from, space_message&& content) override { space_->receive(from, std::move(content)); }
    void congested(peer_number p, bool is) override { space_->gossip().congested(p, is); }
    void idle(peer_number p) override { space_->features().ephemerals.idle(p); }
    void suspected(peer_number p, bool is) override { space_->gossip().suspected(p, is); }
    void await_only(std::set<node_id> const& holders) { space_->gossip().await_only(holders); }
    /// Tells the space who the members are now. `guests`: how many other nodes have no file. `whole`: the roster was
    /// read and is up to date.
    void count(std::set<node_id> const& members, std::size_t guests, bool whole);
    void cluster_is(cluster_view view) {
        space_->gossip().relay_between(view.without_address);
        space_->features().closer.cluster_is(std::move(view));
    }
    any_io_executor executor() const { return space_->executor(); }
};

/// The alarm for an error that the mesh reports. `text` is what() of the exception, or the message of the other node.
/// `setting` names the option that the address comes from; it is empty if the user has not set the address.
node_alarm link_alarm(std::string const& address, std::string const& setting, boost::system::error_code ec,
                      std::string const& text);

node_alarm link_event(known_peer const& p, bool up);

class node_links {
public:
    node_links(node_body& node);

    void start();
    mesh& network() { return mesh_; }
    /// Lists a space that was opened while the node runs, and connects it to the links.
    void take_space(std::shared_ptr<space_body> const& s, bool is_new_stay);
    void close_space(std::string const& name);
    space_directory& directory() { return *directory_; }
    bool has_other_holders(std::string const& space) const;
    void detect_failures(bool on) { mesh_.detect_failures(detects_failures_ = on); }
    bool detects_failures() const { return detects_failures_; }
    void send(std::string const& space, peer_number to, space_message&& content);
    void when_idle(std::string const& space, peer_number p);
    /// Called when the node stops. A node without a file deletes itself from the roster.
    void leave(std::function<void()> done);
    void stop(std::function<void()> done);
    /// Replaces the links that were opened before this time of steady_now().
    void renew(std::chrono::nanoseconds older_than) {
        if (!leaving_) mesh_.renew(older_than);
    }
    /// Called when this node was removed. Closes its spaces on all links: peers that do not know of the removal yet
    /// must receive nothing more.
    void fall_silent();
    void use_keys(std::vector<cluster_key> const& keys) { mesh_.use_keys(keys); }
    /// True if the node has no link, and a node that it dials has refused its key.
    bool is_locked_out() const { return linked_.empty() && !refusing_.empty(); }
    void ask_for_links() { mesh_.ask_for_links(); }
    void keep(std::shared_ptr<void const> what) { mesh_.keep(std::move(what)); }
    std::string address() const { return mesh_.local_address(); }
    std::string announced_address() const {
        auto& a = node_.settings().announce();
        return a.empty() ? address() : a;
    }
    std::vector<link_status> links() const { return mesh_.links(); }
    /// True for a cluster of one node whose `join` names that node.
    bool joins_only_itself() const { return roster_.empty() && mesh_.knows_only_itself(); }
    std::vector<known_peer> roster() const { return roster_; }
    cluster_view const& cluster() const { return view_; }
    bool is_member(node_id const& n) const { return members_.contains(n); }
    dunlin::departures& departures() { return *departures_; }
    /// Removes a member from the cluster: reads the roster again, and then calls departures::remove.
    void remove(std::string const& member, std::function<void(std::string const& problem, node_id const&)> done);

private:
    node_body& node_;
    mesh mesh_;
    struct line {
        std::shared_ptr<space_peers> side;
        std::unique_ptr<space_line> out;
        bool is_listed = false; // the directory on this node's disk names this node as a holder
    };
    /// What the members of a listed space depend on, besides its holders.
    struct holder_basis {
        cluster_view cluster;
        std::set<node_id> members, unlisted;
        std::map<node_id, bool> guests; // and whether each is linked
        bool operator==(holder_basis const&) const = default;
    };
    std::unordered_map<std::string, line> lines_;
    std::shared_ptr<space_body> roster_space_;
    std::shared_ptr<space_observer> roster_observer_; // null after the stop
    object_type *roster_type_ = nullptr, *guest_type_ = nullptr, *reader_type_ = nullptr;
    std::vector<known_peer> roster_;
    /// For a node that listens on 0.0.0.0: true until sponsor() has made the peers write its address to the roster
    /// again. The address may have changed since the last start.
    bool has_moved_ = true;
    std::set<node_id> members_, guests_;
    std::map<node_id, std::uint64_t> readers_; // which kinds of fields each node can read
    std::set<node_id> registered_;             // the nodes in the roster, as it is on the disk of this node
    std::map<node_id, known_peer> linked_;
    std::map<node_id, std::chrono::nanoseconds> sponsor_at_; // when it is this node's turn to add each linked peer
    std::unique_ptr<dunlin::departures> departures_;
    std::unique_ptr<space_directory> directory_;
    cluster_view view_;                // of the whole cluster
    holder_basis basis_;               // as the listed spaces were last told
    std::set<std::string> unadmitted_; // the spaces whose holders the mesh has to be told
    bool detects_failures_ = false;
    std::unique_ptr<timer> refresh_;
    std::chrono::nanoseconds started_{}, refresh_at_ = std::chrono::nanoseconds::max();
    bool leaving_ = false, reported_unreadable_ = false;
    bool whole_ = false; // the roster was read and is up to date
    bool awaits_sync_ = false;
    bool open_ = false; // the removed nodes are known, so the spaces may use the links
    /// False if damage has hidden some reader_entry from the last reading of the roster.
    bool has_all_readers_ = true;
    std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);

    link_troubles troubles_;
    std::set<std::string> refusing_; // the addresses whose last answer was that they have another key
    std::optional<node_id> node_at(std::string const& address) const;
    void open_space(std::shared_ptr<space_body> const& s);
    bool has_room_for(node_id const& n) const;
    // node_holders.cpp
    std::set<node_id> unlisted_nodes() const;
    void tell_holders();
    void tell_holders(std::string const& name);
    void match_own_entry(std::string const& name);
    void take_unless_shard(std::string const& name);
    void admit_holders();
    void forget_departed();
    // node_roster.cpp
    void refresh_soon(std::chrono::milliseconds delay);
    void refresh_when_synced(std::chrono::milliseconds at_most);
    void refresh(std::function<void()> then = {});
    void roster_unreadable(boost::system::error_code ec);
    void send_members(std::shared_ptr<space_peers> const& side);
    bool all_registered() const;
    struct roster_row {
        std::string name, address;
        bool member = false;
    };
    std::map<node_id, std::string> disks_;                 // as in the roster
    using roster_rows = std::map<std::string, roster_row>; // by the key of the object
    using rows_read = std::function<void(boost::system::error_code, roster_rows const&)>;
    void read_rows(rows_read const& done);
    void read_disks(rows_read const& done, roster_rows const& rows);
    void note_readers(std::map<std::string, std::uint64_t> const& readers, roster_rows const& roster);
    bool has_new_disk() const;
    std::uint64_t kinds_of(node_id const& n) const;
    void read_roster(roster_rows const& rows);
    void register_nodes();
    void tell_cluster();
    void name_nodes(cluster_view& view) const;
    void name_older_nodes(cluster_view& view) const;
    void sponsor();
    bool founds_the_roster() const;
    void write(known_peer const& who, bool member);
    void write_reader(known_peer const& who, std::function<void()> then);
    void write_disk(node_id const& who, std::function<void()> then);
    void write_guest_entry();
    void erase_own(std::vector<object_type*> types, std::function<void()> then);
};

} // namespace dunlin
