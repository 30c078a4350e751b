// Golden lists: types with lists and texts, and the history of two writers that the golden file holds.
#pragma once
#include "golden_bytes.hpp"
#include <boost/mp11/algorithm.hpp>
#include <dunlin/crdt/counter.hpp>
#include <dunlin/crdt/latest.hpp>
#include <dunlin/crdt/list.hpp>
#include <dunlin/crdt/text.hpp>

namespace golden::lists {

using namespace dunlin;

struct task {
    latest<std::string> title;
    counter votes;
};
DUNLIN_OBJECT_AS("golden.task", task, title, votes)
struct tour {
    list<std::string> stops;
    list<std::int64_t> heights;
    list<task> tasks;
    text note;
};
DUNLIN_OBJECT_AS("golden.tour", tour, stops, heights, tasks, note)

using all_types = boost::mp11::mp_list<tour>;

inline void fill(tour& t, int n) {
    auto word = n % 2 ? "odd" : "even, and too long to stand inline";
    auto middle = t.stops.size() / 2;
    t.stops.insert(middle, word);
    t.stops.push_back(std::to_string(n));
    t.heights.push_back(n * 1000);
    t.note.insert(t.note.size() / 2, word);
    auto& one = t.tasks.insert(t.tasks.size() / 2);
    one.title = word;
    one.votes += n;
}
/// Lets writer 1 move, set and erase elements that fill() has inserted.
inline void edit(tour& t) {
    t.stops.move(0, 3);
    t.stops[1] = "set";
    t.stops.erase(2);
    t.heights.clear();
    t.note.erase(2, 5);
    t.note += " \xC3\xA4";
    t.tasks.move(1, 0);
    t.tasks[0].votes += 10;
    t.tasks.erase(1);
}
inline std::vector<named_series> history(lone::space& a, lone::space& b) {
    auto say = [](std::string name, lone::space& who, std::string what) {
        return named_series{std::move(name), std::move(what), who.seal()};
    };
    fill(a.get<tour>(), 1);
    fill(a.get<tour>(), 2);
    std::vector<named_series> all{say("a1", a, "number 1 of writer 1: the schema's lines, and the first elements")};
    absorb(b, all[0].series);
    edit(a.get<tour>());
    fill(b.get<tour>(), 3);
    b.get<tour>().stops.move(0, 2);
    b.get<tour>().tasks[1].votes += 5;
    all.push_back(say("a2", a, "number 2 of writer 1: elements moved, set and erased"));
    all.push_back(say("b1", b, "number 1 of writer 2: at the same time"));
    absorb(a, all[2].series);
    absorb(b, all[1].series);
    return all;
}

} // namespace golden::lists
