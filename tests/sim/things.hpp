// A random change for each struct in thing_types.hpp.
#pragma once
#include "thing_types.hpp"

namespace clusters {

using chance_source = dunlin::sim::generator;
inline std::string any_of(chance_source& c, char const* prefix, std::uint64_t n) {
    return prefix + std::to_string(c.below(n));
}

template <class Item> void change_item(Item& x, chance_source& c) {
    switch (c.below(9)) {
    case 7:
    case 8:
        if constexpr (requires { x.glow; })
            c.happens(0.8) ? void(x.glow = std::int64_t(c.below(1000))) : x.glow.reset();
        break;
    case 0:
        x.label = any_of(c, "label ", 9);
        break;
    case 1:
        x.label.reset();
        break;
    case 2:
        x.tags.insert(any_of(c, "t", 4));
        break;
    case 3:
        x.tags.erase(any_of(c, "t", 4));
        break;
    case 4:
        x.tags.clear();
        break;
    case 5:
        x.bound = c.happens(0.5);
        break;
    default:
        if constexpr (requires { x.uses; }) {
            if (c.happens(0.2))
                x.uses.reset();
            else
                x.uses += long(c.below(9)) - 4;
        } else
            x.weight = std::int64_t(c.below(100));
    }
}

template <class Stay> void change_stay(Stay& x, chance_source& c) {
    switch (c.below(8)) {
    case 0:
    case 1:
        x.label = any_of(c, "label ", 9);
        break;
    case 2:
    case 3:
        x.uses += long(c.below(9)) - 4;
        break;
    default:
        if constexpr (requires { x.expires; }) switch (c.below(8)) {
            case 6:
            case 7:
                x.seat = std::int64_t(c.below(100));
                break;
            case 0:
                x.tags.insert(any_of(c, "t", 4));
                break;
            case 1:
                x.tags.clear();
                break;
            case 2:
                x.expires(std::chrono::milliseconds(c.below(90'000)));
                break;
            case 3:
                x.expires.keep(std::chrono::milliseconds(c.below(60'000)));
                break;
            case 4:
                x.expires(std::chrono::milliseconds(c.below(5'000)));
                break;
            default:
                c.happens(0.3) ? x.expires.never() : x.expires(1s);
            }
        else
            x.bound = c.happens(0.5);
    }
}
inline void change_thing(stay& x, chance_source& c) { change_stay(x, c); }

// The functions below each change one group of fields of a large struct. Their caller draws one random number, which
// selects both the group and the change. `what` selects the change within the group, and counts from 0. `k` is a random
// key, and `e` a random element.

inline void change_conflict_rules(policies& x, chance_source& c, std::uint64_t what, std::string const& k,
                                  std::string const& e) {
    switch (what) {
    case 0:
        x.off = c.happens(0.6);
        break;
    case 1:
    case 2:
        x.all = e;
        break;
    case 3:
        x.all.reset();
        break;
    case 4:
        x.low.lower(std::int64_t(c.below(1000)));
        break;
    case 5:
        x.low.reset();
        break;
    case 6:
        x.allowed.insert(e);
        break;
    case 7:
        x.allowed.erase(e);
        break;
    case 8:
        x.allowed.clear();
        break;
    case 9:
        c.happens(0.6) ? x.allowed_by[k]->insert(e) : x.allowed_by[k]->erase(e);
        break;
    case 10:
        x.allowed_by.erase(k);
        break;
    case 11:
        x.off_by[k] = c.happens(0.6);
        break;
    case 12:
        x.off_by.erase(k);
        break;
    default:
        x.perhaps = c.happens(0.5) ? std::optional<std::int64_t>() : std::int64_t(c.below(9));
    }
}

inline void change_expiring(policies& x, chance_source& c, std::uint64_t what, std::string const& k,
                            std::string const& e) {
    switch (what) {
    case 0:
        x.online[k](std::chrono::milliseconds(c.below(60'000)));
        break;
    case 1:
        x.online.erase(k);
        break;
    case 2:
    case 3:
    case 4:
        change_stay(*x.stays[k][e].operator->(), c);
        break;
    default:
        c.happens(0.5) ? void(x.stays.erase(k)) : x.stays[k]->clear();
    }
}

inline void change_cursors(policies& x, chance_source& c, std::uint64_t what, std::string const& k,
                           std::string const& e) {
    switch (what) {
    case 0:
        x.cursor = e;
        break;
    case 1:
        c.happens(0.7) ? void(x.cursor = std::string(c.below(200), 'c')) : x.cursor.reset();
        break;
    case 2:
    case 3:
        x.cursors[k][std::int64_t(c.below(3))] = std::string(c.below(50), 'c');
        break;
    default:
        c.happens(0.5) ? void(x.cursors.erase(k)) : c.happens(0.8) ? x.cursors[k]->clear() : x.cursors.clear();
    }
}

inline void change_policies(policies& x, chance_source& c) {
    auto k = any_of(c, "k", 3), e = any_of(c, "e", 3);
    auto what = c.below(30);
    if (what < 14)
        change_conflict_rules(x, c, what, k, e);
    else if (what == 14)
        x.purse.deposit(1 + std::int64_t(c.below(50)));
    else if (what < 18)
        (void)x.purse.try_spend(1 + std::int64_t(c.below(20)));
    else if (what == 18)
        (void)x.done.accept(e);
    else if (what < 25)
        change_expiring(x, c, what - 19, k, e);
    else
        change_cursors(x, c, what - 25, k, e);
}

template <class Thing> void change_plain_fields(Thing& t, chance_source& c, std::uint64_t what, std::string const& e) {
    switch (what) {
    case 0:
        t.name = c.happens(0.5) ? std::string(16u << c.below(11), 'x') : std::string(e); // the object grows and shrinks
        break;
    case 1:
        t.name.reset();
        break;
    case 2:
        t.score += long(c.below(9)) - 4;
        break;
    case 3:
        t.score.reset();
        break;
    case 4:
        t.on = c.happens(0.5);
        break;
    case 5:
        t.tags.insert(e);
        if (c.happens(0.05)) // a delta for several entries
            for (int k = 0; k < 60; ++k) t.tags.insert(std::to_string(k) + std::string(100, 't'));
        break;
    case 6:
        t.tags.erase(e);
        break;
    default:
        t.tags.clear();
    }
}

template <class Thing>
void change_common_maps(Thing& t, chance_source& c, std::uint64_t what, std::string const& k, std::string const& e) {
    switch (what) {
    case 0:
    case 1:
        t.bag[k] += 2;
        break;
    case 2:
        t.bag.erase(k);
        break;
    case 3:
        t.deep[k][e]->insert(e);
        break;
    case 4:
        t.deep[k]->erase(e);
        break;
    case 5:
        t.deep.erase(k);
        break;
    case 6:
    case 7:
        change_item(*t.items[k].operator->(), c);
        break;
    case 8:
        t.items.erase(k);
        break;
    default:
        t.items.clear();
    }
}

template <class Thing> void change_common(Thing& t, chance_source& c) {
    auto k = any_of(c, "k", 4), e = any_of(c, "e", 4);
    auto what = c.below(32);
    if (what < 8)
        change_plain_fields(t, c, what, e);
    else if (what < 18)
        change_common_maps(t, c, what - 8, k, e);
    else if (what == 18)
        change_item(t.best, c);
    else if (what == 19)
        t.bag.clear();
    else if (what < 22)
        c.happens(0.9) ? void(t.where = std::int64_t(c.below(1'000'000))) : t.where.reset();
    else if (what < 26)
        change_policies(t.ways, c);
    else
        change_papers(t.desk, c);
}

/// Changes one of the maps that two::thing lacks.
inline void change_own_maps(one::thing& t, chance_source& c, std::uint64_t what, std::string const& k, std::int64_t n) {
    switch (what) {
    case 0:
        change_item(*t.shelves[n][k].operator->(), c);
        break;
    case 1:
        t.shelves[n]->erase(k);
        break;
    case 2:
        t.shelves.erase(n);
        break;
    case 3:
        t.flags[k] = c.happens(0.6);
        break;
    case 4:
        t.flags.erase(k);
        break;
    case 5:
        t.highs[k]->raise(std::int64_t(c.below(100)));
        break;
    case 6:
        t.highs.erase(k);
        break;
    case 7:
        t.ever[k]->insert(any_of(c, "e", 9));
        break;
    default:
        t.ever.erase(k);
    }
}

inline void change_thing(one::thing& t, chance_source& c) {
    auto k = any_of(c, "k", 3);
    auto n = std::int64_t(c.below(3)) - 1;
    auto what = c.below(27);
    if (what < 9)
        change_own_maps(t, c, what, k, n);
    else if (what == 9)
        t.tickets.deposit(1 + std::int64_t(c.below(50)));
    else if (what < 12)
        (void)t.tickets.try_spend(1 + std::int64_t(c.below(20)));
    else if (what == 12)
        t.marked.join({std::uint64_t(1) << c.below(10)});
    else if (what == 13)
        t.marked_by[k]->join({std::uint64_t(1) << c.below(10)});
    else if (what == 14)
        c.happens(0.5) ? t.marked.reset() : void(t.marked_by.erase(k));
    else if (what == 15)
        t.typing = c.happens(0.5) ? std::optional<std::string>() : k;
    else if (what < 23)
        change_common(t, c);
    else if (what < 25)
        t.pointers[k] = std::int64_t(c.below(100));
    else if (what == 25)
        c.happens(0.7) ? void(t.pointers.erase(k)) : t.pointers.clear();
    else
        change_text(t.draft, c);
}

inline void change_thing(two::thing& t, chance_source& c) {
    switch (c.below(10)) {
    case 0:
        t.more[any_of(c, "k", 3)] += 1;
        break;
    case 1:
        t.more.clear();
        break;
    case 2:
        t.numbers.insert(std::int64_t(c.below(5)));
        break;
    case 3:
        t.numbers.erase(std::int64_t(c.below(5)));
        break;
    default:
        change_common(t, c);
    }
}

inline void change_thing(two::session& x, chance_source& c) { change_stay(x, c); }

inline void change_thing(two::novelty& t, chance_source& c) {
    auto k = any_of(c, "k", 3), e = any_of(c, "e", 3);
    switch (c.below(5)) {
    case 0:
        t.name = e;
        break;
    case 1:
        t.sums.erase(k);
        break;
    case 2:
        t.sums[k]->erase(e);
        break;
    default:
        t.sums[k][e] += 1;
    }
}

} // namespace clusters
