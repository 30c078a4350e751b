#include "archive_waits.hpp"

namespace dunlin::archiving {

using namespace std::chrono_literals;

void archive_waits::add(std::string space, bool includes_peers, nanoseconds patience, handler done) {
    auto const until = parts_.now() + std::min<nanoseconds>(patience, std::chrono::years(100));
    all_.push_back(
        {std::move(space), shipper_.ticket(), includes_peers ? flushes_begun_ + 1 : 0, until, std::move(done)});
    if (includes_peers && !std::exchange(is_flushing_, true)) parts_.tasks.spawn(flush_peers());
}

/// If a peer is lost meanwhile, the others upload what they have got from it. So they are asked again.
awaitable<void> archive_waits::flush_peers() {
    while (
        std::ranges::any_of(all_, [this](wait const& w) { return w.flush > last_flush_ && parts_.now() < w.until; })) {
        auto const number = ++flushes_begun_;
        auto const asked = parts_.peers.uploaders();
        auto const answers = co_await parts_.peers.ask_all(asked, topic::flush, "", 10s);
        if (answers.size() == asked.size())
            last_flush_ = number;
        else
            for (auto& w : all_) w.ticket = shipper_.ticket();
        shipper_.on_progress();
        if (answers.size() < asked.size()) co_await parts_.tasks.sleep(100ms);
    }
    is_flushing_ = false;
}

void archive_waits::look(bool has_base) {
    auto const now = parts_.now();
    std::vector<handler> ended;
    std::erase_if(all_, [&](wait& w) {
        bool const is_over = has_base && w.flush <= last_flush_ && shipper_.has_archived(w.ticket, w.space);
        if (is_over) ended.push_back(std::move(w.done));
        return is_over || now > w.until;
    });
    for (auto const& done : ended) done({});
}

void archive_waits::fail_all(boost::system::error_code why) {
    for (auto const& w : std::exchange(all_, {})) w.done(why);
}

} // namespace dunlin::archiving
