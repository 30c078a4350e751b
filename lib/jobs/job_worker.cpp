#include "job_worker.hpp"
#include "../../net/explain.hpp"
#include "../space/own_objects.hpp"

namespace dunlin {

namespace {
constexpr std::chrono::milliseconds job_retry{1000}; // after the file or the space has refused something
} // namespace

job_worker::job_worker(std::weak_ptr<deciding::decisions_body> body, std::shared_ptr<space_body> main,
                       std::string const& queue, job_queue::handler handler, job_options const& o)
    : duty(std::move(body), std::move(main), "queue/" + queue), prefix_(queue + "/"),
      handler_(std::make_shared<job_queue::handler const>(std::move(handler))), options_(o),
      type_(this->main()->type_of(struct_of<job_entry>(), true)), timer_(context().make_timer()),
      read_again_(context().make_timer()) {}

/// A node that has not caught up would run jobs that are long done.
void job_worker::begin() {
    main()->waits().for_sync(std::chrono::hours(1), while_alive(weak_from_this(), [this](boost::system::error_code ec) {
                                 if (ec == node_errc::timed_out) return begin();
                                 if (ec) return;
                                 main()->features().attach(std::shared_ptr<space_observer>(shared_from_this(), this));
                                 duty::begin();
                             }));
}

void job_worker::took_over() {
    is_working_ = must_read_ = true;
    wake();
}

void job_worker::lost() {
    is_working_ = false;
    by_time_.clear();
    agenda_.clear();
    set_aside_.clear();
    timer_->cancel();
}

void job_worker::add_to(decision_stats& stats) const {
    stats.queues.push_back({prefix_.substr(0, prefix_.size() - 1), is_working_, agenda_.size(), active_.size(),
                            set_aside_.size(), done_, failures_});
}

// ---- the agenda

void job_worker::object_changed(object& o, object_change const&) {
    if (o.type != &type_) return;
    o.live() ? notice(o.key) : strike(o.key);
}

void job_worker::delta_arrived(object_type& type, std::string_view key, bytes_view, entry const&) {
    if (&type == &type_) notice(key);
}

void job_worker::rows_replaced() {
    must_read_ = true;
    wake();
}

void job_worker::read_jobs() {
    must_read_ = false;
    is_reading_ = true;
    auto const time_of = [](job_entry const& e) {
        auto const p = e.present_progress();
        return p.is_set_aside ? 0 : p.next_ms;
    };
    auto read = [this](boost::system::error_code failed, std::map<std::string, std::int64_t> const& times) {
        is_reading_ = false;
        // A damaged job comes back with the state of a peer, and rows_replaced() follows.
        if (failed && failed != node_errc::object_unknown)
            read_again_->expires_after(job_retry, [this] { rows_replaced(); });
        if (!is_working_) return;
        // A job that is gone is struck when its turn comes.
        for (auto const& key : std::exchange(set_aside_, {})) notice(key);
        for (auto const& [key, at_ms] : times) {
            if (!key.starts_with(prefix_)) continue;
            auto const it = agenda_.find(key);
            if (active_.contains(key))
                notice(key);
            else
                put_down(key, {it == agenda_.end() ? at_ms : std::min(at_ms, it->second.at_ms), saves_begun_ + 1});
        }
        wake();
    };
    read_all<job_entry>(main(), time_of, while_alive(weak_from_this(), read));
}

void job_worker::notice(std::string_view key) {
    if (!is_working_ || !key.starts_with(prefix_)) return;
    if (auto const it = active_.find(key); it != active_.end()) return void(it->second = true);
    auto const it = agenda_.find(key);
    auto const now_ms = context().now_ms();
    put_down(key, {it == agenda_.end() ? now_ms : std::min(now_ms, it->second.at_ms), saves_begun_ + 1});
    wake();
}

void job_worker::put_down(std::string_view key, note n) {
    strike(key);
    by_time_.emplace(n.at_ms, agenda_.emplace(key, n).first->first);
}

void job_worker::strike(std::string_view key) {
    if (auto const it = set_aside_.find(key); it != set_aside_.end()) set_aside_.erase(it);
    auto const it = agenda_.find(key);
    if (it == agenda_.end()) return;
    by_time_.erase({it->second.at_ms, key});
    agenda_.erase(it);
}

// ---- steps

void job_worker::wake() {
    if (!is_working_ || std::exchange(is_posted_, true)) return;
    context().post(while_alive(weak_from_this(), [this] { step(); }));
}

void job_worker::entries_saved() {
    if (saves_done_ < saves_begun_) wake();
}

bool job_worker::is_saved(std::uint64_t save) {
    if (!main()->file().exists() || save <= saves_done_) return true;
    for (;;) {
        auto const covers = [this](std::uint32_t slot) {
            return !being_saved_[slot] || main()->log().is_saved(dot(slot, being_saved_[slot]));
        };
        for (std::uint32_t slot = 0; slot < being_saved_.size(); ++slot)
            if (!covers(slot)) return main()->log().hurry(), false;
        saves_done_ = saves_begun_;
        if (save <= saves_done_) return true;
        being_saved_ = main()->known().applied();
        ++saves_begun_;
    }
}

/// The wall clock may jump, so a long wait is divided.
void job_worker::step() {
    thread_check::scope const inside(context().threads());
    is_posted_ = false;
    if (!is_working_ || !may_run()) return;
    if (must_read_ && !is_reading_) read_jobs();
    auto const now_ms = context().now_ms();
    while (!by_time_.empty() && active_.size() < options_.concurrency()) {
        auto const [at_ms, first] = *by_time_.begin();
        if (at_ms > now_ms)
            return timer_->expires_after(std::chrono::milliseconds(std::min<std::int64_t>(at_ms - now_ms, 1000)),
                                         [this] { wake(); });
        if (!is_saved(agenda_.find(first)->second.save)) return timer_->expires_after(job_retry, [this] { wake(); });
        open(std::string(first));
    }
}

void job_worker::open(std::string const& key) {
    strike(key);
    active_.emplace(key, false);
    main()->open(type_, key, [this, weak = weak_from_this(), space = main(), key](auto failed, object* o) {
        ref<job_entry> const job(space, o);
        if (auto const alive = weak.lock()) failed ? leave(key, context().now_ms() + job_retry.count()) : look_at(job);
    });
}

void job_worker::look_at(ref<job_entry> const& job) {
    auto const& key = job.key();
    main()->turns().try_seal(); // a change of the running turn is not saved either
    if (active_.at(key) || !may_run()) return leave(key, context().now_ms());
    if (!job->order->serial) {
        if (job.exists() && !main()->overloaded()) job.erase(); // only a late note of a worker is left
        return leave(key, std::nullopt);
    }
    auto const p = job->present_progress();
    if (p.is_set_aside) {
        leave(key, std::nullopt);
        return void(set_aside_.insert(key));
    }
    if (p.next_ms > context().now_ms()) return leave(key, p.next_ms);
    run([handler = handler_, shown = job->shown(key.substr(prefix_.size()), 1)] { return (*handler)(shown); },
        options_.time_limit(), [this, job, serial = p.serial](ending const& how) { finish(job, serial, how); });
}

/// The job stays active until the result is written, so that it does not run again meanwhile.
void job_worker::finish(ref<job_entry> const& job, std::uint64_t serial, ending const& how) {
    if (main()->overloaded()) {
        auto again = [this, job, serial, how](boost::system::error_code ended) {
            ended ? leave(job.key(), std::nullopt) : finish(job, serial, how);
        };
        return main()->waits().for_room(while_alive(weak_from_this(), again));
    }
    if (job->order->serial == serial && !(how.error && how.was_cancelled)) record(job, how);
    active_.at(job.key()) = false;
    leave(job.key(), job.exists() ? std::optional(context().now_ms()) : std::nullopt);
}

void job_worker::record(ref<job_entry> const& job, ending const& how) {
    ++(how.error ? failures_ : done_);
    auto const now_ms = context().now_ms();
    auto p = job->present_progress();
    if (!how.error) {
        if (job->order->period_ms <= 0) return job.erase();
        auto const due_ms = next_period(p.due_ms, job->order->period_ms, now_ms);
        job->progress = job_progress{p.serial, due_ms, due_ms, 0, false, {}};
        return;
    }
    p.error = *how.error;
    p.next_ms = now_ms + deciding::pause_after(++p.failures, options_.first_pause(), options_.longest_pause()).count();
    p.is_set_aside = options_.attempts() && p.failures >= options_.attempts();
    if (p.is_set_aside) {
        node_alarm a{alarm_kind::job,
                     "the job '" + printable(job.key()) + "' was set aside after attempt " +
                         std::to_string(p.failures) +
                         "; `dunlin jobs retry` starts it again. The last error was: " + printable(p.error)};
        a.cause = key();
        context().setup.alarm(std::move(a));
    }
    job->progress = std::move(p);
}

/// Puts an active job back on the agenda for `until_ms`, or drops it. If it has changed, it is looked at again.
void job_worker::leave(std::string const& key, std::optional<std::int64_t> until_ms) {
    bool const has_changed = active_.extract(key).mapped();
    if (is_working_ && until_ms) put_down(key, {*until_ms, saves_begun_ + 1});
    if (has_changed) notice(key);
    wake();
}

} // namespace dunlin
