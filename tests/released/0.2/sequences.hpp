// Part of service.cpp: the functions of texts and lists, and new kinds of values. Never edited: see README.md.
#pragma once
#include "checks.hpp"

inline void texts() {
    paper p, other;
    dunlin::text& t = p.body;
    CHECK(t.empty());
    t = "milk, eggs";
    t.insert(6, "2 "), t.erase(0, 4), t += ", Käse", t.append("!"), t.replace(0, 2, "🐦 ");
    CHECK(t == "🐦 2 eggs, Käse!" && t.size() == 15 && t.slice(2, 6) == "2 eggs" && t.slice(10) == "Käse!");
    CHECK(t.utf8_offset(1) == 4 && t.utf16_offset(1) == 2 && t.from_utf8(4) == 1 && t.from_utf16(2) == 1);
    std::string joined, converted = t;
    for (std::string_view piece : t.pieces()) joined += piece;
    CHECK(joined == t.str() && converted == t.value());
    other.body = t;
    CHECK(other.body == t);
    CHECK(error_of([&] { t.insert(99, "x"); }) == "dunlin.crdt.out_of_bound");
    CHECK(error_of([&] { t.append("\xff"); }) == "dunlin.crdt.not_utf8" && t == joined);
    t.erase(1, dunlin::text::npos);
    CHECK(t == "🐦");
    t = "e\xCC\x81x"; // a letter and its accent
    CHECK(t.next_visible(0) == 2 && t.previous_visible(2) == 0);
    t.clear();
    CHECK(t.empty());
}

inline void cursors_and_versions() {
    paper p;
    dunlin::text& t = p.body;
    t = "one two";
    dunlin::text::cursor caret = t.hold(3), before_two = t.hold(4, dunlin::text::keeps::right);
    dunlin::text::version old = t.seen();
    t.insert(0, "zero "), t.insert(caret, "!");
    CHECK(t == "zero one! two" && t.position(caret) == 9 && t.position(before_two) == 10);
    std::string editor = "one two";
    for (dunlin::text::edit e : t.edits_since(old)) editor.replace(e.at, e.erased, t.slice(e.at, e.inserted));
    CHECK(t == editor && t.position(t.hold(old, 7)) == 13);
    CHECK(t.replace(old, 4, 3, "2") == 10 && t == "zero one! 2");
}

inline void lists_of_values() {
    paper p;
    dunlin::list<std::string>& l = p.stops;
    auto all = [](auto const& range) {
        std::string text;
        for (std::string_view one : range) text += one;
        return text;
    };
    for (auto name : {"a", "b", "c"}) l.push_back(name);
    l.insert(1, "d"), l[0] = "e", l.move(2, 0);
    CHECK(all(l) == "bedc" && l.size() == 4 && l.front() == "b" && l.back() == "c" && l.at(1).value() == "e");
    auto c = l.cursor(3);
    dunlin::list<std::string>::version old = l.seen();
    l.erase(1);
    auto edits = l.edits_since(old);
    CHECK(l.position(c) == 2u && edits.size() == 1 && edits[0].at == 1 && edits[0].erased == 1 && !edits[0].inserted);
    l.insert_all(1, std::vector<std::string>{"x", "y"}), l.set(0, "z");
    CHECK(all(l) == "zxydc" && all(l.range(1, 3)) == "xy" && all(l.last(2)) == "dc");
    l.erase(1, 2);
    CHECK(error_of([&] { l.erase(3); }) == "dunlin.crdt.out_of_bound" && all(l) == "zdc");
    l.clear();
    CHECK(l.empty() && l.begin() == l.end());
}

inline void lists_of_fields() {
    paper p;
    p.tasks.push_back().title = "pack";
    task& first = p.tasks.insert(0);
    p.tasks.move(0, 1);
    first.title = "buy"; // the reference has followed the element
    for (task& t : p.tasks) t.done = true;
    paper const& read = p;
    CHECK(read.tasks[0].title.value() == "pack" && read.tasks.back().title.value() == "buy");
    for (task const& t : read.tasks.last(10)) CHECK(t.done.value());
}

struct reading {
    dunlin::latest<float> level;
    dunlin::latest<std::chrono::system_clock::time_point> at;
    dunlin::latest<std::vector<std::string>> names;
    dunlin::map<std::string, dunlin::set<int>> bag;
    dunlin::counter count;
    dunlin::text remark;
};
DUNLIN_OBJECT(reading, level, at, names, bag, count, remark)

inline void new_values() {
    reading r;
    std::chrono::system_clock::time_point const noon{12h};
    std::vector<std::string> const names{"a", "b"};
    r.level = 0.1f, r.at = noon, r.names = names, r.bag["x"].insert(1), r.count += 3, r.remark = "high";
    CHECK(r.level.value() == 0.1f && r.at.value() == noon && r.names.value() == names && r.bag["x"].contains(1));
    std::ostringstream out;
    out << r.count << " " << r.remark;
    CHECK(out.str() == "3 high");
}
