#include "expiry.hpp"

namespace dunlin {

namespace {
std::int64_t later(std::int64_t now, std::chrono::milliseconds by) {
    constexpr std::int64_t longest = std::int64_t(1) << 50; // 35,000 years
    return std::max<std::int64_t>(now, 0) + std::clamp<std::int64_t>(by.count(), 0, longest);
}
} // namespace

void expiry::reset() { forget(value_); }

void expiry::operator()(time_span<std::chrono::milliseconds> after) { write_to(value_, later(now_ms(), after)); }

void expiry::keep(time_span<std::chrono::milliseconds> at_least) {
    std::chrono::milliseconds after = at_least;
    auto now = now_ms();
    if (is_set() && value_ >= later(now, after)) return;
    write_to(value_,
             later(later(now, after), std::chrono::milliseconds(std::max<std::int64_t>(after.count(), 0) / 16)));
}

void expiry::never() { write_to(value_, std::int64_t(never_ms)); }

std::chrono::milliseconds expiry::left() const {
    if (!is_set()) return std::chrono::milliseconds::max();
    auto now = now_ms();
    return std::chrono::milliseconds(value_ > now ? std::uint64_t(value_) - std::uint64_t(now) : 0);
}

type_ops const& expiry::of() {
    static auto const& one = *new auto(make_register_ops(access_of<expiry, std::int64_t>('i'), register_view::expiry));
    return *one;
}

} // namespace dunlin
