// Short bytes: the key of a row, in 16 bytes.
#pragma once
#include "../bytes/codec.hpp"
#include <cstring>

namespace dunlin {

class short_bytes { // a string of bytes with a mark of two bits
    static constexpr std::uint8_t on_heap = 15, length_bits = 15;
    char raw_[16] = {}; // short: [tag][up to 14 bytes]; long: tag 15, u32 length at byte 4, pointer at byte 8

    std::uint8_t tag() const { return std::uint8_t(raw_[0]); }
    bool is_long() const { return (tag() & length_bits) == on_heap; }
    char* pointer() const {
        char* p;
        std::memcpy(&p, raw_ + 8, 8);
        return p;
    }

public:
    explicit short_bytes(bytes_view b) {
        if (b.size() < on_heap) {
            raw_[0] = char(b.size());
            std::memcpy(raw_ + 1, b.data(), b.size());
            return;
        }
        raw_[0] = char(on_heap);
        auto n = std::uint32_t(b.size());
        auto p = new char[n];
        std::memcpy(p, b.data(), n);
        std::memcpy(raw_ + 4, &n, 4);
        std::memcpy(raw_ + 8, &p, 8);
    }
    short_bytes(short_bytes&& other) noexcept {
        std::memcpy(raw_, other.raw_, 16);
        other.raw_[0] = 0;
    }
    short_bytes& operator=(short_bytes&& other) noexcept {
        char mine[16];
        std::memcpy(mine, raw_, 16);
        std::memcpy(raw_, other.raw_, 16);
        std::memcpy(other.raw_, mine, 16);
        return *this;
    }
    ~short_bytes() {
        if (is_long()) delete[] pointer();
    }
    bytes_view view() const {
        if (!is_long()) return {raw_ + 1, std::size_t(tag() & length_bits)};
        std::uint32_t n;
        std::memcpy(&n, raw_ + 4, 4);
        return {pointer(), n};
    }
    unsigned mark() const { return tag() >> 4; }
    void mark(unsigned m) { raw_[0] = char((tag() & length_bits) | m << 4); }
    std::size_t heap_bytes() const { return is_long() ? view().size() + 16 : 0; }
};

} // namespace dunlin
