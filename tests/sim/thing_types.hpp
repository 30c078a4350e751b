// The structs that the histories replicate. The changes of `books` are checked exactly. `thing` nests all field types,
// and exists in two builds of one service.
//
//   books    records what each run did, in counters, a set and a register; nobody erases it
//   thing    every type inside every other, changed at random; the builds `one` and `two` declare different fields
//   novelty  a type that only the second build has
#pragma once
#include "cluster_fixture.hpp"
#include "papers.hpp"

namespace clusters {

struct books {
    dunlin::map<std::string, dunlin::counter> made; // for each run: the number of its changes
    dunlin::map<std::string, dunlin::counter> seen; // for each run: the value of `clock` at its last write
    dunlin::set<std::string> lines;                 // each inserted once, and erased at most once by each node
    dunlin::latest<std::string> last;               // never gets the same value twice
    dunlin::counter clock;
    dunlin::counter left, right; // their sum is 0 after each atomic
};
DUNLIN_OBJECT(books, made, seen, lines, last, clock, left, right)

/// A struct that expires.
struct stay {
    dunlin::latest<std::string> label;
    dunlin::indexed<dunlin::counter> uses; // not indexed in two::session
    dunlin::set<std::string> tags;
    dunlin::expiry expires;
    dunlin::ephemeral<std::int64_t> seat; // two::session lacks this field
};
DUNLIN_OBJECT(stay, label, uses, tags, expires, seat)

/// The objects of services.cpp.
struct login {
    dunlin::latest<std::string> user;
    dunlin::map<std::string, dunlin::expiry> nonces;
    dunlin::expiry expires;
};
DUNLIN_OBJECT(login, user, nonces, expires)
struct coin_box {
    dunlin::bounded_counter coins;
};
DUNLIN_OBJECT(coin_box, coins)
struct meeting_minutes {
    dunlin::text text;
    dunlin::list<std::string> items;
};
DUNLIN_OBJECT(meeting_minutes, text, items)
struct lounge {
    dunlin::indexed<dunlin::counter> uses;
    dunlin::presence<std::string> who;
};
DUNLIN_OBJECT(lounge, uses, who)

/// The field types whose conflict rule differs from the usual one.
struct policies {
    dunlin::disable_wins_flag off;
    dunlin::siblings<std::string> all;
    dunlin::minimum<std::int64_t> low;
    dunlin::set<std::string, dunlin::remove_wins> allowed;
    dunlin::map<std::string, dunlin::set<std::string, dunlin::remove_wins>> allowed_by;
    dunlin::map<std::string, dunlin::disable_wins_flag> off_by;
    dunlin::latest<std::optional<std::int64_t>> perhaps;
    dunlin::bounded_counter purse;
    dunlin::once<std::string, std::chrono::seconds, 40> done;
    dunlin::map<std::string, dunlin::expiry> online;
    dunlin::map<std::string, dunlin::map<std::string, stay>> stays;
    dunlin::ephemeral<std::string> cursor;
    dunlin::map<std::string, dunlin::map<std::int64_t, dunlin::ephemeral<std::string>>> cursors;
};
DUNLIN_OBJECT(policies, off, all, low, allowed, allowed_by, off_by, perhaps, purse, done, online, stays, cursor,
              cursors)

/// A user-defined lattice with its own encoding.
struct marks {
    std::uint64_t bits = 0;
    void join(marks const& other) { bits |= other.bits; }
    bool operator==(marks const&) const = default;
    void encode(dunlin::encoder& out) const { out.u(bits); }
    void decode(dunlin::decoder& in) { bits = in.u(); }
};

namespace one {
struct item {
    dunlin::latest<std::string> label;
    dunlin::counter uses;
    dunlin::set<std::string> tags;
    dunlin::flag bound;
    dunlin::ephemeral<std::int64_t> glow;
};
DUNLIN_OBJECT_AS("item", item, label, uses, tags, bound, glow)

struct thing {
    dunlin::latest<std::string> name;
    dunlin::counter score;
    dunlin::flag on;
    dunlin::set<std::string> tags;
    dunlin::map<std::string, dunlin::counter> bag;
    dunlin::map<std::string, dunlin::map<std::string, dunlin::set<std::string>>> deep;
    dunlin::map<std::string, item> items;
    dunlin::map<std::int64_t, dunlin::map<std::string, item>> shelves;
    dunlin::map<std::string, dunlin::flag> flags;
    dunlin::map<std::string, dunlin::maximum<std::int64_t>> highs;
    dunlin::map<std::string, dunlin::set<std::string, dunlin::grow_only>> ever;
    item best;
    policies ways;
    papers desk;
    dunlin::text draft;           // two::thing lacks this field
    dunlin::joined<marks> marked; // two::thing lacks this field
    dunlin::map<std::string, dunlin::joined<marks>> marked_by;
    dunlin::bounded_counter tickets; // two::thing lacks this field, but its nodes still give rights to others
    dunlin::ephemeral<std::int64_t> where;
    dunlin::ephemeral<std::optional<std::string>> typing; // two::thing lacks this field
    dunlin::map<std::string, dunlin::ephemeral<std::int64_t>> pointers;
};
DUNLIN_OBJECT_AS("thing", thing, name, score, on, tags, bag, deep, items, shelves, flags, highs, ever, best, ways, desk,
                 draft, marked, marked_by, tickets, where, typing, pointers)

using session = stay; // `stay` as a top-level object

struct last_word { // written at the end of a history
    dunlin::ephemeral<std::int64_t> said;
};
DUNLIN_OBJECT(last_word, said)
} // namespace one

// The second build of the service. Its structs lack some fields of those in `one`, and have some new ones.
namespace two {
struct item {
    static constexpr dunlin::dropped_names dropped{"uses, glow"};
    dunlin::latest<std::string> label;
    dunlin::set<std::string> tags;
    dunlin::flag bound;
    dunlin::latest<std::int64_t> weight;
};
DUNLIN_OBJECT_AS("item", item, label, tags, bound, weight)

struct thing {
    static constexpr dunlin::dropped_names dropped{
        "shelves, flags, highs, ever, draft, marked, marked_by, tickets, typing, pointers, best.uses, best.glow"};
    dunlin::map<std::string, item> items;
    dunlin::latest<std::string> name;
    dunlin::counter score;
    dunlin::flag on;
    dunlin::set<std::string> tags;
    dunlin::map<std::string, dunlin::counter> bag;
    dunlin::map<std::string, dunlin::map<std::string, dunlin::set<std::string>>> deep;
    dunlin::map<std::string, dunlin::counter> more;
    dunlin::set<std::int64_t> numbers;
    item best;
    dunlin::ephemeral<std::int64_t> where;
    policies ways;
    papers desk;
};
DUNLIN_OBJECT_AS("thing", thing, items, name, score, on, tags, bag, deep, more, numbers, best, where, ways, desk)

struct session { // an older version of `stay`, without a deadline
    static constexpr dunlin::dropped_names dropped{"expires, seat, tags"};
    dunlin::latest<std::string> label;
    dunlin::counter uses;
    dunlin::flag bound;
};
DUNLIN_OBJECT_AS("stay", session, label, uses, bound)

struct novelty {
    dunlin::map<std::string, dunlin::map<std::string, dunlin::counter>> sums;
    dunlin::latest<std::string> name;
};
DUNLIN_OBJECT_AS("novelty", novelty, sums, name)
} // namespace two

} // namespace clusters
