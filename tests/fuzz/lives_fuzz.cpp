// Fuzzes the parsers of objects whose erase wins (docs/guides/rules.md).
//
//   input := 0 mod 4 | u8 | delta      for a replica with two lives; if u8 is odd, it lacks the struct
//          | 1 mod 4 | u8 | state      likewise
//          | 2 mod 4 | u8 | snapshot
//          | 3 mod 4 | u8 | holdings   the record of a unique name
//
// After an accepted delta or state, another replica must accept the state of this one.
#include "../lib/lone_space.hpp"
#include "driver.hpp"
#include <dunlin/crdt/erase_wins.hpp>
#include <dunlin/lib/service/rules/names.hpp>
#include <dunlin/lib/sim/rig.hpp>
#include <dunlin/lib/space/core/object/snapshots.hpp>

namespace {
using fuzz::must;
namespace rig = dunlin::sim::rig;

struct post {
    dunlin::latest<std::string> title;
    dunlin::counter likes;
    dunlin::erase_wins life;
};
DUNLIN_OBJECT(post, title, likes, life)

struct card {
    dunlin::changed_from<std::string, dunlin::text> notes;
    dunlin::map<std::string, dunlin::set<int>> tags;
};
DUNLIN_OBJECT(card, notes, tags)

/// Two nodes create the same key. Then the first changes its object, bars a life, and erases.
struct history {
    dunlin::kind_registry kinds;
    std::vector<rig::entry> entries;
    rig::state state;

    history() {
        auto const& type = dunlin::struct_of<post>();
        for (auto const& m : type.members()) kinds.add("post", m.name, m.type->kind());
        rig::replica a(rig::writer(1), {&type}), b(rig::writer(2), {&type});
        auto const turn = [&](rig::replica& r, auto change) { entries.push_back(r.turn(change).value()); };
        turn(b, [&] { type.begin_life(b.at().value(), 5), b.get<post>().title = "lesser"; });
        turn(a, [&] { type.begin_life(a.at().value(), 9), a.get<post>().likes += 1; });
        turn(a, [&] { a.get<post>().title = "greater"; });
        turn(a, [&] { type.bar_life(a.at().value(), 7); });
        for (auto const& e : entries) b.absorb(e);
        state = b.save();
        turn(a, [&] { a.erase(); });
    }
};

int join(bool is_state, bool declares, std::string_view bytes) {
    static auto& past = *new history;
    auto const* const type = declares ? &dunlin::struct_of<post>() : past.kinds.object("post")->nested();
    rig::replica here(rig::writer(3), {type}, 0, &past.kinds);
    here.absorb(past.entries[0]);
    here.absorb(past.entries[1]);
    auto entry = past.entries[2];
    auto state = past.state;
    entry.deltas[0].second = state.objects[0] = bytes;
    try {
        is_state ? here.join(state) : void(here.absorb(entry));
    } catch (rig::broken const& e) {
        must(std::string_view(e.what()).find("refuses") != std::string_view::npos, e.what());
        return -1;
    }
    auto const joined = here.save();
    must(rig::join_states(joined, joined, {type}, 3, &past.kinds) == joined, "the next replica has another state");
    return 0;
}

int snapshot(bool is_post, std::string_view bytes) {
    auto const& type = is_post ? dunlin::struct_of<post>() : dunlin::struct_of<card>();
    auto* const o = dunlin::read_snapshot(type, "k", bytes, 0);
    if (!o) return -1;
    boost::json::value shown;
    type.to_json(o->value(), shown);
    dunlin::unpin_snapshot(*o);
    return 0;
}

int holdings(std::string_view bytes) {
    auto const once = dunlin::rules::holdings_bytes(dunlin::rules::read_holdings(bytes));
    must(dunlin::rules::holdings_bytes(dunlin::rules::read_holdings(once)) == once, "holdings change when read");
    return once.empty() ? -1 : 0;
}
} // namespace

int fuzz_one(std::uint8_t const* data, std::size_t size) {
    fuzz::input in(data, size);
    auto const what = in.u8() % 4;
    bool const is_even = in.u8() % 2 == 0;
    return what < 2    ? join(what == 1, is_even, in.rest())
           : what == 2 ? snapshot(is_even, in.rest())
                       : holdings(in.rest());
}

std::vector<std::string> fuzz_samples() {
    history const past;
    std::vector<std::string> out;
    for (char const lacks : {'\0', '\1'}) {
        for (auto const& e : past.entries) out.push_back(std::string{'\0', lacks} + e.deltas[0].second);
        out.push_back(std::string{'\1', lacks} + past.state.objects[0]);
    }
    lone::space one(std::uint8_t(1));
    one.get<card>().notes += "blue";
    one.get<card>().tags["t"]->insert(3);
    one.body->seal();
    out.push_back("\2\1" + dunlin::snapshot_bytes(one.of<card>()));
    out.push_back("\3\1" + dunlin::rules::holdings_bytes({{.key = "k", .life = 9, .version = 2, .token = "t"}}));
    return out;
}
