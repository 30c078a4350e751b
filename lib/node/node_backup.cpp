#include "node_backup.hpp"
#include "../../net/explain.hpp"
#include "../backup/backup_gaps.hpp"
#include "../call/any_waiter.hpp"
#include "../call/while_alive.hpp"
#include <boost/asio/execution/outstanding_work.hpp>
#include <boost/asio/prefer.hpp>

namespace dunlin {

namespace {
bool lacks_shards(backup_contents const& all) {
    return std::ranges::any_of(all, [](auto const& one) { return one.second.whole.size() < one.second.count; });
}
} // namespace

void node_body::backup(std::string const& path, done_handler handler) {
    thread_check::scope const inside(*threads_);
    if (stopped_ || (backup_ && !backup_->has_ended())) {
        auto const why = stopped_ ? node_errc::stopped : backup_error("another backup of this node runs; wait for it");
        return boost::asio::post(executor_, [h = std::move(handler), why]() mutable { std::move(h)(why); });
    }
    auto runner = outside_ && outside_->make_runner ? outside_->make_runner(executor_) : make_store_thread(executor_);
    backup_ = std::make_shared<node_backup>(*this, path, std::move(runner), std::move(handler));
    backup_->begin();
}

call_start<nothing> node::backing_up(std::string path) const {
    return [main = main_, weak = std::weak_ptr(body()), path = std::move(path)](auto who) {
        auto const h = std::make_shared<done_handler>(handler_of(std::move(who)));
        main.when_synced([weak, path, h](boost::system::error_code failed) {
            auto const alive = weak.lock();
            if (failed || !alive) return std::move(*h)(failed ? failed : node_errc::stopped);
            alive->backup(path, std::move(*h));
        });
    };
}

node_backup::node_backup(node_body& node, std::string path, std::unique_ptr<store_runner> runner, done_handler handler)
    : node_(node), path_(std::move(path)),
      executor_(boost::asio::prefer(node.executor(), boost::asio::execution::outstanding_work.tracked)),
      handler_(std::move(handler)), runner_(std::move(runner)) {
    runner_->start([this] {
        std::unique_lock lock(mutex_);
        auto const work = std::exchange(work_, nullptr);
        lock.unlock();
        if (work) work();
        return store_runner::until_woken;
    });
}

node_backup::~node_backup() { end(node_errc::stopped); }

void node_backup::begin() {
    auto const source = std::make_shared<backup_source>(
        node_, while_alive(weak_from_this(), [this](backup_source::result from) { copy(std::move(from)); }));
    source_ = source;
    source->begin();
}

void node_backup::copy(backup_source::result from) {
    if (!from.problem.empty()) return end(backup_error(from.problem));
    backup_gaps gaps;
    for (auto const& [space, holders] : from.unreached)
        for (auto const& n : holders) gaps.add_unreached(space, hex_of(n));
    for (auto const& space : from.unheld)
        if (!node_.is_shard(space)) gaps.add_unheld(space);
    warnings_ = gaps.warnings();
    if (lacks_shards(from.head.sharded))
        warnings_.emplace_back("the copy lacks shards, so it can restore only a member; `dunlin backup` gathers all");
    snapshot_ = std::move(from.snapshot);
    write([this, head = std::move(from.head)] {
        writer_.emplace(path_, head);
        spare_fuller_backup(head);
    });
}

/// end() waits for the thread, so long work must give up.
void node_backup::throw_if_ending() const {
    if (is_ending_) throw boost::system::system_error(node_errc::stopped);
}

/// A backup that can start a new cluster is not replaced by one that cannot.
void node_backup::spare_fuller_backup(backup_head const& head) const {
    if (!lacks_shards(head.sharded) || !is_backup(path_)) return;
    backup_contents older;
    auto const note = [&](backup_head const& part) {
        for (auto const& [name, shards] : part.sharded) {
            older[name].count = shards.count;
            older[name].whole.insert(shards.whole.begin(), shards.whole.end());
        }
        return true;
    };
    try {
        read_backup(
            path_, [this](bytes_view, backup_head const&) { throw_if_ending(); }, note);
    } catch (boost::system::system_error const&) { return; } // a damaged backup may be replaced
    if (lacks_shards(older)) return;
    throw boost::system::system_error(node_errc::backup_failed,
                                      "'" + printable(path_) +
                                          "' was not replaced: it is complete, and this node has only some shards; use "
                                          "`dunlin backup`, or name another file");
}

void node_backup::read_on() {
    if (copied_ == snapshot_->bytes) {
        snapshot_ = nullptr;
        return write([this] {
            writer_->end_part([this] { throw_if_ending(); });
            writer_->finish();
        });
    }
    auto const read = [this](boost::system::error_code ec, std::string bytes) {
        if (ec) return end(backup_error(snapshot_problem(ec)));
        copied_ += bytes.size();
        write([this, bytes = std::move(bytes)] { writer_->add(bytes); });
    };
    node_.file()->read_snapshot(snapshot_, copied_, while_alive(weak_from_this(), read));
}

/// Runs `work` on the thread, and then goes on.
void node_backup::write(std::function<void()> work) {
    {
        std::lock_guard const lock(mutex_);
        work_ = [this, work = std::move(work), weak = weak_from_this(), runner = runner_.get()] {
            boost::system::error_code failed;
            try {
                work();
            } catch (boost::system::system_error const& e) {
                failed = backup_error(subject_of(e));
            } catch (std::exception const& e) { failed = backup_error(e.what()); }
            runner->deliver(while_alive(weak, [this, failed] { failed || !snapshot_ ? end(failed) : read_on(); }));
        };
    }
    runner_->wake();
}

void node_backup::end(boost::system::error_code ec) {
    if (has_ended()) return;
    is_ending_ = true;
    source_.reset();
    runner_.reset();
    writer_.reset();
    snapshot_ = nullptr;
    boost::asio::post(executor_, [h = std::exchange(handler_, nullptr), ec]() mutable { std::move(h)(ec); });
    executor_ = nullptr;
    if (ec) return;
    for (auto const& text : std::exchange(warnings_, {})) node_.alarm({alarm_kind::membership, "backup: " + text});
}

} // namespace dunlin
