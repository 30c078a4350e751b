// Membership: who is in the cluster, and the links to them. It reports one event: the members may have changed.
//
// A node that neither listens nor joins has no links. It reads its members once, from the roster in its file.
//
// Folder lib/node/membership/: the links, the roster and the removals of a node. Read next: node_roster.hpp (who is a
// member), space_lines.hpp (who holds which space) and departures.hpp (removing a node).
#pragma once
#include "../../call/condition.hpp"
#include "cluster_identity.hpp"
#include "cluster_keys.hpp"
#include "link_alarms.hpp"
#include "peer_health.hpp"
#include "probation.hpp"

namespace dunlin {

/// The parts that only a node with links has. Each uses those before it.
struct node_links {
    dunlin::mesh mesh;
    dunlin::departures departures;
    node_roster roster;
    dunlin::probation probation;
    link_alarms alarms;
    peer_health health;
    space_lines lines;
    cluster_identity identity;

    node_links(node_context& node, data_file& file, space_set& spaces, shard_catalog const& catalog, mesh_options o,
               std::function<void()> on_change)
        : mesh(node.seams, node.executor, std::move(o)), departures({node, file, spaces, mesh}),
          roster({node, file, spaces, mesh}, departures), probation({node, file, spaces, mesh}, departures, roster),
          alarms(node, mesh, roster.members()), health({node, file, spaces, mesh}, roster,
                                                       [this, on_change](node_id const& n) {
                                                           if (departures.stops(n)) on_change();
                                                       }),
          lines({node, file, spaces, mesh}, departures, roster, catalog, std::move(on_change)),
          identity({node, file, spaces, mesh}, departures, roster, lines) {}
};

class membership final : space_links {
public:
    membership(node_context& node, data_file& file, space_set& spaces);

    std::function<void()> on_change;
    /// Notified when the members, their links, the holders or the catalog may have changed, and when a leave has ended.
    condition news;
    /// The catalog has changed.
    std::function<void()> on_shards;
    std::function<std::vector<node_id>()> voters;
    /// True if the cluster has decided something. Like data, that binds this node to it.
    bool has_decisions() const { return !voters().empty(); }

    cluster_keys& keys() { return keys_; }
    shard_catalog& catalog() { return catalog_; }
    /// Null without links, before the start and after the stop.
    node_links* links() const { return links_.get(); }
    /// Not `is_known` until the roster was read.
    cluster_view const& view() const { return links_ ? links_->roster.view() : unlinked_view_; }
    bool is_member(node_id const& n) const { return links_ && links_->roster.members().contains(n); }
    /// Voters and shards wait for this.
    bool is_founded() const { return !links_ || links_->roster.founding().is_founded(); }
    /// Stays true after the stop.
    bool has_left() const { return has_left_; }
    std::string address() const { return links_ ? links_->mesh.local_address() : std::string(); }
    /// For people: the beginning of the id, the name and the address.
    std::string name_of(node_id const& n) const;

    /// See departures::remove().
    awaitable<member_match> remove(std::string member, bool is_forced);

    // ---- life
    /// Opens the port, and begins to dial. If it throws, it may be called again.
    void start();
    /// Ends the work on the roster. The spaces keep their links.
    void leave();
    /// Gives the peers two seconds to get the last changes. Then closes the links, within three more seconds.
    awaitable<void> stop();
    void drop();

private:
    node_context& node_;
    data_file& file_;
    space_set& spaces_;
    cluster_keys keys_{node_};
    shard_catalog catalog_;
    std::unique_ptr<node_links> links_;
    cluster_view unlinked_view_;
    bool has_left_ = false;

    mesh_options link_options() const;
    void start_links();
    void start_unlinked();
    void opened(std::shared_ptr<space_body> const& s, bool is_new_stay) override;
    boost::system::error_code refusal_of(std::string const& space) const override;
    std::optional<std::uint64_t> cluster_id() const;
    std::string with_addresses(std::string text) const;
    void was_removed(node_id const& by);
    void give_way_to_foreign_majority();
    void shut_out();
    awaitable<void> report_unsent();
};

} // namespace dunlin
