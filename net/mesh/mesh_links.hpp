// The implementation of the mesh: it handles each link from handshake to goodbye. Only mesh.cpp includes this.
//
// dial_one() or answer_one() makes a link, and adopt() decides whether to keep it. introduce() announces our spaces and
// peers. Then run() reads and flush() writes. At the end, forget() unregisters the link and farewell() closes it.
#pragma once
#include "../gossip/push_pace.hpp"
#include "../system/address.hpp"
#include "../system/prefetch.hpp"
#include "../system/task_group.hpp"
#include "mesh_connection.hpp"
#include "tool.hpp"
#include "twin_watch.hpp"
#include <algorithm>
#include <boost/container/flat_map.hpp>
#include <map>
#include <tuple>

namespace dunlin {

using boost::system::error_code;
using boost::system::system_error;
using std::chrono::nanoseconds;

class mesh::inside : public std::enable_shared_from_this<mesh::inside> {
    using connected = std::shared_ptr<connection>;
    /// See space_line::gather_pushes().
    struct gathered_pushes {
        push_pace pace;
        std::unique_ptr<timer> due;
        std::vector<link_number> links{};
        std::size_t entries = 0;
        std::string last_space{};
        std::uint64_t last_number = 0;
        bool last_waits = false;
    };

public:
    seams world;
    any_io_executor executor;
    mesh_options options;
    peers whom;
    handshake_limiter strangers;
    task_group meetings, talks; // stop() cancels the handshakes in `meetings`, and closes the links in `talks`
    std::unique_ptr<acceptor> door;
    std::unique_ptr<timer> dial_again, accept_again;
    std::unique_ptr<timer> next_beat; // null while the failure detector is off
    boost::container::flat_map<link_number, connected> links;
    std::vector<link_number> unflushed; // the links for which flush_all() is posted
    gathered_pushes gathered{push_pace(options.busy_entries, options.push_delay), world.clock.make_timer(executor)};
    local_spaces spaces;
    std::set<node_id> registered;
    std::shared_ptr<void const> owner_of_world;    // keeps the clock, chance and transport of `world` alive
    std::shared_ptr<link_options const> answering; // see answering_terms()
    link_number last_link = 0;
    nanoseconds strange_again{}, ask_links_at{};
    nanoseconds last_heard{}; // when the most recently ended link last received something
    twin_watch copies;
    bool stopping = false;
    std::function<void(tool_question)> on_tool;
    std::function<void(known_peer const&, bool)> on_peer;
    std::function<void(std::string const&, error_code, std::string const&)> on_fault_of_peer;
    std::function<bool(node_id const&)> is_refused, has_room;
    std::function<void(node_id const&)> on_removed;
    std::function<cluster_id()> own_cluster;
    std::function<void(std::uint64_t)> adopt_cluster;
    static constexpr char const* links_question = "links"; // the only question that a peer may ask
    static constexpr char const* health_notice = "health"; // its id has the flags, and it gets no answer
    static constexpr char const* clock_notice = "clock";   // precedes the answer to `links`; its id has the time
    std::optional<std::uint64_t> health;
    std::function<void(node_id const&, std::uint64_t)> on_health;
    link_guard* guard = nullptr;
    std::map<node_id, std::pair<foreign_node, nanoseconds>> foreign; // each with the time until which it counts
    std::function<void()> on_foreign;
    std::function<void(node_id const&, std::string const&)> on_unopened_space;

    inside(seams const& w, any_io_executor e, mesh_options o)
        : world(w), executor(e), options(std::move(o)), whom(options.own.node(), options.peers),
          strangers(options.strangers), meetings(e), talks(e), dial_again(w.clock.make_timer(e)),
          accept_again(w.clock.make_timer(e)), copies(w.clock, e, [this](auto& place) { own_copy_at(place); }) {}

    nanoseconds now() const { return world.clock.steady_now(); }

    /// Starts a coroutine that keeps this object alive, because the mesh may be destroyed while the coroutine runs.
    void go(task_group& owner, awaitable<void> work) { owner.spawn(std::move(work), shared_from_this()); }
    /// Closes all links at once, without sending a goodbye.
    void drop();

    hello own_hello() const;
    cluster_id cluster() const { return own_cluster ? own_cluster() : cluster_id(0); }
    link_options link_terms() const;
    std::shared_ptr<link_options const> const& answering_terms();
    bool still_fits(link const& made) const;
    awaitable<bool> agree_on(link& made, std::string dialled);
    void note_clock(connection& of, std::uint64_t wall_ms) const;
    void note_foreign(foreign_node const& other);
    void join_cluster_of(link const& made);
    void renew(nanoseconds older_than);
    void tell_links(connection& to, std::uint64_t id);
    void note_links(connection& of, bytes_view ids);
    void fault(std::string const& address, error_code e, std::string const& text) {
        if (on_fault_of_peer && !stopping) on_fault_of_peer(address, e, text);
    }

    // ---- dialling and accepting

    void poke() {
        if (stopping) return;
        for (auto a = whom.next_dial(now()); !a.empty(); a = whom.next_dial(now())) go(meetings, dial_one(a));
        auto due = whom.next_due(now());
        if (due == nanoseconds::max()) return dial_again->cancel();
        dial_again->expires_after(std::max(due - now(), nanoseconds(1)), [this] { poke(); });
    }

    awaitable<void> dial_one(std::string address) {
        std::unique_ptr<link> made;
        std::vector<std::string> all;
        error_code failed;
        std::string text;
        std::optional<met_itself> own;
        bool is_agreed = false;
        auto slow = world.clock.make_timer(executor);
        slow->expires_after(std::chrono::seconds(1), [&] { whom.takes_long(address), poke(); });
        try {
            all = co_await world.transport.lookup(executor, address);
            slow->cancel();
            auto terms = link_terms();
            if (all.size() == 1 && all.front() == address) made = co_await dial(world.transport, address, terms);
            if (made) is_agreed = co_await agree_on(*made, address);
        } catch (met_itself const& e) { failed = e.code(), own = e; } catch (met_foreign_node const& e) {
            note_foreign(e.other);
            std::tie(failed, text) = caught_error();
        } catch (...) { std::tie(failed, text) = caught_error(); }
        slow->cancel();
        if (stopping) co_return;
        if (is_agreed) {
            adopt(std::move(made), address);
        } else if (made && !failed) {
            whom.failed(address, now(), world.chance);
        } else if (!failed) {
            whom.leads_to(address, all, now(), world.chance);
            if (whom.is_reached(address)) fault(address, {}, {});
        } else {
            whom.failed(address, now(), world.chance,
                        failed == net_error::not_dunlin || failed == net_error::wrong_key ||
                            failed == net_error::other_cluster);
            if (own) whom.led_here(address);
            // Report only if no address of the host name works, or if a known node was lost at this address.
            auto name = whom.name_of(address);
            if (own)
                met_own(*own, address);
            else if (!whom.is_reached(name) || failed == net_error::wrong_version)
                fault(name, failed, text);
            else if (whom.has_lost(address))
                fault(address, failed, text);
        }
        poke();
    }

    awaitable<void> accept_all() {
        auto again = strangers.comes_after(now());
        for (; !stopping && !again.count(); again = std::max(again, strangers.comes_after(now()))) {
            std::unique_ptr<stream> came;
            try {
                came = co_await door->accept();
            } catch (...) {
                auto [failed, text] = caught_error(); // most likely the process has no free file descriptor
                again = std::chrono::milliseconds(100);
                fault(door->local_address(), failed, text);
            }
            if (stopping || !came) continue;
            auto pass = strangers.enter(host_of(came->remote_address()), [s = came.get()] { s->close(); });
            if (pass) go(meetings, answer_one(std::move(came), std::move(*pass)));
        }
        if (again.count() && !stopping) accept_again->expires_after(again, [this] { go(meetings, accept_all()); });
    }

    /// Reports a failed handshake of an unknown caller. At most one such failure is reported in 50 ms.
    void strange(std::string const& address, error_code failed, std::string const& text) {
        if (now() < strange_again) return;
        strange_again = now() + std::chrono::milliseconds(50);
        fault(address, failed, text);
    }

    awaitable<void> answer_one(std::unique_ptr<stream> came, handshake_limiter::pass pass) {
        std::unique_ptr<link> made;
        auto address = came->remote_address();
        bool is_agreed = false;
        try {
            auto admit = [this, &pass] { return pass.shows_key(now()); };
            made = co_await respond(std::move(came), answering_terms(), admit);
            pass.completed();
            is_agreed = co_await agree_on(*made, std::string());
        } catch (met_itself const& e) { met_own(e, address); } catch (met_foreign_node const& e) {
            note_foreign(e.other);
            strange(address, e.code(), e.what());
        } catch (...) {
            auto [failed, text] = caught_error();
            if (!pass.put_out()) strange(address, failed, text);
        }
        if (is_agreed && !stopping) adopt(std::move(made), {});
    }

    // ---- copies of a node

    void met_own(met_itself const& e, std::string const& reached_at) {
        if (!stopping) copies.met_own(e, reached_at, own_hello());
    }
    void own_copy_at(std::string const& place) {
        auto h = own_hello();
        fault(place + " and " + (h.addresses.empty() ? "here" : h.addresses.front()), net_error::copied,
              std::string(view_of(options.own.node())));
    }

    void tell_of_twin(connection& loses, std::string const& one, std::string const& other) {
        auto [a, b] = std::minmax(one, other);
        fault(a + " and " + b, net_error::copied, std::string(view_of(loses.over->remote_node())));
        send(loses, word::close{word::reason::refused, "this node's identity is used at " + a + " and at " + b + ": " +
                                                           error_code(net_error::copied).message()});
    }

    // ---- a link's life

    void adopt(std::unique_ptr<link> made, std::string const& dialled) {
        auto c = std::make_shared<connection>(++last_link, std::move(made), spaces, registered);
        c->dialled = !dialled.empty();
        c->heard = c->answered = c->since = now();
        c->address = dialled.empty() ? c->over->remote_address() : dialled;
        bool keep = c->remote.read(c->over->remote_hello());
        if (!still_fits(*c->over)) {
            if (c->dialled) whom.failed(dialled, now(), world.chance, false);
            keep = false;
        } else if (keep && c->remote.tool) {
            auto tools = std::count_if(links.begin(), links.end(), [](auto& l) { return l.second->remote.tool; });
            keep = std::size_t(tools) < options.tools;
        } else if (keep && is_refused && is_refused(c->over->remote_node())) {
            if (c->dialled) whom.failed(dialled, now(), world.chance, true);
            send_removed(*c), keep = false;
        } else if (keep && has_room && !has_room(c->over->remote_node())) {
            if (c->dialled) whom.failed(dialled, now(), world.chance, true);
            fault(c->address, net_error::cluster_full, {});
            send(*c, word::close{word::reason::refused, error_code(net_error::cluster_full).message()});
            keep = false;
        } else if (keep) {
            foreign.erase(c->over->remote_node());
            join_cluster_of(*c->over);
            if (!c->dialled) strangers.knows(host_of(c->address), c->over->remote_node());
            std::optional<link_number> replaced;
            auto verdict = whom.linked(c->number, c->over->remote_node(), dialled, now(), replaced);
            keep = verdict == peers::verdict::keep;
            auto old = replaced ? links.find(*replaced) : links.end();
            auto twin = c->dialled ? std::nullopt : copies.came(c->over->remote_node(), c->remote, c->address);
            if (twin && (!keep || old != links.end()))
                tell_of_twin(keep ? *old->second : *c, twin->first, twin->second);
            if (old != links.end()) end(old->second);
        }
        if (!keep) return go(talks, farewell(c));
        links.emplace(c->number, c);
        c->watch = world.clock.make_timer(executor);
        watch(c);
        if (!c->remote.tool) introduce(*c);
        go(talks, run(c));
    }

    void send_removed(connection& c) {
        send(c, word::close{word::reason::removed,
                            "this node was removed from the cluster for good: stop it, move its data file and the file "
                            "with its identity away, and start it again as a new node"});
    }

    void introduce(connection& c) {
        constexpr std::size_t few_links = 16;
        spaces.each_for(c.spaces.rights(), [&](auto& name, space_access) { send(c, word::holds{name, true}); });
        if (health) send(c, word::tool_request{*health, health_notice});
        known_peer other{c.over->remote_node(), c.remote.name, c.remote.addresses};
        auto fresh = learn(other, c.over->remote_address());
        // In a large cluster, a node that was known already has got the list from the first nodes that it met.
        if (fresh || whom.links() <= few_links)
            if (auto all = whom.known(); !all.empty()) send(c, word::peers{std::move(all)});
        if (fresh)
            for (auto& [number, l] : links)
                if (number != c.number && !l->remote.tool) send(*l, word::peers{{other}});
        if (on_peer) on_peer(other, true);
    }

    bool learn(known_peer& p, std::string const& reached_at) {
        for (auto& a : p.addresses) {
            try {
                a = reachable_address(a, reached_at);
            } catch (system_error const&) {
                a.clear(); // whom.learn() drops empty addresses
            }
        }
        return whom.learn(p);
    }

    /// A link without a message for ask_after gets a ping. One without a byte for close_after is closed.
    void watch(connected const& c) {
        auto every = nanoseconds(options.ask_after) / 3;
        c->watch->expires_after(every, [this, w = std::weak_ptr<connection>(c)] {
            auto l = w.lock();
            if (!l || l->ended) return;
            auto silent = now() - l->heard;
            auto const bytes = l->over->received_bytes();
            if (std::exchange(l->bytes_watched, bytes) != bytes && silent > nanoseconds(options.ask_after) / 3)
                l->carried = now();
            if (now() - std::max(l->heard, l->carried) >= options.close_after) {
                fault(l->address, net_error::timed_out, "silent");
                return l->over->drop();
            }
            if (silent >= options.ask_after) send(*l, word::ping{l->messages_in});
            watch(l);
        });
    }

    static void note_bytes(connection& c) {
        auto const bytes = c.over->received_bytes();
        if (std::exchange(c.bytes_heard, bytes) != bytes && c.detector.heard()) c.spaces.suspected(false);
    }
    void plan_beat();
    void beat(nanoseconds took);

    awaitable<void> run(connected c) {
        refusal why;
        for (bool goes_on = true; goes_on;) {
            try {
                co_await c->over->receive(c->buffer);
            } catch (...) {
                auto [failed, text] = caught_error();
                goes_on = false;
                if (failed != net_error::closed && failed != boost::asio::error::operation_aborted)
                    fault(c->address, failed, text);
            }
            goes_on = goes_on && hear(*c, why); // outside the try, because a space's error is not a link error
        }
        if (why) {
            fault(c->address, net_error::damaged, why.text());
            send(*c, word::close{word::reason::refused, why.text()});
        }
        forget(*c);
        co_await farewell(c);
    }

    awaitable<void> farewell(connected c) {
        try {
            co_await c->over->close();
        } catch (...) { // the error does not matter, because the link is being closed
            caught_error();
            c->over->drop();
        }
    }

    /// Ends the link from our side. run() ends when the link is closed.
    void end(connected c) { // `c` is a copy, because forget() erases the pointer in `links`
        forget(*c);
        go(talks, farewell(c));
    }

    void forget(connection& c) {
        if (std::exchange(c.ended, true)) return;
        c.watch->cancel();
        links.erase(c.number);
        c.spaces.link_down();
        if (c.remote.tool) return;
        auto linked_otherwise = [&](auto& l) { return l.second->over->remote_node() == c.over->remote_node(); };
        whom.unlinked(c.number, now(), world.chance);
        last_heard = c.heard;
        if (on_peer && std::none_of(links.begin(), links.end(), linked_otherwise))
            on_peer({c.over->remote_node(), c.remote.name, c.remote.addresses}, false);
        poke();
    }

    // ---- receiving

    bool hear(connection& c, refusal& why) {
        if (c.ended) return false; // the spaces were told that the link is down, and must get no more messages
        c.heard = now();
        note_bytes(c);
        decoder in(c.buffer);
        message content;
        while (c.names.read(in, content, why)) {
            ++c.messages_in;
            bool goes_on = std::visit([&](auto& w) { return on(c, w); }, content);
            if (!goes_on || c.ended) return false;
        }
        return !why;
    }

    bool on(connection& c, in_space& w) { return c.spaces.receive(w.space, std::move(w.content)), true; }
    bool on(connection& c, word::holds& w) {
        if (c.remote.tool) return true;
        if (!w.here)
            c.spaces.remove(w.space);
        else if (!c.spaces.add(w.space))
            fault(c.address, net_error::too_many_spaces, {});
        else if (on_unopened_space && !spaces.find(w.space))
            on_unopened_space(c.spaces.rights().node, w.space);
        return true;
    }
    bool on(connection& c, word::ping& w) { return send(c, word::pong{w.token}), true; }
    bool on(connection&, word::pong&) { return true; }
    bool on(connection& c, word::close& w) {
        if (w.reason == word::reason::refused) fault(c.address, net_error::refused, w.text);
        if (w.reason == word::reason::removed && on_removed) on_removed(c.over->remote_node());
        return false;
    }
    bool on(connection& c, word::peers& w) {
        if (c.remote.tool) return true;
        bool fresh = false;
        for (auto& p : w.list) fresh |= learn(p, c.over->remote_address());
        if (fresh) poke();
        return true;
    }
    bool on(connection& c, word::tool_request& w) {
        if (!c.remote.tool && w.text == links_question) tell_links(c, w.id);
        if (!c.remote.tool && w.text == health_notice) c.health = w.id;
        if (!c.remote.tool && w.text == health_notice && on_health) on_health(c.over->remote_node(), w.id);
        if (!c.remote.tool && w.text == clock_notice) note_clock(c, w.id);
        if (!c.remote.tool || !on_tool) return true;
        // A tool waits a minute for an answer, and asks nothing on a link that was idle for so long. So this question
        // was held up, and its change could undo what the user has done since.
        if (now() - c.answered >= std::chrono::minutes(1)) {
            send(c,
                 word::tool_answer{
                     w.id,
                     write_page({true, "the question came too late, so nothing was done; run the command again"}, 0)});
            return true;
        }
        if (++c.questions > options.questions)
            return send(c, word::close{word::reason::too_many, "too many questions at a time"}), false;
        on_tool({c.number, w.id, std::move(w.text)});
        return true;
    }
    bool on(connection& c, word::tool_answer& w) { return note_links(c, w.json), true; }

    // ---- sending

    void send(connection& c, message const& content) {
        if (c.ended && !std::holds_alternative<word::close>(content)) return;
        if (c.write(content)) flush_soon(c);
    }
    void send(link_number to, std::string_view space, space_message const& content, bool gathers) {
        auto it = links.find(to);
        if (it == links.end()) return;
        auto& c = *it->second;
        prefetch_all(c);
        // Never drop these: no pull would repair the loss. A space queues only one of the first two at a time.
        bool pulled = !std::holds_alternative<word::ephemerals>(content) &&
                      !std::holds_alternative<word::closed>(content) && !std::holds_alternative<word::call>(content) &&
                      !std::holds_alternative<word::archive>(content);
        if (pulled && c.over->queued_bytes() > options.queue_bytes) return; // the peer will pull what is dropped
        if (!c.write(space, content)) return;
        auto const* const push = gathers ? std::get_if<word::push>(&content) : nullptr;
        if (!push || !gather(c, space, push->series)) flush_soon(c);
    }
    bool gather(connection& c, std::string_view space, series const& pushed);
    void flush_gathered();
    void flush_soon(connection& c) {
        if (!c.congested && c.over->queued_bytes() > options.congested_bytes) congest(c, true);
        if (c.flushing) return;
        c.flushing = true;
        unflushed.push_back(c.number);
        if (unflushed.size() > 1) return;
        boost::asio::post(executor, [weak = weak_from_this()] {
            if (auto self = weak.lock(); self && !self->stopping) self->flush_all();
        });
    }
    void flush_all() {
        for (auto number : std::exchange(unflushed, {})) {
            auto it = links.find(number);
            if (it == links.end()) continue; // the link is ending: farewell() writes the queued bytes
            it->second->over->try_flush() ? flushed(*it->second) : go(talks, flush(it->second));
        }
    }
    /// Calls idle() of the space when the link is idle. The call is posted, because the space may be running now.
    void when_idle(link_number to, std::string const& name) {
        auto it = links.find(to);
        if (it == links.end() || !spaces.contains(name)) return;
        it->second->spaces.wait_for_idle(name);
        let_one_go_on(*it->second);
    }
    void let_one_go_on(connection& c) {
        if (c.flushing || !c.spaces.one_may_go_on()) return;
        auto went_on = [weak = weak_from_this(), to = c.number] {
            auto self = weak.lock();
            auto it = self ? self->links.find(to) : decltype(self->links.find(to))();
            if (self && it != self->links.end()) it->second->spaces.went_on(), self->let_one_go_on(*it->second);
        };
        c.spaces.let_one_go_on([e = executor, went_on] { boost::asio::post(e, went_on); });
    }
    awaitable<void> flush(connected c) {
        try {
            co_await c->over->flush();
        } catch (...) {
            caught_error();
            c->over->drop(); // this makes receive() in run() fail too
        }
        flushed(*c);
    }
    void flushed(connection& c) {
        c.flushing = false;
        if (c.congested && c.over->queued_bytes() <= options.congested_bytes / 4) congest(c, false);
        let_one_go_on(c);
    }
    void congest(connection& c, bool is) {
        c.congested = is;
        c.spaces.congested(is);
    }
};

} // namespace dunlin
