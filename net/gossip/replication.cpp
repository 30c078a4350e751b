#include "replication.hpp"
#include "../../crdt/error.hpp"
#include "../system/prefetch.hpp"
#include "../system/rare_path.hpp"
#include <algorithm>

namespace dunlin {

replication::replication(replica& space, writer_id const& own, replication_bounds bounds)
    : space_(space), own_(own), bounds_(bounds), copies_(space.known(), own, bounds.holders),
      waiting_(bounds.buffer_entries, bounds.buffer_bytes), shown_own_(space.known().of(own).number) {}

/// Prepares a vector for a message: sorts it by writer and cuts it to the maximum length.
void replication::sort(id_vector& v) {
    std::sort(v.begin(), v.end(), [](auto& a, auto& b) { return a.writer < b.writer; });
    if (v.size() > wire_bounds::vector_max) v.resize(wire_bounds::vector_max);
}

replication::peer* replication::find(peer_number n) {
    for (auto& p : peers_)
        if (p.number == n) return &p;
    return nullptr;
}

std::uint64_t replication::shown(std::uint32_t slot) const {
    auto number = space_.known()[slot].number;
    return holding() && slot == own_slot() ? shown_own_ : number;
}

bool replication::lacks(peer const& p) const {
    if (p.apart) return false;
    if (p.unknown_more) return true;
    auto& known = space_.known();
    for (std::uint32_t s = 0; s < p.known.size(); ++s)
        if (p.known[s] > known[s].number && !known.is_closed(s) && !avoided(p, known.table().id(s))) return true;
    return false;
}

bool replication::avoided(peer const& p, writer_id const& w) const {
    return forks_.is_frozen(w) || p.suspects.contains(w) || space_.known().of(w).number >= space_.most_of(w);
}

/// Returns our version vector, to send with a pull. A writer whose entries we do not want from this peer gets
/// dot::number_max, so the peer sends none of them.
id_vector replication::have(peer const& p) const {
    id_vector v;
    auto& known = space_.known();
    for (std::uint32_t s = 0; s < known.size(); ++s) {
        auto& w = known.table().id(s);
        if (auto n = avoided(p, w) ? dot::number_max : known[s].number) v.push_back({w, n});
    }
    for (auto& w : p.suspects)
        if (known.table().find(w) == writers::none || known.table().find(w) >= known.size())
            v.push_back({w, dot::number_max});
    sort(v);
    return v;
}

void replication::peer_up(peer_number n, node_id const& node, bool counted, instant now, actions& out) {
    if (find(n) || peers_.size() >= bounds_.peers) return;
    wake(now);
    if (peers_.empty() && first_peer_ == instant{}) {
        first_peer_ = now;
        // If all nodes start together, ask() declares this node synced, but no sooner than pull_every after the first
        // link. So schedule ask() for that time.
        if (!synced_) next_pull_ = now + std::chrono::duration_cast<instant>(bounds_.pull_every);
    }
    auto& p = peers_.emplace_back();
    p.number = n;
    p.node = node;
    p.linked_at = now;
    auto const known_pace = cut_paces_.extract(node);
    p.pace = known_pace ? known_pace.mapped() : pull_pace(bounds_.first_pull_bytes);
    // The peer must learn how many entries of its own runs are on our disk. committed() sends that for the owed slots.
    space_.known().table().each_run(node, [&](std::uint32_t slot) { owe(p, slot); });
    if (space_.known().closed().closing()) send_closed(p, out);
    count(node, counted, out);
    send_heads(p, true, false, out);
}

void replication::peer_down(peer_number n, instant now, actions&) {
    constexpr std::size_t paces_max = 16;
    wake(now);
    auto* const p = find(n);
    if (!p) return;
    bool const was_pulled = pull_.ticket && pull_.from == n, gave_state = in_.active && !in_.is_paused && in_.from == n;
    if (was_pulled || gave_state || p->pace.is_poor()) {
        if (cut_paces_.size() == paces_max) cut_paces_.erase(cut_paces_.begin());
        p->pace.cut();
        cut_paces_.insert_or_assign(p->node, p->pace);
    }
    if (gave_state) in_.wanted = p->known;
    std::erase_if(peers_, [&](auto& one) { return one.number == n; });
    std::erase_if(serving_, [&](auto& t) { return t.to == n && (end_transfer(t), true); });
    if (was_pulled) pull_.ticket = 0;
    if (!gave_state) return;
    if (!can_resume()) return abandon(now);
    in_.is_paused = true;
    in_.asked = 0;
    if (!in_.last) in_.deadline = now + (in_.is_first ? bounds_.first_state_kept : bounds_.state_kept);
}

void replication::count(node_id const& node, bool counted, actions& out) {
    for (auto& p : peers_) {
        if (p.node != node) continue;
        p.counted = counted;
        hurry(p, out);
    }
    if (copies_.count(node, counted)) out.emplace_back(event::copies_changed{});
}

void replication::congested(peer_number n, bool is, instant, actions& out) {
    auto p = find(n);
    if (!p || p->congested == is) return;
    p->congested = is;
    if (is) return;
    offer(*p, out);
    hurry(*p, out);
    read_owed_piece(*p);
}

std::size_t replication::counted_links() const {
    return std::size_t(
        std::count_if(peers_.begin(), peers_.end(), [&](auto& p) { return p.counted && p.node != own_.node; }));
}

bool replication::is_level() const {
    return !source_ && std::all_of(peers_.begin(), peers_.end(), [&](auto& p) { return p.heard && !lacks(p); });
}

bool replication::is_claimed_above(writer_id const& w, std::uint64_t number) const {
    auto slot = space_.known().table().find(w);
    // If we refuse entries that the writer's own node has, they may be of a lower run that has no slot here.
    auto claims = [&](auto& p) { return p.known[slot] > number || (p.has_refused && p.node == w.node); };
    return std::any_of(peers_.begin(), peers_.end(), claims);
}

std::vector<node_id> replication::linked() const {
    std::vector<node_id> all;
    for (auto& p : peers_) all.push_back(p.node);
    return all;
}

bool replication::is_linked(node_id const& node) const {
    return std::any_of(peers_.begin(), peers_.end(), [&](auto& p) { return p.node == node; });
}

std::optional<node_id> replication::node_at(peer_number n) const {
    auto it = std::ranges::find(peers_, n, &peer::number);
    return it == peers_.end() ? std::nullopt : std::optional(it->node);
}

bool replication::is_near(node_id const& node) const { return copies_.is_counted(node) || is_linked(node); }

void replication::receive(peer_number from, space_message&& content, instant now, actions& out) {
    now_ = now;
    auto p = find(from);
    if (!p || !understands(*p, content)) return;
    bool const is_routine = std::holds_alternative<word::digest>(content) ||
                            std::holds_alternative<word::same>(content) ||
                            std::holds_alternative<word::closed>(content);
    if (!is_routine) wake(now);
    std::visit([&](auto& w) { on(*p, w, now, out); }, content);
    flush_heads(now, out);
}

void replication::wake(instant now) {
    if (is_quiet()) next_pull_ = std::min<instant>(next_pull_, now + bounds_.pull_every);
    quiet_rounds_ = 0;
}

void replication::refuse_entries(bool is, instant now, actions& out) {
    if (std::exchange(is_refusing_, is) == is) return;
    wake(now);
    is ? abandon(now) : room(now, out);
}

/// True if the writer's own node is linked, and will push its entries. What `named_by` has pushed is here already.
bool replication::is_on_its_way(peer const* named_by, writer_id const& w) const {
    return std::ranges::any_of(peers_, [&](auto& p) { return p.node == w.node && &p != named_by; });
}

void replication::pull_unless_pushed(peer& p, bool is_on_its_way, instant now, actions& out) {
    if (patient_until_ != instant{}) return;
    if (!is_on_its_way) return pull_from(p, now, out);
    constexpr auto most_links = SIZE_MAX; // a shard does not know how many links the writer's node has
    auto const delays = is_whole_ ? push_pace::delays_for_shards(most_links) : push_pace::delays_for(peers_.size());
    auto const longest_batch = delays * bounds_.push_delay;
    patient_until_ = now + std::max(bounds_.push_patience, 2 * longest_batch);
}

/// Among the peers that have entries that we lack, returns the one with the fewest empty pulls in a row. So a peer that
/// claims entries and never sends them is asked last.
replication::peer& replication::best_to_pull_from(peer& p) {
    auto best = &p;
    for (auto& q : peers_)
        if (q.fruitless < best->fruitless && !q.congested && now_ >= q.not_before && lacks(q)) best = &q;
    return *best;
}

void replication::pull_from(peer& asked, instant now, actions& out) {
    if (!takes_entries()) return;
    // A space that only wants a state for a damaged row can still use entries.
    bool const is_alone = in_.active && !drags(asked) && !(wanted_ && in_.spent >= bounds_.state_alone);
    if (pull_.ticket || is_alone || now < asked.not_before || space_.full()) return;
    auto& p = best_to_pull_from(asked);
    pull_ = {p.number, ++last_request_, now + bounds_.pull_deadline};
    note_request(p);
    // The budget also tells the peer when to prefer its state (docs/internals/wire.md).
    auto budget = std::min(p.pace.bytes(), bounds_.range_bytes);
    if (budget < bounds_.range_bytes)
        budget = budget / 2 * 2 + p.pace.is_poor();
    else if (p.is_far)
        budget *= 2;
    if (!sliced_.bytes.empty()) send(p, word::slice{0, sliced_.hash, sliced_.size, sliced_.bytes.size(), {}}, out);
    send(p, word::pull{pull_.ticket, have(p), budget}, out);
}

void replication::note_request(peer const& p) {
    stall_ = stall{p.node, stall_ ? stall_->since : now_, in_.active || lacks(p)};
}

void replication::on(peer& p, word::slice& w, instant now, actions& out) {
    if (!w.ticket) {
        p.sliced_hash = w.hash;
        p.sliced_bytes = w.offset;
        return;
    }
    if (!w.offset && w.hash != sliced_.hash) sliced_ = {0, w.hash, w.size, 0, {}};
    bool const fits = w.hash == sliced_.hash && w.size == sliced_.size && w.size <= bounds_.sliced_bytes_max &&
                      w.offset == sliced_.bytes.size() && !w.bytes.empty() && w.offset + w.bytes.size() <= w.size;
    bool const asked = pull_.ticket == w.ticket && pull_.from == p.number;
    if (asked) {
        pull_.ticket = 0;
        p.pace.answered(now - (pull_.deadline - bounds_.pull_deadline), fits);
    }
    if (!rare_path<"slow: an entry comes in slices">(fits)) return void(p.fruitless += asked);
    sliced_.bytes += w.bytes;
    pulled_bytes_ += w.bytes.size();
    p.pace.received(w.bytes.size());
    p.not_before = {};
    stall_.reset();
    if (sliced_.bytes.size() < sliced_.size) return pull_from(p, now, out);
    auto const whole = std::exchange(sliced_, {});
    decoder in(whole.bytes);
    series one;
    if (hash64(whole.bytes) != whole.hash || !one.read(in) || !take(&p, one, now, out).applied) {
        ++p.fruitless;
        return;
    }
    p.fruitless = 0;
    pull_from(p, now, out); // only a range tells that nothing more is missing
}

void replication::on(peer& p, word::range& w, instant now, actions& out) {
    bool asked = pull_.ticket && pull_.from == p.number && pull_.ticket == w.ticket;
    if (asked) pull_.ticket = 0;
    bool const was_full_range = p.pace.bytes() >= bounds_.range_bytes;
    for (auto const& s : w.list) {
        pulled_bytes_ += s.size();
        p.pace.received(s.size());
    }
    auto const took = now - (pull_.deadline - bounds_.pull_deadline);
    if (asked) p.pace.answered(took, w.more);
    // Each range costs a round trip, but a state does not. A space that is still empty takes a state most cheaply.
    bool const is_far = asked && w.more && took >= bounds_.far_pull && p.pace.bytes() >= bounds_.range_bytes;
    if (is_far && !std::exchange(p.is_far, true) && w.basis.empty() && was_full_range) return pull_from(p, now, out);
    auto& known = space_.known();
    for (auto& x : w.basis)
        // `basis` is the vector at which the range begins. Ignore the range if we lack some of these entries.
        if (!avoided(p, x.writer) && !known.covers(x.writer, x.number)) return;
    auto number = p.number;
    std::size_t progress = 0;
    for (auto& s : w.list) progress += take(&p, s, now, out).applied;
    auto again = find(number);
    if (progress || (asked && !w.more)) stall_.reset();
    if (asked && !w.more) sliced_ = {};
    if (progress && in_.active && in_.is_paused && !in_.last && !wanted_ && known.applied().covers(in_.wanted))
        abandon(now);
    if (!again || (!asked && !progress)) return;
    if (rare_path<"slow: a range comes after its deadline">(!asked)) again->not_before = {};
    again->fruitless = progress ? 0 : again->fruitless + 1;
    bool const was_unsure = !w.more && !space_.full() && std::exchange(again->unknown_more, false);
    check_synced(*again, out);
    if (progress) return w.more ? pull_from(*again, now, out) : room(now, out);
    if (w.more || bounds_.pull_quiet <= bounds_.pull_every) return;
    // A new holder has heard of unknown writers from all peers, and is level only when it has asked each of them. It
    // also goes on if another message has settled that for this peer while the pull was under way.
    for (auto& next : peers_)
        if (lacks(next) && (was_unsure || next.unknown_more)) return pull_from(next, now, out);
}

void replication::room(instant now, actions& out) {
    now_ = now;
    for (auto& p : peers_)
        if (lacks(p)) return pull_from(p, now, out);
}

void replication::on(peer& p, word::push& w, instant now, actions& out) {
    auto done = take(&p, w.series, now, out);
    auto slot = space_.known().table().find(w.series.writer);
    if (slot == writers::none) {
        if (!avoided(p, w.series.writer)) p.unknown_more = true;
    } else {
        p.known.raise(slot, w.series.last());
    }
    if (done.stuck) pull_unless_pushed(p, done.is_on_its_way, now, out);
}

void replication::check_synced(peer const& p, actions& out) {
    if (synced_ || !p.heard || !p.synced) return;
    if (lacks(p) && is_new_copy_) first_sources_.insert(p.node);
    if (!lacks(p) && can_vouch(p)) become_synced(out);
}

void replication::become_synced(actions& out) {
    if (source_ || std::exchange(synced_, true)) return;
    out.emplace_back(event::synced{});
}

void replication::tick(instant now, chance& random, actions& out) {
    now_ = now;
    if (gathered_.count && now >= push_due_) {
        pace_.waited(gathered_.count, now);
        push_gathered(out);
    }
    expire(now, out);
    flush_heads(now, out);
    if (!started_) {
        started_ = true;
        next_pull_ = now;
    }
    if (now >= next_pull_) ask(now, random, out);
}

void replication::ask(instant now, chance& random, actions& out) {
    constexpr unsigned doublings_max = 16;
    instant const every = bounds_.pull_every;
    auto pause = every;
    if (is_quiet())
        pause = std::clamp<instant>(bounds_.pull_quiet, every, every * (2 << (quiet_rounds_ - quiet_after)));
    next_pull_ = now + pause * 4 / 5 + instant(random.below(std::uint64_t(pause.count()) * 2 / 5 + 1));
    if (is_whole_) next_pull_ = next_beat(next_pull_);
    bool const has_work = !synced_ || wanted_ || source_ || holding() || !waiting_.empty() || !is_level();
    if (in_.is_paused && in_.is_first && !in_.last && (synced_ || space_.is_short_of_memory())) abandon(now);
    bool const is_cut_off = stall_ && stall_->is_owed && std::ranges::count(peers_, stall_->peer, &peer::node) == 0;
    if (!in_.active && !pull_.ticket && !wanted_ && is_level() && !is_cut_off) stall_.reset();
    quiet_rounds_ = has_work ? 0 : std::min(quiet_rounds_ + 1, quiet_after + doublings_max);
    // If all nodes start together, no peer says that it is synced. Then this node is synced once it has all entries of
    // its peers.
    if (!synced_ && first_sources_.empty() && !misses_peer_ && !peers_.empty() && now >= first_peer_ + every &&
        std::all_of(peers_.begin(), peers_.end(), [&](auto& p) { return p.heard && !lacks(p); }))
        become_synced(out);
    refill(now, out);
    auto ready = std::count_if(peers_.begin(), peers_.end(), [](auto& p) { return !p.congested; });
    if (!ready) return;
    auto pick = random.below(std::uint64_t(ready));
    next_told_ = std::size_t(pick); // otherwise all nodes would tell the same peers
    // A peer's first heads are lost if it admits us before we admit it. A wrong digest makes it send them again.
    for (auto& p : peers_)
        if ((!p.heard || seeks_whole_peer_) && !p.congested && !p.apart && bounds_.pull_quiet > bounds_.pull_every)
            send_digest(p, ~space_.known().digest(), out);
    for (auto& p : peers_) {
        if (p.congested || pick--) continue;
        // `closed` is lost if the peer admits us later than we admit it, and nobody asks for it. So it is repeated.
        if (space_.known().closed().closing()) send_closed(p, out);
        if (wanted_ && now >= p.not_before) return take_state_from(p, now, out);
        if (holding()) return send_heads(p, true, true, out);
        return send_digest(p, space_.known().digest(), out);
    }
}

void replication::expire(instant now, actions& out) {
    if (pull_.ticket && now >= pull_.deadline) {
        if (auto p = find(pull_.from)) { // the answer may still be on its way, and another would queue behind it
            ++p->fruitless;
            p->not_before = now + p->pace.patience(bounds_.pull_deadline) - bounds_.pull_deadline;
            p->pace.timed_out();
        }
        pull_.ticket = 0;
    }
    if (in_.active && now >= in_.deadline) state_is_late(out);
    std::erase_if(serving_, [&](auto& t) { return now >= t.deadline && (end_transfer(t), true); });
    for (auto& p : peers_)
        if (p.catching_until != instant{} && now >= p.catching_until) {
            p.catching_until = {};
            offer(p, out);
        }
    if (patient_until_ != instant{} && now >= patient_until_) {
        patient_until_ = {};
        room(now, out);
    }
    // The buffered entries have waited too long for missing ones. Drop them all: a pull brings them again.
    if (!waiting_.empty() && now >= waiting_.since() + 2 * bounds_.pull_deadline) waiting_.clear();
}

/// A space with many peers is not a shard, and seldom cold.
void replication::prefetch() const {
    constexpr std::size_t few_peers = 3;
    if (peers_.size() <= few_peers) prefetch_bytes(peers_.data(), peers_.size() * sizeof(peer));
}

instant replication::next_tick() const {
    auto next = next_pull_;
    auto sooner = [&](instant t) { next = std::min(next, t); };
    if (heads_due_ != instant{}) sooner(heads_due_);
    if (gathered_.count) sooner(push_due_);
    if (patient_until_ != instant{}) sooner(patient_until_);
    if (pull_.ticket) sooner(pull_.deadline);
    if (in_.active) sooner(in_.deadline);
    for (auto& p : peers_)
        if (p.catching_until != instant{}) sooner(p.catching_until);
    return next;
}

void replication::check_peer(peer const& p) const {
    auto same_link = [&](auto& q) { return q.number == p.number; };
    auto to_it = [&](auto& t) { return t.to == p.number; };
    require(std::ranges::count_if(peers_, same_link) == 1, "replication: two peers have one number");
    require(std::ranges::count_if(serving_, to_it) <= 1, "replication: two states are sent to one peer");
    require(p.apart || !p.foreign, "replication: entries are taken from another cluster");
    auto is_marked = [&](auto slot) { return slot < p.owes.size() && p.owes[slot]; };
    auto marks = std::size_t(std::count(p.owes.begin(), p.owes.end(), true));
    require(marks == p.owed.size() && std::ranges::all_of(p.owed, is_marked), "replication: `owed` and `owes` differ");
}

void replication::check_invariants() const {
    space_.known().check_invariants();
    waiting_.check_invariants();
    for (auto& p : peers_) check_peer(p);
    auto reads = std::size_t(std::ranges::count_if(peers_, [](auto& p) { return p.reading != 0; }));
    require(peers_.size() <= bounds_.peers, "replication: too many peers");
    require(reads <= bounds_.reads, "replication: too many reads of the log");
    require(serving_.size() <= bounds_.transfers, "replication: too many states are sent");

    auto is_up = [&](peer_number n) { return std::ranges::any_of(peers_, [&](auto& p) { return p.number == n; }); };
    require(!pull_.ticket || is_up(pull_.from), "replication: a pull outlives its link");
    require(!in_.active || in_.is_paused || is_up(in_.from), "replication: an incoming state outlives its link");
    for (auto& t : serving_) require(is_up(t.to), "replication: an outgoing state outlives its link");

    require(in_.active || (!in_.asked && !in_.staging), "replication: pieces are under way without a transfer");
    require(!in_.last || !in_.asked, "replication: a piece is awaited after the last one");
    require(!in_.active || !is_sealed_off(), "replication: a state is taken after the last round of a handover");
    require(!holding() || !gathered_.count, "replication: entries are gathered while others are held back");
    require(holding() || (held_.empty() && !held_bytes_), "replication: entries are held back without a reason");
}

} // namespace dunlin
