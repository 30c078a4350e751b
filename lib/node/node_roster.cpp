// Node roster: keeps the list of the nodes in the cluster up to date, and tells the spaces which nodes these are.
//
// refresh() runs after a peer was linked, and after the roster has changed. It calls two functions:
//   read_roster()   reads the list and passes it to the spaces (tell_cluster). When the list is on the disk, the peers
//                   in it may use the other spaces (register_nodes)
//   sponsor()       adds linked peers that are not in the list yet, and updates the data of this node
#include "../../net/system/address.hpp"
#include "../call/while_alive.hpp"
#include "node_links.hpp"
#include <algorithm>
#include <boost/asio/post.hpp>

namespace dunlin {

constexpr std::chrono::milliseconds new_cluster_pause{20};
/// How long a node with an unreadable roster waits for a peer to connect. It is twice the longest pause between two
/// attempts of a peer to connect.
constexpr std::chrono::seconds roster_wait{60};

void node_links::refresh_soon(std::chrono::milliseconds delay) {
    auto at = node_.seams().clock.steady_now() + delay;
    if (at >= refresh_at_ || leaving_) return;
    refresh_at_ = at;
    refresh_->expires_after(delay, [this] {
        refresh_at_ = std::chrono::nanoseconds::max();
        refresh();
    });
}

/// Reads the roster again when its space is synced or `at_most` has passed. The timeout is needed because the roster
/// can become complete without a sync.
void node_links::refresh_when_synced(std::chrono::milliseconds at_most) {
    if (std::exchange(awaits_sync_, true)) return;
    auto until = node_.seams().clock.steady_now() + at_most;
    roster_space_->waits().for_sync(at_most, while_alive(std::weak_ptr(alive_), [this, until](auto ec) {
                                        awaits_sync_ = false;
                                        // A space that has stopped fails at once. Reading at once would never end.
                                        auto left = until - node_.seams().clock.steady_now();
                                        if (!ec || left < left.zero()) left = left.zero();
                                        refresh_soon(std::chrono::ceil<std::chrono::milliseconds>(left));
                                    }));
}

// A node that is missing among the guests counts as a member, and one without a reader_entry as an older release. So a
// failure of the file ends the reading, and a damaged row leaves what was known.
void node_links::refresh(std::function<void()> then) {
    auto end = [this, then = std::move(then)](boost::system::error_code ec, roster_rows const& rows) {
        if (ec && !leaving_) roster_unreadable(ec);
        if (!ec && !leaving_) {
            read_roster(rows);
            sponsor();
        }
        if (then) then();
    };
    auto guests_read = [this, end](boost::system::error_code ec, std::map<std::string, bool> const& guests) {
        if (ec.category() == store_category()) return end(ec, {});
        if (!ec) guests_.clear();
        for (auto& [key, is] : guests)
            if (node_id n; read_hex(key, n)) guests_.insert(n);
        read_rows(end);
    };
    read_all<guest_entry>(
        roster_space_, [](guest_entry const&) { return true; }, while_alive(std::weak_ptr(alive_), guests_read));
}

/// A node's reader_entry is written before its roster_entry, so it must be read after it.
void node_links::read_rows(rows_read const& done) {
    auto row_of = [](roster_entry const& e) { return roster_row{e.name.value(), e.address.value(), bool(e.member)}; };
    auto roster_read = [this, done](boost::system::error_code ec, roster_rows rows) {
        if (ec) return done(ec, rows);
        auto readers_read = [this, done, rows = std::move(rows)](auto readers_ec, auto const& readers) {
            if (readers_ec.category() == store_category()) return done(readers_ec, rows);
            has_all_readers_ = !readers_ec;
            note_readers(readers, rows);
            read_disks(done, rows);
        };
        read_all<reader_entry>(
            roster_space_, [](reader_entry const& e) { return e.kinds.value(); },
            while_alive(std::weak_ptr(alive_), std::move(readers_read)));
    };
    read_all<roster_entry>(roster_space_, row_of, while_alive(std::weak_ptr(alive_), roster_read));
}

void node_links::read_disks(rows_read const& done, roster_rows const& rows) {
    auto disks_read = [this, done, rows](boost::system::error_code ec, std::map<std::string, std::string> const& all) {
        if (ec.category() == store_category()) return done(ec, rows);
        if (!ec) disks_.clear();
        for (auto const& [key, name] : all)
            if (node_id n; read_hex(key, n) && !name.empty()) disks_[n] = name;
        done({}, rows);
    };
    read_all<disk_entry>(
        roster_space_, [](disk_entry const& e) { return e.name.value(); },
        while_alive(std::weak_ptr(alive_), std::move(disks_read)));
}

bool node_links::has_new_disk() const {
    auto const known = disks_.find(node_.id());
    return node_.has_file() && node_.settings().disk() != (known == disks_.end() ? "" : known->second);
}

/// A guest may have erased both of its objects since `roster` was read. So a record stays while the roster names it.
void node_links::note_readers(std::map<std::string, std::uint64_t> const& readers, roster_rows const& roster) {
    auto before = std::exchange(readers_, {});
    for (auto& [key, row] : roster)
        if (node_id n; read_hex(key, n) && before.contains(n)) readers_[n] = before[n];
    for (auto& [key, kinds] : readers)
        if (node_id n; read_hex(key, n)) readers_[n] = kinds;
}

/// Which kinds of fields a node in the roster can read. Only a node of the first release has no reader_entry. But while
/// a row is damaged, a missing one proves nothing. A node then counts as it did before, or else as up to date.
std::uint64_t node_links::kinds_of(node_id const& n) const {
    if (auto reader = readers_.find(n); reader != readers_.end()) return reader->second;
    if (has_all_readers_) return 0;
    auto before = std::ranges::find(roster_, n, &known_peer::node);
    return before == roster_.end() ? kinds_known : before->kinds;
}

void node_links::write_guest_entry() {
    roster_space_->open(*guest_type_, hex_of(node_.id()),
                        [space = roster_space_](boost::system::error_code ec, object* o) {
                            if (ec) return;
                            if (!space->stopped() && !space->overloaded())
                                static_cast<guest_entry*>(o->value())->here = true;
                            space->unpin(*o);
                        });
}

void node_links::remove(std::string const& member, std::function<void(std::string const&, node_id const&)> done) {
    refresh([this, member, done = std::move(done)] { departures_->remove(member, done); });
}

/// Called when the roster's space has lost entries and waits for the state of a peer. A node without `join` addresses
/// knows other nodes only from the roster, so it must wait until one of them connects. If none has connected after
/// `roster_wait`, the space continues with the entries that it has.
void node_links::roster_unreadable(boost::system::error_code ec) {
    bool is_file_error = ec.category() == store_category(); // file errors raise their own alarm
    if (!is_file_error && !std::exchange(reported_unreadable_, true))
        node_.alarm({alarm_kind::membership, "the roster cannot be read: " + ec.message()});
    if (node_.alone() && linked_.empty() && node_.seams().clock.steady_now() - started_ >= roster_wait)
        boost::asio::post(roster_space_->executor(), [s = roster_space_] { s->recovery().nobody_else(); });
    refresh_soon(std::chrono::seconds(1));
}

void node_links::send_members(std::shared_ptr<space_peers> const& side) {
    auto others = members_;
    others.erase(node_.id());
    auto is_guest = [&](known_peer const& p) { return p.node != node_.id() && !others.contains(p.node); };
    auto guests = std::size_t(std::count_if(roster_.begin(), roster_.end(), is_guest));
    boost::asio::post(side->executor(), [side, others, guests, whole = whole_] { side->count(others, guests, whole); });
}

void node_links::read_roster(roster_rows const& rows) {
    std::vector<known_peer> now;
    std::set<node_id> members;
    for (auto& [key, e] : rows) {
        node_id id;
        // Skip removed nodes: a node of an older release may have added them to the roster again.
        if (!read_hex(key, id) || departures_->is_removed(id)) continue;
        known_peer p;
        p.node = id;
        p.name = e.name;
        if (!e.address.empty()) p.addresses.push_back(e.address);
        if (e.member) members.insert(id);
        p.kinds = kinds_of(id);
        if (id != node_.id()) mesh_.learn(p, peers::source::roster);
        now.push_back(std::move(p));
    }
    std::set<node_id> all;
    for (auto& p : now) all.insert(p.node);
    for (auto& before : roster_)
        if (!all.contains(before.node)) mesh_.forget(before.node);
    roster_ = std::move(now);
    members_ = std::move(members);
    departures_->look(roster_, members_);
    whole_ = node_.alone() || roster_space_->synced();
    bool is_new = roster_.empty() && !linked_.empty();
    if (!whole_) refresh_when_synced(is_new ? new_cluster_pause : std::chrono::seconds(1));
    if (roster_.size() == 1 && roster_.front().node == node_.id() && linked_.empty())
        for (auto& [name, s] : node_.spaces())
            boost::asio::post(s->executor(), [s = s] { s->recovery().nobody_else(); });
    for (auto name : {"dunlin", "main"})
        if (auto l = lines_.find(name); l != lines_.end()) send_members(l->second.side);
    tell_cluster();
    register_nodes();
}

/// True if every linked peer is in the roster that this node has on its disk.
bool node_links::all_registered() const {
    return std::all_of(linked_.begin(), linked_.end(), [&](auto& one) { return registered_.contains(one.first); });
}

/// A peer may use the other spaces only when it is in the roster and the roster is on disk. So a crash cannot make this
/// node forget a peer that may have entries of a run. This matters because a run is closed only when all such peers
/// have agreed (closing.hpp).
void node_links::register_nodes() {
    std::set<node_id> all;
    for (auto& p : roster_) all.insert(p.node);
    if (all == registered_) return;
    node_.when_written(while_alive(std::weak_ptr(alive_), [this, all](boost::system::error_code ec) {
        if (leaving_) return;
        if (ec) return refresh_soon(std::chrono::seconds(1));
        registered_ = all;
        mesh_.register_nodes(all);
    }));
}

/// True if this node has to found the roster, by adding itself as the first node. If all nodes have `join` addresses,
/// the node with the smallest id does that.
bool node_links::founds_the_roster() const {
    return node_.alone() || (roster_.empty() && !linked_.empty() && node_.id() < linked_.begin()->first);
}

/// Adds linked nodes that are not yet in the roster, and keeps this node's own roster_entry up to date.
void node_links::sponsor() {
    // Do nothing until the roster is synced, or until this node has all entries of its linked peers. The second case is
    // for a new cluster, in which no node is synced in the first second.
    if (!roster_space_->synced() && (linked_.empty() || !roster_space_->gossip().is_level())) return;
    auto in_roster = [&](node_id const& n) {
        return std::find_if(roster_.begin(), roster_.end(), [&](auto& p) { return p.node == n; });
    };
    known_peer self;
    self.node = node_.id();
    self.name = node_.settings().name();
    self.kinds = kinds_known;
    if (!address().empty()) self.addresses.push_back(announced_address());
    auto mine = in_roster(self.node);
    bool known = mine != roster_.end();
    // A node that listens on all interfaces (0.0.0.0) does not know its address. Its peers see it, and write it to the
    // roster. After a start the node writes 0.0.0.0 once, so that the peers write the address again.
    bool peers_say = !self.addresses.empty() && is_everywhere(self.addresses.front()) && known;
    if (peers_say && std::exchange(has_moved_, false) == false) self.addresses = mine->addresses;
    // A new node is added to the roster by a linked peer. So this node writes its own roster_entry only to found the
    // roster, or to update its data.
    if (!known ? founds_the_roster()
               : mine->addresses != self.addresses || mine->name != self.name || mine->kinds != self.kinds ||
                     members_.contains(self.node) != node_.has_file() || has_new_disk())
        write(self, node_.has_file());
    if (known) directory_->allow_writes();
    if (known && !node_.has_file() && !guests_.contains(self.node)) write_guest_entry();
    if (!known && !founds_the_roster()) return refresh_soon(std::chrono::milliseconds(1000));
    auto const now = node_.seams().clock.steady_now();
    for (auto& [n, p] : linked_) {
        auto const it = in_roster(n);
        bool const lacks_data = it == roster_.end() || p.kinds < it->kinds ||
                                (!it->addresses.empty() && is_everywhere(it->addresses.front()));
        if (!lacks_data) continue;
        auto const left = std::chrono::ceil<std::chrono::milliseconds>(sponsor_at_[n] - now);
        left > left.zero() ? refresh_soon(left) : write(p, false);
    }
}

static void fill_in(object& o, known_peer const& who, bool member) {
    auto& e = *static_cast<roster_entry*>(o.value());
    auto address = who.addresses.empty() ? std::string() : who.addresses.front();
    if (e.name.value() != who.name || !o.live()) e.name = who.name;
    if (e.address.value() != address) e.address = address;
    if (member && !e.member) e.member = true;
}

/// Records which kinds of fields the node can read. This must happen before its roster_entry is written. Otherwise the
/// node would briefly look like a node of the first release.
void node_links::write_reader(known_peer const& who, std::function<void()> then) {
    auto known = readers_.find(who.node);
    // A node without a file erases both objects when it leaves. readers_ may not show that yet.
    bool may_be_erased = who.kinds && std::ranges::none_of(roster_, [&](auto& p) { return p.node == who.node; });
    if (!may_be_erased && (known == readers_.end() ? 0 : known->second) == who.kinds) return then();
    roster_space_->open(*reader_type_, hex_of(who.node),
                        [space = roster_space_, who, then](boost::system::error_code ec, object* o) {
                            if (ec) return;
                            if (!space->stopped() && !space->overloaded())
                                static_cast<reader_entry*>(o->value())->kinds = who.kinds;
                            space->unpin(*o);
                            then();
                        });
}

void node_links::write_disk(node_id const& who, std::function<void()> then) {
    if (who != node_.id() || !has_new_disk()) return then();
    auto const opened = [space = roster_space_, name = node_.settings().disk(), then](auto failed, object* o) {
        if (failed) return;
        bool const can = !space->stopped() && !space->overloaded();
        if (can) static_cast<disk_entry*>(o->value())->name = name;
        space->unpin(*o);
        if (can) then();
    };
    roster_space_->open(roster_space_->type_of(struct_of<disk_entry>(), true), hex_of(who), opened);
}

void node_links::write(known_peer const& who, bool member) {
    // An overloaded space throws on a change. So retry when it has room, unless 256 callers already wait on the space.
    if (roster_space_->overloaded()) {
        if (roster_space_->waits().size() < 256)
            roster_space_->waits().for_room(while_alive(std::weak_ptr(alive_), [this, who, member](auto ec) {
                if (!ec) write(who, member);
            }));
        return;
    }
    auto const write_entry = [this, alive = std::weak_ptr(alive_), who, member] {
        if (!alive.lock()) return;
        roster_space_->open(*roster_type_, hex_of(who.node),
                            [alive, space = roster_space_, who, member](boost::system::error_code ec, object* o) {
                                if (ec) return;
                                if (alive.lock() && !space->stopped() && !space->overloaded()) fill_in(*o, who, member);
                                space->unpin(*o);
                            });
    };
    write_reader(who,
                 while_alive(std::weak_ptr(alive_), [this, who, write_entry] { write_disk(who.node, write_entry); }));
}

void node_links::leave(std::function<void()> done) {
    leaving_ = true;
    refresh_->cancel();
    departures_->stop();
    directory_->stop();
    roster_observer_.reset();
    if (node_.has_file()) return done();
    erase_own({roster_type_, reader_type_, guest_type_}, std::move(done));
}

/// Erases the object of each of these types that describes this node. They are in memory, because it has no file. One
/// entry erases them all: a roster_entry without the others would look like a node of the first release.
void node_links::erase_own(std::vector<object_type*> types, std::function<void()> then) {
    auto& space = *roster_space_;
    if (space.stopped() || space.overloaded()) return then();
    for (auto type : types)
        if (auto o = space.find(*type, hex_of(node_.id())); o && o->live()) space.turns().erase(*o);
    space.seal();
    then();
}

/// Tells the spaces which nodes may still write. A run is closed only when all these nodes have agreed. A node without
/// a file counts as gone after a day of silence. A new node is assumed to have a file until it says otherwise.
void node_links::tell_cluster() {
    cluster_view view;
    name_older_nodes(view);
    view.disks = disks_;
    if (!node_.settings().disk().empty()) view.disks[node_.id()] = node_.settings().disk();
    if (!view.disks.empty()) { // then a node that is not listed counts as no copy: its disk is not known yet
        view.disks.try_emplace(node_.id(), hex_of(node_.id()));
        for (auto const& n : members_) view.disks.try_emplace(n, hex_of(n));
    }
    for (auto& p : roster_)
        if (p.addresses.empty()) view.without_address.insert(p.node);
    if (whole_) name_nodes(view);
    for (auto name : {"dunlin", "main"})
        if (auto l = lines_.find(name); l != lines_.end())
            boost::asio::post(l->second.side->executor(), [side = l->second.side, view] { side->cluster_is(view); });
    view_ = std::move(view);
    node_.tell_decisions();
    node_.tell_purge();
    node_.tell_shards();
    tell_holders();
}

void node_links::name_nodes(cluster_view& view) const {
    view.is_known = true;
    auto silent = departures_->silent_for(std::chrono::hours(24));
    for (auto& p : roster_) {
        bool member = members_.contains(p.node), here = p.node == node_.id() || linked_.contains(p.node);
        bool gone = !member && !here && silent.contains(p.node);
        bool may_have_file = member || !(here || gone || guests_.contains(p.node));
        if (!gone) (may_have_file ? view.members : view.others).insert(p.node);
        if (may_have_file && !here) view.absent.insert(p.node);
    }
}

/// A node of the first release refuses every entry that has a text or a list, so errors name one such node.
void node_links::name_older_nodes(cluster_view& view) const {
    for (auto& p : roster_) {
        auto linked = linked_.find(p.node);
        auto kinds = linked == linked_.end() ? p.kinds : linked->second.kinds;
        if (p.node == node_.id() || kinds >= kinds_with_holders) continue;
        view.older_nodes.insert(p.node);
        if (kinds < kinds_with_sequences && view.older.empty())
            view.older = p.name + (p.addresses.empty() ? " " + hex_of(p.node) : " at " + p.addresses.front());
    }
}

} // namespace dunlin
