// Options: the settings of a node. Setters can be chained, so that an expression with co_await needs no braces.
//
//   dunlin::options().data("game.db").listen("127.0.0.1:7700").join("10.0.0.1:7700")
//
// A node needs `data` or `join`. Without `listen`, it accepts no links.
#pragma once
#include "../crdt/time_span.hpp"
#include <string>
#include <vector>

namespace dunlin {

class options {
public:
    options();
    options(options const&);
    options(options&&) noexcept;
    options& operator=(options const&);
    options& operator=(options&&) noexcept;
    ~options();

    /// The path of the SQLite file. The node's identity is stored in a second file beside it. ":memory:" asks for a
    /// node that saves nothing, as in a test. Without `data`, the node needs `join`, and saved() waits for a member.
    options& data(std::string path) {
        in_memory_ = path == ":memory:";
        data_ = in_memory_ ? std::string() : std::move(path);
        return *this;
    }
    /// The address "host:port" on which the node accepts links. Default: it accepts none.
    options& listen(std::string address) {
        listen_ = std::move(address);
        return *this;
    }
    /// The address that other nodes are given instead of `listen`. Needed if they reach this node through a relay, a
    /// NAT or the port of a container.
    options& announce(std::string address) {
        announce_ = std::move(address);
        return *this;
    }
    /// Addresses of members of the cluster, separated by commas or spaces. Another call adds more. It is enough if one
    /// of them can be reached. A host name may stand for several nodes, including this node. So all nodes can use the
    /// same setting.
    options& join(std::string const& addresses);
    /// The addresses of the first members, written like `join`, to which they are added. Only a majority of these can
    /// found the cluster, and later nodes never do. Default: the nodes at the `join` addresses found it.
    options& founders(std::string const& addresses);
    /// For machines that all have the same settings, and a DNS name in `join`: how many of them found the cluster. An
    /// empty node is then not ready until it has founded one, or has the data of its cluster. Default 0: not used.
    options& expect(std::size_t machines) {
        expect_ = machines;
        return *this;
    }
    /// Says that the disk of this node ends with it. The stop of its last process is then a leave, a majority
    /// removes the node some minutes after a crash, and saved() means replicated(). Default: off.
    options& disposable(bool is) {
        disposable_ = is;
        return *this;
    }
    /// A folder that several nodes of one machine share, as the workers in Python do. They then link through sockets in
    /// it, and each builds the indexes that the others use, if they also name the same disk().
    options& folder(std::string path) {
        folder_ = std::move(path);
        return *this;
    }
    /// Makes a node without a file a script, which leaves saving and jobs to the members: it ignores job_queue::work(),
    /// and saved() waits for a member's disk even with ":memory:". Default false.
    options& save_at_members(bool does) {
        save_at_members_ = does;
        return *this;
    }
    /// The file with the cluster's key, made by `dunlin key new`. Needed to listen beyond loopback.
    options& key_file(std::string path) {
        key_file_ = std::move(path);
        return *this;
    }
    /// A name for people, shown in the status.
    options& name(std::string n) {
        name_ = std::move(n);
        return *this;
    }
    /// The memory for the objects of each space. Above it, objects without a ref are evicted. Default 256 MiB.
    options& memory(std::size_t bytes) {
        memory_ = bytes;
        return *this;
    }
    /// The memory for the objects of all spaces together. `memory` applies to each space too. Default 0: no limit.
    options& node_memory(std::size_t bytes) {
        node_memory_ = bytes;
        return *this;
    }
    /// How long a change may wait in memory before it is written to the file, if nobody waits for that. Longer delays
    /// need fewer commits, and a crash loses more unconfirmed changes. From 0 to 10 s. Default 100 ms.
    options& save_delay(time_span<std::chrono::milliseconds> d) {
        save_delay_ = d;
        return *this;
    }
    /// How long a busy node may gather changes before it sends them, if nobody waits for copies. Longer delays need
    /// less CPU time, and peers see changes later. A quiet node sends at once. From 0 to 100 ms. Default 5 ms.
    options& push_delay(time_span<std::chrono::milliseconds> d) {
        push_delay_ = d;
        return *this;
    }
    /// This node hides the `presence` of another node when it has not heard from it for this long. From 5 s to 90 s.
    /// Default 90 s, which needs no failure detector.
    options& presence_timeout(time_span<std::chrono::seconds> silence) {
        presence_timeout_ = silence;
        return *this;
    }
    /// Keeps the failure detector on, so that the statistics show a silent peer within 2 s. Default: it runs only while
    /// a feature needs it.
    options& detect_failures(bool always) {
        detect_failures_ = always;
        return *this;
    }
    /// After a crash, releases the rights that the crashed run has left in bounded counters as soon as the node has
    /// caught up. That can overspend: see docs/reference/guarantees.md.
    /// Default: they are released when that run is closed.
    options& release_after_crash(bool at_once) {
        release_after_crash_ = at_once;
        return *this;
    }
    /// After a clean stop with this option, the node spends its own rights in bounded counters while it reaches a plain
    /// majority. An old copy of its file can then overspend. Default: each run needs most other members once.
    options& trust_clean_stop(bool trusts) {
        trust_clean_stop_ = trusts;
        return *this;
    }
    /// Where the node runs, such as a data centre or a rack. Voters and the copies of a shard go to different zones.
    options& zone(std::string name) {
        zone_ = std::move(name);
        return *this;
    }
    /// Nodes with the same name here keep their files on one disk. Together they count as one copy, and have one vote.
    /// Default: each node has a disk of its own.
    options& disk(std::string name) {
        disk_ = std::move(name);
        return *this;
    }
    /// Opens each space that another node holds, except shards. That suits a node for backups. Default: only those
    /// that the program opens.
    options& all_spaces(bool holds) {
        all_spaces_ = holds;
        return *this;
    }
    /// At most so many bytes of past changes are kept, for peers that have missed them. Default 256 MiB.
    options& log_budget(std::size_t bytes) {
        log_budget_ = bytes;
        return *this;
    }
    /// How long after its start the node lets open() wait until it has synchronized with the cluster. Default 3 s.
    options& sync_deadline(time_span<std::chrono::milliseconds> d) {
        sync_deadline_ = d;
        return *this;
    }
    /// Members that have been silent for this long are removed for good, as by `dunlin remove`. Choose at least a
    /// minute, and longer than any machine may be switched off or unreachable. Default 0: never.
    options& remove_after(time_span<std::chrono::seconds> silence) {
        remove_after_ = silence;
        return *this;
    }

    /// So many members vote on decisions, if the cluster has that many. From 1 to 9; more than half
    /// must answer. If you set it, the voters are chosen at the start. Default 0: three, when they are first needed.
    options& voters(std::size_t count) {
        voters_ = count;
        return *this;
    }

    /// How long stop() lets running jobs, periodic work and shard calls go on, before it cancels them. It also hands
    /// data over for so long, but at least for 20 s. Up to a day. Default 1 s.
    options& stop_grace(time_span<std::chrono::milliseconds> d) {
        stop_grace_ = d;
        return *this;
    }

    /// Where the cluster keeps a copy of all changes: "s3://bucket/prefix" or "file:///folder". A cluster without data
    /// restores it. See docs/operating/archive.md. Default: no archive.
    options& archive(std::string address) {
        archive_ = std::move(address);
        return *this;
    }
    /// The file with the key that encrypts the archive, made by `dunlin key new`.
    options& archive_key_file(std::string path) {
        archive_key_file_ = std::move(path);
        return *this;
    }
    /// For how long each past time can be restored. Default 7 days.
    options& archive_keep(time_span<std::chrono::seconds> time) {
        archive_keep_ = time;
        return *this;
    }
    /// For a staging copy: a cluster without data restores the archive, but never writes to it. Default: off.
    options& archive_read_only(bool is) {
        archive_read_only_ = is;
        return *this;
    }
    /// Lets this cluster take the archive from the cluster that writes this generation. An error names the number.
    options& archive_take_over(std::size_t generation) {
        archive_take_over_ = generation;
        return *this;
    }

    /// Reads the variables DUNLIN_DATA, _LISTEN, _ANNOUNCE, _JOIN, _FOUNDERS, _KEY_FILE, _NAME, _ZONE, _DISK; _MEMORY,
    /// _NODE_MEMORY and _LOG_BUDGET (bytes); _SYNC_DEADLINE, _SAVE_DELAY, _PUSH_DELAY and _STOP_GRACE (milliseconds);
    /// _REMOVE_AFTER and _PRESENCE_TIMEOUT (seconds); _EXPECT; _DISPOSABLE, _DETECT_FAILURES, _TRUST_CLEAN_STOP and
    /// _RELEASE_AFTER_CRASH (0 or 1); _VOTERS; and _ARCHIVE, with _ARCHIVE_KEY_FILE, _ARCHIVE_KEEP (seconds),
    /// _ARCHIVE_READ_ONLY and _ARCHIVE_TAKE_OVER. Throws bad_option with the variable's name.
    static options from_env();

    ///@{
    /// Each getter returns the value that was set, or the default.
    std::string const& data() const { return data_; }
    bool in_memory() const { return in_memory_; } // `data` is ":memory:", and data() is empty
    std::string const& listen() const { return listen_; }
    std::string const& announce() const { return announce_; }
    std::vector<std::string> const& join() const { return join_; }
    std::vector<std::string> const& founders() const { return founders_; }
    std::size_t expect() const { return expect_; }
    bool disposable() const { return disposable_; }
    std::string const& folder() const { return folder_; }
    bool save_at_members() const { return save_at_members_; }
    std::string const& key_file() const { return key_file_; }
    std::string const& name() const { return name_; }
    std::size_t memory() const { return memory_; }
    std::size_t log_budget() const { return log_budget_; }
    std::chrono::milliseconds sync_deadline() const { return sync_deadline_; }
    std::chrono::seconds remove_after() const { return remove_after_; }
    std::size_t node_memory() const { return node_memory_; }
    std::chrono::milliseconds save_delay() const { return save_delay_; }
    std::chrono::milliseconds push_delay() const { return push_delay_; }
    std::chrono::milliseconds stop_grace() const { return stop_grace_; }
    std::chrono::seconds presence_timeout() const { return presence_timeout_; }
    bool detect_failures() const { return detect_failures_; }
    bool release_after_crash() const { return release_after_crash_; }
    bool trust_clean_stop() const { return trust_clean_stop_; }
    std::size_t voters() const { return voters_; }
    std::string const& zone() const { return zone_; }
    std::string const& disk() const { return disk_; }
    bool all_spaces() const { return all_spaces_; }
    std::string const& archive() const { return archive_; }
    std::string const& archive_key_file() const { return archive_key_file_; }
    std::chrono::seconds archive_keep() const { return archive_keep_; }
    bool archive_read_only() const { return archive_read_only_; }
    std::size_t archive_take_over() const { return archive_take_over_; }
    ///@}

private:
    std::string data_, listen_, announce_, key_file_, name_, zone_, disk_, folder_;
    std::vector<std::string> join_, founders_;
    std::size_t memory_ = std::size_t(256) << 20, log_budget_ = std::size_t(256) << 20;
    std::chrono::milliseconds sync_deadline_{3000};
    std::chrono::seconds remove_after_{0};
    std::size_t node_memory_ = 0;
    std::chrono::milliseconds save_delay_{100}, push_delay_{5}, stop_grace_{1000};
    std::chrono::seconds presence_timeout_{90};
    bool detect_failures_ = false, release_after_crash_ = false, trust_clean_stop_ = false, all_spaces_ = false;
    bool in_memory_ = false, disposable_ = false, save_at_members_ = false;
    std::size_t voters_ = 0, expect_ = 0;
    std::string archive_, archive_key_file_;
    std::chrono::seconds archive_keep_ = std::chrono::hours(7 * 24);
    bool archive_read_only_ = false;
    std::size_t archive_take_over_ = 0;
};

} // namespace dunlin
