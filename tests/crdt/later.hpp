// Two versions of one program. The later one has a kind of field and a kind of value that the earlier one lacks.
#pragma once
#include <dunlin/crdt/counter.hpp>
#include <dunlin/crdt/latest.hpp>
#include <dunlin/crdt/map.hpp>
#include <dunlin/crdt/object.hpp>
#include <dunlin/crdt/set.hpp>
#include <dunlin/crdt/type/later_kind.hpp>

namespace later {

/// A new kind of value, with its own kind letter 'm'.
struct money {
    std::int64_t cents = 0;
    bool operator==(money const&) const = default;
};

/// A new kind of field: strings by position. A program that lacks this kind treats it as a map.
class list : public dunlin::map<std::uint64_t, dunlin::latest<std::string>> {
public:
    std::string text() const {
        std::string all;
        for (auto [place, line] : ordered()) all += line.value() + ";";
        return all;
    }
    static dunlin::type_ops const& of() {
        static auto const one =
            dunlin::later_kind("list", dunlin::make_map_ops('u', dunlin::latest<std::string>::of()));
        return *one;
    }
};
} // namespace later

template <> struct dunlin::value_codec<later::money> {
    static constexpr char kind = 'm';
    using view = later::money;
    static void put(encoder& out, later::money const& x) { out.i(x.cents); }
    static fit get(bytes_view b, later::money& x) {
        decoder in(b);
        x.cents = in.i();
        return in.finished() ? fit::exact : fit::none;
    }
};

namespace later {

struct item {
    dunlin::counter uses;
    list steps;
    dunlin::latest<money> price;
};
DUNLIN_OBJECT_AS("later.item", item, uses, steps, price)

struct order {
    dunlin::counter changes;
    dunlin::map<std::string, item> items;
    list lines;
    dunlin::latest<money> total;
    dunlin::set<money> paid;
    dunlin::map<money, dunlin::counter> coins;
    dunlin::map<std::string, list> lists;
};
DUNLIN_OBJECT_AS("later.order", order, changes, items, lines, total, paid, coins, lists)

} // namespace later

namespace earlier {

struct item {
    dunlin::counter uses;
};
DUNLIN_OBJECT_AS("later.item", item, uses)

struct order {
    dunlin::counter changes;
    dunlin::map<std::string, item> items;
};
DUNLIN_OBJECT_AS("later.order", order, changes, items)

} // namespace earlier
