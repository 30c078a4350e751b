#include "shard_keeper.hpp"
#include "../../net/explain.hpp"
#include "../call/while_alive.hpp"
#include "../space/core/schema/schema.hpp"

namespace dunlin::sharding {

namespace {
constexpr std::chrono::milliseconds probe_pause{50};
constexpr std::chrono::seconds drop_patience{5};

bool has_node(std::vector<node_id> const& all, node_id const& n) { return std::ranges::count(all, n) > 0; }

/// `lines` has what only the programs of other nodes declare.
void learn_from_peers(type_registry& known, std::vector<std::string> const& lines) {
    type_registry::names transactional;
    for (auto const& text : lines) {
        schema_line l;
        if (!read_line(text, l)) continue;
        if (l.name == transactional_line)
            transactional.emplace(l.type);
        else if (!known.kinds().names(l.type, l.name))
            known.add_line(text);
    }
    known.set_transactional_at_peers(std::move(transactional));
}
} // namespace

/// A node that names the space long after its start is in service already, and stays there.
shard_keeper::shard_keeper(node_parts node, std::string name, shard_options o, std::function<void()> wake,
                           bool stands_in)
    : node_(node), name_(std::move(name)), options_(std::move(o)), stands_in_(stands_in), wake_(std::move(wake)),
      shards_(options_.shards()), awaits_share_(!node.context.state.has_started() || is_patient()) {
    has_had_share_ = !awaits_share_;
    for (std::uint32_t k = 0; k < shards_.size(); ++k) {
        shards_[k].number = k;
        shards_[k].space = space_of_shard(name_, k);
    }
}

void shard_keeper::name_by_program(shard_options const& o) {
    options_ = o;
    stands_in_ = false;
    wake_();
}

bool shard_keeper::is_idle() const { return std::ranges::none_of(shards_, &shard::calls); }

shard_keeper::instant shard_keeper::now() const { return node_.context.now(); }

any_io_executor shard_keeper::executor_of(std::uint32_t number) const {
    auto const& all = options_.executors();
    return all.empty() ? node_.context.executor : all[number % all.size()];
}

void shard_keeper::end(error_code why) {
    refusal_ = why;
    has_ended_ = true;
    for (auto& s : shards_) {
        answer_visitors(s);
        if (why == node_errc::stopped) {
            s.body = nullptr; // its executor may have ended, and the space set still has it
            continue;
        }
        s.holders.clear();
        s.waits_for.clear();
        release(s);
    }
}

// ---- who should hold what

/// Only the larger side of a partition replaces members, so the time counts only there.
void shard_keeper::note_absent_members() {
    auto const works = [&](node_id const& n) { return is_reached(n) && !facts_.unable.contains(n); };
    std::erase_if(absent_since_,
                  [&](auto const& one) { return works(one.first) || !facts_.members.contains(one.first); });
    for (auto const& n : facts_.members)
        if (!works(n)) absent_since_.try_emplace(n, now());
}

/// Nodes without a file hold shards only in a cluster in which no member does.
std::vector<candidate> shard_keeper::candidates(bool with_self) const {
    constexpr std::chrono::minutes silence{10};
    auto const is_silent = [&](node_id const& n) {
        if (facts_.replaced.contains(n)) return true;
        auto const since = absent_since_.find(n);
        return since != absent_since_.end() && now() - since->second >= silence && facts_.reaches_most_members;
    };
    shard_record const own{.count = options_.shards(),
                           .zone = node_.context.settings.zone(),
                           .is_draining = !with_self,
                           .stands_in = stands_in_};
    std::map<node_id, shard_record const*> all{{self(), &own}};
    for (auto const& [n, r] : records_.of_nodes)
        if (r.count == options_.shards()) all.emplace(n, &r);
    bool const has_files =
        std::ranges::any_of(all, [&](auto const& one) { return facts_.members.contains(one.first); });
    std::vector<candidate> found;
    for (auto const& [n, r] : all) {
        bool const can = has_files ? facts_.members.contains(n) && !is_silent(n) : is_reached(n);
        if (can && !r->is_draining)
            found.push_back({n, r->zone, facts_.disks.contains(n) ? facts_.disks.at(n) : "", r->stands_in});
    }
    return found;
}

void shard_keeper::place() {
    if (auto all = candidates(!gives_away()); all != candidates_) {
        candidates_ = std::move(all);
        for (auto& s : shards_) s.wanted = wanted_holders(candidates_, s.space, copies_);
    }
    auto staying = candidates_;
    std::erase_if(staying, [&](candidate const& c) { return !stays(c.node); });
    if (staying != staying_) {
        staying_ = std::move(staying);
        bool const all_stay = staying_ == candidates_;
        for (auto& s : shards_) s.wanted_now = all_stay ? s.wanted : wanted_holders(staying_, s.space, copies_);
    }
    for (auto& s : shards_) s.holders.assign(s.at == stage::whole ? 1 : 0, self());
    for (auto const& [n, r] : records_.of_nodes) {
        if (n == node_.file.id() || r.count != options_.shards() ||
            !(facts_.members.contains(n) || facts_.guests.contains(n)))
            continue;
        for (auto const k : r.shards)
            if (k < shards_.size()) shards_[k].holders.push_back(n);
    }
    for (auto& s : shards_)
        std::ranges::sort(s.holders, {}, [&](node_id const& n) {
            return std::pair(std::ranges::find(s.wanted, n) - s.wanted.begin(), n);
        });
}

bool shard_keeper::has_source(shard const& s) const {
    return std::ranges::any_of(s.holders, [&](node_id const& n) { return is_reached(n); });
}

bool shard_keeper::is_wanted(shard const& s) const { return has_node(s.wanted, node_.file.id()); }

/// A shard that a member on probation has founded may have no proven holder.
bool shard_keeper::guards(shard const& s) const {
    if (!facts_.proven.contains(self()) ||
        !node_.members.links()->lines.directory().is_young(s.space, node_.members.view()))
        return false;
    auto proven = staying_;
    std::erase_if(proven, [&](candidate const& c) { return !facts_.proven.contains(c.node); });
    return has_node(wanted_holders(proven, s.space, copies_), self());
}

/// Null if there is none.
node_id const* shard_keeper::wanted_on_probation(shard const& s) const {
    for (auto const* const list : {&s.wanted, &s.wanted_now})
        for (auto const& n : *list)
            if (n != self() && facts_.on_probation.contains(n)) return &n;
    return nullptr;
}

/// After a start, the links take a moment.
bool shard_keeper::is_gone(node_id const& n) const {
    auto const since = absent_since_.find(n);
    return facts_.stopped.contains(n) ||
           (since != absent_since_.end() && now() >= since->second + std::chrono::seconds(2));
}

std::size_t shard_keeper::staying_copies(shard const& s) const {
    return std::size_t(std::ranges::count_if(
        s.holders, [&](auto const& n) { return std::ranges::binary_search(staying_, n, {}, &candidate::node); }));
}

/// True if this is a new machine, and a member that does not stay has left the shard with too few copies.
bool shard_keeper::is_left_short(shard const& s) const {
    if (has_had_share_ || !node_.file.began_empty() || !facts_.members.contains(self()) || is_draining()) return false;
    auto const is_missed = [&](node_id const& n) { return facts_.members.contains(n) && !stays(n); };
    auto const is_here = [&](node_id const& n) {
        return facts_.disks.contains(n) && facts_.disks.at(n) == node_.context.settings.disk();
    };
    return staying_copies(s) < copies_ && std::ranges::any_of(s.holders, is_missed) &&
           std::ranges::none_of(s.holders, is_here);
}

/// True if only stand-ins run the shard, so that no call is served until this node has it.
bool shard_keeper::relieves_stand_ins(shard const& s) const {
    auto const stands_in = [&](node_id const& n) { return records_.of(n).stands_in; };
    auto const serves = [&](node_id const& n) { return stays(n) && !stands_in(n); };
    return !stands_in_ && std::ranges::any_of(s.holders, stands_in) && std::ranges::none_of(s.holders, serves) &&
           has_node(s.wanted_now, self());
}

bool shard_keeper::fills_in(shard const& s) const {
    if (!has_source(s)) return false;
    if (relieves_stand_ins(s)) return true;
    auto const is_clear = [&](node_id const& n) { return stays(n) || is_gone(n) || !facts_.members.contains(n); };
    if (is_left_short(s) && std::ranges::all_of(s.holders, is_clear)) return true;
    auto const hands_over = [&](node_id const& n) {
        return is_reached(n) && (records_.of(n).is_draining || (facts_.stopped.contains(n) && !staying_copies(s)));
    };
    return has_node(s.wanted_now, self()) && std::ranges::any_of(s.holders, hands_over);
}

/// If two nodes found a shard, their changes are merged.
bool shard_keeper::founds(shard const& s) const {
    auto const first = std::ranges::find_if(s.wanted, [&](node_id const& n) { return is_reached(n); });
    return !is_founded(s) && s.holders.empty() && first != s.wanted.end() && *first == node_.file.id();
}

// ---- steps

bool shard_keeper::look(cluster_facts facts) {
    if (has_ended_) return false;
    facts_ = std::move(facts);
    if (!agrees()) return !refusal_;
    has_looked_ = true;
    follow_records();
    if (!node_.members.links()) {
        awaits_share_ = false;
        publish_definition();
        for (auto& s : shards_) answer_visitors(s);
        return false;
    }
    note_absent_members();
    place();
    for (auto& s : shards_) {
        s.waits_for.clear();
        if (s.at == stage::absent && node_.spaces.holds(s.space)) take(s);
    }
    grade_all();
    take_some();
    for (auto& s : shards_) {
        if (s.at != stage::absent) step(s);
        answer_visitors(s);
    }
    publish();
    publish_definition();
    note_share();
    note_lost();
    auto const is_busy = [&](shard const& s) {
        bool const awaits_member = s.at == stage::whole && !s.comparing && !is_draining() &&
                                   (s.wanted != s.wanted_now || wanted_on_probation(s) || facts_.is_ending);
        return !s.waits_for.empty() && !awaits_member;
    };
    return awaits_share_ || std::ranges::any_of(shards_, is_busy);
}

void shard_keeper::serve_own_copies() {
    if (refusal_ || node_.members.catalog().count_of(name_) != options_.shards()) {
        for (auto& s : shards_) answer_visitors(s); // their deadlines pass
        return;
    }
    has_looked_ = true;
    for (auto& s : shards_) {
        s.waits_for = "a link to another member";
        if (s.at == stage::absent && node_.spaces.holds(s.space)) take(s);
        if (s.at == stage::taking && !s.was_probed) probe(s);
        s.holders.assign(s.at == stage::whole ? 1 : 0, self());
        for (auto const& [n, r] : node_.members.catalog().of(name_).of_nodes)
            if (n != self() && r.count == options_.shards() && r.shards.contains(s.number)) s.holders.push_back(n);
        answer_visitors(s);
    }
}

/// The next node of a rolling restart stops when this one is ready. If this one has lost its copies, the others must
/// have made up for them by then.
void shard_keeper::note_share() {
    constexpr std::chrono::minutes comparing_max{1}; // meanwhile fitter holders take the calls anyway
    if (has_had_share_) return;
    bool const restores_copies = std::ranges::count(candidates_, self(), &candidate::node) &&
                                 (!node_.context.has_file() || (node_.file.began_empty() && !facts_.replaced.empty()));
    bool const is_early = now() < node_.context.started_at + comparing_max;
    auto const is_awaited = [&](shard const& s) {
        if (s.comparing && is_early) return true;
        if (!has_source(s)) return is_wanted(s) && is_patient() && !is_lost(s);
        if ((is_wanted(s) || is_left_short(s) || relieves_stand_ins(s)) && s.at < stage::whole) return true;
        return restores_copies && is_early &&
               !std::ranges::all_of(s.wanted, [&](auto const& n) { return has_node(s.holders, n) || is_gone(n); });
    };
    awaits_share_ = std::ranges::any_of(shards_, is_awaited);
    // A node without `join` may still be found by its cluster.
    has_had_share_ = !awaits_share_ && (!peers_.empty() || !is_patient());
}

/// Shards without data simply begin again.
void shard_keeper::note_lost() {
    constexpr std::chrono::seconds patience{10}; // the record of a holder may be on its way
    auto const lost = std::ranges::count_if(shards_, [&](shard const& s) { return is_lost(s); });
    if (!lost) return lost_since_.reset();
    if (!definition_.is_written) return void(refound());
    if (!lost_since_) lost_since_ = now();
    if (lost_since_ == instant::max() || now() < *lost_since_ + patience) return;
    lost_since_ = instant::max();
    node_.context.alarm({alarm_kind::membership,
                         "no member has " + std::to_string(lost) + " shards of '" + printable(name_) +
                             "'; if their holders are gone for good, see `dunlin shards restore --help`",
                         severity::error});
}

/// Only a few large shards at a time, to leave room for the work. Small ones cost mostly round trips.
std::ptrdiff_t shard_keeper::transfers_max() const {
    // Each round makes all nodes look at all shards, so a large share must not need more rounds.
    constexpr std::ptrdiff_t least = 4, most = 256, rounds_max = 64;
    constexpr std::uint64_t bytes_max = 4 << 20; // a link queues no more
    auto const share = std::ranges::count_if(shards_, [&](shard const& s) { return is_wanted(s); });
    auto const fitting = std::ptrdiff_t(bytes_max / (shard_bytes_ + 1));
    return std::max(std::clamp(fitting, least, most), share / rounds_max);
}

/// Those with the fewest copies come first.
void shard_keeper::take_some() {
    auto room = transfers_max() -
                std::ranges::count_if(shards_, [&](shard const& s) { return s.at == stage::taking && has_source(s); });
    std::vector<shard*> missing;
    for (auto& s : shards_)
        if (s.at == stage::absent &&
            (!s.visitors.empty() || (!is_stopping() && (is_wanted(s) || fills_in(s) || guards(s)))))
            missing.push_back(&s);
    std::ranges::stable_sort(missing, {},
                             [this](shard const* s) { return std::pair(s->visitors.empty(), staying_copies(*s)); });
    for (auto* const s : missing) {
        if (founds(*s) || (has_source(*s) && (room-- > 0 || !s->visitors.empty())))
            take(*s);
        else
            s->waits_for = has_source(*s)   ? "other transfers to this node"
                           : is_founded(*s) ? "a holder that answers"
                                            : "the creation of the shard";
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

void shard_keeper::prepare(shard& s) {
    std::shared_ptr<first_write> watch;
    if (!definition_.is_written && !s.write_watch) {
        std::function<void()> const note = while_alive(weak_from_this(), [this] {
            if (!has_ended_ && !std::exchange(definition_.is_written, true)) wake_();
        });
        watch = s.write_watch =
            std::make_shared<first_write>([note, to = node_.context.executor] { boost::asio::post(to, note); });
    }
    auto const has_key = [number = s.number, count = options().shards()](std::string_view key) {
        return shard_of_key(key, count) == number;
    };
    boost::asio::post(s.body->executor(),
                      [body = s.body, types = types_, lines = other_fields_, copies = copies_, watch, has_key] {
                          body->context().setup.is_shard = true;
                          body->context().setup.has_key = has_key;
                          body->context().setup.copies_max = copies;
                          if (body->stopped()) return;
                          if (watch) watch->watch(*body);
                          for (auto const* const type : types) try {
                                  body->type_of(*type);
                              } catch (boost::system::system_error const& e) {
                                  body->context().setup.alarm({alarm_kind::setting, e.what()});
                              }
                          learn_from_peers(body->types().registry, lines);
                      });
}

void shard_keeper::release(shard& s) {
    s.at = stage::absent;
    s.comparing.reset();
    s.write_watch = nullptr;
    if (!s.body) return;
    auto const executor = s.body->executor();
    boost::asio::post(executor, [last = std::move(s.body)] {}); // a space must be destroyed on its own executor
}

void shard_keeper::step(shard& s) {
    bool const is_kept =
        is_wanted(s) || guards(s) || (!is_draining() && (now() < s.visited_until || !s.visitors.empty()));
    auto const obstacle = is_kept ? "" : obstacle_to_leaving(s);
    if (s.at == stage::dropping) {
        s.waits_for = "the other holders to confirm their copies";
    } else if (is_kept || !obstacle.empty()) {
        if (s.at == stage::leaving) s.at = stage::taking;
        s.waits_for = s.at == stage::taking ? "the data of a holder"
                      : s.comparing         ? "the changes of the other holders"
                                            : obstacle;
        if (s.at == stage::taking || s.marked_stay != own_stay(s)) probe(s);
    } else if (s.at == stage::leaving) {
        s.waits_for = "running calls";
        if (!s.calls) drop(s, copies_to_leave(s));
    } else {
        s.waits_for = "the next attempt to hand it over";
        probe(s);
    }
}

std::size_t shard_keeper::copies_to_leave(shard const& s) const {
    return is_leaving_ ? std::max<std::size_t>(s.wanted_now.size(), 1) : copies_;
}

std::string shard_keeper::obstacle_to_leaving(shard const& s) const {
    if (is_stopping() && !is_leaving_)
        return facts_.is_ending ? "the stop of this node" : "the next start of this node";
    if (auto const* const n = is_draining() ? nullptr : wanted_on_probation(s))
        return "node " + hex_of(*n).substr(0, 8) + " to end its probation";
    bool const has_enough = s.wanted_now.size() >= copies_to_leave(s) && !has_node(s.wanted_now, self());
    for (auto const& n : s.wanted)
        if (!stays(n) && !(has_enough && is_gone(n))) return "node " + hex_of(n).substr(0, 8) + " to answer";
    if (!has_enough) return "more nodes";
    for (auto const& n : s.wanted_now)
        if (!has_node(s.holders, n)) return "node " + hex_of(n).substr(0, 8) + " to take it";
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
    bool const is_founder = founds(s);
    auto const take_result = while_alive(weak_from_this(), [this, &s, stay, is_founder](probe_result const& found) {
        if (has_ended_) return;
        if (found.is_whole) s.marked_stay = stay;
        if (!found.is_whole || s.at != stage::taking) return probed(s, found, is_founder);
        // Otherwise a crash could leave a shard that was founded, but of which nobody has a whole copy.
        node_.file.when_written(while_alive(weak_from_this(), [this, &s, found, is_founder](error_code failed) {
            if (!has_ended_) probed(s, failed ? probe_result() : found, is_founder);
        }));
    });
    auto const done = [take_result, to = node_.context.executor](probe_result const& found) {
        boost::asio::post(to, [answer = take_result, found]() mutable { answer(found); });
    };
    boost::asio::post(s.body->executor(),
                      [body = s.body, stay, is_founder, done] { probe_shard(body, stay, is_founder, done); });
}

void shard_keeper::probed(shard& s, probe_result const& found, bool has_founded) {
    auto const before = s.at;
    s.is_probing = false;
    s.was_probed = true;
    s.next_step = now() + probe_pause;
    // Such a copy comes from a backup. It stays only while it is all that is left of the shard.
    if (s.at == stage::taking && found.is_refused && !is_lost(s)) return drop(s, 0);
    if (s.at == stage::taking && found.is_whole) {
        s.at = stage::whole;
        begin_grade(s, found.is_new, has_founded);
        if (found.is_new && !has_founded) shard_bytes_ = std::max(found.pulled_bytes, shard_bytes_ / 2);
        boost::asio::post(s.body->executor(), [body = s.body] {
            if (!body->stopped()) body->gossip().run([](auto& m, auto& out) { m.become_whole(out); });
        });
    }
    // The refs of a function end with its call.
    if (!is_wanted(s) && found.has_refs && s.visited_until != instant()) s.visited_until = now() + visit_time;
    bool const is_visited = !is_draining() && (now() < s.visited_until || !s.visitors.empty());
    if (s.at < stage::leaving && !is_wanted(s) && !guards(s) && !is_visited && obstacle_to_leaving(s).empty())
        s.at = stage::leaving;
    if (s.at != before) wake_();
}

void shard_keeper::drop(shard& s, std::size_t copies_left) {
    s.at = stage::dropping;
    auto const ended = while_alive(weak_from_this(), [this, &s](error_code failed) {
        if (has_ended_) return;
        release(s); // if the node still holds it, the next look takes it up again
        s.visited_until = {};
        s.next_step = failed ? now() + std::chrono::seconds(1) : instant();
        wake_();
    });
    node_.spaces.end(s.body, drop_options().copies_left(copies_left).deadline(drop_patience), ended);
}

// ---- for the operator

shard_keeper::error_code shard_keeper::drain(bool drains) {
    if (refusal_) return refusal_;
    auto const serves = [&](candidate const& c) { return is_reached(c.node) && !facts_.unable.contains(c.node); };
    auto const left = has_looked_ ? std::size_t(std::ranges::count_if(candidates(false), serves)) : 0;
    if (drains && left < copies_)
        return reworded(node_errc::last_copy, "the sharded space '" + printable(name_) +
                                                  "' has too few nodes: it needs " + std::to_string(copies_) +
                                                  ", and " + std::to_string(left) +
                                                  " would remain; add or start a node first");
    drains_ = drains;
    wake_();
    return {};
}

void shard_keeper::leave(bool leaves) {
    if (std::exchange(is_leaving_, leaves) != leaves) wake_();
}

bool shard_keeper::is_needed() const {
    auto const is_awaited = [&](shard const& s) {
        if (s.at != stage::whole || s.wanted.empty() || facts_.members.contains(s.wanted.front())) return false;
        return is_wanted(s) || !obstacle_to_leaving(s).empty();
    };
    return !has_ended_ && !peers_.empty() && std::ranges::any_of(shards_, is_awaited);
}

std::size_t shard_keeper::refound() {
    std::vector<std::uint32_t> lost;
    for (auto const& s : shards_)
        if (!refusal_ && node_.members.links() && is_lost(s)) lost.push_back(s.number);
    if (!lost.empty())
        node_.members.catalog().change(name_, {}, [lost, has_data = definition_.is_written](shards_entry& e) {
            for (auto const k : lost) e.shards.erase(k);
            if (!has_data) return;
            if (e.restored.value()) e.emptied.clear();
            e.restored = false;
            for (auto const k : lost) e.emptied.insert(k);
        });
    return lost.size();
}

sharded_stats shard_keeper::stats() const {
    sharded_stats out{name_, copies_, is_draining(), {}};
    if (refusal_ && refusal_ != node_errc::stopped) out.problem = refusal_.message();
    out.stands_in = stands_in_;
    for (auto const& s : shards_) {
        auto& one = out.shards.emplace_back(
            shard_stats{holders(s.number), 0, s.at != stage::absent || (!refusal_ && node_.spaces.holds(s.space)),
                        s.waits_for, serving(s.number)});
        if (one.is_here && one.waits_for.empty() && !is_wanted(s) && !guards(s))
            one.waits_for = "ten minutes without an open object";
        if (!node_.members.links() && !refusal_ && (!is_founded(s) || node_.spaces.holds(s.space)))
            one = {{self()}, 1, true, {}, {self()}};
        auto const stands_by = [&](node_id const& n) {
            return records_.of(n).stands_in && stays(n) && !has_node(one.serving, n);
        };
        one.answering = one.serving.size() + std::size_t(std::ranges::count_if(s.holders, stands_by));
    }
    return out;
}

} // namespace dunlin::sharding
