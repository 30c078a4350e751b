#include "node_links.hpp"
#include "../../crdt/json/json_text.hpp"
#include "../../net/explain.hpp"
#include "../../net/system/address.hpp"
#include "../call/while_alive.hpp"
#include "environment.hpp"
#include <algorithm>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/post.hpp>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

namespace dunlin {

namespace {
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
        if (!change.remote && o.type != &directory_) f_(false);
    }
    void state_joined(std::map<std::string, changes_by_key> const&) override { f_(true); }
};

mesh_options options_of(node_body& node) {
    mesh_options o(*node.own());
    if (auto const& keys = node.keys(); !keys.empty()) {
        o.key = keys.front();
        o.other_keys.assign(keys.begin() + 1, keys.end());
    }
    o.name = node.settings().name();
    o.listen = node.settings().listen();
    o.announce = node.settings().announce();
    o.join = node.settings().join();
    o.busy_entries = node.thresholds().busy_entries;
    o.gathered_bytes = node.thresholds().gathered_bytes;
    return o;
}
} // namespace

void space_peers::count(std::set<node_id> const& members, std::size_t guests, bool whole) {
    for (auto& n : counted_)
        if (!members.contains(n)) space_->gossip().count(n, false);
    for (auto& n : members)
        if (!counted_.contains(n)) space_->gossip().count(n, true);
    counted_ = members;
    if (whole) space_->gossip().members_are(members.size(), guests);
}

node_links::node_links(node_body& node)
    : node_(node), mesh_(node.seams(), node.executor(), options_of(node)),
      refresh_(node.seams().clock.make_timer(node.executor())) {
    troubles_.on_end = [this](std::string const& cause) { node_.alarm(end_of_alarm(alarm_kind::link, cause)); };
    mesh_.identify_cluster([this] { return node_.cluster_id(); }, [this](std::uint64_t id) { node_.join_cluster(id); });
    mesh_.on_fault([this](std::string const& address, boost::system::error_code ec, std::string const& text) {
        refusing_.erase(address);
        if (!ec) return troubles_.over("link " + address);
        auto& joined = node_.settings().join();
        bool was_set = std::find(joined.begin(), joined.end(), address) != joined.end();
        bool const is_about_keys =
            ec == net_error::wrong_key || ec == net_error::key_missing || ec == net_error::peer_without_key;
        if (is_about_keys && (was_set || node_at(address))) refusing_.insert(address);
        auto a = link_alarm(address, was_set ? setting_name("join", address) : std::string(), ec, text);
        // Find the node at this address, so that failures at all its addresses raise only one alarm.
        auto gone = a.patience.count() ? node_at(address) : std::nullopt;
        if (gone) a.cause = hex_of(*gone);
        if (!troubles_.is_news(a.cause, a.patience, node_.seams().clock.steady_now())) return;
        if (gone && members_.contains(*gone)) a.text += "; if this member never returns, `dunlin remove` it";
        a.patience = std::chrono::seconds(0);
        node_.alarm(std::move(a));
    });
    mesh_.on_peer([this](known_peer const& p, bool up) {
        if (up) {
            linked_[p.node] = p;
            refusing_.clear();
            troubles_.over(hex_of(p.node));
            for (auto& a : p.addresses) {
                troubles_.over_at(std::string(host_of(a)));
                troubles_.over("link " + a);
            }
        } else {
            linked_.erase(p.node);
            sponsor_at_.erase(p.node);
        }
        if (!leaving_) node_.alarm(link_event(p, up));
        departures_->linked(p.node, up);
        tell_cluster();
        if (!up) return;
        auto const pause = sponsor_pause(node_.id(), p.node, linked_, whole_);
        sponsor_at_[p.node] = node_.seams().clock.steady_now() + pause;
        refresh_soon(pause); // adds the peer to the roster if it is new
    });
    mesh_.refuse([this](node_id const& n) { return departures_->is_removed(n); });
    mesh_.limit_nodes([this](node_id const& n) { return has_room_for(n); });
    mesh_.on_removed([this](node_id const& by) { node_.was_removed(by); });
}

void node_links::start() {
    started_ = node_.seams().clock.steady_now();
    roster_space_ = node_.spaces().at("dunlin");
    roster_type_ = &roster_space_->type_of(struct_of<roster_entry>(), true);
    guest_type_ = &roster_space_->type_of(struct_of<guest_entry>(), true);
    reader_type_ = &roster_space_->type_of(struct_of<reader_entry>(), true);
    departures_ = std::make_unique<dunlin::departures>(node_, mesh_, roster_space_);
    departures_->on_removed = [this] { refresh_soon(std::chrono::milliseconds(0)); };
    departures_->on_silence = [this] { tell_cluster(); };
    directory_ = std::make_unique<space_directory>(roster_space_, [this] { tell_holders(); });
    for (auto& [name, s] : node_.spaces())
        if (space_directory::lists(name)) directory_->hold(name, false);
    for (auto& [name, held] : node_.closed_spaces()) directory_->hold(name, false);
    mesh_.start();
    // The roster of a node that is being refilled is empty, and the source need not be among its `join` addresses.
    if (auto& order = node_.repair().order()) {
        mesh_.learn({order->source, {}, {order->address}}, peers::source::roster);
        node_.repair().follow_refill();
    }
    open_space(roster_space_);
    // Open the spaces only after the removed nodes are known. Otherwise a space could accept their entries.
    departures_->start([this] {
        open_ = true;
        for (auto& [name, s] : node_.spaces()) open_space(s);
    });
    auto changed = [this](bool is_remote) { refresh_soon(roster_pause(!all_registered(), is_remote)); };
    roster_observer_ =
        std::make_shared<roster_changes>(roster_space_->type_of(struct_of<holder_entry>(), true), changed);
    roster_space_->features().attach(roster_observer_);
    refresh_soon(std::chrono::milliseconds(0));
}

void node_links::open_space(std::shared_ptr<space_body> const& s) {
    if (!open_ && s != roster_space_) return;
    auto& l = lines_[s->name()];
    if (l.side) return;
    departures_->inform(s);
    l.side = std::make_shared<space_peers>(s);
    if (space_directory::lists(s->name())) {
        l.out = mesh_.open_space(s->name(), s->executor(), l.side, space_access::holders);
        if (node_.is_shard(s->name())) l.out->gather_pushes();
        return directory_->mark_changed(s->name());
    }
    send_members(l.side);
    auto access = s == roster_space_ ? space_access::everybody : space_access::registered;
    l.out = mesh_.open_space(s->name(), s->executor(), l.side, access);
    tell_cluster();
}

void node_links::take_space(std::shared_ptr<space_body> const& s, bool is_new_stay) {
    directory_->hold(s->name(), is_new_stay);
    open_space(s);
}

void node_links::close_space(std::string const& name) {
    mesh_.close_space(name);
    lines_.erase(name);
}

/// A member keeps its place while it is away. A node without a file has one only while it is linked.
bool node_links::has_room_for(node_id const& n) const {
    if (members_.contains(n) || linked_.contains(n)) return true;
    auto is_guest = [this](auto& one) { return !members_.contains(one.first); };
    auto others = members_.size() - members_.count(node_.id()) + std::size_t(std::ranges::count_if(linked_, is_guest));
    return others + 1 < node_.cluster_nodes_max();
}

void node_links::send(std::string const& space, peer_number to, space_message&& content) {
    if (auto it = lines_.find(space); it != lines_.end() && it->second.out)
        it->second.out->send(to, std::move(content));
}

void node_links::when_idle(std::string const& space, peer_number p) {
    if (auto it = lines_.find(space); it != lines_.end() && it->second.out) it->second.out->when_idle(p);
}

std::optional<node_id> node_links::node_at(std::string const& address) const {
    for (auto& l : mesh_.links())
        if (l.address == address) return l.node;
    for (auto& p : mesh_.known())
        if (std::find(p.addresses.begin(), p.addresses.end(), address) != p.addresses.end()) return p.node;
    return {};
}

void node_links::stop(std::function<void()> done) {
    boost::asio::co_spawn(node_.executor(), mesh_.stop(), [done](std::exception_ptr) { done(); });
}

void node_links::fall_silent() {
    open_ = false;
    for (auto& [name, s] : node_.spaces()) mesh_.close_space(name);
}

} // namespace dunlin
