// Loan: keeps the memory that iterators point to, so that a loop can wait while its collection changes.
//
// A collection has a `lender`, and its iterators share a `loan`. Before the collection moves or frees an element, it
// asks is_lent(). If so, it hands its storage to the loan, and goes on with a copy. So a loop costs at most one copy,
// and keeps no more than the collection had at that time.
// Threads  Several threads may loop over a collection that nobody changes.
#pragma once
#include "copies.hpp"
#include <atomic>
#include <boost/smart_ptr/intrusive_ptr.hpp>

namespace dunlin {

struct loan;
using loan_ptr = boost::intrusive_ptr<loan>;

struct loan {
    struct storage {
        std::vector<std::shared_ptr<void const>> memory;
        std::vector<header*> elements;  // that are fields, sorted by address
        std::vector<bytes_view> values; // of a list or a text, by position
        std::vector<loan_ptr> older;    // only in the lender's present loan
    };

    std::atomic<std::uint32_t> users = 0;
    std::atomic<std::uint32_t> from = 0, to = 0; // the positions that loops may read
    bool is_old = false;                         // the collection has handed its storage over
    bool is_listed = false;                      // among the `older`
    void const* collection = nullptr;            // null if it has become empty
    std::unique_ptr<storage> kept;

    friend void intrusive_ptr_add_ref(loan* one) { one->users.fetch_add(1, std::memory_order_relaxed); }
};
void intrusive_ptr_release(loan* one);

class lender {
public:
    lender() = default;
    lender(lender const&) = delete;
    lender& operator=(lender const&) = delete;
    ~lender() {
        if (present()) end(nullptr);
    }

    loan_ptr lend(void const* collection) const;
    /// True if iterators point into the present storage.
    bool is_lent() const { return present() && present()->users.load(std::memory_order_acquire) > 1; }
    /// True if there is any iterator.
    bool has_loops() const { return present() && finds_loop(); }
    /// Returns the loan that takes the storage. Later loops get a new one.
    loan& hand_over();
    /// Destroys an element, when no loop can have it any more. Call hand_over() first.
    void dispose(header* element, type_ops const& type) {
        if (present() && keeps(element, type)) return;
        type.destroy(element + 1);
        ::operator delete(element);
    }
    void moved_to(void const* collection);
    /// The loops go on with `heir`, and own it together.
    void end(std::shared_ptr<void const> const& heir);

private:
    mutable std::atomic<loan*> present_ = nullptr; // made by the first loop

    loan* present() const { return present_.load(std::memory_order_acquire); }
    template <class F> void each(F f) const;
    bool finds_loop() const;
    bool keeps(header* element, type_ops const& type);
};

} // namespace dunlin
