// How the expiry sweeper finds the deadlines of objects that are not in memory. A pass first loads the objects with
// pending deltas, if it is time for that. Then it reads the rows in the order of their deadlines.
#include "../core/object/hash_order.hpp"
#include "expiry_sweeper.hpp"

namespace dunlin {

namespace {
constexpr std::size_t due_page_max = 64;
constexpr std::size_t reported_max = 4'096; // more keys than a watch names before it says "list again"
constexpr std::int64_t sweep_pause_ms = 10'000, pass_pause_ms = 60'000, pass_rest_ms = 1'000;
constexpr std::int64_t read_ms_max = 1; // a read that takes longer has waited, for example for room on the disk
} // namespace

// ---- when the next pass begins

void expiry_sweeper::plan_sweep(std::int64_t at_ms) {
    if (stopped_ || !started_ || !file_.exists() || at_ms >= sweep_ms_) return;
    auto rest = std::chrono::duration_cast<std::chrono::milliseconds>(rested_ - time_.steady_now()).count();
    sweep_ms_ = std::min(sweep_ms_, std::max<std::int64_t>(at_ms, now_ms() + rest));
    wake_at(sweep_ms_);
}

void expiry_sweeper::row_queued(std::int64_t ends_ms) {
    if (ends_ms) plan_sweep(std::max(later(ends_ms, grace_ms), now_ms() + sweep_pause_ms));
}

void expiry_sweeper::cold_waits() {
    if (cold_ms_ != never_ms) return;
    cold_ms_ = now_ms() + blind_ms;
    plan_sweep(cold_ms_);
}

void expiry_sweeper::type_declared(object_type& type) {
    if (!type.may_end) return;
    for (auto o : type.by_hash->all()) changed(*o); // these have moved to new addresses
    cold_ms_ = now_ms();
    plan_sweep(cold_ms_);
}

// ---- watches

void expiry_sweeper::watch_begins(object_type& type) {
    auto& w = watched_[&type];
    w.since_ms = now_ms();
    look_ahead(type, w);
}

void expiry_sweeper::rows_replaced() {
    if (objects_.cold().replayed.size() && !pending_with_deadlines().empty()) cold_waits();
    for (auto& [type, w] : watched_) look_ahead(*type, w);
}

/// These runs have got or lost their lease. Reports the cold objects that they have written, if watched.
void expiry_sweeper::runs_changed(object_type& type, std::set<std::uint32_t> const& runs) {
    auto it = watched_.find(&type);
    if (it == watched_.end() || !file_.exists()) return;
    it->second.runs.insert(runs.begin(), runs.end());
    look_ahead(type, it->second);
}

void expiry_sweeper::look_ahead(object_type const& type, watched_type& w) {
    w.is_blind = true;
    w.reported_ms.clear();
    if (type.may_end) plan_sweep(now_ms());
}

bool expiry_sweeper::has_writes_of(object const& o, std::set<std::uint32_t> const& runs) {
    slot_set used;
    if (!runs.empty()) o.fields().each_slot(o.value(), used);
    bool any = false;
    used.each([&](std::uint32_t slot) { any = any || runs.contains(slot); });
    return any;
}

/// A program opens the object that a watch reports. If memory is short, that loads the object again. So a load must not
/// repeat the report of an earlier one, or the two would drive each other until the next pass.
void expiry_sweeper::object_loaded(object& o) {
    if (!o.type()->may_end) return;
    changed(o);
    auto it = watched_.find(o.type());
    if (it == watched_.end() || stopped_) return;
    auto& w = it->second;
    auto const now = now_ms();
    auto const earlier = w.reported_ms.find(o.key);
    auto const found = earlier == w.reported_ms.end() ? report_since(o, w.since_ms, has_writes_of(o, w.runs))
                                                      : report_since(o, earlier->second, false);
    if (!found.is_reported) return;
    if (w.reported_ms.size() == reported_max) w.reported_ms.clear();
    w.reported_ms[o.key] = now;
}

/// Reports the object if it, or something in it, has expired after `since_ms`.
expiry_sweeper::finding expiry_sweeper::report_since(object& o, std::int64_t since_ms, bool anyway) {
    auto now = now_ms(), deadline = o.fields().deadline_ms(o.value());
    if (deadline <= since_ms) return {};
    expiry_walk e{since_ms, now, [](auto, auto&, bool) { return never_ms; }, 0};
    if (deadline > now) o.fields().end(o.value(), e);
    bool const is_news = anyway || deadline <= now || e.expired;
    if (is_news) {
        report(o);
        has_notes_ = true;
        wake_at(now);
    }
    return {is_news, deadline > now ? std::min(deadline, e.next_ms) : never_ms};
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
        cold_names_ = pending_with_deadlines();
    }
    sweep_ms_ = cold_ms_;
    sweep();
}

/// Takes the next step of the pass: loads some objects, reads a page of rows, or ends the pass.
void expiry_sweeper::sweep() {
    if (pass_is_at_end_) return end_pass();
    auto done = count_load();
    if (cold_names_.empty())
        return find_due([this, done](std::vector<due_item> const* page) {
            pass_is_at_end_ = !page || page->size() < due_page_max;
            if (page && !stopped_) swept(*page);
            done(page != nullptr);
        });
    for (auto n = std::min(cold_names_.size(), due_page_max); n; --n) {
        objects_.visit(*cold_names_.back().type, cold_names_.back().key,
                       [this, loaded = count_load()](object* o, bool has_failed) {
                           if (o) look_at(*o);
                           loaded(!has_failed);
                       });
        cold_names_.pop_back();
    }
    done(true);
}

/// The cold objects that have pending deltas, if their types can have deadlines.
std::vector<type_and_key> expiry_sweeper::pending_with_deadlines() const {
    auto all = objects_.cold().with_deltas();
    std::erase_if(all, [](auto& name) { return !name.type->may_end; });
    std::sort(all.begin(), all.end());
    return all;
}

/// Reads the next page of the rows that have deadlines, earliest first. Passes null if they cannot be read now.
void expiry_sweeper::find_due(std::function<void(std::vector<due_item> const*)> done) {
    if (context_.state.is_rebuilding() || !file_.readable_number())
        return context_.post([done = std::move(done)] { done(nullptr); });
    auto ask = [this, query = due_query{file_.number(), never_ms, swept_, due_page_max}, done](auto&&...) {
        file_->due(query,
                   file_.answer([done](auto ec, std::vector<due_item> const& page) { done(ec ? nullptr : &page); }));
    };
    // The store answers reads before queued writes, so the first page waits for the rows of cold objects.
    bool waits = !swept_.ends_ms && objects_.rows().has_objects() && !file_.error();
    waits ? file_.after_queued_writes(ask) : ask();
}

/// Null if the row is damaged.
object_type* expiry_sweeper::type_of_row(due_item const& item) {
    auto name = file_->name(name_kind::type, item.type);
    return !name.empty() && object_hash(name, item.key) == item.hash ? &types_.named(name) : nullptr;
}

/// The deadline in a row is only a hint, so the object is checked in memory. The row is written again if its deadline
/// is too late, or has passed without reason.
void expiry_sweeper::load_due(due_item const& item) {
    auto type = type_of_row(item);
    auto done = count_load();
    if (!type) return context_.post([done] { done(true); });
    objects_.visit(*type, item.key, [this, ends_ms = item.at.ends_ms, done](object* o, bool has_failed) {
        if (o) look_at(*o);
        if (o && !o->saving().is_dirty() && !o->in_turn) {
            auto first = first_deadline_ms(*o);
            if (first < ends_ms || (first > ends_ms && ends_ms <= now_ms())) objects_.saver().changed_without_entry(*o);
        }
        done(!has_failed);
    });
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
        if (!may_go) row_queued(ends);
        if (watched_until && ends > pass_ms_) plan_sweep(ends);
        if (!may_go && ends > watched_until) return void(pass_is_at_end_ = true);
        swept_ = item.at;
        pass_has_loaded_ = pass_has_loaded_ || may_go;
        if (may_go || is_wanted_by_watch(item)) load_due(item);
    }
}

/// A row has only the first deadline of its object. If that was reported, later ones of its elements may follow.
bool expiry_sweeper::is_wanted_by_watch(due_item const& item) {
    auto it = watched_.find(type_of_row(item));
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
        w.reported_ms.clear();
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
