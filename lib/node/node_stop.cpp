// Node stop: stops a node, and saves all changes that it has accepted, whatever the network does. These functions run
// in this order:
//
//   stop_shards          lets open calls to shards end; at most a second
//   stop_decisions       lets running jobs end, and releases what the node owns; at most three seconds
//   leave_silent_spaces  gives up spaces whose executor does not answer for ten seconds
//   end_changes          each space, on its executor, queues all its changes for the file; later changes throw
//   save                 waits until everything is on the disk; if the disk is full, only for three more seconds
//   wait_for_peers       waits until the linked peers have the changes too, but at most two seconds
//   send_goodbye         closes each link when the other end has read everything, or after three seconds
//   close_file           checkpoints and closes the file
//   end                  stops the spaces, and answers stop()
#include "../call/while_alive.hpp"
#include "node_body.hpp"
#include <boost/asio/post.hpp>
#include <set>

namespace dunlin {

namespace {
constexpr std::chrono::seconds silence_time{10}, full_disk_time{3}, sending_time{2};
constexpr std::chrono::milliseconds sending_pause{1};

/// Returns a function that calls `then` on its call number `others` + 1. Each of `others` tasks calls it once. The
/// caller of after_all() calls it once more, so `then` also runs if there are no tasks.
std::function<void()> after_all(std::size_t others, std::function<void()> then) {
    return [left = std::make_shared<std::size_t>(others + 1), then = std::move(then)] {
        if (--*left == 0) then();
    };
}
} // namespace

node_body::next node_body::later(void (node_body::*step)()) {
    return while_alive(weak_from_this(), [this, step] { (this->*step)(); });
}

/// May be called again while the node stops: all callers are answered together.
void node_body::stop(done_handler handler) {
    thread_check::scope inside(*threads_);
    bool stopping = stopped_ && !spaces_.empty();
    stopping_.push_back(std::make_unique<done_handler>(std::move(handler)));
    if (machine_ && is_forked()) return answer_all(stopping_, node_errc::forked);
    if (stopped_ && !stopping) return answer_all(stopping_, {});
    if (stopping) return;
    stopped_ = true;
    repair_.stop();
    key_timer_.reset();
    backup_.reset();
    purge_.reset();
    next const end_work = while_alive(weak_from_this(), [this] {
        leave_silent_spaces([this, end_them = later(&node_body::end_changes), weak = weak_from_this()] {
            leave_roster(while_alive(weak, [this, end_them] { mend_file(end_them); }));
        });
    });
    stop_shards(while_alive(weak_from_this(), [this, end_work] { stop_decisions(end_work); }));
}

/// Gives up the spaces whose executor does not respond in time. The program may already have ended the thread of a
/// space, and stop() would then wait for that space for ever.
void node_body::leave_silent_spaces(next then) {
    auto silent = std::make_shared<std::set<std::string>>();
    for (auto& [name, s] : spaces_)
        if (s->executor() != executor_) silent->insert(name);
    if (silent->empty()) return then();
    auto go_on = [this, weak = weak_from_this(), silent, then = std::move(then)] {
        auto self = weak.lock();
        if (!self) return;
        stop_timer_->cancel();
        for (auto& name : std::exchange(*silent, {})) {
            alarm({"the node stops without space " + name +
                       ", whose executor does not run: what was changed last in it may be "
                       "lost; let the executor run until stop() has ended",
                   severity::error});
            silent_spaces_.push_back(spaces_.extract(name).mapped());
        }
        then();
    };
    stop_timer_ = seams_->clock.make_timer(executor_);
    stop_timer_->expires_after(silence_time, go_on);
    for (auto& name : std::set<std::string>(*silent))
        boost::asio::post(spaces_.at(name)->executor(), [to = executor_, silent, name, go_on] {
            boost::asio::post(to, [silent, name, go_on] {
                if (silent->erase(name) && silent->empty()) go_on();
            });
        });
}

/// Creates a space that is requested while it cannot be opened, for example because the node is stopping. This space
/// refuses changes with `why`.
std::shared_ptr<space_body> node_body::ended_space(std::string const& name, any_io_executor executor,
                                                   boost::system::error_code why) {
    space_setup setup;
    setup.name = name;
    setup.executor = std::move(executor);
    setup.clock = &seams_->clock;
    setup.chance = &seams_->chance;
    setup.keep = machine_;
    setup.node = id_;
    auto s = std::make_shared<space_body>(std::move(setup));
    s->own(writer_);
    s->context().stop_reason = why;
    s->stop();
    return s;
}

/// Makes each space queue its changes for the file and refuse new ones. If the file is being reopened right now, each
/// space first waits until that is done, and accepts changes meanwhile.
void node_body::end_changes() {
    auto ended = after_all(spaces_.size(), later(&node_body::save));
    for (auto& [name, s] : spaces_)
        boost::asio::post(s->executor(), [s = s, ended, to = executor_] {
            s->recovery().after_reopening([s, ended, to] {
                boost::asio::post(s->executor(), [s, ended, to] {
                    s->end_changes();
                    boost::asio::post(to, ended);
                });
            });
        });
    ended();
}

/// Queues a last write: when it is answered, all writes before it are saved. If the disk is full, the store makes room
/// and tries again.
void node_body::save() {
    bool full = store_ && store_->state() == store_state::disk_full;
    if (!full && (!store_ || store_->state() != store_state::open)) return wait_for_peers();
    saving_ = true;
    if (!stop_timer_) stop_timer_ = seams_->clock.make_timer(executor_);
    if (full) stop_timer_->expires_after(full_disk_time, [this] { saved(store_errc::disk_full); });
    store_->write(checkpoint_write{0},
                  while_alive(weak_from_this(), [this](write_result const& r) { saved(r.error); }));
}

/// Handles the result of save(). If the file has failed, it is opened once more, and the spaces write the missing data
/// again.
void node_body::saved(boost::system::error_code ec) {
    if (!std::exchange(saving_, false)) return;
    if (ec && (ec == store_errc::disk_full || saved_again_))
        alarm({"the node stops, and what was changed last could not be saved: " + about_data(ec).message(),
               severity::error});
    if (!ec || ec == store_errc::disk_full || std::exchange(saved_again_, true)) return wait_for_peers();
    mend_file(while_alive(weak_from_this(), [this] {
        auto written = after_all(spaces_.size(), later(&node_body::save));
        for (auto& [name, s] : spaces_)
            boost::asio::post(s->executor(), [s = s, written, to = executor_] {
                s->recovery().after_reopening([written, to] { boost::asio::post(to, written); });
            });
        written();
    }));
}

void node_body::wait_for_peers() {
    if (!links_) return send_goodbye();
    send_until_ = seams_->clock.steady_now() + sending_time;
    if (!stop_timer_) stop_timer_ = seams_->clock.make_timer(executor_);
    check_all_sent();
}

void node_body::check_all_sent() {
    auto all = std::make_shared<bool>(true);
    auto answered = after_all(spaces_.size(), while_alive(weak_from_this(), [this, all] {
                                  if (*all || seams_->clock.steady_now() >= send_until_) return send_goodbye();
                                  stop_timer_->expires_after(sending_pause, [this] { check_all_sent(); });
                              }));
    for (auto& [name, s] : spaces_)
        boost::asio::post(s->executor(), [s = s, all, answered, to = executor_] {
            boost::asio::post(to, [all, answered, has_sent = s->has_sent_all()] {
                *all = *all && has_sent;
                answered();
            });
        });
    answered();
}

void node_body::send_goodbye() { stop_links(later(&node_body::close_file)); }

void node_body::close_file() {
    auto then = later(&node_body::end);
    if (store_ && store_->state() != store_state::broken && store_->state() != store_state::closed)
        store_->stop(then);
    else
        then();
}

/// Stops the spaces and answers stop(). It waits for the spaces on other executors too, so that no part of the node
/// runs after that answer.
void node_body::end() {
    auto stopped = after_all(spaces_.size(), while_alive(weak_from_this(), [this] {
                                 alarm({alarm_kind::event, "the node has stopped", severity::note});
                                 answer_all(stopping_, {});
                                 drop();
                             }));
    for (auto& [name, s] : spaces_) {
        if (s->executor() == executor_) {
            stopped();
            continue;
        }
        boost::asio::post(s->executor(), [s = s, world = machine_, file = store_, to = executor_, stopped] {
            s->stop();
            boost::asio::post(to, stopped);
        });
    }
    stopped();
}

} // namespace dunlin
