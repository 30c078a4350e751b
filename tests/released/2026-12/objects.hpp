// Objects with every kind of field and value, as a service of 2026-12 declares them.
#pragma once
#include <dunlin/dunlin.hpp>

enum class color : std::uint8_t { red = 1, green = 2, blue = 7 };

struct point {
    std::int32_t x = 0;
    double y = 0;
    bool operator==(point const&) const = default;
};
BOOST_DESCRIBE_STRUCT(point, (), (x, y))

struct visit {
    std::string who;
    point at;
    color paint = color::red;
    std::vector<std::uint8_t> raw;
    std::optional<std::int64_t> rating;
};
BOOST_DESCRIBE_STRUCT(visit, (), (who, at, paint, raw, rating))

struct extent { // a lattice
    std::uint32_t width = 0, height = 0;
    void join(extent const& x) { width = std::max(width, x.width), height = std::max(height, x.height); }
    bool operator==(extent const&) const = default;
};
BOOST_DESCRIBE_STRUCT(extent, (), (width, height))

class version { // a value that writes and reads itself
    std::uint64_t major_ = 0;
    std::string label_;

public:
    version() = default;
    version(std::uint64_t major, std::string label) : major_(major), label_(std::move(label)) {}
    std::string text() const { return std::to_string(major_) + label_; }
    void encode(dunlin::encoder& out) const { out.u(major_), out.bytes(label_); }
    void decode(dunlin::decoder& in) { major_ = in.u(), label_ = in.bytes(); }
    bool operator==(version const&) const = default;
};

struct sums {
    dunlin::counter total, restarted, untouched;
    dunlin::flag on, off;
    dunlin::disable_wins_flag open, closed;
};
DUNLIN_OBJECT(sums, total, restarted, untouched, on, off, open, closed)

struct registers {
    dunlin::latest<std::int64_t> number;
    dunlin::latest<std::uint16_t> small;
    dunlin::latest<bool> yes;
    dunlin::latest<double> real;
    dunlin::latest<std::string> text, cleared;
    dunlin::latest<std::vector<std::uint8_t>> bytes;
    dunlin::latest<color> paint;
    dunlin::latest<visit> last;
    dunlin::latest<std::optional<std::string>> maybe;
    dunlin::latest<std::variant<std::monostate, std::int64_t, std::string>> either;
    dunlin::latest<version> release;
    dunlin::siblings<std::string> sides;
    dunlin::maximum<std::int64_t> highest;
    dunlin::minimum<double> lowest;
    dunlin::joined<extent> page;
};
DUNLIN_OBJECT(registers, number, small, yes, real, text, cleared, bytes, paint, last, maybe, either, release, sides,
              highest, lowest, page)

struct sets {
    dunlin::set<std::string> names;
    dunlin::set<std::int64_t> numbers;
    dunlin::set<std::uint32_t> codes;
    dunlin::set<double> reals;
    dunlin::set<bool> answers;
    dunlin::set<color> paints;
    dunlin::set<std::vector<std::uint8_t>> raw;
    dunlin::set<point> places;
    dunlin::set<version> releases;
    dunlin::set<std::string, dunlin::grow_only> seen;
    dunlin::set<std::string, dunlin::remove_wins> admins;
    dunlin::once<std::string, std::chrono::hours, 24> requests;
};
DUNLIN_OBJECT(sets, names, numbers, codes, reals, answers, paints, raw, places, releases, seen, admins, requests)

struct item {
    dunlin::counter count;
    dunlin::latest<std::string> note;
    dunlin::map<std::string, dunlin::flag> marks;
    dunlin::expiry ends;
};
DUNLIN_OBJECT(item, count, note, marks, ends)

struct maps {
    dunlin::map<std::string, dunlin::counter> counts;
    dunlin::map<std::int64_t, dunlin::latest<std::string>> by_number;
    dunlin::map<color, dunlin::flag> by_paint;
    dunlin::map<std::vector<std::uint8_t>, dunlin::disable_wins_flag> by_bytes;
    dunlin::map<std::string, dunlin::map<std::string, dunlin::set<std::string>>> deep;
    dunlin::map<std::string, dunlin::set<std::string, dunlin::remove_wins>> admins;
    dunlin::map<std::string, dunlin::siblings<std::int64_t>> sides;
    dunlin::map<std::string, dunlin::maximum<std::int64_t>> highest;
    dunlin::map<std::string, dunlin::joined<extent>> pages;
    dunlin::map<std::string, item> items;
    dunlin::map<std::string, dunlin::expiry> online;
};
DUNLIN_OBJECT(maps, counts, by_number, by_paint, by_bytes, deep, admins, sides, highest, pages, items, online)

/// All that stays, as one object: the fields of a struct inside a struct are the outer one's.
struct whole {
    dunlin::indexed<dunlin::counter> score;
    dunlin::expiry expires;
    sums sum;
    registers one;
    sets many;
    maps keyed;
};
DUNLIN_OBJECT_AS("town.whole", whole, score, expires, sum, one, many, keyed)

struct account {
    dunlin::bounded_counter balance;
    dunlin::latest<std::string> owner;
};
template <>
inline constexpr auto dunlin::fields_of<account> = dunlin::fields("bank.account",
                                                                  dunlin::named("balance", &account::balance),
                                                                  dunlin::named("holder", &account::owner));

struct session {
    dunlin::latest<std::string> user;
    dunlin::expiry expires;
};
DUNLIN_OBJECT(session, user, expires)

/// What ends by itself, or is there while somebody is.
struct room {
    dunlin::latest<std::string> topic;
    dunlin::map<std::string, session> sessions;
    dunlin::presence<std::string> who;
    dunlin::ephemeral<point> cursor;
    dunlin::map<std::string, dunlin::ephemeral<point>> cursors;
};
DUNLIN_OBJECT(room, topic, sessions, who, cursor, cursors)

struct note {
    dunlin::latest<std::string> text;
    dunlin::set<std::string> words;
};
DUNLIN_OBJECT(note, text, words)
