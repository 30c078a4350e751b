#include "space_keeper.hpp"

namespace dunlin {

using namespace std::chrono_literals;

namespace {
constexpr auto away_time = 30s;    // a restart within this time moves nothing
constexpr auto settling_time = 5s; // what is not urgent must have been due for so long
constexpr auto filling_time = 5s;  // a copy that takes longer holds up no others
constexpr std::size_t moves_max = 512;
constexpr std::size_t room_for_program = 1024; // spaces
} // namespace

void space_keeper::start() {
    tick_ = node_.context.make_timer();
    links().lines.on_holders = [this](std::set<std::string> const& changed) { look(changed); };
    // Members must not see a space before its number of copies, or they would take too many.
    directory().on_writable = [this] {
        for (auto const& [space, asked] : std::map(requests_)) store_request(space);
    };
    // Only a holder can pass rights on. A copy that turns out to have none goes again, if it is surplus.
    links().departures.on_inheritance = [this] {
        auto estate = links().departures.estate();
        if (!estate) return;
        inherited_.merge(*estate);
        has_estate_ = true;
        wake();
    };
    links().departures.on_inheritance();
    links().departures.on_loss = [this](std::string const& space) { return note_loss(space, space_loss::lost); };
}

/// The directory calls look() as soon as it is current.
void space_keeper::wake() {
    are_members_stale_ = true;
    if (tick_ && node_.context.state.is(node_stage::running) && is_needed()) directory().mark_changed({});
}

/// No event tells that a member is suspected, or has been away for too long.
void space_keeper::tick() {
    is_ticking_ = false;
    for (auto const now = node_.context.now(); auto const& [space, due] : settling_)
        if (due <= now) changed_.insert(space);
    wake();
}

void space_keeper::detect_failures(bool is_needed) {
    if (std::exchange(detects_failures_, is_needed) != is_needed) node_.spaces.use_detector("dunlin.keeper", is_needed);
}

// ---- requests

void space_keeper::ask(std::string const& space, std::uint32_t copies) {
    if (!node_.spaces.holds(space) || std::exchange(requests_[space].copies, copies) == copies) return;
    requests_[space].is_new = true;
    store_request(space);
}

/// A kept copy does not ask, because it would bring back the terms of a space that was dropped.
std::size_t space_keeper::keep_commits(std::string const& space) {
    constexpr std::uint32_t copies = 3;
    if (!node_.members.links() || !space_directory::lists(space) || !is_named(space) || node_.spaces.is_shard(space))
        return 0;
    if (node_.spaces.holds(space) && directory().is_current() && !directory().is_kept(self(), space) &&
        std::exchange(requests_[space].least, copies) != copies)
        store_request(space);
    auto const& view = links().roster.view();
    auto willing = links().roster.members();
    std::erase_if(willing, [&](node_id const& n) {
        return !directory().holders(space).contains(n) && directory().terms_of(space).declined.contains(n);
    });
    return std::min<std::size_t>(view.disks_of(willing), copies);
}

/// A number is written only once, so that two programs with different numbers do not take turns.
void space_keeper::store_request(std::string const& space) {
    auto const found = requests_.find(space);
    if (found == requests_.end() || dropping_.contains(space) || !node_.members.links()) return;
    bool const is_dropped = directory().is_dropped(self(), space);
    if (is_dropped && directory().is_pending(space)) return; // the request may be for a later space
    if (is_dropped || !node_.spaces.holds(space)) return void(requests_.erase(found));
    auto const& terms = directory().terms_of(space);
    auto const asked = found->second;
    bool const may_differ = asked.copies != terms.copies || !directory().is_current();
    bool const sets_copies = asked.copies && (asked.is_new ? may_differ : !terms.copies);
    found->second.is_new = false;
    if (!sets_copies && asked.least <= terms.least) return;
    auto const write = [asked, sets_copies](holder_entry& e) {
        if (sets_copies) e.copies = asked.copies;
        if (asked.least > e.least.value()) e.least = asked.least;
    };
    directory().change_terms(space, write, [this, space, asked](bool is_written) {
        if (auto const own = requests_.find(space); !is_written && own != requests_.end())
            own->second.is_new = own->second.is_new || asked.is_new;
    });
}

// ---- facts

void space_keeper::look_at_members() {
    are_members_stale_ = false;
    auto const& roster = links().roster;
    auto const& view = roster.view();
    std::set<node_id> present{self()};
    for (auto const& l : links().mesh.links())
        if (!l.suspected) present.insert(l.node);
    auto const stopped = links().departures.stopped();
    for (auto const& n : stopped) present.erase(n);
    auto const loses_disk = [&](node_id const& n) {
        auto const shares_disk = [&](node_id const& other) { return view.disks_of(std::array{n, other}) == 1; };
        return roster.disposable().contains(n) && !present.contains(n) && std::ranges::any_of(view.ending, shares_disk);
    };
    auto const unable = links().health.unable_to_save();
    auto const now = node_.context.now();
    auto const before = std::exchange(away_since_, {});
    keeping::members all;
    for (auto const& n : roster.members().empty() ? view.others : roster.members()) {
        auto& m = all[n];
        m.hands_over = (stopped.contains(n) || view.ending.contains(n)) && (n == self() || roster.linked().contains(n));
        m.disk = view.disks.contains(n) ? view.disks.at(n) : hex_of(n);
        if (roster.zones().contains(n)) m.zone = roster.zones().at(n);
        m.is_on_probation = view.on_probation.contains(n);
        if (!present.contains(n) || unable.contains(n)) {
            away_since_[n] = before.contains(n) ? before.at(n) : now;
            m.is = now < away_since_[n] + away_time ? keeping::presence::away : keeping::presence::gone;
        }
        if (view.ending.contains(n) || loses_disk(n)) m.is = keeping::presence::gone;
    }
    if (all == members_) return;
    members_ = std::move(all);
    settling_.clear();
    changed_.insert(named_.begin(), named_.end());
}

/// The record of a sharded space is written before any of its shards is listed.
bool space_keeper::is_named(std::string const& space) const {
    auto const& catalog = node_.members.catalog();
    auto const shard = read_shard_name(space);
    return !space.empty() && !space.starts_with("dunlin") && !catalog.count_of(space) &&
           !(shard && catalog.all().contains(shard->first));
}

/// Where no node has a file, a space moves only if its last holder goes.
std::size_t space_keeper::copies_of(std::string const& space) const {
    if (links().roster.members().empty()) return 0;
    return std::min(directory().terms_of(space).wanted(), copies_max);
}

keeping::space_facts space_keeper::facts_of(std::string const& space) const {
    keeping::space_facts facts{.name = space,
                               .copies = copies_of(space),
                               .declined = directory().terms_of(space).declined,
                               .is_young = directory().is_young(space, node_.members.view())};
    for (auto const& [n, stay] : directory().holders(space))
        facts.holders[n] = {directory().is_filled(n, space), directory().is_kept(n, space)};
    return facts;
}

bool space_keeper::holds(std::string const& space) const {
    return node_.spaces.holds(space) || directory().is_pending(space) || directory().holders(space).contains(self());
}

bool space_keeper::has_source(keeping::space_facts const& space) const {
    return std::ranges::any_of(space.holders, [this](auto const& one) {
        return one.second.is_filled && links().roster.linked().contains(one.first);
    });
}

/// True if a peer that stops or leaves may have changes that this node lacks.
bool space_keeper::is_handed_over(keeping::space_facts const& space) const {
    return std::ranges::any_of(space.holders, [&](auto const& one) {
        auto const m = members_.find(one.first);
        return m != members_.end() && m->second.hands_over && links().mesh.has_open(one.first, space.name);
    });
}

/// True if a chosen member lacks the data, and no kept copy can send it. Any other copy may be closed.
bool space_keeper::is_only_source(keeping::space_facts const& space, std::set<node_id> const& chosen) const {
    auto const waits = [&](auto const& one) { return !one.second.is_filled && chosen.contains(one.first); };
    auto const sends = [&](auto const& one) {
        return one.second.is_filled && one.second.is_kept && links().roster.linked().contains(one.first);
    };
    return space.holders.at(self()).is_filled && std::ranges::any_of(space.holders, waits) &&
           std::ranges::none_of(space.holders, sends);
}

bool space_keeper::has_room() const {
    return node_.spaces.all().size() + filling_.size() + room_for_program < wire_bounds::held_spaces_max;
}

// ---- looking

void space_keeper::look(std::set<std::string> const& changed) {
    node_.members.news.notify();
    auto const& state = node_.context.state;
    if (!state.is(node_stage::running) || !state.is(node_health::sound)) return;
    for (auto const& space : changed) {
        store_request(space);
        node_.spaces.note_loss(space, directory().terms_of(space).is_lost());
        if (directory().terms_of(space).is_lost()) hold_for_operator(space); // before the program's first read
    }
    changed_.insert(changed.begin(), changed.end());
    if (is_needed() && node_.knows_holders() && state.is(repair_stage::none)) {
        if (are_members_stale_) look_at_members();
        for (auto const& space : std::exchange(changed_, {})) look_at(space);
        take_some();
    }
    // The members of one disk fail together, so a single machine needs no heartbeats.
    detect_failures(!named_.empty() && node_.members.view().disks_of(links().roster.members()) > 1);
    bool const waits = !changed_.empty() || !settling_.empty() || !filling_.empty() || has_estate_;
    if ((waits || detects_failures_) && !std::exchange(is_ticking_, true)) tick_->expires_after(1s, [this] { tick(); });
}

void space_keeper::look_at(std::string const& space) {
    auto const now = node_.context.now();
    auto const waited = settling_.extract(space);
    auto const has_settled = [&, due = waited ? waited.mapped() : now + settling_time] {
        if (now < due) settling_[space] = due;
        return now >= due;
    };
    for (auto* const some : {&named_, &missing_, &at_risk_}) some->erase(space);
    if (is_named(space) && (directory().has_terms(space) || !directory().copies(space).empty())) named_.insert(space);
    if (has_stale_terms(space) && has_settled()) directory().change_terms(space, nullptr);
    // While the entry is pending, the program may have begun a later space.
    if (directory().is_dropped(self(), space) && !directory().is_pending(space)) return let_go(space, {});
    if (directory().terms_of(space).is_lost()) return hold_for_operator(space);
    if (!named_.contains(space) || directory().holders(space).empty()) return;
    auto const facts = facts_of(space);
    if (facts.copies > 1 && keeping::running_copies(members_, facts) < 2) at_risk_.insert(space);
    auto const chosen = keeping::choose_holders(members_, facts);
    if (!holds(space)) {
        if (!chosen.contains(self()) || !has_source(facts)) return;
        // A node that listens may have just joined, and be about to say that it has a file. Its copy is then enough.
        auto const may_join = [&, &linked = links().roster.linked()](auto const& one) {
            return !members_.contains(one.first) && linked.contains(one.first) &&
                   !linked.at(one.first).addresses.empty();
        };
        if (facts.copies == 1 && std::ranges::any_of(facts.holders, may_join) && !has_settled()) return;
        if (facts.is_young && !members_.at(self()).is_on_probation) return take(space); // copies(2) waits for it
        missing_.insert(space);
    } else if (directory().is_pending(space) || !facts.holders.contains(self())) {
        return;
    } else if (node_.spaces.ended().closed().contains(space)) {
        // A closed replica follows no changes, so it cannot be one of several copies.
        bool const is_chosen = chosen.contains(self());
        bool const is_needed = (is_chosen && chosen.size() > 1) || is_only_source(facts, chosen);
        if (has_room() && ((is_chosen && is_handed_over(facts)) || (is_needed && has_settled())))
            node_.spaces.take_up(space);
    } else if (keeping::is_surplus(members_, facts, chosen, self()) && has_settled()) {
        let_go(space, chosen);
    }
}

/// A copy of a lost space may have a part of its data. So it stays open for a restore, but the program loses it.
void space_keeper::hold_for_operator(std::string const& space) {
    if (node_.spaces.ended().closed().contains(space)) return node_.spaces.take_up(space);
    if (!node_.spaces.is_of_program(space)) return;
    if (!node_.context.has_file()) return let_go(space, {});
    settling_[space] = node_.context.now(); // in case it fails
    node_.spaces.end(node_.spaces.at(space), std::nullopt, [](boost::system::error_code) {});
}

// ---- taking and letting go

/// A few at a time, so that the node keeps serving, and a member that returns soon has cost little.
void space_keeper::take_some() {
    std::erase_if(filling_, [this, now = node_.context.now()](auto const& one) {
        auto const& [space, since] = one;
        return now >= since + filling_time || (!directory().is_pending(space) && directory().is_filled(self(), space));
    });
    for (auto* const queue : {&inherited_, &missing_})
        while (filling_.size() < moves_max && !queue->empty()) take(queue->extract(queue->begin()).value());
    auto const is_pending = [this](auto const& one) { return directory().is_pending(one.first); };
    if (has_estate_ && inherited_.empty() && std::ranges::none_of(filling_, is_pending)) {
        has_estate_ = false;
        links().departures.settle_estate();
    }
}

void space_keeper::take(std::string const& space) {
    auto const& holders = directory().holders(space);
    if (holders.empty() || !is_named(space) || holds(space) || dropping_.contains(space) ||
        directory().is_dropped(self(), space) || !has_room())
        return;
    links().lines.keep(space);
    filling_[space] = node_.context.now();
}

/// Without witnesses, it deletes the copy in any case.
void space_keeper::let_go(std::string const& space, std::set<node_id> const& witnesses) {
    if (witnesses.empty() && dropping_.contains(space)) return;
    if (node_.spaces.ended().closed().contains(space)) node_.spaces.take_up(space);
    auto const open = node_.spaces.all().find(space);
    if (open == node_.spaces.all().end() || ending_.contains(space)) return;
    auto const s = open->second;
    settling_[space] = node_.context.now() + settling_time; // in case it fails
    if (!witnesses.empty()) {
        // A drop would lose the rights of this node.
        if (node_.spaces.is_of_program(space) || s->executor() != node_.context.executor ||
            !s->types().registry.with_rights().empty())
            return void(settling_.erase(space));
        auto const is_linked = [&](node_id const& n) { return s->gossip().contact().is_linked(n); };
        if (ending_.size() >= moves_max || !std::ranges::all_of(witnesses, is_linked)) return;
    }
    ending_.insert(space);
    node_.spaces.let_go(s, witnesses,
                        node_.context.guarded([this, space](boost::system::error_code) { ending_.erase(space); }));
}

std::set<node_id> space_keeper::successors(std::string const& space) const {
    auto chosen = keeping::choose_holders(members_, facts_of(space));
    std::erase_if(chosen, [&](node_id const& n) { return members_.at(n).is != keeping::presence::running; });
    return chosen;
}

} // namespace dunlin
