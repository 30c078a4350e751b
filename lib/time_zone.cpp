#include "time_zone.hpp"
#include "../net/explain.hpp"
#include "error.hpp"

#include <absl/time/time.h>

namespace dunlin {

struct time_zone::rules {
    std::string name;
    absl::TimeZone zone;

    absl::TimeZone::TimeInfo of(std::chrono::local_seconds time) const {
        return zone.At(absl::CivilSecond() + time.time_since_epoch().count());
    }
};

time_zone::time_zone(std::string const& name) {
    auto const found = find(name);
    if (!found)
        throw_bad_call("this system has no time zone '" + printable(name) +
                       "'; use a name such as Europe/Berlin, and install the package tzdata");
    rules_ = found->rules_;
}

std::optional<time_zone> time_zone::find(std::string const& name) {
    // Abseil also takes paths and "localtime", which mean something else on each machine.
    if (name.empty() || name.starts_with('/') || name.find_first_of(std::string_view(".:\0", 3)) != std::string::npos ||
        name == "localtime")
        return std::nullopt;
    absl::TimeZone zone;
    if (!absl::LoadTimeZone(name, &zone)) return std::nullopt;
    return time_zone(std::make_shared<rules const>(rules{name, zone}));
}

std::string const& time_zone::name() const { return rules_->name; }

int time_zone::times_shown(std::chrono::local_seconds time) const {
    auto const kind = rules_->of(time).kind;
    if (kind == absl::TimeZone::TimeInfo::SKIPPED) return 0;
    return kind == absl::TimeZone::TimeInfo::REPEATED ? 2 : 1;
}

std::chrono::seconds time_zone::offset_at(std::chrono::sys_seconds time) const {
    auto const since = time.time_since_epoch();
    return std::chrono::seconds(rules_->zone.At(absl::FromUnixSeconds(since.count())).cs - absl::CivilSecond()) - since;
}

std::chrono::seconds time_zone::offset_of(std::chrono::local_seconds time) const {
    return time.time_since_epoch() - std::chrono::seconds(absl::ToUnixSeconds(rules_->of(time).pre));
}

} // namespace dunlin
