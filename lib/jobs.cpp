#include "jobs.hpp"
#include "../crdt/bytes/digits.hpp"
#include "call/awaited.hpp"
#include "call/refusal.hpp"
#include "decide/decisions_body.hpp"
#include "decide/names.hpp"
#include "jobs/job_worker.hpp"
#include "jobs/periodic_work.hpp"
#include "node/node_body.hpp"
#include "space/own_objects.hpp"

namespace dunlin {

namespace {
constexpr std::chrono::hours longest_job_time{24 * 365 * 100}; // keeps each sum of times far from an overflow

boost::system::error_code check_job(std::string const& payload, std::chrono::milliseconds time) {
    constexpr std::size_t payload_bytes_max = 512 << 10;
    if (payload.size() > payload_bytes_max)
        return bad_call("the payload of a job has more than 512 KiB; keep it in an object, and pass the key");
    if (time < time.zero() || time > longest_job_time)
        return bad_call("the delay or the period of a job is negative, or longer than 100 years");
    return {};
}

/// A call that opens a job, and passes it to `change`. That returns false if it has changed nothing.
template <class Change> call_start<receipt> changing_job(space const& main, std::string const& queue,
                                                         std::string const& id, boost::system::error_code refused,
                                                         Change change) {
    if (!refused) refused = deciding::check_name("the job", id);
    return [main, key = queue + "/" + id, refused = owned_error(refused), change](auto who) {
        auto const h = shared_handler_of(std::move(who));
        if (refused) return refuse_call(main.executor(), std::move(*h), refused);
        auto opened = [main, h, change](boost::system::error_code failed, object* o) {
            ref<job_entry> const job(main.body(), o);
            receipt made;
            try {
                if (!failed) made = main.atomic([&] { return change(job); });
            } catch (boost::system::system_error const& e) { failed = e.code(); }
            std::move (*h)(failed, made);
        };
        main.when_synced([body = main.body(), key, opened](boost::system::error_code failed) {
            if (failed) return posted_to(body->executor(), opened)(failed, nullptr);
            body->open(body->type_of(struct_of<job_entry>(), true), key, opened);
        });
    };
}
} // namespace

job_queue node::queue(std::string name) const { return {main_, body(), std::move(name)}; }

void node::every(std::string name, time_span<std::chrono::milliseconds> period,
                 std::function<awaitable<void>()> work) const {
    deciding::require_name("the periodic work", name);
    if (period.length() <= std::chrono::milliseconds(0) || period.length() > longest_job_time || !work)
        throw_bad_call("every() needs a function, and a period between a millisecond and 100 years");
    auto const decisions = body()->decisions.body();
    decisions->add(std::make_shared<periodic_work>(decisions, main_.body(), std::move(name), period, std::move(work)));
}

job_queue::job_queue(dunlin::space main, std::weak_ptr<node_body> node, std::string name)
    : main_(std::move(main)), node_(std::move(node)), name_(std::move(name)) {
    deciding::require_name("the queue", name_);
    if (name_.find('/') != std::string::npos)
        throw boost::system::system_error(
            reworded(node_errc::bad_name, "the queue '" + printable(name_) + "' has a slash; choose another name"));
    // A type cannot be declared inside an atomic if peers have used it. This fails in all cases, so tests find it.
    if (main_.body()->turns().in_atomic())
        throw_bad_call("queue() was called inside an atomic: get the queue before it");
    main_.body()->type_of(struct_of<job_entry>(), true);
}

/// An id begins with the time, so that jobs run about in the order of their pushes. The rest is random.
std::string job_queue::push(std::string payload, duration delay) const {
    if (auto const why = check_job(payload, delay)) throw boost::system::system_error(why);
    auto const& body = main_.body();
    auto& context = body->context();
    auto const node = node_.lock();
    if (auto const why = node ? context.ended() : node_errc::stopped) throw boost::system::system_error(why);
    if (!node->context.state.has_started())
        throw_bad_call("a job was pushed before the node has started: co_await node.start() first");
    auto const now_ms = context.now_ms();
    encoder unique;
    unique.u64(node->decisions.next_job_stamp());
    unique.u64(context.setup.chance->next());
    auto id = to_hex(unique.view());
    ref<job_entry> const job(body,
                             &body->objects().create(body->type_of(struct_of<job_entry>(), true), name_ + "/" + id));
    auto const delay_ms = delay.length().count();
    job->order = job_order{1, std::move(payload), now_ms + delay_ms, 0, delay_ms > 0};
    return id;
}

call_start<receipt> job_queue::reminding(std::string id, time_point due, std::string payload,
                                         std::chrono::milliseconds period) const {
    auto const refused = check_job(payload, period);
    auto const due_ms = std::chrono::ceil<std::chrono::milliseconds>(
                            std::min(due, time_point::max() - std::chrono::seconds(1)).time_since_epoch())
                            .count();
    auto* const random = main_.body()->context().setup.chance;
    return changing_job(main_, name_, id, refused, [=, payload = std::move(payload)](ref<job_entry> const& job) {
        job->order = job_order{random->next() | 2, payload, due_ms, period.count(), true};
        return true;
    });
}

call_start<receipt> job_queue::cancelling(std::string id) const {
    return changing_job(main_, name_, id, {}, [](ref<job_entry> const& job) {
        bool const exists = job->order->serial != 0;
        job.erase();
        return exists;
    });
}

call_start<receipt> job_queue::retrying(std::string id) const {
    return changing_job(main_, name_, id, {}, [](ref<job_entry> const& job) {
        auto const p = job->present_progress();
        if (!p.serial || !p.failures) return false;
        job->progress = job_progress{p.serial, p.due_ms, 0, 0, false, {}};
        return true;
    });
}

call_start<std::vector<queued_job>> job_queue::listing_failed(std::size_t limit) const {
    return [main = main_, prefix = name_ + "/", limit](auto who) {
        auto const h = shared_handler_of(std::move(who));
        auto listed = [to = main.executor(), h, prefix, limit](boost::system::error_code ec, auto all) {
            std::vector<queued_job> jobs;
            for (auto& [key, job] : all)
                if (job && key.starts_with(prefix) && jobs.size() < limit)
                    jobs.emplace_back(std::move(*job)).id = key.substr(prefix.size());
            deciding::post_answer(to, std::move(*h), ec, std::move(jobs));
        };
        auto const if_set_aside = [](job_entry const& e) {
            return e.order->serial && e.present_progress().is_set_aside ? std::optional(e.shown({}, 0)) : std::nullopt;
        };
        main.when_synced([body = main.body(), listed, if_set_aside](boost::system::error_code failed) {
            if (failed) return listed(failed, std::map<std::string, std::optional<queued_job>>());
            read_all<job_entry>(body, if_set_aside, listed);
        });
    };
}

void job_queue::work(handler run, job_options const& o) const {
    using namespace std::chrono_literals;
    constexpr std::size_t concurrency_max = 10'000;
    if (!run) throw_bad_call("work() needs a function");
    if (o.concurrency() < 1 || o.concurrency() > concurrency_max)
        throw_bad_call("the concurrency " + std::to_string(o.concurrency()) + " is not between 1 and 10,000");
    if (o.first_pause() < 1ms || o.longest_pause() < o.first_pause() || o.longest_pause() > 24h * 365 ||
        o.time_limit() <= 0s)
        throw_bad_call("the pauses of a job must grow from at least a millisecond to at most a year, and its time "
                       "limit must be above 0");
    auto const node = node_.lock();
    if (!node) throw boost::system::system_error(node_errc::stopped);
    if (!node->context.has_file() && !node->context.is_unlinked())
        throw_bad_call("a node of a cluster runs jobs only if it has a data file, because a job runs only after it is "
                       "saved; set DUNLIN_DATA");
    auto const decisions = node->decisions.body();
    auto limited = o;
    if (o.time_limit() > longest_job_time) limited.time_limit(std::chrono::nanoseconds::max());
    decisions->add(std::make_shared<job_worker>(decisions, main_.body(), name_, std::move(run), limited));
}

} // namespace dunlin
