// Tree: measures a move and a listing of children among 100,000 items, without past moves and after a million.
#include "bench_space.hpp"
#include <dunlin/crdt/latest.hpp>
#include <dunlin/crdt/tree.hpp>
#include <random>

namespace {
struct drive {
    dunlin::tree<dunlin::latest<std::int64_t>> files;
};
DUNLIN_OBJECT(drive, files)

/// 1,000 folders in three levels hold the other items.
class filled_drive {
    std::mt19937 random_{1}; // NOLINT(cert-msc32-c,cert-msc51-cpp): each run gets the same tree

public:
    bench::space<drive> in;
    static constexpr unsigned items = 100'000, folders = 1000;

    explicit filled_drive(std::int64_t past_moves) {
        for (unsigned k = 0; k < items; ++k) {
            in->files.add(std::to_string(k), k < 10 ? "" : k < folders ? std::to_string(k / 10) : any_folder()) = k;
            in.seal();
        }
        while (past_moves--) move_one();
    }
    std::string any_folder() { return std::to_string(random_() % folders); }
    std::size_t move_one() {
        in->files.move(std::to_string(folders + random_() % (items - folders)), any_folder());
        return in.seal().size();
    }
};

void tree_move(benchmark::State& state) {
    filled_drive s(state.range(0));
    std::size_t bytes = 0;
    for ([[maybe_unused]] auto const _ : state) bytes = s.move_one();
    bench::each(state, 1);
    state.counters["bytes"] = double(bytes);
    state.counters["bytes_an_item"] = double(s.in.bytes()) / filled_drive::items;
}
BENCHMARK(tree_move)->Arg(0)->Arg(1'000'000)->Iterations(20'000);

void tree_children(benchmark::State& state) {
    filled_drive s(state.range(0));
    for ([[maybe_unused]] auto const _ : state) benchmark::DoNotOptimize(s.in->files.children(s.any_folder()));
    bench::each(state, 1);
}
BENCHMARK(tree_children)->Arg(0)->Arg(1'000'000)->Iterations(5000);
} // namespace
