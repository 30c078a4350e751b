// A model of how one shard is founded and moves (lib/shards/shard_keeper.hpp, lib/space/space_ending.hpp). Placement is
// an enemy: at any time, a node may want any holders. Messages are late, lost and repeated. Nodes crash, start with old
// files, and are removed.
//
// Left out: closings, nodes without a file, and the contents of objects. A call takes no time, so a node that leaves
// begins its drop at once.
#include <algorithm>
#include <array>
#include <bit>
#include <cstdint>
#include <cstdlib>
#include <gtest/gtest.h>
#include <optional>
#include <random>
#include <string>
#include <utility>
#include <vector>

namespace shard_model {
namespace {

/// Sets of bits. Entries are numbered as they are made, so the first few of a copy are complete in causal order.
using entry_set = std::uint64_t;
using node_set = std::uint64_t;
constexpr std::size_t nodes_max = 5;
constexpr std::uint64_t bit(std::size_t i) { return std::uint64_t(1) << i; }
constexpr std::size_t size_of(std::uint64_t set) { return std::size_t(std::popcount(set)); }

/// The promises, by how they are broken.
enum class outcome : std::uint8_t { fine, too_few_copies, serves_a_part, never_rests };

// Each fault leaves out one rule.
// clang-format off
enum class fault : std::uint8_t {
    none, one_answer_less, counts_old_answers, answers_from_memory, answers_while_dropping,
    takes_entries_while_dropping, writes_while_dropping, leaves_before_others_are_whole, founds_with_an_old_roster,
    ignores_the_founded_mark, publishes_before_the_disk, trusts_any_peer, is_whole_before_it_is_level,
    trusts_its_mark_of_another_stay, stays_unlisted, keeps_records_of_the_removed, never_refounds,
    // Walks seldom find the following, so each has a test with an order that shows it.
    trusts_the_mark_of_a_peer, erases_unlisted_marks, never_marks_again, answers_while_taking, saves_only_a_new_mark,
    answers_before_its_first_look
};
enum class action : std::uint8_t {
    deliver, look, save, roster, entries, part, ask, write, place, unlink, give_up, crash, back_up, old_file, remove,
    refound
};
// clang-format on

/// What the space `dunlin` says about the shard.
struct roster {
    using latest = std::pair<std::uint64_t, std::uint64_t>; // a time and a value
    std::array<latest, nodes_max> stay{}, serves{};         // the directory, and the records
    entry_set foundings = 0, refounded = 0;
    node_set removed = 0;

    bool is_founded() const { return foundings & ~refounded; }
    std::uint64_t stay_of(std::size_t i) const { return removed & bit(i) ? 0 : stay[i].second; }
    void join(roster const& o) {
        for (std::size_t i = 0; i < nodes_max; ++i) {
            stay[i] = std::max(stay[i], o.stay[i]);
            serves[i] = std::max(serves[i], o.serves[i]);
        }
        foundings |= o.foundings;
        refounded |= o.refounded;
        removed |= o.removed;
    }
};

struct file {
    roster known;
    bool holds = false;
    entry_set copy = 0;
};

struct message {
    enum class kind : std::uint8_t { roster, entries, keep, kept } is;
    std::size_t from, to;
    file sender;        // what it had in memory
    entry_set part = 0; // what has arrived of that
    std::uint64_t ticket = 0;
    bool is_whole = false;
};
using kind = message::kind;

enum class stage : std::uint8_t { absent, taking, saving_mark, whole, dropping };

/// What a crash forgets.
struct process : file {
    stage at = stage::absent;
    bool has_roster = false, was_probed = false;
    bool is_shard = false, is_whole_shard = false;            // what the keeper has told the space
    std::array<std::optional<entry_set>, nodes_max> linked{}; // the heads of the peers
    std::uint64_t ticket = 0;                                 // 0: no round
    std::uint64_t marked_stay = 0;
    node_set keepers = 0, whole_peers = 0;
};

struct model {
    std::size_t const nodes, k;
    fault const flaw;
    std::mt19937_64 chance;
    std::array<process, nodes_max> at{};
    std::array<file, nodes_max> disk{}, backup{};
    std::array<node_set, nodes_max> wanted{};
    node_set members = bit(nodes) - 1;
    std::vector<message> net;
    struct mark {
        entry_set entry, erases;
        std::size_t node;
        std::uint64_t stay;
    };
    std::vector<mark> marks;
    std::size_t entries = 0;
    std::uint64_t clock = 0;

    // Only the checks know the following.
    struct write_record {
        entry_set entry;
        std::size_t confirmed = 0, disks_lost = 0;
    };
    std::vector<write_record> writes;
    entry_set written = 0, excused = 0;     // excused: an old file or a rightful founder has lacked it
    std::array<entry_set, nodes_max> due{}; // what all holders had when the node began to take the shard
    bool all_knew_founding = false;
    std::size_t disks_lost = 0, drops = 0, foundings = 0, refoundings = 0;
    outcome result = outcome::fine;

    model(std::size_t n, std::size_t copies, fault f = fault::none, std::uint64_t seed = 1)
        : nodes(n), k(copies), flaw(f), chance(seed) {}
    std::size_t below(std::size_t n) { return std::size_t(chance() % n); }
    template <class F> node_set members_that(F is) const {
        node_set found = 0;
        for (std::size_t i = 0; i < nodes; ++i)
            if ((members & bit(i)) && is(i)) found |= bit(i);
        return found;
    }

    // ---- marks
    /// The stay that the copy shows as whole for node i, or 0.
    std::uint64_t mark_in(entry_set copy, std::size_t i) const {
        entry_set erased = 0;
        for (auto m = marks.rbegin(); m != marks.rend(); ++m) {
            if (!(copy & m->entry)) continue;
            if (m->node == i && !(erased & m->entry)) return m->stay;
            erased |= m->erases;
        }
        return 0;
    }
    bool is_whole(file const& f, std::size_t i) const {
        return f.known.stay_of(i) && mark_in(f.copy, i) == f.known.stay_of(i);
    }
    node_set whole_disks() const {
        return members_that([&](std::size_t i) { return is_whole(disk[i], i); });
    }
    void mark_as_whole(std::size_t i) {
        auto& x = at[i];
        entry_set erases = 0;
        for (auto const& m : marks) {
            bool const is_gone =
                flaw == fault::erases_unlisted_marks ? !x.known.stay_of(m.node) : (x.known.removed & bit(m.node)) != 0;
            if ((x.copy & m.entry) && (m.node == i || is_gone)) erases |= m.entry;
        }
        marks.push_back({bit(entries++), erases, i, x.known.stay_of(i)});
        x.copy |= marks.back().entry;
    }
    bool has_caught_up(std::size_t i) const {
        auto const& x = at[i];
        bool has_source = false;
        for (std::size_t j = 0; j < nodes; ++j) {
            if (!x.linked[j]) continue;
            if ((*x.linked[j] & ~x.copy) && flaw != fault::is_whole_before_it_is_level) return false;
            has_source |= (x.whole_peers & bit(j)) || flaw == fault::trusts_any_peer ||
                          (flaw == fault::trusts_the_mark_of_a_peer && is_whole(x, j));
        }
        return has_source;
    }

    // ---- the keeper
    node_set holders(std::size_t i) const {
        auto const& x = at[i];
        node_set all = x.at == stage::whole ? bit(i) : 0;
        for (std::size_t j = 0; j < nodes; ++j)
            if (j != i && x.known.serves[j].second) all |= bit(j);
        return flaw == fault::keeps_records_of_the_removed ? all : all & ~x.known.removed;
    }
    /// Any wanted node may believe that it is the first that answers.
    bool founds(std::size_t i) const {
        bool const is_founded = at[i].known.is_founded() && flaw != fault::ignores_the_founded_mark;
        return (wanted[i] & bit(i)) && !is_founded && !holders(i);
    }
    void begin_stay(std::size_t i) { ++clock, at[i].known.stay[i] = {clock, clock}; }
    void take(std::size_t i) {
        auto const others = members_that([&](std::size_t j) { return at[j].holds; });
        due[i] = others ? written : 0;
        for (std::size_t j = 0; j < nodes; ++j)
            if (others & bit(j)) due[i] &= due[j] | disk[j].copy; // one that is still taking counts with its due
        at[i].holds = true;
        begin_stay(i);
    }
    void become_whole(std::size_t i) { at[i].at = stage::whole, at[i].is_whole_shard = true; }
    void probe(std::size_t i) {
        auto& x = at[i];
        bool const has_mark = is_whole(x, i) || (flaw == fault::trusts_its_mark_of_another_stay && mark_in(x.copy, i));
        if (x.at == stage::whole) {
            if (!has_mark && flaw != fault::never_marks_again) mark_as_whole(i);
        } else if (has_mark) {
            x.at = stage::saving_mark; // the mark may have come back from a peer
            if (flaw == fault::saves_only_a_new_mark) become_whole(i);
        } else if (founds(i) || x.is_whole_shard || has_caught_up(i)) {
            if (founds(i)) ++foundings;
            if (founds(i) && !all_knew_founding) excused = written; // two founders merge later
            mark_as_whole(i);
            x.at = stage::saving_mark;
            if (flaw == fault::publishes_before_the_disk) become_whole(i);
        }
        if (x.at != stage::taking) x.marked_stay = x.known.stay_of(i);
        x.was_probed |= x.at != stage::saving_mark;
    }
    bool has_new_stay(std::size_t i) const { return at[i].marked_stay != at[i].known.stay_of(i); }
    void serve_own_copy(std::size_t i) {
        auto& x = at[i];
        if (!x.holds || x.at != stage::absent || !is_whole(x, i)) return;
        x.is_shard = true;
        x.at = stage::saving_mark;
        x.marked_stay = x.known.stay_of(i);
    }
    void look(std::size_t i) {
        auto& x = at[i];
        if (!x.has_roster && flaw != fault::founds_with_an_old_roster) return serve_own_copy(i);
        bool const is_wanted = wanted[i] & bit(i), is_listed = x.known.stay_of(i);
        if (x.holds && !is_listed && flaw != fault::stays_unlisted) begin_stay(i);
        if (!x.holds && (is_listed || founds(i) || (is_wanted && holders(i)))) take(i);
        if (x.holds && x.at == stage::absent) {
            x.at = stage::taking;
            x.was_probed = false;
            x.is_shard = true;
        } else if (x.at == stage::dropping) {
            secure(i);
        } else if ((x.at == stage::taking || x.at == stage::whole) && x.known.stay_of(i)) {
            bool const has_successors = size_of(wanted[i] & holders(i)) >= k;
            bool const leaves = !is_wanted && (has_successors || flaw == fault::leaves_before_others_are_whole);
            if (x.at == stage::taking || leaves || has_new_stay(i)) probe(i);
            if (leaves && x.at != stage::saving_mark) x.at = stage::dropping;
        }
        publish(i);
    }
    void publish(std::size_t i) {
        auto& x = at[i];
        bool const served = x.known.serves[i].second;
        bool const is_unprobed = (x.at == stage::taking || x.at == stage::saving_mark) && !x.was_probed;
        bool const serves = x.at == stage::whole || (is_unprobed && served);
        if (serves != served) x.known.serves[i] = {++clock, serves};
        if (x.at == stage::whole && !x.known.is_founded()) x.known.foundings |= bit(entries++);
    }
    void write(std::size_t i) {
        auto& x = at[i];
        if (x.at != stage::whole && (x.at != stage::dropping || flaw != fault::writes_while_dropping)) return;
        writes.push_back({bit(entries++)});
        written |= writes.back().entry;
        x.copy |= writes.back().entry;
    }

    // ---- the drop
    void secure(std::size_t i) {
        auto& x = at[i];
        if (!x.ticket && flaw != fault::counts_old_answers) x.keepers = 0;
        if (!x.ticket) x.ticket = ++clock;
        if (size_of(x.keepers & ~x.known.removed) + (flaw == fault::one_answer_less) < k) return;
        ++drops;
        give_up_drop(i);
        x.holds = x.is_shard = x.is_whole_shard = false;
        x.copy = 0;
        x.linked = {};
        x.known.stay[i] = {++clock, 0};
        std::erase_if(net, [&](message const& m) { return m.to == i && m.is != kind::roster; });
        save(i);
    }
    void give_up_drop(std::size_t i) {
        if (at[i].at == stage::dropping) at[i].at = stage::absent, at[i].ticket = 0;
    }
    void answer(message const& m) {
        auto& x = at[m.to];
        if (x.at == stage::dropping && flaw != fault::answers_while_dropping) {
            if (m.from > m.to) return;
            x.ticket = 0; // the greater id gives way
        }
        auto const lets_it_answer = x.is_shard ? fault::answers_while_taking : fault::answers_before_its_first_look;
        if (!x.is_whole_shard && flaw != lets_it_answer) return;
        auto const has = flaw == fault::answers_from_memory ? x.copy : disk[m.to].copy;
        if (!(m.sender.copy & ~has)) send({kind::kept, m.to, m.from, {}, 0, m.ticket});
    }

    // ---- the network
    bool admits(std::size_t i, std::size_t j) const {
        return at[i].holds && disk[i].holds && disk[i].known.stay_of(i) && disk[i].known.stay_of(j);
    }
    void send(message const& m) {
        constexpr std::size_t in_flight_max = 20;
        net.size() < in_flight_max ? net.push_back(m) : void(net[below(net.size())] = m);
    }
    void tell(kind is, std::size_t i, std::size_t j, entry_set part = ~entry_set()) {
        if (i == j || !(members & bit(j)) || (is == kind::keep && !at[i].ticket)) return;
        if (is != kind::roster && !(admits(i, j) && admits(j, i))) return;
        send({is, i, j, static_cast<file const&>(at[i]), at[i].copy & part, at[i].ticket, at[i].is_whole_shard});
    }
    void deliver(std::size_t which, bool repeats = false) {
        auto const m = net[which];
        if (!repeats) net[which] = net.back(), net.pop_back();
        auto& x = at[m.to];
        if (m.is == kind::roster) x.known.join(m.sender.known), x.has_roster = true;
        if (m.is == kind::roster || !admits(m.to, m.from)) return;
        if (m.is == kind::keep) answer(m);
        if (m.is == kind::kept && (m.ticket == x.ticket || flaw == fault::counts_old_answers)) x.keepers |= bit(m.from);
        if (m.is != kind::entries) return;
        x.linked[m.from] = m.sender.copy;
        x.whole_peers = (x.whole_peers & ~bit(m.from)) | (m.is_whole ? bit(m.from) : 0);
        if (!x.ticket || flaw == fault::takes_entries_while_dropping) x.copy |= m.part;
    }
    void tell_now(kind is, std::size_t i, std::size_t j, entry_set part = ~entry_set()) {
        tell(is, i, j, part);
        while (!net.empty()) deliver(net.size() - 1);
    }

    // ---- disks and the operator
    void save(std::size_t i) {
        disk[i] = static_cast<file const&>(at[i]);
        if (at[i].at == stage::saving_mark) become_whole(i);
    }
    void crash(std::size_t i) {
        at[i] = {};
        static_cast<file&>(at[i]) = disk[i];
        std::erase_if(net, [&](message const& m) { return m.to == i; });
    }
    node_set unaware() const {
        return members_that([&](std::size_t i) { return !disk[i].known.is_founded(); });
    }
    void replace_file(std::size_t i, file const& old) {
        ++disks_lost;
        for (auto& w : writes) ++w.disks_lost;
        if (old.holds) excused |= written & ~old.copy;
        if (unaware() & ~bit(i)) all_knew_founding = false; // two old rosters can be level with each other
        disk[i] = old;
        crash(i);
    }
    void remove(std::size_t i, std::size_t by) {
        if (i == by || !(members & bit(by)) || size_of(members) <= std::max<std::size_t>(k, 2)) return;
        replace_file(i, {});
        members &= ~bit(i);
        at[by].known.removed |= bit(i);
        save(by);
    }
    /// The operator does this only if all whole copies were lost.
    void refound(std::size_t i) {
        auto& x = at[i];
        if (!disks_lost || whole_disks() || flaw == fault::never_refounds) return;
        if (!x.has_roster || !x.known.is_founded() || holders(i) || x.at > stage::saving_mark) return;
        x.known.refounded |= x.known.foundings;
        all_knew_founding = false;
        ++refoundings;
    }

    // ---- the promises
    node_set disks_with(entry_set entry) const {
        return members_that([&](std::size_t i) { return disk[i].copy & entry; });
    }
    void check() {
        for (auto& w : writes) { // a receipt can confirm no more than has been on the disks
            auto const copies = size_of(disks_with(w.entry));
            w.confirmed = std::max(w.confirmed, std::min(copies, k));
            if (copies + w.disks_lost < w.confirmed) result = outcome::too_few_copies;
        }
        auto const lacks = [&](std::size_t i) { return at[i].at == stage::whole && (due[i] & ~excused & ~at[i].copy); };
        if (result == outcome::fine && members_that(lacks)) result = outcome::serves_a_part;
        all_knew_founding |= !refoundings && !unaware();
    }
    node_set any_placement() {
        auto some = members;
        while (size_of(some) > k) some &= ~bit(below(nodes));
        return some;
    }
    /// The faults end, and all nodes want the same holders.
    void come_to_rest(node_set placement) {
        wanted.fill(placement);
        for (int round = 0; round < 40 && result == outcome::fine; ++round) {
            for (std::size_t i = 0; i < nodes; ++i) {
                if (!(members & bit(i))) continue;
                if (round % 5 == 4) give_up_drop(i);            // its deadline
                at[i].known.removed = bit(nodes) - 1 - members; // an old file may have undone a removal
                if (round > 5) refound(i);
                look(i);
                save(i);
                for (std::size_t j = 0; j < nodes; ++j) {
                    at[j].linked[i].reset();
                    if (!(members & bit(j))) at[i].linked[j].reset();
                    for (auto const is : {kind::roster, kind::entries, kind::keep}) tell_now(is, i, j);
                }
                check();
            }
            auto const is_done = [&](std::size_t i) {
                if (!(placement & bit(i))) return !at[i].holds && holders(i) == placement;
                return at[i].at == stage::whole && holders(i) == placement && disks_with(written & ~disk[i].copy) == 0;
            };
            if (members_that(is_done) == members) return;
        }
        if (result == outcome::fine) result = outcome::never_rests;
    }
};

void act(model& m, action a) {
    auto const i = m.below(m.nodes), j = m.below(m.nodes);
    if (a == action::deliver && !m.net.empty()) {
        auto const which = m.below(m.net.size());
        m.deliver(which, m.below(10) == 0);
    }
    if (!(m.members & bit(i))) return;
    if (a == action::look) m.look(i);
    if (a == action::save) m.save(i);
    if (a == action::roster) m.tell(kind::roster, i, j);
    if (a == action::entries) m.tell(kind::entries, i, j);
    if (a == action::part) m.tell(kind::entries, i, j, bit(m.below(m.entries + 1)) - 1);
    if (a == action::ask) m.tell(kind::keep, i, j);
    if (a == action::write && m.writes.size() < 12) m.write(i);
    if (a == action::place) i == j ? m.wanted.fill(m.any_placement()) : void(m.wanted[i] = m.any_placement());
    if (a == action::unlink) m.at[i].linked[j].reset();
    if (a == action::give_up) m.give_up_drop(i);
    if (a == action::crash) m.crash(i);
    if (a == action::back_up && m.disk[i].holds) m.backup[i] = m.disk[i];
    if (a == action::old_file) m.replace_file(i, m.below(4) ? m.backup[i] : file());
    if (a == action::remove) m.remove(i, j);
    if (a == action::refound) m.refound(i);
}

model walk(std::uint64_t seed, fault flaw) {
    constexpr std::array<std::size_t, 16> weights{120, 40, 20, 20, 15, 10, 20, 3, 6, 6, 2, 2, 2, 1, 1, 2};
    constexpr std::size_t steps = 1500, entries_max = 40; // the rest needs some of the 64
    auto const k = std::size_t(1 + seed % 3);
    model m(k + 1 + std::size_t(seed / 3) % (nodes_max - k), k, flaw, seed);
    std::vector<action> menu;
    for (std::size_t a = 0; a < weights.size(); ++a) menu.insert(menu.end(), weights[a] << m.below(3), action(a));
    auto const losses_max = m.below(2) ? 0 : 1 + m.below(k), first_loss = m.below(steps);
    for (std::size_t step = 0; step < steps && m.entries < entries_max && m.result == outcome::fine; ++step) {
        auto const a = menu[m.below(menu.size())];
        bool const loses = a == action::old_file || a == action::remove;
        if (!loses || (m.disks_lost < losses_max && step >= first_loss)) act(m, a);
        if (a == action::look || a == action::save || loses) m.check();
    }
    m.come_to_rest(m.any_placement());
    return m;
}

void walk_seeds(std::uint64_t count) {
    char const* const text = std::getenv("DUNLIN_SEED");
    std::uint64_t const first = text && *text ? std::strtoull(text, nullptr, 0) : 1;
    std::uint64_t drops = 0, refoundings = 0;
    for (auto seed = first; seed < first + count; ++seed) {
        auto const m = walk(seed, fault::none);
        ASSERT_EQ(m.result, outcome::fine) << "DUNLIN_SEED=" << seed;
        drops += m.drops, refoundings += m.refoundings;
    }
    EXPECT_GT(drops, count);
    EXPECT_GT(refoundings, count / 200);
}

TEST(shard_model, keeps_its_promises) { walk_seeds(3000); }
TEST(heavy_shard_model, keeps_its_promises) { walk_seeds(40'000); }

/// The seeds are fixed, because some faults show only in about one of a thousand walks.
TEST(shard_model, needs_each_rule) {
    constexpr std::uint64_t walks_max = 20'000;
    for (int f = 1; f <= int(fault::never_refounds); ++f) {
        std::uint64_t seed = 1;
        while (seed < walks_max && walk(seed, fault(f)).result == outcome::fine) ++seed;
        EXPECT_LT(seed, walks_max) << "no walk finds fault " << f;
        RecordProperty("fault_" + std::to_string(f), int(seed));
    }
}

/// Node i wants the shard, lists itself, and exchanges rosters with those nodes.
void begin_taking(model& m, std::size_t i, std::initializer_list<std::size_t> tells) {
    m.wanted[i] = bit(i);
    m.look(i), m.save(i);
    for (auto const j : tells) m.tell_now(kind::roster, i, j), m.tell_now(kind::roster, j, i), m.save(i), m.save(j);
}
void catch_up(model& m, std::size_t i, std::size_t from) {
    m.tell_now(kind::entries, from, i);
    m.look(i), m.save(i), m.look(i);
}
void hand_over(model& m, std::size_t i, std::size_t to) {
    m.wanted[i] = bit(to);
    m.look(i), m.look(i);
    m.tell_now(kind::entries, i, to), m.save(to), m.tell_now(kind::keep, i, to);
    m.look(i);
}

/// The order is fine with all rules, and breaks a promise with the fault.
void expect_need(fault flaw, outcome broken, std::size_t nodes, std::size_t copies, void (*order)(model&)) {
    for (auto const f : {fault::none, flaw}) {
        model m(nodes, copies, f);
        order(m);
        EXPECT_EQ(m.result, f == flaw ? broken : outcome::fine) << "with fault " << int(f);
    }
}

/// Node 0 drops the shard and takes it again, of which node 2 does not hear. Node 2 gets the old mark of node 0 but not
/// the write, and is then level with node 0.
void meet_a_former_holder(model& m) {
    m.come_to_rest(0b0011);
    m.write(0);
    auto const old_roster = m.at[0].known;
    m.come_to_rest(0b1010);
    begin_taking(m, 0, {1});
    begin_taking(m, 2, {0, 1});
    m.at[2].known.stay[0] = old_roster.stay[0];
    m.tell_now(kind::entries, 1, 2, m.written - 1); // the link breaks before the write arrives
    m.at[2].linked[1].reset();
    catch_up(m, 2, 0);
    m.check();
    m.come_to_rest(0b0101);
}

TEST(shard_model, trusts_no_mark_of_a_peer) {
    expect_need(fault::trusts_the_mark_of_a_peer, outcome::serves_a_part, 4, 2, meet_a_former_holder);
}

TEST(shard_model, keeps_the_mark_of_a_holder_of_which_it_has_not_heard) {
    expect_need(fault::erases_unlisted_marks, outcome::never_rests, 3, 1, [](model& m) {
        m.come_to_rest(0b001);
        begin_taking(m, 1, {0});
        begin_taking(m, 2, {0});
        catch_up(m, 2, 0);
        m.tell_now(kind::entries, 2, 0);
        catch_up(m, 1, 0);
        m.come_to_rest(0b100);
        ASSERT_EQ(m.result, outcome::fine);
        m.crash(2);
        m.come_to_rest(0b100);
    });
}

TEST(shard_model, marks_again_in_a_new_stay) {
    expect_need(fault::never_marks_again, outcome::never_rests, 2, 1, [](model& m) {
        m.come_to_rest(0b01);
        m.begin_stay(0);
        m.come_to_rest(0b01);
        m.crash(0);
        m.come_to_rest(0b01);
    });
}

/// Node 0 has the last whole copy, and wants to leave it to node 1, which has begun to take the shard again.
void leave_to_a_node_that_is_taking(model& m, bool it_restarts) {
    m.come_to_rest(0b01);
    begin_taking(m, 1, {0});
    catch_up(m, 1, 0);
    m.tell_now(kind::roster, 1, 0); // the last that 0 hears of the record of 1
    hand_over(m, 1, 0);
    begin_taking(m, 1, {});
    if (it_restarts) m.crash(1);
    hand_over(m, 0, 1);
    m.come_to_rest(0b10);
}

TEST(shard_model, answers_no_keep_while_it_is_taking) {
    expect_need(fault::answers_while_taking, outcome::never_rests, 2, 1,
                [](model& m) { leave_to_a_node_that_is_taking(m, false); });
}

TEST(shard_model, answers_no_keep_before_its_first_look) {
    expect_need(fault::answers_before_its_first_look, outcome::never_rests, 2, 1,
                [](model& m) { leave_to_a_node_that_is_taking(m, true); });
}

TEST(shard_model, waits_for_the_disk_also_if_a_founder_gets_its_mark_back_from_a_peer) {
    expect_need(fault::saves_only_a_new_mark, outcome::never_rests, 3, 2, [](model& m) {
        for (std::size_t i = 0; i < 2; ++i) m.tell_now(kind::roster, 2, i), begin_taking(m, i, {0});
        m.look(0), m.tell_now(kind::entries, 0, 1);
        m.crash(0);
        m.tell_now(kind::roster, 2, 0), m.tell_now(kind::entries, 1, 0);
        m.look(0), m.look(0), m.tell_now(kind::roster, 0, 2);
        for (std::size_t i = 0; i < 2; ++i) m.crash(i), m.tell_now(kind::roster, 2, i);
        m.come_to_rest(0b011);
    });
}

} // namespace
} // namespace shard_model
