#include "space_lines.hpp"
#include "../../space/features/ephemeral_exchange.hpp"
#include "../../space/features/run_closer.hpp"
#include "../spaces/sibling_rings.hpp"

namespace dunlin {

/// Passes the events and messages of the mesh to one space, on the executor of that space.
class space_peers final : public space_side, public std::enable_shared_from_this<space_peers> {
    std::shared_ptr<space_body> space_;
    std::set<node_id> counted_;
    std::map<node_id, bool> sources_; // the other holders, and whether each is filled
    std::function<void()> on_filled_;

    /// To be synced is not enough, because two empty holders sync with each other.
    void check_filled() {
        if (!on_filled_ || space_->stopped() || !space_->gossip().is_level()) return;
        auto const is_linked = [this](auto const& one) { return space_->gossip().contact().is_linked(one.first); };
        auto const fills = [&](auto const& one) { return one.second && is_linked(one); };
        if (std::ranges::any_of(sources_, fills) || std::ranges::all_of(sources_, is_linked))
            std::exchange(on_filled_, nullptr)();
    }

public:
    explicit space_peers(std::shared_ptr<space_body> s) : space_(std::move(s)) {}
    void peer_up(peer_number p, node_id const& node) override {
        space_->gossip().peer_up(p, node, counted_.contains(node));
    }
    void peer_down(peer_number p) override { space_->gossip().peer_down(p); }
    void receive(peer_number from, space_message&& content) override {
        space_->receive(from, std::move(content));
        check_filled();
    }
    void congested(peer_number p, bool is) override { space_->gossip().congested(p, is); }
    void idle(peer_number p) override { space_->features().ephemerals.idle(p); }
    void suspected(peer_number p, bool is) override { space_->gossip().suspected(p, is); }
    /// Calls `then` once the space has all entries of a filled holder, or of all holders.
    void when_filled(std::map<node_id, bool> const& sources, std::function<void()> const& then) {
        boost::asio::post(space_->executor(), [this, sources, then, alive = shared_from_this()] {
            sources_ = sources;
            on_filled_ = then;
            check_filled();
        });
    }
    /// Posts who the other members are. `guests`: how many other nodes have no file. `awaited`: whom a sync needs.
    void tell(cluster_view view, std::set<node_id> members, std::size_t guests,
              std::optional<std::set<node_id>> awaited) {
        boost::asio::post(space_->executor(), [=, this, alive = shared_from_this()] {
            auto& gossip = space_->gossip();
            for (auto& n : counted_)
                if (!members.contains(n)) gossip.count(n, false);
            for (auto& n : members)
                if (!counted_.contains(n)) gossip.count(n, true);
            counted_ = members;
            if (view.is_known) gossip.members_are(members.size(), guests);
            gossip.relay_between(view.without_address);
            space_->features().closer.cluster_is(view);
            if (awaited) gossip.await_only(*awaited);
        });
    }
};

space_lines::space_lines(link_part const& base, departures& removals, node_roster& roster, shard_catalog const& catalog,
                         std::function<void()> on_change)
    : link_part(base), departures_(removals), roster_(roster), catalog_(catalog), on_change_(std::move(on_change)) {
    roster.on_listed = [this] { directory_.allow_writes(); };
    roster.on_view = [this] {
        auto members = roster_.members();
        members.erase(file_.id());
        auto const is_guest = [&](known_peer const& p) { return p.node != file_.id() && !members.contains(p.node); };
        auto const guests = std::size_t(std::ranges::count_if(roster_.nodes(), is_guest));
        for (auto const name : {"dunlin", "main"})
            if (lines_.contains(name)) lines_[name].side->tell(roster_.view(), members, guests, std::nullopt);
        // Posted, so that the spaces first learn which nodes were removed.
        if (open_) boost::asio::post(node_.executor, [to = spaces_.siblings(), members] { to->listed_are(members); });
        on_change_();
        tell_holders();
    };
    mesh_.on_unopened_space([this](node_id const& n, std::string const& name) {
        auto const disk = roster_.view().disks.find(n);
        // A worker that has just started is not in the roster yet, and a script without a file never is.
        bool const is_sibling = disk == roster_.view().disks.end() || disk->second == node_.settings.disk();
        if (!spaces_.ended().closed().contains(name)) return;
        if (is_sibling && !node_.settings.folder().empty()) node_.tasks.spawn(lend_closed(name));
        directory_.mark_changed(name); // the peer may be handing it over
    });
    for (auto& [name, s] : spaces_.all())
        if (space_directory::lists(name)) directory_.hold(name, false);
    for (auto& [name, held] : spaces_.ended().closed()) directory_.hold(name, false);
}

/// Another worker of the folder has opened a space that this one has closed. It must see all that was changed here.
awaitable<void> space_lines::lend_closed(std::string name) {
    co_await node_.tasks.sleep({}); // the mesh is in the middle of a message
    if (!node_.state.is(node_stage::running) || !spaces_.ended().closed().contains(name) || spaces_.is_shard(name))
        co_return;
    spaces_.take_up(name);
    co_await node_.tasks.sleep(std::chrono::seconds(30));
    if (node_.state.is(node_stage::running)) spaces_.close_for_node(name);
}

void space_lines::start() {
    open_space(roster_space_);
    // Open the spaces only after the removed nodes are known. Otherwise a space could accept their entries.
    node_.tasks.spawn(departures_.follow_records([this] {
        open_ = true;
        for (auto& [name, s] : spaces_.all()) open_space(s);
    }));
}

void space_lines::open_space(std::shared_ptr<space_body> const& s) {
    if (!open_ && s != roster_space_) return;
    auto& l = lines_[s->name()];
    if (l.side) return;
    departures_.inform(s);
    l.side = std::make_shared<space_peers>(s);
    if (space_directory::lists(s->name())) {
        l.out = mesh_.open_space(s->name(), s->executor(), l.side, space_access::holders);
        if (spaces_.is_shard(s->name())) l.out->gather_pushes();
        return directory_.mark_changed(s->name());
    }
    auto access = s == roster_space_ ? space_access::everybody : space_access::registered;
    l.out = mesh_.open_space(s->name(), s->executor(), l.side, access);
    roster_.tell_cluster();
}

void space_lines::opened(std::shared_ptr<space_body> const& s, bool is_new_stay) {
    bool const has_stay = unopened_.erase(s->name()) || !is_new_stay;
    directory_.hold(s->name(), !has_stay);
    open_space(s);
}

void space_lines::keep(std::string const& name) {
    unopened_.insert(name);
    directory_.hold(name, true, true);
}

void space_lines::named(std::string const& name) {
    check_kinds();
    if (directory_.is_kept(file_.id(), name)) directory_.mark_changed(name);
}

void space_lines::dropped(std::string const& name) {
    unopened_.erase(name);
    directory_.release(name);
}

void space_lines::closed(std::string const& name) {
    mesh_.close_space(name);
    lines_.erase(name);
    if (spaces_.holds(name)) directory_.mark_changed(name); // its keeper may need it
}

void space_lines::send(std::string const& space, peer_number to, space_message&& content) {
    if (auto it = lines_.find(space); it != lines_.end() && it->second.out)
        it->second.out->send(to, std::move(content));
}

void space_lines::when_idle(std::string const& space, peer_number p) {
    if (auto it = lines_.find(space); it != lines_.end() && it->second.out) it->second.out->when_idle(p);
}

void space_lines::fall_silent() {
    open_ = false;
    for (auto& [name, s] : spaces_.all()) mesh_.close_space(name);
}

// ---- holders

bool space_lines::has_other_holders(std::string const& space) const {
    auto& all = directory_.holders(space);
    return all.size() > std::size_t(all.contains(file_.id()));
}

/// The nodes that count as holders of every space, because they have not listed theirs.
std::set<node_id> space_lines::unlisted_nodes() const {
    std::set<node_id> all;
    for (auto& p : roster_.nodes())
        if (p.node != file_.id() && !directory_.has_listed_all(p.node)) all.insert(p.node);
    return all;
}

/// Passes on what has changed in the directory, the roster or the links. An old directory may lack holders, so this
/// waits until it is current.
void space_lines::tell_holders() {
    if (roster_.has_left() || !directory_.is_current()) return;
    unlist_misnamed();
    auto changed = directory_.take_changed();
    changed.erase("");
    if (std::ranges::any_of(changed, [](auto const& name) { return name.starts_with("dunlin"); })) on_change_();
    for (auto& name : changed) match_own_entry(name);
    unadmitted_.insert(changed.begin(), changed.end());
    auto const with_new_holders = changed;

    holder_basis now{roster_.view(), roster_.members(), unlisted_nodes(), {}};
    for (auto& p : roster_.nodes())
        if (!roster_.members().contains(p.node)) now.guests.emplace(p.node, roster_.linked().contains(p.node));
    if (now != basis_) {
        basis_ = std::move(now);
        for (auto& [name, l] : lines_)
            if (space_directory::lists(name)) changed.insert(name);
    }
    for (auto& name : changed) tell_holders(name);
    admit_holders();
    forget_departed();
    on_holders(with_new_holders);
}

/// The directory and the file may disagree after the file was restored or lost, or after a crash during a drop.
void space_lines::match_own_entry(std::string const& name) {
    if (directory_.is_pending(name) || misnamed_.contains(name)) return;
    if (directory_.is_dropped(file_.id(), name)) { // the keeper deletes it
        if (!spaces_.holds(name) && !spaces_.ended().is_unlisted_soon(name)) dropped(name);
        return;
    }
    bool const is_kept = directory_.is_kept(file_.id(), name);
    if (is_kept && spaces_.is_of_program(name)) directory_.mark_opened(name);
    bool const is_listed = directory_.holders(name).contains(file_.id());
    if (is_listed) describe_restored(name);
    if (!is_listed && !spaces_.holds(name) && node_.settings.all_spaces()) return take_unless_sharded(name);
    if (is_listed == spaces_.holds(name)) return;
    if (!is_listed) return directory_.hold(name, true);
    if (name.starts_with("dunlin") || spaces_.ended().is_unlisted_soon(name)) return;
    // A copy that the file has lost needs a new stay, but remains a kept one.
    is_kept && !unopened_.contains(name) ? keep(name) : spaces_.take_up(name);
}

/// Each write makes the space count as changed. So this is called again, until the directory shows all of them.
void space_lines::describe_restored(std::string const& name) {
    auto const copies = spaces_.restored_copies(name);
    if (!copies) return;
    bool const lacks_mark = !directory_.is_kept(file_.id(), name) && !spaces_.is_of_program(name);
    bool const lacks_copies = *copies && !directory_.terms_of(name).copies;
    auto const ask = [copies](holder_entry& e) {
        if (!e.copies.value()) e.copies = *copies;
    };
    if (lacks_mark) directory_.mark_kept(name);
    if (lacks_copies) directory_.change_terms(name, ask);
    if (!lacks_mark && !lacks_copies) spaces_.forget_restored(name);
}

/// The record of a sharded space is written before any of its shards is listed.
void space_lines::take_unless_sharded(std::string const& name) {
    if (name.starts_with("dunlin") || !has_other_holders(name)) return;
    if (!catalog_.is_current()) return void(untaken_.insert(name));
    auto const shard = read_shard_name(name);
    if (catalog_.count_of(name) || (shard && catalog_.all().contains(shard->first))) return;
    boost::asio::post(node_.executor, while_alive(std::weak_ptr(alive_), [this, name] {
                          if (!roster_.has_left() && !spaces_.holds(name)) spaces_.take_up(name);
                      }));
}

bool space_lines::is_only_sharded(std::string const& name) const {
    return catalog_.count_of(name) && directory_.holders(name).empty();
}

bool space_lines::may_list(std::string const& name) const {
    if (name.empty() || name.starts_with("dunlin") || spaces_.is_shard(name)) return true;
    return catalog_.is_current() && !is_only_sharded(name);
}

boost::system::error_code space_lines::refusal_of(std::string const& space) const {
    return directory_.is_current() && is_only_sharded(space) ? catalog_.wrong_kind(space) : boost::system::error_code();
}

void space_lines::check_kinds() {
    if (roster_.has_left() || !catalog_.is_current()) return;
    for (auto const& name : std::exchange(untaken_, {})) directory_.mark_changed(name);
    directory_.write_waiting();
    unlist_misnamed();
}

void space_lines::unlist_misnamed() {
    if (!catalog_.is_current() || !directory_.is_current()) return;
    for (auto const& name : std::set(misnamed_))
        if (!spaces_.holds(name) || !is_only_sharded(name)) {
            misnamed_.erase(name);
            directory_.mark_changed(name);
        }
    for (auto const& [name, records] : catalog_.all()) {
        if (!spaces_.holds(name) || !is_only_sharded(name)) continue;
        if (misnamed_.insert(name).second) directory_.release(name);
        if (spaces_.is_of_program(name)) spaces_.shut_out(name, catalog_.wrong_kind(name));
    }
}

void space_lines::tell_holders(std::string const& name) {
    auto of_space = lines_.find(name);
    if (of_space == lines_.end()) return;
    auto& all = basis_.cluster;
    cluster_view view;
    view.is_known = all.is_known;
    view.is_founded = all.is_founded;
    view.size = all.size;
    view.disks = all.disks;
    view.absent_anywhere = all.absent;
    std::set<node_id> members, awaited;
    std::size_t guests = 0;
    std::set<node_id> holders = basis_.unlisted;
    holders.insert(file_.id());
    for (auto& [n, stay] : directory_.holders(name)) {
        holders.insert(n);
        view.stays += stay;
    }
    for (auto& n : holders) {
        for (auto list :
             {&cluster_view::members, &cluster_view::others, &cluster_view::absent, &cluster_view::without_address})
            if ((all.*list).contains(n)) (view.*list).insert(n);
        if (n == file_.id()) continue;
        if (basis_.members.contains(n)) members.insert(n);
        guests += basis_.guests.count(n);
        // A guest that is not linked may be gone for good. A node without `join` addresses waits only for sure holders.
        bool const is_doubtful = file_.is_alone() && basis_.unlisted.contains(n);
        if ((view.members.contains(n) || roster_.linked().contains(n)) && !is_doubtful) awaited.insert(n);
    }
    name_copies(name, view);
    bool const is_refused = directory_.terms_of(name).is_lost() && spaces_.is_of_program(name); // the keeper closes it
    bool const may_sync =
        view.is_known && of_space->second.is_listed && (view.is_founded || !node_.waits_for_cluster()) && !is_refused;
    of_space->second.side->tell(view, members, guests, may_sync ? std::optional(awaited) : std::nullopt);
    if (may_sync) await_filling(name, *of_space->second.side);
}

/// Says which disks the receipts of a space wait for. They wait also for holders that are still to come.
void space_lines::name_copies(std::string const& name, cluster_view& view) const {
    auto const& all = basis_.cluster;
    bool const is_young = directory_.is_young(name, all);
    for (auto const& n : all.proven)
        if (directory_.holders(name).contains(n) || is_young) view.proven.insert(n);
    auto const& terms = directory_.terms_of(name);
    auto const could_keep = [&](node_id const& n) {
        bool const has_other_disk = all.disks_of(std::array{n, file_.id()}) > 1;
        return has_other_disk && (is_young || !terms.declined.contains(n));
    };
    bool const is_named = !name.starts_with("dunlin") && !spaces_.is_shard(name);
    bool const wants_copies = is_young || (is_named ? terms.wanted() > 1 : !roster_.disposable().empty());
    bool const gets_copies = wants_copies && std::ranges::any_of(all.members, could_keep);
    view.replicated_copies = std::min(all.replicated_copies, gets_copies ? 2 : all.disks_of(view.members));
}

/// Removals count only filled holders (departures_holders.cpp). Shards have records of their own for that.
void space_lines::await_filling(std::string const& name, space_peers& side) {
    if (directory_.is_filled(file_.id(), name) || name.starts_with("dunlin") || spaces_.is_shard(name)) return;
    if (directory_.is_dropped(file_.id(), name)) return;
    std::map<node_id, bool> sources;
    for (auto const& [n, stay] : directory_.holders(name))
        if (n != file_.id()) sources[n] = directory_.is_filled(n, name);
    auto const own_stay = directory_.holders(name).at(file_.id());
    std::function<void()> const mark = while_alive(std::weak_ptr(alive_), [this, name, own_stay] {
        if (!roster_.has_left()) directory_.mark_filled(name, own_stay);
    });
    side.when_filled(sources, [mark, to = node_.executor] { boost::asio::post(to, mark); });
}

void space_lines::admit_holders() {
    struct admission {
        std::string name;
        std::shared_ptr<space_peers> side;
        std::set<node_id> nodes;
    };
    std::vector<admission> all;
    for (auto& name : std::exchange(unadmitted_, {})) {
        auto of_space = lines_.find(name);
        auto& holders = directory_.holders(name);
        if (of_space == lines_.end() || directory_.is_pending(name) || !holders.contains(file_.id())) continue;
        auto& one = all.emplace_back(admission{name, of_space->second.side, {}});
        for (auto& [n, stay] : holders) one.nodes.insert(n);
    }
    if (all.empty()) return;
    file_.when_written(while_alive(std::weak_ptr(alive_), [this, all = std::move(all)](boost::system::error_code ec) {
        for (auto& [name, side, nodes] : all) {
            auto of_space = lines_.find(name);
            if (of_space == lines_.end() || of_space->second.side != side) continue;
            if (ec) {
                unadmitted_.insert(name);
                roster_.refresh_soon(std::chrono::seconds(1));
                continue;
            }
            mesh_.admit(name, nodes);
            if (!std::exchange(of_space->second.is_listed, true)) directory_.mark_changed(name);
        }
    }));
}

/// One node erases the entries of the nodes that have left: the one with the smallest id.
void space_lines::forget_departed() {
    if (!roster_.view().is_known || (!roster_.linked().empty() && roster_.linked().begin()->first < file_.id())) return;
    for (auto& n : directory_.nodes())
        if (n != file_.id() && !roster_.members().contains(n) && !basis_.guests.contains(n) &&
            !roster_.linked().contains(n))
            directory_.forget(n);
}

} // namespace dunlin
