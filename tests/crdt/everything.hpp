// Everything: a struct with a field of each type, and replicas whose fields are changed by name.
#pragma once
#include "play.hpp"
#include <boost/describe.hpp>
#include <dunlin/crdt/indexed.hpp>
#include <dunlin/crdt/json/json_text.hpp>
#include <dunlin/crdt/type/operation.hpp>

namespace by_name {
using namespace rig;
using dunlin::crdt_errc;
using dunlin::read_operations;

enum class color : std::uint8_t { red, green };
struct point {
    std::int32_t x = 0;
    double y = 0;
    std::string name;
    bool operator==(point const&) const = default;
};
BOOST_DESCRIBE_STRUCT(point, (), (x, y, name))
struct extent {
    std::uint32_t width = 0, height = 0;
    void join(extent const& o) {
        width = std::max(width, o.width);
        height = std::max(height, o.height);
    }
    bool operator==(extent const&) const = default;
};
BOOST_DESCRIBE_STRUCT(extent, (), (width, height))

struct sword {
    dunlin::counter used;
    dunlin::set<std::string> runes;
};
DUNLIN_OBJECT(sword, used, runes)
struct inner {
    dunlin::latest<int> depth;
};
DUNLIN_OBJECT(inner, depth)

struct everything {
    dunlin::counter hits;
    dunlin::flag open;
    dunlin::disable_wins_flag allowed;
    dunlin::latest<std::string> title;
    dunlin::latest<std::int8_t> small;
    dunlin::latest<std::uint64_t> large;
    dunlin::latest<double> ratio;
    dunlin::latest<color> paint;
    dunlin::latest<std::vector<std::uint8_t>> raw;
    dunlin::latest<std::vector<int>> list;
    dunlin::latest<point> place;
    dunlin::latest<std::vector<point>> places;
    dunlin::latest<std::optional<point>> perhaps;
    dunlin::latest<std::variant<std::monostate, int, std::string>> either;
    dunlin::siblings<std::string> address;
    dunlin::maximum<double> most;
    dunlin::minimum<int> least;
    dunlin::joined<extent> page;
    dunlin::set<std::string> tags;
    dunlin::set<int, dunlin::remove_wins> banned;
    dunlin::set<std::string, dunlin::grow_only> seen;
    dunlin::map<std::string, dunlin::counter> votes;
    dunlin::map<int, dunlin::latest<std::string>> rows;
    dunlin::map<std::string, sword> bag;
    dunlin::map<std::string, dunlin::map<bool, dunlin::flag>> nested;
    dunlin::expiry ends;
    dunlin::presence<int> who;
    dunlin::ephemeral<point> cursor;
    inner deep;
};
DUNLIN_OBJECT(everything, hits, open, allowed, title, small, large, ratio, paint, raw, list, place, places, perhaps,
              either, address, most, least, page, tags, banned, seen, votes, rows, bag, nested, ends, who, cursor, deep)
// The bounded counter needs a struct of its own: `everything` has an expiry, and one object cannot have both.
struct guarded {
    dunlin::bounded_counter seats;
};
DUNLIN_OBJECT(guarded, seats)

template <class T> dunlin::kind_registry kinds_of() {
    dunlin::kind_registry all;
    for (auto type : {static_cast<dunlin::struct_ops const*>(&dunlin::struct_of<T>()), &dunlin::struct_of<sword>()})
        for (auto& m : type->members()) must(all.add(type->name(), m.name, m.type->kind()), "a kind is refused");
    return all;
}

/// A replica whose fields are changed by name. Unless `declared` is set, it knows only their names and kinds.
template <class T> struct named_replica {
    dunlin::kind_registry kinds = kinds_of<T>();
    dunlin::struct_ops nothing{dunlin::struct_of<T>().name()};
    replica r;

    explicit named_replica(bool declared)
        : r(writer(1), {declared ? &dunlin::struct_of<T>() : &nothing}, declared ? 0 : 5, &kinds) {}
    void apply(std::string_view operations) {
        for (auto& o : read_operations(operations)) dunlin::apply(r.at().type(), r.at().value(), o, &kinds);
    }
    /// Applies the operations. Returns the error message, or an empty string on success.
    std::string refusal(std::string_view operations) {
        try {
            apply(operations);
            return {};
        } catch (boost::system::system_error const& e) {
            return e.code() == crdt_errc::bad_operation ? e.what() : "another error: " + std::string(e.what());
        }
    }
    std::string shown(std::string const& field) {
        auto all = r.json().as_object();
        return all.contains(field) ? dunlin::json_text(all.at(field)) : "";
    }
};

} // namespace by_name
