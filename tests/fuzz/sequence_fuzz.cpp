// Fuzzes deltas and states of texts and lists, as they may come from a peer or from a file.
//
//   input := mode u8 | bytes      mode mod 4: 0 state of text, 1 state of a list, 2 deltas of text, 3 deltas of a list
//   deltas := n x piece             each is validated, then joined into the same sequence
//
// An accepted state must encode to the same bytes. After accepted input, edits must work and all invariants must hold.
#include "../crdt/sequence_rig.hpp"
#include "driver.hpp"
#include <dunlin/crdt/sequence/cell.hpp>

namespace {
using namespace fuzz;
namespace rig = sequence_rig;
namespace seq = dunlin::sequence;

std::vector<dunlin::writer_id> const writers{rig::writer(1), rig::writer(2), rig::writer(3)};

template <class Content> void stays_whole(rig::replica<Content>& r) {
    typename Content::piece some[3] = {};
    if (r.body.size() > 0) r.body.erase(r.body.size() / 2, 1);
    r.body.insert(r.body.size() / 2, some, 3);
    auto m = r.seal();
    must(m && r.accepts(*m), "our own delta is refused");
    r.body.check();
    auto saved = r.save();
    rig::replica<Content> again(9);
    must(again.load(saved), "our own state is refused");
    must(again.save() == saved, "a state that was read is written otherwise");
    dunlin::version_vector all;
    for (std::uint32_t slot = 0; slot < r.table.size(); ++slot) all.raise(slot, dunlin::dot::number_max);
    // A state that has seen the same entries but lacks their units: the join starts from a copy of it.
    rig::replica<Content> other(6);
    other.body.insert(0, some, 3);
    other.seal();
    must(r.join(other.save(), all, all), "a state that we wrote is refused by a join");
    r.body.check();
}

template <class Content> int state_of(std::string_view bytes) {
    rig::replica<Content> r(4);
    typename rig::replica<Content>::saved from{writers, std::string(bytes)};
    if (!r.load(from)) return -1;
    r.body.check();
    dunlin::encoder out;
    boost::unordered_flat_map<std::uint32_t, std::uint32_t> indices;
    for (std::uint32_t k = 0; k < writers.size(); ++k) indices.emplace(r.table.find(writers[k]), k);
    dunlin::state_writer s{out, indices};
    r.body.encode(s);
    must(out.view() == bytes, "a state is accepted that would be written otherwise");
    rig::replica<Content> other(5);
    typename Content::piece some[3] = {};
    other.body.insert(0, some, 3);
    other.seal();
    must(other.join(from, {}), "a state that was accepted is refused by a join");
    other.body.check();
    stays_whole(other);
    r.number = dunlin::dot::number_max / 2;
    stays_whole(r);
    return 0;
}

template <class Content> int deltas_of(input& in) {
    rig::replica<Content> r(4);
    int accepted = 0;
    for (std::uint64_t n = 1; n < 20 && !in.done(); ++n) {
        rig::message m{n, writers, std::string(in.piece())};
        std::swap(m.writers[0], m.writers[n % 2]);
        accepted += r.take(m);
        r.body.check();
    }
    if (!accepted) return -1;
    r.number = 100;
    stays_whole(r);
    return 0;
}
} // namespace

int fuzz_one(std::uint8_t const* data, std::size_t size) {
    input in(data, size);
    auto mode = in.u8() % 4;
    if (mode == 0) return state_of<seq::code_points>(in.rest());
    if (mode == 1) return state_of<seq::cells>(in.rest());
    return mode == 2 ? deltas_of<seq::code_points>(in) : deltas_of<seq::cells>(in);
}

namespace {
template <class Content> void sample(std::vector<std::string>& out, char mode) {
    rig::replica<Content> a(1), b(2);
    std::string deltas{char(mode + 2)};
    for (std::uint32_t n = 1; n < 9; ++n) {
        auto& from = n % 2 ? a : b;
        auto& to = n % 2 ? b : a;
        typename Content::piece some[4] = {};
        if constexpr (sizeof(some[0]) == 1) std::memcpy(some, n % 3 ? "abcd" : "\xF0\x9F\x98\x80", 4);
        from.body.insert(n % 4 ? from.body.size() / n : 0, some, 4);
        if (n % 3 == 0) from.body.erase(n / 2, 2);
        from.number = n - 1;
        auto m = *from.seal();
        to.take(m);
        deltas += piece(m.delta);
        auto saved = a.save();
        if (saved.writers.size() <= writers.size()) out.push_back(std::string{mode} + saved.state);
    }
    out.push_back(deltas);
}
} // namespace

std::vector<std::string> fuzz_samples() {
    std::vector<std::string> out;
    sample<seq::code_points>(out, 0);
    sample<seq::cells>(out, 1);
    return out;
}
