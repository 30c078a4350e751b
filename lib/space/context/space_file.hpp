// Space file: the space's share of the node's file. All spaces of a node use one store, and each has a number in it.
//
// Every write goes through write(), which lets nothing pass while the file counts as failed. The store may have opened
// the file again by then. But the file may lack entries, and no row may get ahead of them.
// Threads  Used only on the executor of the space. answer() brings the answers of the store there.
#pragma once
#include "space_context.hpp"

namespace dunlin {

class space_file {
public:
    using error_code = boost::system::error_code;

    /// `on_failure` is called when the state has entered file_stage::failed from `open`.
    space_file(space_context& context, std::function<void()> on_failure)
        : context_(context), store_(context.setup.store), on_failure_(std::move(on_failure)) {}

    /// False if the space is only in memory. Then the store must not be used.
    bool exists() const { return store_; }
    store* operator->() const { return store_; }

    // ---- the numbers under which the file stores rows. All are 0 without a file
    void set_number(std::uint32_t n) { number_ = n; }
    std::uint32_t number() const { return number_; }
    /// For reads of objects. 0 while the rows are hidden, so that a read finds none.
    std::uint32_t readable_number() const { return context_.state.first.hides_rows() ? 0 : number_; }
    /// For a peer's state, which is written into the space's own rows (`in_place`) or into staging rows.
    std::uint32_t number_for_state(bool in_place) const;
    bool has_staging_rows() const;

    // ---- reading and writing
    /// Returns a callback for the store. It calls `f` on the space's executor, unless the space has stopped.
    template <class F> auto answer(F f) const {
        return [this, life = context_.life(), f = std::move(f)](auto... result) mutable {
            auto alive = life.lock();
            if (!alive) return;
            if (!context_.setup.on_executor) {
                if (!context_.is_stopped()) f(std::move(result)...);
                return;
            }
            // Call a copy, because the space may be destroyed during the call.
            auto there = context_.setup.on_executor;
            auto kept = std::make_shared<std::tuple<decltype(result)...>>(std::move(result)...);
            // The lambda takes over `alive`. If that is the last owner, the space is destroyed on its own executor.
            there([this, f = std::move(f), kept, alive = std::move(alive)]() mutable {
                if (!context_.is_stopped()) std::apply([&](auto&... r) { f(std::move(r)...); }, *kept);
            });
        };
    }
    /// Queues the write, and calls then(write_result) later. If the state allows no write, the result is
    /// `operation_canceled`.
    template <class F> void write(store_write&& what, F then) {
        if (context_.state.allows(activity::write)) return store_->write(std::move(what), answer(std::move(then)));
        context_.post([then = std::move(then)]() mutable {
            then(write_result{make_error_code(boost::system::errc::operation_canceled)});
        });
    }
    /// Calls then(write_result) when all that is queued now is on disk.
    template <class F> void after_queued_writes(F then) { write(checkpoint_write{0}, std::move(then)); }

    // ---- failures
    /// True if the store has refused only this write, and the file still works. Call it once for each failed write,
    /// because it counts the refusals. The store raises the checkpoint row only if refusals() equals its own count.
    bool is_refused(write_result const& r);
    std::uint32_t refusals() const { return refusals_; }
    void set_refusals(std::uint32_t count) { refusals_ = count; }
    /// True if `ec` means that the whole file has failed. Then it also calls fail().
    bool is_failure(error_code ec);
    void fail(error_code why);
    /// Why the file cannot be used, or no error.
    error_code error() const { return error_; }
    /// The error for a caller that waits for a save, or no error if the file works.
    error_code unsaved() const;
    /// The file is open again, and the space begins to read what it holds.
    void begin_rereading();
    /// `is_whole`: the file has all entries that were saved, and can be used. Otherwise it stays failed.
    void end_rereading(bool is_whole);

private:
    space_context& context_;
    store* store_;
    std::function<void()> on_failure_;
    std::uint32_t number_ = 0, refusals_ = 0;
    error_code error_;
};

} // namespace dunlin
