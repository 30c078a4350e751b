#include "threaded_node.hpp"
#include "../net/explain.hpp"
#include "../net/system.hpp"
#include "call/context_watch.hpp"
#include "call/run_on.hpp"
#include "locked_loop.hpp"
#include "service/rules/places.hpp"
#include "space/space_body.hpp"
#include <boost/asio/co_spawn.hpp>
#include <future>

namespace dunlin {

namespace {
/// It counts for all nodes, because two that call each other could each wait for the other.
thread_local constinit bool is_inside_node = false;

awaitable<void> tell_end(awaitable<void> work, std::exception_ptr& thrown, std::promise<void> ended) {
    try {
        co_await std::move(work);
    } catch (...) { thrown = std::current_exception(); }
    ended.set_value();
}

/// Empty if open() would wait.
pinned object_at_hand(space const& in, struct_ops const& type, std::string_view key) {
    auto& body = *in.body();
    if (auto const why = body.context().ended()) throw boost::system::system_error(why);
    if (!body.synced()) return {};
    std::string const name(key);
    return {in.body(), body.objects().open_at_once(body.type_of(type), name, false)};
}

awaitable<void> change_later(space in, struct_ops const& type, std::string key,
                             std::function<bool(pinned const&)> const& f) {
    using namespace std::chrono_literals;
    auto const object = co_await rules::insider::open(in, type, key);
    auto const& context = in.body()->context();
    for (auto const end = context.now() + 10s;
         in.body()->turns().overloaded() && !context.ended() && context.now() < end;)
        co_await rules::pause(in, 2ms);
    in.atomic([&] { return f(object); });
}

awaitable<void> find_later(space in, struct_ops const& type, std::string key, pinned& to) {
    auto const object = co_await rules::unless_missing(rules::get(in, type, std::move(key)));
    if (!object.is_empty() && object.exists()) to = object.frozen();
}
} // namespace

struct threaded_node::state {
    unsigned const forks_before = forks();
    locked_loop loop;
    std::optional<node> its_node;
    space main;
    std::map<boost::asio::cancellation_signal*, purpose> waiting; // calls
    std::condition_variable_any call_ended;
    std::thread thread = thread_without_signals([this] {
        is_inside_node = true;
        loop.run();
    });

    explicit state(options const& o) : its_node(std::in_place, loop.executor(), o), main(its_node->space("main")) {}
    ~state() {
        loop.stop();
        thread.join();
    }
    state(state const&) = delete;
    state& operator=(state const&) = delete;
};

threaded_node::threaded_node(options const& o, std::function<void(node&)> const& prepare)
    : state_(std::make_unique<state>(o)) {
    if (prepare) run(prepare);
    run([](node& n) { return n.start(); });
}

threaded_node::~threaded_node() {
    bool const is_forked = forks() != state_->forks_before; // then all belongs to the parent
    try {
        if (!is_forked) stop();
    } catch (std::exception const& e) {
        log_to_standard_error(severity::error, "a node could not stop, and its last changes may be lost",
                              {{"error", e.what()}});
    }
    if (is_forked || is_inside_node) keep_until_exit(state_.release());
}

threaded_node::access::access(threaded_node const& db, bool may_change) : of_(*db.state_) {
    if (is_inside_node)
        throw_bad_call("this call would wait for itself (a deadlock), because it is made by a function or a handler "
                       "that a node runs; use the node that run() passes, or make the call afterwards");
    if (forks() != of_.forks_before) throw boost::system::system_error(node_errc::forked);
    of_.loop.give_way();
    of_.loop.lock();
    is_inside_node = true;
    locked_loop::is_changing = may_change;
}

threaded_node::access::~access() {
    is_inside_node = locked_loop::is_changing = false;
    of_.loop.unlock();
}

node& threaded_node::access::its_node() const { return *of_.its_node; }

void threaded_node::wait(std::function<awaitable<void>(node&)> const& make, purpose of) const {
    auto& loop = state_->loop;
    std::exception_ptr thrown;
    boost::asio::cancellation_signal cancel;
    std::promise<void> ends;
    auto const ended = ends.get_future();
    {
        std::optional<access> locked(std::in_place, *this, false);
        auto work = tell_end(make(locked->its_node()), thrown, std::move(ends));
        state_->waiting.emplace(&cancel, of);
        auto const has_ended = [&] { return ended.wait_for(std::chrono::seconds(0)) == std::future_status::ready; };
        locked_loop::helper here(loop, has_ended, of == purpose::saving);
        run_on(loop.executor(), std::move(work),
               boost::asio::bind_cancellation_slot(cancel.slot(), [](std::exception_ptr const&) {}));
        if (here.run()) {
            locked.reset();
            is_inside_node = true;
            here.use_disk();
            is_inside_node = false;
        }
    }
    ended.wait();
    access const after_its_frames(*this, false); // their destructors may still use variables of the caller
    state_->waiting.erase(&cancel);
    state_->call_ended.notify_all();
    try {
        if (thrown) std::rethrow_exception(thrown);
    } catch (boost::system::system_error const& e) {
        if (e.code() != boost::asio::error::operation_aborted || !state_->main.body()->stopped()) throw;
        throw boost::system::system_error(node_errc::stopped);
    }
}

pinned threaded_node::find(struct_ops const& type, std::string_view key) const {
    {
        access const locked(*this, true);
        if (auto const object = object_at_hand(state_->main, type, key); !object.is_empty())
            return object.exists() ? object.frozen() : pinned();
    }
    pinned found;
    wait([&](node&) { return find_later(state_->main, type, std::string(key), found); });
    return found;
}

void threaded_node::change(struct_ops const& type, std::string_view key,
                           std::function<bool(pinned const&)> const& f) const {
    auto const& main = state_->main;
    {
        access const locked(*this, true);
        if (auto const object = object_at_hand(main, type, key);
            !object.is_empty() && !main.body()->turns().overloaded())
            return void(main.atomic([&] { return f(object); }));
    }
    wait([&](node&) { return change_later(main, type, std::string(key), f); });
}

void threaded_node::saved() const {
    wait([](node& n) { return n.seal().saved(boost::asio::use_awaitable); }, purpose::saving);
}

void threaded_node::prepare_stop() const {
    run([](node& n) { n.prepare_stop(); });
}

void threaded_node::prepare_restart() const {
    run([](node& n) { n.prepare_restart(); });
}

void threaded_node::stop() const {
    wait([](node& n) { return n.stop(boost::asio::use_awaitable); }, purpose::stopping);
    access const locked(*this, false);
    for (auto const& [call, of] : state_->waiting)
        if (of == purpose::any) call->emit(boost::asio::cancellation_type::terminal);
    state_->call_ended.wait_for(state_->loop, std::chrono::seconds(10), [&] { return state_->waiting.empty(); });
}

} // namespace dunlin
