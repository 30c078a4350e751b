// Row array: the rows of a table. Like a vector, but it grows by an eighth, so that little of its memory is unused.
//
// Such small steps are cheap only with realloc, which often extends a block in place. So a Row must stay valid when its
// bytes are copied to another address: it may own memory, but must not point into itself.
#pragma once
#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <memory>
#include <new>
#include <utility>

namespace dunlin {

template <class Row> class row_array {
public:
    row_array() = default;
    row_array(row_array const&) = delete;
    row_array& operator=(row_array const&) = delete;
    ~row_array() {
        std::destroy_n(rows_, size_);
        std::free(rows_);
    }

    std::uint32_t size() const { return size_; }
    std::uint32_t capacity() const { return capacity_; }
    Row& operator[](std::uint32_t at) { return rows_[at]; }
    Row const& operator[](std::uint32_t at) const { return rows_[at]; }

    void push_back(Row&& r) {
        if (size_ == capacity_) fit_capacity();
        new (rows_ + size_++) Row(std::move(r));
    }
    void swap(row_array& other) noexcept {
        std::swap(rows_, other.rows_);
        std::swap(size_, other.size_);
        std::swap(capacity_, other.capacity_);
    }
    void pop_back() { std::destroy_at(rows_ + --size_); }
    /// Grows or shrinks, so that there is room for an eighth more rows. Small arrays get room for up to 16 more.
    void fit_capacity() {
        auto wanted = size_ + std::max(size_ / 8, std::clamp(size_, 1u, 16u));
        auto block = wanted > size_ ? std::realloc(static_cast<void*>(rows_), wanted * sizeof(Row)) : nullptr;
        if (!block) throw std::bad_alloc();
        rows_ = static_cast<Row*>(block);
        capacity_ = wanted;
    }

private:
    Row* rows_ = nullptr;
    std::uint32_t size_ = 0, capacity_ = 0;
};

} // namespace dunlin
