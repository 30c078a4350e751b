#include "membership.hpp"
#include "../../../net/explain.hpp"
#include "../../../net/system/address.hpp"
#include "../../space/features/run_closer.hpp"
#include "../../space/own_objects.hpp"
#include "../context/settings_check.hpp"

namespace dunlin {

membership::membership(node_context& node, data_file& file, space_set& spaces)
    : news(node.tasks, node.seams.clock, node.executor), node_(node), file_(file), spaces_(spaces) {
    spaces.links = this;
    node.alarms.with_addresses = [this](std::string text) { return with_addresses(std::move(text)); };
}

std::string membership::name_of(node_id const& n) const {
    auto name = hex_of(n).substr(0, 8);
    if (!links_) return name;
    for (auto const& p : links_->roster.nodes())
        if (p.node == n)
            name += (p.name.empty() ? "" : " '" + printable(p.name) + "'") +
                    (p.addresses.empty() ? "" : " at " + printable(p.addresses.front()));
    for (auto const& other : links_->mesh.foreign_nodes())
        if (other.node == n) name += " (it runs dunlin " + other.release + ", with another protocol)";
    return name;
}

std::string membership::with_addresses(std::string text) const {
    if (!links_) return text;
    auto add = [&](node_id const& node, std::string const& address) {
        auto id = hex_of(node);
        auto at = text.find(id);
        bool shown = at == text.npos || text.compare(at + id.size(), 4, " at ") == 0;
        if (!shown && !address.empty()) text.insert(at + id.size(), " at " + address);
    };
    for (auto& p : links_->roster.nodes()) add(p.node, p.addresses.empty() ? std::string() : p.addresses.front());
    for (auto& l : links_->mesh.links()) add(l.node, l.address);
    return text;
}

// ---- starting

void membership::start() {
    try {
        node_.is_unlinked() ? start_unlinked() : start_links();
    } catch (boost::system::system_error const& e) {
        drop();
        // The port could not be opened. No other setting can be the cause, because those were checked earlier.
        refuse_start(e.code(), setting_text("listen", node_.settings.listen()));
    }
    catalog_.start(spaces_.at("dunlin"), [this] {
        if (links_) links_->lines.check_kinds();
        on_shards();
    });
}

mesh_options membership::link_options() const {
    mesh_options o(file_.identity().keys());
    if (auto const& keys = keys_.all(); !keys.empty()) {
        o.key = keys.front();
        o.other_keys.assign(keys.begin() + 1, keys.end());
    }
    if (node_.outside && node_.outside->protocol) o.protocol = node_.outside->protocol;
    o.name = node_.settings.name();
    o.listen = node_.settings.listen();
    o.announce = node_.settings.announce();
    o.join = node_.settings.join();
    if (o.join.empty() || !node_.settings.founders().empty())
        for (auto const& address : file_.former_peers())
            if (std::ranges::find(o.join, address) == o.join.end()) o.join.push_back(address);
    o.busy_entries = node_.thresholds().busy_entries;
    o.push_delay = node_.settings.push_delay();
    o.gathered_bytes = node_.thresholds().gathered_bytes;
    return o;
}

void membership::start_links() {
    links_ = std::make_unique<node_links>(node_, file_, spaces_, catalog_, link_options(), [this] {
        links_->identity.note_seeds();
        give_way_to_foreign_majority();
        on_change();
    });
    spaces_.links = &links_->lines;
    auto& net = links_->mesh;
    net.keep(node_.machine);
    net.identify_cluster([this] { return cluster_id(); }, [this](std::uint64_t id) { file_.join_cluster(id); });
    net.guard_links(links_->identity);
    links_->identity.on_sought = [this] { links_->roster.founding().put_off(); };
    net.refuse([this](node_id const& n) { return links_->departures.is_removed(n); });
    net.on_foreign_node([this] {
        links_->roster.founding().note_foreign_nodes();
        give_way_to_foreign_majority();
        on_change(); // errors name that node by its release
    });
    net.limit_nodes([this](node_id const& n) { return links_->roster.has_room_for(n); });
    net.on_peer([this](known_peer const& p, bool up) {
        links_->alarms.linked(p, up);
        links_->roster.peer_is(p, up);
    });
    links_->departures.on_own_removal = [this](node_id const& by) { was_removed(by); };
    links_->departures.on_removing_self = [this] { shut_out(); };
    links_->departures.voters = voters;
    net.on_removed(links_->departures.on_own_removal);
    net.start();
    if (!address().empty()) node_.alarms.own_place = address();
    // The roster of a node that is being refilled is empty, and the source need not be among its `join` addresses.
    if (auto const& order = file_.order()) net.learn({order->source, {}, {order->address}}, peers::source::roster);
    links_->lines.start();
    links_->roster.start();
    net.detect_failures(spaces_.needs_detector());
    node_.tasks.spawn(keys_.follow([this] { links_->mesh.use_keys(keys_.all()); }));
}

/// The roster in the file may still list other members. These must confirm each move of a bounded counter's rights.
void membership::start_unlinked() {
    spaces_.tell([](space_body& s) { s.recovery().nobody_else(); });
    auto const counted = [this](boost::system::error_code ec, std::map<std::string, bool> const& rows) {
        if (ec || node_.state.has_ended()) return;
        auto& all = unlinked_view_;
        all.is_known = true;
        for (auto const& [key, has_file] : rows)
            if (node_id n; read_hex(key, n) && n != file_.id()) (has_file ? all.members : all.others).insert(n);
        all.absent = all.members;
        if (node_.has_file()) all.members.insert(file_.id());
        for (auto const& [name, s] : spaces_.all()) opened(s, false);
        on_change();
    };
    auto const has_file = [](roster_entry const& e) { return bool(e.member); };
    read_all<roster_entry>(spaces_.at("dunlin"), has_file, node_.guarded(counted));
}

/// Called only while the node has no links.
void membership::opened(std::shared_ptr<space_body> const& s, bool) {
    if (!unlinked_view_.is_known) return;
    boost::asio::post(s->executor(), [s, all = unlinked_view_] {
        s->gossip().members_are(all.absent.size(), all.others.size());
        s->features().closer.cluster_is(all);
    });
}

boost::system::error_code membership::refusal_of(std::string const& space) const {
    return catalog_.count_of(space) ? catalog_.wrong_kind(space) : boost::system::error_code();
}

/// A node belongs to an ordinary cluster once that is founded, and the node has both a roster and data. So new nodes
/// that meet each other first can still join a restored cluster.
std::optional<std::uint64_t> membership::cluster_id() const {
    if (!links_) return file_.cluster();
    auto const& founding = links_->roster.founding();
    // The id 0 may be from another newcomer, which had not read its roster yet.
    if (founding.is_newcomer() && file_.cluster() == 0U) return std::nullopt;
    if (file_.cluster() || founding.is_awaited()) return file_.cluster();
    auto const& roster = spaces_.at("dunlin")->known();
    bool const belongs = (roster.size() || roster.closed().closing()) && (spaces_.has_data() || has_decisions());
    return belongs ? std::optional<std::uint64_t>(0) : std::nullopt;
}

// ---- removing

awaitable<member_match> membership::remove(std::string member, bool is_forced) {
    member_match const refused{{}, "member '" + printable(member) + "' cannot be removed by a node that has no links"};
    if (node_.state.has_ended()) throw boost::system::system_error(node_errc::stopped);
    if (!links_) co_return refused;
    co_await links_->roster.refresh();
    co_return co_await links_->departures.remove(member, is_forced);
}

/// Marks this node as removed by the node `by`. But if this node has also removed `by`, it only raises an alarm. Two
/// parts of the cluster have then removed each other, and only a person can decide which part continues.
///
/// The other nodes reject its later changes, and its heir has its rights to spend. So the file gets a mark, and the
/// next start moves it to FILE.removed-1 and begins as a new node.
void membership::was_removed(node_id const& by) {
    bool const leaves = links_->departures.is_removing_self();
    if (node_.state.has_ended()) return;
    if (leaves ? !links_->departures.confirm_leaving(by) : node_.state.is(node_health::removed)) return;
    if (links_->departures.is_removed(by) && !links_->departures.is_removed(file_.id()))
        return node_.alarm(
            {alarm_kind::membership,
             "this node and node " + hex_of(by) +
                 " have removed each other from the cluster, and no longer exchange anything; decide which part of "
                 "the cluster goes on, and start the nodes of the other with new data files",
             severity::error});
    std::vector<std::string> peers;
    for (auto const& p : links_->roster.nodes())
        if (p.node != file_.id() && !p.addresses.empty() && !is_everywhere(p.addresses.front()))
            peers.insert(p.node == by ? peers.begin() : peers.end(), p.addresses.front());
    file_.note_removal(peers);
    links_->lines.fall_silent();
    has_left_ = leaves;
    if (leaves) return node_.alarm({alarm_kind::event, "the node has left its cluster", severity::note});
    if (node_.has_file()) node_.tasks.spawn(report_unsent());
    shut_out();
    node_.alarm({alarm_kind::membership, spaces_.removed_error().message(), severity::error});
}

/// Releases up to 0.6 take this node for dead. If their majority removes it, the changes that it has taken are lost.
void membership::give_way_to_foreign_majority() {
    if (!is_member(file_.id()) || !node_.state.is(node_health::sound)) return;
    if (node_.settings.remove_after().count() == 0 && !node_.settings.disposable()) return;
    std::set<node_id> foreign;
    for (auto const& other : links_->mesh.foreign_nodes())
        if (is_member(other.node)) foreign.insert(other.node);
    if (2 * view().disks_of(foreign) <= view().disks_of(links_->roster.members())) return;
    auto const why = reworded(net_error::wrong_version,
                              "most members run a release with another protocol, and may remove this node, so it "
                              "refuses all calls. Stop all nodes, and start all with one release; see "
                              "docs/operating/upgrading.md");
    spaces_.shut_out(why);
    node_.needs_restart({alarm_kind::membership, why.message()});
}

awaitable<void> membership::report_unsent() {
    auto const has_unsent = [](space_body& s) {
        bool has = false;
        if (s.name().starts_with("dunlin") || !s.gossip().has_machine()) return has;
        s.table().each_run(s.context().setup.node, [&](std::uint32_t slot) {
            auto const last = s.known()[slot].number;
            has = has || (last && !s.machine().copies(s.table().id(slot), last));
        });
        return has;
    };
    auto found = co_await spaces_.each(has_unsent);
    std::erase_if(found, [](auto const& one) { return !one.second; });
    if (found.empty()) co_return;
    auto const more = found.size() > 1 ? " and in " + std::to_string(found.size() - 1) + " more" : "";
    node_.alarm({alarm_kind::membership,
                 "this removed node has changes that no member has confirmed, in the space '" +
                     printable(found.begin()->first) + "'" + more +
                     ". They are lost with its disk. To keep them, copy " + file_.name() +
                     ", which the next start renames, and use `dunlin export` and `dunlin import`",
                 severity::error});
}

void membership::shut_out() {
    node_.state.worsen(node_health::removed);
    spaces_.shut_out(spaces_.removed_error());
}

// ---- stopping

void membership::leave() {
    catalog_.stop();
    if (!links_) return;
    links_->departures.stop();
    links_->lines.directory().stop();
    links_->roster.leave();
}

awaitable<void> membership::stop() {
    if (!links_) co_return;
    for (auto const deadline = node_.now() + std::chrono::seconds(2); node_.now() < deadline;) {
        bool const is_sent = co_await spaces_.all_are(&space_body::has_sent_all);
        if (is_sent || links_->departures.has_left()) break;
        co_await node_.tasks.sleep(std::chrono::milliseconds(1));
    }
    auto const close_links = [this](auto done) { boost::asio::co_spawn(node_.executor, links_->mesh.stop(), done); };
    co_await node_.tasks.call<std::exception_ptr>(close_links);
}

void membership::drop() {
    catalog_.stop();
    spaces_.links = this;
    links_.reset();
}

} // namespace dunlin
