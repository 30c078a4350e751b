// Which holders take the calls and the visits of a shard (shard_keeper.hpp, fitness.hpp).
#include "../../net/explain.hpp"
#include "../call/while_alive.hpp"
#include "shard_keeper.hpp"

namespace dunlin::sharding {

using namespace std::chrono_literals;

// ---- fitness

bool shard_keeper::is_patient() const {
    return now() < std::max(patient_until_, node_.context.started_at + node_.context.sync_deadline());
}

fitness shard_keeper::fitness_of(node_id const& n, shard const& s) const {
    if (n == self()) return own_fitness(s.number);
    auto const peer = peers_.find(n);
    return peer == peers_.end() ? fitness::absent : peer->second->of(s.number);
}

boost::container::small_vector<fitness, 10> shard_keeper::others_of(shard const& s) const {
    boost::container::small_vector<fitness, 10> all;
    for (auto const& n : s.holders)
        if (n != self()) all.push_back(fitness_of(n, s));
    return all;
}

/// A node that has just returned gives the other holders a moment to answer.
fitness shard_keeper::own_fitness(std::uint32_t number) const {
    auto const& s = shards_.at(number);
    if (s.at != stage::whole || node_.readiness() != readiness::ready) return fitness::absent;
    if (!node_.file.can_save() || stands_in_) return fitness::unable;
    auto const is_away = [&](node_id const& n) { return !is_reached(n); };
    if (s.grade == fitness::behind && is_patient() && std::ranges::any_of(s.holders, is_away)) return fitness::absent;
    return is_stopping() ? std::max(s.grade, fitness::alone) : s.grade; // so new calls go to holders that stay
}

shard_keeper::graded_holders shard_keeper::answering(std::uint32_t number) const {
    auto const& s = shards_.at(number);
    graded_holders all;
    auto const add = [&](node_id const& n) {
        auto const is = fitness_of(n, s);
        if (is != fitness::absent) all.insert(std::ranges::upper_bound(all, is, {}, &graded_holder::is), {n, is});
    };
    add(self());
    for (auto const& n : s.holders)
        if (n != self()) add(n);
    return all;
}

std::vector<node_id> shard_keeper::serving(std::uint32_t number) const {
    auto const all = answering(number);
    std::vector<node_id> best;
    for (auto const& one : all)
        if (one.is == all.front().is) best.push_back(one.node);
    return best;
}

std::vector<node_id> shard_keeper::holders(std::uint32_t number) const {
    auto const& s = shards_.at(number);
    auto all = s.holders;
    std::ranges::stable_sort(all, {}, [&](node_id const& n) { return fitness_of(n, s); });
    return all;
}

fitness_report shard_keeper::report() const {
    if (refusal_ || !has_looked_ || node_.readiness() != readiness::ready) return {};
    fitness_report out{node_.file.can_save() && !stands_in_ ? fitness::fit : fitness::unable};
    auto const& listed = records_.of(self()).shards;
    for (auto const& s : shards_) {
        bool const is_claimed = s.at == stage::whole || (s.at == stage::taking && listed.contains(s.number));
        if (auto const is = is_claimed ? own_fitness(s.number) : out.usual; is != out.usual)
            out.exceptions[s.number] = is;
    }
    return out;
}

bool shard_keeper::hear(peer_reports peers) {
    bool const has_others =
        !std::ranges::equal(peers, peers_, {}, &peer_reports::value_type::first, &peer_reports::value_type::first);
    peers_ = std::move(peers);
    return has_others || std::ranges::any_of(shards_, [](shard const& s) {
               return s.at == stage::whole && (s.grade != fitness::fit || !s.visitors.empty()) && !s.comparing;
           });
}

void shard_keeper::doubt_all() {
    patient_until_ = now() + 1s;
    for (auto& s : shards_) {
        s.grade = std::max(s.grade, fitness::behind);
        s.comparing.reset();
    }
}

/// A copy that was just fetched has all that its sources have.
void shard_keeper::begin_grade(shard& s, bool is_new, bool has_founded) {
    auto const others = others_of(s);
    s.comparing.reset();
    s.grade = is_new && has_founded ? fitness::empty : fitness::behind;
    if (is_new && !has_founded)
        s.grade = fitness_view{{others.data(), others.size()}, is_in_minority_, true}.after_comparing(fitness::empty);
}

void shard_keeper::grade_all() {
    auto const answering = std::ranges::count_if(candidates_, [&](candidate const& c) { return is_reached(c.node); });
    auto const is_holder = [&](auto const& one) {
        return !one.second.shards.empty() && facts_.guests.contains(one.first) && !is_reached(one.first);
    };
    // Nodes without a file are candidates only while they answer.
    auto const silent_guests = facts_.members.empty() ? std::ranges::count_if(records_.of_nodes, is_holder) : 0;
    auto const may_run = [&](candidate const& c) { return is_reached(c.node) || !facts_.stopped.contains(c.node); };
    is_in_minority_ = 2 * answering < std::ranges::count_if(candidates_, may_run) + silent_guests;
    bool const can_save = node_.file.can_save();
    for (auto& s : shards_) {
        auto const others = others_of(s);
        fitness_view const view{{others.data(), others.size()}, is_in_minority_, is_patient()};
        s.grade = std::max(s.grade, can_save ? view.limit() : fitness::behind);
        if (auto const better = view.after_comparing(s.grade); s.at == stage::whole && can_save && better < s.grade)
            compare(s, better);
        else
            s.comparing.reset();
    }
}

void shard_keeper::compare(shard& s, fitness result) {
    constexpr auto round_max = 1s; // after a longer round, the sources may be far ahead again
    constexpr int slow_rounds_max = 2;
    constexpr auto ticket_patience = 5s; // a source with a damaged row gives no ticket
    std::set<node_id> sources;
    for (auto const& n : s.holders)
        if (n != self() && fitness_of(n, s) < fitness::unable) sources.insert(n);
    if (!s.comparing || !std::ranges::includes(s.comparing->sources, sources) || s.comparing->result != result)
        s.comparing = {
            {}, result, now(), now() + 500ms, std::make_shared<heads_poll>(node_.context.seams.chance.next())};
    auto& c = *s.comparing;
    c.sources = std::move(sources);
    if (std::exchange(c.is_asking, true)) return;
    bool const repeats = now() >= c.next_repeat;
    if (repeats) c.next_repeat = now() + 500ms;
    auto const take_result =
        while_alive(weak_from_this(), [=, this, &s, poll = c.poll](std::set<node_id> const& level) {
            if (has_ended_ || !s.comparing || s.comparing->poll != poll) return;
            s.comparing->is_asking = false;
            if (!std::ranges::includes(level, s.comparing->sources)) return;
            if (now() - s.comparing->begun < round_max || ++s.slow_rounds > slow_rounds_max) {
                s.grade = result;
                s.slow_rounds = 0;
            }
            s.comparing.reset();
            wake_();
        });
    boost::asio::post(s.body->executor(), [=, body = s.body, poll = c.poll, waives = now() >= c.begun + ticket_patience,
                                           to = node_.context.executor] {
        if (waives) poll->waive_tickets();
        boost::asio::post(
            to, [answer = take_result, level = poll->look(*body, repeats).level]() mutable { answer(level); });
    });
}

// ---- calls and visits

/// A node without links holds all shards, and opens each when it is first used. But if its file is from a cluster, the
/// shards that it lacks are elsewhere.
std::optional<space> shard_keeper::begin_call(std::uint32_t number, std::optional<fitness> accepted) {
    if (refusal_ || !has_looked_ || number >= shards_.size()) return std::nullopt;
    auto& s = shards_[number];
    if (s.body) s.body->prefetch();
    if (!node_.members.links() && s.at == stage::absent && (!is_founded(s) || node_.spaces.holds(s.space))) {
        take(s);
        if (s.body) s.at = stage::whole;
    }
    auto const own = own_fitness(number);
    if (own == fitness::absent) return std::nullopt;
    if (own != fitness::fit && own > (accepted ? *accepted : answering(number).front().is)) return std::nullopt;
    ++s.calls;
    return space(s.body, node_.context.body);
}

void shard_keeper::end_call(std::uint32_t number) {
    auto& s = shards_.at(number);
    if (--s.calls == 0 && s.at == stage::leaving && !refusal_) wake_();
}

void shard_keeper::visit(std::uint32_t number, std::function<void(error_code, space)> done) {
    constexpr std::size_t visitors_max = 100'000;
    constexpr auto patience = 1min;
    if (refusal_) return done(refusal_, {});
    if (node_.context.state.is(node_health::removed)) return done(node_errc::removed, {});
    auto& s = shards_.at(number);
    if (s.visitors.size() >= visitors_max) return done(node_errc::no_holder, {});
    s.visitors.push_back({now() + patience, std::move(done)});
    answer_visitors(s);
    if (!s.visitors.empty()) wake_();
}

shard_keeper::error_code shard_keeper::why_no_holder() const {
    if (node_.members.is_founded()) return node_errc::no_holder;
    return reworded(node_errc::no_holder, node_.members.links()->roster.founding().obstacle());
}

/// A visit cannot go elsewhere. So it waits while the copy catches up, but not for a full disk or a stop.
void shard_keeper::answer_visitors(shard& s) {
    if (s.visitors.empty()) return;
    auto const is_visit = [&](shard const& other) {
        return other.at != stage::absent && !is_wanted(other) && now() < other.visited_until;
    };
    auto failed = refusal_;
    if (!failed && is_draining())
        failed = reworded(node_errc::no_holder,
                          "this node is being drained, so it opens no objects of shards; call a function");
    if (!failed && !s.wanted.empty() && !is_wanted(s) && !is_visit(s) && !(facts_.is_ending && s.at == stage::whole) &&
        std::ranges::count_if(shards_, is_visit) >= options_.visits())
        failed = reworded(node_errc::no_holder, "this node has fetched too many shards of other nodes; call a function "
                                                "instead of open(), or raise shard_options::visits");
    if (!failed && has_looked_) s.visited_until = now() + visit_time;
    std::optional<fitness> accepted;
    if (is_stopping() && s.grade == fitness::fit) accepted = fitness::alone;
    if (!node_.file.can_save()) accepted = fitness::unable;
    auto const here = failed ? std::nullopt : begin_call(s.number, accepted);
    if (here) end_call(s.number);
    for (auto& v : std::exchange(s.visitors, {})) {
        if (here || failed || now() >= v.deadline)
            v.done(here || failed ? failed.code() : why_no_holder(), here.value_or(space()));
        else
            s.visitors.push_back(std::move(v));
    }
}

} // namespace dunlin::sharding
