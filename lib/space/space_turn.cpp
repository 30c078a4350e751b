// How a space collects the changes of the program in a turn, and makes an entry of them.
#include "../../crdt/set.hpp"
#include "../../net/system/rare_path.hpp"
#include "../entries/entry_delta.hpp"
#include "../schema/schema.hpp"
#include "space_body.hpp"
#include "space_texts.hpp"
#include <boost/asio/post.hpp>

namespace dunlin {

namespace {
constexpr std::size_t atomic_bytes_max = 3 << 20; // limit for the delta of one atomic; an entry has at most 4 MiB

/// The space whose atomic runs in this thread. An atomic never suspends, so there is at most one.
thread_local space_body const* atomic_now = nullptr;

void only_in(space_body const& s) {
    if (!atomic_now || atomic_now == &s) return;
    auto text = "an atomic of the space " + atomic_now->name() + " changes the space " + s.name() +
                ": an atomic covers one space; use one for each";
    throw_bad_call(text);
}
} // namespace

bool space_body::disk_is_behind() const {
    return store_ && (store_->full() || log_.unsaved_bytes() > setup_.log_bytes);
}

bool space_body::overloaded() const { return changes_ended_ || shut_out_ || disk_is_behind(); }

/// True if the space accepts no entries from peers at the moment. One reason is too many pending deltas: the deltas for
/// cold objects wait in memory until they are written to rows, so entries must not come faster than that.
bool space_body::full() const {
    return shut_out_ || disk_is_behind() || cold_.received.bytes() > setup_.pending_bytes_max() || rows_mislead() ||
           indexes_.hold_back();
}

void space_body::touched(object& o) {
    thread_check::scope inside(threads());
    require(!turn_.is_applying(), "a struct was changed while an entry was being applied");
    if (turn_.empty() && setup_.keep && is_forked())
        throw boost::system::system_error(node_errc::forked, object_text(*o.type, o.key));
    if (stopped_ || changes_ended_) throw boost::system::system_error(node_errc::stopped, object_text(*o.type, o.key));
    only_in(*this);
    if (shut_out_) throw boost::system::system_error(shut_out_, object_text(*o.type, o.key));
    if (&o != schema_.get() && overloaded())
        throw boost::system::system_error(node_errc::overloaded, object_text(*o.type, o.key));
    take_in_turn(o);
}

bool space_body::may_begin_anew(object& o) const {
    return !stopped_ && !changes_ended_ && !turn_.is_applying() && (!atomic_now || atomic_now == this) &&
           o.fields().may_erase(o.value()) && !has_too_many_writers(o.fields(), o.value());
}

void space_body::take_in_turn(object& o) {
    if (turn_.empty()) turn_.begin(stamps_.next());
    if (!turn_.add(o)) return;
    pin(o);
    if (turn_.plan_end()) post([this] { end_turn(); });
}

/// Seals the turn. If the disk is behind, the turn instead stays open until the store next commits. More changes then
/// share one entry, so there is less to write.
void space_body::end_turn() {
    bool answers =
        store_ && !store_error_ && store_->state() == store_state::open && log_.saved_position() < log_.next_position();
    bool waits = answers && turn_.makes_entry() && (store_->half_full() || log_.unsaved_bytes() > setup_.log_bytes / 2);
    turn_.end_has_come(waits);
    if (!rare_path<"turn: it stays open until the next commit">(waits)) seal();
}

/// Adds the types of the changed objects to the schema. This is done at the end of the turn, when it is known which
/// objects are in the entry. Ephemeral values need no schema, and neither do expired objects that were only read. The
/// schema object is changed even if the space is overloaded, because this change is small.
void space_body::describe_turn() {
    for (std::size_t k = 0; k < turn_.size(); ++k)
        if (auto& o = turn_[k]; !o.type->described && o.makes_entry() && !o.was_only_looked_at())
            schema_.describe(*o.type, table_.id(self_).node);
}

std::uint64_t space_body::seal() {
    thread_check::scope inside(threads());
    if (turn_.is_atomic()) throw_bad_call("seal() or snapshot() was called inside an atomic: call it before or after");
    return seal_turn(setup_.thresholds.entry_bytes);
}

void space_body::end_turn_before_a_look() {
    if (!stopped_ && !turn_.is_atomic() && !turn_.is_applying()) seal();
}

/// Makes the entries of the running turn: one, or more if it is larger than `bytes`. Returns the number of the last
/// one; 0 if no entry was made.
std::uint64_t space_body::seal_turn(std::size_t bytes) {
    thread_check::scope inside(threads());
    for (auto o : turn_.drop_unchanged()) unpin(*o);
    if (turn_.empty()) {
        ephemerals_.end_turn();
        return 0;
    }
    describe_turn();
    // The schema goes first, even if it was changed last. The object with the leases goes second, because announcements
    // of presence depend on our lease.
    auto changed = turn_.take({schema_.get(), leases_.get()});
    std::uint64_t made = 0;
    for (std::size_t from = 0; from < changed.size();)
        if (auto number = make_entry(changed, from, bytes)) made = number;
    ephemerals_.end_turn();
    for (auto o : changed) unpin(*o);
    tombstones_.note(entries_.take_tombstones());
    closer_.apply_changes();
    notify_watches();
    return made;
}

/// Makes an entry of the objects from changed[from] on, until it has about `bytes` bytes. Advances `from` past them.
std::uint64_t space_body::make_entry(std::vector<object*> const& changed, std::size_t& from, std::size_t bytes) {
    auto collect = [this](object& o, bool erased) { ephemerals_.collect(o, erased, turn_.stamp()); };
    auto written = entries_.flush(changed, from, bytes, turn_.stamp(), ephemerals_.flushed(), collect);
    if (written.empty()) return 0;
    for (;;) { // too many dependencies for one entry go into extra entries; only the last entry has the deltas
        auto made = entries_.next();
        // The first entry of a run names the last entry of the previous run. It is held back from peers until it and
        // all its dependencies are on disk.
        auto position = publish(made.of, made.prior, store_ && (made.is_first || hold_entry_));
        if (rare_path<"turn: an entry has only dependencies">(!made.is_last)) continue;
        mark_written(written, made.of, position);
        for (auto o : written) note_change(*o, std::exchange(o->changed, 0), false, dot(self_, made.of.number));
        return made.of.number;
    }
}

void space_body::mark_written(std::vector<object*> const& written, entry const& e, std::uint64_t position) {
    if (cold_.has_unknown())
        for (auto o : written) cold_.needs(*o->type, o->key, dot(self_, e.number));
    bool large = false;
    for (auto o : written) large = large || o->counted_bytes >= setup_.thresholds.large_object_bytes;
    if (!store_ || !large) {
        for (auto o : written) mark_dirty(*o, position);
        return;
    }
    each_object_delta(entries_.body().delta, [&](object_delta const& one) {
        mark_dirty(*find(types_.named(one.type), one.key), position, e, entries_.body(), one.delta);
        return true;
    });
}

/// Passes an entry that was applied to the log, the file and the replication machine. `hold`: the entry is sent only
/// when it is on disk.
std::uint64_t space_body::publish(entry const& e, std::uint64_t prior, bool hold) {
    auto slot = table_.find(e.writer);
    auto position = log_.append(dot(slot, e.number), e.stamp, prior, e.body);
    if (!store_)
        log_.trim(setup_.log_bytes);
    else if (!store_error_)
        write_entry(e.writer, log_.at(position), position);
    if (slot == self_) {
        made_.writer = e.writer;
        made_.first = e.number;
        made_.first_stamp = e.stamp;
        made_.prior = prior;
        made_.count = 0;
        made_.bodies.clear();
        made_.add(e.body);
        gossip_->sealed(made_, hold, gossip_.out());
        if (!counts_.made++) counts_.first_stamp = e.stamp;
        if (store_) counts_.saves.made(position, now());
        gossip_.act();
    }
    comparisons_.applied(e);
    if (slot != self_) waits_.check_entries();
    if (on_entry) on_entry(slot != self_);
    return position;
}

void space_body::begin_atomic() {
    if (atomic_now == this)
        throw_bad_call("an atomic was started inside an atomic of the same space: make all changes in one");
    only_in(*this);
    seal();
    inside_atomic_.emplace(threads());
    undo_to_ = &turn_.begin_atomic();
    atomic_now = this;
}

std::uint64_t space_body::commit_atomic() {
    describe_turn();
    auto bytes = turn_.bytes();
    // An entry can name at most writers_erased_max writers. Count those of the turn only if the space knows more.
    bool names_too_many = table_.size() > writers_erased_max && turn_.writers() > writers_erased_max;
    if (bytes > atomic_bytes_max || names_too_many) {
        roll_back();
        throw boost::system::system_error(node_errc::turn_too_large,
                                          "an atomic with " + std::to_string(bytes) + " bytes");
    }
    end_atomic();
    turn_.end_atomic();
    return seal_turn(entry_maker::one_entry);
}

void space_body::roll_back() {
    end_atomic();
    auto changed = turn_.roll_back();
    if (std::find(changed.begin(), changed.end(), schema_.get()) != changed.end())
        for (auto& [name, t] : types_) t->described = t.get() == schema_.get()->type;
    ephemerals_.end_turn();
    for (auto o : changed) unpin(*o);
}

/// After this call, changes are no longer recorded for undo, and other spaces may be changed again.
void space_body::end_atomic() {
    undo_to_ = nullptr;
    atomic_now = nullptr;
    inside_atomic_.reset();
}

} // namespace dunlin
