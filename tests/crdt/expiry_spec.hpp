// The specification of deadlines, and the random changes that are compared with it.
#pragma once
#include "play.hpp"
#include <gtest/gtest.h>

namespace expiry_test {

using namespace rig;
using namespace std::chrono_literals;

struct guest {
    dunlin::set<std::string> tags;
    dunlin::latest<std::string> name;
    dunlin::expiry expires;
};
DUNLIN_OBJECT(guest, tags, name, expires)
struct hotel {
    dunlin::map<std::string, guest> in;
    dunlin::map<std::string, dunlin::expiry> online;
    dunlin::map<std::string, dunlin::map<std::string, guest>> floors;
    dunlin::counter visits;
    dunlin::expiry expires;
};
DUNLIN_OBJECT(hotel, in, online, floors, visits, expires)

inline std::vector<dunlin::struct_ops const*> const types = {&dunlin::struct_of<hotel>()};
inline auto& hotel_wall = rig::object::wall_ms;
constexpr std::int64_t none = dunlin::never_ms;

// Specification: the deadline is the latest of the written deadlines that no other write has replaced. Every change of
// an element's content also counts as a new write of the element's current deadline.

inline std::int64_t deadline(spec::history const& h, spec::moment const& seen, spec::path const& at) {
    // -1 means that no deadline was written. `none` (never) cannot mean that, because it would win every max() below.
    std::int64_t latest = -1;
    for (auto o : spec::siblings(h, seen, at)) latest = std::max(latest, h.all[o].amount);
    return latest < 0 ? none : latest;
}
inline bool has_content(spec::history const& h, spec::moment const& seen, spec::path const& at) {
    for (auto o : spec::standing(h, seen))
        if (spec::begins(h.all[o].at, at) && h.all[o].at.back() != "expires") return true;
    return false;
}

struct teller {
    notes& note;
    spec::path at; // the path of the element
    /// True if this turn has already changed the element. A write to an expired element normally empties it first, but
    /// not if the same turn has changed it before.
    bool goes_on() const {
        for (auto& o : note.history.all)
            if (o.turn == note.turn && spec::begins(o.at, at)) return true;
        return false;
    }
    spec::path expires() const { return {at[0], at[1], "expires"}; }
    bool is_over() const { return !goes_on() && deadline(note.history, note.seen, expires()) <= hotel_wall; }
    void begin_anew() {
        if (!is_over()) return;
        note({spec::operation::erase, at});
        if (at[0] == "in") note({spec::operation::write, expires(), none});
    }
    void content(spec::operation op) {
        begin_anew();
        note(std::move(op));
        if (auto said = spec::siblings(note.history, note.seen, expires()); !said.empty())
            note({spec::operation::write, expires(), deadline(note.history, note.seen, expires())});
    }
    void ends_at(std::int64_t ms) {
        begin_anew();
        note({spec::operation::write, expires(), ms});
    }
};

inline void act(replica& r, notes& note, chance& c) {
    auto& x = r.get<hotel>();
    hotel_wall += draw(c, 3);
    auto key = pick(c, "a", "b", "c");
    teller say{note, {"in", key}};
    switch (draw(c, 10)) {
    case 0:
    case 1:
    case 2: {
        auto tag = pick(c, "red", "blue", "a longer tag than fits in place");
        auto now = x.in.find(key);
        if (now && now->tags.contains(tag)) return;
        x.in[key]->tags.insert(tag);
        return say.content({spec::operation::insert, {"in", key, "tags", tag}});
    }
    case 3:
    case 4: {
        auto name = pick(c, "Ann", "Bob", "Cid");
        x.in[key]->name = name;
        return say.content({spec::operation::write, {"in", key, "name"}, 0, name});
    }
    case 5:
    case 6: {
        auto after = int(draw(c, 40));
        x.in[key]->expires(std::chrono::milliseconds(after));
        return say.ends_at(hotel_wall + after);
    }
    case 7:
        if (say.goes_on() && !x.in.contains(key))
            return; // this turn has changed the element but left it empty, which counts as no change
        x.in[key]->expires.never();
        return say.is_over() ? void() : say.ends_at(none); // never() on an expired element writes nothing
    case 8:
        if (draw(c, 4) == 0) {
            x.in.clear();
            return note({spec::operation::erase, {"in"}});
        }
        x.in.erase(key);
        return note({spec::operation::erase, {"in", key}});
    default:
        auto after = int(draw(c, 40));
        teller{note, {"online", key}}.ends_at(hotel_wall + after);
        return x.online[key](std::chrono::milliseconds(after));
    }
}

inline void compare(replica& r, spec::history const& h, spec::moment const& seen) {
    auto& x = r.get<hotel>();
    std::size_t here = 0, online = 0;
    auto json = r.json();
    for (std::string key : {"a", "b", "c"}) {
        auto d = deadline(h, seen, {"in", key, "expires"});
        bool shows = has_content(h, seen, {"in", key}) && d > hotel_wall;
        auto found = x.in.find(key);
        must(bool(found) == shows, key + (found ? " shows and is not there" : " is there and does not show"));
        must(x.in[key].exists() == shows && json.at("in").as_object().contains(key) == shows, "two views differ");
        here += shows;
        if (shows) {
            std::set<std::string> tags;
            for (auto o : spec::standing(h, seen))
                if (spec::begins(h.all[o].at, {"in", key, "tags"})) tags.insert(h.all[o].at.back());
            must(std::set<std::string>(found->tags.begin(), found->tags.end()) == tags, "tags of another life");
            must(found->name.value() == spec::latest(h, seen, {"in", key, "name"}), "the name of another life");
            must(found->expires.is_set() == (d != none), "a deadline, or none");
            must(d == none || found->expires.left().count() == d - hotel_wall, "another deadline");
        }
        auto o = deadline(h, seen, {"online", key, "expires"});
        must(x.online.contains(key) == (o != none && o > hotel_wall), key + ": online, or not");
        online += o != none && o > hotel_wall;
    }
    must(x.in.size() == here && x.online.size() == online, "size");
    std::size_t met = 0;
    for (auto [key, g] : x.in) met += x.in.contains(key);
    must(met == here, "iteration shows something else");
}

inline player hotels() {
    hotel_wall = 0;
    return {types, act, compare};
}

} // namespace expiry_test
