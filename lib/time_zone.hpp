// Time zone: converts between instants and local times, by the zone database of the system.
//
//   dunlin::time_zone const berlin("Europe/Berlin");
//   auto const today = std::chrono::floor<std::chrono::days>(berlin.local(std::chrono::system_clock::now()));
//
// The standard library of g++ 12 has no time zones, so this uses Abseil.
// Threads  Any thread may use it.
#pragma once
#include <chrono>
#include <memory>
#include <optional>
#include <string>

namespace dunlin {

class time_zone {
public:
    /// `name` is that of the IANA database, such as "Europe/Berlin" or "UTC". Throws bad_call if the system lacks it.
    explicit time_zone(std::string const& name);
    /// Returns nothing if the system lacks the zone.
    static std::optional<time_zone> find(std::string const& name);

    /// As it was given.
    std::string const& name() const;

    /// What the clocks of the zone show at that instant.
    template <class Duration> auto local(std::chrono::sys_time<Duration> time) const {
        auto const since = time.time_since_epoch() + offset_at(std::chrono::floor<std::chrono::seconds>(time));
        return std::chrono::local_time<std::common_type_t<Duration, std::chrono::seconds>>(since);
    }
    /// When the clocks of the zone show that time. If they show it twice, it is the first time. If they skip it, it is
    /// when they would have shown it: with a gap from 2:00 to 3:00, 2:30 means 3:30.
    template <class Duration> auto at(std::chrono::local_time<Duration> time) const {
        auto const since = time.time_since_epoch() - offset_of(std::chrono::floor<std::chrono::seconds>(time));
        return std::chrono::sys_time<std::common_type_t<Duration, std::chrono::seconds>>(since);
    }
    /// How often the clocks of the zone show that time: once, or 0 or 2 times when they are changed.
    int times_shown(std::chrono::local_seconds time) const;

private:
    struct rules;
    std::shared_ptr<rules const> rules_;

    explicit time_zone(std::shared_ptr<rules const> of) : rules_(std::move(of)) {}
    std::chrono::seconds offset_at(std::chrono::sys_seconds time) const;
    std::chrono::seconds offset_of(std::chrono::local_seconds time) const;
};

} // namespace dunlin
