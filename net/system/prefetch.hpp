// Prefetch: lets the processor fetch several objects at once. A space that is seldom used, such as one shard of many,
// would otherwise wait for each cache line in turn.
#pragma once
#include <cstddef>

namespace dunlin {

inline void prefetch_bytes(void const* first, std::size_t size) {
    constexpr std::size_t line = 64;
#pragma GCC unroll 4
    for (std::size_t at = 0; at < size; at += line) __builtin_prefetch(static_cast<char const*>(first) + at);
    if (size) __builtin_prefetch(static_cast<char const*>(first) + size - 1);
    __asm__ volatile(""); // otherwise g++ finds that the caller has no effect, and drops the call
}

template <class... T> void prefetch_all(T const&... parts) { (prefetch_bytes(&parts, sizeof parts), ...); }

/// For buffers that will be filled again, with about as many bytes as they have now.
template <class... T> void prefetch_texts(T const&... texts) {
    constexpr std::size_t size_max = 256;
    (prefetch_bytes(texts.data(), texts.size() < size_max ? texts.size() : size_max), ...);
}

} // namespace dunlin
