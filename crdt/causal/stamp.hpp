// Stamp: a time of a hybrid logical clock. It decides between concurrent writes, and nothing else.
//
// A stamp has 48 bits of milliseconds since 1970, followed by a count of 16 bits. Only 63 bits are used in all. A stamp
// saturates instead of overflowing.
//
// Each new stamp is greater than all earlier ones of this clock, and near the wall clock. A remote stamp moves the
// clock to at most `ahead_max` beyond our own wall clock. So one machine whose clock runs ahead cannot pull all others
// along. A write still wins over a value from such a machine if it has seen that value: `latest` gives the write at
// least the stamp of the value plus one.
// Source: Kulkarni et al. 2014, Logical Physical Clocks.
#pragma once
#include <algorithm>
#include <chrono>
#include <cstdint>

namespace dunlin {

class hybrid_clock {
    std::uint64_t last_ = 0;

public:
    static constexpr std::chrono::milliseconds ahead_max{60'000};

    static std::uint64_t of(std::chrono::milliseconds wall) {
        auto ms = wall.count() < 0 ? 0 : std::uint64_t(wall.count());
        return std::min<std::uint64_t>(ms, (std::uint64_t(1) << 47) - 1) << 16;
    }
    /// The time of a stamp, since 1970.
    static std::chrono::milliseconds time_of(std::uint64_t stamp) { return std::chrono::milliseconds(stamp >> 16); }
    static double seconds(std::uint64_t stamp) { return double(time_of(stamp).count()) / 1000; }
    /// A new stamp, greater than all before.
    std::uint64_t next(std::chrono::milliseconds wall) {
        last_ = std::max(of(wall), last_ == ~std::uint64_t(0) ? last_ : last_ + 1);
        return last_;
    }
    /// Takes note of a remote stamp. Returns true if it is more than `ahead_max` ahead of the wall clock.
    bool see(std::uint64_t stamp, std::chrono::milliseconds wall) {
        auto bound = of(wall + ahead_max);
        last_ = std::max(last_, std::min(stamp, bound));
        return stamp > bound;
    }
    std::uint64_t last() const { return last_; }
};

} // namespace dunlin
