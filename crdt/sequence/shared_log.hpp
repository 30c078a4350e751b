// Shared log: an immutable copy of a vector that changes only at its end. Successive copies share their older items.
//
// Cost    update() copies each item O(log n) times in all. A log has O(log n) chunks.
#pragma once
#include <algorithm>
#include <memory>
#include <vector>

namespace dunlin::sequence {

template <class T> class shared_log {
    struct chunk {
        std::shared_ptr<chunk const> before;
        std::size_t from; // the index of its first item; `before` counts only up to there
        std::vector<T> items;
    };
    std::shared_ptr<chunk const> last_;

    T const& at(std::size_t k) const {
        auto const* one = last_.get();
        while (one->from > k) one = one->before.get();
        return one->items[k - one->from];
    }

public:
    std::size_t size() const { return last_ ? last_->from + last_->items.size() : 0; }

    /// Becomes a copy of `now`. If an item is as it was at the last call, all items before it must be so too.
    void update(std::vector<T> const& now) {
        auto same = std::min(size(), now.size());
        while (same && !(at(same - 1) == now[same - 1])) --same;
        if (same == size() && same == now.size()) return;
        auto before = last_;
        for (; before && same <= before->from + 2 * (now.size() - same); before = before->before)
            same = std::min(same, before->from);
        last_ = std::make_shared<chunk const>(chunk{before, same, {now.begin() + std::ptrdiff_t(same), now.end()}});
    }
    std::vector<T> items() const {
        std::vector<T> all(size());
        auto end = all.size();
        for (auto const* one = last_.get(); one; end = one->from, one = one->before.get())
            std::copy_n(one->items.begin(), end - one->from, all.begin() + std::ptrdiff_t(one->from));
        return all;
    }
    std::size_t heap_bytes() const { return last_ ? sizeof(chunk) + 32 + size() * sizeof(T) : 0; }
};

} // namespace dunlin::sequence
