// Sequence: measures recorded editing sessions, and a list with a million elements. Targets are in the comments below.
//
// One iteration plays a whole session, so the time covers all its edits. Without the folder of recorded sessions
// (DUNLIN_CONFORMANCE), these benchmarks are skipped. The counters are bytes of a delta, of the state and of memory.
#include "../../tests/crdt/sequence_crowd.hpp"
#include "../../tests/crdt/sequence_replay.hpp"
#include "../common.hpp"
#include <benchmark/benchmark.h>
#include <dunlin/crdt/sequence/cell.hpp>

namespace {
using namespace sequence_rig;

trace const* session(benchmark::State& state, char const* name) {
    static std::map<std::string, std::optional<trace>> all;
    auto found = all.find(name);
    if (found == all.end()) found = all.emplace(name, trace::read(name)).first;
    if (!found->second) state.SkipWithError("no recorded session: set DUNLIN_CONFORMANCE");
    return found->second ? &*found->second : nullptr;
}
constexpr auto paper = "sequential-automerge-paper.json.gz";

/// Makes all edits of a recorded session in one turn. This should take at most 6 ms.
void sequence_local_in_one_turn(benchmark::State& state, char const* name) {
    auto t = session(state, name);
    if (!t) return;
    for (auto _ : state) {
        replica<> r(1);
        for (auto& one : t->all) edit(r, one);
        benchmark::DoNotOptimize(r.body.size());
        state.counters["memory"] = double(r.body.heap_bytes());
    }
}
BENCHMARK_CAPTURE(sequence_local_in_one_turn, paper, paper)->Unit(benchmark::kMillisecond);
BENCHMARK_CAPTURE(sequence_local_in_one_turn, blog, "sequential-seph-blog1.json.gz")->Unit(benchmark::kMillisecond);

/// Makes one delta for each edit of a recorded session. The target for a delta is 12 bytes. The target for the session
/// is 25 ms, which must also cover the work of the `text` field (see text_bench.cpp).
void sequence_local_turn_by_turn(benchmark::State& state, char const* name) {
    auto t = session(state, name);
    if (!t) return;
    for (auto _ : state) {
        replica<> r(1);
        std::size_t bytes = 0;
        for (auto& one : t->all) {
            edit(r, one);
            r.out.clear();
            r.named.begin(r.self);
            dunlin::delta_writer f{r.out, r.named, dunlin::dot(r.self, ++r.number), 0};
            r.body.flush(f);
            bytes += r.out.size();
        }
        state.counters["delta"] = double(bytes) / double(t->all.size());
        state.counters["memory"] = double(r.body.heap_bytes());
    }
}
BENCHMARK_CAPTURE(sequence_local_turn_by_turn, paper, paper)->Unit(benchmark::kMillisecond);

std::vector<message> turns(trace const& t) {
    std::vector<message> all;
    replica<> r(1);
    for (auto& one : t.all) {
        edit(r, one);
        if (auto m = r.seal()) all.push_back(std::move(*m));
    }
    return all;
}

/// A second replica checks and joins each delta of a recorded session. This should take at most 25 ms.
void sequence_remote_delta_by_delta(benchmark::State& state, char const* name) {
    auto t = session(state, name);
    if (!t) return;
    auto all = turns(*t);
    for (auto _ : state) {
        replica<> r(2);
        std::uint32_t const slots[] = {r.table.intern(writer(1))};
        for (auto& m : all) {
            dunlin::decoder looked(m.delta), in(m.delta);
            dunlin::delta_validator c{looked, 1, m.number};
            seq::body<seq::code_points>::check_delta(c);
            dunlin::delta_reader a{in, slots, dunlin::dot(slots[0], m.number), 0, r.self, nullptr, &r.table};
            if (looked.finished()) r.body.join_delta(a);
        }
        if (r.body.size() == 0) state.SkipWithError("nothing was joined");
        state.counters["memory"] = double(r.body.heap_bytes());
    }
}
BENCHMARK_CAPTURE(sequence_remote_delta_by_delta, paper, paper)->Unit(benchmark::kMillisecond);

/// Two people edit a text. Each change is one delta, in the recorded order. Target: 20 ms.
void sequence_two_people(benchmark::State& state) {
    auto t = session(state, "concurrent-friendsforever.json.gz");
    if (!t) return;
    for (auto _ : state) {
        replay people(*t);
        people.play(t->all.size());
        benchmark::DoNotOptimize(people.agents[0].body.size());
    }
}
BENCHMARK(sequence_two_people)->Unit(benchmark::kMillisecond);

/// range(0) people edit an empty text while they are disconnected, 300 times each. Then one replica receives all
/// deltas. The time per delta must not grow with the number of people.
void sequence_people_apart(benchmark::State& state) {
    std::vector<message> all;
    bench::sequence next;
    for (std::uint32_t k = 0; k < state.range(0); ++k) {
        replica<> r(k + 1);
        for (int n = 0; n < 300; ++n) {
            auto size = r.body.size();
            if (size && next() % 4 == 0)
                r.body.erase(std::uint32_t(next() % size), 1);
            else
                r.insert(std::uint32_t(next() % (size + 1)), "x");
            if (auto m = r.seal()) all.push_back(std::move(*m));
        }
    }
    for (auto _ : state) {
        replica<> r(1'000'000);
        for (auto& m : all) r.take(m);
        benchmark::DoNotOptimize(r.body.size());
    }
    state.SetItemsProcessed(std::int64_t(all.size()) * state.iterations());
}
BENCHMARK(sequence_people_apart)->Arg(3)->Arg(30)->Arg(300)->Unit(benchmark::kMillisecond);

/// 1,000 deltas arrive at a place where others have inserted range(0) units meanwhile. The time covers all 1,000.
void sequence_late(benchmark::State& state, std::uint32_t members, side where) {
    busy_chat chat;
    auto late = chat.written_apart(members, 1000 / members, where);
    chat.talk(std::uint32_t(state.range(0)), where);
    for (auto _ : state)
        for (auto& m : late) chat.a.take(m);
}
void late_sizes(benchmark::internal::Benchmark* b) {
    b->Arg(10'000)->Arg(100'000)->Arg(1'000'000)->Iterations(1)->Unit(benchmark::kMillisecond);
}
BENCHMARK_CAPTURE(sequence_late, one_appends, 1, side::back)->Apply(late_sizes);
BENCHMARK_CAPTURE(sequence_late, many_append, 500, side::back)->Apply(late_sizes);
BENCHMARK_CAPTURE(sequence_late, many_prepend, 500, side::front)->Apply(late_sizes);

/// Makes all changes of the session at the replica.
void play(replica<>& r, trace const& t) {
    for (auto& one : t.all) {
        edit(r, one);
        r.seal();
    }
}

/// Reads the text from the bytes of a state. Targets: 0.4 ms including decompression, and 0.6 MB of memory. Target for
/// the compressed state: 75 kB.
void sequence_state_to_text(benchmark::State& state) {
    auto t = session(state, paper);
    if (!t) return;
    replica<> r(1), other(2);
    play(r, *t);
    auto saved = r.save();
    for (auto _ : state) {
        std::string text(dunlin::decoder(saved.state).bytes()); // a state begins with its content
        benchmark::DoNotOptimize(text.data());
    }
    other.load(saved);
    state.counters["bytes"] = double(saved.state.size());
    state.counters["memory"] = double(other.body.heap_bytes());
}
BENCHMARK(sequence_state_to_text)->Unit(benchmark::kMillisecond);

/// Loads a state completely, which includes building the tree.
void sequence_load(benchmark::State& state) {
    auto t = session(state, paper);
    if (!t) return;
    replica<> r(1);
    play(r, *t);
    auto saved = r.save();
    for (auto _ : state) {
        replica<> other(2);
        if (!other.load(saved)) state.SkipWithError("the state is refused");
    }
}
BENCHMARK(sequence_load)->Unit(benchmark::kMillisecond);

/// One insert at a random place, including its delta, should take at most 1.2 us.
void sequence_insert_into_a_million(benchmark::State& state) {
    replica<seq::cells> r(1);
    bench::sequence next;
    seq::cell one("12345678");
    while (r.body.size() < 1'000'000) {
        r.body.insert(std::uint32_t(next() % (r.body.size() + 1)), &one, 1);
        if (r.body.size() % 1000 == 0) r.seal();
    }
    for (auto _ : state) {
        r.body.insert(std::uint32_t(next() % (r.body.size() + 1)), &one, 1);
        r.seal();
    }
    state.counters["memory"] = double(r.body.heap_bytes()) / r.body.size();
}
BENCHMARK(sequence_insert_into_a_million)->Iterations(200'000);

} // namespace
