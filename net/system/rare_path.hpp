// Rare paths: marks on code that runs only after a threshold or a fault, and a count of how often each was reached.
//
//   rare_path<"a turn becomes several entries">();
//
// A mark is listed even if it is never reached. `./run sim` prints the counts, and a long test fails if the simulator
// misses a path. So mark only what random histories can reach, and test the rest directly.
// Threads  Any thread may reach a mark. A count can be too low if two threads reach it at once, but it is not 0 then.
#pragma once
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <utility>

namespace dunlin {

/// The marks form a list, which is complete when main() begins.
struct path_mark {
    static inline constinit path_mark* first = nullptr;
    char const* name;
    path_mark* next;
    std::atomic<std::uint64_t> count{0};

    explicit path_mark(char const* n) : name(n), next(std::exchange(first, this)) {}
};

template <std::size_t N> struct path_name {
    char text[N]{};
    constexpr path_name(char const (&from)[N]) {
        for (std::size_t k = 0; k < N; ++k) text[k] = from[k];
    }
};

template <path_name Name> inline path_mark mark_of{Name.text};

/// Counts a visit of the path, if `is_taken`. Returns `is_taken`.
template <path_name Name> bool rare_path(bool is_taken = true) {
    auto& count = mark_of<Name>.count;
    if (is_taken) count.store(count.load(std::memory_order_relaxed) + 1, std::memory_order_relaxed);
    return is_taken;
}

} // namespace dunlin
