// Alarm log: counts the alarms of a node, keeps the latest, and passes them to the program or to standard error.
#pragma once
#include "figures.hpp"

namespace dunlin {

struct alarm_log {
    std::function<void(std::string const&)> on_alarm;
    log_handler on_log;
    std::function<void(std::string const&)> write_line; // used while the program has no handler
    std::string own_place = "node";                     // names this node, because several may write to the same output
    /// Adds addresses to the node ids in a text: the spaces, which raise most alarms, know only ids.
    std::function<std::string(std::string)> with_addresses;
    std::array<std::uint64_t, alarm_kinds> counts{};
    recent_alarms recent;
    alarm_lines lines;

    void report(node_alarm const& a, clock const& time);
};

} // namespace dunlin
