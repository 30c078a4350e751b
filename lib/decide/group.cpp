#include "group.hpp"
#include "epoch.hpp"
#include "yield_report.hpp"

namespace dunlin::deciding {

namespace {
constexpr std::uint64_t leads_flag = 1;                                                         // of a question
constexpr std::uint64_t ready_flag = 1, has_decider_flag = 2, pauses_flag = 4, leaves_flag = 8; // of an answer
constexpr std::chrono::milliseconds tick_every{100};

vote vote_in(word::answer const& a) {
    auto const plan = a.flags & leaves_flag ? intent::leaves : a.flags & pauses_flag ? intent::pauses : intent::stays;
    return {a.writer, (a.flags & ready_flag) != 0, (a.flags & has_decider_flag) != 0, plan};
}
std::uint64_t flags_of(vote const& v) {
    return (v.is_ready ? ready_flag : 0) | (v.has_decider ? has_decider_flag : 0) |
           (v.plan == intent::pauses ? pauses_flag : 0) | (v.plan == intent::leaves ? leaves_flag : 0);
}
} // namespace

/// A node without a file votes only if it is alone.
group::group(std::shared_ptr<space_body> space, ref<group_entry> entry, host h)
    : space_(std::move(space)), values_(space_, std::move(entry)), host_(std::move(h)),
      has_vote_(space_->file().exists() || host_.roster.members.contains(self())),
      rounds_(space_->known(), space_->file().exists() ? space_->durable() : space_->known().applied(),
              space_->context().writer()),
      votes_(*this, host_.roster, space_->context().writer(), host_.file.sound_until && values_.trusts_files()),
      tick_(space_->context().make_timer()), tickets_(space_->context().setup.chance->next()) {
    tick_->expires_after(tick_every, [this] { keep_ticking(); });
}

// ---- events

void group::object_changed(object& o, object_change const& change) {
    if (o.type() != &values_.record_type()) {
        values_.changed();
        if (change.remote) wake();
    } else if (!change.remote) {
        host_.record_changed(o.key);
    }
}

void group::delta_arrived(object_type& type, std::string_view key, bytes_view, entry const&) {
    if (&type == &values_.record_type()) host_.record_changed(key);
    if (key == window_key) wake();
}

void group::rows_replaced() {
    values_.changed();
    host_.record_changed({});
    wake();
}

void group::peer_down(peer_number p) {
    rounds_.peer_down(p);
    clocks_.erase(p);
    node_set linked;
    for (auto const other : space_->gossip().contact().peers())
        if (auto const n = space_->machine().node_at(other)) linked.insert(*n);
    votes_.links_are(linked);
    wake();
}

bool group::receive(peer_number from, space_message& content) {
    auto const node = space_->machine().node_at(from);
    if (auto* const question = std::get_if<word::ask>(&content)) {
        if (node && has_vote_) on(from, *node, *question);
    } else if (auto* const answer = std::get_if<word::answer>(&content)) {
        if (node) on(from, *node, *answer);
    } else if (auto const* const call = std::get_if<word::call>(&content)) {
        if (auto m = call_message::read(call->bytes); m && decider_)
            m->requests.empty() ? tell_clock(from) : decider_->receive(from, std::move(*m));
    } else if (auto const* const reply = std::get_if<word::reply>(&content)) {
        auto m = reply_message::read(reply->bytes);
        if (m && m->attempt == reply_message::tells_clock && !m->results.empty())
            note_clock(from, m->results.front().second.number);
        else if (m && route_ && route_->peer == from)
            take_reply(std::move(*m));
    } else {
        return false;
    }
    wake();
    return true;
}

/// A repeated question shows that one of the two nodes lacks entries.
void group::on(peer_number from, node_id const& node, word::ask& question) {
    votes_.asked_by(node, (question.flags & leads_flag) != 0, now());
    if (rounds_.receive(from, std::move(question))) offer_entries();
}

void group::on(peer_number from, node_id const& node, word::answer& answer) {
    if (answer.writer.node != node) return;
    votes_.hear(vote_in(answer), now());
    rounds_.receive(from, std::move(answer));
}

// ---- steps

void group::wake() {
    if (std::exchange(is_posted_, true)) return;
    space_->context().post(while_alive(weak_from_this(), [this] { step(); }));
}

bool group::may_rest() const {
    return votes_.is() == consensus::role::following && !votes_.has_round() && !rounds_.has_questions() &&
           !latest().voters.empty() && !latest().names(self()) && !host_.calls.waits_since();
}

void group::keep_ticking() {
    is_resting_ = may_rest();
    tick_->expires_after(tick_every * (is_resting_ ? 10 : 1), [this] { keep_ticking(); });
    wake();
}

void group::step() {
    thread_check::scope const inside(space_->context().threads());
    is_posted_ = false;
    check_own_past();
    if (is_resting_ && !may_rest()) keep_ticking();
    if (!values_.is_sound() || values_.has_two_foundings()) return;
    try {
        commits_.follow();
        step_consensus();
        send_calls();
        step_decider();
    } catch (boost::system::system_error const& e) {
        // One entry has filled the queue of the file, so the next was refused. The round then runs out of time.
        if (e.code() != node_errc::overloaded) throw;
    }
    if (rounds_.has_questions()) space_->log().hurry();
}

void group::check_own_past() {
    auto& file = host_.file;
    auto const before = std::exchange(rank_, values_.rank());
    bool const yields = before && before < rank_;
    // A new member may get the entries of a junior group first, but had no part in it.
    if (yields && (file.sound_until || votes_.own_vote(now()).is_ready)) yielded_rank_ = before;
    if (yields || (file.sound_until && values_.knows_own_run_after(*file.sound_until))) {
        file.sound_until.reset();
        file.mark_sound(false);
        decider_.reset();
        votes_.doubt_file();
    }
    if (yields) host_.yielded();
    if (yielded_rank_ && !values_.has_two_foundings() && votes_.own_vote(now()).is_ready)
        report_yield(space_, std::exchange(yielded_rank_, 0), rank_);
}

std::uint64_t group::new_rank() {
    auto const& setup = space_->context().setup;
    return rank_of_founding(setup.clock->wall_now(), setup.chance->next());
}

std::uint64_t group::next_epoch() const {
    return epoch_after(latest().epoch, space_->context().setup.clock->wall_now());
}

void group::step_consensus() {
    constexpr std::chrono::milliseconds long_wait{500};
    if (!has_vote_) return;
    for (auto const& answer : rounds_.take_answers()) votes_.count(vote_in(answer));
    if (rounds_.take_own_answer()) votes_.count(votes_.own_vote(now()));
    votes_.own_state_is(host_.plan, host_.file.can_save());
    votes_.step(now());
    // The leader may stop before a node that has just started has a link to it.
    if (auto const& leader = greatest_term().run.node;
        votes_.is() == consensus::role::following && leader != self() && !peer_of(leader))
        votes_.asked_by(leader, false, now());
    if (votes_.own_vote(now()).is_ready) host_.file.mark_sound(true);
    if (auto const since = host_.calls.waits_since(); since && now() >= *since + long_wait) votes_.probe(now());
    for (auto& [to, answer] : rounds_.take_due(flags_of(votes_.own_vote(now())))) send(to, std::move(answer));
    // Without a decider, each moment counts, and the answers change soon.
    auto const pause = votes_.is() == consensus::role::deciding ? consensus::heartbeat : tick_every;
    if (votes_.has_round() && now() >= asked_at_ + pause && ask()) offer_entries();
}

void group::step_decider() {
    bool const decides = votes_.is() == consensus::role::deciding;
    if (decider_ && (!decides || decider_->of_term() != greatest_term())) decider_.reset();
    if (!decides) return;
    if (!decider_) {
        auto reply = [this](peer_number to, reply_message&& m) {
            to == here ? take_reply(std::move(m)) : send(to, word::reply{m.bytes()});
        };
        decider_.emplace(space_, values_, votes_, commits_, std::move(reply), [this] { wake(); });
        wake();
    }
    if (now() >= clock_due_) {
        clock_due_ = now() + std::chrono::seconds(1);
        for (auto const p : space_->gossip().contact().peers()) tell_clock(p);
    }
    decider_->step(now());
}

void group::tell_clock(peer_number to) const {
    reply_message const m{reply_message::tells_clock, {{0, result{.number = clock_number(now())}}}};
    send(to, word::reply{m.bytes()});
}

/// A message that was slow shows the clock too early. So the earlier bound stays, less 1 % of its age for the drift.
void group::note_clock(peer_number of, std::uint64_t microseconds) {
    constexpr std::uint64_t number_max = std::uint64_t(1) << 52; // no sum with a deadline overflows
    if (microseconds > number_max) return;
    peer_clock const told{std::chrono::microseconds(microseconds) - now(), now()};
    auto& known = clocks_.try_emplace(of, told).first->second;
    known = {std::max(told.ahead, known.ahead - (told.heard_at - known.heard_at) / 100), told.heard_at};
}

/// A term has a decider once it has a proposal.
void group::send_calls() {
    auto const& t = greatest_term();
    bool const is_here = decider_ && decider_->of_term() == t;
    auto const peer = is_here ? here : peer_of(t.run.node);
    if (!peer || latest().term != t) return;
    route_ = {t, *peer};
    if (!is_here && !clocks_.contains(*peer)) {
        if (host_.calls.waits_since()) send(*peer, word::call{call_message{t, 0, {}}.bytes()}); // it asks for the clock
        return;
    }
    auto const ahead = is_here ? instant(0) : clocks_.at(*peer).ahead;
    for (auto* const lane : host_.calls.both())
        if (auto m = lane->next_message(*route_, now(), ahead))
            is_here ? decider_->receive(here, std::move(*m)) : send(*peer, word::call{m->bytes()});
}

void group::take_reply(reply_message&& m) {
    auto& lane = m.attempt % 2 ? host_.calls.urgent : host_.calls.usual;
    lane.receive(std::move(m), now());
}

// ---- rounds

void group::begin_round() {
    rounds_.begin(++tickets_);
    round_began_ = now();
    ask();
    wake();
}

/// Returns true if it has asked a peer whose answer is still needed. Those who lead ask all, as a sign of life.
bool group::ask() {
    asked_at_ = now();
    auto question = rounds_.question();
    if (question.vector.size() > wire_bounds::vector_max) return false;
    question.flags = votes_.leads() ? leads_flag : 0;
    bool is_any_needed = false;
    for (auto const p : space_->gossip().contact().peers()) {
        auto const node = space_->machine().node_at(p);
        if (!node || !votes_.asks(*node)) continue;
        bool const is_needed = votes_.awaits(*node);
        if (is_needed || votes_.leads()) send(p, question);
        is_any_needed = is_any_needed || is_needed;
    }
    return is_any_needed;
}

void group::offer_entries() {
    if (now() < offered_at_ + consensus::heartbeat) return;
    offered_at_ = now();
    space_->gossip().run([](auto& machine, auto& out) { machine.offer_all(out); });
}

std::optional<peer_number> group::peer_of(node_id const& n) const {
    for (auto const p : space_->gossip().contact().peers())
        if (space_->machine().node_at(p) == n) return p;
    return std::nullopt;
}

bool group::has_peer_on_disk() const {
    return std::ranges::any_of(host_.roster.candidates,
                               [this](node_id const& n) { return host_.roster.share_disk(n, self()) && peer_of(n); });
}

// ---- the operator

bool group::force() {
    if (!has_vote_ || !values_.is_sound() || space_->log().is_half_full()) return false;
    votes_.force();
    wake();
    return true;
}

bool group::trust_files(bool trusts) {
    if (!values_.rank() || !values_.is_sound() || space_->log().is_half_full()) return false;
    values_.trust_files(trusts);
    return true;
}

void group::retire() {
    votes_.retire();
    decider_.reset();
}

obstacles group::trouble() const {
    obstacles found{values_.has_two_foundings(), {}, {}};
    bool const could_answer = votes_.has_round() && now() >= round_began_ + consensus::heartbeat;
    for (auto const& n : votes_.needed()) {
        auto const it = votes_.votes().find(n);
        // The last round of a follower may be as old as its start.
        bool const has_answered = it != votes_.votes().end() && (votes_.has_round() || votes_.leads());
        if (n == self() ? !votes_.own_vote(now()).is_ready : has_answered && !it->second.is_ready)
            found.recovering.insert(n);
        if (n != self() && (!peer_of(n) || (could_answer && !has_answered))) found.missing.insert(n);
    }
    auto unable = found.missing;
    unable.insert(found.recovering.begin(), found.recovering.end());
    found.lacks_majority = latest().voters.empty() || 2 * unable.size() >= votes_.needed().size();
    found.lacks_decider = found.missing.contains(greatest_term().run.node);
    return found;
}

} // namespace dunlin::deciding
