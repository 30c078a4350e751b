// Specifications: the value of each type, as a function of the visible operations and their happened-before order.
//
// They follow the design and docs/reference/types.md, and use no code from crdt/. An operation is visible at a replica
// once the replica has seen it. `before(a, b)` is true if the author of b had seen a.
#pragma once
#include <algorithm>
#include <cstdint>
#include <dunlin/lib/sim/play.hpp>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace spec {

using path = std::vector<std::string>; // the field, then the keys from outermost to innermost, then a set's element

using dunlin::sim::rig::moment;

struct operation {
    enum what_is { add, enable, insert, write, erase, unsay };
    what_is what;
    path at;
    std::int64_t amount = 0;
    std::string value = {};
    std::uint64_t clock = 0; // the clock of its turn
    unsigned turn = 0;
};

struct history {
    std::vector<operation> all;
    std::vector<moment> past;
    mutable std::map<std::size_t, std::uint64_t> stamps; // caches the stamp of each write
    mutable std::map<std::size_t, bool> beyond;          // caches whether each raise() exceeded the known maximum
    bool before(std::size_t a, std::size_t b) const { return past[b].has(a); }
};

inline bool begins(path const& whole, path const& with) {
    return with.size() <= whole.size() && std::equal(with.begin(), with.end(), whole.begin());
}

/// Returns the visible operations that are still in effect, without the erases. An operation has lost its effect if a
/// visible erase of its path, or of a parent path, had seen it.
inline std::vector<std::size_t> standing(history const& h, moment const& seen) {
    std::vector<std::size_t> erases, stand;
    for (std::size_t o = 0; o < h.all.size(); ++o)
        if (seen.has(o) && h.all[o].what == operation::erase) erases.push_back(o);
    for (std::size_t o = 0; o < h.all.size(); ++o)
        if (seen.has(o) && h.all[o].what != operation::erase && std::none_of(erases.begin(), erases.end(), [&](auto e) {
                return h.before(o, e) && begins(h.all[o].at, h.all[e].at);
            }))
            stand.push_back(o);
    return stand;
}

/// Counter: the sum of all visible additions that no visible reset has seen.
inline std::int64_t counter(history const& h, moment const& seen) {
    std::int64_t sum = 0;
    for (auto o : standing(h, seen)) sum += h.all[o].amount;
    return sum;
}

/// Flag: on if there is a visible enable that no visible disable has seen.
inline bool flag(history const& h, moment const& seen) { return !standing(h, seen).empty(); }

/// Set: an element is in if there is a visible insert of it that no visible erase or clear has seen.
inline std::set<std::string> set(history const& h, moment const& seen) {
    std::set<std::string> in;
    for (auto o : standing(h, seen)) in.insert(h.all[o].at.back());
    return in;
}

/// The writes of a register that no visible erase and no other visible write has seen.
inline std::vector<std::size_t> siblings(history const& h, moment const& seen, path const& at) {
    std::vector<std::size_t> writes, left;
    for (auto o : standing(h, seen))
        if (h.all[o].what == operation::write && h.all[o].at == at) writes.push_back(o);
    for (auto o : writes)
        if (std::none_of(writes.begin(), writes.end(), [&](auto w) { return h.before(o, w); })) left.push_back(o);
    return left;
}

/// Returns the latest operations at the path `at`: those of standing() that no other of them at this path has seen.
/// They decide the value of a disable-wins flag, and of an element of a remove-wins set. A disable, or the removal of
/// one element, is recorded as `unsay` and can be in the result. An operation::erase never is: it only cancels
/// operations.
inline std::vector<std::size_t> last_words(history const& h, moment const& seen, path const& at) {
    std::vector<std::size_t> here, left;
    for (auto o : standing(h, seen))
        if (h.all[o].at == at) here.push_back(o);
    for (auto o : here)
        if (std::none_of(here.begin(), here.end(), [&](auto w) { return h.before(o, w); })) left.push_back(o);
    return left;
}

/// Disable-wins flag: on if last_words() is not empty and contains no disable.
inline bool disable_wins(history const& h, moment const& seen, path const& at = {}) {
    auto last = last_words(h, seen, at);
    return !last.empty() &&
           std::none_of(last.begin(), last.end(), [&](auto o) { return h.all[o].what == operation::unsay; });
}

/// Remove-wins set: each element behaves like a disable-wins flag.
inline std::set<std::string> remove_wins(history const& h, moment const& seen) {
    std::set<std::string> in;
    for (auto o : standing(h, seen))
        if (disable_wins(h, seen, h.all[o].at)) in.insert(h.all[o].at.back());
    return in;
}

/// Multi-value register: all writes that nobody has overwritten.
inline std::set<std::string> values(history const& h, moment const& seen) {
    std::set<std::string> all;
    for (auto o : siblings(h, seen, {})) all.insert(h.all[o].value);
    return all;
}

/// Maximum: returns the values that were passed to raise() and that no reset has removed. The field shows the greatest.
/// A value counts only if it exceeded all values that its author saw. If `least` is true, this specifies a minimum.
inline std::set<std::int64_t> said(history const& h, moment const& seen, bool least) {
    std::set<std::int64_t> all;
    for (auto o : standing(h, seen)) {
        auto known = h.beyond.find(o);
        if (known == h.beyond.end()) {
            auto held = said(h, h.past[o], least);
            auto n = h.all[o].amount;
            known = h.beyond.emplace(o, held.empty() || (least ? n < *held.begin() : n > *held.rbegin())).first;
        }
        if (known->second) all.insert(h.all[o].amount);
    }
    return all;
}

/// The stamp of a write: the turn's clock, but at least one more than any stamp in the register when the turn began.
inline std::uint64_t stamp(history const& h, std::size_t write) {
    if (auto known = h.stamps.find(write); known != h.stamps.end()) return known->second;
    moment before;
    for (std::size_t o = 0; o < write; ++o)
        if (h.before(o, write) && h.all[o].turn != h.all[write].turn) before.add(o);
    auto s = h.all[write].clock;
    for (auto o : siblings(h, before, h.all[write].at)) {
        auto held = stamp(h, o);
        s = std::max(s, held == ~std::uint64_t(0) ? held : held + 1);
    }
    return h.stamps[write] = s;
}

/// Latest: of the writes that nobody has overwritten, the one with the greatest stamp, then the greatest value.
inline std::string latest(history const& h, moment const& seen, path const& at = {}) {
    std::pair<std::uint64_t, std::string> greatest;
    for (auto o : siblings(h, seen, at)) greatest = std::max(greatest, {stamp(h, o), h.all[o].value});
    return greatest.second;
}

/// Map and struct: each path shows the result of its standing() operations. A key exists while a path below it has such
/// an operation. Additions of one turn that sum to zero do not count.
inline std::map<path, std::string> map(history const& h, moment const& seen) {
    std::map<path, std::string> shown;
    std::map<path, std::int64_t> sums;
    std::map<std::pair<path, unsigned>, std::int64_t> of_turn;
    auto stand = standing(h, seen);
    for (auto o : stand)
        if (h.all[o].what == operation::add) of_turn[{h.all[o].at, h.all[o].turn}] += h.all[o].amount;
    for (auto& [place, sum] : of_turn)
        if (sum) sums[place.first] += sum;
    for (auto& [place, sum] : sums) shown[place] = std::to_string(sum);
    for (auto o : stand) {
        auto& op = h.all[o];
        if (op.what == operation::enable) shown[op.at] = "on";
        if (op.what == operation::insert) shown[op.at] = "in";
        if (op.what == operation::write) shown[op.at] = latest(h, seen, op.at);
    }
    return shown;
}

} // namespace spec
