#include "space_turns.hpp"
#include "../../../crdt/erase_wins.hpp"
#include "../../../crdt/flag.hpp"
#include "../../../crdt/set.hpp"
#include "../../../crdt/type/origins.hpp"
#include "../../../net/explain.hpp"
#include "../../../net/system/rare_path.hpp"
#include "../../call/transaction_mark.hpp"
#include "../context/space_texts.hpp"
#include "../core/entries/entry_delta.hpp"
#include "atomic_now.hpp"

namespace dunlin {

namespace {
constexpr std::size_t atomic_bytes_max = 3 << 20; // limit for the delta of one atomic; an entry has at most 4 MiB

[[noreturn]] void refuse_change(boost::system::error_code why, object const& o) {
    throw boost::system::system_error(why, object_text(*o.type(), o.key));
}

[[noreturn]] void refuse_direct_change(object const& o) {
    if (o.type()->known && !o.type()->ops->is_transactional())
        throw_bad_call(object_text(*o.type(), o.key) +
                       ": its type has become transactional; declare it so in this program");
    throw_bad_call(object_text(*o.type(), o.key) + " is transactional, so only a transaction can change it: use " +
                   "node.transact(function), node.update() or node.erase(), or in Python a method with @dunlin.method");
}

[[gnu::noinline]] void refuse_in_transaction(object const& o) {
    if (o.type()->name.starts_with("dunlin")) return;
    throw_bad_call(object_text(*o.type(), o.key) + " is ordinary, so a transaction could not undo its change; declare "
                                                   "its type as transactional, change it afterwards, or push a job");
}
} // namespace

space_turns::space_turns(space_context& context, space_types& types, space_log& log, gossip_runner& gossip,
                         space_objects& objects)
    : context_(context), types_(types), log_(log), gossip_(gossip), objects_(objects),
      maker_(log.known(), log.dependencies(), context.setup.thresholds), stalls_(context.setup.executor),
      open_(open_turns::of(context.setup.executor)) {}

/// Also finds the previous run of this node, which our first entry has to name.
void space_turns::own() {
    maker_.own(context_.self);
    auto& known = log_.known();
    auto& before = maker_.before;
    for (std::uint32_t s = 0; s < known.size(); ++s) {
        auto& w = context_.table.id(s);
        bool is_earlier_run = known[s].number && w.node == context_.setup.node && s != context_.self;
        if (is_earlier_run && (!before || before->writer.run < w.run))
            before = predecessor{w, known[s].number, known[s].hash};
    }
}

// ---- changes

void space_turns::touched(object& o) {
    thread_check::scope inside(context_.threads());
    bool const as_erase = std::exchange(is_erase_, false) || is_favoured_;
    require(!turn_.is_applying(), "a struct was changed while an entry was being applied");
    if (turn_.empty() && context_.setup.keep && context_.is_forked()) refuse_change(node_errc::forked, o);
    if (!context_.state.allows(activity::change))
        refuse_change(context_.state.is(run_stage::shut_out) ? context_.ended() : context_.stop_reason.code(), o);
    if (o.type()->is_transactional) refuse_direct_change(o);
    if (transaction_mark::now()) refuse_in_transaction(o);
    require_own_atomic();
    // This asks the store, which a stopped node no longer has. So it comes after the check of the state.
    // The schema is changed when a turn ends, which must not fail. That change is small.
    if (lacks_room(as_erase) && &o != types_.schema.get()) {
        if (promise_ == promise::none) refuse_change(log_.why_full(), o);
        promise_ = promise::used;
    }
    if (o.has_lives() && &o != with_new_lives_ && !o.live()) throw_not_found(o.type()->name, o.key);
    take_in_turn(o);
    if (open_) open_->note_touch();
    only_erases_ = only_erases_ && (as_erase || &o == types_.schema.get());
}

void space_turns::warn_once(std::string const& text) {
    constexpr std::size_t warnings_max = 1000;
    if (warnings_.size() == warnings_max || !warnings_.insert(text).second) return;
    node_alarm warning(text, severity::warning, text);
    warning.kind = alarm_kind::setting;
    context_.setup.alarm(warning);
}

void space_turns::require_own_atomic() const {
    if (!atomic_now || atomic_now == &context_) return;
    throw_bad_call("an atomic of the space " + atomic_now->setup.name + " changes the space " + context_.setup.name +
                   ": an atomic covers one space; use one for each");
}

void space_turns::take_in_turn(object& o) {
    if (turn_.empty()) {
        turn_.begin(log_.stamps().next());
        only_erases_ = true;
    }
    if (!turn_.add(o)) return;
    if (o.is_hidden() && o.past()) to_mark_.push_back(&o);
    if (context_.loops.may_have_some() && !o.shows())
        context_.loops.note_created(context_.setup.name, o.type()->name, o.key);
    o.will_change();
    objects_.pin(o);
    if (turn_.is_atomic()) return;
    if (open_ && !std::exchange(is_listed_, true)) open_->add(context_.life(), *this);
    if ((open_ && open_->ends_soon) || !turn_.plan_end()) return;
    context_.post([this] { end_turn(); });
    if (types_.codec.has_file()) stalls_.turn_waits();
}

/// A space that is shut out can still be read, and its expired objects must read as empty.
bool space_turns::may_begin_anew(object& o) const {
    bool is_read = context_.state.allows(activity::change) || context_.state.is(run_stage::shut_out);
    return is_read && !o.type()->is_transactional && !turn_.is_applying() && (!atomic_now || atomic_now == &context_) &&
           o.fields().may_erase(o.value()) && !has_too_many_writers(o.fields(), o.value());
}

/// A full disk must not refuse the note of an erase.
template <class F> auto space_turns::as_erase(F f) {
    is_erase_ = true;
    auto const end = [](bool* is) { *is = false; };
    std::unique_ptr<bool, decltype(end)> const erasing(&is_erase_, end);
    return f();
}

void space_turns::erase(object& o) {
    thread_check::scope inside(context_.threads());
    if (o.type()->is_transactional) refuse_direct_change(o);
    if (transaction_mark::now()) refuse_in_transaction(o);
    if (!o.fields().may_erase(o.value())) refuse_change(node_errc::rights_elsewhere, o);
    if (!o.has_lives()) {
        bool const is_listed = o.was_only_looked_at() && std::ranges::count(to_mark_, &o);
        if (o.is_hidden() || is_listed) return;
        if (has_cascade_in(types_.registry.kinds(), o.type()->name) && o.live())
            as_erase([&] { before_ending(o); }); // for newer programs
        bool const hides = !o.type()->holds_rights && types_.registry.stays_erased(*o.type()) && o.shows() &&
                           as_erase([&] { return before_hiding(o); });
        erase_fields(o);
        if (hides) to_mark_.push_back(&o);
        return;
    }
    auto const* const life = o.made_by()->life_in(o.value());
    if (o.made_by()->is_blank(o.value()) || (life && life->is_ending() && (!o.past() || o.past_kept))) return;
    change_lives(o, [&] {
        as_erase([&] { before_ending(o); });
        is_erase_ = true;
        if (!life) o.made_by()->bar_life(o.value(), 0); // only the schema has the member
        erase_fields(o);
    });
}

void space_turns::set_own_flag(object& o, char const* name) {
    types_.schema.add_own_field(*o.type(), name, "F");
    static_cast<flag*>(o.made_by()->own_field(o.value(), types_.registry.kinds(), name, "F"))->enable();
}

void space_turns::let_erases_win(object_type& type) {
    if (!type.stays_erased && !type.has_lives && !type.holds_rights)
        types_.schema.add_own_field(type, erased_line, "F");
}

/// Only the end of the turn shows whether the program has written an erased object again. One may be listed twice.
void space_turns::mark_erases() {
    for (auto* const o : std::exchange(to_mark_, {})) {
        if (!o->in_turn || o->was_only_looked_at() || o->is_hidden()) continue;
        set_own_flag(*o, o->made_by()->has_begun(o->value()) ? anew_line : erased_line);
    }
}

void space_turns::finish_erase(object& o, version_vector const& known_everywhere) {
    if (o.in_turn) seal();
    auto* const mark = const_cast<void*>(struct_ops::find_own_field(o.value(), erased_line, "F"));
    if (!mark || o.type()->is_transactional) return;
    removal erases;
    flag::of().collect(mark, erases);
    if (!std::ranges::all_of(erases, [&](dot d) { return known_everywhere.covers(d); })) return;
    if (!o.is_hidden()) return static_cast<flag*>(mark)->disable();
    o.has_lives() ? erase(o) : erase_fields(o);
}

template <class F> void space_turns::change_lives(object& o, F f) {
    if (o.type()->is_transactional) refuse_direct_change(o);
    types_.schema.add_own_field(*o.type(), erase_wins::name(), "I");
    with_new_lives_ = &o;
    try {
        f();
    } catch (...) {
        with_new_lives_ = nullptr;
        is_erase_ = false;
        throw;
    }
    with_new_lives_ = nullptr;
}

void space_turns::begin_life(object& o, std::uint64_t id) {
    auto& kinds = types_.registry.kinds();
    change_lives(o, [&] {
        id ? o.made_by()->begin_life(o.value(), id)
           : origins(*o.made_by(), o.value()).record(kinds, origins::in_atomic);
    });
}

void space_turns::bar_life(object& o, std::uint64_t id) {
    change_lives(o, [&] { o.made_by()->bar_life(o.value(), id); });
}

/// A read must not fail, so it leaves the texts as they are if the space takes no change.
void space_turns::seed_texts(object& o) {
    if (o.made_by()->seeding_of(o.value()) == struct_ops::seeding::done || overloaded() || turn_.is_applying()) return;
    if ((atomic_now && atomic_now != &context_) || context_.is_forked()) return;
    transaction_mark::scope const unmarked(nullptr);
    if (o.shows() && !o.type()->is_transactional)
        o.made_by()->seed_texts(o.value(), types_.registry.kinds(), context_.table, context_.self);
}

void space_turns::retract_origins(object& o) {
    origins const all(*o.made_by(), o.value());
    for (seal(); auto const late = all.late(context_.table);) {
        all.erase_units(*late);
        seal();
        bool const is_closed = log_.known().closed().contains(context_.table.id(late->at.slot()));
        std::function const write = [&](delta_writer& f) {
            o.head().dirty = 0;
            all.retract(*late, !is_closed, f, types_.registry.kinds(), context_.table);
        };
        touched(o);
        o.head().dirty = header::undeclared_left;
        maker_.whole_delta = &write;
        seal();
        maker_.whole_delta = nullptr;
    }
}

void space_turns::erase_fields(object& o) {
    auto const bytes = types_.codec.has_file() && o.live() ? o.bytes() : 0;
    is_erase_ = !o.head().dirty;
    o.made_by()->erase(o.value());
    is_erase_ = false;
    o.past_kept = true;
    if (bytes) context_.observer().object_erased(o, bytes);
}

// ---- the end of a turn

void space_turns::end_turn() {
    stalls_.turn_ends();
    turn_.end_has_come();
    seal();
}

void space_turns::end_open_turn() {
    is_listed_ = false;
    if (!turn_.empty()) try_seal();
}

/// Erases are what frees a full disk, so they succeed also if they cannot be kept.
void space_turns::keep_entries() {
    needs_commit_ = false;
    bool const was_unkept = std::exchange(is_unkept_, false);
    if (!log_.must_keep()) return;
    rare_path<"turn: it waits for a commit">();
    if (!log_.commit_now() && was_unkept && !only_erases_ && open_) open_->note_unkept();
}

std::uint64_t space_turns::seal() {
    thread_check::scope inside(context_.threads());
    if (turn_.is_atomic())
        throw_bad_call("frozen(), seal() or snapshot() was called inside an atomic: call it before or after");
    return seal_turn(context_.setup.thresholds.entry_bytes);
}

void space_turns::seal_for_receipt() {
    seal();
    if (!owes_entry_ || !context_.state.allows(activity::change)) return;
    thread_check::scope const inside(context_.threads());
    std::size_t from = 0;
    maker_.flush({}, from, entry_maker::one_entry, log_.stamps().next(), ephemerals_, {});
    while (owes_entry_) publish(maker_.next());
    needs_commit_ = is_unkept_ = false; // it has no change
}

void space_turns::try_seal() {
    if (!context_.is_stopped() && may_seal()) seal();
}

void space_turns::seal_and_hold() {
    holds_entry_ = true;
    seal();
    holds_entry_ = false;
}

void space_turns::hurry_copies(dot change) {
    log_.hurry();
    if (gossip_.has_machine()) gossip_.run([&](auto& m, auto& out) { m.hurry(change, out); });
}

/// Adds the types of the changed objects to the schema. This is done at the end of the turn, when it is known which
/// objects are in the entry. Ephemeral values need no schema, and neither do expired objects that were only read.
void space_turns::describe_types() {
    for (std::size_t k = 0; k < turn_.size(); ++k)
        if (auto& o = turn_[k]; !o.type()->described && o.makes_entry() && !o.was_only_looked_at())
            types_.schema.describe(*o.type());
    if (types_.schema.has_news() && !turn_.empty() && turn_[0].makes_entry()) types_.schema.publish_news();
}

/// Makes the entries of the running turn: one, or more if it is larger than `entry_bytes`. Returns the number of the
/// last one; 0 if no entry was made.
std::uint64_t space_turns::seal_turn(std::size_t entry_bytes) {
    thread_check::scope inside(context_.threads());
    outside_atomic const of_another_space; // the turn was open before that atomic, and its end adds changes
    auto& observer = context_.observer();
    if (!to_mark_.empty()) mark_erases();
    for (auto o : turn_.drop_unchanged()) objects_.unpin(*o);
    if (turn_.empty()) {
        observer.turn_ended();
        return 0;
    }
    if (promise_ == promise::used) promise_ = promise::none;
    describe_types();
    // The reserved objects go first, even if they were changed last. The other deltas cannot be read without the
    // schema, and announcements of presence depend on our lease.
    auto changed = turn_.take(objects_.reserved());
    std::uint64_t made = 0;
    for (std::size_t from = 0; from < changed.size();)
        if (auto number = make_entry(changed, from, entry_bytes)) made = number;
    if (needs_commit_) keep_entries();
    observer.turn_ended();
    for (auto o : changed) objects_.unpin(*o);
    tombstones_ += maker_.take_tombstones();
    observer.changes_ended();
    return made;
}

/// Makes an entry of the objects from changed[from] on, until it has about `entry_bytes`. Advances `from` past them.
std::uint64_t space_turns::make_entry(std::vector<object*> const& changed, std::size_t& from, std::size_t entry_bytes) {
    auto flushed = [this](object& o, bool erased) {
        if (erased && o.pins > 1) o.note_end(); // the turn has one pin
        if (erased || !ephemerals_.empty()) context_.observer().object_flushed(o, ephemerals_, erased, turn_.stamp());
        ephemerals_.clear();
    };
    auto written = maker_.flush(changed, from, entry_bytes, turn_.stamp(), ephemerals_, flushed);
    if (written.empty()) return 0;
    for (;;) { // too many dependencies for one entry go into extra entries; only the last entry has the deltas
        auto made = maker_.next();
        auto position = publish(made);
        if (rare_path<"turn: an entry has only dependencies">(!made.is_last)) continue;
        mark_unsaved(written, made.of, position);
        dot const at(context_.self, made.of.number);
        if (std::ranges::any_of(written, [](object* o) { return !o->type()->name.starts_with("dunlin"); }))
            last_of_program_ = at;
        for (std::size_t k = 0; k < written.size(); ++k)
            context_.observer().object_changed(*written[k], {change_cause::entry, false, maker_.members_of(k), at});
        return made.of.number;
    }
}

/// Passes our entry to the log and to the peers. Returns its position in the log.
std::uint64_t space_turns::publish(entry_maker::made const& made) {
    auto& e = made.of;
    bool const has_file = types_.codec.has_file();
    // The first entry of a run names the last entry of the previous run. It is held back from peers until it and all
    // its dependencies are on disk.
    bool const hold = has_file && (made.is_first || holds_entry_);
    auto const [position, is_kept] = log_.append(e, made.prior, hold);
    is_unkept_ = is_unkept_ || !is_kept;
    auto const& setup = context_.setup;
    // Other workers of the folder may read a held entry only when it is on disk.
    bool const is_hidden = hold && made.is_first && setup.has_folder && !setup.is_shard;
    needs_commit_ = needs_commit_ || is_unkept_ || is_hidden;
    owes_entry_ = owes_entry_ && !made.is_last;
    sent_.writer = e.writer;
    sent_.first = e.number;
    sent_.first_stamp = e.stamp;
    sent_.prior = made.prior;
    sent_.count = 0;
    sent_.bodies.clear();
    sent_.add(e.body);
    auto& counts = context_.counts;
    if (!counts.made++) counts.first_stamp = e.stamp;
    if (has_file) counts.saves.made(position, context_.now());
    if (hold) log_.hurry();
    gossip_.publish(sent_, hold);
    context_.observer().entry_logged(e, false);
    return position;
}

void space_turns::mark_unsaved(std::vector<object*> const& written, entry const& e, std::uint64_t position) {
    if (!types_.codec.has_file()) return;
    auto& saver = objects_.saver();
    if (objects_.cold().has_unknown())
        for (auto o : written) objects_.cold().needs(*o->type(), o->key, dot(context_.self, e.number));
    // Only large objects keep their deltas, so the entry is taken apart only for them.
    if (std::none_of(written.begin(), written.end(), [&](object* o) { return saver.is_large(*o); })) {
        for (auto o : written) saver.changed(*o, position);
        return;
    }
    each_object_delta(maker_.body().delta, [&](object_delta const& one) {
        saver.changed(*objects_.find(types_.registry.named(one.type), one.key), position, e, maker_.body(), one.delta);
        return true;
    });
}

// ---- atomics

void space_turns::require_no_atomic() const {
    if (in_atomic())
        throw_bad_call("this call may wait, so it is not possible inside an atomic; make it before or after");
}

void space_turns::begin_atomic() {
    require_own_atomic();
    seal();
    inside_atomic_.emplace(context_.threads());
    types_.codec.host().set_undo(&turn_.begin_atomic());
    atomic_now = &context_;
    hold_time();
    now_ms(); // so that all objects that exist at its start last until its end
}

std::uint64_t space_turns::commit_atomic() {
    mark_erases();
    describe_types();
    auto bytes = turn_.bytes();
    // An entry can name at most writers_erased_max writers. Count those of the turn only if the space knows more.
    bool names_too_many = context_.table.size() > writers_erased_max && turn_.writers() > writers_erased_max;
    if (bytes > atomic_bytes_max || names_too_many) {
        roll_back();
        throw boost::system::system_error(node_errc::turn_too_large,
                                          "an atomic with " + std::to_string(bytes) + " bytes");
    }
    end_atomic();
    turn_.end_atomic();
    return seal_turn(entry_maker::one_entry);
}

void space_turns::roll_back() {
    to_mark_.clear();
    end_atomic();
    auto changed = turn_.roll_back();
    auto schema = types_.schema.get();
    if (std::find(changed.begin(), changed.end(), schema) != changed.end())
        for (auto& [name, t] : types_.registry) t->described = t.get() == schema->type();
    context_.observer().turn_ended();
    for (auto o : changed) objects_.unpin(*o);
}

/// After this call, changes are no longer recorded for undo, and other spaces may be changed again.
void space_turns::end_atomic() {
    types_.codec.host().set_undo(nullptr);
    atomic_now = nullptr;
    release_time();
    inside_atomic_.reset();
}

} // namespace dunlin
