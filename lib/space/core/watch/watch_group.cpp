#include "watch_group.hpp"
#include "../../../pinned.hpp"
#include "../object/object.hpp"
#include <boost/asio/post.hpp>

namespace dunlin {

void watch_group::add(object_watch& w) {
    all_.push_back(w);
    log_of(w).add(w);
    if (w.is_held()) held_.push_back(w);
}

void watch_group::remove(object_watch& w) {
    log_of(w).remove(w);
    w.in_group.unlink();
    w.waits.unlink();
    w.held.unlink();
    if (!saved_.readers()) unsaved_.clear();
}

void watch_group::moved(object& to) {
    texts_.clear();
    for (auto& w : all_) w.moved(to);
}

/// Stopping a watch posts its handler. An executor that no longer runs destroys the handler at once, together with the
/// coroutine that owns the watch. That removes watches from the lists, so this loop keeps no iterator into them.
void watch_group::stop() {
    boost::intrusive_ptr<watch_group> self(this);
    for (auto left = all_.size(); left && !all_.empty(); --left) {
        auto& w = all_.front();
        all_.pop_front();
        all_.push_back(w);
        w.stop();
    }
}

bool watch_group::note(change_record const& c, bool is_saved) {
    texts_.clear();
    applied_.append(c, thresholds_);
    if (saved_.readers() && !c.ephemeral) note_for_saved(c, is_saved);
    return !std::exchange(touched_, true);
}

/// A change that needs no save still waits behind the unsaved ones, because the last change of an object decides
/// whether it is reported as erased.
void watch_group::note_for_saved(change_record const& c, bool is_saved) {
    bool needs_save = !is_saved && c.last;
    if (!needs_save && unsaved_.empty()) return saved_.append(c, thresholds_);
    bool is_new = needs_save && (unsaved_.empty() || !unsaved_.back().entries.covers(c.last));
    if (is_new && unsaved_.size() < unsaved_max) unsaved_.emplace_back();
    if (is_new) unsaved_.back().entries.add(c.last);
    unsaved_.back().changes.add(c, thresholds_);
}

void watch_group::saved(version_vector const& durable) {
    auto done = unsaved_.begin();
    for (; done != unsaved_.end(); ++done) {
        if (!std::all_of(done->entries.begin(), done->entries.end(), [&](dot d) { return durable.covers(d); })) break;
        for (auto& [key, c] : done->changes) saved_.append(c, thresholds_);
    }
    bool has_news = done != unsaved_.begin();
    unsaved_.erase(unsaved_.begin(), done);
    for (; !held_.empty() && held_.front().release(durable); held_.pop_front()) has_news = true;
    if (!has_news) return;
    ready_.splice(ready_.end(), waiting_);
    post();
}

/// An object can expire before the change is noted, so shows() comes first.
void watch_group::append_json(object const& o, std::string& out) {
    if (!o.shows()) return void(out += "null");
    if (o.in_turn || applied_.readers() < 2) return void(out += object_json(o));
    auto made = texts_.find(o.key);
    if (made == texts_.end()) {
        if (texts_.size() == texts_max) texts_.clear();
        made = texts_.emplace(o.key, object_json(o)).first;
    }
    out += made->second;
}

void watch_group::notify() {
    touched_ = false;
    ready_.splice(ready_.end(), waiting_);
    post();
}

void watch_group::look_at(object_watch& w) {
    if (w.waits.is_linked()) w.waits.unlink();
    if (!w.is_asked()) return;
    w.has_answer() ? ready_.push_back(w) : waiting_.push_back(w);
    post();
}

void watch_group::post() {
    if (posted_ || ready_.empty()) return;
    posted_ = true;
    boost::asio::post(executor_, [self = boost::intrusive_ptr<watch_group>(this)] { self->notify_some(); });
}

/// Notifies the next few ready watches. A handler may destroy watches or throw; the other watches are still notified.
void watch_group::notify_some() {
    posted_ = false;
    struct others {
        watch_group& of;
        ~others() { of.post(); }
    } later{*this};
    for (int n = 0; n < notified_at_once && !ready_.empty(); ++n) {
        auto& w = ready_.front();
        ready_.pop_front();
        if (w.has_answer())
            w.deliver();
        else
            waiting_.push_back(w);
    }
}

} // namespace dunlin
