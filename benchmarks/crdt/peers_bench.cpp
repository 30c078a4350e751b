// Peers: dunlin's side of `./run bench peers`. benchmarks/peers/measure.mjs measures other libraries in the same way.
//
// A benchmark fails if its final text differs from the recorded one. Without the folder of recorded sessions
// (DUNLIN_CONFORMANCE), the text benchmarks are skipped. Each benchmark and each counter has the name of its row in the
// table of results.
#include "../../tests/crdt/sequence_rig.hpp"
#include "../../tests/heap_bytes.hpp"
#include "bench_space.hpp"
#include <boost/container/static_vector.hpp>
#include <dunlin/crdt/list.hpp>
#include <dunlin/crdt/object.hpp>
#include <dunlin/crdt/text.hpp>
#include <dunlin/lib/store/packed.hpp>

namespace {
using sequence_rig::trace;

struct peers_note {
    dunlin::text body;
};
DUNLIN_OBJECT(peers_note, body)
struct peers_tour {
    dunlin::list<std::string> stops;
};
DUNLIN_OBJECT(peers_tour, stops)

/// A delta, with the writers and the number of its entry.
struct peers_message {
    dunlin::bytes_view delta;
    boost::container::static_vector<std::uint32_t, 4> writers; // the first one is the author
    std::uint64_t number;
};

/// All deltas that a replica has sent, in one buffer, so that storing them adds little to the measured time.
class peers_log {
    std::string bytes_; // for each delta: how many writers it names, their slots, the delta
    std::vector<std::uint32_t> ends_;

public:
    std::size_t size() const { return ends_.size(); }
    void add(dunlin::bytes_view delta, std::span<std::uint32_t const> writers) {
        bytes_ += char(writers.size());
        for (auto w : writers) bytes_ += char(w);
        bytes_ += delta;
        ends_.push_back(std::uint32_t(bytes_.size()));
    }
    peers_message operator[](std::size_t n) const {
        auto begin = n ? ends_[n - 1] : 0;
        auto one = dunlin::bytes_view(bytes_).substr(begin, ends_[n] - begin);
        auto named = std::uint8_t(one[0]);
        return {one.substr(1 + named), {one.begin() + 1, one.begin() + 1 + named}, n + 1};
    }
};

/// One writer's replica of a note. A writer has the same slot in all replicas.
struct peers_replica {
    bench::space<peers_note> space;
    dunlin::text& body = space->body;

    explicit peers_replica(std::uint32_t slot) { space.self = slot; }

    static dunlin::writers const& known() {
        static dunlin::writers all;
        while (all.size() < 4) all.intern(sequence_rig::writer(std::uint32_t(all.size() + 1)));
        return all;
    }
    void edit(trace::transaction const& t) {
        for (auto& p : t.patches) body.replace(p.at, p.erased, p.text);
    }
    void send(peers_log& to) {
        auto delta = space.seal();
        to.add(delta, space.named());
    }
    /// False if the delta is refused.
    bool take(peers_message const& m) {
        dunlin::decoder looked(m.delta), in(m.delta);
        dunlin::delta_validator c{looked, m.writers.size(), m.number};
        space.type.check(c);
        if (!looked.finished()) return false;
        dunlin::dot at(m.writers[0], m.number);
        dunlin::delta_reader a{in, m.writers, at, 1000, space.self, nullptr, &known()};
        space.type.join_delta(&*space, a);
        return true;
    }
    /// Returns the state as a row of the data file stores it. Only writer 0 may have written the note.
    std::string save() {
        boost::unordered_flat_map<std::uint32_t, std::uint32_t> const indices{{0, 0}};
        dunlin::encoder out;
        dunlin::state_writer s{out, indices};
        space.type.encode(&*space, s);
        auto state = out.take();
        dunlin::may_be_packed(state);
        std::string packed;
        return std::string(dunlin::pack(state, packed));
    }
    bool load(std::string state) {
        if (!dunlin::unpack(state)) return false;
        std::uint32_t const slots[] = {0};
        dunlin::decoder in(state);
        dunlin::state_reader l{in, slots, space.self};
        space.type.decode(&*space, l);
        return in.finished();
    }
};

trace const* recorded(benchmark::State& state, char const* name) {
    static std::map<std::string, std::optional<trace>> all;
    auto found = all.find(name);
    if (found == all.end()) found = all.emplace(name, trace::read(name)).first;
    if (!found->second) state.SkipWithError("no recorded session: set DUNLIN_CONFORMANCE");
    return found->second ? &*found->second : nullptr;
}
trace const* recorded_paper(benchmark::State& state) { return recorded(state, "sequential-automerge-paper.json.gz"); }

void expect(benchmark::State& state, peers_replica& r, trace const& t) {
    if (r.body != t.end) state.SkipWithError("the text is not the recorded one");
}

void peers_batch(benchmark::State& state) {
    auto t = recorded_paper(state);
    if (!t) return;
    for (auto _ : state) {
        peers_replica r(0);
        for (auto& one : t->all) r.edit(one);
        benchmark::DoNotOptimize(r.space.seal().size());
        expect(state, r, *t);
    }
}
BENCHMARK(peers_batch)->Unit(benchmark::kMillisecond);

peers_log type_all(peers_replica& r, trace const& t) {
    peers_log sent;
    for (auto& one : t.all) {
        r.edit(one);
        r.send(sent);
    }
    return sent;
}

void peers_typed(benchmark::State& state) {
    auto t = recorded_paper(state);
    if (!t) return;
    for (auto _ : state) {
        peers_replica r(0);
        auto sent = type_all(r, *t);
        state.PauseTiming();
        std::size_t bytes = 0;
        for (std::size_t n = 0; n < sent.size(); ++n) bytes += sent[n].delta.size();
        state.counters["delta"] = double(bytes) / double(t->all.size());
        state.ResumeTiming();
        expect(state, r, *t);
    }
}
BENCHMARK(peers_typed)->Unit(benchmark::kMillisecond);

void peers_remote(benchmark::State& state) {
    auto t = recorded_paper(state);
    if (!t) return;
    peers_replica from(0);
    auto sent = type_all(from, *t);
    for (auto _ : state) {
        peers_replica r(1);
        for (std::size_t n = 0; n < sent.size(); ++n)
            if (!r.take(sent[n])) return state.SkipWithError("a delta is refused");
        expect(state, r, *t);
    }
}
BENCHMARK(peers_remote)->Unit(benchmark::kMillisecond);

/// Each agent (a recorded author) has a replica. Before each change, the replica receives the deltas that the agent had
/// seen, one by one.
void peers_concurrent(benchmark::State& state) {
    auto t = recorded(state, "concurrent-friendsforever.json.gz");
    if (!t) return;
    for (auto _ : state) {
        std::deque<peers_replica> all;
        for (std::uint32_t k = 0; k < t->agents; ++k) all.emplace_back(k);
        std::vector<peers_log> sent(t->agents);
        std::vector<std::size_t> counts, seen(t->agents * t->agents);
        auto take = [&](std::uint32_t to, std::uint32_t from, std::size_t count) {
            for (auto& n = seen[to * t->agents + from]; n < count; ++n)
                if (!all[to].take(sent[from][n])) state.SkipWithError("a delta is refused");
        };
        for (auto& one : t->all) {
            for (auto p : one.parents)
                if (t->all[p].agent != one.agent) take(one.agent, t->all[p].agent, counts[p]);
            all[one.agent].edit(one);
            all[one.agent].send(sent[one.agent]);
            counts.push_back(sent[one.agent].size());
        }
        for (std::uint32_t to = 0; to < t->agents; ++to) {
            for (std::uint32_t from = 0; from < t->agents; ++from)
                if (from != to) take(to, from, sent[from].size());
            expect(state, all[to], *t);
        }
    }
}
BENCHMARK(peers_concurrent)->Unit(benchmark::kMillisecond);

/// Returns the heap bytes of one note that was loaded from `saved`. With `is_edited`, one character is appended first.
double memory_of_a_note(std::string const& saved, bool is_edited) {
    constexpr std::size_t count = 20;
    std::deque<peers_replica> all;
    auto before = heap_bytes();
    for (std::size_t n = 0; n < count; ++n) {
        auto& r = all.emplace_back(1);
        r.load(saved);
        if (is_edited) r.body.append(".");
        r.space.seal();
    }
    return double(heap_bytes() - before) / count;
}

void peers_load(benchmark::State& state) {
    auto t = recorded_paper(state);
    if (!t) return;
    peers_replica typed(0);
    type_all(typed, *t);
    auto saved = typed.save();
    for (auto _ : state) {
        peers_replica r(1);
        if (!r.load(saved) || r.body.str() != t->end) state.SkipWithError("the text is not the recorded one");
    }
    state.counters["file"] = double(saved.size());
    state.counters["memory"] = memory_of_a_note(saved, true);
    state.counters["idle"] = memory_of_a_note(saved, false);
}
BENCHMARK(peers_load)->Unit(benchmark::kMillisecond);

void peers_list(benchmark::State& state) {
    constexpr std::size_t elements = 1'000'000, at_once = 10'000;
    bench::space<peers_tour> s;
    std::vector<std::string> const some(at_once, "a stop");
    while (s->stops.size() < elements) {
        s->stops.insert_all(s->stops.size(), some);
        s.seal();
    }
    bench::sequence next;
    for (auto _ : state) {
        s->stops.insert(next() % elements, "another");
        benchmark::DoNotOptimize(s.seal().size());
    }
    if (s->stops.size() != elements + std::size_t(state.iterations())) state.SkipWithError("elements are missing");
}
BENCHMARK(peers_list)->Unit(benchmark::kMillisecond)->Iterations(10'000);

} // namespace
