// How the entries of this node go to its peers, and how a node learns that they are on other disks.
#include "../../crdt/error.hpp"
#include "../system/rare_path.hpp"
#include "replication.hpp"

namespace dunlin {

std::optional<instant> replication::publish(series const& s, bool hold, instant now, actions& out) {
    wake(now);
    pace_.push_to(peers_.size());
    // The mesh gathers the entries of all shards.
    bool const waits = !is_whole_ && !peers_.empty() && pace_.waits(now) && !hold && !holding();
    if (!rare_path<"gossip: an entry waits for further ones">(waits)) return sealed(s, hold, out), std::nullopt;
    if (gathered_.count) {
        require(s.first == gathered_.last() + 1, "replication: gathered entries have a gap");
        gathered_.bodies += s.bodies;
        gathered_.count += s.count;
    } else {
        gathered_ = s;
        push_due_ = now + pace_.delay();
    }
    bool const is_last = gathered_.count > 1 && !pace_.is_worth_waiting(push_due_ - now, peers_.size());
    if (is_last) pace_.waited(gathered_.count, now);
    if (gathered_.size() >= bounds_.gathered_bytes || is_last) push_gathered(out);
    if (!rare_path<"gossip: a batch leaves with its last entry">(is_last)) return std::nullopt;
    return pace_.next_due(now);
}

void replication::sealed(series const& s, bool hold, actions& out) {
    require(s.writer == own_ && s.count > 0, "replication: sealed() takes entries of this run only");
    push_gathered(out);
    if (hold) held_until_ = s.last();
    if (!holding()) return push(s, out);
    held_bytes_ += s.size();
    if (held_bytes_ <= bounds_.held_bytes) held_.push_back(s);
}

void replication::push_gathered(actions& out) {
    if (!gathered_.count) return;
    push(gathered_, out);
    gathered_.count = 0;
    gathered_.bodies.clear();
}

void replication::push(series const& s, actions& out) {
    shown_own_ = s.last();
    auto slot = own_slot();
    for (auto& p : peers_) {
        // The peer is then told of the entry at the next tick, and pulls it at its own pace.
        if (s.size() > bounds_.large_push_bytes && !p.is_fast && p.catching_until == instant{})
            p.catching_until = now_ + instant(1);
        if (p.congested || p.catching_until != instant{}) continue;
        out.emplace_back(event::send{p.number, word::push{s}});
        p.known.raise(slot, s.last());
        p.offered.raise(slot, s.last());
    }
    if (!is_whole_) report_deferred(out);
}

void replication::committed(actions& out, bool may_defer) {
    if (holding() && space_.durable()[own_slot()] >= held_until_) {
        held_until_ = 0;
        auto ready = std::exchange(held_, {});
        auto whole = std::exchange(held_bytes_, 0) <= bounds_.held_bytes;
        if (whole) {
            for (auto& s : ready) push(s, out);
        } else {
            for (auto& p : peers_) offer(p, out);
        }
        shown_own_ = space_.known().of(own_).number;
    }
    // A report alone costs a packet. In a shard, a commit seldom has more than one entry.
    bool const defers = is_whole_ || (may_defer && pace_.expects_entry(now_));
    for (auto& p : peers_) {
        if (!defers || now_ < p.in_a_hurry_until) {
            report_durable(p, out);
        } else if (rare_path<"gossip: a report of the disk waits">(!p.owed.empty())) {
            has_deferred_ = true;
            plan_announcement(now_);
        }
    }
}

void replication::report_deferred(actions& out) {
    if (!std::exchange(has_deferred_, false)) return;
    for (auto& p : peers_) report_durable(p, out);
}

void replication::report_durable(peer& p, actions& out) {
    // A congested peer is skipped. The mesh might drop the message, and we would still count it as sent.
    if (p.congested) return;
    auto& durable = space_.durable();
    auto& known = space_.known();
    word::durable d;
    auto const paid_from = std::remove_if(p.owed.begin(), p.owed.end(), [&](auto slot) {
        if (durable[slot] > p.sent_durable[slot] && !known.is_closed(slot)) {
            d.vector.push_back({known.table().id(slot), durable[slot]});
            p.sent_durable.raise(slot, durable[slot]);
        }
        auto paid = durable[slot] >= known[slot].number;
        if (paid) p.owes[slot] = false;
        return paid;
    });
    p.owed.erase(paid_from, p.owed.end());
    if (d.vector.empty()) return;
    sort(d.vector);
    out.emplace_back(event::send{p.number, std::move(d)});
}

void replication::on(peer& p, word::durable& w, instant, actions& out) {
    confirmed_.hear(p.node, w.vector, space_.known().table());
    if (copies_.raise(p.node, w.vector, false)) out.emplace_back(event::copies_changed{});
}

void replication::hurry(dot change, actions& out) {
    hurried_ = change;
    for (auto& p : peers_) hurry(p, out);
}

/// Also called when a peer can be asked for the first time, because the wait may still go on.
void replication::hurry(peer& p, actions& out) {
    if (!hurried_ || !p.counted || p.congested || space_.known().is_closed(hurried_.slot())) return;
    writer_number const entry{space_.known().table().id(hurried_.slot()), hurried_.number()};
    bool const is_asked = p.hurried.writer == entry.writer && p.hurried.number >= entry.number;
    if (is_asked || copies_.on_disk(p.node, hurried_.slot()) >= entry.number) return;
    p.hurried = entry;
    send(p, word::hurry{entry}, out);
}

void replication::on(peer& p, word::hurry& w, instant now, actions& out) {
    constexpr std::chrono::seconds longest_commit{5}; // after that, a report may be a second late
    p.in_a_hurry_until = now + longest_commit;
    auto& known = space_.known();
    if (!known.covers(w.entry.writer, w.entry.number)) p.awaits = w.entry; // applied() goes on
    if (auto slot = known.table().find(w.entry.writer); slot != writers::none) {
        owe(p, slot);
        report_durable(p, out);
    }
    out.emplace_back(event::hurry{});
}

} // namespace dunlin
