// Kills a threaded_node whose threads never wait for the disk. In the ledger, a change is confirmed when its call has
// returned. Each thread is a run of work.hpp.
#include "scenarios.hpp"
#include <iostream>
#include <thread>

namespace crash {
namespace {

constexpr int thread_count = 4;

void change_in_atomic(dunlin::threaded_node const& db, std::string const& run, long n) {
    db.atomic([&] {
        db.change<tally>("tally", [&](tally& all) { all.made[run] += 1; });
        db.change<box>(box_of(run, n), [&](box& into) { into.marks.insert(mark_of(run, n)); });
        if (auto const old = n - marks_kept; old > 0)
            db.change<box>(box_of(run, old), [&](box& from) { from.marks.erase(mark_of(run, old)); });
    });
}

void change_alone(dunlin::threaded_node const& db, std::string const& run, long /*n*/) {
    db.change<tally>("alone", [&](tally& all) { all.made[run] += 1; });
}

template <class F> [[noreturn]] void keep_changing(dunlin::threaded_node const& db, std::string const& ledger,
                                                   std::string const& run, F change) {
    std::ofstream notes;
    notes.exceptions(std::ios::failbit | std::ios::badbit);
    notes.open(ledger, std::ios::app);
    for (long n = 1;; ++n) {
        notes << "a " << run << ' ' << n << std::endl;
        change(db, run, n);
        notes << "c " << run << ' ' << n << std::endl;
        if (n % 16 == 0) ::poll(nullptr, 0, 1);
    }
}

void check_changes_alone(std::string const& data, ledgers const& notes) {
    dunlin::threaded_node const db{dunlin::options().data(data)};
    std::map<std::string, long> made;
    if (auto const all = db.find<tally>("alone"))
        for (auto [run, count] : all->made) made[std::string(run)] = count.value();
    for (auto const& [run, noted] : notes.runs)
        if (made[run] < noted.confirmed || made[run] > noted.attempted)
            throw failure(run + " has " + std::to_string(made[run]) + " changes, but " +
                          std::to_string(noted.confirmed) + " had returned");
}

} // namespace

int run_threads(std::string const& folder, std::string const& run) {
    dunlin::threaded_node const db{dunlin::options().data(folder + "/n.db")};
    std::vector<std::thread> pool;
    pool.reserve(thread_count);
    for (int k = 0; k < thread_count; ++k)
        pool.emplace_back([&, k] {
            auto const name = run + "/" + std::to_string(k);
            if (k % 2) keep_changing(db, folder + "/alone.ledger", name, change_alone);
            keep_changing(db, folder + "/atomics.ledger", name, change_in_atomic);
        });
    for (auto& one : pool) one.join();
    return 1;
}

void kill_threads(std::filesystem::path const& folder, long rounds, std::uint64_t seed) {
    std::filesystem::create_directory(folder);
    std::mt19937_64 chance(seed);
    ledgers atomics, alone;
    atomics.add(folder / "atomics.ledger"), alone.add(folder / "alone.ledger");
    auto const read_ledgers = [&] {
        atomics.read(), alone.read();
        return std::pair(atomics.confirmed(), alone.confirmed());
    };
    command c;
    c.log = folder / "n.log";
    long runs = 0;
    auto const run_until_killed = [&](bool must_work) {
        c.words = {std::filesystem::read_symlink("/proc/self/exe"), "threaded", folder, std::to_string(++runs)};
        auto const before = read_ledgers();
        auto const works = [&] {
            auto const since = read_ledgers();
            return since.first > before.first && since.second > before.second;
        };
        child process(c);
        for (auto const end = now() + cluster::patience; must_work && !works();)
            if (process.wait_end(milliseconds(5)) || now() > end) throw failure("no change returns: see " + c.log);
        if (process.wait_end(milliseconds(chance() % (must_work ? 300 : 60))))
            throw failure("the threaded node has ended by itself: see " + c.log);
        process.kill();
    };
    for (long round = 1; round <= rounds; ++round) {
        run_until_killed(true);
        if (chance() % 2) run_until_killed(false); // perhaps while it recovers the changes of the run before
        read_ledgers();
        if (auto const wrong = judge(look_alone(folder / "n.db"), atomics, [](auto&) { return true; }); !wrong.empty())
            throw failure("threads: " + wrong);
        check_changes_alone(folder / "n.db", alone);
    }
    std::cout << "threads: " << runs << " kills with SIGKILL, " << atomics.confirmed() + alone.confirmed()
              << " changes had returned, 0 of them lost" << std::endl;
}

} // namespace crash
