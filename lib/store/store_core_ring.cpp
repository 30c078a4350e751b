// Store core ring: keeps the ring (ring.hpp) in step with the queue. Both change under one lock, so a commit knows
// which records it frees.
#include "store_core.hpp"

namespace dunlin {

namespace {
bool is_barrier(store_write const& write) {
    if (auto const* const heads = std::get_if<space_write>(&write)) return heads->is_ahead_of_log;
    auto const* const meta = std::get_if<meta_write>(&write);
    return meta && !meta->may_lag;
}
} // namespace

// ---- any thread

bool store::core::enter_ring(store_write const& write, in_ring kept) {
    if (kept != in_ring::no) return put_in_ring(std::get<log_write>(write), kept == in_ring::held);
    if (!is_barrier(write)) return true;
    ring_->add_barrier();
    is_ring_short = true;
    return true;
}

bool store::core::put_in_ring(log_write const& entry, bool is_held) {
    auto const space = entry.span.space;
    bool const is_kept = ring_->put({space, names_.name(name_kind::space, space), entry.bytes, is_held});
    is_ring_short.store(ring_->is_short(), std::memory_order_relaxed);
    return is_kept;
}

void store::core::freeze_ring() {
    if (ring_) ring_->set_frozen(true);
    ++freezes_;
}

bool store::core::keep(log_write const& entry, bool is_held) {
    std::lock_guard const lock(mutex_);
    freeze_ring();
    return !ring_ || put_in_ring(entry, is_held);
}

void store::core::thaw_ring() {
    {
        std::lock_guard const lock(mutex_);
        if (!ring_ || !ring_->is_frozen()) return;
        auto& one = arrived_.emplace_back(checkpoint_write{0}, write_callback(), 0);
        one.in_ring = ring_->now();
        one.thaws = freezes_;
        delayed_bytes_ = 0;
    }
    runner->wake();
}

bool store::core::is_ring_frozen() const {
    std::lock_guard const lock(mutex_);
    return ring_ && ring_->is_frozen();
}

void store::core::note_run(std::uint32_t run, bool is_saved) {
    std::lock_guard const lock(mutex_);
    if (ring_) ring_->note_run(run, is_saved);
}

// ---- steps

void store::core::open_ring(store_options const& options, store_sink& sink) {
    {
        std::lock_guard const lock(mutex_);
        ring_.emplace(options, sink);
    }
    keep_ring_in_place();
}

/// Makes the ring, also if somebody has deleted it, or if the disk had no room for it before.
void store::core::keep_ring_in_place() {
    ring_seen_at_ = clock_.steady_now();
    if (!ring_) return;
    if (ring_->lacks_signal()) {
        std::lock_guard const lock(mutex_);
        ring_->renew_signal();
    }
    if (!ring_->is_missing()) return;
    auto const room = file_.room();
    std::lock_guard const lock(mutex_);
    ring_->create(room);
    lacks_ring = ring_->is_missing();
    is_ring_short = ring_->is_short();
}

void store::core::release_ring(std::size_t committed_writes) {
    is_late = false;
    if (!ring_) return;
    std::lock_guard const lock(mutex_);
    ring::mark last;
    for (std::size_t k = 0; k < committed_writes; ++k) {
        last = std::max(last, waiting_[k].in_ring);
        if (waiting_[k].thaws == freezes_) ring_->set_frozen(false);
    }
    ring_->committed(last);
    is_ring_short = ring_->is_short();
}

/// A start ignores the entries of a dropped space by its number. Before that is used again, the tail on the disk must
/// be past these entries, or a power cut could bring them back.
void store::core::sync_ring_if_due() {
    if (ring_ && ring_needs_sync_.exchange(false) && !ring_->sync(true)) ring_needs_sync_ = true;
}

boost::system::error_code store::core::scrub_ring() {
    if (!ring_) return {};
    {
        std::lock_guard const lock(mutex_);
        if (ring_->is_frozen()) return store_errc::reopen_needed;
        if (!ring_->clear_committed()) return store_errc::unwritable;
    }
    return ring_->sync(false) ? error_code() : store_errc::unwritable;
}

} // namespace dunlin
