#include "node_backup.hpp"
#include "../../net/explain.hpp"
#include "../call/any_waiter.hpp"
#include "ask_spaces.hpp"
#include <boost/asio/execution/outstanding_work.hpp>
#include <boost/asio/prefer.hpp>

namespace dunlin {

namespace {
boost::system::error_code backup_error(std::string const& text) {
    return reworded(node_errc::backup_failed, text, explained_by_others);
}

/// Ends the running turn, so that the backup has it. Returns false if the file lacks objects of the space.
bool prepare_for_backup(space_body& s) {
    s.turns().try_seal();
    return s.context().state.is(rows_stage::matching) && !s.objects().cold().has_unknown();
}
} // namespace

boost::system::error_code snapshot_error(boost::system::error_code ec) {
    if (ec == store_errc::busy)
        return backup_error("the node gave the backup up, because its disk is full or it wrote 1 GiB meanwhile; try "
                            "again, perhaps at another member");
    return backup_error("the data file cannot be copied; ask another member. The cause is " + ec.message());
}

backup_contents whole_shards(node_body const& node, backup_contents const* before) {
    backup_contents all;
    for (auto const& one : node.shard_figures()) {
        auto& shards = all[one.name] = {std::uint32_t(one.shards.size()), {}};
        for (std::uint32_t k = 0; k < shards.count; ++k) {
            bool const was_whole = !before || (before->contains(one.name) && before->at(one.name).whole.contains(k));
            if (was_whole && std::ranges::count(one.shards[k].holders, node.id())) shards.whole.insert(k);
        }
    }
    return all;
}

void node_body::snapshot(std::function<void(boost::system::error_code, store::snapshot_handle)> done) {
    auto const refuse = [done](std::string const& why) { done(backup_error(why), nullptr); };
    if (stopped_) return done(node_errc::stopped, nullptr);
    if (!store_) return refuse("this node has no data file; ask a member");
    if (removed_ || needs_restart_ || repair_.is_under_way())
        return refuse("this node was removed, is being repaired or must be restarted; ask another member");
    if (began_empty_ && !spaces_.at("main")->synced())
        return refuse("this node is new, and has not caught up with the cluster; wait, or ask another member");
    ask_spaces(*this, prepare_for_backup, [this, done, refuse](std::map<std::string, bool> const& is_whole) {
        if (stopped_) return done(node_errc::stopped, nullptr);
        for (auto const& [name, is] : is_whole)
            if (!is)
                return refuse("this node is fetching objects of the space '" + printable(name) +
                              "' from its peers; wait, or ask another member");
        if (store_->state() == store_state::disk_full) return done(snapshot_error(store_errc::disk_full), nullptr);
        when_written([this, done, refuse](boost::system::error_code unsaved) {
            if (unsaved || !store_) return done(snapshot_error(unsaved), nullptr);
            store_->snapshot([done, refuse](boost::system::error_code ec, store::snapshot_handle made) {
                if (ec == store_errc::busy) return refuse("another backup or export of this node runs; wait for it");
                done(ec ? snapshot_error(ec) : ec, std::move(made));
            });
        });
    });
}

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
    auto const held = [this, before = whole_shards(node_)](boost::system::error_code ec, store::snapshot_handle made) {
        if (ec) return end(ec);
        snapshot_ = std::move(made);
        backup_head const head{snapshot_->bytes, node_.seams().clock.wall_now(), whole_shards(node_, &before)};
        write([this, head] { writer_.emplace(path_, head); });
    };
    node_.snapshot(while_alive(weak_from_this(), held));
}

void node_backup::read_on() {
    if (copied_ == snapshot_->bytes) {
        snapshot_ = nullptr;
        return write([this] { writer_->finish(); });
    }
    auto const read = [this](boost::system::error_code ec, std::string bytes) {
        if (ec) return end(snapshot_error(ec));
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
            } catch (boost::system::system_error const& e) { failed = backup_error(subject_of(e)); }
            runner->deliver(while_alive(weak, [this, failed] { failed || !snapshot_ ? end(failed) : read_on(); }));
        };
    }
    runner_->wake();
}

void node_backup::end(boost::system::error_code ec) {
    if (has_ended()) return;
    runner_.reset();
    writer_.reset();
    snapshot_ = nullptr;
    boost::asio::post(executor_, [h = std::exchange(handler_, nullptr), ec]() mutable { std::move(h)(ec); });
    executor_ = nullptr;
}

} // namespace dunlin
