// A random history of a cluster, determined by its seed. First, faults are injected, and all safety promises are
// checked after each step. Then the faults end, and the nodes must converge within a time limit.
//
//   menu.hpp      which faults, how often               things.hpp     the random changes
//   promises.hpp  the promises that must hold           trouble.cpp    injects the faults
//   readings.hpp  objects read as before               services.cpp   logins, a till, and views
//
// Phases   1. run(steps) takes that many steps with faults. Each lasts from some hundred milliseconds to some seconds.
//          2. All faults end, stopped nodes start (or all restart), and nobody writes. Within settle_limit, all nodes
//          must have the same vector, the same digest and every confirmed change. Then they must be idle.
//          3. Two new nodes join, one with a file and one without. All nodes restart, and must still be equal.
// Threads  Everything runs on one thread.
// Errors   run() returns the first broken promise, with seed and step.
#pragma once
#include "menu.hpp"
#include "promises.hpp"
#include "readings.hpp"

namespace clusters {

struct history {
    static constexpr std::chrono::seconds settle_limit{120};
    static constexpr char everybody[] = "all"; // a host name that resolves to all nodes, or to some

    std::uint64_t seed;
    menu what;
    dunlin::sim::generator chance;
    cluster c;
    promises promised;
    readings read;
    std::map<std::size_t, std::shared_ptr<dunlin::space_observer>> entry_notes_; // by node; they feed `read`
    int steps_done = 0;
    nanoseconds healed_in{};
    long lost = 0, refused = 0;        // counts of changes lost in crashes, and of tolerated errors
    std::size_t told_and_not_kept = 0; // the number of ephemeral values known at the end
    int given_up = 0;                  // the number of files moved aside because bit rot prevented convergence
    std::uint64_t idle_bytes_per_s = 0;

    history(std::uint64_t s, scenario const* only = nullptr, std::size_t nodes = 0);
    /// Returns a description of the first failure, or an empty string.
    std::string run(int steps);

private:
    struct life {
        run_record* record = nullptr;
        std::size_t runs = 0;
        nanoseconds held_until{};
        std::size_t alarms_before = 0; // the number of alarms of earlier runs
    };
    std::vector<life> lives_; // by host
    std::vector<std::size_t> twins_;
    std::optional<dunlin::sim::image> copy_;
    bool writing_ = true, stopping_ = false;
    std::uint64_t serial_ = 0, pauses_ = 0;

    void fail(std::string const& what_broke);
    bool is_safe(std::size_t i) const;
    /// The members, and then the guest if there is one: a node without a file.
    std::size_t hosts() const { return what.nodes + what.guest; }
    bool is_guest(std::size_t i) const { return what.guest && i == what.nodes; }
    std::size_t build_of(std::size_t i) const { return what.builds && i % 2 ? 2 : 1; }
    std::size_t any() { return std::size_t(chance.below(c.size())); }
    std::string name_of(std::size_t i) const { return "n" + std::to_string(i); }
    void note(std::size_t i, char const* text, std::uint64_t a = 0, std::uint64_t b = 0) {
        c.time().note(name_of(i), text, a, b);
    }

    // life.cpp: what a program does with its node
    void live(std::size_t i);
    awaitable<void> unless_dead(std::size_t i, awaitable<void> work);
    awaitable<void> watches(dunlin::node& n, run_record& mine);
    awaitable<void> writes(dunlin::node& n, std::size_t i, run_record& mine);
    awaitable<void> turn(dunlin::node& n, std::size_t i, run_record& mine, dunlin::ref<books> b);
    awaitable<void> play(dunlin::node& n, std::size_t i);
    template <class T> awaitable<void> play_with(dunlin::node& n, std::string key);
    template <class T> awaitable<dunlin::ref<T>> try_open(dunlin::node& n, std::string key);
    void trade(dunlin::node& n, books& b);
    struct written {
        std::string line, erased;
        long made = 0;
    };
    std::optional<dunlin::receipt> write(dunlin::node& n, run_record& mine, books& b, written& w);
    std::chrono::milliseconds pause_of(double mean_ms);
    void tolerate(boost::system::error_code ec);

    // services.cpp
    void start_services(std::size_t i, run_record& mine);
    awaitable<void> confirm(dunlin::receipt r, std::size_t i);
    awaitable<void> serves(dunlin::node& n, std::size_t i, run_record& mine);
    awaitable<void> log_in_or_out(dunlin::node& n, std::size_t i, run_record& mine);
    awaitable<void> use_till(dunlin::node& n, std::size_t i);
    awaitable<void> use_room(dunlin::node& n);
    awaitable<void> erase_all_stays(dunlin::node& n);
    awaitable<void> edit_minutes(dunlin::node& n);
    template <class T> awaitable<void> keeps_view(dunlin::node& n, key_view& keys);
    template <class T> awaitable<void> check_view(dunlin::node& n, std::size_t i, key_view const* watched);
    awaitable<void> check_services(dunlin::node& n, std::size_t i);
    void check_till();

    // trouble.cpp: the faults
    void step();
    void pass(nanoseconds length);
    void hit_join(std::size_t i);
    void stay_away(std::size_t i);
    void lull();
    void partition();
    void name_all();
    void name_some();
    void wire_faults();
    void kill(std::size_t i);
    void die(std::size_t i);
    void stop(std::size_t i);
    void die_all();
    void start(std::size_t i);
    bool says(std::size_t i, char const* text);
    void tend();
    void move_file_aside(std::size_t i);
    void pause(std::size_t i);
    void release_due();
    void disk_trouble(std::size_t i);
    void rot();
    void rot_row();
    void clock_trouble(std::size_t i);
    void copy_trouble();
    void end_twins();

    // checks.cpp: the checks
    bool is_shut_out(std::size_t i);
    void read_objects(std::size_t i);
    void check_copies();
    void check_newcomers();
    void compare();
    std::string digest_soon(std::size_t i);
    std::string told_by(std::size_t i);
    std::string difference(std::size_t a, std::size_t b);
    void heal();
    void run_when_known(std::size_t i, std::function<awaitable<void>(dunlin::node&)> const& look);
    void check_end();
    awaitable<void> check_order(dunlin::node& n, std::size_t i);
    void check_silence();
    void check_told();
    bool collect_told(std::size_t i, std::map<std::string, std::string>& known);
    bool compare_told();
    void check_last_words(bool partly);
    void check_bounds(std::size_t i);
};

} // namespace clusters
