// Alarm lines: turns alarms into lines of text, and limits how often they are written. A node writes these lines if the
// program has set no on_alarm handler. A line looks like this:
//
//   2026-12-18T19:32:07Z dunlin 127.0.0.1:7700 warning: link 127.0.0.1:7701: dunlin.net.wrong_key: ...
//
// A problem that lasts raises the same alarm again and again. The first alarm of a cause is written at once. Repeats
// are written after 1 minute at the earliest, then after 10 more minutes, and then every hour. Each line gives the
// number of alarms since the last line. A cause is forgotten when it raises no alarm for 5 minutes.
//
// Some problems end by themselves, for example when a peer restarts. Their alarms are written only if the problem lasts
// longer than the alarm's `patience`.
//
// Other machines can cause many warnings, and these must not hide an error. So each severity has its own limit of 20
// lines a minute. The same rules apply to the alarms and events that an on_log handler gets.
//
// Time     The class alarm_lines reads no clock and does no I/O. The caller passes the time.
// State    It remembers at most 1,024 causes, of 64 bytes each.
// Threads  Use it on one executor only.
#pragma once
#include "../log.hpp"
#include <array>
#include <chrono>
#include <map>
#include <optional>

namespace dunlin {

/// What an alarm is about. See docs/operating/monitoring.md.
enum class alarm_kind : std::uint8_t { file, link, clock, entry, membership, setting, difference, job, event };
/// The number of kinds, without `event`: an event is no alarm, and only a handler set with on_log receives it.
constexpr std::size_t alarm_kinds = std::size_t(alarm_kind::event);
char const* name_of(alarm_kind k);

struct node_alarm {
    std::string text;
    dunlin::severity severity = dunlin::severity::warning;
    std::string cause = {};           // alarms with the same cause are counted together; empty: `text` is the cause
    std::chrono::seconds patience{0}; // the alarm is not written before its cause has lasted so long
    alarm_kind kind = alarm_kind::file;
    log_fields fields = {}; // names and values that describe an event, for the on_log handler
    bool has_ended = false; // no new alarm: those of this kind and cause are over

    node_alarm() = default;
    node_alarm(std::string t, dunlin::severity s = dunlin::severity::warning, std::string c = {},
               std::chrono::seconds p = {})
        : text(std::move(t)), severity(s), cause(std::move(c)), patience(p) {}
    node_alarm(char const* t) : text(t) {}
    node_alarm(alarm_kind k, std::string t, dunlin::severity s = dunlin::severity::warning)
        : text(std::move(t)), severity(s), kind(k) {}
    operator std::string const&() const { return text; } // for a handler that takes only the text
};

/// Reports that the alarms of this kind and cause are over.
inline node_alarm end_of_alarm(alarm_kind kind, std::string cause) {
    node_alarm a{kind, std::move(cause)};
    a.has_ended = true;
    return a;
}

/// Formats a time like this: 2026-12-18T19:32:07Z
std::string time_text(std::chrono::milliseconds since_1970);

/// Formats a line like this: 2026-12-18T19:32:07Z dunlin 127.0.0.1:7700 warning: TEXT (60 times in 60 s)
std::string log_line(severity s, std::string const& text, log_fields const& fields);

class alarm_lines {
public:
    /// Counts the alarm and returns its log fields (log.hpp). Returns nothing if the alarm must not be written now.
    std::optional<log_fields> fields(node_alarm const& alarm, std::string const& node, std::chrono::nanoseconds now,
                                     std::chrono::milliseconds since_1970);

private:
    struct cause {
        std::chrono::nanoseconds first{}, last{}, reported{}, next{}; // `next`: earliest time to write the alarm again
        std::chrono::minutes pause{1};
        std::uint64_t times = 0; // how often the alarm was raised since it was last written
    };
    std::map<std::uint64_t, cause> causes_; // by hash of the cause, because a text from a peer may be long
    std::chrono::nanoseconds minute_began_{};
    std::array<unsigned, 3> lines_{}; // how many lines were written in the current minute, for each severity
    std::uint64_t left_out_ = 0;

    cause& seen(std::string const& what, std::chrono::nanoseconds now);
    bool has_room(severity s, std::chrono::nanoseconds now);
};

/// Writes the line in one piece. If nobody reads standard error, or not fast enough, the line is lost: the node never
/// waits.
void write_to_standard_error(std::string const& line);

} // namespace dunlin
