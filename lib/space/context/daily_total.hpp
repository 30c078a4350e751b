// Daily total: a sum over the last 24 hours, rounded up to whole hours.
#pragma once
#include <algorithm>
#include <array>
#include <chrono>
#include <numeric>

namespace dunlin {

class daily_total {
    std::array<std::size_t, 25> by_hour_{};
    std::int64_t hour_ = 0; // the latest hour that was counted

public:
    std::size_t sum(std::chrono::milliseconds now) {
        auto const hour = std::chrono::duration_cast<std::chrono::hours>(now).count();
        auto passed = std::min<std::int64_t>(hour - hour_, std::int64_t(by_hour_.size()));
        for (; passed > 0; --passed) by_hour_.at(std::size_t(++hour_) % by_hour_.size()) = 0;
        hour_ = std::max<std::int64_t>(hour_, hour);
        return std::accumulate(by_hour_.begin(), by_hour_.end(), std::size_t(0));
    }

    void add(std::size_t n, std::chrono::milliseconds now) {
        sum(now); // forgets hours that have passed
        by_hour_.at(std::size_t(hour_) % by_hour_.size()) += n;
    }
};

} // namespace dunlin
