// Cell: holds the content of a list's element, as the bytes of its value.
//
// Up to 15 bytes are stored inline. Longer content is on the heap, and the cell only points to it. The container that
// stores the cell calls keep() to copy these bytes, and free() to release them. A cell has no content if the element's
// content is kept elsewhere (crdt/list.hpp).
//
// On the wire and in states, a cell without content is the number 0. Any other cell is its size + 1, and then its
// bytes.
#pragma once
#include "../bytes/codec.hpp"
#include "unit.hpp"
#include <cstring>

namespace dunlin::sequence {

class cell {
    static constexpr std::uint8_t inline_max = 15, is_long = inline_max + 2;
    std::uint8_t tag_ = 0; // 0: no content; is_long: the bytes are on the heap; otherwise the inline size + 1
    char bytes_[inline_max] = {};

    std::uint32_t long_size() const {
        std::uint32_t n;
        std::memcpy(&n, bytes_ + 3, 4);
        return n;
    }
    char const* pointer() const {
        char const* p;
        std::memcpy(&p, bytes_ + 7, 8);
        return p;
    }
    void point_to(char const* p) { std::memcpy(bytes_ + 7, &p, 8); }

public:
    cell() = default;
    /// More than 15 bytes are not copied: call `keep` to copy them.
    explicit cell(bytes_view b) {
        if (b.size() <= inline_max) {
            tag_ = std::uint8_t(b.size() + 1);
            if (!b.empty()) std::memcpy(bytes_, b.data(), b.size()); // an empty view may have a null pointer
            return;
        }
        auto n = std::uint32_t(b.size());
        tag_ = is_long;
        std::memcpy(bytes_ + 3, &n, 4);
        point_to(b.data());
    }
    bool is_none() const { return tag_ == 0; }
    /// For up to 15 bytes, the view points into the cell itself.
    bytes_view view() const {
        if (tag_ == is_long) return {pointer(), long_size()};
        return {bytes_, tag_ ? tag_ - 1u : 0u};
    }
    void keep() {
        if (tag_ != is_long) return;
        auto copy = new char[long_size()];
        std::memcpy(copy, pointer(), long_size());
        point_to(copy);
    }
    void free() const {
        if (tag_ == is_long) delete[] pointer();
    }
    std::size_t heap_bytes() const { return tag_ == is_long ? long_size() + 16 : 0; }
};
static_assert(sizeof(cell) == 16);

/// The content of lists.
struct cells {
    using piece = cell;
    static constexpr std::uint32_t leaf_pieces = 4096 / sizeof(cell);
    static extent measure(cell const*, std::uint32_t n) { return {n, 0, 0}; }
    static std::uint32_t pieces(cell const*, std::uint32_t, std::uint32_t units) { return units; }
    static std::uint32_t cut(cell const*, std::uint32_t n, std::uint32_t most) { return n < most ? n : most; }
    static std::uint32_t fitting(cell const* from, std::uint32_t n, std::size_t room) {
        std::uint32_t some = 1;
        for (auto used = from->view().size() + 2; some < n; ++some)
            if ((used += from[some].view().size() + 2) > room) break;
        return std::min(some, n);
    }
    static void keep(cell* from, std::uint32_t n) {
        for (; n; --n, ++from) from->keep();
    }
    static void free(cell const* from, std::uint32_t n) {
        for (; n; --n, ++from) from->free();
    }
    static std::size_t heap_bytes(cell const* from, std::uint32_t n) {
        std::size_t bytes = 0;
        for (; n; --n, ++from) bytes += from->heap_bytes();
        return bytes;
    }
};

} // namespace dunlin::sequence
