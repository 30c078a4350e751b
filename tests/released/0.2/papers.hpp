// Objects with texts and lists, their changes, and what they show.
#pragma once
#include <dunlin/dunlin.hpp>
#include <map>

struct task {
    dunlin::latest<std::string> title;
    dunlin::flag done;
    dunlin::text remark;
};
DUNLIN_OBJECT(task, title, done, remark)

struct paper {
    dunlin::text body; // words like <ada>
    dunlin::list<std::string> stops;
    dunlin::list<std::int64_t> numbers;
    dunlin::list<task> tasks;
    dunlin::map<std::string, dunlin::text> notes;
};
DUNLIN_OBJECT(paper, body, stops, numbers, tasks, notes)

/// Adds a word in the middle of the text and of the lists. `name` must be ASCII.
inline void add_word(paper& x, std::string const& name) {
    auto const word = "<" + name + ">";
    x.body.insert(std::min(x.body.str().find('<', x.body.size() / 2), x.body.size()), word);
    x.stops.insert(x.stops.size() / 2, word);
    task& t = x.tasks.insert(x.tasks.size() / 2);
    t.title = word, t.remark = "für " + name;
    x.notes["all"]->append(word);
}

/// Erases what add_word has added. This leaves markers.
inline void erase_word(paper& x, std::string const& name) {
    auto const word = "<" + name + ">";
    x.body.erase(x.body.str().find(word), word.size());
    x.notes["all"]->erase(x.notes["all"]->str().find(word), word.size());
    for (auto k = x.stops.size(); k--;)
        if (x.stops[k] == word) x.stops.erase(k);
    for (auto k = x.tasks.size(); k--;)
        if (x.tasks[k].title.value() == word) x.tasks.erase(k);
}

/// Moves and changes elements, also those of other writers. It touches no word that somebody may erase meanwhile.
inline void rearrange(paper& x, std::string const& name, std::int64_t n) {
    x.numbers.push_back(n), x.numbers.push_back(-n);
    x.numbers.move(x.numbers.size() - 1, 0);
    x.numbers[x.numbers.size() / 2] = 100 * n;
    for (auto k = x.tasks.size(); k--;)
        if (x.tasks[k].title.value() == "<" + name + ">") {
            x.tasks[k].done = true, x.tasks[k].remark.append("!");
            return x.tasks.move(k, 0);
        }
}

/// Each field as one string, so that a comparison also sees the order.
inline std::map<std::string, std::string> shown(paper const& x) {
    std::map<std::string, std::string> all{{"body", x.body.str()}};
    for (std::string_view stop : x.stops) all["stops"] += stop;
    for (std::int64_t n : x.numbers) all["numbers"] += std::to_string(n) + " ";
    for (task const& t : x.tasks) all["tasks"] += t.title.value() + (t.done.value() ? "+" : "-") + t.remark.str() + " ";
    if (auto note = x.notes.find("all")) all["notes"] = note->str();
    return all;
}
