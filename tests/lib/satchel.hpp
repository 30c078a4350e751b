// Satchel: an object with each kind of collection, and random changes of it.
#pragma once
#include <dunlin/dunlin.hpp>
#include <random>

namespace satchels {

struct pouch {
    dunlin::latest<std::string> label;
    dunlin::counter coins;
    dunlin::set<std::string> marks;
    dunlin::list<std::string> notes;
    dunlin::map<int, dunlin::counter> parts;
};
DUNLIN_OBJECT(pouch, label, coins, marks, notes, parts)

struct satchel {
    dunlin::counter uses;
    dunlin::set<std::string> tags;
    dunlin::set<std::string, dunlin::remove_wins> bans;
    dunlin::map<std::string, pouch> named;
    dunlin::list<std::string> lines;
    dunlin::list<pouch> stacked;
    dunlin::text story;
};
DUNLIN_OBJECT(satchel, uses, tags, bans, named, lines, stacked, story)

/// Short and long ones are stored differently.
inline std::string word_of(std::uint64_t n) { return std::to_string(n) + (n % 2 ? "" : " is too long to be inline"); }

inline void fill_pouch(pouch& p, std::mt19937_64& dice) {
    auto const word = word_of(dice() % 9);
    p.label = word;
    p.coins += 1;
    p.marks.erase(word) || p.marks.insert(word);
    p.notes.push_back(word);
    p.parts[int(dice() % 3)] += 1;
}

inline void shake(satchel& s, std::mt19937_64& dice) {
    auto const one_in = [&](unsigned n) { return dice() % n == 0; };
    auto const word = word_of(dice() % 120);
    s.uses += 1;
    one_in(3) ? s.tags.erase(word) : s.tags.insert(word);
    one_in(3) ? s.bans.erase(word) : s.bans.insert(word);
    one_in(3) ? void(s.named.erase(word)) : fill_pouch(*s.named[word].operator->(), dice);
    if (one_in(2)) s.lines.insert(dice() % (s.lines.size() + 1), word);
    if (one_in(4) && !s.lines.empty()) s.lines.set(dice() % s.lines.size(), word);
    if (one_in(8) && !s.lines.empty()) s.lines.move(dice() % s.lines.size(), 0);
    if (one_in(4) && !s.lines.empty()) s.lines.erase(dice() % s.lines.size());
    if (one_in(5)) s.stacked.push_back();
    if (one_in(4) && !s.stacked.empty()) fill_pouch(s.stacked[dice() % s.stacked.size()], dice);
    if (one_in(8) && !s.stacked.empty()) s.stacked.erase(dice() % s.stacked.size());
    if (one_in(2)) s.story.insert(dice() % (s.story.size() + 1), word + "é" + std::string(100, '.'));
    if (one_in(300))
        s.tags.clear(), s.bans.reset(), s.named.clear(), s.lines.clear(), s.stacked.clear(), s.story.clear();
}

template <class Range> std::string sorted_words(Range const& words) {
    std::string all;
    for (auto const one : std::set<std::string_view>(words.begin(), words.end()))
        all.append(one) += words.contains(one) ? ',' : '?';
    return all;
}

inline std::string content_of(pouch const& p) {
    auto all = p.label.value() + std::to_string(p.coins) + sorted_words(p.marks);
    for (auto const one : p.notes) all += one;
    for (auto const& [part, n] : p.parts.ordered()) all += std::to_string(part) + std::to_string(n);
    return all;
}

/// Reads everything as a program does.
inline std::string content_of(satchel const& s) {
    auto all = std::to_string(s.uses) + sorted_words(s.tags) + sorted_words(s.bans) + std::to_string(s.named.size());
    for (auto const& [name, p] : s.named.ordered()) all += content_of(p) + s.named.find(name)->label.value();
    for (auto const& [name, p] : s.named.range("3", "71")) all += name;
    for (auto const one : s.lines) all += one;
    for (auto const& p : s.stacked) all += content_of(p);
    for (auto const piece : s.story.pieces()) all += piece;
    return all + s.story.slice(s.story.size() / 2);
}

template <class F> boost::system::error_code error_from(F f) {
    try {
        f();
    } catch (boost::system::system_error const& e) { return e.code(); }
    return {};
}

} // namespace satchels
