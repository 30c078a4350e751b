#include "call_router.hpp"
#include "../../net/explain.hpp"
#include "../call/awaited.hpp"
#include "../call/while_alive.hpp"
#include "../locked_loop.hpp"
#include "call_outcome.hpp"
#include <boost/asio/bind_cancellation_slot.hpp>
#include <boost/asio/co_spawn.hpp>

namespace dunlin::sharding {

namespace {
bool is_of_dunlin(call_message const& call) { return call.function.starts_with("dunlin"); }

/// A program's function returns one value. Those of dunlin return whole objects.
std::size_t result_max_of(call_message const& call) {
    constexpr std::size_t kind_and_length = 5;
    return is_of_dunlin(call) ? call_message::result_max : value_bytes_max + kind_and_length;
}

std::string result_is_too_large(call_ticket const& ticket) {
    return ticket.result_max() == call_message::result_max ? "its result has more than 1 GiB"
                                                           : "its result has more than 1 MiB";
}

call_message outcome_of(call_ticket const& ticket, std::exception_ptr const& thrown, std::string result) {
    if (ticket.is_dropped()) return {call_message::not_here, 0, "the call has waited too long at a holder"};
    if (thrown) return failure_of(thrown);
    if (result.size() <= ticket.result_max()) return {call_message::done, 0, std::move(result)};
    return {.kind = call_message::failed,
            .payload = "it has ended, but " + result_is_too_large(ticket),
            .error = node_errc::call_failed};
}

std::uint64_t last_own_entry(space const& shard) { return shard.body()->known()[shard.body()->self()].number; }

/// Other calls may have made these changes.
bool has_changes_after(space const& shard, std::uint64_t entry) {
    shard.body()->turns().try_seal();
    return last_own_entry(shard) != entry;
}

struct queued_call {
    ticket_code code;
    space shard;
    std::string arguments;
    std::shared_ptr<call_ticket> ticket;
    std::shared_ptr<stop_signal> signal;
};

/// Runs on the executor of the shard. `report` gets the outcome, and whether the shard has changed before a failure.
template <class Report> void spawn_call(queued_call c, Report report) {
    auto const executor = c.shard.executor();
    auto const slot = c.signal->slot();
    auto ended = [signal = c.signal, ticket = c.ticket, shard = c.shard, before = last_own_entry(c.shard),
                  report = std::move(report)](std::exception_ptr const& thrown, std::string result) {
        auto outcome = outcome_of(*ticket, thrown, std::move(result));
        bool const has_changed = invites_repeat(outcome.error) && has_changes_after(shard, before);
        report(std::move(outcome), has_changed);
    };
    auto work = [c = std::move(c)]() mutable {
        // A node that has ended has let the ticket expire, and its clock may be gone.
        auto const now = c.ticket->has_expired() ? std::chrono::nanoseconds::max() : c.shard.body()->context().now();
        if (!c.ticket->may_begin(now)) throw boost::system::system_error(node_errc::timed_out);
        return c.code(c.shard, std::move(c.arguments), c.ticket);
    };
    boost::asio::co_spawn(locked_loop::for_program(executor), std::move(work),
                          boost::asio::bind_cancellation_slot(slot, std::move(ended)));
}

awaitable<std::string> run_stream(stream_code code, space here, std::string arguments, sink send) {
    auto work = code(std::move(here), std::move(arguments), std::move(send));
    co_await std::move(work);
    throw boost::system::system_error(node_errc::closed);
}
} // namespace

call_router::call_router(node_parts node, host h)
    : node_(node), host_(std::move(h)), next_beat_(node.context.make_timer()) {}

std::chrono::nanoseconds call_router::now() const { return node_.context.now(); }

// ---- links

void call_router::peer_up(peer p, node_id const& n) {
    notice_pause();
    links_[p] = {n};
    peers_[n] = p;
    probe(p);
    beat();
    send(p, {call_message::hello});
}

void call_router::peer_down(peer p) {
    auto const was = links_.find(p);
    if (was == links_.end()) return;
    give_up_on(p, "the link to the holder has ended");
    for (auto& [name, c] : running_)
        if (name.first == p && !c.keeper) interrupt(c);
    drop_queued(p);
    std::erase_if(peers_, [&](auto const& one) { return one.second == p; });
    links_.erase(was);
    for (auto const& [other, l] : links_) peers_.emplace(l.node, other);
    host_.reports_have_changed();
}

void call_router::peer_suspected(peer p, bool is) {
    if (!links_.contains(p)) return;
    links_[p].is_suspected = is;
    if (is) give_up_on(p, "the holder does not answer");
    if (!is) {
        links_[p].age.doubt(now());
        probe(p);
    }
    drop_queued(p);
    host_.reports_have_changed();
}

/// Probes are repeated because clocks drift.
void call_router::beat() {
    constexpr std::chrono::milliseconds beat_every{250}, probe_every{10'000};
    if (is_stopped_ || links_.empty()) return;
    if (node_.context.state.is(node_health::removed)) { // it hears nothing more, not even that a link has ended
        for (auto const& [p, l] : links_) give_up_on(p, "this node was removed");
        return;
    }
    notice_pause();
    for (auto const& [p, l] : links_)
        if (l.answers && awake_at_ - l.probe_sent >= probe_every) probe(p);
    next_beat_->expires_after(beat_every, [this] { beat(); });
}

/// Peers suspect this node only after a longer pause. The steady clock stands still while the machine sleeps.
void call_router::notice_pause() {
    constexpr std::chrono::seconds long_pause{1};
    auto const steady = now();
    auto const wall = node_.context.seams.clock.wall_now();
    bool const was_paused = steady - awake_at_ >= long_pause || wall - awake_at_wall_ >= long_pause;
    awake_at_ = steady;
    awake_at_wall_ = wall;
    if (!was_paused || links_.empty()) return; // without links, there were no beats
    host_.was_paused();
    for (auto& [p, l] : links_) {
        l.age.doubt(steady);
        probe(p);
        drop_queued(p);
    }
}

/// The peer may have given its calls up. Functions that have begun go on.
void call_router::drop_queued(peer p) {
    for (auto it = running_.lower_bound({p, 0}); it != running_.end() && it->first.first == p; ++it)
        it->second.ticket->expire();
}

/// The id is the time, which comes back with the answer.
void call_router::probe(peer p) {
    auto const at = links_.at(p).probe_sent = now();
    send(p, {call_message::probe, std::uint64_t(at.count())});
}

void call_router::take_probe(peer from, call_message const& m) {
    auto& l = links_.at(from);
    if (m.kind == call_message::probe_back)
        return l.age.probe_was_answered(std::chrono::nanoseconds(m.id & INT64_MAX), now());
    l.probe_answered = now();
    send(from, {call_message::probe_back, m.id});
}

peer_reports call_router::reports_about(std::string const& sharded) const {
    peer_reports all;
    for (auto const& [n, p] : peers_) {
        auto const& l = links_.at(p);
        auto const told = l.reports.find(sharded);
        if (l.answers && !l.is_suspected && told != l.reports.end() && told->second->usual != fitness::absent)
            all.emplace(n, told->second);
    }
    return all;
}

void call_router::tell(std::string const& sharded, fitness_report report) {
    auto& told = told_[sharded];
    if (told == report) return;
    told = std::move(report);
    call_message const m{call_message::report, 0, told.bytes(), sharded};
    for (auto const& [p, l] : links_)
        if (l.answers) send(p, m);
}

void call_router::send(peer to, call_message m) {
    if (to != here) return host_.send(to, m.bytes());
    boost::asio::post(node_.context.executor, while_alive(weak_from_this(), [this, m = std::move(m)]() mutable {
                          if (!is_stopped_) take(here, std::move(m));
                      }));
}

void call_router::receive(peer from, bytes_view bytes) {
    auto m = call_message::read(bytes);
    if (m && links_.contains(from)) take(from, std::move(*m));
}

void call_router::take(peer from, call_message m) {
    switch (m.kind) {
    case call_message::hello:
    case call_message::hello_back:
        return take_hello(from, m);
    case call_message::probe:
    case call_message::probe_back:
        return take_probe(from, m);
    case call_message::report:
        return take_report(from, m);
    case call_message::call:
        return run(from, std::move(m));
    case call_message::cancel:
    case call_message::more:
        return take_wish(from, m);
    case call_message::piece_taken:
        links_.at(from).results.piece_was_taken();
        return send_pieces(from);
    default:
        return take_answer(from, std::move(m));
    }
}

void call_router::take_hello(peer from, call_message const& m) {
    if (m.kind == call_message::hello) {
        probe(from); // the peer may not have listened for the first one
        send(from, {call_message::hello_back});
    }
    links_.at(from).answers = true;
    for (auto const& [name, report] : told_) send(from, {call_message::report, 0, report.bytes(), name});
    host_.reports_have_changed();
}

void call_router::take_report(peer from, call_message const& m) {
    constexpr std::size_t names_max = 4096;
    auto report = fitness_report::read(m.payload);
    auto& all = links_.at(from).reports;
    if (!report || (all.size() == names_max && !all.contains(m.sharded))) return;
    all[m.sharded] = std::make_shared<fitness_report const>(std::move(*report));
    host_.reports_have_changed();
}

void call_router::take_wish(peer from, call_message const& m) {
    if (m.kind == call_message::cancel && from != here) links_.at(from).results.remove(m.id);
    auto const it = running_.find({from, m.id});
    if (it == running_.end()) return;
    if (m.kind == call_message::cancel) return interrupt(it->second);
    if (auto resume = std::exchange(it->second.resume, nullptr))
        boost::asio::post(it->second.executor, [resume = std::move(resume)] { resume({}); });
}

void call_router::take_answer(peer from, call_message m) {
    bool const is_piece = m.kind == call_message::piece;
    auto const it = calls_.find(m.id);
    bool const is_awaited = it != calls_.end() && it->second.at == from;
    if (!is_awaited && (is_piece || m.kind == call_message::part)) send(from, {call_message::cancel, m.id});
    if (is_piece) send(from, {call_message::piece_taken, m.id});
    if (!is_awaited) return;
    auto& pieces = it->second.pieces;
    if (is_piece) {
        pieces += m.payload;
        if (pieces.size() > call_message::result_max)
            finish(m.id, node_errc::call_failed, "its result has more than 1 GiB");
        return;
    }
    if (!pieces.empty() && !m.error) m.payload = std::exchange(pieces, {}) + m.payload;
    if (m.kind == call_message::part) {
        auto& c = it->second;
        if (from != here) links_.at(from).bytes -= std::exchange(c.request.payload, {}).size();
        c.is_stream = true;
        c.next->cancel();
        return handler(c.done)({}, std::move(m.payload));
    }
    if (m.kind == call_message::busy) return finish(m.id, node_errc::shard_busy, {});
    if (m.kind != call_message::not_here) return finish(m.id, m.error, std::move(m.payload));
    take_back(it->second);
    it->second.refused.insert(from);
    it->second.reason = std::move(m.payload);
    route(m.id);
}

// ---- the calls of this node

std::uint64_t call_router::begin(call_message request, handler done) {
    constexpr std::size_t calls_max = 100'000;
    constexpr std::chrono::milliseconds choosy_max{2000};
    if (is_stopped_ || calls_.size() >= calls_max)
        return done(is_stopped_ ? node_errc::stopped : node_errc::shard_busy, {}), 0;
    auto const id = request.id = ++last_id_;
    notice_pause();
    std::chrono::milliseconds const span(request.deadline_ms);
    auto const choosy_until = awake_at_ + std::min(span / 2, choosy_max);
    calls_.emplace(
        id, open_call{std::move(request), std::move(done), awake_at_ + span, choosy_until, node_.context.make_timer()});
    route(id);
    return id;
}

void call_router::route(std::uint64_t id) {
    constexpr std::size_t bytes_max = 2 << 20;
    constexpr std::chrono::milliseconds pause{50};
    waiting_.erase(id);
    auto& c = calls_.at(id);
    auto const& keeper = *host_.keeper(c.request.sharded);
    if (keeper.refusal()) return finish(id, keeper.refusal(), {});
    if (node_.context.state.is(node_health::removed)) return finish(id, node_errc::removed, {});
    if (now() >= c.deadline && !node_.members.is_founded())
        c.reason = node_.members.links()->roster.founding().obstacle();
    if (now() >= c.deadline)
        return finish(id, node_errc::no_holder,
                      space_of_shard(c.request.sharded, c.request.shard) + (c.reason.empty() ? "" : ": " + c.reason));
    if (!node_.members.links() && !c.refused.contains(here)) return hand_over(c, here);
    auto const holders = keeper.answering(c.request.shard);
    for (auto const& [n, is] : holders) {
        if (is != holders.front().is && now() < c.choosy_until) break;
        auto const p = peers_.find(n);
        if (n != c.request.only_at.value_or(n) || (n != node_.file.id() && p == peers_.end())) continue;
        auto const to = n == node_.file.id() ? here : p->second;
        if (c.refused.contains(to)) continue;
        c.request.accepted = is;
        return to != here && links_.at(to).bytes > bytes_max ? finish(id, node_errc::shard_busy, {}) : hand_over(c, to);
    }
    if (c.request.only_at) return finish(id, node_errc::no_holder, {});
    c.refused.clear();
    waiting_.insert(id);
    c.next->expires_after(std::min<std::chrono::nanoseconds>(pause, c.deadline - now()), [this, id] { route(id); });
}

void call_router::hand_over(open_call& c, peer to) {
    c.at = to;
    auto const sent = now();
    auto const left = std::max(c.deadline - sent, std::chrono::nanoseconds(0));
    if (to != here) {
        auto& l = links_.at(to);
        l.bytes += c.request.payload.size();
        c.request.since_probe = std::chrono::floor<std::chrono::microseconds>(sent - l.probe_answered);
    }
    c.request.deadline_ms = std::uint32_t(std::chrono::ceil<std::chrono::milliseconds>(left).count());
    c.next->expires_after(left, [this, id = c.request.id] { time_is_up(id); });
    send(to, c.request);
}

void call_router::take_back(open_call& c) {
    if (auto const at = std::exchange(c.at, std::nullopt); at && at != here)
        links_.at(*at).bytes -= c.request.payload.size();
}

void call_router::time_is_up(std::uint64_t id) { finish(id, node_errc::unknown_outcome, "the deadline has passed"); }

void call_router::finish(std::uint64_t id, boost::system::error_code ec, std::string bytes) {
    auto c = std::move(calls_.extract(id).mapped());
    waiting_.erase(id);
    take_back(c);
    c.done(ec, std::move(bytes));
}

void call_router::want_more(std::uint64_t id) {
    if (auto const it = calls_.find(id); it != calls_.end() && it->second.at)
        send(*it->second.at, {call_message::more, id});
}

void call_router::cancel(std::uint64_t id) {
    auto const it = calls_.find(id);
    if (it == calls_.end()) return;
    if (it->second.at) send(*it->second.at, {call_message::cancel, id});
    it->second.done = [](auto, auto const&) {};
    finish(id, {}, {});
}

void call_router::give_up_on(peer p, char const* why) {
    std::vector<std::uint64_t> lost;
    for (auto const& [id, c] : calls_)
        if (c.at == p) lost.push_back(id);
    for (auto const id : lost) {
        if (calls_.at(id).is_stream) send(p, {call_message::cancel, id});
        finish(id, node_errc::unknown_outcome, why);
    }
}

void call_router::retry_waiting() {
    for (auto const id : std::exchange(waiting_, {})) route(id);
}

void call_router::fail_waiting(boost::system::error_code why) {
    for (auto const id : std::exchange(waiting_, {})) finish(id, why, {});
}

bool call_router::is_idle() const {
    if (std::ranges::any_of(links_, [](auto const& l) { return !l.second.results.empty(); })) return false;
    return running_.size() == streams_ && std::ranges::all_of(calls_, [](auto const& c) { return c.second.is_stream; });
}

void call_router::stop() {
    is_stopped_ = true;
    next_beat_->cancel();
    fail_waiting(node_errc::stopped);
    while (!calls_.empty()) finish(calls_.begin()->first, node_errc::unknown_outcome, "this node has stopped");
    streams_ = 0;
    for (auto& [name, c] : std::exchange(running_, {})) interrupt(c);
}

// ---- the calls that run here

/// Null if neither the program nor dunlin offers it.
ticket_code call_router::code_for(shard_keeper const& keeper, std::string const& function, call_name name,
                                  any_io_executor const& executor) {
    auto const find_in = [&](offers const& all) -> ticket_code {
        if (auto const it = all.functions.find(function); it != all.functions.end()) return it->second.code;
        auto const it = all.streams.find(function);
        if (it == all.streams.end()) return nullptr;
        return [code = it->second, to = sink_for(name, executor)](space in, std::string arguments, auto const&) {
            return run_stream(code, std::move(in), std::move(arguments), to);
        };
    };
    auto code = find_in(keeper.offered);
    for (auto const& weak : host_.common_offers)
        if (auto const all = code ? nullptr : weak.lock()) code = find_in(*all);
    return code;
}

/// The bounds of the caller's deadline on the clock of this node. Nothing if the call must not begin.
std::optional<call_age::bounds> call_router::deadline_of(peer from, call_message const& m) {
    constexpr std::chrono::milliseconds probe_pause{25};
    if (from == here) {
        auto const it = calls_.find(m.id);
        if (it == calls_.end()) return std::nullopt;
        return call_age::bounds{it->second.deadline, it->second.deadline};
    }
    auto const& l = links_.at(from);
    std::chrono::milliseconds const span(m.deadline_ms);
    if (auto const sent = l.age.sent(m.since_probe, awake_at_); sent && awake_at_ < sent->earliest + span)
        return call_age::bounds{sent->earliest + span, sent->latest + span};
    if (awake_at_ - l.probe_sent >= probe_pause) probe(from); // a slow probe makes calls look old
    return std::nullopt;
}

void call_router::run(peer from, call_message m) {
    constexpr std::size_t calls_max = 10'000, streams_max = 100'000;
    auto const refuse = [&](std::string why) { send(from, {call_message::not_here, m.id, std::move(why)}); };
    call_name const name{from, m.id};
    auto* const keeper = is_stopped_ ? nullptr : host_.keeper(m.sharded);
    if (!keeper || running_.contains(name)) return refuse({});
    notice_pause();
    auto const deadline = deadline_of(from, m);
    if (!deadline) return refuse("the call has reached a holder too late");
    auto const executor = keeper->executor_of(m.shard);
    auto code = code_for(*keeper, m.function, name, executor);
    if (!code) return refuse("the program of a holder has no function '" + printable(m.function) + "'");
    if (running_.size() - streams_ >= calls_max || streams_ >= streams_max)
        return send(from, {call_message::busy, m.id});
    auto const shard = keeper->begin_call(m.shard, m.accepted);
    if (!shard) {
        // The caller must learn at once that this copy has got worse.
        auto const told = told_.find(m.sharded);
        auto const own = m.shard < keeper->options().shards() ? keeper->own_fitness(m.shard) : fitness::absent;
        if (own != fitness::absent && told != told_.end() && told->second.of(m.shard) != own)
            tell(m.sharded, keeper->report());
        return refuse({});
    }

    auto const signal = std::make_shared<stop_signal>(shard->executor());
    auto const ticket = std::make_shared<call_ticket>(deadline->earliest, result_max_of(m));
    auto& c = running_[name] = {signal, shard->executor(), node_.context.make_timer(), keeper, m.shard, ticket};
    c.deadline->expires_after(std::max(deadline->latest - now(), std::chrono::nanoseconds(0)), [&c] { interrupt(c); });
    // The functions of dunlin itself report their changes in their results.
    auto report = [name, weak = weak_from_this(), to = node_.context.executor, calls = last_id_,
                   is_own = is_of_dunlin(m)](call_message outcome, bool has_changed) {
        boost::asio::dispatch(to, [=, outcome = std::move(outcome)]() mutable {
            auto const self = weak.lock();
            if (!self) return;
            bool const may_have_effect = !is_own && (has_changed || self->last_id_ != calls);
            if (may_have_effect && invites_repeat(outcome.error)) wrap_error(outcome);
            self->end(name, std::move(outcome));
        });
    };
    // The message came inside of an event of the roster's space, where no object may be changed.
    boost::asio::post(c.executor,
                      [call = queued_call{std::move(code), *shard, std::move(m.payload), ticket, signal},
                       report = std::move(report)]() mutable { spawn_call(std::move(call), std::move(report)); });
}

void call_router::end(call_name name, call_message outcome) {
    auto const was = running_.extract(name);
    if (!was) return;
    was.mapped().keeper ? was.mapped().keeper->end_call(was.mapped().shard) : void(--streams_);
    outcome.id = name.second;
    if (outcome.error && was.mapped().is_cancelled) outcome.error = node_errc::unknown_outcome;
    if (outcome.error == node_errc::stopped && name.first != here && was.mapped().keeper) // the caller has not stopped
        outcome = {.kind = call_message::failed,
                   .id = name.second,
                   .payload = "the holder has stopped during the call",
                   .error = node_errc::unknown_outcome};
    name.first == here ? take(here, std::move(outcome)) : send_result(name.first, std::move(outcome));
}

void call_router::send_result(peer to, call_message m) {
    auto const l = links_.find(to);
    if (l == links_.end()) return to == here ? send(to, std::move(m)) : void();
    auto const id = m.id;
    if (l->second.results.add(std::move(m))) return send_pieces(to);
    send(to, {.kind = call_message::failed,
              .id = id,
              .payload = "1 GiB of results wait for this node, so this one was dropped",
              .error = node_errc::unknown_outcome});
    take_wish(to, {call_message::cancel, id}); // it may be a stream
}

void call_router::send_pieces(peer to) {
    while (auto m = links_.at(to).results.next()) send(to, std::move(*m));
}

/// The waiting coroutine is always resumed, so that it ends on its own executor.
sink call_router::sink_for(call_name name, any_io_executor const& executor) {
    return [weak = weak_from_this(), name, executor, to = node_.context.executor](std::string bytes) {
        return awaited([=, bytes = std::move(bytes)](resumer resume) mutable {
            boost::asio::post(to, [=, bytes = std::move(bytes), resume = std::move(resume)]() mutable {
                auto const self = weak.lock();
                if (self && self->running_.contains(name))
                    return self->send_part(name, std::move(bytes), std::move(resume));
                boost::asio::post(executor, [resume = std::move(resume)] { resume(node_errc::stopped); });
            });
        });
    };
}

void call_router::send_part(call_name name, std::string bytes, resumer resume) {
    auto& c = running_.at(name);
    if (bytes.size() > c.ticket->result_max()) {
        auto const why = reworded(node_errc::bad_call, result_is_too_large(*c.ticket));
        return boost::asio::post(c.executor, [resume = std::move(resume), why] { resume(why); });
    }
    c.resume = std::move(resume);
    if (auto* const keeper = std::exchange(c.keeper, nullptr)) {
        ++streams_;
        c.deadline->cancel();
        keeper->end_call(c.shard);
    }
    if (name.first != here && !links_.contains(name.first)) return interrupt(c);
    send_result(name.first, {call_message::part, name.second, std::move(bytes)});
}

void call_router::interrupt(running_call& c) {
    c.ticket->expire();
    c.is_cancelled = true;
    boost::asio::post(c.executor, [signal = c.signal, resume = std::exchange(c.resume, nullptr)] {
        signal->emit(boost::asio::cancellation_type::terminal);
        if (resume) resume(boost::asio::error::operation_aborted);
    });
}

} // namespace dunlin::sharding
