// A history is a readable list of the requests of clients and the answers to them, in the order in which they happened.
// This file also has the checks of Maelstrom and Jepsen for such a history. It does no I/O.
//
//   {"index":7,"time_ms":1203.4,"client":3,"node":"n1","type":"invoke","f":"add","value":17}
//   {"index":9,"time_ms":1204.5,"client":3,"node":"n1","type":"ok","f":"add","value":17}
//
//   set-full      (broadcast, g-set) An element is known once its add is answered or a read returns it. It is stable
//                 if the last read that could have seen it returned it. It is lost if it was known, a later read
//                 lacked it, and no read returned it again. A history is valid if no element is lost, at least one is
//                 stable, and no read returns a duplicate or an element that was never added. The check also reports
//                 staleness: how long reads still lacked an element after it was known.
//   counter       Each final read must be the sum of all answered adds and any subset of the unanswered adds. Each
//                 read must be in the range that the adds so far allow. A client never sees a g-counter decrease.
//   availability  Every request must be answered, and no answer may be an error.
#pragma once
#include <algorithm>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace histories {

enum class type : std::uint8_t { invoke, ok, fail };

struct event {
    type what = type::invoke;
    std::string f; // "add", "read"
    std::size_t client = 0, node = 0;
    std::chrono::nanoseconds at{};
    std::int64_t value = 0;           // the argument of an add, or the result of a counter's read
    std::vector<std::int64_t> values; // the result of a set's read
    bool final = false;               // true for a client's last read, after the network has healed
};
using history = std::vector<event>;

/// Formats an event as one line of JSON. For a read of more than `most` elements, it prints only their number.
inline std::string line(event const& e, std::size_t index, bool of_set, std::size_t most = 20) {
    static char const* const types[] = {"invoke", "ok", "fail"};
    char head[200];
    std::snprintf(head, sizeof head, R"({"index":%zu,"time_ms":%.1f,"client":%zu,"node":"n%zu","type":"%s","f":"%s")",
                  index, double(e.at.count()) / 1e6, e.client, e.node, types[int(e.what)], e.f.c_str());
    std::string out = head;
    if (e.final) out += R"(,"final":true)";
    bool read = e.f == "read";
    if (!read || (!of_set && e.what == type::ok)) out += ",\"value\":" + std::to_string(e.value);
    if (read && of_set && e.what == type::ok) {
        if (e.values.size() > most) {
            out += ",\"elements\":" + std::to_string(e.values.size());
        } else {
            out += ",\"value\":[";
            for (auto v : e.values) out += (out.back() == '[' ? "" : ",") + std::to_string(v);
            out += "]";
        }
    }
    return out + "}";
}

struct verdict {
    bool valid = true;
    std::string text; // the statistics, followed by the violations

    void wrong(std::string const& what) {
        if (valid || text.size() < 2000) text += "\n    " + what;
        valid = false;
    }
};

/// For each invocation, returns its answer, or null if it has none. A client has only one open request at a time.
inline std::vector<event const*> answers(history const& h) {
    std::vector<event const*> of(h.size(), nullptr);
    std::map<std::size_t, std::size_t> open;
    for (std::size_t i = 0; i < h.size(); ++i) {
        if (h[i].what == type::invoke) {
            open[h[i].client] = i;
        } else if (auto it = open.find(h[i].client); it != open.end()) {
            of[it->second] = &h[i];
            open.erase(it);
        }
    }
    return of;
}

inline verdict check_availability(history const& h) {
    verdict v;
    auto of = answers(h);
    std::size_t asked = 0, answered = 0;
    std::chrono::nanoseconds longest{};
    for (std::size_t i = 0; i < h.size(); ++i) {
        if (h[i].what != type::invoke) continue;
        ++asked;
        if (of[i] && of[i]->what == type::ok) {
            ++answered, longest = std::max(longest, of[i]->at - h[i].at);
        } else {
            v.wrong("client " + std::to_string(h[i].client) + ": " + h[i].f + " at event " + std::to_string(i) +
                    (of[i] ? " failed" : " was never answered"));
        }
    }
    if (!asked) v.wrong("nothing was asked");
    v.text = std::to_string(answered) + " of " + std::to_string(asked) + " requests answered, the slowest after " +
             std::to_string(longest.count() / 1000) + " us" + v.text;
    return v;
}

/// What a history shows about one element of a set.
struct set_element {
    bool attempted = false, known = false, present = false, absent = false;
    // Positions in the history: of the event that made the element known, of the invocation of the last read that
    // returned it, and of the invocation of the last read that lacked it.
    std::size_t known_index = 0, present_index = 0, absent_index = 0;
    std::chrono::nanoseconds known_at{}, absent_at{};

    void know(std::size_t index, std::chrono::nanoseconds at) {
        if (known) return;
        known = true;
        known_index = index;
        known_at = at;
    }
};

/// All elements that were added or read, each with the event at which it became known.
inline std::map<std::int64_t, set_element> elements_of(history const& h) {
    std::map<std::int64_t, set_element> all;
    for (std::size_t i = 0; i < h.size(); ++i) {
        auto& e = h[i];
        if (e.what == type::invoke) {
            if (e.f == "add") all[e.value].attempted = true;
        } else if (e.what == type::ok && e.f == "add") {
            all[e.value].know(i, e.at);
        } else if (e.what == type::ok) {
            for (auto x : e.values) all[x].know(i, e.at);
        }
    }
    return all;
}

/// The indices of the invocation and the answer of each successful read, in the order of the invocations.
inline std::vector<std::pair<std::size_t, std::size_t>> answered_reads(history const& h) {
    std::map<std::size_t, std::size_t> begun; // for each client, the index of its last invocation
    std::vector<std::pair<std::size_t, std::size_t>> reads;
    for (std::size_t i = 0; i < h.size(); ++i) {
        auto& e = h[i];
        if (e.what == type::invoke) begun[e.client] = i;
        if (e.what == type::ok && e.f != "add") reads.emplace_back(begun[e.client], i);
    }
    std::sort(reads.begin(), reads.end());
    return reads;
}

/// The quantiles 0, 50, 95, 99 and 100 %, separated by slashes. Empty if there are no values.
inline std::string quantiles_of(std::vector<std::int64_t> values) {
    if (values.empty()) return {};
    std::sort(values.begin(), values.end());
    std::string text;
    for (auto q : {0, 50, 95, 99, 100}) {
        auto at = std::min(values.size() - 1, values.size() * std::size_t(q) / 100);
        text += (text.empty() ? "" : "/") + std::to_string(values[at]);
    }
    return text;
}

inline verdict check_set(history const& h) {
    verdict v;
    auto all = elements_of(h);
    for (auto [invoked, answered] : answered_reads(h)) {
        auto there = h[answered].values;
        std::sort(there.begin(), there.end());
        if (auto twice = std::adjacent_find(there.begin(), there.end()); twice != there.end())
            v.wrong(std::to_string(*twice) + " was read twice at event " + std::to_string(answered));
        auto next = there.begin();
        for (auto& [x, e] : all) {
            while (next != there.end() && *next < x) ++next;
            if (next != there.end() && *next == x)
                e.present = true, e.present_index = invoked;
            else if (e.known)
                e.absent = true, e.absent_index = invoked, e.absent_at = h[invoked].at;
        }
    }
    std::size_t stable = 0, lost = 0, never = 0;
    std::vector<std::int64_t> staleness_ms;
    for (auto& [x, e] : all) {
        if (!e.attempted) v.wrong(std::to_string(x) + " was read and never added");
        if (!e.known) {
            ++never;
        } else if (e.present && (!e.absent || e.absent_index < e.present_index)) {
            ++stable;
            auto late = e.absent ? e.absent_at - e.known_at : std::chrono::nanoseconds(0);
            staleness_ms.push_back(std::max<std::int64_t>(0, late.count() / 1'000'000));
        } else if (e.absent && e.known_index < e.absent_index) {
            ++lost;
            v.wrong(std::to_string(x) + " was lost: known at event " + std::to_string(e.known_index) +
                    ", absent from the read begun at " + std::to_string(e.absent_index));
        } else {
            ++never;
        }
    }
    if (!stable) v.wrong("no element became stable");
    v.text = std::to_string(all.size()) + " elements: " + std::to_string(stable) + " stable, " + std::to_string(lost) +
             " lost, " + std::to_string(never) +
             " never read; staleness 0/50/95/99/100 %: " + quantiles_of(staleness_ms) + " ms" + v.text;
    return v;
}

/// `only_up` is true for a g-counter, which must never decrease.
inline verdict check_counter(history const& h, bool only_up) {
    verdict v;
    auto of = answers(h);
    std::int64_t definite = 0, least = 0, most = 0;
    std::set<std::int64_t> possible{0};
    for (std::size_t i = 0; i < h.size(); ++i) {
        if (h[i].what != type::invoke || h[i].f != "add") continue;
        if (of[i] && of[i]->what == type::ok) {
            definite += h[i].value;
        } else if (!of[i]) {
            std::set<std::int64_t> more;
            for (auto p : possible) more.insert(p + h[i].value);
            possible.merge(more);
        }
    }
    std::size_t finals = 0, reads = 0;
    std::map<std::size_t, std::int64_t> before; // for each client, the value that it read last
    for (std::size_t i = 0; i < h.size(); ++i) {
        auto& e = h[i];
        if (e.what == type::invoke && e.f == "add") (e.value < 0 ? least : most) += e.value;
        if (e.what != type::ok || e.f != "read") continue;
        ++reads;
        auto at = " at event " + std::to_string(i) + " by client " + std::to_string(e.client);
        if (e.value < least || e.value > most)
            v.wrong(std::to_string(e.value) + " was read" + at + ", beyond all that was asked for");
        if (only_up && e.value < before[e.client]) v.wrong("the counter went back" + at);
        before[e.client] = e.value;
        if (!e.final) continue;
        ++finals;
        if (!possible.contains(e.value - definite))
            v.wrong("final read " + std::to_string(e.value) + at + ": the answered adds make " +
                    std::to_string(definite));
    }
    if (!finals) v.wrong("there was no final read");
    v.text = std::to_string(reads) + " reads, " + std::to_string(finals) + " of them final; the answered adds make " +
             std::to_string(definite) + ", " + std::to_string(possible.size()) + " sums possible" + v.text;
    return v;
}

} // namespace histories
