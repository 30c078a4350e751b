#include "heads_poll.hpp"
#include "../../net/gossip/rounds.hpp"

namespace dunlin {

heads_poll::standing heads_poll::look(space_body& s, bool repeats) {
    standing now;
    if (s.stopped() || !s.gossip().has_machine()) return now;
    if (space_.lock().get() != &s) {
        space_ = std::shared_ptr<space_body>(s.weak_from_this().lock(), &s);
        s.features().attach(weak_from_this());
    }
    now.heard = std::exchange(heard_, {});
    for (auto const& [node, entries] : answers_)
        (includes_entries(s.known(), s.known().applied(), 0, entries) ? now.level : now.ahead).insert(node);
    bool const shows_who_is_alive = s.name() == "dunlin";
    for (auto const p : std::vector(s.gossip().contact().peers())) {
        auto const node = s.machine().node_at(p);
        if (!node || (now.level.contains(*node) && !shows_who_is_alive)) continue;
        if (!answers_.contains(*node)) now.silent.insert(*node);
        if (!answers_.contains(*node) && !s.gossip().contact().is_suspected(p)) now.awaits_answer = true;
        if (!asked_.insert(p).second && !repeats) continue;
        if (!answers_.contains(*node)) s.context().setup.send(p, word::keep{ticket_, 0, {}});
        s.context().setup.send(p, word::digest{~s.known().digest(), 0, s.synced()});
    }
    return now;
}

heads_poll::standing heads_poll::look(space_body& s) {
    auto const now = s.context().now();
    bool const repeats = !asked_at_ || now >= *asked_at_ + std::chrono::milliseconds(500);
    if (repeats) asked_at_ = now;
    return look(s, repeats);
}

bool heads_poll::all_had(id_vector const& entries) const {
    return std::ranges::all_of(answers_, [&](auto const& answer) {
        std::map<writer_id, std::uint64_t> has;
        for (auto const& one : answer.second) has[one.writer] = std::max(has[one.writer], one.number);
        return std::ranges::all_of(entries, [&](auto const& one) { return has[one.writer] >= one.number; });
    });
}

bool heads_poll::receive(peer_number from, space_message& content) {
    auto const s = space_.lock();
    auto const node = s ? s->machine().node_at(from) : std::nullopt;
    if (!node) return false;
    heard_.insert(*node);
    if (auto const* const kept = std::get_if<word::kept>(&content); kept && kept->ticket == ticket_)
        with_ticket_.insert(from);
    auto const* const theirs = std::get_if<word::heads>(&content);
    if (!theirs || !theirs->complete || (needs_ticket_ && !with_ticket_.contains(from))) return false;
    // The list lacks the peer's own run while that holds entries back.
    auto const [answer, is_first] = answers_.try_emplace(*node, theirs->durable);
    if (is_first)
        for (auto const& head : theirs->list) answer->second.push_back({head.writer, head.number});
    return false;
}

} // namespace dunlin
