// Types with the rules that 0.5 has added.
#pragma once
#include <dunlin/dunlin.hpp>

struct guest {
    dunlin::ignoring_case<dunlin::unique<std::string>> email;
    dunlin::with_rules<dunlin::latest<std::int64_t>, "min 0"> credit;
    dunlin::with_rules<dunlin::latest<std::string>, "secret"> pin;
    dunlin::transactional rule;
};
DUNLIN_OBJECT(guest, email, credit, pin, rule)

struct cabin {
    dunlin::searchable<dunlin::latest<std::string>> title;
    dunlin::transactional rule;
};
DUNLIN_OBJECT(cabin, title, rule)

struct booking {
    dunlin::paired<dunlin::reference<cabin, dunlin::on_erase::protect>> place;
    dunlin::unique_with<dunlin::latest<int>, "place"> night;
    dunlin::reference<guest, dunlin::cascade> by;
    dunlin::transactional rule;
};
DUNLIN_OBJECT(booking, place, night, by, rule)

/// An ordinary type, so its rules are kept without transactions.
struct review {
    dunlin::optional_reference<guest, dunlin::on_erase::set_none> by;
    dunlin::paired<dunlin::latest<std::string>> site;
    dunlin::unique_with<dunlin::latest<int>, "site"> number;
    dunlin::searchable<dunlin::text> body;
    dunlin::stored_as<"length", dunlin::latest<std::chrono::minutes>> stay;
    dunlin::erase_wins life;
};
DUNLIN_OBJECT(review, by, site, number, body, stay, life)

/// It lives in the sharded space `tills`.
struct till {
    dunlin::latest<std::int64_t> coins;
    dunlin::searchable<dunlin::latest<std::string>> label;
    dunlin::transactional rule;
};
DUNLIN_OBJECT(till, coins, label, rule)
