// The request that `./run bench request` measures, for each side in C++. workers.py has the same in Python.
//
// There are 10,000 items, each with a name, a link and a count. A request reads 1, then 4, then 15 of them. The keys of
// a step follow from the links that the step before has read. Then it adds 1 to the first item of each step,
// atomically.
//
// A side is a process that prints a line when it is ready, and then answers each line of its input:
//   run N, save N   makes N requests, for `save` with a wait for the disk; prints the sum of all that they have read
//   save N CALLERS  the same from so many callers at once; SQLite has one writer, so there they take turns
//   total           prints the sum of all counts
// A side with a pool of threads takes `run N THREADS`, and `read N THREADS` for single items.
#pragma once
#include <array>
#include <cstdint>
#include <exception>
#include <future>
#include <iostream>
#include <sstream>
#include <string>
#include <vector>

namespace request_bench {

constexpr std::int64_t items = 10'000;
constexpr std::array<std::int64_t, 3> steps{1, 4, 15};

inline std::string name_of(std::int64_t item) { return "the item " + std::to_string(item); }
inline std::int64_t link_of(std::int64_t item) { return item * 7919 % items; }
/// `from` is the number of the request in the first step, and later the sum of the links.
inline std::int64_t item_at(std::int64_t from, std::int64_t k) { return (from * 31 + k * 617) % items; }

struct command {
    std::string word;
    std::int64_t count = 0, callers = 1;

    explicit command(std::string const& line) { std::istringstream(line) >> word >> count >> callers; }
    bool is_total() const { return word == "total"; }
    bool saves() const { return word == "save"; }
};

/// For a side that blocks. It has the functions total(), wait_for_disk(bool), request(number) and finish().
template <class Side> void serve(Side& side) {
    std::cout << "ready" << std::endl;
    std::int64_t number = 0;
    for (std::string line; std::getline(std::cin, line);) {
        command const next(line);
        std::int64_t sum = 0;
        if (next.is_total())
            sum = side.total();
        else
            side.wait_for_disk(next.saves());
        for (std::int64_t k = 0; k < next.count; ++k) sum += side.request(number++);
        side.finish();
        std::cout << sum << std::endl;
    }
}

constexpr std::size_t threads_max = 8;

/// Each thread has one of the sides, which also have read(item, links).
template <class Side> void serve_pool(std::vector<Side>& sides) {
    for (std::string line; std::getline(std::cin, line);) {
        command const next(line);
        auto const work = [&, reads = next.word == "read"](std::int64_t thread) {
            auto& side = sides.at(std::size_t(thread));
            std::int64_t sum = 0, links = 0;
            for (auto k = thread; k < next.count; k += next.callers)
                sum += reads ? side.read(link_of(k), links) : side.request(k);
            return sum + links;
        };
        std::vector<std::future<std::int64_t>> pool;
        while (std::ssize(pool) < next.callers) pool.push_back(std::async(std::launch::async, work, std::ssize(pool)));
        std::int64_t sum = 0;
        for (auto& one : pool) sum += one.get();
        sides[0].finish();
        std::cout << (next.is_total() ? sides[0].total() : sum) << std::endl;
    }
}

template <class F> int status_of(F run) {
    try {
        run();
        return 0;
    } catch (std::exception const& e) { std::cerr << e.what() << "\n"; }
    return 1;
}

} // namespace request_bench
