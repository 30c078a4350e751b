// How the expiry sweeper finds the deadlines of objects that are not in memory. A pass first loads the objects with
// pending deltas, if it is time for that. Then it reads the rows in the order of their deadlines.
#include "expiry_sweeper.hpp"

namespace dunlin {

namespace {
constexpr std::size_t due_page_max = 64;
constexpr std::int64_t sweep_pause_ms = 10'000, pass_pause_ms = 60'000, pass_rest_ms = 1'000;
constexpr std::int64_t read_ms_max = 1; // a read that takes longer has waited, for example for room on the disk
} // namespace

// ---- when the next pass begins

void expiry_sweeper::plan_sweep(std::int64_t at_ms) {
    if (stopped_ || !started_ || !host_.has_file() || at_ms >= sweep_ms_) return;
    auto rest = std::chrono::duration_cast<std::chrono::milliseconds>(rested_ - time_.steady_now()).count();
    sweep_ms_ = std::min(sweep_ms_, std::max<std::int64_t>(at_ms, now_ms() + rest));
    wake_at(sweep_ms_);
}

void expiry_sweeper::row_ends(std::int64_t ends_ms) {
    if (ends_ms) plan_sweep(std::max(later(ends_ms, grace_ms), now_ms() + sweep_pause_ms));
}

void expiry_sweeper::cold_waits() {
    if (cold_ms_ != never_ms) return;
    cold_ms_ = now_ms() + blind_ms;
    plan_sweep(cold_ms_);
}

void expiry_sweeper::type_known() {
    cold_ms_ = now_ms();
    plan_sweep(cold_ms_);
}

// ---- watches

void expiry_sweeper::watch_begins(object_type& type) {
    auto& w = watched_[&type];
    w.since_ms = now_ms();
    look_ahead(type, w);
}

void expiry_sweeper::rows_changed() {
    for (auto& [type, w] : watched_) look_ahead(*type, w);
}

void expiry_sweeper::runs_changed(object_type& type, std::set<std::uint32_t> const& runs) {
    auto it = watched_.find(&type);
    if (it == watched_.end() || !host_.has_file()) return;
    it->second.runs.insert(runs.begin(), runs.end());
    look_ahead(type, it->second);
}

void expiry_sweeper::look_ahead(object_type const& type, watched_type& w) {
    w.is_blind = true;
    if (type.may_end) plan_sweep(now_ms());
}

bool expiry_sweeper::has_writes_of(object const& o, std::set<std::uint32_t> const& runs) {
    slot_set used;
    if (!runs.empty()) o.fields().each_slot(o.value(), used);
    bool any = false;
    used.each([&](std::uint32_t slot) { any = any || runs.contains(slot); });
    return any;
}

void expiry_sweeper::loaded(object& o) {
    changed(o);
    if (auto it = watched_.find(o.type); it != watched_.end() && !stopped_)
        report_since(o, it->second.since_ms, has_writes_of(o, it->second.runs));
}

/// Reports the object if it, or something in it, has expired after `since_ms`. Returns its next deadline.
std::int64_t expiry_sweeper::report_since(object& o, std::int64_t since_ms, bool anyway) {
    auto now = now_ms(), deadline = o.fields().deadline_ms(o.value());
    if (deadline <= since_ms) return never_ms;
    expiry_walk e{since_ms, now, [](auto, auto&, bool) { return never_ms; }, 0};
    if (deadline > now) o.fields().end(o.value(), e);
    if (anyway || deadline <= now || e.expired) {
        host_.notify_expired(o);
        has_notes_ = true;
        wake_at(now);
    }
    return deadline > now ? std::min(deadline, e.next_ms) : never_ms;
}

// ---- a pass

void expiry_sweeper::begin_pass() {
    sweeping_ = true;
    pass_began_ = time_.steady_now();
    pass_ms_ = now_ms();
    pass_has_loaded_ = pass_has_failed_ = pass_is_at_end_ = false;
    swept_ = {};
    pass_reads_ = 0;
    for (auto& [type, w] : watched_) {
        w.looks_ahead = type->may_end && std::exchange(w.is_blind, false);
        if (w.looks_ahead) cold_ms_ = pass_ms_;
    }
    if (cold_ms_ <= pass_ms_) {
        cold_ms_ = never_ms;
        cold_names_ = host_.cold_that_ends();
    }
    sweep_ms_ = cold_ms_;
    sweep();
}

/// Takes the next step of the pass: loads some objects, reads a page of rows, or ends the pass.
void expiry_sweeper::sweep() {
    if (pass_is_at_end_) return end_pass();
    auto done = count_load();
    if (cold_names_.empty())
        return host_.find_due({0, never_ms, swept_, due_page_max}, [this, done](std::vector<due_item> const* page) {
            pass_is_at_end_ = !page || page->size() < due_page_max;
            if (page && !stopped_) swept(*page);
            done(page != nullptr);
        });
    for (auto n = std::min(cold_names_.size(), due_page_max); n; --n) {
        host_.load_cold(cold_names_.back(), count_load());
        cold_names_.pop_back();
    }
    done(true);
}

/// Returns the function to call after a load. When no load is left, the pass continues.
std::function<void(bool)> expiry_sweeper::count_load() {
    ++loads_;
    ++pass_reads_;
    return [this](bool ok) {
        pass_has_failed_ = pass_has_failed_ || !ok;
        if (!--loads_ && !stopped_) sweep();
    };
}

/// Loads the objects of a page that may be erased, and those that a watch needs. Plans a pass for the others.
void expiry_sweeper::swept(std::vector<due_item> const& page) {
    auto now = now_ms();
    std::int64_t watched_until = 0;
    for (auto& [type, w] : watched_)
        if (type->may_end) watched_until = std::max(watched_until, pass_ms_ + (w.looks_ahead ? blind_ms : 0));
    for (auto& item : page) {
        auto ends = item.at.ends_ms;
        bool may_go = later(ends, grace_ms) <= now;
        if (!may_go) row_ends(ends);
        if (watched_until && ends > pass_ms_) plan_sweep(ends);
        if (!may_go && ends > watched_until) return void(pass_is_at_end_ = true);
        swept_ = item.at;
        pass_has_loaded_ = pass_has_loaded_ || may_go;
        if (may_go || is_wanted_by_watch(item)) host_.load_due(item, count_load());
    }
}

/// A row has only the first deadline of its object. If that was reported, later ones of its elements may follow.
bool expiry_sweeper::is_wanted_by_watch(due_item const& item) {
    auto it = watched_.find(host_.type_of_row(item));
    if (it == watched_.end()) return false;
    auto& [type, w] = *it;
    return w.looks_ahead || (item.at.ends_ms <= pass_ms_ && (type->may_end_below || item.at.ends_ms > w.since_ms));
}

/// The sweeper rests ten times as long as the pass has worked, so that passes leave the disk to the program.
void expiry_sweeper::end_pass() {
    for (auto& [type, w] : watched_) {
        if (std::exchange(w.looks_ahead, false) && pass_has_failed_) w.is_blind = true;
        if (pass_has_failed_ || w.is_blind) continue;
        w.since_ms = std::max(w.since_ms, std::min(pass_ms_, now_ms()));
        w.runs.clear();
    }
    sweeping_ = false;
    auto took = std::chrono::duration_cast<std::chrono::milliseconds>(time_.steady_now() - pass_began_).count();
    took = std::min<decltype(took)>(took, pass_reads_ * read_ms_max);
    rested_ =
        time_.steady_now() + std::chrono::milliseconds(std::min<std::int64_t>(pass_rest_ms + 10 * took, pass_pause_ms));
    auto next = std::exchange(sweep_ms_, never_ms);
    if (pass_has_loaded_) next = std::min<std::int64_t>(next, now_ms() + pass_pause_ms + 10 * took);
    plan_sweep(pass_has_failed_ ? std::min(next, now_ms() + sweep_pause_ms) : next);
}

} // namespace dunlin
