#include "node_roster.hpp"
#include "../../../net/system/address.hpp"
#include "../../space/features/space_waits.hpp"
#include "../../space/own_objects.hpp"
#include "probation_rule.hpp"

namespace dunlin {

namespace {
constexpr std::chrono::milliseconds new_cluster_pause{20};
/// How long a node with an unreadable roster waits for a peer to connect. It is twice the longest pause between two
/// attempts of a peer to connect.
constexpr std::chrono::seconds roster_wait{60};

/// How long changes of the roster are collected before it is read again. A linked peer that is not registered yet can
/// use no other space, so then the pause is short. After this node's own change there is no pause, because that change
/// has probably added the peer.
std::chrono::milliseconds roster_pause(bool peer_waits, bool is_remote) {
    return std::chrono::milliseconds(!peer_waits ? 50 : is_remote ? 5 : 0);
}

/// How long a node waits after a new link before it adds the peer to the roster. One node is enough, so they take
/// turns, in the order of their ids from the peer's id on. A node whose roster is not up to date waits one `step`
/// longer, so that the peer's first messages can arrive.
std::chrono::milliseconds sponsor_pause(node_id const& self, node_id const& peer,
                                        std::map<node_id, known_peer> const& linked, bool has_whole_roster) {
    constexpr std::chrono::milliseconds step{5};
    auto const place = [&](node_id const& n) { return std::pair(n < peer, n); };
    auto const is_ahead = [&](auto& one) { return one.first != peer && place(one.first) < place(self); };
    return step * (std::ranges::count_if(linked, is_ahead) + (has_whole_roster ? 0 : 1));
}

/// Reports the changes of the roster's space, except those of the directory. These come with each new space, and must
/// not make the node read the whole roster.
class roster_changes final : public space_observer {
    object_type const& directory_;
    std::function<void(bool remote)> f_;

public:
    roster_changes(object_type const& directory, std::function<void(bool remote)> f)
        : directory_(directory), f_(std::move(f)) {}

    void delta_arrived(object_type& type, std::string_view, bytes_view, entry const&) override {
        if (&type != &directory_) f_(true);
    }
    void object_changed(object& o, object_change const& change) override {
        if (!change.remote && o.type() != &directory_) f_(false);
    }
    void state_joined(std::map<std::string, changes_by_key> const&) override { f_(true); }
};

/// A handler that makes this change unless the step before has failed, and then calls `next`.
template <class Struct, class How>
after_change change_step(std::shared_ptr<space_body> const& in, std::string const& key, How how, after_change next) {
    return [=](boost::system::error_code failed) {
        if (!failed) change_object<Struct>(in, key, how, next);
    };
}
} // namespace

node_roster::node_roster(link_part const& base, departures& removals) : link_part(base), departures_(removals) {
    for (auto const type : {struct_of<roster_entry>, struct_of<guest_entry>}) roster_space_->type_of(type(), true);
    departures_.on_removed = [this] { refresh_soon(std::chrono::milliseconds(0)); };
    departures_.on_silence = [this] { tell_cluster(); };
}

void node_roster::start() {
    auto changed = [this](bool is_remote) { refresh_soon(roster_pause(!all_registered(), is_remote)); };
    roster_observer_ =
        std::make_shared<roster_changes>(roster_space_->type_of(struct_of<holder_entry>(), true), changed);
    roster_space_->features().attach(roster_observer_);
    refresh_soon(std::chrono::milliseconds(0));
}

void node_roster::peer_is(known_peer const& p, bool up) {
    linked_.erase(p.node);
    sponsor_at_.erase(p.node);
    missed_since_.erase(p.node);
    if (up) linked_[p.node] = p;
    departures_.linked(p.node, up);
    tell_cluster();
    if (!up) return;
    auto const pause = sponsor_pause(file_.id(), p.node, linked_, whole_);
    sponsor_at_[p.node] = node_.now() + pause;
    refresh_soon(pause); // adds the peer to the roster if it is new
}

/// A member keeps its place while it is away. A node without a file has one only while it is linked.
bool node_roster::has_room_for(node_id const& n) const {
    if (members_.contains(n) || linked_.contains(n)) return true;
    auto is_guest = [this](auto& one) { return !members_.contains(one.first); };
    auto others = members_.size() - members_.count(file_.id()) + std::size_t(std::ranges::count_if(linked_, is_guest));
    return others + 1 < node_.thresholds().cluster_nodes;
}

void node_roster::refresh_soon(std::chrono::milliseconds delay) {
    auto at = node_.now() + delay;
    if (at >= refresh_at_ || leaving_) return;
    refresh_at_ = at;
    refresh_->expires_after(delay, [this] {
        refresh_at_ = std::chrono::nanoseconds::max();
        node_.tasks.spawn(refresh());
    });
}

/// Reads the roster again when its space is synced or `at_most` has passed. The timeout is needed because the roster
/// can become complete without a sync.
void node_roster::refresh_when_synced(std::chrono::milliseconds at_most) {
    if (std::exchange(awaits_sync_, true)) return;
    auto until = node_.now() + at_most;
    roster_space_->waits().for_sync(at_most, while_alive(std::weak_ptr(alive_), [this, until](auto ec) {
                                        awaits_sync_ = false;
                                        // A space that has stopped fails at once. Reading at once would never end.
                                        auto left = until - node_.now();
                                        if (!ec || left < left.zero()) left = left.zero();
                                        refresh_soon(std::chrono::ceil<std::chrono::milliseconds>(left));
                                    }));
}

/// A node that is missing among the guests counts as a member. So a failure of the file ends the reading, and a
/// damaged row leaves what was known.
awaitable<void> node_roster::refresh() {
    auto const is_here = [](guest_entry const&) { return true; };
    auto const row_of = [](roster_entry const& e) {
        return roster_row{e.name.value(), e.address.value(), bool(e.member)};
    };
    auto const place_in = [](disk_entry const& e) {
        place found{e.name.value(), e.zone.value(), e.disposable.value(), e.ending.value()};
        if (found.is_disposable && e.probation.value())
            found.probation = std::chrono::seconds(std::clamp<std::int64_t>(e.served_s.value(), 0, INT32_MAX));
        return found;
    };
    auto const read_identity = [this](auto done) {
        read_all<cluster_entry>(
            roster_space_, [](cluster_entry const& e) { return e.identity.value(); }, done);
    };
    bool const was_synced = roster_space_->synced();
    dunlin::founding::records newcomers;
    co_await founding_.read(newcomers);
    auto guests = co_await read_by_node<guest_entry>(node_.tasks, roster_space_, is_here);
    auto const rows = co_await read_by_node<roster_entry>(node_.tasks, roster_space_, row_of);
    // These two are written before the roster_entry, so they must be read after it.
    auto const disks = co_await read_by_node<disk_entry>(node_.tasks, roster_space_, place_in);
    co_await founding_.read(newcomers);
    auto identities = co_await node_.tasks.call<error_and<std::map<std::string, std::uint64_t>>>(read_identity);
    if (leaving_) co_return;
    if (!rows.error) identity_ = std::max(identity_, identities.second["cluster"]);
    if (!std::exchange(was_read_, true)) mesh_.dial_again();
    if (rows.error) co_return roster_unreadable(rows.error);
    for (auto const ec : {guests.error, disks.error, newcomers.error})
        if (ec.category() == store_category()) co_return roster_unreadable(ec);
    if (guests.error) guests.all.merge(guests_);
    guests_ = std::move(guests.all);
    take_places(disks);
    std::set<node_id> declared, members;
    for (auto const& [n, row] : rows.all) {
        if (row.member || guests_.contains(n)) declared.insert(n);
        if (row.member) members.insert(n);
    }
    founding_.take(std::move(newcomers), declared, members, disks_);
    whole_ = file_.is_alone() || (was_synced && roster_space_->synced());
    read_roster(rows.all);
    if (node_.settings.expect() && !founding_.is_founded()) {
        founding_.look(roster_.empty() && linked_.empty());
        refresh_soon(std::chrono::seconds(1));
    }
    sponsor();
}

void node_roster::take_places(node_records<place> const& found) {
    if (!found.error) disks_ = zones_ = {};
    disposable_ = ending_ = {};
    probations_.clear();
    for (auto const& [n, one] : found.all) {
        disks_[n] = one.disk;
        zones_[n] = one.zone;
        if (one.is_disposable) disposable_.insert(n);
        if (one.is_ending) ending_.insert(n);
        if (one.probation) probations_[n] = *one.probation;
    }
    for (auto* const all : {&disks_, &zones_}) std::erase_if(*all, [](auto const& one) { return one.second.empty(); });
}

bool node_roster::has_new_place() const {
    auto const own = [this](auto const& all) { return all.contains(file_.id()) ? all.at(file_.id()) : std::string(); };
    if (is_ending_ != ending_.contains(file_.id())) return true;
    return node_.has_file() && (node_.settings.disk() != own(disks_) || node_.settings.zone() != own(zones_) ||
                                node_.settings.disposable() != disposable_.contains(file_.id()));
}

void node_roster::set_ending(bool is) {
    if (std::exchange(is_ending_, is) == is || leaving_) return;
    tell_cluster();
    refresh_soon(std::chrono::milliseconds(0));
}

std::set<node_id> node_roster::displaced() const {
    std::set<node_id> found;
    if (view_.absent.empty()) return found;
    std::set<std::string_view> in_use;
    for (auto const& p : roster_)
        if (members_.contains(p.node) && !view_.absent.contains(p.node) && !p.addresses.empty())
            in_use.insert(p.addresses.front());
    for (auto const& p : roster_)
        if (view_.absent.contains(p.node) && !p.addresses.empty() && in_use.contains(p.addresses.front()))
            found.insert(p.node);
    return found;
}

/// An earlier identity is greater, so a member that returns empty does not change it.
void node_roster::choose_identity() {
    constexpr int random_bits = 32;
    auto const second = std::uint32_t(node_.seams.clock.wall_now().count() / 1000);
    auto const fresh = std::uint64_t(~second) << random_bits | std::uint32_t(node_.seams.chance.next()) | 1;
    change_object<cluster_entry>(roster_space_, "cluster", [fresh](ref<cluster_entry> const& e) {
        if (!e.exists()) e->identity.raise(fresh);
    });
}

/// Called when the roster's space has lost entries and waits for the state of a peer. A node without `join` addresses
/// knows other nodes only from the roster, so it must wait until one of them connects. If none has connected after
/// `roster_wait`, the space continues with the entries that it has.
void node_roster::roster_unreadable(boost::system::error_code ec) {
    bool is_file_error = ec.category() == store_category(); // file errors raise their own alarm
    if (!is_file_error && !std::exchange(reported_unreadable_, true))
        node_.alarm({alarm_kind::membership, "the member list cannot be read: " + ec.message()});
    if (file_.is_alone() && linked_.empty() && node_.now() - node_.started_at >= roster_wait)
        boost::asio::post(roster_space_->executor(), [s = roster_space_] { s->recovery().nobody_else(); });
    refresh_soon(std::chrono::seconds(1));
}

void node_roster::read_roster(std::map<node_id, roster_row> const& rows) {
    std::vector<known_peer> now;
    std::set<node_id> members;
    for (auto& [id, e] : rows) {
        // A node that had not heard of the removal may have added it to the roster again.
        if (departures_.is_removed(id)) continue;
        known_peer p;
        p.node = id;
        p.name = e.name;
        if (!e.address.empty()) p.addresses.push_back(e.address);
        if (e.member) members.insert(id);
        if (id != file_.id()) mesh_.learn(p, peers::source::roster);
        now.push_back(std::move(p));
    }
    std::set<node_id> all;
    for (auto& p : now) all.insert(p.node);
    for (auto& before : roster_)
        if (!all.contains(before.node)) mesh_.forget(before.node);
    // Dials may have failed before the node was there. An old machine may stop as soon as a new one has one link.
    bool const has_waited = file_.began_empty() && node_.now() >= node_.started_at + std::chrono::seconds(1);
    if (now.size() > roster_.size() && has_waited) mesh_.dial_again();
    roster_ = std::move(now);
    members_ = std::move(members);
    departures_.look(roster_, members_, disposable_);
    bool is_new = roster_.empty() && !linked_.empty();
    if (!whole_) refresh_when_synced(is_new ? new_cluster_pause : std::chrono::seconds(1));
    if (roster_.size() == 1 && roster_.front().node == file_.id() && linked_.empty()) {
        // Otherwise the file may be an old copy, from before the cluster has grown.
        bool const is_last =
            founding_.is_founded() && ((node_.settings.trust_clean_stop() && file_.trust().has_stopped_cleanly()) ||
                                       (node_.settings.expect() && mesh_.knows_only_itself()));
        spaces_.tell([is_last](space_body& s) {
            s.recovery().nobody_else();
            if (is_last && (s.name() == "dunlin" || s.name() == "main")) s.gossip().await_only({});
        });
    }
    tell_cluster();
    register_nodes();
}

/// True if every linked peer is in the roster that this node has on its disk.
bool node_roster::all_registered() const {
    return std::all_of(linked_.begin(), linked_.end(), [&](auto& one) { return registered_.contains(one.first); });
}

/// A peer may use the other spaces only when it is in the roster and the roster is on disk. So a crash cannot make this
/// node forget a peer that may have entries of a run. This matters because a run is closed only when all such peers
/// have agreed (closing.hpp).
void node_roster::register_nodes() {
    std::set<node_id> all;
    for (auto& p : roster_) all.insert(p.node);
    // A node that may have to restore an archive does that in spaces without links.
    bool const may_restore = node_.has_file() && !node_.settings.archive().empty() && !founding_.is_founded();
    if (all == registered_ || may_restore || node_.archive_gate.is_restoring()) return;
    file_.when_written(while_alive(std::weak_ptr(alive_), [this, all](boost::system::error_code ec) {
        if (leaving_) return;
        if (ec) return refresh_soon(std::chrono::seconds(1));
        registered_ = all;
        mesh_.register_nodes(all);
    }));
}

/// True if this node has to found the roster, by adding itself as the first node. If all nodes have `join` addresses,
/// the node with the smallest id does that.
bool node_roster::founds_the_roster() const {
    return file_.is_alone() || founding_.is_founder() ||
           (roster_.empty() && !linked_.empty() && file_.id() < linked_.begin()->first);
}

/// Whether the roster's space has an entry of this node, however it has arrived.
bool node_roster::has_written(node_id const& n) const {
    auto const& known = roster_space_->known();
    bool has = false;
    known.table().each_run(n, [&](std::uint32_t slot) { has = has || known[slot].number; });
    return has;
}

/// Adds linked nodes that are not yet in the roster, and keeps this node's own roster_entry up to date.
void node_roster::sponsor() {
    // Do nothing until the roster is synced, or until this node has all entries of its linked peers. The second case is
    // for a new cluster, in which no node is synced in the first second.
    if (!roster_space_->synced() && (linked_.empty() || !roster_space_->gossip().is_level())) {
        // No event tells that this node has become level.
        if (!all_registered() && node_.now() < node_.started_at + std::chrono::seconds(1))
            refresh_soon(new_cluster_pause);
        return;
    }
    auto in_roster = [&](node_id const& n) {
        return std::find_if(roster_.begin(), roster_.end(), [&](auto& p) { return p.node == n; });
    };
    known_peer self;
    self.node = file_.id();
    self.name = node_.settings.name();
    if (auto const listens = mesh_.local_address(); !listens.empty())
        self.addresses.push_back(node_.settings.announce().empty() ? listens : node_.settings.announce());
    auto mine = in_roster(self.node);
    bool known = mine != roster_.end();
    // A node that listens on all interfaces (0.0.0.0) does not know its address. Its peers see it, and write it to the
    // roster. After a start the node writes 0.0.0.0 once, so that the peers write the address again.
    bool peers_say = !self.addresses.empty() && is_everywhere(self.addresses.front()) && known;
    if (peers_say && std::exchange(has_moved_, false) == false) self.addresses = mine->addresses;
    // A new node is added to the roster by a linked peer. So this node writes its own roster_entry only to found the
    // roster, or to update its data.
    if (!known ? founds_the_roster()
               : mine->addresses != self.addresses || mine->name != self.name ||
                     members_.contains(self.node) != node_.has_file() || has_new_place())
        write(self, node_.has_file());
    else if (known && !node_.has_file() && !guests_.contains(self.node))
        founding_.write(
            change_step<guest_entry>(roster_space_, hex_of(self.node), [](auto const& e) { e->here = true; }, {}));
    else if (known)
        founding_.write({});
    if (known && !identity_ && founding_.is_founded()) choose_identity();
    if (known) on_listed();
    if (!founding_.is_founded() && !linked_.empty()) refresh_soon(std::chrono::seconds(1)); // a dial may end unseen
    if (!known && !founds_the_roster()) return refresh_soon(std::chrono::milliseconds(1000));
    auto const now = node_.now();
    for (auto& [n, p] : linked_) {
        auto const it = in_roster(n);
        bool const lacks_data = it == roster_.end() || (!it->addresses.empty() && is_everywhere(it->addresses.front()));
        if (!lacks_data) continue;
        // It has probably erased itself, and ends its links soon. Added again, it would count as a member for a day.
        bool const may_stop = it == roster_.end() && has_written(n);
        auto const turn =
            may_stop ? missed_since_.try_emplace(n, now).first->second + std::chrono::seconds(3) : sponsor_at_[n];
        auto const left = std::chrono::ceil<std::chrono::milliseconds>(turn - now);
        left > left.zero() ? refresh_soon(left) : write(p, false);
    }
}

/// The roster_entry comes last. Otherwise the node would briefly look like one with a disk of its own.
void node_roster::write(known_peer const& who, bool member) {
    // An overloaded space throws on a change. So retry when it has room, unless 256 callers already wait on the space.
    if (roster_space_->overloaded()) {
        if (roster_space_->waits().size() < 256)
            roster_space_->waits().for_room(while_alive(std::weak_ptr(alive_), [this, who, member](auto ec) {
                if (!ec) write(who, member);
            }));
        return;
    }
    auto const key = hex_of(who.node);
    auto const fill_in = [who, member](ref<roster_entry> const& e) {
        auto const address = who.addresses.empty() ? std::string() : who.addresses.front();
        if (e->name.value() != who.name || !e.exists()) e->name = who.name;
        if (e->address.value() != address) e->address = address;
        if (member && !e->member) e->member = true;
    };
    auto steps = change_step<roster_entry>(roster_space_, key, fill_in, {});
    if (who.node == file_.id() && has_new_place() && !departures_.is_removing_self()) {
        auto const name_place = [disk = node_.settings.disk(), zone = node_.settings.zone(),
                                 is_disposable = node_.settings.disposable(), is_ending = is_ending_,
                                 has_file = node_.has_file(),
                                 is_new = !members_.contains(who.node)](ref<disk_entry> const& e) {
            if (has_file && is_disposable && is_new && !e.exists()) e->probation = true;
            if (e->ending.value() != is_ending) e->ending = is_ending;
            if (!has_file) return;
            e->name = disk;
            e->zone = zone;
            if (e->disposable.value() != is_disposable) e->disposable = is_disposable;
        };
        steps = change_step<disk_entry>(roster_space_, key, name_place, steps);
    }
    who.node == file_.id() ? founding_.write(steps) : steps({});
}

/// The objects of a node without a file are in memory. One entry erases them all: a roster_entry without the others
/// would look like a member.
void node_roster::leave() {
    leaving_ = true;
    refresh_->cancel();
    roster_observer_.reset();
    auto& space = *roster_space_;
    if (node_.has_file() || space.stopped() || space.overloaded()) return;
    auto* const listed = space.find(space.type_of(struct_of<roster_entry>(), true), hex_of(file_.id()));
    if (!listed || !listed->live()) return; // it may be on its way
    for (auto const type : {struct_of<roster_entry>, struct_of<guest_entry>, struct_of<newcomer_entry>,
                            struct_of<program_entry>, struct_of<disk_entry>})
        if (auto o = space.find(space.type_of(type(), true), hex_of(file_.id())); o && o->live())
            space.turns().erase(*o);
    space.seal();
}

/// Tells the spaces which nodes may still write. A run is closed only when all these nodes have agreed. A node without
/// a file counts as gone after a day of silence. A new node is assumed to have a file until it says otherwise.
void node_roster::tell_cluster() {
    cluster_view view;
    view.disks = disks_;
    if (!node_.settings.disk().empty()) view.disks[file_.id()] = node_.settings.disk();
    if (!view.disks.empty()) { // then a node that is not listed counts as no copy: its disk is not known yet
        view.disks.try_emplace(file_.id(), hex_of(file_.id()));
        for (auto const& n : members_) view.disks.try_emplace(n, hex_of(n));
    }
    for (auto& p : roster_)
        if (p.addresses.empty()) view.without_address.insert(p.node);
    if (whole_) name_nodes(view);
    name_standings(view);
    view_ = std::move(view);
    on_view();
}

void node_roster::name_nodes(cluster_view& view) const {
    view.is_known = true;
    view.is_founded = founding_.is_founded();
    auto silent = departures_.silent_for(std::chrono::hours(24));
    for (auto& p : roster_) {
        bool member = members_.contains(p.node), here = p.node == file_.id() || linked_.contains(p.node);
        bool gone = !member && !here && silent.contains(p.node);
        bool may_have_file = member || !(here || gone || guests_.contains(p.node));
        if (!gone) (may_have_file ? view.members : view.others).insert(p.node);
        if (may_have_file && !here) view.absent.insert(p.node);
    }
    view.size = std::max(view.members.size() + view.others.size(), linked_.size() + 1);
}

void node_roster::name_standings(cluster_view& view) const {
    view.ending = ending_;
    view.ending.erase(file_.id()); // its record may be from an earlier run
    if (is_ending_) view.ending.insert(file_.id());
    std::set<node_id> marked, relied_on;
    for (auto const& one : probations_) marked.insert(one.first);
    // A new machine may die before it has said what it is.
    auto listed = node_.settings.disposable() ? view.absent : std::set<node_id>();
    for (auto const& n : listed)
        if (!members_.contains(n)) marked.insert(n);
    listed.insert(members_.begin(), members_.end());
    judge_probation(view, listed, marked);
    for (auto const& n : members_)
        if (!view.on_probation.contains(n) && !view.ending.contains(n)) relied_on.insert(n);
    if (node_.has_file()) relied_on.insert(file_.id());
    view.replicated_copies = std::min<std::size_t>(view.disks_of(relied_on), 2);
}

} // namespace dunlin
