#include "jobs.hpp"
#include "../crdt/bytes/digits.hpp"
#include "call/awaited.hpp"
#include "call/refusal.hpp"
#include "call/transaction_mark.hpp"
#include "decide/decisions_body.hpp"
#include "decide/names.hpp"
#include "decide/node_decisions.hpp"
#include "jobs/job_worker.hpp"
#include "jobs/periodic_work.hpp"
#include "jobs/reminder.hpp"
#include "node/node_body.hpp"
#include "service/place.hpp"
#include "space/own_objects.hpp"

namespace dunlin {

namespace {
constexpr std::chrono::hours longest_job_time{24 * 365 * 100}; // keeps each sum of times far from an overflow

boost::system::error_code check_job(std::string const& payload, std::chrono::milliseconds time) {
    constexpr std::size_t payload_bytes_max = 512 << 10;
    if (payload.size() > payload_bytes_max)
        return bad_call("the payload of a job has more than 512 KiB; keep it in an object, and pass the key");
    if (time < time.zero() || time > longest_job_time)
        return bad_call("the period of a job is negative, or its period or delay is longer than 100 years");
    return {};
}

/// A script may end at any moment, so it leaves jobs and periodic work to the members.
bool is_script(node_body const& node) { return !node.context.has_file() && node.context.settings.save_at_members(); }

/// The keys of the jobs that were pushed with this id begin so.
std::string prefix_of_pushes(std::string const& queue, std::string const& id) { return queue + "/" + id + "#"; }

/// Changes a job, and returns false if it has changed nothing. The second ref is set if it was pushed with an id.
using job_change = std::function<bool(ref<job_entry> const&, ref<job_id_entry> const&)>;

/// Changes the jobs that were pushed with one id. There are several until the owner has erased the repeats.
struct change_of_pushes : std::enable_shared_from_this<change_of_pushes> {
    using error_code = boost::system::error_code;
    space main;
    std::string queue, id;
    job_change change;
    std::function<void(error_code, receipt)> done;
    std::vector<std::string> keys;
    receipt made;

    change_of_pushes(space in, std::string of_queue, std::string with_id, job_change how,
                     std::function<void(error_code, receipt)> then)
        : main(std::move(in)), queue(std::move(of_queue)), id(std::move(with_id)), change(std::move(how)),
          done(std::move(then)) {}

    void list(std::string after = {}) {
        constexpr std::size_t page_jobs = 64;
        auto listed = [this, self = shared_from_this()](error_code failed, objects_page const& page) {
            // A damaged row is in each page, whatever its key.
            if (failed && failed != node_errc::object_unknown) return done(failed, {});
            for (auto const& o : page.objects)
                if (auto const& given = static_cast<job_entry const*>(std::as_const(*o).value())->given;
                    given->id == id && !given->is_apart)
                    keys.push_back(o->key);
            page.end ? change_next() : list(page.last_key);
        };
        auto& type = main.body()->type_of(struct_of<job_entry>(), true);
        main.body()->lister().list(type, key_range{prefix_of_pushes(queue, id), std::move(after)}, page_jobs, listed);
    }
    void change_next(error_code failed = {}) {
        if (failed || keys.empty()) return done(failed, made);
        auto const next = [self = shared_from_this()](error_code ec) { self->change_next(ec); };
        auto const with_id = [this, next](ref<job_id_entry> const& entry) {
            auto const with_job = [this, entry](ref<job_entry> const& job) {
                if (auto const one = main.atomic([&] { return change(job, entry); })) made = one;
            };
            change_object<job_entry>(main.body(), keys.back(), with_job, next, true);
            keys.pop_back();
        };
        auto const if_failed = [next](error_code ec) {
            if (ec) next(ec);
        };
        change_object<job_id_entry>(main.body(), job_id_key(queue, id), with_id, if_failed, true);
    }
};

/// A call that opens a job, and passes it to `change`. If that changes nothing, it gets those pushed with this id.
call_start<receipt> changing_job(space const& main, std::string const& queue, std::string const& id,
                                 boost::system::error_code refused, job_change const& change) {
    if (!refused) refused = deciding::check_name("the job", without_key_ending(id));
    return [main, queue, id, refused = owned_error(refused), change](auto who) {
        auto const h = shared_handler_of(std::move(who), main.executor());
        if (refused) return refuse_call(main.executor(), std::move(*h), refused);
        auto const answer = [h](boost::system::error_code ec, receipt const& made) { std::move (*h)(ec, made); };
        auto opened = [main, queue, id, answer, change](boost::system::error_code failed, object* o) {
            ref<job_entry> const job(main.body(), o);
            receipt made;
            try {
                if (!failed) made = main.atomic([&] { return change(job, {}); });
            } catch (boost::system::system_error const& e) { failed = e.code(); }
            if (failed || made) return answer(failed, made);
            std::make_shared<change_of_pushes>(main, queue, id, change, posted_to(main.executor(), answer))->list();
        };
        main.when_synced([body = main.body(), key = queue + "/" + id, opened](boost::system::error_code failed) {
            if (failed) return posted_to(body->executor(), opened)(failed, nullptr);
            body->open(body->type_of(struct_of<job_entry>(), true), key, opened);
        });
    };
}

/// Without `within`, the job joins the transaction whose function runs, if there is one.
ref<job_entry> new_job(space const& in, transaction_view* within, std::string const& key, std::uint64_t serial,
                       std::string payload, std::chrono::milliseconds delay) {
    auto const& main = in.body();
    if (auto const* const mark = within ? nullptr : transaction_mark::now()) {
        if (!mark->running->is_at_node_of(in)) throw_not_in_transaction("push() at another node");
        within = mark->running.get();
    }
    auto const& type = struct_of<job_entry>();
    delay = std::max(delay, delay.zero()); // as for a deadline that has just passed
    ref<job_entry> job(within ? within->add(type, key)
                              : pinned(main, &main->objects().create(main->type_of(type, true), key)));
    job->order = job_order{serial, std::move(payload), main->context().now_ms() + delay.count(), 0, delay.count() > 0};
    return job;
}
} // namespace

job_queue node::queue(std::string name) const { return {main_, body(), std::move(name)}; }

void node::every(std::string name, time_span<std::chrono::milliseconds> period,
                 std::function<awaitable<void>()> work) const {
    deciding::require_name("the periodic work", name);
    if (period.length() <= std::chrono::milliseconds(0) || period.length() > longest_job_time || !work)
        throw_bad_call("every() needs a function, and a period between a millisecond and 100 years");
    if (is_script(*body())) return;
    auto const decisions = body()->decisions.body();
    decisions->add(std::make_shared<periodic_work>(decisions, main_.body(), std::move(name), period, std::move(work)));
}

job_queue::job_queue(dunlin::space main, std::weak_ptr<node_body> node, std::string name)
    : main_(std::move(main)), node_(std::move(node)), name_(std::move(name)) {
    deciding::require_name("the queue", name_);
    if (name_.find('/') != std::string::npos)
        throw boost::system::system_error(
            reworded(node_errc::bad_name, "the queue '" + printable(name_) + "' has a slash; choose another name"));
    main_.body()->type_of(struct_of<job_entry>(), true);
}

job_queue::job_queue(job_queue const&) = default;
job_queue::job_queue(job_queue&&) noexcept = default;
job_queue& job_queue::operator=(job_queue const&) = default;
job_queue& job_queue::operator=(job_queue&&) noexcept = default;
job_queue::~job_queue() = default;

job_queue job_queue::within(std::shared_ptr<transaction_view> of) const {
    auto other = *this;
    other.transaction_ = std::move(of);
    return other;
}

/// Throws if the job cannot be pushed.
std::uint64_t job_queue::stamp_for_push(std::string const& payload, std::chrono::milliseconds delay) const {
    if (auto const why = check_job(payload, std::max(delay, delay.zero()))) throw boost::system::system_error(why);
    auto& context = main_.body()->context();
    auto const node = node_.lock();
    if (auto const why = node ? context.ended() : node_errc::stopped) throw boost::system::system_error(why);
    if (!node->context.state.has_started())
        throw_bad_call("a job was pushed before the node has started: co_await node.start() first");
    return node->decisions.next_job_stamp();
}

/// An id begins with the time, so that jobs run about in the order of their pushes. The rest is random.
std::string job_queue::push(std::string const& payload, duration delay) const {
    encoder unique;
    unique.u64(stamp_for_push(payload, delay));
    unique.u64(main_.body()->context().setup.chance->next());
    auto id = to_hex(unique.view());
    new_job(main_, transaction_.get(), name_ + "/" + id, 1, payload, delay);
    return id;
}

std::string job_queue::push(std::string const& payload, unique_job_id const& id, duration delay) const {
    deciding::require_name("the job", id.text);
    if (id.unique_for.count() < 1 || id.unique_for > std::chrono::hours(24 * 365))
        throw_bad_call("the id of a job cannot be unique for " + std::to_string(id.unique_for.count()) +
                       " ms; choose between a millisecond and a year");
    auto const stamp = stamp_for_push(payload, delay);
    auto const serial = main_.body()->context().setup.chance->next() | 2;
    auto const key = name_ + "/" + id.text + key_ending(serial); // with the longest names, it has 512 bytes
    auto const job = new_job(main_, transaction_.get(), key, serial, payload, delay);
    job->given = given_job_id{id.text, stamp, id.unique_for.count()};
    return id.text;
}

call_start<receipt> job_queue::reminding(std::string id, due_time due, std::string payload,
                                         std::chrono::milliseconds period) const {
    transaction_mark::refuse("remind()");
    auto refused = check_job(payload, period);
    if (!refused) refused = deciding::check_name("the job", id);
    auto const set = [main = main_, due = std::move(due), payload = std::move(payload), period](auto const& job,
                                                                                                auto const&) {
        auto& context = main.body()->context();
        set_reminder(*job, due, payload, period.count(), context.now_ms(), context.setup.chance->next());
        return true;
    };
    return changing_job(main_, name_, id, refused, set);
}

call_start<receipt> job_queue::cancelling(std::string id) const {
    transaction_mark::refuse("cancel()");
    auto const node = node_.lock();
    auto const stamp = node ? node->decisions.next_job_stamp() : 0;
    return changing_job(main_, name_, id, {}, [main = main_, stamp](auto const& job, auto const& of_id) {
        bool const exists = job->order->serial != 0;
        auto& context = main.body()->context();
        // On a full disk, the note could take the room that the erase frees.
        if (of_id && job->is_unique() && !main.body()->stopped() && !main.body()->log().is_full())
            free_id(of_id, *job, context.now_ms(), stamp);
        job.erase();
        return exists;
    });
}

call_start<receipt> job_queue::retrying(std::string id) const {
    transaction_mark::refuse("retry()");
    return changing_job(main_, name_, id, {}, [](auto const& job, auto const&) {
        auto const p = job->present_progress();
        if (!p.serial || !p.failures) return false;
        job->progress = job_progress{p.serial, p.due_ms, 0, 0, false, {}};
        return true;
    });
}

call_start<std::vector<queued_job>> job_queue::listing_failed(std::size_t limit) const {
    return [main = main_, prefix = name_ + "/", limit](auto who) {
        auto const h = shared_handler_of(std::move(who), main.executor());
        auto listed = [to = main.executor(), h, prefix, limit](boost::system::error_code ec, auto all) {
            std::vector<queued_job> jobs;
            for (auto& [key, job] : all) {
                if (!job || !key.starts_with(prefix)) continue;
                if (job->id.empty()) job->id = key.substr(prefix.size());
                jobs.push_back(std::move(*job));
            }
            std::ranges::sort(jobs, {}, &queued_job::id);
            jobs.resize(std::min(jobs.size(), limit));
            deciding::post_answer(to, std::move(*h), ec, std::move(jobs));
        };
        auto const if_set_aside = [](job_entry const& e) {
            auto job =
                e.order->serial && e.present_progress().is_set_aside ? std::optional(e.shown({}, 0)) : std::nullopt;
            if (job && e.given->is_apart) job->id.clear();
            return job;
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
        throw_bad_call("the retry pauses of a job must grow from at least a millisecond to at most a year, and its "
                       "time limit must be above 0");
    auto const node = node_.lock();
    if (!node) throw boost::system::system_error(node_errc::stopped);
    if (is_script(*node)) return;
    if (!node->context.has_file() && !node->context.is_unlinked())
        throw_bad_call("a node of a cluster runs jobs only if it has a data file, because a job runs only after it is "
                       "saved; set DUNLIN_DATA");
    auto const decisions = node->decisions.body();
    auto limited = o;
    if (o.time_limit() > longest_job_time) limited.time_limit(std::chrono::nanoseconds::max());
    decisions->add(std::make_shared<job_worker>(decisions, main_.body(), name_, std::move(run), limited));
}

} // namespace dunlin
