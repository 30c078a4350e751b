#include "alarm_log.hpp"

namespace dunlin {

void alarm_log::report(node_alarm const& a, clock const& time) {
    if (a.has_ended) {
        auto const& cause = a.cause.empty() ? a.text : a.cause;
        if (auto const was = recent.end(name_of(a.kind), cause, time.wall_now()))
            report({alarm_kind::event, "this alarm has ended: " + *was, severity::note}, time);
        return;
    }
    bool is_alarm = a.kind != alarm_kind::event;
    bool is_for_lines = is_alarm && !on_alarm && write_line;
    auto text = with_addresses(a.text);
    if (is_alarm) {
        ++counts[std::size_t(a.kind)];
        auto cause = a.cause.empty() ? a.text : a.cause;
        recent.add({a.severity, name_of(a.kind), text, std::move(cause)}, time.wall_now());
    }
    if (is_alarm && on_alarm) on_alarm(text);
    if (!on_log && !is_for_lines) return;
    auto fields = lines.fields(a, own_place, time.steady_now(), time.wall_now());
    if (!fields) return;
    // Call a copy of the handler, because the handler may replace on_log.
    if (auto handler = on_log) return handler(a.severity, text, *fields);
    write_line(log_line(a.severity, text, *fields));
}

} // namespace dunlin
