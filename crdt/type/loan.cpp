#include "loan.hpp"

namespace dunlin {

void intrusive_ptr_release(loan* one) {
    bool const is_listed = one->is_listed;
    auto const left = one->users.fetch_sub(1, std::memory_order_acq_rel) - 1;
    if (!left)
        delete one;
    else if (left == 1 && is_listed)
        one->kept.reset();
}

template <class F> void lender::each(F f) const {
    auto* const now = present();
    if (!now) return;
    if (now->kept)
        for (auto const& one : now->kept->older) f(*one);
    f(*now);
}

static std::unique_ptr<loan> new_loan(void const* collection) {
    auto made = std::make_unique<loan>();
    made->users = 1;
    made->collection = collection;
    return made;
}

loan_ptr lender::lend(void const* collection) const {
    auto* now = present();
    if (now) return now;
    auto made = new_loan(collection);
    return present_.compare_exchange_strong(now, made.get()) ? made.release() : now;
}

bool lender::finds_loop() const {
    bool any = false;
    each([&](loan const& one) { any = any || one.users > 1; });
    return any;
}

loan& lender::hand_over() {
    auto& old = *present();
    auto next = new_loan(old.collection);
    next->kept = std::exchange(old.kept, std::make_unique<loan::storage>());
    if (!next->kept) next->kept = std::make_unique<loan::storage>();
    std::erase_if(next->kept->older, [](loan_ptr const& one) { return one->users == 1; });
    next->kept->older.emplace_back(&old, false);
    old.is_old = old.is_listed = true;
    present_ = next.release();
    return old;
}

bool lender::keeps(header* element, type_ops const& type) {
    std::shared_ptr<header> shared;
    each([&](loan& one) {
        if (!one.kept || !std::ranges::binary_search(one.kept->elements, element)) return;
        if (!shared) shared = adopt_element(element, type, owner_of_erased());
        one.kept->memory.push_back(shared);
    });
    return bool(shared);
}

void lender::moved_to(void const* collection) {
    each([&](loan& one) { one.collection = collection; });
}

void lender::end(std::shared_ptr<void const> const& heir) {
    each([&](loan& one) {
        one.is_listed = false;
        one.collection = heir.get();
        if (heir && !one.kept) one.kept = std::make_unique<loan::storage>();
        if (heir) one.kept->memory.push_back(heir);
    });
    loan_ptr const last(present_.exchange(nullptr), false);
    if (last && last->kept) last->kept->older.clear();
}

} // namespace dunlin
