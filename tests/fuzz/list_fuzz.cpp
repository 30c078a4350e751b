// Fuzzes deltas and states of lists, and ephemeral values of their elements, as other nodes send them.
//
//   input := kind u8 | 0 mod 3: state, 1: deltas, 2: ephemerals | state, or n x (length 2, delta), or
//            n x (member u8, 0 mod 2: reset, length 2, path, length 2, value)
//
// An accepted state must encode to the same bytes. After any deltas, it must still be possible to erase the list and to
// encode it. Ephemeral values must never appear in a state, whatever their paths are.
#include "parts.hpp"
#include <dunlin/crdt/ephemeral.hpp>
#include <dunlin/crdt/expiry.hpp>
#include <dunlin/crdt/list.hpp>
#include <dunlin/crdt/presence.hpp>

namespace {
using namespace fuzz;

struct visitor {
    dunlin::latest<std::string> name;
    dunlin::ephemeral<std::int64_t> at;
    dunlin::map<std::string, dunlin::ephemeral<std::string>> notes;
    dunlin::presence<std::int64_t> here;
    dunlin::expiry until;
};
DUNLIN_OBJECT_AS("fuzz_visitor", visitor, name, at, notes, here, until)

struct lists {
    dunlin::list<std::string> words;
    dunlin::list<std::int64_t> numbers;
    dunlin::list<dunlin::counter> sums;
    dunlin::list<sampled::inner> items;
    dunlin::list<dunlin::expiry> ends;
    dunlin::list<dunlin::ephemeral<std::int64_t>> lamps;
    dunlin::list<visitor> visitors;
    dunlin::map<std::string, dunlin::list<visitor>> rooms;
};
DUNLIN_OBJECT_AS("fuzz_lists", lists, words, numbers, sums, items, ends, lamps, visitors, rooms)

char const* const list_kinds[] = {"Ls", "Li", "LC", "L{T}", "LEi", "LTi", "L{fuzz_visitor}", "MsL{fuzz_visitor}"};

type_ops const& kind_of(std::size_t n) {
    for (auto& m : struct_of<lists>().members())
        if (n > 3 && m.type->kind() == list_kinds[n]) return *m.type;
    return *known().kind(list_kinds[n]);
}

int deltas_of(type_ops const& type, input& in) {
    held value(type);
    int accepted = 0;
    for (std::uint64_t number = 1; number < 20 && !in.done(); ++number) {
        auto bytes = in.piece();
        decoder look(bytes), again(bytes);
        delta_validator c{look, writers_here, number, 0, &known()};
        type.check(c);
        if (!look.finished()) continue;
        ++accepted;
        delta_reader a{again, slots, dot(std::uint32_t(number % 2), number), number, 3, &known()};
        type.join_delta(value.get(), a);
        must(again.finished(), "join_delta does not read what check read");
        stays(type, value, known());
        value.json();
    }
    if (!accepted) return -1;
    encoder out;
    entry_writers table;
    table.begin(3);
    type.erase(value.get());
    delta_writer f{out, table, dot(3, 1), 1};
    type.flush(value.get(), f);
    must(!type.live(value.get()), "an erase leaves an element");
    stays(type, value, known());
    return 0;
}

void add_visitors(lists& x) {
    for (auto name : {"ann", "bob"}) {
        x.lamps.push_back();
        x.visitors.push_back().name = name;
        x.rooms["a"]->push_back().name = name;
    }
}

/// Applies ephemeral values from the input, while elements are inserted, moved and erased.
int ephemerals_of(input& in) {
    auto& type = struct_of<lists>();
    rig::replica a(rig::writer(1), {&type}), b(rig::writer(2), {&type}, 2);
    int accepted = 0;
    for (unsigned n = 0; n < 20 && !in.done(); ++n) {
        auto& m = type.members()[in.u8() % type.members().size()];
        bool held = in.u8() % 2;
        auto path = in.piece(), value = in.piece();
        decoder look(path), below(path);
        auto ops = m.type->ephemerals() == ephemerals_in::nothing ? nullptr : m.type->ephemeral_at(look);
        if (!ops || (held && !ops->fits(value))) continue;
        ++accepted;
        auto before = b.save();
        m.type->show(static_cast<char*>(b.at().value()) + m.offset,
                     {below, held ? std::optional<bytes_view>(value) : std::nullopt, n, 0});
        must(b.save() == before, "an ephemeral is in a state");
        b.json();
        auto entry = *a.turn([&] {
            auto& x = a.get<lists>();
            add_visitors(x);
            if (n % 3 == 1) x.visitors.move(0, x.visitors.size() - 1), x.lamps.move(1, 0);
            if (n % 3 == 2) x.visitors.erase(0), x.rooms.erase("a");
        });
        must(b.absorb(entry) == rig::absorbed::yes && a.save() == b.save(), "an ephemeral changes what is joined");
    }
    b.turn([&] { b.erase(); });
    must(!b.live(), "an erase leaves something");
    return accepted ? 0 : -1;
}

/// The path to the n-th element that the first writer has inserted.
std::string path_to(std::uint32_t n, std::string const& above = {}, std::string const& below = {}) {
    auto w = rig::writer(1);
    encoder out;
    if (!above.empty()) out.bytes(above);
    out.raw(std::string(w.node.begin(), w.node.end()));
    out.u32(w.run);
    out.u32(w.nonce);
    out.u64(1);
    out.u32(n);
    out.raw(below);
    return out.take();
}

std::string ephemeral_samples() {
    encoder at, note;
    at.u32(field_id("at", "Ti"));
    note.u32(field_id("notes", "MsTs"));
    note.bytes("key");
    auto const position = at.take(), text = note.take();
    std::string all;
    auto& members = struct_of<lists>().members();
    for (std::uint32_t n : {0u, 2u, 5u, 1u, 3u})
        for (std::size_t k = 0; k < members.size(); ++k) {
            auto add = [&](std::string const& path, std::string const& value) {
                all += std::string{char(k), char(n != 5)} + fuzz::piece(path) + fuzz::piece(value);
            };
            if (members[k].name == "lamps") add(path_to(n), "\x85");
            if (members[k].name == "visitors") add(path_to(n, "", position), "\x86");
            if (members[k].name == "rooms") add(path_to(n, "a", text), "text");
        }
    return all;
}

/// The n-th change of the sample history. Later changes also move, set and erase elements.
void change_lists(lists& x, unsigned n) {
    auto size = x.words.size(), at = size / 2;
    x.words.insert(at, n % 2 ? "odd" : "even, and too long to stand inline");
    x.numbers.insert(at, std::int64_t(n) * 1000);
    x.sums.insert(at) += n;
    x.items.insert(at).b = "b";
    x.ends.insert(at)(std::chrono::seconds(n));
    add_visitors(x);
    x.visitors[0].until(std::chrono::seconds(n));
    x.visitors[n % 2].here.announce("here", n);
    if (n < 3) return;
    x.visitors.move(n % 3, n % 2);
    x.rooms["a"]->erase(0);
    x.words[0] = "set";
    x.numbers[at] = 7;
    x.sums[at] += 1;
    x.items[0].c["key"] += n;
    x.words.move(0, size);
    x.items.move(size, 0);
    if (n % 3) return;
    x.words.erase(1);
    x.sums.erase(0, 2);
    x.items.erase(0);
}
} // namespace

int fuzz_one(std::uint8_t const* data, std::size_t size) {
    input in(data, size);
    auto& type = kind_of(in.u8() % std::size(list_kinds));
    auto what = in.u8() % 3;
    return what == 2 ? ephemerals_of(in) : what ? deltas_of(type, in) : state_of_part(type, in.rest(), known());
}

std::vector<std::string> fuzz_samples() {
    std::vector<std::string> out;
    auto& type = struct_of<lists>();
    rig::replica a(rig::writer(1), {&type}), b(rig::writer(2), {&type});
    std::string deltas[std::size(list_kinds)];
    auto number_of = [](std::string const& kind) {
        return std::size_t(std::find(std::begin(list_kinds), std::end(list_kinds), kind) - std::begin(list_kinds));
    };
    for (unsigned n = 1; n < 8; ++n) {
        auto one = a.turn([&] { change_lists(a.get<lists>(), n); });
        auto two = b.turn([&] { change_lists(b.get<lists>(), n + 1); });
        for (auto e : {&*one, &*two}) {
            decoder in(e->deltas[0].second);
            auto count = in.u() / 2;
            each_member(type, in, count,
                        [&](auto& kind, bytes_view delta) { deltas[number_of(kind)] += piece(delta); });
        }
        a.absorb(*two);
        b.absorb(*one);
        auto state = a.save();
        decoder in(state.objects[0]);
        auto count = in.u();
        each_member(type, in, count, [&](auto& kind, bytes_view bytes) {
            out.push_back(std::string{char(number_of(kind)), '\0'}.append(bytes));
        });
    }
    for (std::size_t k = 0; k < std::size(deltas); ++k) out.push_back(std::string{char(k), '\1'} + deltas[k]);
    out.push_back(std::string{'\0', '\2'} + ephemeral_samples());
    return out;
}
