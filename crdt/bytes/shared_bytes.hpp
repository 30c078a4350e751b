// Shared bytes: a string that never changes, so that its copies can share it.
// Size     16 bytes. More than 15 bytes of content are on the heap, once for all copies.
// Threads  Different threads may use different copies.
#pragma once
#include "codec.hpp"
#include <array>
#include <utility>

namespace dunlin {

class shared_bytes {
public:
    static constexpr std::size_t inside_max = 15;

    shared_bytes() = default;
    explicit shared_bytes(bytes_view content);
    shared_bytes(shared_bytes const& other) : raw_(other.raw_) {
        if (is_long()) share();
    }
    shared_bytes(shared_bytes&& other) noexcept : raw_(std::exchange(other.raw_, {})) {}
    shared_bytes& operator=(shared_bytes other) noexcept {
        std::swap(raw_, other.raw_);
        return *this;
    }
    ~shared_bytes() {
        if (is_long()) release();
    }

    operator bytes_view() const {
        return is_long() ? bytes_view(at<char const*>(0), at<std::uint32_t>(8))
                         : bytes_view(raw_.data(), std::size_t(raw_.back()));
    }

private:
    static constexpr char on_heap = inside_max + 1;
    /// The content and its length, or else a pointer, a length and `on_heap`.
    alignas(8) std::array<char, inside_max + 1> raw_{};

    bool is_long() const { return raw_.back() == on_heap; }
    template <class T> T at(std::size_t offset) const {
        T part;
        std::memcpy(&part, raw_.data() + offset, sizeof part);
        return part;
    }
    void share() const;
    void release() const;
};

} // namespace dunlin
