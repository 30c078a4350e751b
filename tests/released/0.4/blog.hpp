// Types with the rules and values that 0.4 has added.
#pragma once
#include <dunlin/dunlin.hpp>

struct author {
    dunlin::unique<std::string> email;
    dunlin::with_default<std::string, "en"> language;
    dunlin::erase_wins life;
};
DUNLIN_OBJECT(author, email, language, life)

struct story {
    dunlin::reference<author, dunlin::cascade> by;
    dunlin::reference<author> editor;
    dunlin::indexed<dunlin::latest<dunlin::decimal>> price;
    dunlin::indexed<dunlin::set<std::string>> tags;
    dunlin::indexed<dunlin::latest<std::optional<int>>> year;
    dunlin::changed_from<std::string, dunlin::text> body;
    dunlin::erase_wins life;
};
DUNLIN_OBJECT(story, by, editor, price, tags, year, body, life)
