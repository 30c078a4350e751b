#include "alarm_lines.hpp"
#include "../../net/explain.hpp"
#include "../../net/system/crypto.hpp"
#include <algorithm>
#include <cstdio>
#include <ctime>
#include <poll.h>

namespace dunlin {

using std::chrono::minutes;
using std::chrono::nanoseconds;

namespace {

constexpr minutes over_after{5}, longest_pause{60};
constexpr std::size_t causes_most = 1024;
constexpr unsigned lines_a_minute = 20;

std::string duration_text(nanoseconds d) {
    auto seconds = std::chrono::duration_cast<std::chrono::seconds>(d).count();
    return seconds < 120 ? std::to_string(seconds) + " s" : std::to_string(seconds / 60) + " min";
}

char const* name_of(severity s) { return s == severity::note ? "note" : s == severity::warning ? "warning" : "error"; }

} // namespace

char const* name_of(alarm_kind k) {
    constexpr char const* names[] = {"file",    "link",       "clock", "entry", "membership",
                                     "setting", "difference", "job",   "event"};
    return names[std::size_t(k)];
}

std::string time_text(std::chrono::milliseconds since_1970) {
    auto seconds = std::time_t(std::chrono::duration_cast<std::chrono::seconds>(since_1970).count());
    std::tm parts{};
    ::gmtime_r(&seconds, &parts);
    char text[40];
    return {text, std::strftime(text, sizeof text, "%Y-%m-%dT%H:%M:%SZ", &parts)};
}

alarm_lines::cause& alarm_lines::seen(std::string const& what, nanoseconds now) {
    auto key = hash64(what);
    auto it = causes_.find(key);
    bool begins = it == causes_.end() || now - it->second.last > over_after;
    if (it == causes_.end()) {
        auto by_age = [](auto& a, auto& b) { return a.second.last < b.second.last; };
        if (causes_.size() == causes_most) causes_.erase(std::min_element(causes_.begin(), causes_.end(), by_age));
        it = causes_.try_emplace(key).first;
    }
    auto& c = it->second;
    if (begins) {
        c = {};
        c.first = c.reported = now;
    }
    c.last = now;
    ++c.times;
    return c;
}

/// Counts one more line of this severity in the current minute. If there are lines_a_minute already, counts the alarm
/// in left_out_ instead and returns false.
bool alarm_lines::has_room(severity s, nanoseconds now) {
    if (now - minute_began_ >= minutes(1)) {
        minute_began_ = now;
        lines_ = {};
    }
    auto& lines = lines_[std::size_t(s)];
    if (lines == lines_a_minute) {
        ++left_out_;
        return false;
    }
    ++lines;
    return true;
}

std::optional<log_fields> alarm_lines::fields(node_alarm const& alarm, std::string const& node, nanoseconds now,
                                              std::chrono::milliseconds since_1970) {
    auto& c = seen(alarm.cause.empty() ? alarm.text : alarm.cause, now);
    if (now - c.first < alarm.patience || now < c.next || !has_room(alarm.severity, now)) return {};
    log_fields all{{"time", time_text(since_1970)}, {"node", node}, {"kind", name_of(alarm.kind)}};
    all.insert(all.end(), alarm.fields.begin(), alarm.fields.end());
    if (c.times > 1) {
        all.emplace_back("times", std::to_string(c.times));
        all.emplace_back("within", duration_text(now - c.reported));
    }
    if (left_out_) all.emplace_back("left_out", std::to_string(left_out_));
    left_out_ = 0;
    c.reported = now;
    c.times = 0;
    c.next = now + c.pause;
    c.pause = std::min(c.pause * 10, longest_pause);
    return all;
}

std::string log_line(severity s, std::string const& text, log_fields const& fields) {
    auto field = [&](std::string_view name) {
        auto it = std::find_if(fields.begin(), fields.end(), [&](auto& f) { return f.first == name; });
        return it == fields.end() ? std::string() : it->second;
    };
    auto line = field("time") + " dunlin " + printable(field("node")) + " " + name_of(s) + ": " + printable(text);
    if (auto times = field("times"); !times.empty()) line += " (" + times + " times in " + field("within") + ")";
    if (auto others = field("left_out"); !others.empty())
        line += " (" + others + " other alarms were left out; on_alarm receives all of them)";
    return line;
}

void log_to_standard_error(severity s, std::string const& text, log_fields const& fields) {
    write_to_standard_error(log_line(s, text, fields));
}

void write_to_standard_error(std::string const& line) {
    pollfd to{::fileno(stderr), POLLOUT, 0};
    if (::poll(&to, 1, 0) == 1 && to.revents == POLLOUT) std::fputs((line + "\n").c_str(), stderr);
}

} // namespace dunlin
