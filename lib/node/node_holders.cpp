// Node holders: tells each space that the directory lists who its members are, and lets only these nodes use it.
//
// A node talks about such a space only with the holders that the directory on its disk names, and only when it is named
// there itself. So a crash cannot make it forget a node that has entries of the space (lib/members/closing.hpp).
#include "../call/while_alive.hpp"
#include "../decide/space_values.hpp"
#include "../ref.hpp"
#include "../shards/shard_records.hpp"
#include "node_links.hpp"
#include <boost/asio/post.hpp>

namespace dunlin {

bool node_links::has_other_holders(std::string const& space) const {
    auto& all = directory_->holders(space);
    return all.size() > std::size_t(all.contains(node_.id()));
}

/// The nodes that count as holders of every space, because they have not listed theirs.
std::set<node_id> node_links::unlisted_nodes() const {
    std::set<node_id> all;
    for (auto& p : roster_)
        if (p.node != node_.id() && (view_.older_nodes.contains(p.node) || !directory_->has_listed_all(p.node)))
            all.insert(p.node);
    return all;
}

/// Passes on what has changed in the directory, the roster or the links. An old directory may lack holders, so this
/// waits until it is current.
void node_links::tell_holders() {
    if (leaving_ || !directory_->is_current()) return;
    auto changed = directory_->take_changed();
    changed.erase("");
    if (changed.contains(deciding::space_name)) node_.join_decisions();
    for (auto& name : changed) match_own_entry(name);
    unadmitted_.insert(changed.begin(), changed.end());

    holder_basis now{view_, members_, unlisted_nodes(), {}};
    for (auto& p : roster_)
        if (!members_.contains(p.node)) now.guests.emplace(p.node, linked_.contains(p.node));
    if (now != basis_) {
        basis_ = std::move(now);
        for (auto& [name, l] : lines_)
            if (space_directory::lists(name)) changed.insert(name);
    }
    for (auto& name : changed) tell_holders(name);
    admit_holders();
    forget_departed();
}

/// The directory and the file may disagree after the file was restored or lost, or after a crash during a drop.
void node_links::match_own_entry(std::string const& name) {
    if (directory_->is_pending(name)) return;
    bool const is_listed = directory_->holders(name).contains(node_.id());
    if (!is_listed && !node_.holds(name) && node_.settings().all_spaces()) return take_unless_shard(name);
    if (is_listed == node_.holds(name)) return;
    if (!is_listed) return directory_->hold(name, true);
    if (name != deciding::space_name) node_.take_up(name);
}

/// The record of a sharded space is written before any of its shards is listed.
void node_links::take_unless_shard(std::string const& name) {
    if (name == deciding::space_name || !has_other_holders(name)) return;
    std::function<void()> const take = while_alive(std::weak_ptr(alive_), [this, name] {
        if (!leaving_ && !node_.holds(name)) node_.take_up(name);
    });
    auto const mark = name.rfind('#');
    if (mark == name.npos) return boost::asio::post(node_.executor(), take);
    auto& type = roster_space_->type_of(struct_of<sharding::shards_entry>(), true);
    roster_space_->open(type, "/" + name.substr(0, mark), [space = roster_space_, take](auto failed, object* o) {
        ref<sharding::shards_entry> const record(space, o);
        if (!failed && !record.exists()) boost::asio::post(space->executor(), take);
    });
}

void node_links::tell_holders(std::string const& name) {
    auto of_space = lines_.find(name);
    if (of_space == lines_.end()) return;
    auto& all = basis_.cluster;
    cluster_view view;
    view.is_known = all.is_known;
    view.older = all.older;
    view.older_nodes = all.older_nodes;
    view.disks = all.disks;
    view.absent_anywhere = all.absent;
    std::set<node_id> members, awaited;
    std::size_t guests = 0;
    std::set<node_id> holders = basis_.unlisted;
    holders.insert(node_.id());
    for (auto& [n, stay] : directory_->holders(name)) {
        holders.insert(n);
        view.stays += stay;
    }
    for (auto& n : holders) {
        for (auto list :
             {&cluster_view::members, &cluster_view::others, &cluster_view::absent, &cluster_view::without_address})
            if ((all.*list).contains(n)) (view.*list).insert(n);
        if (n == node_.id()) continue;
        if (basis_.members.contains(n)) members.insert(n);
        guests += basis_.guests.count(n);
        // A guest that is not linked may be gone for good. A node without `join` addresses waits only for sure holders.
        bool const is_doubtful = node_.alone() && basis_.unlisted.contains(n);
        if ((view.members.contains(n) || linked_.contains(n)) && !is_doubtful) awaited.insert(n);
    }
    bool const may_sync = view.is_known && of_space->second.is_listed;
    boost::asio::post(of_space->second.side->executor(), [side = of_space->second.side, members, guests, view,
                                                          awaited = may_sync ? std::optional(awaited) : std::nullopt] {
        side->count(members, guests, view.is_known);
        side->cluster_is(view);
        if (awaited) side->await_only(*awaited);
    });
}

void node_links::admit_holders() {
    struct admission {
        std::string name;
        std::shared_ptr<space_peers> side;
        std::set<node_id> nodes;
    };
    std::vector<admission> all;
    for (auto& name : std::exchange(unadmitted_, {})) {
        auto of_space = lines_.find(name);
        auto& holders = directory_->holders(name);
        if (of_space == lines_.end() || directory_->is_pending(name) || !holders.contains(node_.id())) continue;
        auto& one = all.emplace_back(admission{name, of_space->second.side, {}});
        for (auto& [n, stay] : holders) one.nodes.insert(n);
    }
    if (all.empty()) return;
    node_.when_written(while_alive(std::weak_ptr(alive_), [this, all = std::move(all)](boost::system::error_code ec) {
        for (auto& [name, side, nodes] : all) {
            auto of_space = lines_.find(name);
            if (of_space == lines_.end() || of_space->second.side != side) continue;
            if (ec) {
                unadmitted_.insert(name);
                refresh_soon(std::chrono::seconds(1));
                continue;
            }
            mesh_.admit(name, nodes);
            if (!std::exchange(of_space->second.is_listed, true)) directory_->mark_changed(name);
        }
    }));
}

/// One node erases the entries of the nodes that have left: the one with the smallest id.
void node_links::forget_departed() {
    if (!whole_ || (!linked_.empty() && linked_.begin()->first < node_.id())) return;
    for (auto& n : directory_->nodes())
        if (n != node_.id() && !members_.contains(n) && !basis_.guests.contains(n) && !linked_.contains(n))
            directory_->forget(n);
}

} // namespace dunlin
