// Data file: the store of a node, and what the file says about the node itself: its identity, the number of its run,
// and its cluster. It opens the file, moves aside one that must not be used, and opens it again after a failure.
//
//   closed ──▶ open ──▶ failed ◀──▶ reopening       From each of these three, the file can be `lost`: it was damaged,
//                ▲────────┘                         deleted or replaced. This run then saves nothing more.
//
// A node without a file has this part too, with a new identity and no store.
//
// Folder lib/node/file/: the data file of a node. Read next: file_content.hpp (what a start finds).
#pragma once
#include "../../store/store.hpp"
#include "../context/node_context.hpp"
#include "file_trust.hpp"
#include "node_identity.hpp"
#include "repair_order.hpp"

namespace dunlin {

class data_file {
public:
    using error_code = boost::system::error_code;

    explicit data_file(node_context& node);

    std::function<void(error_code)> on_failed;
    std::function<void()> on_full;
    std::function<void(file_content&, store_summary const&)> on_reopened;

    /// Null without a file, and when the node has stopped. A space on another executor shares it until it has stopped.
    std::shared_ptr<dunlin::store> const& store() const { return store_; }
    node_identity& identity() { return identity_; }
    file_trust& trust() { return trust_; }
    node_id const& id() const { return identity_.id(); }
    writer_id const& writer() const { return writer_; }
    /// The next run of this node must have a greater number than this.
    std::uint32_t highest_run() const { return std::max(writer_.run, run_noted_); }
    /// Empty until the file or a peer has named it. See cluster_id in net/link/link.hpp.
    std::optional<std::uint64_t> cluster() const { return cluster_; }
    bool may_be_restored() const { return cluster_.value_or(0) || !node_.settings.archive().empty(); }
    /// The repair that this run completes.
    std::optional<repair_order> const& order() const { return order_; }
    /// Set if an earlier run has begun to remove this node.
    std::optional<node_id> const& heir() const { return heir_; }
    /// Addresses of the cluster that has removed the node of this path, until its successor has found a cluster.
    std::vector<std::string> const& former_peers() const { return former_peers_; }
    /// True if this join address has led to a member, in any run since it was set.
    bool has_used_seed(std::string const& seed) const { return std::ranges::count(used_seeds_, seed) > 0; }
    bool began_empty() const { return began_empty_; }
    /// True if the file is a copy of that of a sibling, and this is its first run (lib/tool/file_loan.hpp).
    bool is_copy() const { return is_copy_; }
    /// Call it when all marks of a copy are queued. Throws if they cannot be saved.
    awaitable<void> adopt_copy();
    /// A sibling is copying this snapshot.
    std::weak_ptr<store_snapshot const> lent;
    /// Until then, there may be a copy whose node is no member yet.
    std::chrono::nanoseconds copied_until = std::chrono::nanoseconds::min();
    /// True if the node expects no peer that fills its file.
    bool is_alone() const;
    /// False while the disk is full or hangs, or the file has failed. True without a file.
    bool can_save() const;
    /// True if the file has failed, and was not found whole since.
    bool is_doubtful() const { return stage_ != stage::open || store_->state() == store_state::broken; }
    std::string const& path() const { return path_; }
    bool is_simulated() const { return node_.outside && !node_.outside->vfs.empty(); }
    /// How texts name the file: DUNLIN_DATA 'game.db'.
    std::string name() const;
    error_code about(error_code ec) const;

    /// Calls `then` when all writes so far are on disk, or have failed. Without a file, calls it at once.
    void when_written(std::function<void(error_code)> then);
    /// The same for a procedure. Returns timed_out after `patience`.
    awaitable<error_code> written(std::optional<std::chrono::seconds> patience = {});
    void note_run(std::uint32_t run);
    void note_seed(std::string const& seed);
    void note_heir(node_id const& heir);
    /// The next start moves the file aside, and joins these addresses.
    void note_removal(std::vector<std::string> const& peers);
    /// Call it when the node has found a cluster.
    void forget_former_peers();
    void join_cluster(std::uint64_t id);
    [[nodiscard]] bool write_order(repair_order const& order);
    [[nodiscard]] bool erase_order();

    // ---- life
    void check_path() const;
    /// Opens the file, and begins a new run in it. If it throws, it may be called again.
    awaitable<std::shared_ptr<file_content>> open();
    awaitable<error_code> give_up(error_code why);
    awaitable<void> mend();
    awaitable<error_code> save();
    awaitable<void> close();
    /// Waits for the running step of the store's thread. Nothing more is saved.
    void drop();

private:
    enum class stage : std::uint8_t { closed, open, failed, reopening, lost, closing };

    node_context& node_;
    std::string const path_; // absolute, because the program may change its working directory
    node_identity identity_{node_, path_};
    std::shared_ptr<dunlin::store> store_;
    file_trust trust_{store_};
    stage stage_ = stage::closed;
    writer_id writer_;
    std::uint32_t run_before_ = 0; // the latest run of a file that was moved aside
    std::uint32_t run_noted_ = 0;  // the latest run that spaces have written to the file
    std::optional<std::uint64_t> cluster_;
    std::optional<repair_order> order_;
    std::optional<node_id> heir_;
    std::vector<std::string> former_peers_, used_seeds_;
    bool began_empty_ = true; // no earlier run has used the file
    bool is_copy_ = false;
    std::unique_ptr<timer> reopen_timer_;
    std::chrono::seconds reopen_delay_{1};
    std::function<void()> after_reopening_, give_up_writing_; // they end the waits of mend() and written()

    void enter(stage next);
    store_options file_options() const;
    void refuse_copy() const;
    void check_restored(std::string const& owner);
    void write_run();
    ring_terms terms_of_ring(file_content const& found) const;
    awaitable<std::shared_ptr<file_content>> read();
    void was_moved_aside(file_content const& old, std::string const& to);
    std::string note(char const* name) const;
    void take_order(std::uint32_t run);
    void store_is(store_state s, error_code ec);
    void failed(error_code ec);
    void lose(std::string const& why);
    void reopen();
    void reopened(file_content& found, error_code ec, store_summary const& summary);
};

} // namespace dunlin
