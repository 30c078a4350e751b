// Epoch: lets sequences and fencing tokens jump when voters were forced, or a backup was restored. The cluster has then
// forgotten numbers that it gave. The same backup may be restored twice, so the jump follows the time.
//
// The low 32 bits of an epoch count these events. The high bits are the second of the last event since 2025, or 0 in an
// epoch that 0.4 or older has stored. Each second has room for four million numbers, which stay below 2^53 until 2093.
#pragma once
#include <chrono>
#include <cstdint>

namespace dunlin::deciding {

constexpr int epoch_count_bits = 32;

/// A clock that is plainly wrong, or has gone back, leaves the time of the epoch as it is.
inline std::uint64_t epoch_after(std::uint64_t epoch, std::chrono::milliseconds wall) {
    constexpr std::chrono::seconds year_2025{1'735'689'600};
    auto const second = (std::chrono::ceil<std::chrono::seconds>(wall) - year_2025).count();
    bool const is_later = second > std::int64_t(epoch >> epoch_count_bits) && second <= INT32_MAX;
    return is_later ? std::uint64_t(second) << epoch_count_bits | std::uint32_t(epoch + 1) : epoch + 1;
}

/// Where a sequence goes on in the epoch `now`, if its `last` number is of the epoch `then`.
inline std::uint64_t number_after_jump(std::uint64_t last, std::uint64_t then, std::uint64_t now) {
    constexpr int second_bits = 22;
    if (now <= then) return last;
    auto const by_time = now >> epoch_count_bits << second_bits;
    return by_time > last ? by_time : last + (std::uint64_t(std::uint32_t(now - then)) << epoch_count_bits);
}

} // namespace dunlin::deciding
