#include "node_backup.hpp"
#include "../../net/explain.hpp"
#include "backup_gaps.hpp"

namespace dunlin {

namespace {
bool lacks_shards(backup_contents const& all) {
    return std::ranges::any_of(all, [](auto const& one) { return one.second.whole.size() < one.second.count; });
}

class backup_thread {
public:
    std::optional<backup_writer> writer; // used only by the work
    std::string warning;                 // of the last work

    explicit backup_thread(node_context& node) : tasks_(node.tasks), runner_(node.make_runner()) {
        runner_->start([this] {
            std::unique_lock lock(mutex_);
            auto const work = std::exchange(work_, nullptr);
            lock.unlock();
            if (work) work();
            return store_runner::until_woken;
        });
    }
    /// Waits for the running work. So long work must call throw_if_ending() now and then.
    ~backup_thread() { is_ending_ = true; }
    void throw_if_ending() const {
        if (is_ending_) throw boost::system::system_error(node_errc::stopped);
    }

    /// `work` may still run while the caller unwinds, so it must capture all else by value.
    awaitable<void> run(std::function<void(backup_thread&)> work) {
        auto const problem = co_await tasks_.call<std::optional<std::string>>(&backup_thread::begin, this, work);
        if (problem) refuse_backup(*problem);
    }

private:
    procedures& tasks_;
    std::atomic<bool> is_ending_ = false;
    std::mutex mutex_;
    std::function<void()> work_; // under mutex_
    std::unique_ptr<store_runner> const runner_;

    void begin(std::function<void(backup_thread&)> const& work,
               std::function<void(std::optional<std::string>)> const& done) {
        std::lock_guard const lock(mutex_);
        work_ = [this, work, done] {
            try {
                work(*this);
                done(std::nullopt);
            } catch (boost::system::system_error const& e) { done(subject_of(e)); } catch (std::exception const& e) {
                done(e.what());
            }
        };
        runner_->wake();
    }
};

/// A backup that can start a new cluster is not replaced by one that cannot.
void spare_fuller_backup(std::string const& path, backup_head const& head, backup_thread const& thread) {
    if (!lacks_shards(head.sharded) || !is_backup(path)) return;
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
            path, [&](bytes_view, backup_head const&) { thread.throw_if_ending(); }, note);
    } catch (boost::system::system_error const&) { return; } // a damaged backup may be replaced
    if (lacks_shards(older)) return;
    throw boost::system::system_error(node_errc::backup_failed,
                                      "'" + printable(path) +
                                          "' was not replaced: it is complete, and this node has only some shards; use "
                                          "`dunlin backup`, or name another file");
}

std::vector<std::string> backup_warnings(backup_source const& from, space_set const& spaces) {
    backup_gaps gaps;
    for (auto const& [space, holders] : from.unreached)
        for (auto const& n : holders) gaps.add_unreached(space, hex_of(n));
    for (auto const& space : from.unheld)
        if (!spaces.is_shard(space)) gaps.add_unheld(space);
    auto all = gaps.warnings();
    if (from.is_disk_full) all.emplace_back("the disk of this node is full, so the copy has only what it could save");
    if (lacks_shards(from.head.sharded))
        all.emplace_back("the copy lacks shards, so it can restore only a member; `dunlin backup` gathers all");
    return all;
}
} // namespace

awaitable<void> node_backup::write(std::string path) {
    if (!running_.expired()) refuse_backup("another backup of this node is running; wait for it to finish");
    auto const thread = std::make_shared<backup_thread>(node_.context);
    running_ = thread;
    auto from = co_await take_snapshot(node_, shards_);
    auto const begin = [path, head = from.head](backup_thread& t) {
        t.writer.emplace(path, head);
        spare_fuller_backup(path, head, t);
    };
    co_await thread->run(begin);
    for (std::uint64_t copied = 0; copied < from.head.bytes;) {
        auto bytes = co_await read_snapshot(node_, from.snapshot, copied);
        copied += bytes.size();
        auto add = [bytes = std::move(bytes)](backup_thread& t) { t.writer->add(bytes); };
        co_await thread->run(std::move(add));
    }
    from.snapshot = nullptr;
    auto const* const links = node_.members.links();
    auto const check_and_rename = [identity = links ? links->roster.identity() : 0](backup_thread& t) {
        t.writer->end_part([&] { t.throw_if_ending(); });
        t.warning = t.writer->finish(identity);
    };
    co_await thread->run(check_and_rename);
    if (!thread->warning.empty()) node_.context.alarm({alarm_kind::membership, "backup: " + thread->warning});
    for (auto const& text : backup_warnings(from, node_.spaces))
        node_.context.alarm({alarm_kind::membership, "backup: " + text});
}

} // namespace dunlin
