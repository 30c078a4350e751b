#include "threaded_node.hpp"
#include "call/context_watch.hpp"
#include "node/node_body.hpp"
#include "space/space_body.hpp"
#include "threads/node_thread.hpp"
#include "transact/call.hpp"

namespace dunlin {

using blocking::node_thread;
using boost::asio::use_awaitable;

namespace {
bool would_wait_for_itself() {
    return thread_check::held || blocking::worker_pool::is_here() || node_thread::runs_plain_function();
}

void destroy(node_thread* one) {
    if (one->is_forked() || would_wait_for_itself()) return keep_until_exit(one);
    delete one;
}
} // namespace

threaded_node::threaded_node(options const& o, std::function<void(node&)> const& prepare)
    : threaded_space({new node_thread(o), destroy}) {
    if (prepare) node_->call(prepare);
    node_->wait([](node& n) { return n.start(use_awaitable); });
}

threaded_node::~threaded_node() {
    if (node_->is_forked()) return; // all belongs to the parent
    try {
        stop();
    } catch (std::exception const& e) {
        log_to_standard_error(severity::error, "a node could not stop, and its last changes may be lost",
                              {{"error", e.what()}});
    }
}

threaded_space threaded_node::space(std::string const& name, space_options const& o) const {
    threaded_space made(node_);
    node_->locked([&] { made.in_ = node_->its_node().space(name, o); });
    return made;
}

// ---- transactions

std::optional<std::string> threaded_node::transact(transaction_terms const& terms, function_view<bool(std::string&)> f,
                                                   function_view<void()> after) const {
    auto& at = *node_;
    auto const run_once = [&] {
        std::optional<std::string> kept(std::in_place);
        return f(*kept) ? kept : std::nullopt;
    };
    if (auto const outer = thread_check::held ? nullptr : at.transaction()) {
        transacting::attempt::part inner(outer, terms.id.has_value(), terms.is_read_only);
        inner.end(run_once().has_value());
        return std::nullopt;
    }
    node_thread::busy const until_its_end(at);
    auto const destroy_call = [&](transacting::call const* one) {
        thread_check::borrowed_lock const locked(*at.threads());
        delete one;
    };
    std::unique_ptr<transacting::call, decltype(destroy_call)> call(nullptr, destroy_call);
    auto const beginning = [&] {
        if (!call) call.reset(new transacting::call(at.main(), terms.id, terms.deadline, {terms.is_read_only}));
        return call->begin();
    };
    for (;;) {
        if (auto earlier = at.result(beginning)) return earlier;
        std::optional<std::string> result;
        std::exception_ptr failure;
        try {
            node_thread::running const here(at, call->present());
            result = run_once();
        } catch (...) { failure = std::current_exception(); }
        auto const finish = [&](bool const* has_ended) {
            if (*has_ended && !failure) after();
        };
        if (!at.result([&] { return call->end(std::move(result)); }, finish, {.uses_disk = true})) continue;
        if (failure) std::rethrow_exception(failure);
        return std::nullopt;
    }
}

// ---- the node

threaded_queue threaded_node::queue(std::string name) const {
    std::optional<job_queue> made;
    node_->locked([&] { made = node_->its_node().queue(std::move(name)); });
    return {link(), std::move(*made)};
}

void threaded_node::repeat(std::string name, std::chrono::milliseconds period, std::function<void()> work) const {
    refuse_in_transaction("every()");
    node_->locked([&] {
        node_->note_program_mask();
        node_->its_node().every(std::move(name), period, [&pool = node_->add_pool(1), work] { return pool.run(work); });
    });
}

namespace {
template <class Wait> awaitable<void> wait_for_each(std::vector<receipt> all, Wait wait) {
    for (auto const& one : all) co_await wait(one);
}

/// Awaits wait(receipt) for `main`, and for each named space that this node has changed.
template <class Wait> awaitable<void> wait_in_all_spaces(node& n, Wait wait) {
    std::vector<receipt> all{n.seal()};
    auto& spaces = n.body()->spaces;
    for (auto const& [name, body] : spaces.all()) {
        if (name == "main" || name.starts_with("dunlin") || spaces.is_shard(name)) continue;
        if (body->executor() != n.executor() || body->context().ended()) continue;
        auto made = space(body, n.body()).seal();
        if (body->last_own_entry() != dot()) all.push_back(std::move(made));
    }
    return all.size() == 1 ? wait(all[0]) : wait_for_each(std::move(all), wait);
}
} // namespace

void threaded_node::saved() const {
    refuse_in_transaction("saved()");
    auto const wait = [](receipt const& r) { return r.saved(use_awaitable); };
    node_->wait([&](node& n) { return wait_in_all_spaces(n, wait); }, {.uses_disk = true, .outlasts_stop = true});
}

void threaded_node::replicated(time_span<std::chrono::nanoseconds> deadline) const {
    refuse_in_transaction("replicated()");
    auto const wait = [deadline](receipt const& r) { return r.replicated(deadline, use_awaitable); };
    node_->wait([&](node& n) { return wait_in_all_spaces(n, wait); });
}

void threaded_node::archived(time_span<std::chrono::nanoseconds> deadline) const {
    refuse_in_transaction("archived()");
    auto const wait = [deadline](receipt const& r) { return r.archived(deadline, use_awaitable); };
    node_->wait([&](node& n) { return wait_in_all_spaces(n, wait); });
}

std::string threaded_node::address() const {
    std::string own;
    node_->locked([&] { own = node_->its_node().address(); });
    return own;
}

void threaded_node::prepare_stop() const {
    node_->call([](node& n) { n.prepare_stop(); });
}

void threaded_node::prepare_restart() const {
    node_->call([](node& n) { n.prepare_restart(); });
}

void threaded_node::stop() const {
    auto const at = node_; // another thread may run the destructor meanwhile
    std::exception_ptr failure;
    try {
        at->stop();
    } catch (...) { failure = std::current_exception(); }
    if (!would_wait_for_itself() && !at->is_forked()) at->await_threads();
    if (failure) std::rethrow_exception(failure);
}

} // namespace dunlin
