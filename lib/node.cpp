#include "node.hpp"
#include "../net/explain.hpp"
#include "../net/system.hpp"
#include "backup/node_backup.hpp"
#include "call/any_waiter.hpp"
#include "call/refusal.hpp"
#include "leave/leave.hpp"
#include "node/membership/space_keeper.hpp"
#include "node/node_status.hpp"
#include "node/withheld_rights.hpp"
#include "purge/node_purge.hpp"
#include <boost/asio/post.hpp>

namespace dunlin {

namespace {
std::shared_ptr<node_body> make_body(any_io_executor executor, options const& o, std::optional<surroundings> outside) {
    auto body = std::make_shared<node_body>(std::move(executor), o, std::move(outside));
    body->context.body = body;
    return body;
}

/// A call that starts the node, waits for the cluster as open() does, and then runs the procedure make(node).
template <class Value, class Make>
call_start<Value> procedure_call(space const& main, std::weak_ptr<node_body> weak, Make make) {
    return [main, weak, make](auto who) {
        auto const h = shared_handler_of(std::move(who), main.executor());
        main.when_synced([weak, make, h, to = main.executor()](boost::system::error_code failed) {
            auto const body = weak.lock();
            if (!failed && (!body || body->context.state.has_ended())) failed = node_errc::stopped;
            if (failed) return refuse_call(to, std::move(*h), failed);
            body->context.tasks.spawn(make(*body), std::move(*h));
        });
    };
}

awaitable<std::vector<std::string>> purge_in_time(node_body& node, std::chrono::nanoseconds deadline) {
    auto const report = co_await node.purge.run(true, deadline);
    if (report.is_cancelled)
        throw boost::system::system_error(reworded(node_errc::purge_failed, "the purge was cancelled"));
    if (report.waits_for.empty()) co_return report.remains;
    std::string why = "the purge goes on";
    for (auto const& one : report.waits_for) why += "; " + one;
    throw boost::system::system_error(reworded(node_errc::purge_failed, why));
}

/// It does not wait for `main`, which is shut out if an earlier run has begun its removal.
awaitable<void> start_and_leave(node_body& node, std::chrono::nanoseconds deadline) {
    auto const failed = co_await node.context.tasks.call<boost::system::error_code>(&node_body::start, &node);
    if (failed) throw boost::system::system_error(failed);
    co_await node.leave.run(deadline);
}

awaitable<void> remove_or_throw(node_body& node, std::string member, bool is_forced) {
    auto const removed = co_await node.members.remove(member, is_forced);
    if (!removed.problem.empty()) throw boost::system::system_error(reworded(node_errc::bad_member, removed.problem));
}
} // namespace

node::node(any_io_executor executor, options const& o)
    : body_(make_body(executor, o, std::nullopt)), main_(body_->spaces.named("main", executor)) {}

node::node(any_io_executor executor, options const& o, surroundings const& outside)
    : body_(make_body(executor, o, outside)), main_(body_->spaces.named("main", executor)) {}

node::~node() {
    if (body_) body_->drop();
}

call_start<nothing> node::starting() const {
    return [b = body()](auto who) { b->start(handler_of(std::move(who), b->context.executor)); };
}

/// Any thread may call this.
static void tell_body(std::shared_ptr<node_body> const& b, void (node_body::*what)()) {
    if (!runs_elsewhere(b->context.executor)) return (b.get()->*what)();
    boost::asio::post(b->context.executor, [weak = std::weak_ptr(b), what] {
        if (auto const alive = weak.lock()) (alive.get()->*what)();
    });
}

/// Posts to the node's executor if another thread runs it: many programs end with node.stop(use_future).get() in
/// main().
call_start<nothing> node::stopping() const {
    return [b = body()](auto who) {
        auto stop = [weak = std::weak_ptr(b), handler = handler_of(std::move(who), b->context.executor)]() mutable {
            if (auto alive = weak.lock()) return alive->stop(std::move(handler));
            std::move(handler)(node_errc::stopped); // the node was destroyed meanwhile, and did not save everything
        };
        auto executor = b->context.executor;
        if (runs_elsewhere(executor))
            boost::asio::post(executor, std::move(stop));
        else
            stop();
    };
}

void node::prepare_stop() { tell_body(body(), &node_body::prepare_stop); }
void node::prepare_restart() { tell_body(body(), &node_body::prepare_restart); }

call_start<nothing> node::removing(std::string member, bool is_forced) const {
    return [b = body(), member = std::move(member), is_forced](auto who) {
        thread_check::scope const inside(*b->context.threads);
        b->context.tasks.spawn(remove_or_throw(*b, member, is_forced), handler_of(std::move(who), b->context.executor));
    };
}

call_start<nothing> node::leaving(std::chrono::nanoseconds deadline) const {
    return [b = body(), deadline](auto who) {
        thread_check::scope const inside(*b->context.threads);
        b->context.tasks.spawn(start_and_leave(*b, deadline), handler_of(std::move(who), b->context.executor));
    };
}

call_start<nothing> node::backing_up(std::string path) const {
    return procedure_call<nothing>(main_, body(), [path](node_body& b) { return b.backup.write(path); });
}

call_start<std::vector<std::string>> node::purging(std::chrono::nanoseconds deadline) const {
    return procedure_call<std::vector<std::string>>(main_, body(),
                                                    [deadline](node_body& b) { return purge_in_time(b, deadline); });
}

call_start<bool> node::cancelling_purge() const {
    return procedure_call<bool>(main_, body(), [](node_body& b) { return b.purge.cancel(); });
}

call_start<std::int64_t> node::releasing() const {
    return procedure_call<std::int64_t>(main_, body(), [](node_body& b) { return release_withheld(b.parts); });
}

std::string node::id_text(node_id const& n) { return hex_of(n); }

dunlin::space node::space(std::string const& name) const { return body()->spaces.named_by_program(name, executor()); }
dunlin::space node::space(std::string const& name, any_io_executor executor) const {
    return body()->spaces.named_by_program(name, std::move(executor));
}
dunlin::space node::space(std::string const& name, space_options const& o) const { return space(name, executor(), o); }
dunlin::space node::space(std::string const& name, any_io_executor executor, space_options const& o) const {
    if (!o.copies()) return space(name, std::move(executor));
    auto const copies = *o.copies();
    if (name == "main") throw_bad_call("the space main takes no number of copies, because every node holds it");
    if (copies < 1 || copies > space_keeper::copies_max)
        throw_bad_call("the space '" + printable(name) + "' can have 1 to " + std::to_string(space_keeper::copies_max) +
                       " copies, not " + std::to_string(copies));
    // This comes first. Otherwise members could see the space before its number, and take too many copies.
    auto const& context = body()->context;
    boost::asio::post(context.executor,
                      context.guarded([&keeper = body()->keeper, name, copies] { keeper.ask(name, copies); }));
    return space(name, std::move(executor));
}

node_id const& node::id() const { return body()->file.id(); }
std::string node::address() const { return body()->members.address(); }
std::string node::status() const { return status_of(*body()); }
node_stats node::stats() const { return stats_of(*body()); }
readiness node::readiness() const { return body()->probed_readiness(); }
void node::on_log(log_handler handler) {
    thread_check::scope inside(*body()->context.threads);
    body()->context.alarms.on_log = std::move(handler);
}
void node::on_alarm(std::function<void(std::string const&)> handler) {
    thread_check::scope inside(*body()->context.threads);
    body()->context.alarms.on_alarm = std::move(handler);
}

} // namespace dunlin
