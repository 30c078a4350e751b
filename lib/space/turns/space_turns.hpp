// Space turns: collects the changes of this node in turns, and makes an entry of each turn.
//
// A turn begins with the first change. It ends when the posted seal runs, when an atomic begins or ends, when seal() is
// called, or before an entry of a peer is applied. So nothing from peers is ever applied in the middle of a turn. On a
// locked_loop, it also ends before a statement or a call returns (open_turns.hpp).
//
// Sealing makes the entry (entry_maker.hpp), gives it to the log and to the gossip, marks the objects as unsaved, and
// then tells the observer. The entry now outlasts the process, because it is in the ring. If it is not, the seal blocks
// until the next commit. If no commit can come, changes are refused while the ring still has room.
//
// In a type that stays erased, an erase sets the flag dunlin.erased, which hides what concurrent writes add. A write to
// a hidden object empties it first, and sets dunlin.anew, so that a late second erase does not hide it again. When
// no concurrent write can come any more, a cleanup erases the flag and the rest (lib/service/rules/cleanup.cpp). These
// are all ordinary changes, so nodes converge in any order, and no key stays behind.
// Threads  Used only on the executor of the space.
//
// Folder lib/space/turns/: how a change becomes an entry, and how the entry of a peer is applied. Read next:
// entry_applier.hpp.
#pragma once
#include "../../call/context_watch.hpp"
#include "../../call/open_turns.hpp"
#include "../objects/space_objects.hpp"
#include "entry_maker.hpp"
#include "turn.hpp"

namespace dunlin {

struct outer_atomic;

class space_turns final : open_turns::member {
public:
    space_turns(space_context& context, space_types& types, space_log& log, gossip_runner& gossip,
                space_objects& objects);
    /// Called when this run has its writer, and the heads are complete.
    void own();

    // ---- whether a change is possible
    /// True if the program's next change would be refused.
    bool overloaded() const { return !context_.state.allows(activity::change) || lacks_room(is_favoured_); }
    /// True if the program has made changes that are not known to be on the disk. Seal the turn first.
    bool has_unsaved_changes() const { return last_of_program_ && !log_.is_saved(last_of_program_); }
    /// While this is set, changes get the room of erases on a full disk. Returns the value before.
    bool favour(bool is) { return std::exchange(is_favoured_, is); }
    /// Admits one turn although the disk is behind. A checkpoint may use up the room that ready() has found.
    void promise_room() { promise_ = promise::given; }
    /// The time for expiries. From its first use, it stands still in an atomic, and in a one_moment.
    std::int64_t now_ms() const {
        if (!time_holds_ || !held_ms_) held_ms_ = context_.now_ms();
        return *held_ms_;
    }
    void hold_time() {
        if (!time_holds_++) held_ms_.reset();
    }
    void release_time() { --time_holds_; }
    bool in_atomic() const { return turn_.is_atomic(); }
    /// False inside an atomic, and while changes of a peer are applied.
    bool may_seal() const { return !turn_.is_atomic() && !turn_.is_applying(); }
    /// True if a feature may change objects now.
    bool may_housekeep() const { return context_.state.allows(activity::housekeep) && may_seal() && !log_.is_full(); }

    // ---- changes. object_host (object.hpp) explains the first three
    void touched(object& o);
    void take_in_turn(object& o);
    bool may_begin_anew(object& o) const;
    /// Throws rights_elsewhere if a bounded counter in the object has rights that are not in this run's pocket.
    void erase(object& o);
    /// For the flags of dunlin's own (crdt/type/field_rules.hpp).
    void set_own_flag(object& o, char const* name);
    /// From now on, an erase in this type wins. Types with lives or bounded counters stay as they are.
    void let_erases_win(object_type& type);
    /// Removes the flag of an erase, with all that it hides, if these entries include that erase.
    void finish_erase(object& o, version_vector const& known_everywhere);
    /// Called before an erase that should win. Returns false if no other node could write meanwhile. It may throw.
    std::function<bool(object&)> before_hiding;
    void seed_texts(object& o);
    /// Seals, and makes entries that retract the later creations (crdt/type/origins.hpp). Needs may_housekeep().
    void retract_origins(object& o);

    // ---- lives (crdt/erase_wins.hpp)
    /// The object must be blank. Life 0 has no beginning, so it begins with its origin.
    void begin_life(object& o, std::uint64_t id);
    void bar_life(object& o, std::uint64_t id);
    /// Called before an erase ends lives. It may change other objects, and may throw.
    std::function<void(object&)> before_ending;
    /// Called for an expired object that only a transaction can erase.
    std::function<void(object const&)> erase_later;
    /// While this is set, guarded fields (crdt/type/field_rules.hpp) may be changed.
    bool may_change_guarded = false;
    object const* new_with_targets = nullptr; // the same for one object, while create_now() fills it

    // ---- the end of a turn
    /// Has the processor fetch the buffers for the next entry.
    void prefetch() const {
        maker_.prefetch();
        prefetch_texts(sent_.bodies);
    }
    /// Ends the running turn and makes its entry. Returns the number of the entry, or 0 if nothing was changed.
    std::uint64_t seal();
    /// Calls f, and then seals. This spares the posted call that would end the turn.
    template <class F> void seal_after(F const& f) {
        bool const ends_here = !context_.is_stopped() && turn_.plan_end();
        try {
            f();
        } catch (...) {
            if (ends_here) end_turn();
            throw;
        }
        if (ends_here) turn_.end_has_come();
        seal();
    }
    /// Seals if that is possible now, so that a reader sees the changes. A reader inside an atomic does not.
    void try_seal();
    /// A transaction of this node has changed the space. So the next receipt needs an entry that depends on it.
    void note_commit() { owes_entry_ = true; }
    /// Seals, and makes that entry if it is still missing.
    void seal_for_receipt();
    /// Seals. The entry is sent only when it is on disk, so that no peer sees what a crash could undo.
    void seal_and_hold();
    /// While this is set, all entries are held back in that way.
    void hold_entries(bool holds) { holds_entry_ = holds; }
    /// Makes this node and its peers commit at once, because somebody waits for copies of the entry.
    void hurry_copies(dot change);
    bool is_on_locked_loop() const { return open_; }

    // ---- atomics
    /// For the atomics inside of the open one. Null until there is one.
    std::shared_ptr<outer_atomic> nested;
    /// For a procedure that may have been spawned inside an atomic. It must not report a change that can be undone.
    void require_no_atomic() const;
    /// For a mistake of the program.
    void warn_once(std::string const& text);
    void begin_atomic();
    /// The objects that the running turn has changed.
    turn const& changed() const { return turn_; }
    std::uint64_t commit_atomic();
    void roll_back();

    // ---- changes of peers
    /// Calls f, which joins them into objects. Meanwhile no object may be changed in any other way.
    template <class F> void apply(F f) {
        turn_.begin_applying();
        f();
        turn_.end_applying();
    }
    /// Counts the tombstones that entries have made since the start. An applier adds those of peers' entries.
    std::size_t& tombstones() { return tombstones_; }

private:
    space_context& context_;
    space_types& types_;
    space_log& log_;
    gossip_runner& gossip_;
    space_objects& objects_;
    turn turn_;
    entry_maker maker_;
    std::optional<thread_check::scope> inside_atomic_;
    std::set<std::string> warnings_;           // those of warn_once()
    series sent_;                              // our last entry; kept here so that turns reuse its buffer
    std::vector<ephemeral_update> ephemerals_; // the values that the object being flushed has set
    std::vector<object*> to_mark_;             // of the running turn; each will be hidden, or is created again
    std::size_t tombstones_ = 0;
    dot last_of_program_; // our last entry with an object that is not dunlin's own
    stall_watch stalls_;
    open_turns* const open_;
    bool is_listed_ = false;    // in open_
    bool needs_commit_ = false; // an entry of the running seal is not kept, or not shown to the other workers
    bool is_unkept_ = false;
    bool only_erases_ = true; // in the running turn
    bool holds_entry_ = false, owes_entry_ = false;
    bool is_erase_ = false; // erase() causes the next call of touched()
    bool is_favoured_ = false;
    enum class promise : std::uint8_t { none, given, used } promise_ = promise::none;
    unsigned time_holds_ = 0;
    mutable std::optional<std::int64_t> held_ms_;
    object const* with_new_lives_ = nullptr; // this call of touched() may find the object missing

    bool lacks_room(bool as_erase) const { return as_erase ? log_.is_full_for_erases() : log_.is_full(); }
    void require_own_atomic() const;
    template <class F> void change_lives(object& o, F f);
    void erase_fields(object& o);
    template <class F> auto as_erase(F f);
    void mark_erases();
    void end_turn();
    void end_open_turn() override;
    void keep_entries();
    void describe_types();
    std::uint64_t seal_turn(std::size_t entry_bytes);
    std::uint64_t make_entry(std::vector<object*> const& changed, std::size_t& from, std::size_t entry_bytes);
    std::uint64_t publish(entry_maker::made const& made);
    void mark_unsaved(std::vector<object*> const& written, entry const& e, std::uint64_t position);
    void end_atomic();
};

} // namespace dunlin
