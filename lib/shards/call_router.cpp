#include "call_router.hpp"
#include "../../net/explain.hpp"
#include "../call/any_waiter.hpp"
#include "../call/while_alive.hpp"
#include "../node/node_body.hpp"
#include <boost/asio/bind_cancellation_slot.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/use_awaitable.hpp>

namespace dunlin::sharding {

namespace {
/// The errors that describe the way of a call must not come from its function, or the caller would misread them.
call_message failure_of(std::exception_ptr const& thrown) {
    constexpr std::size_t text_max = 1000;
    call_message m{call_message::failed};
    m.error = node_errc::call_failed;
    try {
        std::rethrow_exception(thrown);
    } catch (boost::system::system_error const& e) {
        auto const plain = call_message::read(call_message{.kind = m.kind, .error = e.code()}.bytes())->error;
        if (plain != node_errc::no_holder) m.error = plain;
        m.payload = subject_of(e);
        if (e.code().message() != m.error.message()) m.payload += (m.payload.empty() ? "" : ": ") + e.code().message();
    } catch (std::exception const& e) { m.payload = e.what(); } catch (...) {
        m.payload = "no std::exception";
    }
    m.payload.resize(std::min(m.payload.size(), text_max));
    return m;
}

call_message outcome_of(std::exception_ptr const& thrown, std::string result) {
    if (thrown) return failure_of(thrown);
    if (result.size() <= call_message::payload_max) return {call_message::done, 0, std::move(result)};
    return {.kind = call_message::failed,
            .payload = "it has ended, but its result has more than 1 MiB",
            .error = node_errc::call_failed};
}

awaitable<std::string> run_stream(stream_code code, space here, std::string arguments, sink send) {
    auto work = code(std::move(here), std::move(arguments), std::move(send));
    co_await std::move(work);
    throw boost::system::system_error(node_errc::closed);
}
} // namespace

std::chrono::nanoseconds call_router::now() const { return node_.seams().clock.steady_now(); }

// ---- links

void call_router::peer_up(peer p, node_id const& n) {
    links_[p] = {n};
    peers_[n] = p;
    send(p, {call_message::hello});
}

void call_router::peer_down(peer p) {
    auto const was = links_.find(p);
    if (was == links_.end()) return;
    give_up_on(p, "the link to the holder has ended");
    for (auto& [name, c] : running_)
        if (name.first == p && !c.keeper) interrupt(c);
    std::erase_if(peers_, [&](auto const& one) { return one.second == p; });
    links_.erase(was);
    for (auto const& [other, l] : links_) peers_.emplace(l.node, other);
    host_.reach_has_changed();
}

void call_router::peer_suspected(peer p, bool is) {
    if (!links_.contains(p)) return;
    links_[p].is_suspected = is;
    if (is) give_up_on(p, "the holder does not answer");
    host_.reach_has_changed();
}

std::set<node_id> call_router::reached() const {
    std::set<node_id> all{node_.id()};
    for (auto const& [p, l] : links_)
        if (l.answers && !l.is_suspected) all.insert(l.node);
    return all;
}

void call_router::send(peer to, call_message m) {
    if (to != here) return host_.send(to, m.bytes());
    boost::asio::post(node_.executor(), while_alive(weak_from_this(), [this, m = std::move(m)]() mutable {
                          if (!is_stopped_) take(here, std::move(m));
                      }));
}

void call_router::receive(peer from, bytes_view bytes) {
    auto m = call_message::read(bytes);
    if (m && links_.contains(from)) take(from, std::move(*m));
}

void call_router::take(peer from, call_message m) {
    if (m.kind == call_message::call) return run(from, std::move(m));
    if (m.kind <= call_message::hello_back) {
        links_.at(from).answers = true;
        if (m.kind == call_message::hello) send(from, {call_message::hello_back});
        return host_.reach_has_changed();
    }
    if (m.kind == call_message::cancel || m.kind == call_message::more) {
        auto const it = running_.find({from, m.id});
        if (it == running_.end()) return;
        if (m.kind == call_message::cancel) return interrupt(it->second);
        if (auto resume = std::exchange(it->second.resume, nullptr))
            boost::asio::post(it->second.executor, [resume = std::move(resume)] { resume({}); });
        return;
    }
    auto const it = calls_.find(m.id);
    if (it == calls_.end() || it->second.at != from)
        return m.kind == call_message::part ? send(from, {call_message::cancel, m.id}) : void();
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
    if (is_stopped_ || calls_.size() >= calls_max)
        return done(is_stopped_ ? node_errc::stopped : node_errc::shard_busy, {}), 0;
    auto const id = request.id = ++last_id_;
    auto const deadline = now() + std::chrono::milliseconds(request.deadline_ms);
    calls_.emplace(
        id, open_call{std::move(request), std::move(done), deadline, node_.seams().clock.make_timer(node_.executor())});
    route(id);
    return id;
}

/// This node comes first if it is a holder, so that a caller reads its own writes.
void call_router::route(std::uint64_t id) {
    constexpr std::size_t bytes_max = 2 << 20;
    constexpr std::chrono::milliseconds pause{50};
    waiting_.erase(id);
    auto& c = calls_.at(id);
    auto const& keeper = *host_.keeper(c.request.sharded);
    if (keeper.refusal()) return finish(id, keeper.refusal(), {});
    if (now() >= c.deadline)
        return finish(id, node_errc::no_holder,
                      space_of_shard(c.request.sharded, c.request.shard) + (c.reason.empty() ? "" : ": " + c.reason));
    auto const& holders = keeper.holders(c.request.shard);
    if (!c.refused.contains(here) && (!node_.links() || std::ranges::count(holders, node_.id())))
        return hand_over(c, here);
    for (auto const& n : holders) {
        auto const p = peers_.find(n);
        if (p == peers_.end() || c.refused.contains(p->second)) continue;
        auto const& l = links_.at(p->second);
        if (!l.answers || l.is_suspected) continue;
        return l.bytes > bytes_max ? finish(id, node_errc::shard_busy, {}) : hand_over(c, p->second);
    }
    c.refused.clear();
    waiting_.insert(id);
    c.next->expires_after(std::min<std::chrono::nanoseconds>(pause, c.deadline - now()), [this, id] { route(id); });
}

void call_router::hand_over(open_call& c, peer to) {
    c.at = to;
    if (to != here) links_.at(to).bytes += c.request.payload.size();
    c.request.deadline_ms = std::uint32_t(std::chrono::ceil<std::chrono::milliseconds>(c.deadline - now()).count());
    c.next->expires_after(c.deadline - now(), [this, id = c.request.id] { time_is_up(id); });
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
    return running_.size() == streams_ && std::ranges::all_of(calls_, [](auto const& c) { return c.second.is_stream; });
}

void call_router::stop() {
    is_stopped_ = true;
    fail_waiting(node_errc::stopped);
    while (!calls_.empty()) finish(calls_.begin()->first, node_errc::unknown_outcome, "this node has stopped");
    streams_ = 0;
    for (auto& [name, c] : std::exchange(running_, {})) interrupt(c);
}

// ---- the calls that run here

/// Null if neither the program nor dunlin offers it.
shard_code call_router::code_for(shard_keeper const& keeper, std::string const& function, call_name name,
                                 any_io_executor const& executor) {
    auto const find_in = [&](offers const& all) -> shard_code {
        if (auto const it = all.functions.find(function); it != all.functions.end()) return it->second;
        auto const it = all.streams.find(function);
        if (it == all.streams.end()) return nullptr;
        return [code = it->second, to = sink_for(name, executor)](space in, std::string arguments) {
            return run_stream(code, std::move(in), std::move(arguments), to);
        };
    };
    auto code = find_in(keeper.offered);
    for (auto const& weak : node_.shard_offers)
        if (auto const all = code ? nullptr : weak.lock()) code = find_in(*all);
    return code;
}

void call_router::run(peer from, call_message m) {
    constexpr std::size_t calls_max = 10'000, streams_max = 100'000;
    auto const refuse = [&](std::string why) { send(from, {call_message::not_here, m.id, std::move(why)}); };
    call_name const name{from, m.id};
    auto* const keeper = is_stopped_ ? nullptr : host_.keeper(m.sharded);
    if (!keeper || running_.contains(name)) return refuse({});
    auto const executor = keeper->executor_of(m.shard);
    auto code = code_for(*keeper, m.function, name, executor);
    if (!code) return refuse("a holder has no function '" + printable(m.function) + "'");
    if (running_.size() - streams_ >= calls_max || streams_ >= streams_max)
        return send(from, {call_message::busy, m.id});
    auto const shard = keeper->begin_call(m.shard);
    if (!shard) return refuse({});

    auto const signal = std::make_shared<stop_signal>(shard->executor());
    auto& c =
        running_[name] = {signal, shard->executor(), node_.seams().clock.make_timer(node_.executor()), keeper, m.shard};
    c.deadline->expires_after(std::chrono::milliseconds(m.deadline_ms), [&c] { interrupt(c); });
    auto ended = [signal, name, weak = weak_from_this(), to = node_.executor()](std::exception_ptr const& thrown,
                                                                                std::string result) {
        boost::asio::dispatch(to, [weak, name, outcome = outcome_of(thrown, std::move(result))]() mutable {
            if (auto const self = weak.lock()) self->end(name, std::move(outcome));
        });
    };
    // The message came inside of an event of the roster's space, where no object may be changed.
    auto work = [code = std::move(code), in = *shard, arguments = std::move(m.payload)]() mutable {
        return code(in, std::move(arguments));
    };
    boost::asio::post(c.executor,
                      [on = c.executor, signal, work = std::move(work), ended = std::move(ended)]() mutable {
                          boost::asio::co_spawn(on, std::move(work),
                                                boost::asio::bind_cancellation_slot(signal->slot(), std::move(ended)));
                      });
}

void call_router::end(call_name name, call_message outcome) {
    auto const was = running_.extract(name);
    if (!was) return;
    was.mapped().keeper ? was.mapped().keeper->end_call(was.mapped().shard) : void(--streams_);
    outcome.id = name.second;
    name.first == here ? take(here, std::move(outcome)) : send(name.first, std::move(outcome));
}

/// The waiting coroutine is always resumed, so that it ends on its own executor.
sink call_router::sink_for(call_name name, any_io_executor const& executor) {
    return [weak = weak_from_this(), name, executor, to = node_.executor()](std::string bytes) {
        if (bytes.size() > call_message::payload_max) throw_bad_call("a result has more than 1 MiB");
        call_start<nothing> begin = [=, bytes = std::move(bytes)](auto who) mutable {
            auto const h = std::make_shared<any_handler_of<nothing>::type>(handler_of(std::move(who)));
            resumer resume = [h](boost::system::error_code ec) { std::move (*h)(ec); };
            boost::asio::post(to, [=, bytes = std::move(bytes), resume = std::move(resume)]() mutable {
                auto const self = weak.lock();
                if (self && self->running_.contains(name))
                    return self->send_part(name, std::move(bytes), std::move(resume));
                boost::asio::post(executor, [resume = std::move(resume)] { resume(node_errc::stopped); });
            });
        };
        return wait_for<void(boost::system::error_code)>(boost::asio::use_awaitable, std::move(begin));
    };
}

void call_router::send_part(call_name name, std::string bytes, resumer resume) {
    auto& c = running_.at(name);
    c.resume = std::move(resume);
    if (auto* const keeper = std::exchange(c.keeper, nullptr)) {
        ++streams_;
        c.deadline->cancel();
        keeper->end_call(c.shard);
    }
    if (name.first != here && !links_.contains(name.first)) return interrupt(c);
    send(name.first, {call_message::part, name.second, std::move(bytes)});
}

void call_router::interrupt(running_call& c) {
    boost::asio::post(c.executor, [signal = c.signal, resume = std::exchange(c.resume, nullptr)] {
        signal->emit(boost::asio::cancellation_type::terminal);
        if (resume) resume(boost::asio::error::operation_aborted);
    });
}

} // namespace dunlin::sharding
