// The faults of a history, with their frequency and severity. The seed draws them from wide ranges, or a scenario names
// them.
//
// A history includes each kind of fault with probability 1/2. So some histories have only one kind, and some have all.
//
// Ranges   network: loss 0 to 30 %, clogs (stalls) 0 to 2 % of segments, delay 0 to 30 ms plus an exponential part
//          partitions: in both directions or one, around one node or between random halves
//          clocks: 24 h ahead or behind, frozen, drifting
//          disks: a sync takes up to 1 s; up to a tenth of writes, syncs and reads fail
//          thresholds: each is the usual one, or between a few bytes and a few kilobytes
//          An encrypted link over TCP cannot repeat or reorder messages. These two faults (0 to 50 %) are tested on
//          the protocol machine instead (tests/net/gossip_world.hpp).
// Source   TigerBeetle's VOPR: the ranges, and two phases, safety and then liveness.
#pragma once
#include <dunlin/lib/sim/network.hpp>
#include <dunlin/lib/space/core/verify/comparison_pace.hpp>
#include <dunlin/lib/tuning/thresholds.hpp>

namespace clusters {

struct menu {
    bool network = false, deaths = false, pauses = false, disks = false, rot = false, clocks = false, copies = false,
         builds = false, small = false, closings = false, guest = false;

    std::size_t nodes = 3;
    // The weights of the actions of a step, out of 100. With the remaining weight, a step only lets time pass.
    int weight_partition = 0, weight_heal = 8, weight_faults = 0, weight_death = 0, weight_restart = 12,
        weight_pause = 0, weight_disk = 0, weight_rot = 0, weight_clock = 0, weight_copy = 0, weight_mass = 0,
        weight_lull = 0, weight_away = 0;
    bool rots_rows = false; // flipped bits hit the rows of objects, which a random bit seldom does
    bool by_name = false;   // all nodes join one host name, whose addresses change now and then
    double stops = 0;       // the share of deaths that are orderly stops
    double hits_joins = 0;  // the share of the time in which a join attracts a fault
    double one_way = 0.3, writes_ms = 60, open_pinned = 0.5, copies_p = 0.3;
    std::size_t memory = std::size_t(256) << 20, log_budget = std::size_t(256) << 20;
    std::chrono::milliseconds save_delay{100}, push_delay{5};
    double sync_ms = 0, failing = 0;
    std::size_t keys = 40;
    dunlin::thresholds thresholds;
    dunlin::comparison_pace comparing;
    std::size_t closes_runs = 3;
    std::chrono::milliseconds closes_every{10'000};
    /// The node that suffers bit rot and whose file is replaced by old copies. Data that only this node has may be
    /// lost.
    static constexpr std::size_t victim = 0;
    bool has_victim() const { return rot || copies; }
};

struct scenario {
    char const* name;
    char const* says;
    void (*takes)(menu&);
};

inline constexpr scenario scenarios[] = {
    {"calm", "no faults at all", [](menu&) {}},
    {"network", "loss, delay, clogs, resets, partitions", [](menu& m) { m.network = true; }},
    {"deaths", "power cuts, kills and restarts, of one or of all", [](menu& m) { m.deaths = true; }},
    {"pauses", "processes that stand still for up to two minutes", [](menu& m) { m.pauses = m.network = true; }},
    {"disks", "slow, full and failing disks; power cut in the midst of writes",
     [](menu& m) { m.disks = m.deaths = true; }},
    {"rot", "bits flipped at rest and on read, at one node", [](menu& m) { m.rot = m.deaths = true; }},
    {"rows", "bits flipped in the rows of objects, at a node that must take states",
     [](menu& m) { m.rot = m.rots_rows = m.small = m.deaths = true; }},
    {"clocks", "wall clocks a day wrong, frozen, drifting", [](menu& m) { m.clocks = m.network = true; }},
    {"copies", "old copies put back, and two processes from one copy",
     [](menu& m) { m.copies = m.network = m.deaths = true; }},
    {"builds", "two builds of one service with different fields and types",
     [](menu& m) { m.builds = m.deaths = m.network = true; }},
    {"closings", "runs that are over are closed after seconds",
     [](menu& m) { m.closings = m.deaths = m.network = true; }},
    {"guest", "a node without a file comes, goes and is cut off, while runs are closed",
     [](menu& m) { m.guest = m.closings = m.deaths = m.network = true; }},
    {"joins", "short logs, closings, and a fault in every join of a whole state",
     [](menu& m) { m.small = m.closings = m.deaths = m.network = true, m.hits_joins = 1; }},
    {"small", "memory and log far too small", [](menu& m) { m.small = m.deaths = true; }},
};

inline scenario const* find_scenario(std::string_view name) {
    for (auto& s : scenarios)
        if (name == s.name) return &s;
    return nullptr;
}

inline dunlin::thresholds draw_thresholds(dunlin::sim::generator& c) {
    dunlin::thresholds t;
    double const share = c.happens(0.1) ? 0 : c.between(0.3, 1);
    auto draw = [&]<class N>(N& threshold, double least, double most) {
        if (c.happens(share)) threshold = N(least * std::pow(most / least, c.unit()));
    };
    draw(t.entry_bytes, 16, 4096);
    draw(t.entry_dependencies, 1, 4);
    draw(t.log_tail_bytes, 16, 16'384);
    draw(t.large_object_bytes, 500, 16'384);
    draw(t.packed_bytes, 16, 1024);
    draw(t.pending_bytes, 200, 16'384);
    draw(t.checkpoint_step_objects, 1, 16);
    draw(t.checkpoint_at_stop_objects, 1, 64);
    draw(t.checkpoint_at_start_objects, 1, 64);
    draw(t.log_row_bytes, 64, 4096);
    draw(t.log_bytes_least, 2048, 131'072);
    draw(t.inline_state_bytes, 32, 4096);
    draw(t.part_bytes, 128, 4096);
    draw(t.tail_bytes, 16, 1024);
    draw(t.deltas_in_row_bytes, 16, 2048);
    draw(t.piece_objects, 2, 64);
    draw(t.join_page_rows, 1, 64);
    draw(t.watch_keys, 1, 8);
    draw(t.sweep_patience_ms, 100, 10'000);
    draw(t.sweep_linked_ms, 100, 10'000);
    draw(t.collection_bytes, 200, 8192);
    draw(t.collection_step_objects, 1, 32);
    draw(t.hashed_rows, 1, 64);
    draw(t.block_bytes, 32, 1000);
    draw(t.journal_bytes, 16, 1000);
    draw(t.ring_bytes, 300, 30'000);
    return t;
}

/// Draws the menu from the seed. `only` selects a scenario, and `nodes` sets the number of nodes (0: random).
inline menu draw_menu(std::uint64_t seed, scenario const* only, std::size_t nodes) {
    dunlin::sim::generator c(seed, "menu");
    menu m;
    m.nodes = nodes ? nodes : 3 + std::size_t(c.below(100) < 70 ? c.below(2) : c.below(5));
    for (bool menu::*kind : {&menu::network, &menu::deaths, &menu::pauses, &menu::disks, &menu::rot, &menu::clocks,
                             &menu::copies, &menu::builds, &menu::small})
        m.*kind = !only && c.happens(0.5);
    if (only) only->takes(m);
    auto some = [&](bool on, int most) { return on ? 1 + int(c.below(std::uint64_t(most))) : 0; };
    m.weight_partition = some(m.network, 10);
    m.weight_faults = some(m.network, 8);
    m.weight_heal = 3 + int(c.below(10));
    m.weight_death = some(m.deaths, 12);
    m.weight_mass = some(m.deaths, 2);
    m.weight_restart = 6 + int(c.below(20));
    m.weight_pause = some(m.pauses, 6);
    m.weight_disk = some(m.disks, 10);
    m.weight_rot = some(m.rot, 8);
    m.weight_clock = some(m.clocks, 8);
    m.weight_copy = some(m.copies, 6);
    m.one_way = c.unit() * 0.6;
    // The pause between writes grows with the square of the number of nodes: all nodes write, and all apply each write.
    m.writes_ms = c.between(10, 250) * double(m.nodes * m.nodes) / 9;
    m.open_pinned = c.unit();
    m.copies_p = c.unit() * 0.5;
    m.keys = 5 + std::size_t(c.below(60));
    if (m.small) {
        m.memory = std::size_t(c.between(12, 64)) << 10;
        m.log_budget = std::size_t(2048) << c.below(7);
    }
    if (m.disks) {
        m.sync_ms = c.happens(0.5) ? c.between(0, 20) : c.exponential(100);
        m.failing = c.unit() * 0.1;
    }
    m.closings = m.closings || (!only && c.happens(0.5));
    m.stops = c.happens(0.5) ? c.unit() : 0;
    m.by_name = m.network && c.happens(0.5);
    m.guest = m.guest || (!only && c.happens(0.3));
    m.weight_lull = some(true, 6);
    m.weight_away = some(m.deaths, 5);
    m.hits_joins = std::max(m.hits_joins, c.happens(0.7) ? c.unit() : 0);
    m.thresholds = draw_thresholds(c);
    m.comparing = {std::chrono::milliseconds(500 << c.below(7)), std::size_t(4) << c.below(7), 10};
    m.closes_runs = 1 + std::size_t(c.below(4));
    m.closes_every = std::chrono::milliseconds(std::int64_t(c.between(2'000, 15'000)));
    if (c.happens(0.5)) m.save_delay = std::chrono::milliseconds(c.happens(0.3) ? 0 : 1 << c.below(10));
    if (c.happens(0.7)) m.thresholds.busy_entries = std::size_t(c.below(3));
    if (c.happens(0.5)) m.thresholds.gathered_bytes = std::size_t(128) << c.below(5);
    if (c.happens(0.3)) m.thresholds.heads_fanout = 1;
    if (c.happens(0.5)) m.thresholds.slice_calls = std::size_t(c.below(4));
    if (c.happens(0.4)) m.push_delay = std::chrono::milliseconds(c.happens(0.2) ? 0 : 1 + c.below(100));
    if (c.happens(0.5)) m.thresholds.busy_deltas = 1 + std::size_t(c.below(4));
    if (m.thresholds.slice_calls < 4) m.thresholds.unread_list_bytes = m.thresholds.index_set_elements = 1;
    return m;
}

} // namespace clusters
