#include "watch_group.hpp"
#include <boost/asio/post.hpp>

namespace dunlin {

void watch_group::add(object_watch& w) {
    if (w.reports_when() == object_watch::when::saved) return with_saved_.push_back(w);
    lazy_.push_back(w);
    w.seen = end();
    ++size_;
    ++up_to_date_;
}

void watch_group::remove(object_watch& w) {
    if (w.reports_when() == object_watch::when::applied) {
        catch_up(w);
        --size_;
        --up_to_date_;
    }
    w.in_group.unlink();
    if (w.waits.is_linked()) w.waits.unlink();
}

void watch_group::moved(object& to) {
    for (auto all : {&lazy_, &with_saved_})
        for (auto& w : *all) w.moved(to);
}

/// Stopping a watch posts its handler. An executor that no longer runs destroys the handler at once, together with the
/// coroutine that owns the watch. That removes watches from the lists, so this loop keeps no iterator into them.
void watch_group::stop() {
    boost::intrusive_ptr<watch_group> self(this);
    for (auto all : {&lazy_, &with_saved_}) {
        std::remove_pointer_t<decltype(all)> left;
        left.swap(*all);
        while (!left.empty()) {
            auto& w = left.front();
            left.pop_front();
            all->push_back(w);
            catch_up(w);
            w.stop();
        }
    }
}

bool watch_group::note(change_record const& c, bool on_disk) {
    for (auto& w : with_saved_) w.note(c, on_disk);
    if (of_one_object_)
        for (auto& n : news_) object_watch::join(n, c);
    if (up_to_date_ || (size_ && !of_one_object_)) {
        news_.push_back(c);
        up_to_date_ = 0;
    }
    if (news_.size() > news_max)
        for (auto& w : lazy_) catch_up(w);
    return !std::exchange(touched_, true);
}

void watch_group::catch_up(object_watch& w) {
    if (w.reports_when() == object_watch::when::saved || w.seen == end()) return;
    for (auto n = w.seen - first_; n < news_.size(); ++n) {
        w.note(news_[n], true);
        if (of_one_object_) break;
    }
    w.seen = end();
    if (++up_to_date_ == size_) {
        first_ = end();
        news_.clear();
    }
}

void watch_group::notify() {
    touched_ = false;
    ready_.splice(ready_.end(), waiting_);
    post();
}

void watch_group::look_at(object_watch& w) {
    catch_up(w);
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
        catch_up(w);
        if (w.has_answer())
            w.deliver();
        else
            waiting_.push_back(w);
    }
}

} // namespace dunlin
