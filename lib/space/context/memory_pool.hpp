// Memory pool: the memory that all spaces of a node share (options.node_memory).
//
// Each space reports its size to its account. While the sum is above the limit, a space evicts the excess, but only
// down to the fair share. The node computes that share, and asks the larger spaces to evict. So an idle space gives its
// memory to a busy one, and a small space keeps what it has.
// Threads  Each account is written on the executor of its space. All else may be called on any thread.
#pragma once
#include <algorithm>
#include <atomic>
#include <functional>
#include <memory>
#include <vector>

namespace dunlin {

class memory_pool {
public:
    class account;

    /// `on_excess` is called when the limit is exceeded, and not again until divide() has run.
    memory_pool(std::size_t limit, std::function<void()> on_excess)
        : limit_(limit), on_excess_(std::move(on_excess)), share_(limit) {}

    /// Sets the share, and returns it. `sizes` has the evictable() bytes of each account.
    std::size_t divide(std::vector<std::size_t> sizes) {
        std::ranges::sort(sizes);
        auto left = limit_ - std::min<std::size_t>(limit_, pinned_);
        auto share = left;
        for (auto others = sizes.size(); auto size : sizes) {
            share = left / others--;
            if (size > share) break;
            left -= size;
        }
        share_ = share;
        is_asked_ = false;
        return share;
    }

private:
    std::size_t const limit_;
    std::function<void()> const on_excess_;
    std::atomic<std::size_t> used_ = 0, pinned_ = 0; // pinned_: the size of the spaces that can evict nothing
    std::atomic<std::size_t> share_;
    std::atomic<bool> is_asked_ = false;
};

class memory_pool::account {
public:
    explicit account(std::shared_ptr<memory_pool> pool) : pool_(std::move(pool)) {}
    account(account const&) = delete;
    account& operator=(account const&) = delete;
    ~account() { report(0, false); }

    /// Records the size of the space. `is_pinned`: it can evict nothing.
    void report(std::size_t bytes, bool is_pinned) {
        // The differences wrap around if the space has shrunk.
        pool_->used_ += bytes - used_.exchange(bytes);
        auto const pinned = is_pinned ? bytes : 0;
        pool_->pinned_ += pinned - pinned_.exchange(pinned);
    }
    /// The size to which the space must shrink now.
    std::size_t allowance() const {
        std::size_t const all = pool_->used_, own = used_;
        if (all <= pool_->limit_) return ~std::size_t(0);
        if (!pool_->is_asked_.exchange(true)) pool_->on_excess_();
        return std::max<std::size_t>(pool_->share_, own - std::min(own, all - pool_->limit_));
    }
    /// True if objects that cannot be evicted take all memory of the node.
    bool is_used_up() const { return pool_->pinned_ > pool_->limit_; }
    std::size_t evictable() const { return pinned_ ? 0 : used_.load(); }

private:
    std::shared_ptr<memory_pool> pool_;
    std::atomic<std::size_t> used_ = 0, pinned_ = 0;
};

} // namespace dunlin
