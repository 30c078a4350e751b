// Space lines: connects each space to the mesh, tells it who its members are, and lets only these nodes use it.
//
// All nodes hold `main` and `dunlin`. About any other space, a node talks only with the holders that the directory on
// its disk names, and only when it is named there itself. So a crash cannot make it forget a node that has entries of
// the space (lib/space/core/members/closing.hpp).
//
// An ordinary space that has the name of a sharded one is not listed, so no other node learns of it. If both were begun
// apart, or by release 0.3, both go on until an operator decides (lib/shards/shard_cleaner.hpp).
#pragma once
#include "node_roster.hpp"
#include "shard_catalog.hpp"
#include "space_directory.hpp"
#include <boost/unordered/unordered_flat_map.hpp>

namespace dunlin {

class space_peers;

class space_lines final : public space_links, link_part {
public:
    /// `on_change` is called when the members may have changed, or the holders of a space of dunlin itself.
    space_lines(link_part const& base, departures& removals, node_roster& roster, shard_catalog const& catalog,
                std::function<void()> on_change);

    /// Called each time the directory is current, with the spaces that have changed.
    std::function<void(std::set<std::string> const&)> on_holders = [](auto const&) {};

    space_directory& directory() { return directory_; }
    void start();
    /// For a node that was removed: peers that do not know of the removal yet must receive nothing more.
    void fall_silent();
    /// Shuts out the spaces of the program that have the name of a sharded space.
    void check_kinds();
    /// Takes a space that the program has not opened. The entry comes first, or a crash could make it the program's.
    void keep(std::string const& name);

    void opened(std::shared_ptr<space_body> const& s, bool is_new_stay) override;
    void closed(std::string const& name) override;
    void dropped(std::string const& name) override;
    boost::system::error_code refusal_of(std::string const& space) const override;
    void named(std::string const& name) override;
    void restored(std::string const& name) override { directory_.mark_changed(name); }
    bool has_other_holders(std::string const& space) const override;
    void send(std::string const& space, peer_number to, space_message&& content) override;
    void when_idle(std::string const& space, peer_number p) override;
    void renew(std::chrono::nanoseconds older_than) override {
        if (!roster_.has_left()) mesh_.renew(older_than);
    }
    void detect_failures(bool on) override { mesh_.detect_failures(on); }

private:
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

    departures& departures_;
    node_roster& roster_;
    shard_catalog const& catalog_;
    std::function<void()> on_change_;
    space_directory directory_{roster_space_, [this] { tell_holders(); }, [this](auto& name) { return may_list(name); },
                               node_.settings.disposable()};
    boost::unordered_flat_map<std::string, line, name_hash, std::equal_to<>> lines_;
    holder_basis basis_;               // as the listed spaces were last told
    std::set<std::string> unadmitted_; // the spaces whose holders the mesh has to be told
    std::set<std::string> misnamed_;   // spaces of this node that the cluster knows only as sharded ones
    std::set<std::string> untaken_;    // spaces of other nodes, whose kind was not known yet
    std::set<std::string> unopened_;   // keep() has listed them
    bool open_ = false;                // the removed nodes are known, so the spaces may use the links
    std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);

    void open_space(std::shared_ptr<space_body> const& s);
    awaitable<void> lend_closed(std::string name);
    std::set<node_id> unlisted_nodes() const;
    void tell_holders();
    void tell_holders(std::string const& name);
    void name_copies(std::string const& name, cluster_view& view) const;
    void await_filling(std::string const& name, space_peers& side);
    void match_own_entry(std::string const& name);
    void describe_restored(std::string const& name);
    void take_unless_sharded(std::string const& name);
    bool is_only_sharded(std::string const& name) const;
    bool may_list(std::string const& name) const;
    void unlist_misnamed();
    void admit_holders();
    void forget_departed();
};

} // namespace dunlin
