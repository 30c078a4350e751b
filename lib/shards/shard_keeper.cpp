#include "shard_keeper.hpp"
#include "../../net/explain.hpp"
#include "../call/while_alive.hpp"

namespace dunlin::sharding {

namespace {
constexpr std::chrono::minutes visit_time{10}, visitor_patience{1};
constexpr std::chrono::milliseconds probe_pause{50};
constexpr std::chrono::seconds drop_patience{5};

bool has_node(std::vector<node_id> const& all, node_id const& n) { return std::ranges::count(all, n) > 0; }
} // namespace

shard_keeper::shard_keeper(node_parts node, std::string name, shard_options o, host h)
    : node_(node), name_(std::move(name)), options_(std::move(o)), host_(std::move(h)), shards_(options_.shards()) {
    for (std::uint32_t k = 0; k < shards_.size(); ++k) {
        shards_[k].number = k;
        shards_[k].space = space_of_shard(name_, k);
    }
}

shard_keeper::instant shard_keeper::now() const { return node_.context.now(); }

any_io_executor shard_keeper::executor_of(std::uint32_t number) const {
    auto const& all = options_.executors();
    return all.empty() ? node_.context.executor : all[number % all.size()];
}

void shard_keeper::stop() {
    refusal_ = node_errc::stopped;
    for (auto& s : shards_) {
        answer_visitors(s);
        s.body = nullptr;
    }
}

// ---- who should hold what

/// Nodes without a file hold shards only in a cluster in which no member does.
std::vector<candidate> shard_keeper::candidates(bool with_self) const {
    auto all = records_.of_nodes;
    all[node_.file.id()] = {options_.shards(), node_.context.settings.zone(), !with_self};
    std::erase_if(all, [&](auto const& one) { return one.second.count != options_.shards(); });
    bool const has_files =
        std::ranges::any_of(all, [&](auto const& one) { return facts_.members.contains(one.first); });
    std::vector<candidate> found;
    for (auto const& [n, r] : all) {
        bool const can =
            has_files ? facts_.members.contains(n) && !facts_.silent.contains(n) : facts_.reached.contains(n);
        if (can && !r.is_draining) found.push_back({n, r.zone});
    }
    return found;
}

void shard_keeper::place() {
    if (auto all = candidates(!is_draining()); all != candidates_) {
        candidates_ = std::move(all);
        for (auto& s : shards_) s.wanted = wanted_holders(candidates_, s.space, options_.copies());
    }
    for (auto& s : shards_) s.holders.assign(s.at == stage::whole ? 1 : 0, node_.file.id());
    for (auto const& [n, r] : records_.of_nodes) {
        if (n == node_.file.id() || r.count != options_.shards() ||
            !(facts_.members.contains(n) || facts_.guests.contains(n)))
            continue;
        for (auto const k : r.shards)
            if (k < shards_.size()) shards_[k].holders.push_back(n);
    }
    for (auto& s : shards_)
        std::ranges::sort(s.holders, {}, [&](node_id const& n) {
            return std::tuple(facts_.unable.contains(n), std::ranges::find(s.wanted, n) - s.wanted.begin(), n);
        });
}

bool shard_keeper::is_wanted(shard const& s) const { return has_node(s.wanted, node_.file.id()); }

/// If two nodes found a shard, their changes are merged.
bool shard_keeper::founds(shard const& s) const {
    auto const first = std::ranges::find_if(s.wanted, [&](node_id const& n) { return facts_.reached.contains(n); });
    return !is_founded(s) && s.holders.empty() && first != s.wanted.end() && *first == node_.file.id();
}

/// With another count, keys would be looked for in other shards.
bool shard_keeper::check_count() {
    auto const count = records_.common.count;
    if (!count)
        host_.write("/" + name_,
                    [own = options_.shards()](shards_entry& e) { e.count.value() ? void() : void(e.count = own); });
    if (!count || count == options_.shards()) return true;
    refusal_ =
        reworded(node_errc::bad_option, "the sharded space '" + printable(name_) + "' has " + std::to_string(count) +
                                            " shards, and that cannot change; give every node this number");
    node_.context.alarm({alarm_kind::setting, refusal_.message(), severity::error});
    for (auto& s : shards_) answer_visitors(s);
    return false;
}

// ---- steps

bool shard_keeper::look(cluster_facts facts, shard_records records) {
    if (refusal_) return false;
    facts_ = std::move(facts);
    records_ = std::move(records);
    has_looked_ = true;
    if (!check_count()) return false;
    if (!node_.members.links()) {
        for (auto& s : shards_) answer_visitors(s);
        return false;
    }
    if (auto const& own = records_.of_nodes[node_.file.id()]; !drains_) drains_ = own.is_draining && !own.is_leaving;
    place();
    for (auto& s : shards_) {
        s.waits_for.clear();
        if (s.at == stage::absent && node_.spaces.holds(s.space)) take(s);
    }
    take_some();
    for (auto& s : shards_) {
        if (s.at != stage::absent) step(s);
        answer_visitors(s);
    }
    publish();
    return std::ranges::any_of(shards_, [](shard const& s) { return !s.waits_for.empty(); });
}

void shard_keeper::serve_own_copies(shard_record const& common) {
    if (refusal_ || common.count != options_.shards()) {
        for (auto& s : shards_) answer_visitors(s); // their deadlines pass
        return;
    }
    has_looked_ = true;
    facts_.reached = {node_.file.id()};
    for (auto& s : shards_) {
        s.waits_for = "a link to another member";
        if (s.at == stage::absent && node_.spaces.holds(s.space)) take(s);
        if (s.at == stage::taking && !s.was_probed) probe(s);
        s.holders.assign(s.at == stage::whole ? 1 : 0, node_.file.id());
        answer_visitors(s);
    }
}

/// Only a few at a time, so that the transfers leave room for the work. Those with the fewest copies come first.
void shard_keeper::take_some() {
    // Each round makes all nodes look at all shards, so a large share must not need more rounds.
    constexpr std::ptrdiff_t transfers_least = 4, rounds_max = 64;
    auto const share = std::ranges::count_if(shards_, [&](shard const& s) { return is_wanted(s); });
    auto const transfers_max = std::max(transfers_least, share / rounds_max);
    auto const has_source = [&](shard const& s) {
        return std::ranges::any_of(s.holders, [&](node_id const& n) { return facts_.reached.contains(n); });
    };
    auto room = transfers_max -
                std::ranges::count_if(shards_, [&](shard const& s) { return s.at == stage::taking && has_source(s); });
    std::vector<shard*> missing;
    for (auto& s : shards_)
        if (s.at == stage::absent && (is_wanted(s) || !s.visitors.empty())) missing.push_back(&s);
    std::ranges::stable_sort(missing, {},
                             [](shard const* s) { return std::pair(s->visitors.empty(), s->holders.size()); });
    for (auto* const s : missing) {
        if (founds(*s) || (has_source(*s) && (room-- > 0 || !s->visitors.empty())))
            take(*s);
        else
            s->waits_for = has_source(*s)   ? "other transfers to this node"
                           : is_founded(*s) ? "a holder that answers"
                                            : "its founding";
    }
}

void shard_keeper::take(shard& s) {
    try {
        auto const open = node_.spaces.all().find(s.space);
        s.body =
            open != node_.spaces.all().end() ? open->second : node_.spaces.named(s.space, executor_of(s.number)).body();
        s.at = stage::taking;
        s.was_probed = false;
        prepare(s);
    } catch (boost::system::system_error const& e) { s.waits_for = e.code().message(); }
}

void shard_keeper::prepare(shard const& s) const {
    boost::asio::post(s.body->executor(), [body = s.body, types = types_] {
        body->context().setup.is_shard = true;
        for (auto const* const type : types) try {
                if (!body->stopped()) body->type_of(*type);
            } catch (boost::system::system_error const& e) {
                body->context().setup.alarm({alarm_kind::setting, e.what()});
            }
    });
}

void shard_keeper::declare(struct_ops const& type) {
    if (std::ranges::count(types_, &type)) return;
    check_type_of_shard(type);
    types_.push_back(&type);
    for (auto const& s : shards_)
        if (s.body) prepare(s);
}

void shard_keeper::step(shard& s) {
    bool const stays = is_wanted(s) || (!is_draining() && (now() < s.visited_until || !s.visitors.empty()));
    auto const obstacle = stays ? "" : obstacle_to_leaving(s);
    if (s.at == stage::dropping) {
        s.waits_for = "the other holders to confirm their copies";
    } else if (stays || !obstacle.empty()) {
        if (s.at == stage::leaving) s.at = stage::taking;
        s.waits_for = s.at == stage::taking ? "the data of a holder" : obstacle;
        if (s.at == stage::taking || s.marked_stay != own_stay(s)) probe(s);
    } else if (s.at == stage::leaving) {
        s.waits_for = "running calls";
        if (!s.calls) drop(s);
    } else {
        s.waits_for = "its next try to leave";
        probe(s);
    }
}

std::size_t shard_keeper::copies_to_leave(shard const& s) const {
    return is_leaving_ ? std::max<std::size_t>(s.wanted.size(), 1) : options_.copies();
}

std::string shard_keeper::obstacle_to_leaving(shard const& s) const {
    if (s.wanted.size() < copies_to_leave(s)) return "more nodes";
    for (auto const& n : s.wanted)
        if (!facts_.reached.contains(n) || !has_node(s.holders, n))
            return "node " + hex_of(n).substr(0, 8) + (facts_.reached.contains(n) ? " to take it" : " to answer");
    return {};
}

/// 0 while the directory does not list it.
std::uint64_t shard_keeper::own_stay(shard const& s) const {
    auto const& directory = node_.members.links()->lines.directory();
    auto const& stays = directory.holders(s.space);
    auto const own = stays.find(node_.file.id());
    return own == stays.end() || directory.is_pending(s.space) ? 0 : own->second;
}

void shard_keeper::probe(shard& s) {
    auto const stay = own_stay(s);
    if (s.is_probing || now() < s.next_step || !stay) return;
    s.is_probing = true;
    auto const take_result = while_alive(weak_from_this(), [this, &s, stay](probe_result const& found) {
        if (refusal_) return;
        if (found.is_whole) s.marked_stay = stay;
        if (!found.is_whole || s.at != stage::taking) return probed(s, found);
        // Otherwise a crash could leave a shard that was founded, but of which nobody has a whole copy.
        node_.file.when_written(while_alive(weak_from_this(), [this, &s, found](error_code failed) {
            if (!refusal_) probed(s, failed ? probe_result() : found);
        }));
    });
    auto const done = [take_result, to = node_.context.executor](probe_result const& found) {
        boost::asio::post(to, [answer = take_result, found]() mutable { answer(found); });
    };
    boost::asio::post(s.body->executor(), [body = s.body, stay, is_founder = founds(s), done] {
        probe_shard(body, stay, is_founder, done);
    });
}

void shard_keeper::probed(shard& s, probe_result const& found) {
    auto const before = s.at;
    s.is_probing = false;
    s.was_probed = true;
    s.next_step = now() + probe_pause;
    if (s.at == stage::taking && found.is_whole) {
        s.at = stage::whole;
        boost::asio::post(s.body->executor(), [body = s.body] {
            if (!body->stopped()) body->gossip().run([](auto& m, auto& out) { m.become_whole(out); });
        });
    }
    // The refs of a function end with its call.
    if (!is_wanted(s) && found.has_refs && s.visited_until != instant()) s.visited_until = now() + visit_time;
    bool const is_visited = !is_draining() && (now() < s.visited_until || !s.visitors.empty());
    if (s.at < stage::leaving && !is_wanted(s) && !is_visited && obstacle_to_leaving(s).empty()) s.at = stage::leaving;
    if (s.at != before) host_.wake();
}

void shard_keeper::drop(shard& s) {
    s.at = stage::dropping;
    auto const ended = while_alive(weak_from_this(), [this, &s](error_code failed) {
        if (refusal_) return;
        s.at = stage::absent; // if the node still holds it, the next look takes it up again
        auto const executor = s.body->executor();
        boost::asio::post(executor, [last = std::move(s.body)] {}); // a space must be destroyed on its own executor
        s.visited_until = {};
        s.next_step = failed ? now() + std::chrono::seconds(1) : instant();
        host_.wake();
    });
    node_.spaces.end(s.body, drop_options().copies_left(copies_to_leave(s)).deadline(drop_patience), ended);
}

/// Writes what differs from the records. After a start, a shard keeps its line until it was probed.
void shard_keeper::publish() {
    auto const& before = records_.of_nodes[node_.file.id()];
    shard_record own{options_.shards(), node_.context.settings.zone(), is_draining()};
    own.is_leaving = is_leaving_ && !*drains_;
    std::vector<std::uint32_t> founded;
    for (auto const& s : shards_) {
        if (s.at == stage::whole || (s.at == stage::taking && !s.was_probed && before.shards.contains(s.number)))
            own.shards.insert(s.number);
        if (s.at == stage::whole && !is_founded(s)) founded.push_back(s.number);
    }
    if (own != before)
        host_.write(hex_of(node_.file.id()) + "/" + name_, [own](shards_entry& e) {
            if (e.count.value() != own.count) e.count = own.count;
            if (e.zone.value() != own.zone) e.zone = own.zone;
            if (e.draining.value() != own.is_draining) e.draining = own.is_draining;
            if (e.leaving.value() != own.is_leaving) e.leaving = own.is_leaving;
            for (auto const k : std::vector<std::uint32_t>(e.shards.begin(), e.shards.end()))
                if (!own.shards.contains(k)) e.shards.erase(k);
            for (auto const k : own.shards)
                if (!e.shards.contains(k)) e.shards.insert(k);
        });
    if (!founded.empty())
        host_.write("/" + name_, [founded](shards_entry& e) {
            for (auto const k : founded) e.shards.insert(k);
        });
}

// ---- calls and visits

/// A node without links holds all shards, and opens each when it is first used. But if its file is from a cluster, the
/// shards that it lacks are elsewhere.
std::optional<space> shard_keeper::begin_call(std::uint32_t number) {
    if (refusal_ || !has_looked_ || number >= shards_.size()) return std::nullopt;
    auto& s = shards_[number];
    if (!node_.members.links() && s.at == stage::absent && (!is_founded(s) || node_.spaces.holds(s.space))) {
        take(s);
        if (s.body) s.at = stage::whole;
    }
    if (s.at != stage::whole || node_.readiness() != readiness::ready) return std::nullopt;
    ++s.calls;
    return space(s.body, node_.context.body);
}

void shard_keeper::end_call(std::uint32_t number) {
    auto& s = shards_.at(number);
    if (--s.calls == 0 && s.at == stage::leaving && !refusal_) host_.wake();
}

void shard_keeper::visit(std::uint32_t number, std::function<void(error_code, space)> done) {
    constexpr std::size_t visitors_max = 100'000;
    if (refusal_) return done(refusal_, {});
    if (node_.context.state.is(node_health::removed)) return done(node_errc::removed, {});
    auto& s = shards_.at(number);
    if (s.visitors.size() >= visitors_max) return done(node_errc::no_holder, {});
    s.visitors.push_back({now() + visitor_patience, std::move(done)});
    answer_visitors(s);
    if (!s.visitors.empty()) host_.wake();
}

shard_keeper::error_code shard_keeper::why_no_holder() const {
    if (node_.members.is_founded()) return node_errc::no_holder;
    return reworded(node_errc::no_holder, node_.members.links()->roster.founding().obstacle());
}

void shard_keeper::answer_visitors(shard& s) {
    if (s.visitors.empty()) return;
    auto const is_visit = [&](shard const& other) {
        return other.at != stage::absent && !is_wanted(other) && now() < other.visited_until;
    };
    auto failed = refusal_;
    if (!failed && is_draining())
        failed = reworded(node_errc::no_holder,
                          "this node is being drained, so it opens no objects of shards; call a function");
    if (!failed && !s.wanted.empty() && !is_wanted(s) && !is_visit(s) &&
        std::ranges::count_if(shards_, is_visit) >= options_.visits())
        failed = reworded(node_errc::no_holder, "this node has fetched too many shards of other nodes; call a function "
                                                "instead of open(), or raise shard_options::visits");
    if (!failed && has_looked_) s.visited_until = now() + visit_time;
    auto const here = failed ? std::nullopt : begin_call(s.number);
    if (here) end_call(s.number);
    for (auto& v : std::exchange(s.visitors, {})) {
        if (here || failed || now() >= v.deadline)
            v.done(here || failed ? failed.code() : why_no_holder(), here.value_or(space()));
        else
            s.visitors.push_back(std::move(v));
    }
}

// ---- for the operator

shard_keeper::error_code shard_keeper::drain(bool drains) {
    if (refusal_) return refusal_;
    if (auto const left = has_looked_ ? candidates(false).size() : 0; drains && left < options_.copies())
        return reworded(node_errc::last_copy, "the sharded space '" + printable(name_) +
                                                  "' has too few nodes: it needs " + std::to_string(options_.copies()) +
                                                  ", and " + std::to_string(left) + " would remain; add a node first");
    drains_ = drains;
    host_.wake();
    return {};
}

void shard_keeper::leave(bool leaves) {
    if (std::exchange(is_leaving_, leaves) != leaves) host_.wake();
}

std::size_t shard_keeper::refound() {
    std::vector<std::uint32_t> lost;
    for (auto const& s : shards_)
        if (!refusal_ && node_.members.links() && is_lost(s)) lost.push_back(s.number);
    if (!lost.empty())
        host_.write("/" + name_, [lost](shards_entry& e) {
            for (auto const k : lost) e.shards.erase(k);
        });
    return lost.size();
}

sharded_stats shard_keeper::stats() const {
    sharded_stats out{name_, options_.copies(), is_draining(), {}};
    for (auto const& s : shards_) {
        auto& one = out.shards.emplace_back(shard_stats{s.holders, 0, s.at != stage::absent, s.waits_for});
        one.answering =
            std::size_t(std::ranges::count_if(s.holders, [&](node_id const& n) { return facts_.reached.contains(n); }));
        if (one.is_here && one.waits_for.empty() && !is_wanted(s)) one.waits_for = "ten minutes without a ref";
        if (!node_.members.links() && (!is_founded(s) || node_.spaces.holds(s.space)))
            one = {{node_.file.id()}, 1, true, {}};
    }
    return out;
}

} // namespace dunlin::sharding
