// Papers: the texts and lists that the histories replicate, and a random change of them.
#pragma once
#include <dunlin/crdt/list.hpp>
#include <dunlin/crdt/text.hpp>
#include <dunlin/dunlin.hpp>
#include <dunlin/lib/sim/random.hpp>

namespace clusters {

struct chapter {
    dunlin::latest<std::string> title;
    dunlin::counter votes;
    dunlin::text body;
    dunlin::expiry due;
    dunlin::ephemeral<std::int64_t> reader; // the line that is being read
};
DUNLIN_OBJECT(chapter, title, votes, body, due, reader)

struct papers {
    dunlin::text note;
    dunlin::map<std::string, dunlin::text> notes;
    dunlin::list<std::string> stops;
    dunlin::list<chapter> chapters;
};
DUNLIN_OBJECT(papers, note, notes, stops, chapters)

/// Edits like a person: types a few letters at a time, half of the time at the end, and erases most of them again.
inline void change_text(dunlin::text& t, dunlin::sim::generator& c) {
    auto size = t.size();
    if (size > 1000) return t.erase(c.below(10), size - 10);
    if (c.happens(0.005)) return t.insert(c.below(size + 1), std::string(6000, 'p')); // a paste, for several entries
    if (size > 30 || (size && c.happens(0.4))) {
        auto at = c.below(size);
        t.erase(at, std::min(size - at, 1 + c.below(12)));
        return;
    }
    std::string typed;
    for (auto n = 1 + c.below(6); n; --n) typed += c.happens(0.9) ? char('a' + c.below(26)) : '\n';
    if (c.happens(0.1)) typed += "\xC3\xA9\xE2\x82\xAC";
    t.insert(c.happens(0.5) ? size : c.below(size + 1), typed);
}

template <class List> void change_order(List& l, dunlin::sim::generator& c) {
    auto size = l.size();
    if (size < 12 && size && c.happens(0.4))
        l.move(c.below(size), c.below(size));
    else if (size)
        l.erase(c.below(size), 1);
}

inline void change_chapter(chapter& one, dunlin::sim::generator& c) {
    switch (c.below(6)) {
    case 0:
        return one.due(std::chrono::seconds(c.below(200)));
    case 1:
    case 2:
        if (c.happens(0.1)) return one.reader.reset();
        one.reader = std::int64_t(c.below(100));
        return;
    case 3:
        one.votes += 1;
        return;
    default:
        change_text(one.body, c);
    }
}

inline void change_papers(papers& p, dunlin::sim::generator& c) {
    auto key = std::string(1, char('a' + c.below(3)));
    switch (c.below(12)) {
    case 0:
    case 1:
    case 2:
        return change_text(p.note, c);
    case 3:
    case 4:
        return change_text(*p.notes[key].operator->(), c);
    case 5:
        return c.happens(0.8) ? void(p.notes.erase(key)) : p.note.clear();
    case 6:
    case 7:
        if (p.stops.size() > 12) return change_order(p.stops, c);
        return p.stops.insert(c.below(p.stops.size() + 1), key + std::to_string(c.below(1000)));
    case 8:
        if (p.stops.size() && c.happens(0.5)) {
            p.stops[c.below(p.stops.size())] = key;
            return;
        }
        return change_order(p.stops, c);
    case 9:
        if (p.chapters.size() > 12) return change_order(p.chapters, c);
        p.chapters.insert(c.below(p.chapters.size() + 1)).title = key;
        return;
    case 10:
        if (auto size = p.chapters.size()) change_chapter(p.chapters[c.below(size)], c);
        return;
    default:
        change_order(p.chapters, c);
    }
}

} // namespace clusters
