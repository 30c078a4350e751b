// Pull pace: how many bytes a space asks of one peer at a time.
//
// Whatever a peer has sent is in front of the messages of all other spaces, and is lost if the link is cut. So a space
// begins with little, and asks for as much as arrives in half a second beyond the round trip. After a cut, it asks for
// only a part of what a connection has carried.
#pragma once
#include <algorithm>
#include <chrono>
#include <cstdint>

namespace dunlin {

class pull_pace {
    using duration = std::chrono::nanoseconds;
    static constexpr std::size_t least = 2 << 10, most = 64 << 20;

    std::size_t bytes_;
    std::size_t carried_ = 0, carried_before_ = SIZE_MAX; // by this link, and by the one that was cut
    duration round_trip_ = std::chrono::seconds(1);
    std::uint8_t late_ = 0, cuts_ = 0;
    bool is_slow_ = false;

public:
    explicit pull_pace(std::size_t first_bytes = least) : bytes_(first_bytes) {}

    std::size_t bytes() const { return std::min(bytes_, std::max({least, carried_ / 2, carried_before_ / 4})); }
    /// True if bytes cost more than work on this link.
    bool is_poor() const { return is_slow_ || cuts_ > 1; }
    /// A deadline doubles with each that has passed since the last timely answer.
    duration patience(duration usual) const { return usual * (1 << late_); }

    void received(std::size_t bytes) { carried_ += bytes; }
    /// `was_full`: the peer would have sent more.
    void answered(duration took, bool was_full) {
        round_trip_ = std::min(round_trip_, took);
        duration const allowed = round_trip_ + std::chrono::milliseconds(500);
        bool const is_only_far = took < std::min<duration>(round_trip_ * 5 / 4, std::chrono::milliseconds(500));
        auto const factor = is_only_far ? 8 : std::clamp(double(allowed.count()) / double(took.count() + 1), 0.25, 8.0);
        if (factor < 1 || was_full) bytes_ = std::clamp(std::size_t(double(bytes()) * factor), least, most);
        is_slow_ = bytes_ < (256 << 10) && (factor < 1 || (was_full ? factor < 2 : is_slow_));
        if (late_ && took < patience(std::chrono::seconds(1))) --late_;
    }
    void timed_out() {
        bytes_ = std::max(least, bytes() / 4);
        late_ = std::uint8_t(std::min(late_ + 1, 4));
    }
    void cut() {
        carried_before_ = carried_;
        carried_ = 0;
        cuts_ = std::uint8_t(std::min(cuts_ + 1, 2));
    }
};

} // namespace dunlin
