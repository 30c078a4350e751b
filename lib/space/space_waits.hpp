// Space waits: keeps the handlers of callers that wait for a space. A caller can wait until a change is saved, until a
// change has enough copies, until the space has caught up with the cluster or has some entry, or until it has room.
//
// Each handler is called once: with the answer, or with operation_aborted as soon as its caller cancels it. The handler
// is posted, because it may change objects, seal, stop or destroy the space. The exception is next_saved(): it returns
// a handler, which the space then calls directly.
//
// Cost     Waiting for the save of a change of this run costs O(1). Other waits for saves are checked at each commit.
// Threads  Used only on the executor of the space.
#pragma once
#include "../../crdt/causal/dot.hpp"
#include "../../net/system/seams.hpp"
#include "../call/thread_check.hpp"
#include <boost/asio/any_completion_handler.hpp>
#include <chrono>
#include <deque>
#include <functional>
#include <memory>
#include <vector>

namespace dunlin {

using done_handler = boost::asio::any_completion_handler<void(boost::system::error_code)>;

/// What the waits need from their space.
class waits_host {
public:
    using error_code = boost::system::error_code;
    /// If the space can no longer be used, returns the error with which new waits fail. Otherwise returns no error.
    virtual error_code ended() const = 0;
    virtual bool is_saved(dot change) const = 0;
    /// Returns an error if the file has failed, so that nothing can be saved at the moment.
    virtual error_code unsaved() const = 0;
    /// The number of disks that hold the change.
    virtual std::size_t copies_of(dot change) const = 0;
    virtual bool synced() const = 0;
    /// True if no change can be made at the moment.
    virtual bool overloaded() const = 0;
    /// Calls check_room() when all that is queued now is on disk.
    virtual void ask_for_room() = 0;

protected:
    ~waits_host() = default;
};

class space_waits {
public:
    using error_code = boost::system::error_code;
    using nanoseconds = std::chrono::nanoseconds;

    space_waits(waits_host& host, any_io_executor executor, clock& clock, thread_check& threads)
        : host_(host), executor_(std::move(executor)), clock_(clock), threads_(threads) {}
    /// Sets the writer slot of this run.
    void own(std::uint32_t self) { self_ = self; }
    /// Returns the dot for a receipt that covers this run's entries up to `number`. Returns a null dot if an earlier
    /// receipt covers them all.
    dot take_receipt(std::uint64_t number) {
        if (number <= last_receipt_) return {};
        last_receipt_ = number;
        return {self_, number};
    }

    // ---- waits for programs and the node. If there is nothing to wait for, the handler is posted at once
    void for_saving(dot change, done_handler handler);
    void for_copies(dot change, std::size_t copies, nanoseconds deadline, done_handler handler);
    void for_sync(nanoseconds deadline, done_handler handler);
    void for_room(done_handler handler);
    /// Waits until the space has applied enough entries that `has_them` returns true.
    void for_entries(std::function<bool()> has_them, nanoseconds deadline, done_handler handler);

    // ---- these add a wait without checking first whether it is needed
    /// Set `in_order` if this run made `change`. Such changes reach the disk in the order of their numbers.
    void until_saved(dot change, bool in_order, done_handler handler);
    /// If the deadline passes, the handler gets the error that `late` returns.
    void until_copied(dot change, std::size_t copies, nanoseconds deadline, std::function<error_code()> late,
                      done_handler handler);
    void until_synced(nanoseconds deadline, error_code late, done_handler handler);
    void until_room(done_handler handler);

    /// If `durable` covers the change of the oldest wait for a save, removes that wait and returns its handler, which
    /// the caller must call. Otherwise returns an empty handler.
    done_handler next_saved(version_vector const& durable);
    /// Completes the waits whose changes are now saved, or have enough copies.
    void check_copies();
    void synced();
    /// Completes the waits whose entries are applied now.
    void check_entries();
    /// Completes the waits for room, if the space is no longer overloaded.
    void check_room();

    std::size_t size() const {
        return saved_.size() + copied_.size() + synced_.size() + for_room_.size() + for_entries_.size();
    }

    /// Called when the file has failed. Fails the calls that wait for a save or for copies.
    void fail_saving(error_code ec);
    /// Called when no more changes will be made. Fails all present and future waits for room.
    void fail_room(error_code ec);
    void fail_all(error_code ec);

private:
    using kept = std::shared_ptr<done_handler>;
    waits_host& host_;
    struct wait {
        kept handler;
        dot change;
        std::size_t copies = 0;
        std::unique_ptr<timer> deadline;
        std::function<bool()> is_over{};
    };
    any_io_executor executor_;
    clock& clock_;
    thread_check& threads_;
    std::uint32_t self_ = ~std::uint32_t(0);
    std::uint64_t last_receipt_ = 0; // the last entry of this run for which the program has got a receipt
    error_code no_more_changes_;     // if set, every wait for room fails with this error
    std::deque<wait> saved_;         // waits for this run's entries to be saved, ordered by entry number
    std::vector<wait> copied_, synced_, for_room_, for_entries_;
    std::shared_ptr<char> alive_ = std::make_shared<char>();

    void answer(done_handler handler, error_code ec) const;
    kept keep(done_handler handler);
    wait& add_with_deadline(std::vector<wait>& to, nanoseconds deadline, error_code late, done_handler handler);
    void cancel(kept const& handler);
    void post(kept const& handler, error_code ec) const;
    template <class Waits> void fail(Waits& waits, error_code ec);
    static bool take(std::vector<wait>& from, std::weak_ptr<done_handler> const& handler);
};

} // namespace dunlin
