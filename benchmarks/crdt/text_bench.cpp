// Text: plays a recorded editing session with one turn and one delta per keystroke, and joins the deltas at a peer.
//
// One iteration plays the whole session, so the time covers all its edits. Without the folder of recorded sessions
// (DUNLIN_CONFORMANCE), the benchmarks are skipped. The counters are bytes of a delta and of memory.
#include "../../tests/crdt/sequence_rig.hpp"
#include "bench_space.hpp"
#include <dunlin/crdt/object.hpp>
#include <dunlin/crdt/text.hpp>

namespace {
struct paper {
    dunlin::text body;
};
DUNLIN_OBJECT(paper, body)

sequence_rig::trace const* session(benchmark::State& state) {
    static auto const one = sequence_rig::trace::read("sequential-automerge-paper.json.gz");
    if (!one) state.SkipWithError("no recorded session: set DUNLIN_CONFORMANCE");
    return one ? &*one : nullptr;
}

template <class F> void type(sequence_rig::trace const& t, bench::space<paper>& s, F sealed) {
    for (auto& turn : t.all) {
        for (auto& p : turn.patches) s->body.replace(p.at, p.erased, p.text);
        sealed(s.seal());
    }
}

/// Plays the session with one delta per keystroke. This should take at most 25 ms.
void text_turn_by_turn(benchmark::State& state) {
    auto t = session(state);
    if (!t) return;
    for (auto _ : state) {
        bench::space<paper> s;
        std::size_t bytes = 0;
        type(*t, s, [&](dunlin::bytes_view delta) { bytes += delta.size(); });
        state.counters["delta"] = double(bytes) / double(t->all.size());
        state.counters["memory"] = double(s.bytes());
    }
}
BENCHMARK(text_turn_by_turn)->Unit(benchmark::kMillisecond);

/// A second replica checks and joins each delta of the session. This should take at most 25 ms.
void text_delta_by_delta(benchmark::State& state) {
    auto t = session(state);
    if (!t) return;
    std::vector<std::string> deltas;
    bench::space<paper> from;
    from.self = 1;
    type(*t, from, [&](dunlin::bytes_view delta) { deltas.emplace_back(delta); });
    for (auto _ : state) {
        bench::space<paper> s;
        std::uint64_t number = 0;
        for (auto& d : deltas) s.absorb(d, dunlin::dot(1, ++number));
        benchmark::DoNotOptimize(s->body.size());
    }
}
BENCHMARK(text_delta_by_delta)->Unit(benchmark::kMillisecond);
} // namespace
