// Time span: a parameter type that accepts a duration in any unit, and converts it without overflow. A duration that is
// too long for the unit becomes Unit::max(), which means "forever".
//
// Without it, the conversion of std::chrono would overflow in copies(2, std::chrono::hours::max()). The result would be
// a few nanoseconds, or a negative time.
#pragma once
#include <chrono>
#include <concepts>
#include <cstdint>
#include <utility>

namespace dunlin {

template <class Unit> class time_span {
    Unit length_;

    template <class Count, class Period> static constexpr Unit nearest(std::chrono::duration<Count, Period> d) {
        using wide = std::chrono::duration<std::int64_t, Period>;
        constexpr auto most = std::chrono::duration_cast<wide>(Unit::max()),
                       least = std::chrono::duration_cast<wide>(Unit::min());
        if (std::cmp_greater_equal(d.count(), most.count())) return Unit::max();
        if (std::cmp_less_equal(d.count(), least.count())) return Unit::min();
        return wide(std::int64_t(d.count()));
    }

public:
    template <std::integral Count, class Period>
        requires std::convertible_to<std::chrono::duration<Count, Period>, Unit>
    constexpr time_span(std::chrono::duration<Count, Period> d) : length_(nearest(d)) {}
    constexpr operator Unit() const { return length_; }
    constexpr Unit length() const { return length_; }
};

} // namespace dunlin
