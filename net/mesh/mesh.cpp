#include "mesh_links.hpp"

namespace dunlin {

void mesh::inside::drop() {
    stopping = true;
    on_tool = nullptr, on_peer = nullptr, on_fault_of_peer = nullptr, on_removed = nullptr, is_refused = nullptr;
    on_foreign = nullptr, on_unopened_space = nullptr;
    has_room = nullptr, own_cluster = nullptr, adopt_cluster = nullptr, on_health = nullptr, guard = nullptr;
    dial_again->cancel(), accept_again->cancel(), gathered.due->cancel(), copies.stop();
    next_beat.reset();
    if (door) door->close();
    spaces.close_all();
    meetings.cancel();
    for (auto& [number, c] : links) c->watch->cancel(), c->over->drop();
}

/// The push is in the queue of the link. Returns true if a timer will flush it.
bool mesh::inside::gather(connection& c, std::string_view space, series const& pushed) {
    auto& g = gathered;
    if (pushed.first != g.last_number || space != g.last_space) { // otherwise it is the same entry, for another peer
        g.last_space = space, g.last_number = pushed.first;
        g.last_waits = g.pace.waits(now());
        g.entries += g.last_waits;
    }
    if (!g.last_waits || c.over->queued_bytes() >= options.gathered_bytes) return false;
    g.pace.push_shards_to(links.size());
    if (g.links.empty()) g.due->expires_after(g.pace.delay(), [this] { flush_gathered(); });
    if (!std::exchange(c.has_gathered, true)) g.links.push_back(c.number);
    return true;
}

void mesh::inside::flush_gathered() {
    gathered.pace.waited(std::exchange(gathered.entries, 0), now());
    for (auto const number : gathered.links) {
        auto const it = links.find(number);
        if (it == links.end()) continue;
        it->second->has_gathered = false;
        if (it->second->over->queued_bytes()) flush_soon(*it->second);
    }
    gathered.links.clear();
}

void mesh::inside::plan_beat() {
    next_beat->expires_after(failure_detector::beat_every, [this, planned = now()] { beat(now() - planned); });
}

void mesh::inside::beat(nanoseconds took) {
    for (auto& [number, c] : links) {
        if (c->remote.tool) continue;
        note_bytes(*c); // a large message may take long
        auto next = c->detector.beat(took);
        if (next == failure_detector::step::ping) send(*c, word::ping{c->messages_in});
        if (next == failure_detector::step::suspect) c->spaces.suspected(true);
    }
    plan_beat();
}

hello mesh::inside::own_hello() const {
    hello h;
    h.name = options.name.substr(0, wire_bounds::name_max / 2);
    if (door) h.addresses.push_back(options.announce.empty() ? door->local_address() : options.announce);
    h.tells_affiliation = guard != nullptr;
    if (!options.other_keys.empty()) h.keys = view_of(options.key->id());
    for (auto const& key : options.other_keys) h.keys += view_of(key.id());
    return h;
}

link_options mesh::inside::link_terms() const {
    link_options o(world.clock, world.chance, options.own);
    o.key = options.key, o.hello = own_hello().write();
    o.other_keys = options.other_keys;
    o.cluster = cluster();
    o.protocol = options.protocol;
    o.message_max_bytes = wire_bounds::frame_max, o.queue_max_bytes = 2 * wire_bounds::frame_max;
    o.close_time = std::chrono::seconds(3); // the last messages must have time to arrive
    return o;
}

std::shared_ptr<link_options const> const& mesh::inside::answering_terms() {
    if (!answering || answering->cluster != cluster()) answering = std::make_shared<link_options const>(link_terms());
    return answering;
}

/// The keys and the id of the cluster may have changed during the handshake.
bool mesh::inside::still_fits(link const& made) const {
    auto const was_used = [&](cluster_key const& key) { return key.id() == made.key_id(); };
    return may_link(cluster(), made.remote_cluster()) &&
           (!options.key || was_used(*options.key) || std::ranges::any_of(options.other_keys, was_used));
}

static std::vector<std::string> names_of(hello const& remote, std::string const& dialled, std::string const& from) {
    std::vector<std::string> all;
    if (!dialled.empty()) all.push_back(dialled);
    for (auto const& address : remote.addresses) try {
            all.push_back(reachable_address(address, from));
            if (is_name(address)) all.push_back(address_text(host_of(from), parse_address(address).port));
        } catch (system_error const&) {} // it only cannot be named by that address
    if (all.empty()) all.emplace_back(host_of(from));
    return all;
}

awaitable<bool> mesh::inside::agree_on(link& made, std::string dialled) {
    hello remote;
    if (!guard || !remote.read(made.remote_hello()) || !remote.tells_affiliation) co_return true;
    auto const limit = world.clock.make_timer(executor);
    limit->expires_after(std::chrono::seconds(5), [&made] { made.drop(); });
    met_node other{made.remote_node(), names_of(remote, dialled, made.remote_address()), !dialled.empty()};
    // Nodes whose names lead to the same load balancer name each other. Only the caller knows that it went through one.
    auto const may_be_balancer = [this](std::string const& address) {
        return std::ranges::any_of(options.join, [&](std::string const& seed) {
            return is_name(seed) && whom.stands_for(seed, address) && whom.answers_at(seed).size() == 1;
        });
    };
    if (other.was_dialled) {
        bool const is_indirect = may_be_balancer(dialled) && !std::ranges::count(remote.addresses, dialled);
        auto const way = is_indirect ? dialled : std::string("-");
        co_await made.send(way);
    } else {
        auto const way = co_await made.receive();
        if (may_be_balancer(std::string(way))) other.addresses.emplace_back(way);
    }
    if (!guard) co_return false;
    auto const own = guard->towards(other).write();
    co_await made.send(own);
    auto const told = co_await made.receive();
    auto const theirs = affiliation::read(told);
    bool const accepts = guard && !stopping && theirs && guard->accepts(other, *theirs);
    std::string const verdict(1, char(accepts));
    co_await made.send(verdict);
    auto const answer = co_await made.receive();
    bool const is_agreed = accepts && answer == verdict;
    co_return is_agreed;
}

/// A node that runs tries again within 30 s, and so does this one.
void mesh::inside::note_foreign(foreign_node const& other) {
    if (stopping || other.is_tool) return;
    std::erase_if(foreign, [this](auto const& one) { return one.second.second <= now(); });
    if (foreign.size() >= wire_bounds::peers_max && !foreign.contains(other.node)) return;
    foreign[other.node] = {other, now() + std::chrono::minutes(1)};
    if (on_foreign) on_foreign();
}

/// An answer that was long on its way says little.
void mesh::inside::note_clock(connection& of, std::uint64_t wall_ms) const {
    constexpr std::uint64_t time_max = std::uint64_t(1) << 60;
    if (wall_ms < time_max && now() - of.links_asked < std::chrono::seconds(2))
        of.clock_ahead = std::chrono::milliseconds(wall_ms) - world.clock.wall_now();
}

/// Peers without an id learn a new one from their next handshake.
void mesh::inside::join_cluster_of(link const& made) {
    auto const theirs = made.remote_cluster();
    if (cluster() || !theirs) return;
    adopt_cluster(*theirs);
    if (*theirs) renew(nanoseconds::max());
}

void mesh::inside::renew(nanoseconds older_than) {
    auto all = links;
    for (auto& [number, c] : all)
        if (!c->remote.tool && c->since < older_than) end(c);
}

void mesh::inside::tell_links(connection& to, std::uint64_t id) {
    std::string ids;
    for (auto& [number, c] : links)
        if (!c->remote.tool) ids += view_of(c->over->remote_node());
    if (to.congested) return;
    send(to, word::tool_request{std::uint64_t(world.clock.wall_now().count()), clock_notice});
    send(to, word::tool_answer{id, std::move(ids)});
}

void mesh::inside::note_links(connection& of, bytes_view ids) {
    constexpr std::size_t id_bytes = sizeof(node_id);
    if (ids.size() % id_bytes || ids.size() > id_bytes * wire_bounds::peers_max) return;
    auto& all = of.remote_links.emplace();
    for (; !ids.empty(); ids.remove_prefix(id_bytes)) std::copy_n(ids.begin(), id_bytes, all.emplace_back().begin());
}

struct space_line::inside {
    std::weak_ptr<mesh::inside> core;
    any_io_executor mesh_executor;
    std::string name;
    bool here, gathers = false;
};

space_line::space_line(std::unique_ptr<inside> in) : in_(std::move(in)) {}
space_line::~space_line() = default;

void space_line::send(peer_number to, space_message&& content) {
    if (in_->here) {
        if (auto m = in_->core.lock()) m->send(to, in_->name, content, in_->gathers);
        return;
    }
    boost::asio::post(in_->mesh_executor,
                      [w = in_->core, name = in_->name, to, content = std::move(content), gathers = in_->gathers] {
                          if (auto m = w.lock()) m->send(to, name, content, gathers);
                      });
}

void space_line::gather_pushes() { in_->gathers = true; }

void space_line::when_idle(peer_number p) {
    if (in_->here) {
        if (auto m = in_->core.lock()) m->when_idle(p, in_->name);
        return;
    }
    boost::asio::post(in_->mesh_executor, [w = in_->core, name = in_->name, p] {
        if (auto m = w.lock()) m->when_idle(p, name);
    });
}

mesh::mesh(seams const& world, any_io_executor executor, mesh_options options)
    : in_(std::make_shared<inside>(world, executor, std::move(options))) {}

mesh::~mesh() { in_->drop(); }
void mesh::keep(std::shared_ptr<void const> what) { in_->owner_of_world = std::move(what); }

void mesh::start() {
    auto& in = *in_;
    for (auto& a : in.options.join) in.whom.seed((parse_address(a), a));
    if (!in.options.listen.empty()) {
        if (!in.options.key && !is_loopback(in.options.listen))
            fail(net_error::insecure_not_loopback, in.options.listen);
        in.door = in.world.transport.listen(in.executor, in.options.listen);
        in.whom.own_address(in.door->local_address());
        if (!in.options.announce.empty())
            in.whom.own_address((parse_address(in.options.announce), in.options.announce));
        in.go(in.meetings, in.accept_all());
    }
    in.poke();
}

/// The work is done by a static coroutine without `this`, because it may begin after the mesh was destroyed.
awaitable<void> mesh::stop() { return stop(in_); }

awaitable<void> mesh::stop(std::shared_ptr<inside> in) {
    in->stopping = true;
    in->dial_again->cancel(), in->accept_again->cancel(), in->gathered.due->cancel(), in->copies.stop();
    in->next_beat.reset();
    if (in->door) in->door->close();
    in->meetings.cancel();
    auto all = in->links;
    for (auto& [number, c] : all) in->end(c);
    all.clear();
    co_await in->talks.join();
    // A transport may ignore the cancellation of a lookup, which can take half a minute. So wait only for a moment.
    auto limit = in->world.clock.make_timer(in->executor);
    co_await in->meetings.join(*limit, std::chrono::milliseconds(100));
}

std::string mesh::local_address() const { return in_->door ? in_->door->local_address() : std::string(); }

std::unique_ptr<space_line> mesh::open_space(std::string name, any_io_executor executor,
                                             std::shared_ptr<space_side> side, space_access access) {
    auto& in = *in_;
    bool here = executor == in.executor;
    local_spaces::space s(executor, std::move(side), here, access);
    for (auto& [number, c] : in.links) {
        if (c->remote.tool || !s.admits(c->spaces.rights())) continue;
        in.send(*c, word::holds{name, true});
        if (c->spaces.contains(name))
            s.call([n = number, node = c->over->remote_node()](space_side& x) { x.peer_up(n, node); }, true);
    }
    auto line = std::make_unique<space_line::inside>(space_line::inside{in_, in.executor, name, here});
    in.spaces.open(std::move(name), std::move(s));
    return std::unique_ptr<space_line>(new space_line(std::move(line)));
}

void mesh::close_space(std::string const& name) {
    if (!in_->spaces.close(name)) return;
    for (auto& [number, c] : in_->links)
        if (!c->remote.tool) in_->send(*c, word::holds{name, false});
}

void mesh::register_nodes(std::set<node_id> all) {
    in_->registered = std::move(all);
    for (auto& [number, c] : in_->links) {
        auto& rights = c->spaces.rights();
        if (c->remote.tool || rights.registered || !in_->registered.contains(rights.node)) continue;
        c->spaces.be_registered([this, &link = *c](auto& name) { in_->send(link, word::holds{name, true}); });
    }
}

void mesh::admit(std::string const& name, std::set<node_id> const& holders) {
    auto space = in_->spaces.find(name);
    if (!space) return;
    auto const before = *space;
    space->set_holders(holders);
    for (auto& [number, c] : in_->links) {
        bool const is = space->admits(c->spaces.rights());
        if (c->remote.tool || is == before.admits(c->spaces.rights())) continue;
        in_->send(*c, word::holds{name, is});
        c->spaces.admitted(name, is);
    }
}

void mesh::on_unopened_space(std::function<void(node_id const&, std::string const&)> handler) {
    in_->on_unopened_space = std::move(handler);
}

bool mesh::has_open(node_id const& n, std::string_view space) const {
    return std::ranges::any_of(in_->links, [&](auto const& one) {
        return one.second->spaces.rights().node == n && one.second->spaces.contains(space);
    });
}

void mesh::limit_nodes(std::function<bool(node_id const&)> has_room) { in_->has_room = std::move(has_room); }

void mesh::detect_failures(bool on) {
    auto& in = *in_;
    if (in.stopping || on == bool(in.next_beat)) return;
    in.next_beat = on ? in.world.clock.make_timer(in.executor) : nullptr;
    if (on) return in.plan_beat();
    for (auto& [number, c] : in.links)
        if (c->detector.heard()) c->spaces.suspected(false);
}

void mesh::refuse(std::function<bool(node_id const&)> is) { in_->is_refused = std::move(is); }
void mesh::turn_away(node_id const& n) {
    in_->whom.forget(n);
    auto all = in_->links;
    for (auto& [number, c] : all)
        if (!c->remote.tool && c->over->remote_node() == n) in_->send_removed(*c), in_->end(c);
}
void mesh::on_removed(std::function<void(node_id const&)> handler) { in_->on_removed = std::move(handler); }

void mesh::renew(std::chrono::nanoseconds older_than) { in_->renew(older_than); }

void mesh::use_keys(std::vector<cluster_key> const& keys) {
    in_->options.key = keys.front();
    in_->options.other_keys.assign(keys.begin() + 1, keys.end());
    in_->answering = nullptr;
    in_->renew(nanoseconds::max());
    for (auto const all = in_->links; auto const& [number, c] : all)
        if (!in_->still_fits(*c->over)) in_->end(c);
    dial_again();
}

void mesh::identify_cluster(std::function<cluster_id()> own, std::function<void(std::uint64_t)> adopt) {
    in_->own_cluster = std::move(own);
    in_->adopt_cluster = std::move(adopt);
}

void mesh::ask_for_links() {
    constexpr std::chrono::milliseconds pause{900};
    if (in_->now() < in_->ask_links_at) return;
    in_->ask_links_at = in_->now() + pause;
    for (auto& [number, c] : in_->links) {
        if (c->remote.tool || c->congested) continue;
        c->links_asked = in_->now();
        in_->send(*c, word::tool_request{0, inside::links_question});
    }
}

std::vector<foreign_node> mesh::foreign_nodes() const {
    std::vector<foreign_node> all;
    for (auto const& [n, met] : in_->foreign)
        if (in_->now() < met.second) all.push_back(met.first);
    return all;
}
void mesh::on_foreign_node(std::function<void()> handler) { in_->on_foreign = std::move(handler); }

void mesh::guard_links(link_guard& guard) { in_->guard = &guard; }
void mesh::on_health(std::function<void(node_id const&, std::uint64_t)> handler) {
    in_->on_health = std::move(handler);
}

bool mesh::leads_to(std::string const& seed, std::vector<std::string> const& addresses) const {
    return std::ranges::any_of(addresses, [&](auto const& one) { return in_->whom.stands_for(seed, one); });
}

void mesh::look_up_again() {
    in_->whom.look_up_again(in_->now());
    in_->poke();
}

void mesh::dial_again() {
    in_->whom.try_again(in_->now());
    in_->poke();
}

void mesh::tell_health(std::uint64_t flags) {
    if (std::exchange(in_->health, flags) == flags) return;
    for (auto& [number, c] : in_->links)
        if (!c->remote.tool) in_->send(*c, word::tool_request{flags, inside::health_notice});
}

std::map<node_id, std::uint64_t> mesh::health_of_peers() const {
    std::map<node_id, std::uint64_t> all;
    for (auto& [number, c] : in_->links)
        if (c->health && !c->detector.suspects()) all[c->over->remote_node()] = *c->health;
    return all;
}

seed_answers mesh::answers_at(std::string const& seed) const { return in_->whom.answers_at(seed); }

void mesh::learn(known_peer const& p, peers::source from) {
    if (in_->whom.learn(p, from)) in_->poke();
}
void mesh::forget(node_id const& n) { in_->whom.forget(n); }
std::vector<known_peer> mesh::known() const { return in_->whom.known(); }
bool mesh::knows_only_itself() const { return in_->whom.knows_only_itself(); }

std::vector<link_status> mesh::links() const {
    std::vector<link_status> list;
    for (auto& [number, c] : in_->links) {
        link_status s;
        s.number = number, s.node = c->over->remote_node(), s.name = c->remote.name, s.address = c->address;
        s.dialled = c->dialled, s.tool = c->remote.tool, s.secure = c->over->secure(), s.congested = c->congested;
        s.unsent_bytes = c->over->queued_bytes(), s.messages_in = c->messages_in, s.messages_out = c->messages_out;
        s.suspected = c->detector.suspects();
        if (s.secure) s.key = view_of(c->over->key_id());
        s.remote_keys = c->remote.keys.empty() ? s.key : c->remote.keys;
        s.remote_links = c->remote_links;
        s.clock_ahead = c->clock_ahead;
        list.push_back(std::move(s));
    }
    return list;
}

void mesh::on_tool(std::function<void(tool_question)> handler) { in_->on_tool = std::move(handler); }
std::chrono::nanoseconds mesh::last_heard() const { return in_->last_heard; }
void mesh::on_peer(std::function<void(known_peer const&, bool)> handler) { in_->on_peer = std::move(handler); }
void mesh::on_fault(std::function<void(std::string const&, error_code, std::string const&)> handler) {
    in_->on_fault_of_peer = std::move(handler);
}
void mesh::answer(link_number to, std::uint64_t id, std::string json) {
    auto it = in_->links.find(to);
    if (it == in_->links.end() || !it->second->remote.tool) return;
    if (it->second->questions) --it->second->questions;
    it->second->answered = in_->now();
    if (json.size() > wire_bounds::json_max) json = R"({"error":"the answer is above 4 MiB"})";
    in_->send(*it->second, word::tool_answer{id, std::move(json)});
}

} // namespace dunlin
