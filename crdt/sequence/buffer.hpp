// Buffer: a growable array of trivially copyable items, for the leaves of a sequence.
//
// It takes 16 bytes where std::vector takes 24, and inserting in the middle costs one memmove.
#pragma once
#include <cstdint>
#include <cstdlib>
#include <cstring>
#include <new>
#include <type_traits>
#include <utility>

namespace dunlin::sequence {

template <class T> class buffer {
    static_assert(std::is_trivially_copyable_v<T>);
    T* items_ = nullptr;
    std::uint32_t size_ = 0, capacity_ = 0;

    [[gnu::noinline]] void grow(std::uint32_t least) {
        auto more = capacity_ + capacity_ / 2;
        set_capacity(more < least ? least : more);
    }
    void set_capacity(std::uint32_t n) {
        constexpr auto step = sizeof(T) < 8 ? std::uint32_t(16 / sizeof(T)) : std::uint32_t(2);
        n = (n + step - 1) / step * step;
        auto moved =
            std::realloc(static_cast<void*>(items_), n * sizeof(T)); // NOLINT: one block that may grow in place
        if (!moved) throw std::bad_alloc();
        items_ = static_cast<T*>(moved);
        capacity_ = n;
    }

public:
    buffer() = default;
    buffer(buffer&& other) noexcept
        : items_(std::exchange(other.items_, nullptr)), size_(std::exchange(other.size_, 0)),
          capacity_(std::exchange(other.capacity_, 0)) {}
    buffer& operator=(buffer&& other) noexcept {
        std::swap(items_, other.items_);
        std::swap(size_, other.size_);
        std::swap(capacity_, other.capacity_);
        return *this;
    }
    ~buffer() { std::free(items_); } // NOLINT

    T* data() { return items_; }
    T const* data() const { return items_; }
    std::uint32_t size() const { return size_; }
    bool empty() const { return size_ == 0; }
    T& operator[](std::uint32_t at) { return items_[at]; }
    T const& operator[](std::uint32_t at) const { return items_[at]; }
    T const* begin() const { return items_; }
    T const* end() const { return items_ + size_; }
    std::size_t heap_bytes() const { return capacity_ ? capacity_ * sizeof(T) + 8 : 0; }

    void reserve(std::uint32_t n) {
        if (n > capacity_) set_capacity(n);
    }
    /// Makes room for n items at `at`; their content is undefined.
    T* open(std::uint32_t at, std::uint32_t n) {
        if (size_ + n > capacity_) [[unlikely]]
            grow(size_ + n);
        auto from = items_ + at;
        if (at != size_) std::memmove(static_cast<void*>(from + n), from, (size_ - at) * sizeof(T));
        size_ += n;
        return from;
    }
    void insert(std::uint32_t at, T const* from, std::uint32_t n) {
        if (n == 1)
            *open(at, 1) = *from; // avoids memcpy for a single typed letter
        else if (n)
            std::memcpy(static_cast<void*>(open(at, n)), from, n * sizeof(T));
    }
    void insert(std::uint32_t at, T const& item) { *open(at, 1) = item; }
    void push_back(T const& item) { *open(size_, 1) = item; }
    void erase(std::uint32_t at, std::uint32_t n) {
        size_ -= n;
        if (at != size_) std::memmove(static_cast<void*>(items_ + at), items_ + at + n, (size_ - at) * sizeof(T));
    }
    void resize_down(std::uint32_t n) { size_ = n; }
    /// Gives memory back, if much of it is unused.
    void trim() {
        if (size_ == 0)
            *this = buffer();
        else if (size_ * 2 < capacity_)
            set_capacity(size_);
    }
};

} // namespace dunlin::sequence
