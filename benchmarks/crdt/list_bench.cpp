// List: measures changes of a list with a million elements, including their deltas. list_push_back also joins each
// delta at a second replica.
#include "bench_space.hpp"
#include <dunlin/crdt/list.hpp>

namespace {
struct tour {
    dunlin::list<std::string> stops;
};
DUNLIN_OBJECT_AS("list_tour", tour, stops)

constexpr std::uint32_t million = 1'000'000;

/// Returns a list of a million short values, inserted at random places.
bench::space<tour>& filled() {
    static auto& s = *new bench::space<tour>;
    if (!s->stops.empty()) return s;
    bench::sequence next;
    while (s->stops.size() < million) {
        for (int n = 0; n < 1000; ++n) s->stops.insert(next() % (s->stops.size() + 1), "a stop");
        s.seal();
    }
    return s;
}

template <class F> void change(benchmark::State& state, F f) {
    auto& s = filled();
    bench::sequence next;
    std::size_t bytes = 0;
    for (auto _ : state) {
        f(s->stops, next);
        bytes += s.seal().size();
    }
    bench::each(state, 1);
    state.counters["bytes"] = double(bytes) / double(state.iterations());
    state.counters["memory"] = double(s.bytes()) / double(s->stops.size());
}

/// One insert, including its delta, should take at most 1.2 us.
void list_insert_into_a_million(benchmark::State& state) {
    change(state, [](auto& l, auto& next) { l.insert(next() % (l.size() + 1), "a stop"); });
}
BENCHMARK(list_insert_into_a_million)->Iterations(200'000);

void list_read_of_a_million(benchmark::State& state) {
    auto& l = filled()->stops;
    bench::sequence next;
    for (auto _ : state) benchmark::DoNotOptimize(std::as_const(l)[next() % l.size()]);
    bench::each(state, 1);
}
BENCHMARK(list_read_of_a_million)->Iterations(200'000);

void list_iterate_over_a_million(benchmark::State& state) {
    auto& l = filled()->stops;
    for (auto _ : state) {
        std::size_t bytes = 0;
        for (auto stop : l) bytes += stop.size();
        benchmark::DoNotOptimize(bytes);
    }
    bench::each(state, million);
}
BENCHMARK(list_iterate_over_a_million)->Unit(benchmark::kMillisecond);

void list_set_one_of_a_million(benchmark::State& state) {
    change(state, [](auto& l, auto& next) { l[next() % l.size()] = "another"; });
}
BENCHMARK(list_set_one_of_a_million)->Iterations(100'000);

void list_move_one_of_a_million(benchmark::State& state) {
    change(state, [](auto& l, auto& next) { l.move(next() % l.size(), next() % l.size()); });
}
BENCHMARK(list_move_one_of_a_million)->Iterations(100'000);

void list_push_back(benchmark::State& state) {
    bench::space<tour> s, other;
    std::uint64_t number = 0;
    other.self = 1;
    for (auto _ : state) {
        s->stops.push_back("a stop");
        auto delta = s.seal();
        other.absorb(delta, dunlin::dot(0, ++number));
    }
    bench::each(state, 1);
}
BENCHMARK(list_push_back);

} // namespace
