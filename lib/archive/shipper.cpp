#include "shipper.hpp"
#include "../../net/system/rare_path.hpp"

namespace dunlin::archiving {

using namespace std::chrono_literals;

namespace {
constexpr nanoseconds look_pause = 200ms;
/// The writer normally needs a look, a pause between segments and two requests.
constexpr nanoseconds overdue_after = 2500ms;
} // namespace

/// It runs on the executor of the space.
class shipper::space_watch final : public space_observer {
public:
    std::function<void()> on_change, on_end;
    bool is_reported = false; // until the next look

    void entry_logged(entry const&, bool) override { report(); }
    void state_joined(std::map<std::string, changes_by_key> const&) override { report(); }
    void runs_closed() override { report(); }
    void stopped() override { on_end(); }

private:
    void report() {
        if (!std::exchange(is_reported, true)) on_change();
    }
};

// ---- spaces

void shipper::follow(space_set::body const& s) {
    auto const name = s->name();
    if (name == "dunlin") return;
    auto& one = all_[name];
    one.ended_at.reset();
    one.is_discarded = false;
    one.watch = std::make_shared<space_watch>();
    auto const on_node = [to = parts_.node.context.executor, node = parts_.node.context.body](auto f) {
        boost::asio::post(to, while_alive(node, std::move(f)));
    };
    one.watch->on_change = [this, on_node, name] { on_node([this, name] { changed(name); }); };
    one.watch->on_end = [this, on_node, name, &space = *s, of = std::weak_ptr(one.watch)] {
        on_node([this, name, of, last = collect_last(space)] { ended(name, of, last); });
    };
    boost::asio::post(s->executor(), [s, watch = std::weak_ptr(one.watch)] { s->features().attach(watch); });
    changed(name);
}

void shipper::changed(std::string const& name) {
    all_[name].ledger.note_change(last_ticket_, parts_.now());
    busy_.insert(name);
    wake_.set();
}

/// A shard may have moved as a state, so that its new holder lacks these entries in its log.
void shipper::ended(std::string const& name, std::weak_ptr<space_watch> const& of, collected const& last) {
    if (parts_.node.context.state.is(node_stage::stopped) || !last.has) return;
    if (!all_.contains(name) || all_[name].watch != of.lock() || !all_[name].watch) return;
    changed(name);
    auto& ledger = all_[name].ledger;
    ledger.saw(*last.has);

    for (auto const& entries : last.entries) {
        auto const done = ledger.archived_or_taken();
        if (!ships() || done.has(entries.writer, entries.last()) || entries.first > done[entries.writer] + 1) continue;
        rare_path<"archive: a space ends with entries to upload">();
        pack({name, parts_.shard_count(name), {above(entries, done[entries.writer])}});
    }
    send();
}

void shipper::discarded(std::string const& name, extent const& had) {
    auto& one = all_[name];
    changed(name);
    one.ledger.saw(had);
    one.is_discarded = true;
    look_at_ended(name);
}

void shipper::note_drop(std::string const& name) {
    rare_path<"archive: a space is dropped">();
    auto& one = all_.at(name);
    drops_.emplace(ticket(), drop{name, one.ledger.held(), parts_.wall_now()});
    one.ledger.saw({});
    one.ledger.forgive();
    one.is_discarded = false;
    save_drops();
}

/// The write is queued before drop() begins to wait for the disk.
void shipper::save_drops() {
    if (std::exchange(are_drops_unsaved_, true)) return;
    boost::asio::post(parts_.node.context.executor, parts_.node.context.guarded([this] {
        are_drops_unsaved_ = false;
        encoder out;
        for (auto const& [number, one] : drops_) out.bytes(one.space), one.had.write(out), out.i(one.at.count());
        if (auto const& file = parts_.node.file; file.store() && !file.is_doubtful())
            file.store()->write(meta_write{meta_unarchived_drops, out.take()});
    }));
}

void shipper::pack_drops() {
    for (auto& [number, one] : drops_) {
        if (!generation_.id() || std::exchange(one.is_packed, true)) continue;
        if (!all_.contains(one.space)) busy_.insert(one.space); // so that it is forgotten again
        pack({.space = one.space, .dropped = one.had, .dropped_at = one.at});
        packed_.drops.push_back(number);
    }
}

void shipper::recall_drops(bytes_view saved) {
    for (decoder in(saved); parts_.uploads() && in.ok() && !in.done();) {
        drop one{std::string(in.bytes()), extent::read(in), milliseconds(in.i())};
        if (in.ok()) drops_.emplace(ticket(), std::move(one));
    }
}

void shipper::start(decoder& saved) {
    generation_id_ = generation_.id();
    for (auto n = saved.done() ? 0 : saved.count(); n && saved.ok(); --n) {
        std::string const name(saved.bytes());
        auto const archived = extent::read(saved);
        if (saved.ok() && parts_.node.spaces.holds(name)) all_[name].ledger.note_archived(archived);
    }
    for (auto const& [name, stored] : parts_.node.spaces.ended().closed()) {
        writers table;
        heads known(table);
        if (decoder in(stored.heads); !stored.heads.empty() && !known.read_whole(in)) continue;
        changed(name);
        all_[name].ledger.saw(extent::of(known));
    }
}

void shipper::write(encoder& out) const {
    out.u(all_.size());
    for (auto const& [name, one] : all_) out.bytes(name), one.ledger.archived().write(out);
}

void shipper::generation_changed() {
    if (std::exchange(generation_id_, generation_.id()) != generation_id_) {
        send();
        outbox_.clear();
        untold_.clear();
        base_mark_ = 0;
        for (auto& [name, one] : all_) {
            one.ledger.forget_archived();
            one.first_asked_at.reset();
            changed(name);
            if (!parts_.node.spaces.all().contains(name)) one.ledger.saw(one.ledger.held());
        }
    }
    if (auto const* const base = generation_.base(); base && base->name.mark != base_mark_) {
        bool const is_first = !std::exchange(base_mark_, base->name.mark);
        for (auto& [name, one] : all_) {
            if (one.gap_since || (is_first && one.ledger.archived().numbers.empty())) rely_on_base(name);
            one.gap_since.reset();
        }
    }
    ++version_;
    wake_.set();
    outbox_.wake();
    on_progress();
}

/// Otherwise the log gets also the entries that a base has, because the times before that base need them.
void shipper::rely_on_base(std::string const& name) {
    if (auto const* const base = generation_.base(); base && base->spaces.contains(name))
        all_.at(name).ledger.note_archived(base->spaces.at(name).has);
}

void shipper::hurry() {
    is_hurried_ = true;
    wake_.set();
}

// ---- questions

bool shipper::has_archived(std::uint64_t ticket, std::string const& space) const {
    auto const owes = [&](std::string const& name) {
        auto const it = all_.find(name);
        return it != all_.end() &&
               (it->second.ledger.has_debts(ticket) || (it->second.parcels && !parts_.node.spaces.holds(name)));
    };
    for (auto const& [number, one] : drops_)
        if (number < ticket && (space.empty() || one.space == space)) return false;
    return space.empty() ? std::ranges::none_of(busy_, owes) : !owes(space);
}

nanoseconds shipper::lag() const {
    auto const now = parts_.now();
    auto oldest = now;
    for (auto const& name : busy_) oldest = std::min(oldest, all_.at(name).ledger.oldest_debt().value_or(now));
    return std::max<nanoseconds>(now - oldest, drops_.empty() ? 0ms : parts_.wall_now() - drops_.begin()->second.at);
}

/// A peer that has the entries gets some time to upload them.
bool shipper::needs_base() const {
    return std::ranges::any_of(busy_, [this](std::string const& name) {
        auto const& one = all_.at(name);
        return one.ledger.has_debts() && one.gap_since && parts_.now() >= *one.gap_since + (is_hurried_ ? 500ms : 3s);
    });
}

std::map<std::string, extent> shipper::held() const {
    std::map<std::string, extent> found;
    for (auto const& [name, one] : all_)
        if (!one.is_discarded) found[name] = one.ledger.held();
    return found;
}

extent const* shipper::held(std::string const& space) const {
    auto const it = all_.find(space);
    return it == all_.end() || !it->second.ledger.was_seen() ? nullptr : &it->second.ledger.held();
}

bool shipper::has_seen_all() const {
    return std::ranges::all_of(
        all_, [this](auto const& one) { return one.second.ledger.was_seen() || !parts_.node.spaces.holds(one.first); });
}

// ---- peers

bool shipper::is_holder(node_id const& n, std::string const& space) const {
    auto* const links = parts_.node.members.links();
    return !space_directory::lists(space) || (links && links->lines.directory().holders(space).contains(n));
}

/// A named space is discarded only when all its copies go.
bool shipper::has_other_holders(std::string const& space) const {
    auto* const links = parts_.node.members.links();
    return links && parts_.shard_count(space) && links->lines.has_other_holders(space) &&
           !parts_.node.members.catalog().of(read_shard_name(space)->first).common.is_dropped;
}

void shipper::tell(node_id const& to, news const& about) {
    encoder out;
    out.u(generation_id_);
    for (auto const& [name, archived] : about) out.bytes(name), archived.write(out);
    if (!about.empty()) parts_.peers.tell(to, topic::archived, out.view());
}

void shipper::tell_news() {
    auto const all = std::exchange(untold_, {});
    for (auto const& peer : parts_.peers.all()) {
        news theirs;
        for (auto const& one : all)
            if (is_holder(peer.first, one.first)) theirs.insert(one);
        tell(peer.first, theirs);
    }
}

void shipper::tell_archived(node_id const& to, bytes_view question) {
    news known;
    for (decoder in(question); !in.done();)
        if (auto const it = all_.find(std::string(in.bytes())); it != all_.end())
            known[it->first] = it->second.ledger.archived();
    if (parts_.uploads()) tell(to, known);
}

void shipper::take_archived(bytes_view message) {
    decoder in(message);
    if (in.u() != generation_id_) return;
    while (!in.done()) {
        auto const it = all_.find(std::string(in.bytes()));
        auto const archived = extent::read(in);
        if (in.ok() && it != all_.end()) it->second.ledger.note_archived(archived);
    }
    ++version_;
    on_progress();
}

/// News may have come before this node had the space, or while a link was down.
void shipper::ask_peers() {
    auto const now = parts_.now();
    encoder question;
    for (auto const& name : busy_) {
        auto& one = all_.at(name);
        auto const since = one.ledger.oldest_debt();
        if (!since || (one.first_asked_at && now < std::max(*since + overdue_after - 500ms, one.asked_at + 2s)))
            continue;
        if (!one.first_asked_at && one.ledger.held().numbers.empty()) continue;
        one.first_asked_at = one.first_asked_at.value_or(now);
        one.asked_at = now;
        question.bytes(name);
    }
    if (!question.size()) return;
    for (auto const& n : parts_.peers.uploaders()) parts_.peers.tell(n, topic::tell_archived, question.view());
}

// ---- looking

void shipper::pack(portion part) {
    part.copies = parts_.copies_of(part.space);
    encoder out;
    part.write(out);
    packed_.parcel.portions += out.view();
    packed_.parcel.earliest = std::min(packed_.parcel.earliest, part.earliest());
    auto& one = all_[part.space];
    one.parcels += !packed_.taken.contains(part.space);
    auto& taken = packed_.taken[part.space];
    for (auto const& entries : part.entries) {
        taken.raise(entries.writer, entries.last());
        one.ledger.note_taken(entries.writer, entries.last());
    }
}

void shipper::send() {
    auto packed = std::exchange(packed_, {});
    if (packed.taken.empty()) return;
    packed.parcel.on_end = [this, taken = std::move(packed.taken), drops = std::move(packed.drops)](bool is_archived) {
        for (auto const number : drops)
            is_archived ? void(drops_.erase(number)) : void(drops_.at(number).is_packed = false);
        if (is_archived && !drops.empty()) save_drops();
        for (auto const& [name, entries] : taken) {
            --all_.at(name).parcels;
            if (!is_archived) continue;
            all_.at(name).ledger.note_archived(entries);
            untold_[name].join(entries);
        }
        ++version_;
        boost::asio::post(parts_.node.context.executor, parts_.node.context.guarded([this] { tell_news(); }));
        on_progress();
    };
    outbox_.add(std::move(packed.parcel));
}

/// The ledger of a dropped space stays for a minute, because its new holders may ask for it.
void shipper::look_at_ended(std::string const& name) {
    auto& one = all_.at(name);
    auto const now = parts_.now();
    if (parts_.node.spaces.holds(name)) { // it is closed, so its log cannot be read
        if (one.ledger.has_debts() && !one.parcels) rely_on_base(name);
        if (one.ledger.has_debts() && !one.parcels) one.gap_since = one.gap_since.value_or(now);
        if (!one.ledger.has_debts()) busy_.erase(name);
        return;
    }
    if (one.is_discarded && !has_other_holders(name) && parts_.uploads()) note_drop(name);
    if (one.parcels) return;
    one.ledger.forgive();
    one.ended_at = one.ended_at.value_or(now);
    if (now < *one.ended_at + 1min) return;
    busy_.erase(name);
    all_.erase(name);
}

/// Returns true if the space has more to upload.
awaitable<bool> shipper::look(std::string name) {
    if (!parts_.node.spaces.all().contains(name)) co_return look_at_ended(name), false;
    auto const now = parts_.now();
    auto const id = generation_id_;
    auto const& before = all_.at(name);
    auto const uploaders = parts_.peers.uploaders();
    collect_order const order{before.ledger.archived_or_taken(),
                              before.ledger.owed_since(now - overdue_after),
                              uploaders,
                              before.first_asked_at && (uploaders.empty() || now >= *before.first_asked_at + 500ms),
                              is_hurried_,
                              ships() ? parts_.limits().archive_file_bytes : 0};
    space_work<collected> const work = [order, watch = before.watch](space_body& s, auto const& done) {
        watch->is_reported = false;
        collect(s, order, done);
    };
    collected found;
    try {
        found = co_await spaces_.visit(name, work, 2s);
    } catch (failure const&) { co_return false; }
    auto& one = all_.at(name);
    if (!found.has || id != generation_id_) co_return false;
    one.ledger.saw(std::move(*found.has));
    if (order.budget_bytes)
        one.gap_since = rare_path<"archive: the log lacks entries">(found.has_gap) ? one.gap_since.value_or(now)
                                                                                   : std::optional<nanoseconds>();
    if (found.has_gap) rely_on_base(name);
    if (!found.entries.empty()) pack({name, parts_.shard_count(name), std::move(found.entries)});
    if (!one.ledger.has_debts()) busy_.erase(name);
    co_return found.has_more;
}

awaitable<void> shipper::run() {
    for (;;) {
        if (busy_.empty() && drops_.empty()) co_await wake_.wait();
        bool has_more = false;
        auto const due = busy_;
        for (auto const& name : due) {
            if (!all_.contains(name)) continue;
            bool const is_cut = co_await look(name);
            has_more = has_more || is_cut;
            if (packed_.parcel.portions.size() >= parts_.limits().archive_file_bytes) send();
        }
        pack_drops();
        send();
        ask_peers();
        on_progress();
        nanoseconds const pause = has_more ? 1ms : is_hurried_ ? 10ms : look_pause;
        co_await parts_.tasks.sleep(pause);
    }
}

} // namespace dunlin::archiving
