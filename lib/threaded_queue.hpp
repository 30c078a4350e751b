// Threaded queue: the jobs of a threaded_node. jobs.hpp describes the calls; here they block.
//
//   auto mails = db.queue("mails");
//   mails.work([](dunlin::queued_job const& job) { send(job.payload, job.id); });
//   db.atomic([&] { db.get<order>(id)->paid = true; mails.push(id); });
//
// Threads  Any thread may use it. It may outlive its node, and then fails with `stopped`.
#pragma once
#include "blocking.hpp"

namespace dunlin {

class threaded_queue {
public:
    using duration = job_queue::duration;

    /// threaded_node::queue() calls this.
    threaded_queue(blocking::link const& db, job_queue queue) : db_(db), queue_(std::move(queue)) {}
    /// As it was given to threaded_node::queue().
    std::string const& name() const { return queue_.name(); }

    ///@{
    /// Adds a job, and returns its id. Inside an atomic or a transaction, the job is a part of that.
    std::string push(std::string const& payload, duration delay = std::chrono::milliseconds(0)) const;
    std::string push(std::string const& payload, unique_job_id const& id,
                     duration delay = std::chrono::milliseconds(0)) const;
    ///@}

    /// Calls run(queued_job) for each job, without the lock, on up to `concurrency` threads. So it may block, and call
    /// the node. A job that passes its time limit has failed, but keeps its thread.
    /// What `run` captures by reference must live until the node's stop() has returned.
    template <class F> void work(F run, job_options const& o = job_options()) const {
        static_assert(std::invocable<F&, queued_job>,
                      "the function of work() takes the job: write [](dunlin::queued_job const& job) { ... }");
        if constexpr (blocking::is_plain_function<F, queued_job>()) offer(blocking::shared_function(std::move(run)), o);
    }

    /// Sets a reminder.
    void remind(std::string id, due_time due, std::string payload,
                duration period = std::chrono::milliseconds(0)) const;
    ///@{
    /// These return false if there is no such job.
    bool cancel(std::string id) const;
    bool retry(std::string id) const;
    ///@}
    /// The jobs that were set aside, or the first `limit` of them.
    std::vector<queued_job> failed(std::size_t limit = SIZE_MAX) const;

private:
    blocking::link db_;
    job_queue queue_;

    std::string pushed(function_view<std::string(job_queue const&)> push) const;
    void offer(std::function<void(queued_job)> run, job_options const& o) const;
};

} // namespace dunlin
