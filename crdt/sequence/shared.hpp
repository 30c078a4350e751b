// Shared content: what a text or a list points to. Its loops own it too, and so do all snapshots with the same content.
//
// Even a read moves the cursor of the tree. So a copy, which several threads may read, has a lock. Others have none.
#pragma once
#include "../type/loan.hpp"
#include <mutex>

namespace dunlin::sequence {

class shared_content {
public:
    lender loops;
    /// That of the last snapshot, until the next change.
    boost::intrusive_ptr<shared_content> frozen;

    shared_content() = default;
    shared_content(shared_content const&) = delete;
    shared_content& operator=(shared_content const&) = delete;
    virtual ~shared_content() = default;

    void mark_as_copy() { mutex_ = std::make_unique<std::recursive_mutex>(); }
    bool is_shared() const { return users_ > 1; }

    /// Holds the lock, if there is one.
    class reading {
        std::recursive_mutex* const mutex_;

    public:
        explicit reading(shared_content const* of) : mutex_(of ? of->mutex_.get() : nullptr) {
            if (mutex_) mutex_->lock();
        }
        ~reading() {
            if (mutex_) mutex_->unlock();
        }
        reading(reading const&) = delete;
        reading& operator=(reading const&) = delete;
    };

    friend void intrusive_ptr_add_ref(shared_content* one) { one->users_.fetch_add(1, std::memory_order_relaxed); }
    friend void intrusive_ptr_release(shared_content* one) {
        if (one->users_.fetch_sub(1, std::memory_order_acq_rel) == 1) delete one;
    }

private:
    std::atomic<std::uint32_t> users_ = 0;
    std::unique_ptr<std::recursive_mutex> mutex_;
};

/// What an iterator holds. It sees these positions as they were when it was made.
struct loop {
    boost::intrusive_ptr<shared_content> content;
    loan_ptr lent;

    loop() = default;
    loop(shared_content* of, std::size_t from, std::size_t to) : content(of) {
        constexpr auto relaxed = std::memory_order_relaxed; // they matter only at a change, and so for one thread
        if (!of) return;
        bool const is_first = !of->loops.is_lent();
        lent = of->loops.lend(nullptr);
        if (is_first || from < lent->from.load(relaxed)) lent->from.store(std::uint32_t(from), relaxed);
        if (is_first || to > lent->to.load(relaxed)) lent->to.store(std::uint32_t(to), relaxed);
    }
};

} // namespace dunlin::sequence
