#include "threaded_queue.hpp"
#include "call/transaction_mark.hpp"
#include "threads/node_thread.hpp"
#include "transact/attempt.hpp"

namespace dunlin {

using blocking::node_thread;
using boost::asio::use_awaitable;

/// Any other function under the lock may run again, and would push its job each time.
std::string threaded_queue::pushed(function_view<std::string(job_queue const&)> push) const {
    auto const at = db_.get();
    if (at->is_in_atomic(at->main()) || (transaction_mark::now() && at->has_lock())) return push(queue_);
    std::string id;
    if (auto const run = at->transaction()) {
        node_thread::access const locked(*at, true);
        return push(queue_.within(run));
    }
    at->with_room(at->main(), [&] { id = push(queue_); });
    return id;
}

std::string threaded_queue::push(std::string const& payload, duration delay) const {
    return pushed([&](job_queue const& to) { return to.push(payload, delay); });
}

std::string threaded_queue::push(std::string const& payload, unique_job_id const& id, duration delay) const {
    return pushed([&](job_queue const& to) { return to.push(payload, id, delay); });
}

void threaded_queue::offer(std::function<void(queued_job)> run, job_options const& o) const {
    auto const at = db_.get();
    at->refuse_in_transaction("work()");
    at->locked([&] {
        auto& pool = at->add_pool(o.concurrency());
        at->note_program_mask();
        queue_.work([&pool, run](queued_job job) { return pool.run(std::bind_front(run, std::move(job))); }, o);
    });
}

void threaded_queue::remind(std::string id, due_time due, std::string payload, duration period) const {
    auto const at = db_.get();
    at->refuse_in_transaction("remind()");
    at->result([&] { return queue_.remind(std::move(id), due, std::move(payload), period, use_awaitable); }, {},
               {.is_change = true});
}

bool threaded_queue::cancel(std::string id) const {
    auto const at = db_.get();
    at->refuse_in_transaction("cancel()");
    return bool(at->result([&] { return queue_.cancel(std::move(id), use_awaitable); }, {}, {.is_change = true}));
}

bool threaded_queue::retry(std::string id) const {
    auto const at = db_.get();
    at->refuse_in_transaction("retry()");
    return bool(at->result([&] { return queue_.retry(std::move(id), use_awaitable); }, {}, {.is_change = true}));
}

std::vector<queued_job> threaded_queue::failed(std::size_t limit) const {
    return db_.get()->result([&] { return queue_.failed(limit, use_awaitable); });
}

} // namespace dunlin
