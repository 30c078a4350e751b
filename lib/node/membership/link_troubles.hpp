// Link troubles: decides which errors of links become alarms, so that a lasting problem raises only one alarm.
//
// A cause of errors raises its alarm if it still occurs when the time `patience` has passed since its first error. The
// cause is forgotten when the link works, or after 10 minutes without an error. Then it can raise a new alarm.
//
// This class does no I/O, and the caller passes the time. It remembers at most 1,024 causes. Use it on one executor
// only.
#pragma once
#include <algorithm>
#include <chrono>
#include <functional>
#include <map>
#include <string>

namespace dunlin {

class link_troubles {
    static constexpr std::chrono::minutes over_after{10};
    static constexpr std::size_t most = 1024;
    struct trouble {
        std::chrono::nanoseconds first{}, last{};
        bool reported = false;
    };
    std::map<std::string, trouble> all_;

public:
    /// Called for each error of a link. Returns true if the caller must raise an alarm now.
    bool is_news(std::string const& cause, std::chrono::nanoseconds patience, std::chrono::nanoseconds now) {
        auto it = all_.find(cause);
        if (it != all_.end() && now - it->second.last > over_after) it = (all_.erase(it), all_.end());
        if (it == all_.end()) {
            auto by_age = [](auto& a, auto& b) { return a.second.last < b.second.last; };
            if (all_.size() >= most) all_.erase(std::min_element(all_.begin(), all_.end(), by_age));
            it = all_.emplace(cause, trouble{now, now}).first;
        }
        auto& t = it->second;
        t.last = now;
        if (t.reported || now - t.first < patience) return false;
        return t.reported = true;
    }
    void over(std::string const& cause) {
        over_if([&](std::string const& other) { return other == cause; });
    }
    /// Forgets the errors of this host: all causes whose text begins with its name.
    void over_at(std::string const& host) {
        over_if([&](std::string const& cause) { return cause.starts_with(host + " "); });
    }
    /// Gets each cause that has raised an alarm, when it is over.
    std::function<void(std::string const& cause)> on_end = [](auto const&) {};

private:
    template <class F> void over_if(F is_over) {
        std::erase_if(all_, [&](auto const& t) {
            bool const is = is_over(t.first);
            if (is && t.second.reported) on_end(t.first);
            return is;
        });
    }
};

} // namespace dunlin
