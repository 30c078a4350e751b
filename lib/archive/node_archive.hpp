// Node archive: the archive as a feature of a node. It exists only with options::archive. It owns the parts, decides
// when a base is due, and restores the archive where the node would found an empty cluster.
//
//   job notes ──▶ waits, base maker ──▶ shipper ──▶ outbox ──▶ generation ──▶ files, peers
//
// Its procedures are not those of the node, so that they go on while the node stops.
// Threads  Used only on the executor of the node.
//
// Folder lib/archive/: continuous backups. Read next: docs/internals/archive.md, and shipper.hpp.
#pragma once
#include "base_maker.hpp"
#include "job_notes.hpp"

namespace dunlin {

class node_archive {
public:
    explicit node_archive(node_parts node);

    // ---- life. The first two are procedures of the node
    /// Call it before the links start. A node that founds a cluster by itself restores first, or throws.
    awaitable<void> start(std::string saved);
    /// Uploads the rest. Call it when all changes are saved.
    awaitable<void> finish();
    /// Takes that row of the file, before start().
    void recall_drops(bytes_view saved) { shipper_.recall_drops(saved); }
    /// A short run may stop before it has begun its generation. Only a running node can do that, so its stop waits.
    bool may_begin_generation() const;
    awaitable<void> await_generation();
    /// A stop waits for these too. Otherwise they would run again after a service has scaled to zero.
    bool has_ended_jobs() const { return jobs_.are_left(); }
    awaitable<void> await_ended_jobs();
    awaitable<bool> keeps_versions();
    /// For a run that does not write to the archive of its file. If it drops a space, the next one makes a new base.
    static void note_drops_without_it(node_parts node);
    void start_without_file();
    void halt();

    /// Makes a new base of everything. With `deletes_older`, it then checks the base, and deletes all
    /// that is older. Throws if this node does not write to the archive.
    void begin_renewal(bool deletes_older);
    /// Nothing while a renewal runs. Then why the last one has failed, or an empty text.
    std::optional<std::string> renewal() const { return renewals_ ? std::nullopt : std::optional(renewal_problem_); }
    bool writes() const { return parts_.uploads(); }

    archive_stats figures() const;
    /// The linked members that do not write to this archive.
    std::vector<node_id> members_without() const;
    /// The earliest time that can be restored.
    awaitable<std::optional<std::chrono::milliseconds>> earliest_time();

private:
    using founding_stage = archiving::peer_status::founding_stage;
    using nanoseconds = std::chrono::nanoseconds;

    node_parts const node_;
    procedures tasks_;
    archiving::archive_files files_;
    std::shared_ptr<archiving::archive_peers> const peers_;
    archiving::archive_parts const parts_;
    archiving::generation generation_{parts_};
    archiving::outbox outbox_{parts_, generation_};
    archiving::shipper shipper_{parts_, generation_, outbox_};
    archiving::archive_waits waits_{parts_, shipper_};
    archiving::job_notes jobs_{parts_, waits_};
    archiving::base_maker bases_{parts_, generation_, shipper_};
    archiving::wakeup wake_;

    std::string problem_;                         // of the last step of work()
    std::uint64_t weight_ = 0, weight_since_ = 0; // of the segments since the base with this mark
    std::string renewal_problem_;
    std::size_t renewals_ = 0; // that are running
    std::uint64_t saved_version_ = 0;
    nanoseconds next_try_{}, next_save_{}, founding_wanted_at_ = nanoseconds::min();
    std::chrono::milliseconds next_deletion_{};
    /// At each start, the node checks that the base fits its file. Nothing counts as archived before that.
    enum class base_check : std::uint8_t { due, failed, passed } base_check_ = base_check::due;
    std::uint64_t unusable_base_ = 0;               // its mark
    std::optional<std::uint64_t> saved_generation_; // the id in the file, until this run has made a base
    bool must_refresh_ = true, is_making_base_ = false, is_stopping_ = false;
    enum class restore_stage : std::uint8_t { none, partial, done } restore_ = restore_stage::none;

    std::string about(std::string const& problem) const;
    std::string problem() const;
    std::string founding_obstacle() const;
    bool is_refused() const;
    bool has_base() const;
    bool is_first_uploader() const;
    bool is_base_due() const;
    void connect_parts();
    void begin_work(bytes_view saved);
    void generation_changed();
    void heard_of(node_id const& peer);
    void take_message(node_id const& from, archiving::topic what, std::string const& bytes,
                      archiving::archive_peers::answerer answer);
    void wait(std::string const& space, nanoseconds patience, archiving::archive_waits::handler done);
    void announce();
    void save();
    awaitable<void> work();
    awaitable<void> watch();
    awaitable<void> take_step();
    bool may_lack_drop() const;
    awaitable<void> check_base();
    awaitable<bool> make_base(bool renews_all, bool forgets_lost);
    awaitable<void> make_new_base(bool deletes_older);
    awaitable<void> renew(bool deletes_older);
    awaitable<void> run(awaitable<void> work);

    bool may_found();
    awaitable<void> restore_alone();
    awaitable<void> restore_as_founder();
    awaitable<void> restore_or_begin(bool is_alone);
};

} // namespace dunlin
