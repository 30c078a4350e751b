#include "extent.hpp"
#include <algorithm>

namespace dunlin::archiving {

extent extent::of(heads const& known) {
    extent made{known.closed()};
    for (std::uint32_t slot = 0; slot < known.size(); ++slot) made.raise(known.table().id(slot), known[slot].number);
    return made;
}

std::uint64_t extent::operator[](writer_id const& w) const {
    auto const it = numbers.find(w);
    return it == numbers.end() ? 0 : it->second;
}

bool extent::has_all(entry_numbers const& others) const {
    return std::ranges::all_of(others,
                               [this](auto const& one) { return is_common(one.first) || has(one.first, one.second); });
}

bool extent::shares_history_with(extent const& other) const {
    if (closed.closing() && other.closed.closing()) return closed.origin() == other.closed.origin();
    auto const is_in = [](extent const& e) { return [&e](auto const& one) { return e.has(one.first, 1); }; };
    return std::ranges::any_of(numbers, is_in(other)) || std::ranges::any_of(other.numbers, is_in(*this));
}

void extent::raise(writer_id const& w, std::uint64_t number) {
    if (!has(w, number)) numbers[w] = number;
}

void extent::join(extent const& other) {
    bool const is_related = !closed.closing() || closed.origin() == other.closed.origin();
    if (is_related && other.closed.closing() > closed.closing()) {
        closed = other.closed;
        std::erase_if(numbers, [this](auto const& one) { return closed.contains(one.first); });
    }
    for (auto const& [w, number] : other.numbers) raise(w, number);
}

void extent::follow(closed_runs const& next) {
    if (next.closing() && closed.closing() && closed.origin() != next.origin()) closed = {}; // of a dropped space
    auto const is_had = [this](writer_number const& last) { return has(last.writer, last.number); };
    if (next.closing() == closed.closing() + 1 && std::ranges::all_of(next.latest(), is_had)) join({next});
}

void extent::write(encoder& out) const {
    encoder runs;
    if (closed.closing()) closed.write(runs);
    out.bytes(runs.view());
    out.u(numbers.size());
    for (auto const& [w, number] : numbers) write_writer(out, w), out.u(number);
}

extent extent::read(decoder& in) {
    extent found;
    if (decoder runs(in.bytes()); !runs.done() && !(found.closed.read(runs) && runs.finished())) in.fail();
    for (auto n = in.count(25); n && in.ok(); --n) {
        auto const w = read_writer(in);
        if ((found.numbers[w] = in.u()) > dot::number_max) in.fail();
    }
    return found;
}

} // namespace dunlin::archiving
