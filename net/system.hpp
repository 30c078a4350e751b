// System: clock and random numbers of the machine, for nodes outside the simulator. See seams.hpp.
#pragma once
#include "system/seams.hpp"

namespace dunlin {

class machine_clock final : public clock {
public:
    std::chrono::nanoseconds steady_now() const override;
    std::chrono::milliseconds wall_now() const override;
    std::unique_ptr<timer> make_timer(any_io_executor executor) override;
};

class machine_chance final : public chance {
public:
    void fill(std::span<std::uint8_t> bytes) override;
};

/// How many fork() calls led to this process. An object that remembers this number can tell later whether it is in a
/// forked process, which does not have its threads.
unsigned forks();

/// True if the calling code is not running on `executor`. For a type of executor that cannot be asked, returns false.
bool runs_elsewhere(any_io_executor const& executor);

} // namespace dunlin
