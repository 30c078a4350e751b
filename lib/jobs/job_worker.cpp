#include "job_worker.hpp"
#include "../../net/explain.hpp"
#include "../decide/decisions_body.hpp"
#include "../space/features/cleanups.hpp"
#include "../space/own_objects.hpp"
#include "ended_job.hpp"

namespace dunlin {

namespace {
constexpr std::chrono::milliseconds job_retry{1000}; // after the file or the space has refused something
constexpr std::chrono::milliseconds marked_ahead_for{100};
constexpr char const* job_crash_text = "the process ended while the job was running";
} // namespace

job_worker::job_worker(std::weak_ptr<deciding::decisions_body> body, std::shared_ptr<space_body> main,
                       std::string const& queue, job_queue::handler handler, job_options const& o)
    : duty(std::move(body), std::move(main), "queue/" + queue), queue_(queue), prefix_(queue + "/"),
      handler_(std::make_shared<job_queue::handler const>(std::move(handler))), options_(o),
      type_(this->main()->type_of(struct_of<job_entry>(), true)), timer_(context().make_timer()),
      read_again_(context().make_timer()) {}

/// A node that has not caught up would run jobs that are long done. But the last member has nobody to catch up with.
void job_worker::begin() {
    auto const go_on = [this](boost::system::error_code ec) {
        auto const decisions = body();
        if (!decisions || (ec && ec != node_errc::timed_out)) return;
        bool const is_last = decisions->voters() == std::set{context().setup.node} && decisions->hears_decider() &&
                             !main()->gossip().contact().links();
        if (ec && !is_last) return begin();
        main()->features().attach(std::shared_ptr<space_observer>(shared_from_this(), this));
        if (main()->file().exists()) announce_worker(main());
        if (options_.spread())
            decisions->owned().share(key(), while_alive(weak_from_this(), [this] {
                                         if (lanes_) lanes_->sharers_changed();
                                     }));
        duty::begin();
    };
    main()->waits().for_sync(std::chrono::seconds(3), while_alive(weak_from_this(), go_on));
}

void job_worker::took_over() {
    is_working_ = true;
    options_.spread() ? begin_lanes() : rows_replaced();
}

void job_worker::begin_lanes() {
    auto const busy_for = [this](std::chrono::nanoseconds least) {
        job_lanes::some found;
        for (auto const& [key, a] : active_)
            if (!least.count() || (a.began && *a.began + least < context().now())) found.set(job_lanes::of(key));
        return found;
    };
    auto const changed = [this](bool has_gained) {
        std::erase_if(set_aside_, [&](auto const& key) { return !is_ours(key); });
        for (auto it = agenda_.begin(); it != agenda_.end();)
            if (auto const& key = (it++)->first; !is_ours(key)) strike(key);
        if (has_gained) rows_replaced();
    };
    if (auto const decisions = body())
        lanes_ = std::make_shared<job_lanes>(
            decisions, queue_,
            job_lanes::worker{[this](std::int64_t ms) { return may_run() && catch_up_to(ms); }, busy_for,
                              [this] { main()->push(); }, changed});
}

void job_worker::lost() {
    is_working_ = false;
    by_time_.clear();
    agenda_.clear();
    set_aside_.clear();
    unconfirmed_.clear();
    timer_->cancel();
    put_back(marked_);
    for (auto& line : due_) put_back(line);
    for (auto const& [key, a] : active_) unmark(a.job, a.mark);
    lanes_.reset();
}

void job_worker::caught_up() {
    for (auto const& [key, at_ms] : std::exchange(unconfirmed_, {})) put_down(key, at_ms);
    wake();
}

void job_worker::add_to(decision_stats& stats) const {
    auto const waiting = agenda_.size() + unconfirmed_.size() + active_.size() - started_;
    stats.queues.push_back({queue_, is_working_, waiting, started_, set_aside_.size(), done_, failures_});
}

// ---- the agenda

void job_worker::object_changed(object& o, object_change const&) {
    if (o.type() != &type_) return;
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
    auto const time_of = [now_ms = context().now_ms()](job_entry const& e) {
        auto const p = e.present_progress();
        if (p.is_set_aside) return std::int64_t(0);
        return p.next_ms ? p.next_ms : std::min(p.due_ms, now_ms);
    };
    auto read = [this](boost::system::error_code failed, std::map<std::string, std::int64_t> const& found) {
        is_reading_ = false;
        // A damaged job comes back with the state of a peer, and rows_replaced() follows.
        if (failed && failed != node_errc::object_unknown)
            read_again_->expires_after(job_retry, [this] { rows_replaced(); });
        if (!is_working_) return;
        // A job that is gone is struck when its turn comes.
        for (auto const& key : std::exchange(set_aside_, {})) notice(key);
        for (auto const& [key, at_ms] : found) {
            if (!is_ours(key)) continue;
            auto const it = agenda_.find(key);
            if (active_.contains(key))
                notice(key);
            else
                put_down(key, it == agenda_.end() ? at_ms : std::min(at_ms, it->second));
        }
        wake();
    };
    read_all<job_entry>(main(), time_of, while_alive(weak_from_this(), read));
}

void job_worker::notice(std::string_view key) {
    if (!is_working_ || !is_ours(key)) return;
    if (auto const it = active_.find(key); it != active_.end()) return void(it->second.has_changed = true);
    auto const it = agenda_.find(key);
    auto const now_ms = context().now_ms();
    put_down(key, it == agenda_.end() ? now_ms : std::min(now_ms, it->second));
    wake();
}

void job_worker::put_down(std::string_view key, std::int64_t at_ms) {
    strike(key);
    by_time_.emplace(at_ms, agenda_.emplace(key, at_ms).first->first);
}

void job_worker::strike(std::string_view key) {
    if (auto const it = set_aside_.find(key); it != set_aside_.end()) set_aside_.erase(it);
    if (auto const it = unconfirmed_.find(key); it != unconfirmed_.end()) unconfirmed_.erase(it);
    auto const it = agenda_.find(key);
    if (it == agenda_.end()) return;
    by_time_.erase({it->second, key});
    agenda_.erase(it);
}

// ---- steps

void job_worker::wake() {
    if (!is_working_ || std::exchange(is_posted_, true)) return;
    context().post(while_alive(weak_from_this(), [this] { step(); }));
}

void job_worker::entries_saved() {
    if (active_.size() > started_ || !agenda_.empty()) wake();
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
        main()->turns().try_seal();
        being_saved_ = main()->known().applied();
        ++saves_begun_;
    }
}

/// The wall clock may jump, so a long wait is divided.
void job_worker::step() {
    thread_check::scope const inside(context().threads());
    is_posted_ = false;
    if (!is_working_ || !may_run()) return put_back(marked_);
    if (must_read_ && !is_reading_) read_jobs();
    auto const now_ms = context().now_ms();
    mark_due();
    start_marked();
    open_due();
    if (by_time_.empty() && active_.size() == started_) return;
    auto wait = marked_.empty() ? job_retry : marked_ahead_for;
    if (!by_time_.empty() && by_time_.begin()->first > now_ms)
        wait = std::min(wait, std::chrono::milliseconds(by_time_.begin()->first - now_ms));
    timer_->expires_after(wait, [this] { wake(); });
}

std::vector<job_worker*> job_worker::workers_of_node() const {
    std::vector<job_worker*> all;
    if (auto const alive = body())
        for (auto const& d : alive->duties())
            if (auto* const worker = dynamic_cast<job_worker*>(d.get())) all.push_back(worker);
    return all;
}

template <class Struct, class Then> void job_worker::open(attempt& a, std::string key, Then then) {
    ++opening_;
    auto opened = [this, weak = weak_from_this(), space = main(), &a, then](auto failed, object* o) {
        ref<Struct> const found(space, o);
        auto const alive = weak.lock();
        if (!alive) return;
        --opening_;
        if (failed) return leave(a, context().now_ms() + job_retry.count());
        if (!is_working_ || !may_run() || space->overloaded()) return leave(a, a.at_ms);
        then(found);
    };
    main()->open(main()->type_of(struct_of<Struct>(), true), std::move(key), std::move(opened));
}

void job_worker::open_due() {
    constexpr std::size_t opening_max = 64, bytes_max = 4 << 20; // for the jobs beyond the concurrency
    auto const now_ms = context().now_ms();
    while (!by_time_.empty() && by_time_.begin()->first <= now_ms && !main()->overloaded()) {
        auto const ahead = opening_ < opening_max && bytes_ < bytes_max ? ahead_ : 0;
        if (opening_ + due_.front().size() + marked_.size() + started_ >= options_.concurrency() + ahead) return;
        auto const [at_ms, key] = *by_time_.begin();
        if (lanes_ && (!is_ours(key) || lanes_->is_closing(key))) {
            std::string const kept(key);
            is_ours(kept) ? put_down(kept, now_ms + job_retry.count()) : strike(kept);
            continue;
        }
        auto& a = active_.emplace(key, attempt{std::string(key), at_ms}).first->second;
        strike(a.key);
        open<job_entry>(a, a.key, [this, &a](ref<job_entry> const& job) {
            a.job = job;
            look_at(a);
        });
    }
}

/// The queue must run empty for a job that is `alone`. Beside a long job, that would hold up all others.
bool job_worker::lets_others_pass(attempt const& lone) const {
    constexpr std::chrono::seconds long_job{5};
    constexpr std::chrono::hours patience{1}; // the queue may never be without a long job
    auto const now = context().now();
    auto const is_long = [since = now - long_job](auto const& one) {
        return one.second.began && one.second.began < since && !one.second.is_overdue;
    };
    return now < lone.lined_up + patience && std::ranges::any_of(active_, is_long);
}

void job_worker::mark_due() {
    using enum job_caution;
    auto const node_has = [this](job_caution least) {
        return std::ranges::any_of(workers_of_node(), [least](job_worker const* w) {
            return *std::max_element(w->admitted_.begin() + int(least), w->admitted_.end()) > 0;
        });
    };
    for (auto const caution : {alone, in_turn, suspect, none}) {
        auto const bars_it = caution == alone ? suspect : caution == in_turn ? in_turn : alone;
        auto& line = due_[std::size_t(caution)];
        if (caution == alone && !line.empty() && lets_others_pass(*line.front())) continue;
        while (!line.empty() && (caution == none || !node_has(bars_it))) {
            auto const room = caution == alone ? std::min<std::size_t>(1 + overdue_, options_.concurrency())
                                               : options_.concurrency() + (caution == none ? ahead_ : 0);
            if (admitted_[std::size_t(alone)] || marked_.size() + started_ >= room || main()->overloaded()) return;
            auto& a = *line.front();
            line.pop_front();
            if (!is_still_due(a)) {
                leave(a, a.at_ms);
                continue;
            }
            a.mark = job_mark(context().writer(), a.serial, caution);
            if (main()->file().exists()) a.job->marks.insert(a.mark);
            if (a.job->is_reminder() && !a.job->has_replaced_run()) a.job->begun = a.job->present_run();
            a.save = saves_begun_ + 1;
            ++admitted_[std::size_t(caution)];
            marked_.push_back(&a);
        }
    }
}

void job_worker::start_marked() {
    if (marked_.empty()) return;
    is_saved(marked_.back()->save); // the next save goes on while these jobs run
    while (!marked_.empty() && started_ < options_.concurrency() && is_saved(marked_.front()->save) && may_run()) {
        auto& a = *marked_.front();
        marked_.pop_front();
        is_still_due(a) ? start(a) : leave(a, a.at_ms);
    }
    if (started_ < options_.concurrency() || context().now() < last_start_ + 2 * marked_ahead_for) return;
    // The jobs have become slow, and a crash should not count for those that only wait.
    ahead_ = 0;
    put_back(marked_);
    put_back(due_.front());
}

void job_worker::put_back(std::deque<attempt*>& stage) {
    for (auto* const a : std::exchange(stage, {})) leave(*a, a->at_ms);
}

// ---- one job

void job_worker::look_at(attempt& a) {
    a.has_changed = false;
    a.serial = a.job->present_order().serial;
    if (!a.serial) {
        if (a.job.exists()) a.job.erase(); // only a late note of a worker is left
        return leave(a, std::nullopt);
    }
    if (!a.job->is_unique()) return line_up(a);
    open<job_id_entry>(a, job_id_key(queue_, a.job->given->id), [this, &a](auto const& id) { look_at_id(a, id); });
}

void job_worker::look_at_id(attempt& a, ref<job_id_entry> const& id) {
    auto const now_ms = context().now_ms();
    if (a.job->order->serial != a.serial) return leave(a, a.at_ms);
    if (auto const* const first = repeated_push(*id, *a.job)) {
        if (has_other_payload(*first, *a.job)) return refuse(a);
        a.job.erase();
        return leave(a, std::nullopt);
    }
    note_push(id, *a.job, now_ms, false);
    // To cancel an earlier dead letter must not cancel this job.
    auto const same_id = a.key.substr(0, a.key.size() - key_ending_bytes + 1);
    std::vector<std::string> const earlier(set_aside_.lower_bound(same_id), set_aside_.lower_bound(same_id + 'g'));
    for (auto const& key : earlier)
        change_object<job_entry>(main(), key, [name = a.job->given->id](ref<job_entry> const& dead) {
            if (dead->given->id == name && !dead->given->is_apart) dead->given = given_job_id{name, 0, 0, true};
        });
    constexpr std::int64_t other_push_ms = 100; // a later push was seen first, and may be running
    if (!active_ids_.insert(id.key()).second) return leave(a, now_ms + other_push_ms);
    a.id = id;
    line_up(a);
}

/// The repeats of such a push share one dead letter.
void job_worker::refuse(attempt& a) {
    auto key = std::string(without_key_ending(a.key)) + key_ending(hash64(a.job->order->payload));
    open<job_entry>(a, std::move(key), [this, &a](ref<job_entry> const& dead) {
        if (a.job->order->serial != a.serial) return leave(a, a.at_ms);
        if (!dead->order->serial) {
            dead->order = a.job->order.value();
            dead->given = given_job_id{a.job->given->id, 0, 0, true};
            auto p = a.job->present_progress();
            p.error = "it has not run, because an earlier push has its id and another payload";
            p.failures = std::max<std::uint64_t>(p.failures, 1);
            set_aside(dead, std::move(p), "");
        }
        a.job.erase();
        leave(a, std::nullopt);
    });
}

void job_worker::line_up(attempt& a) {
    using enum job_caution;
    auto const p = a.job->present_progress();
    if (p.is_set_aside) {
        set_aside_.insert(a.key);
        return leave(a, std::nullopt);
    }
    if (p.next_ms > context().now_ms()) return leave(a, p.next_ms);
    if (p.next_ms && !catch_up_to(p.next_ms)) {
        unconfirmed_.emplace(a.key, a.at_ms);
        return leave(a, std::nullopt);
    }
    if (a.job->order->period_ms && !a.job->schedule()) {
        record_failure(a, "this machine lacks the time zone '" + a.job->zone->name + "'; install tzdata", 1, true);
        return leave(a, a.at_ms);
    }
    auto const crashes = crashes_of(*a.job, *main());
    if (crashes.strictest >= in_turn) {
        record_failure(a, job_crash_text, crashes.count, crashes.strictest == alone);
        return leave(a, a.at_ms);
    }
    a.crashes = crashes.count;
    bool const was_blamed = p.error == job_crash_text;
    bool const is_last = options_.attempts() && p.failures + a.crashes + 1 >= options_.attempts();
    if (!a.job->marks.empty()) a.caution = suspect;
    if (was_blamed || a.crashes > 1) a.caution = in_turn;
    if ((was_blamed || a.crashes) && is_last) a.caution = alone;
    a.bytes = a.job->present_order().payload.size();
    bytes_ += a.bytes;
    a.lined_up = context().now();
    due_[std::size_t(a.caution)].push_back(&a);
    wake();
}

bool job_worker::is_still_due(attempt const& a) const {
    if (a.id && repeated_push(*a.id, *a.job)) return false;
    auto const p = a.job->present_progress();
    return p.serial == a.serial && !p.is_set_aside && p.next_ms <= context().now_ms();
}

/// A job that ignores its time limit has failed, but keeps its place until it ends.
void job_worker::start(attempt& a) {
    ++started_;
    a.began = last_start_ = context().now();
    auto work = [handler = handler_, shown = a.job->shown(a.key.substr(prefix_.size()), 1 + a.crashes)] {
        return (*handler)(shown);
    };
    auto done = [this, &a](ending const& how) { finish(a, how); };
    auto late = [this, &a](ending const& how) {
        a.is_overdue = true;
        ++overdue_;
        --admitted_[std::size_t(a.caution)];
        if (!main()->overloaded()) record(a, how);
    };
    run(std::move(work), options_.time_limit(), done, late);
}

/// The job stays active until the result is written, so that it does not run again meanwhile.
void job_worker::finish(attempt& a, ending const& how) {
    constexpr std::size_t ahead_max = 1024;
    if (main()->overloaded()) {
        auto again = [this, &a, how](boost::system::error_code ended) {
            if (!ended) return finish(a, how);
            --started_;
            leave(a, std::nullopt);
        };
        return main()->waits().for_room(while_alive(weak_from_this(), again));
    }
    record(a, how);
    auto const took = std::max(context().now() - a.began.value_or(last_start_), instant(1));
    auto const begin_soon = std::int64_t(options_.concurrency()) * marked_ahead_for / took;
    ahead_ = std::min({ahead_ + 4, ahead_max, std::size_t(begin_soon)});
    --started_;
    a.has_changed = false;
    leave(a, a.job.exists() ? std::optional(context().now_ms()) : std::nullopt);
}

void job_worker::record(attempt& a, ending const& how) {
    auto const& job = a.job;
    // A schedule that was cancelled and set again may have the same serial number.
    if (job->present_order().serial != a.serial || (job->is_reminder() && !job->begun->serial)) return;
    if (how.error) {
        if (!how.was_cancelled && !std::exchange(a.has_failed, true)) record_failure(a, *how.error, 1, true);
        return;
    }
    ++done_;
    auto const now_ms = context().now_ms();
    if (context().setup.wants_note_of_job()) note_end(a);
    if (a.id) note_push(a.id, *job, now_ms, true);
    if (!job->has_replaced_run()) {
        auto const times = job->order->period_ms > 0 ? job->schedule() : std::nullopt;
        if (!times) return job.erase();
        // If the zone of the schedule has just changed, its next time may be only an hour after this run.
        auto const due_ms = times->after(std::max(now_ms, job->present_progress().due_ms + times->period_ms / 2));
        job->progress = job_progress{a.serial, due_ms, due_ms, 0, false, {}};
    }
    job->begun = job_order();
    job->marks.clear();
}

void job_worker::note_end(attempt const& a) {
    auto& type = main()->type_of(struct_of<ended_job_entry>(), true);
    ref<ended_job_entry> const note(main(), &main()->objects().create(type, new_key(context())));
    note->key = a.key;
    note->order = a.job->present_run();
    if (!a.job->given->id.empty()) note->given = a.job->given.value();
    note->began_ms =
        context().now_ms() - (context().now() - a.began.value_or(last_start_)) / std::chrono::milliseconds(1);
}

void job_worker::record_failure(attempt& a, std::string error, std::uint64_t count, bool may_set_aside) {
    failures_ += count;
    auto p = a.job->present_progress();
    p.error = std::move(error);
    p.failures += count;
    auto const pause = deciding::pause_after(p.failures, options_.first_pause(), options_.longest_pause());
    p.next_ms = context().now_ms() + pause.count();
    // Between two attempts, remind() replaces a failing run.
    if (a.job->begun->serial && !a.job->has_replaced_run() && !a.is_overdue) a.job->begun = job_order();
    a.job->marks.clear();
    if (!may_set_aside || !options_.attempts() || p.failures < options_.attempts())
        return void(a.job->progress = std::move(p));
    if (a.id) free_id(a.id, *a.job, context().now_ms());
    auto const when = " after attempt " + std::to_string(p.failures);
    if (!a.job->has_replaced_run()) return set_aside(a.job, std::move(p), when);
    // It must not hold up the time that has replaced it.
    auto const name = a.key + key_ending(context().setup.chance->next());
    ref<job_entry> const dead(main(), &main()->objects().create(type_, name));
    auto run = a.job->present_run();
    run.period_ms = 0;
    dead->order = std::move(run);
    dead->given = given_job_id{a.key.substr(prefix_.size()), 0, 0, true};
    a.job->begun = job_order();
    set_aside(dead, std::move(p), when);
}

void job_worker::set_aside(ref<job_entry> const& job, job_progress p, std::string const& when) {
    auto given = job->given.value();
    node_alarm alarm{alarm_kind::job,
                     "the job '" + printable(given.id.empty() || given.is_apart ? job.key() : prefix_ + given.id) +
                         "' was set aside" + when +
                         "; `dunlin jobs retry` starts it again. The last error was: " + printable(p.error)};
    alarm.cause = key();
    context().setup.alarm(std::move(alarm));
    if (std::exchange(given.unique_ms, 0)) job->given = std::move(given);
    p.is_set_aside = true;
    job->progress = std::move(p);
}

void job_worker::unmark(ref<job_entry> const& job, std::string const& mark) {
    if (mark.empty() || !job->marks.contains(mark)) return;
    if (!main()->overloaded()) return void(job->marks.erase(mark));
    main()->waits().for_room(while_alive(weak_from_this(), [this, job, mark](boost::system::error_code ended) {
        if (!ended) unmark(job, mark);
    }));
}

/// Puts an active job back on the agenda for `until_ms`, or drops it. If it has changed, it is looked at again.
void job_worker::leave(attempt& a, std::optional<std::int64_t> until_ms) {
    auto const kept = active_.extract(a.key);
    auto const& was = kept.mapped();
    bytes_ -= was.bytes;
    if (was.id) active_ids_.erase(was.id.key());
    if (was.is_overdue) --overdue_;
    if (!was.mark.empty() && !was.is_overdue) --admitted_[std::size_t(was.caution)];
    unmark(was.job, was.mark);
    if (is_working_ && until_ms) put_down(was.key, *until_ms);
    if (was.has_changed) notice(was.key);
    if (was.caution != job_caution::none)
        for (auto* const other : workers_of_node())
            if (other != this) other->wake(); // their turn comes first
    wake();
}

} // namespace dunlin
