// Space waits: keeps the handlers of callers that wait for a space. A caller can wait until a change is saved, until a
// change has enough copies, until the space has caught up with the cluster or has some entry, or until it has room.
//
// Each handler is called once: with the answer, or with operation_aborted as soon as its caller cancels it. The handler
// is posted, because it may change objects, seal, stop or destroy the space. Only the handlers that wait for a save
// of this run are called directly, in entries_saved(), because they are on the path of every saved change.
//
// Cost     Waiting for the save of a change of this run costs O(1). Other waits for saves are checked at each commit.
// Threads  Used only on the executor of the space.
#pragma once
#include "space_parts.hpp"
#include <boost/asio/any_completion_handler.hpp>
#include <chrono>
#include <deque>
#include <functional>
#include <memory>
#include <vector>

namespace dunlin {

class space_waits final : public space_observer {
public:
    using error_code = boost::system::error_code;
    using nanoseconds = std::chrono::nanoseconds;

    explicit space_waits(space_parts const& parts)
        : context_(parts.context), file_(parts.file), log_(parts.log), gossip_(parts.gossip), turns_(parts.turns) {}

    // ---- waits for programs and the node. If there is nothing to wait for, the handler is posted at once
    void for_saving(dot change, done_handler handler);
    void for_copies(dot change, std::size_t copies, nanoseconds deadline, done_handler handler);
    /// Waits until the archive has all entries so far.
    void for_archive(nanoseconds deadline, done_handler handler);
    /// An error if the space can never have so many.
    error_code refusal_of_copies(std::size_t copies) const;
    void for_sync(nanoseconds deadline, done_handler handler);
    /// Waits until the program may read: the space is synced, or `deadline` has passed since the first such wait, or
    /// since begin_first_wait(). While the first state is missing, it waits longer, and then fails.
    void for_data(nanoseconds deadline, done_handler handler);
    /// An error while the first state is missing.
    error_code lack_of_data() const;
    /// True after a start while open() would wait for the cluster: the peers may have changes that this copy lacks.
    bool awaits_first_contact() const;
    void begin_first_wait() { left_of_first_wait({}); }
    void for_room(done_handler handler);
    /// Waits until the space has read from the file what it needs to begin.
    void for_start(done_handler handler);
    /// Waits until the space has applied enough entries, or knows of enough copies, that `has_them` returns true.
    void for_entries(std::function<bool()> has_them, nanoseconds deadline, done_handler handler);

    std::size_t size() const {
        return saved_.size() + copied_.size() + synced_.size() + for_room_.size() + for_entries_.size() +
               for_start_.size();
    }

    // ---- events
    void entry_logged(entry const&, bool remote) override {
        if (remote && !for_entries_.empty()) check_entries();
    }
    void state_joined(std::map<std::string, changes_by_key> const&) override { check_entries(); }
    void runs_closed() override { check_entries(); }
    void entries_saved() override;
    void copies_changed() override;
    void row_saved() override { check_room(); }
    void synced() override;
    void started() override;
    void file_failed() override { fail_saving(file_.unsaved()); }
    void draining() override;
    void shut_out() override { fail_all(context_.ended()); }
    void stopped() override { fail_all(context_.stop_reason); }

private:
    using kept = std::shared_ptr<done_handler>;
    struct wait {
        kept handler;
        dot change;
        std::size_t copies = 0;
        std::unique_ptr<timer> deadline;
        std::function<bool()> is_over{};
        nanoseconds length{}; // these two take the place of `deadline` in a wait for copies
        instant ends = instant::max();
    };
    space_context& context_;
    space_file& file_;
    space_log& log_;
    gossip_runner const& gossip_;
    space_turns& turns_;
    std::deque<wait> saved_; // waits for this run's entries to be saved, ordered by entry number
    std::vector<wait> copied_, synced_, for_room_, for_entries_, for_start_;
    std::unique_ptr<timer> copies_timer_;
    instant copies_watched_until_ = instant::max();
    std::optional<nanoseconds> first_wait_for_sync_;
    std::optional<instant> started_at_;
    mutable std::uint64_t pulled_ = 0; // bytes, when is_catching_up() last looked
    mutable std::optional<instant> pulled_at_;
    bool has_waited_in_vain_ = false;
    bool is_room_asked_ = false;

    bool is_catching_up() const;
    nanoseconds left_of_first_wait(nanoseconds length);
    void look_for_data(nanoseconds pause, instant since, done_handler handler);
    std::size_t needed(std::size_t copies) const;
    /// The number of disks that hold the change. Those on probation count as one, until a proven member has it too.
    std::size_t copies_of(dot change) const;
    void watch_copies_until(instant time);
    error_code lack_of_copies(wait const& w) const;
    void check_entries();
    void check_room();
    void ask_for_room();
    void fail_saving(error_code ec);
    void fail_all(error_code ec);
    void answer(done_handler handler, error_code ec) const;
    kept keep(done_handler handler);
    wait& add_with_deadline(std::vector<wait>& to, nanoseconds deadline, error_code late, done_handler handler);
    void cancel(kept const& handler);
    void post(kept const& handler, error_code ec) const;
    template <class Waits> void fail(Waits& waits, error_code ec);
    static bool take(std::vector<wait>& from, std::weak_ptr<done_handler> const& handler);
};

} // namespace dunlin
