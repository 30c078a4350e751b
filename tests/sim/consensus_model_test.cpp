// The real consensus, in a model of the space and of its rounds. A message carries all that its sender had, which is
// the causal order of a space. The group keeps one counter, and each proposal adds 1 to it. The low digits of the
// counter are random, so that the values of two deciders differ.
#include <dunlin/lib/decide/consensus.hpp>
#include <dunlin/lib/sim/random.hpp>
#include <dunlin/lib/sim/world.hpp>
#include <gtest/gtest.h>

namespace consensus_model {
namespace {

using namespace std::chrono_literals;
using namespace dunlin::deciding;
using dunlin::node_id;
using dunlin::writer_id;
using role = consensus::role;
constexpr std::size_t nodes_max = 6;
constexpr std::uint64_t one = 1'000'000;

node_id id_of(std::size_t i) { return {std::uint8_t(i)}; }

struct copy {
    term greatest;
    proposal latest;
    std::array<std::uint32_t, nodes_max> runs{};
    std::pair<std::uint64_t, std::uint64_t> counter; // the index of its proposal, and its value
    std::uint64_t rank = 0;

    void join(copy const& o) {
        greatest = std::max(greatest, o.greatest);
        if (std::pair(o.latest.term, o.latest.index) > std::pair(latest.term, latest.index)) latest = o.latest;
        for (std::size_t i = 0; i < nodes_max; ++i) runs[i] = std::max(runs[i], o.runs[i]);
        counter = std::max(counter, o.counter);
        rank = std::max(rank, o.rank);
    }
};

struct message {
    enum class kind : std::uint8_t { entries, ask, answer } is;
    std::size_t from, to;
    copy content;
    std::uint64_t ticket = 0;
    bool leads = false;
    vote said{};
};

struct model;

struct member final : shared_values {
    model& world;
    std::size_t const number;
    copy memory, disk, backup;
    bool is_disk_sound = false;
    electorate roster;
    writer_id run;
    std::optional<consensus> votes;
    std::uint64_t ticket = 0;
    /// What the decider will tell when its round has succeeded, and what was told anywhere before it began.
    struct answer {
        term of_term;
        bool is_new;
        std::uint64_t value, floor;
    };
    std::optional<answer> pending;

    member(model& w, std::size_t i) : world(w), number(i) {}
    member(member const&) = delete;
    member& operator=(member const&) = delete;
    virtual ~member() = default;

    term const& greatest_term() const override { return memory.greatest; }
    proposal const& latest() const override { return memory.latest; }
    bool knows_later_run(writer_id const& than) const override { return memory.runs[than.node[0]] > than.run; }
    void announce_run() override { memory.runs[number] = run.run; }
    void write(term const& t) override { memory.greatest = t; }
    std::uint64_t rank() const override { return memory.rank; }
    std::uint64_t new_rank() override;
    std::uint64_t next_epoch() const override { return latest().epoch + 1; }
    void write(proposal const& p) override {
        if (!memory.rank && !p.is_inherited) memory.rank = rank_given_by(memory.latest);
        memory.latest = p;
    }
    void begin_round() override;
    void ask();
    bool is_ready() const { return votes->is() >= role::following; }
};

struct model {
    dunlin::sim::generator chance;
    std::vector<std::unique_ptr<member>> at;
    std::vector<message> net;
    std::array<unsigned, nodes_max> reaches{};
    instant now = 1h;
    std::uint64_t tickets = 0, told = 0, decisions = 0;
    std::uint32_t runs = 0;
    std::optional<std::size_t> forgetful;           // has an old or empty file, and has not recovered yet
    std::map<std::uint64_t, std::uint64_t> applied; // by count
    std::set<std::uint64_t> numbers, foundings;
    std::set<node_set> voter_sets;
    bool trusts_files = false;
    std::string broken;

    model(std::size_t nodes, std::size_t voters, std::uint64_t seed) : chance(seed) {
        for (std::size_t i = 0; i < nodes; ++i) at.push_back(std::make_unique<member>(*this, i));
        for (std::size_t i = 0; i < nodes; ++i) {
            at[i]->roster.voters = voters;
            for (std::size_t k = 0; k < nodes; ++k) learn(i, k);
            start(i);
        }
        connect(~0U);
    }
    std::size_t any() { return chance.below(at.size()); }
    void learn(std::size_t i, std::size_t of) {
        at[i]->roster.is_known = true;
        at[i]->roster.members.insert(id_of(of));
        at[i]->roster.candidates.insert(id_of(of));
    }
    void start(std::size_t i) {
        auto& x = *at[i];
        x.memory = x.disk;
        x.run = {id_of(i), ++runs, 0};
        x.ticket = 0;
        x.pending.reset();
        x.votes.emplace(x, x.roster, x.run, trusts_files && x.is_disk_sound && x.disk.rank);
    }
    void connect(unsigned nodes) {
        for (std::size_t i = 0; i < at.size(); ++i) reaches[i] = (nodes >> i & 1) ? nodes : 0;
    }
    void send(message m) {
        constexpr std::size_t in_flight_max = 60;
        net.size() < in_flight_max ? net.push_back(std::move(m)) : void(net[chance.below(net.size())] = std::move(m));
    }
    void save(std::size_t i) {
        auto& x = *at[i];
        x.disk = x.memory;
        if (x.ticket) x.votes->count(x.votes->own_vote(now));
        step(i);
    }
    void step(std::size_t i) {
        auto& x = *at[i];
        x.votes->step(now);
        x.is_disk_sound = x.is_disk_sound || x.is_ready();
        if (forgetful == i && x.is_ready()) forgetful.reset();
        if (!x.votes->is_idle()) return;
        if (auto const p = std::exchange(x.pending, std::nullopt); p && p->of_term == x.memory.greatest) tell(*p);
        auto const& last = x.memory.latest;
        if (!last.writes.empty()) x.memory.counter = std::max(x.memory.counter, {last.index, std::stoull(last.writes)});
        auto const value = x.memory.counter.second;
        if (applied.try_emplace(value / one, value).first->second != value) broken = "two values were confirmed";
        if (!last.voters.empty()) foundings.insert(last.founding), voter_sets.insert(last.voters);
        if (foundings.size() > 1) broken = "two foundings";
    }
    void tell(member::answer const& a) {
        if (a.is_new && !numbers.insert(a.value).second) broken = "one number twice";
        if (a.value < a.floor + (a.is_new ? 1 : 0)) broken = "a number has fallen";
        told = std::max(told, a.value);
        ++decisions;
    }
    void decide(std::size_t i, bool is_new) {
        auto& x = *at[i];
        step(i);
        if (!x.votes->is_idle()) return;
        if (x.votes->is_in_transition()) return x.votes->propose({}, false, now);
        auto const present = x.memory.counter.second;
        auto const value = is_new ? (present / one + 1) * one + chance.below(one) : present;
        x.votes->propose(is_new ? std::to_string(value) : "", true, now);
        x.pending = {x.memory.greatest, is_new, value, told};
    }
    bool deliver() {
        std::vector<std::size_t> possible;
        for (std::size_t k = 0; k < net.size(); ++k)
            if (reaches[net[k].from] >> net[k].to & 1) possible.push_back(k);
        if (possible.empty()) return false;
        auto const k = possible[chance.below(possible.size())];
        auto const m = net[k];
        if (!chance.happens(0.05)) net.erase(net.begin() + std::ptrdiff_t(k));
        auto& x = *at[m.to];
        x.memory.join(m.content);
        if (m.is == message::kind::ask) {
            x.votes->asked_by(id_of(m.from), m.leads, now);
            x.disk = x.memory;
            send({message::kind::answer, m.to, m.from, x.disk, m.ticket, false, x.votes->own_vote(now)});
        } else if (m.is == message::kind::answer) {
            x.votes->hear(m.said, now);
            if (m.ticket == x.ticket) x.votes->count(m.said);
        }
        step(m.to);
        return true;
    }
    /// Lets the connected nodes work for a while without faults.
    void run_for(instant time, bool decides = true) {
        for (auto const until = now + time; now < until; now += 100ms)
            for (std::size_t i = 0; i < at.size(); ++i) {
                if (!reaches[i]) continue;
                if (decides) decide(i, true);
                if (at[i]->votes->has_round()) at[i]->ask();
                send({message::kind::entries, i, any(), at[i]->memory});
                save(i);
                while (deliver()) {}
            }
    }
    std::size_t decider() const {
        auto const decides = [](auto const& x) { return x->votes->is() == role::deciding; };
        return std::size_t(std::ranges::find_if(at, decides) - at.begin());
    }
    std::string describe() const {
        std::string text;
        auto const add = [&](char const* title, node_set const& nodes) {
            text += title;
            for (auto const& n : nodes) text += std::to_string(n[0]);
        };
        for (auto const& x : at) {
            text +=
                "; role " + std::to_string(int(x->votes->is())) + " term " + std::to_string(x->memory.greatest.number);
            add(" voters ", x->memory.latest.voters);
            add(" next ", x->memory.latest.next_voters);
        }
        return text;
    }
    void restore(std::size_t i, copy const& file) {
        at[i]->disk = file;
        at[i]->is_disk_sound = false;
        forgetful = i;
        start(i);
    }
};

std::uint64_t member::new_rank() { return lowest_rank + world.chance.below(lowest_rank); }
void member::begin_round() {
    ticket = ++world.tickets;
    ask();
}
void member::ask() {
    for (std::size_t k = 0; k < world.at.size(); ++k)
        if (k != number && votes->asks(id_of(k)))
            world.send({message::kind::ask, number, k, memory, ticket, votes->leads()});
}

enum class theme : std::uint8_t { old_files, growing_cluster, other_voters };

void cut_network(model& m) {
    auto const sides = m.chance();
    auto const how = m.chance.below(4);
    for (std::size_t i = 0; i < m.at.size(); ++i) {
        auto const side = unsigned((sides >> i & 1) ? sides : ~sides);
        m.reaches[i] = how == 0 ? ~0U : how == 1 ? unsigned(m.chance() | m.chance()) : side;
    }
    if (m.chance.happens(0.5)) m.net.clear();
}

void change_roster(model& m, theme t, std::size_t i) {
    auto const other = m.any();
    auto& roster = m.at[i]->roster;
    if (t == theme::growing_cluster) return m.learn(i, other);
    // One voter has no other disk to recover from.
    roster.voters = t == theme::old_files ? 2 + m.chance.below(4) : 1 + m.chance.below(5);
    if (t == theme::old_files) return;
    m.at[m.any()]->votes->own_state_is(intent(m.chance.below(3)), m.chance.happens(0.8));
    (m.chance.happens(0.5) ? roster.disks : roster.zones)[id_of(m.any())] = std::to_string(m.chance.below(2));
    m.chance.happens(0.5) ? void(roster.candidates.erase(id_of(other))) : m.learn(i, other);
}

void act(model& m, theme t, std::uint64_t action) {
    auto const i = m.any();
    auto const leader = m.chance.happens(0.5) && m.decider() < m.at.size() ? m.decider() : i;
    if (action == 0) cut_network(m);
    if (action == 1) m.now += m.chance.happens(0.1) ? 61s : instant(1ms * m.chance.below(2500));
    if (action == 2)
        for (std::size_t k = 0; k < m.at.size(); ++k)
            if (k == leader || m.chance.happens(0.2)) m.start(k);
    if (action == 3) m.at[i]->backup = m.at[i]->disk;
    if (action == 4 && t == theme::old_files && m.forgetful.value_or(i) == i)
        m.restore(i, m.chance.happens(0.25) ? copy() : m.at[i]->backup);
    if (action == 5) change_roster(m, t, leader);
    if (action == 6) m.send({message::kind::entries, leader, m.any(), m.at[leader]->memory});
    if (action == 7) m.at[i]->ask();
    if (action == 8) m.run_for(400ms, m.chance.happens(0.5));
    if (action == 9 || action == 10) m.save(leader);
    if (action > 10)
        for (std::size_t k = 0; k < m.at.size(); ++k)
            if (m.chance.happens(0.7)) m.decide(k, m.chance.happens(0.7));
}

void found_as_release_0_3(model& m) {
    for (auto const& x : m.at) {
        x->disk.greatest.number = 1;
        x->disk.latest = {x->disk.greatest, 1, false, 1, 0, x->roster.members, {}, {}};
        m.start(x->number);
    }
}

struct totals {
    std::uint64_t decisions = 0, terms = 0, voter_sets = 0;
};

/// Returns the promise that was broken.
std::string walk(std::uint64_t seed, totals& seen) {
    dunlin::sim::generator menu(seed, "menu");
    auto const t = theme(menu.below(3));
    auto const nodes = t == theme::old_files ? 2 + menu.below(nodes_max - 1) : 1 + menu.below(nodes_max);
    model m(nodes, menu.happens(0.7) ? 3 : 5, seed);
    m.trusts_files = menu.happens(0.5);
    if (t == theme::other_voters && menu.happens(0.3)) found_as_release_0_3(m);
    if (t == theme::growing_cluster) // each node has joined node 0, which has not heard of the others yet
        for (std::size_t i = 0; i < nodes; ++i)
            m.at[i]->roster.members = m.at[i]->roster.candidates = {id_of(0), id_of(i)};
    std::vector<std::uint64_t> actions;
    for (std::uint64_t a = 0; a < 13; ++a) actions.insert(actions.end(), 1U << menu.below(3), a);
    auto const drains = menu.between(0.3, 0.9);
    for (int k = 0; k < 200 && m.broken.empty(); ++k) {
        act(m, t, actions[m.chance.below(actions.size())]);
        for (auto left = m.chance.happens(drains) ? 100 : m.chance.below(4); left > 0 && m.deliver(); --left) {}
    }
    for (std::size_t i = 0; i < nodes * nodes; ++i) m.learn(i / nodes, i % nodes);
    for (auto const& x : m.at) x->votes->own_state_is(intent::stays, true);
    m.connect(~0U);
    auto const before = m.decisions;
    for (int second = 0; second < 30 && m.decisions < before + 3; ++second) m.run_for(1s);
    seen = {seen.decisions + before, seen.terms + m.at[0]->memory.greatest.number - m.at[0]->memory.rank,
            seen.voter_sets + m.voter_sets.size()};
    return m.broken.empty() && m.decisions < before + 3 ? "it never decides again" + m.describe() : m.broken;
}

void walk_seeds(std::uint64_t count) {
    auto const first = dunlin::sim::world::seed_from_env(1);
    totals seen;
    for (auto seed = first; seed < first + count; ++seed) ASSERT_EQ(walk(seed, seen), "") << "DUNLIN_SEED=" << seed;
    EXPECT_GT(seen.decisions, 10 * count);
    EXPECT_GT(seen.terms, 3 * count);
    EXPECT_GT(seen.voter_sets, count + count / 2);
}

TEST(consensus_model, gives_no_number_twice_and_decides_again_after_faults) { walk_seeds(1000); }
TEST(heavy_consensus_model, gives_no_number_twice_and_decides_again_after_faults) { walk_seeds(30'000); }

// Random walks seldom meet the following orders.

TEST(consensus_model, does_not_trust_a_file_from_the_time_of_a_single_voter) {
    model m(3, 1, 1);
    m.run_for(5s);
    auto const d = m.decider();
    auto const old_file = m.at[d]->disk;
    for (auto const& x : m.at) x->roster.voters = 3;
    m.run_for(5s);
    m.restore(d, old_file);
    m.connect(1U << d);
    m.run_for(10s);
    EXPECT_EQ(m.broken, "");
}

/// Five nodes, of which so many vote.
struct settled_model : model {
    std::size_t d; // the decider

    explicit settled_model(std::size_t voters) : model(5, voters, 1) {
        run_for(10s);
        run_for(200ms, false);
        d = decider();
    }
};

/// Lets node i win an election with the help of one other. With `confirms`, its first proposal reaches that node.
void elect(model& m, std::size_t i, std::size_t helper, bool confirms) {
    auto const& votes = *m.at[i]->votes;
    m.connect(1U << i | 1U << helper);
    m.net.clear();
    m.now += 3s;
    m.step(i);
    auto const is_done = [&] { return confirms ? votes.is_idle() : votes.is() == role::deciding; };
    for (int k = 0; k < 100 && !is_done(); ++k, m.now += 100ms) {
        m.at[i]->ask();
        m.save(i);
        do std::erase_if(m.net, [&](message const& x) { return x.is == message::kind::ask && x.from != i; });
        while (!is_done() && m.deliver());
    }
    ASSERT_TRUE(is_done());
    m.net.clear();
    m.connect(0);
    m.save(i);
}

TEST(consensus_model, confirms_an_inherited_proposal_under_the_new_term) {
    for (bool const confirms : {false, true}) {
        model m(3, 3, 1);
        m.run_for(5s);
        m.run_for(200ms, false);
        auto const a = m.decider(), b = (a + 1) % 3, c = (a + 2) % 3;
        m.connect(0);
        m.decide(a, true);
        elect(m, c, b, confirms);
        m.decide(c, true);
        elect(m, a, b, confirms);
        elect(m, c, b, true);
        m.connect(1U << b | 1U << c);
        m.run_for(1s);
        EXPECT_EQ(m.broken, "") << confirms;
    }
}

TEST(consensus_model, changes_voters_only_with_most_of_the_old_ones) {
    settled_model m(5);
    m.connect(1U << m.d);
    m.at[m.d]->roster.voters = 1;
    auto const before = m.decisions;
    m.run_for(1s);
    EXPECT_EQ(m.decisions, before);
}

TEST(consensus_model, changes_voters_only_with_most_of_the_new_ones) {
    settled_model m(1);
    m.at[m.d]->roster.voters = 5;
    m.decide(m.d, false);
    while (m.deliver()) {}
    m.save(m.d);
    m.connect(1U << m.d);
    auto const before = m.decisions;
    m.run_for(1s);
    ASSERT_EQ(m.at[m.d]->votes->needed().size(), 5U);
    EXPECT_EQ(m.decisions, before);
}

TEST(consensus_model, is_founded_only_by_all_members) {
    model m(5, 3, 1);
    for (std::size_t i = 0; i < 5; ++i) m.at[i]->roster.candidates.clear(); // all recover, but nobody stands
    m.run_for(2s);
    for (std::size_t i = 0; i < 5; ++i) m.learn(i, i);
    m.connect(0b01111);
    m.run_for(10s);
    EXPECT_EQ(m.decisions, 0U);
}

TEST(consensus_model, is_ready_only_when_what_it_has_learned_is_on_its_disk) {
    model m(3, 3, 1);
    m.run_for(5s);
    m.restore(0, {});
    m.step(0);
    while (m.deliver()) {}
    ASSERT_FALSE(m.at[0]->memory.latest.voters.empty());
    EXPECT_FALSE(m.at[0]->is_ready());
    m.save(0);
    EXPECT_TRUE(m.at[0]->is_ready());
}

TEST(consensus_model, ignores_the_answer_of_a_run_that_has_lost_its_disk_since) {
    model m(5, 5, 1);
    m.run_for(10s, false);
    m.run_for(2s);
    auto const d = m.decider();
    ASSERT_EQ(m.at[d]->memory.latest.voters.size(), 5U);
    auto const a = (d + 1) % 5, b = (d + 2) % 5;
    m.run_for(200ms, false);
    auto const old_file = m.at[a]->disk;
    auto const before = m.decisions;
    m.connect(1U << d | 1U << a);
    m.decide(d, true);
    m.save(d);
    while (m.deliver()) {}
    m.restore(a, old_file);
    m.connect(~(1U << d));
    m.run_for(300ms, false);
    ASSERT_TRUE(m.at[a]->is_ready());
    m.connect(1U << d | 1U << b);
    m.at[d]->ask();
    while (m.deliver()) {}
    EXPECT_EQ(m.decisions, before) << "only two of five disks have the proposal";
}

} // namespace
} // namespace consensus_model
