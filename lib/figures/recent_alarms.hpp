// Recent alarms: the last alarms of a node, kept so that an operator can read them later.
//
// Alarms with the same cause share one item of the list, and the item counts them.
// State    The list has at most 50 items of at most 1 KiB each.
// Threads  Use it on one executor only.
#pragma once
#include "../log.hpp"
#include <algorithm>
#include <chrono>
#include <optional>

namespace dunlin {

struct recent_alarm {
    dunlin::severity severity = dunlin::severity::warning;
    std::string kind, text; // `text` is from the latest alarm with this kind and cause
    std::string cause;
    std::chrono::milliseconds first{}, last{}; // when the alarm was first and last raised, since 1970
    std::uint64_t times = 0;
    std::optional<std::chrono::milliseconds> ended{}; // when the node saw that the cause is gone
};

class recent_alarms {
    static constexpr std::size_t most = 50, text_most = 1024;
    std::vector<recent_alarm> all_; // ordered by time, the latest alarm last

    /// Shortens the text to text_most bytes. Never cuts through a UTF-8 character.
    static void cut(std::string& text) {
        if (text.size() <= text_most) return;
        auto end = text_most;
        while (end > 0 && (text[end] & 0xC0) == 0x80) --end;
        text.resize(end);
    }

public:
    void add(recent_alarm a, std::chrono::milliseconds now) {
        cut(a.text);
        cut(a.cause);
        a.first = a.last = now;
        a.times = 1;
        auto same = [&](recent_alarm const& other) { return other.cause == a.cause && other.kind == a.kind; };
        if (auto it = std::find_if(all_.begin(), all_.end(), same); it != all_.end()) {
            a.first = it->first;
            a.times = it->times + 1;
            all_.erase(it);
        }
        if (all_.size() == most) {
            auto const over = std::ranges::find_if(all_, [](recent_alarm const& other) { return bool(other.ended); });
            all_.erase(over == all_.end() ? all_.begin() : over);
        }
        all_.push_back(std::move(a));
    }
    /// Marks the alarm as ended, and returns its text. Returns nothing if no such alarm lasts.
    std::optional<std::string> end(std::string const& kind, std::string cause, std::chrono::milliseconds now) {
        cut(cause);
        for (auto& a : all_) {
            if (a.ended || a.kind != kind || a.cause != cause) continue;
            a.ended = now;
            return a.text;
        }
        return std::nullopt;
    }
    auto begin() const { return all_.rbegin(); } // the latest one first
    auto end() const { return all_.rend(); }
};

} // namespace dunlin
