#include "origins.hpp"
#include "../counter.hpp"
#include "../erase_wins.hpp"
#include "../list.hpp"
#include "../text.hpp"
#include "register_ops.hpp"
#include <map>

namespace dunlin {

namespace {
struct initial_part {
    std::int64_t first;  // or the sum of a counter
    std::uint64_t units; // 0 for a counter
};

std::map<std::uint32_t, initial_part> read_parts(bytes_view bytes) {
    std::map<std::uint32_t, initial_part> all;
    for (decoder in(bytes); !in.done();) {
        auto const id = in.u32();
        initial_part const part{in.i(), in.u()};
        if (in.ok()) all.emplace(id, part);
    }
    return all;
}

template <class F> void with_sequence(char letter, void* value, F f) {
    if (letter == 'A') f(*static_cast<text*>(value));
    if (letter == 'L') f(*static_cast<list_body*>(value));
}

/// One turn has inserted them all, so their numbers form a range.
initial_part units_in(sequence::version const& now) {
    std::uint64_t first = UINT32_MAX, end = 0;
    for (auto const& run : now.part(0, now.size())) {
        first = std::min<std::uint64_t>(first, run.n);
        end = std::max<std::uint64_t>(end, run.n + run.length);
    }
    return end ? initial_part{std::int64_t(first), end - first} : initial_part{};
}

template <class Sequence> void erase_units_in(Sequence& in, std::uint32_t writer, initial_part part) {
    auto const now = in.seen();
    std::size_t position = 0;
    for (auto const& run : now.part(0, now.size())) {
        auto const from = std::max<std::uint64_t>(run.n, std::uint64_t(part.first));
        auto const end = std::min<std::uint64_t>(run.n + run.length, std::uint64_t(part.first) + part.units);
        auto const count = now.first_entry_of(run.author).slot() == writer && from < end ? end - from : 0;
        if (count) in.erase(position + from - run.n, count);
        position += run.length - count;
    }
}
} // namespace

template <class F> void origins::each(F f) const {
    for (auto const& m : type_.members()) f(m.id, m.type->kind()[0], static_cast<char*>(fields_) + m.offset);
    auto& head = static_cast<header*>(fields_)[-1];
    if (auto const* const others = head.up->unknown(head, false))
        for (auto const& one : *others) f(one.id, one.type->kind()[0], one.value);
}

void const* origins::field() const {
    static auto const id = field_id(origin_line, "Rs");
    auto& head = static_cast<header*>(fields_)[-1];
    auto const* const others = head.up->unknown(head, false);
    auto const* const found = others ? others->find(id) : nullptr;
    return found && found->type->kind() == "Rs" ? found->value : nullptr;
}

void origins::record(kind_registry& kinds, std::uint8_t rank) const {
    encoder out;
    out.u8(rank);
    each([&](std::uint32_t id, char letter, void* value) {
        initial_part part{letter == 'C' ? static_cast<counter*>(value)->value() : 0, 0};
        with_sequence(letter, value, [&](auto const& sequence) { part = units_in(sequence.seen()); });
        if (!part.first && !part.units) return;
        out.u32(id);
        out.i(part.first);
        out.u(part.units);
    });
    raw_register('s').offer(type_.own_field(fields_, kinds, origin_line, "Rs"), out.view());
}

dot origins::any() const {
    if (!field() || !register_ops::has_write(field())) return {};
    return raw_register('s').writes(field()).back().at;
}

bool origins::are_several() const {
    auto const* const all = field();
    return all && register_ops::has_concurrent_writes(all);
}

std::optional<origins::origin> origins::late(writers const& table) const {
    if (!are_several()) return std::nullopt;
    auto all = raw_register('s').writes(field());
    auto const rank_of = [](auto const& one) { return one.value.empty() ? in_atomic : std::uint8_t(one.value[0]); };
    std::ranges::sort(all, {}, [&](auto const& one) {
        return std::tuple(-std::max(rank_of(one), unclaimed), one.stamp, table.id(one.at.slot()));
    });
    for (auto const& one : std::span(all).subspan(1))
        if (rank_of(one) != in_atomic) return origin{one.at, one.value.substr(1)};
    return std::nullopt;
}

void origins::erase_units(origin const& of) const {
    auto const parts = read_parts(of.parts);
    each([&](std::uint32_t id, char letter, void* value) {
        if (auto const found = parts.find(id); found != parts.end())
            with_sequence(letter, value, [&](auto& in) { erase_units_in(in, of.at.slot(), found->second); });
    });
}

void origins::retract(origin const& of, bool with_sums, delta_writer& f, kind_registry const& kinds,
                      writers const& table) const {
    std::map<std::uint32_t, encoder> members;
    if (auto const* const life = type_.life_in(fields_); life && life->shown())
        erase_wins::delta{false, life->shown()}.write(members[0]);
    auto const parts = read_parts(of.parts);
    each([&](std::uint32_t id, char letter, void*) {
        if (letter != 'C' || !with_sums || !parts.contains(id)) return;
        for (std::uint64_t const n : {std::uint64_t(4), std::uint64_t(f.table.index(of.at.slot())), of.at.number(),
                                      std::uint64_t(0)}) // one base, from the entry that began its epoch (counter.hpp)
            members[id].u(n);
        members[id].i(parts.at(id).first);
    });
    auto const start = f.out.size();
    f.out.u(2 * members.size() + 1);
    f.out.u(1);
    f.put(of.at);
    for (auto const& [id, delta] : members) {
        f.out.u32(id);
        f.out.bytes(delta.view());
    }
    decoder in(f.out.view().substr(start));
    delta_reader reader{in, f.table.slots(), f.at, f.stamp, f.self(), &kinds, &table, &f.tombstones};
    type_.join_delta(fields_, reader);
}

} // namespace dunlin
