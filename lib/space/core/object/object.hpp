// Object: a user's struct of fields in memory, together with the data that its space keeps about it. Users hold an
// object through ref<T>.
//
// An object is one block of memory, which never moves. The block has three parts:
//
//   [class object: key, pins, list hook][header][struct of fields]
//
// A ref, a watch or the running turn pins an object, so that it stays in memory. Among the unpinned objects, the least
// recently used is evicted first.
//
// What all objects of a type have in common is in their object_home, to which the header points. What most objects lack
// is in their object_extras, which exist only while they have any of it.
// Size     The first two parts take 88 bytes, and the extras 96.
// Threads  Used only on the executor of the space.
//
// Folder lib/space/core/object/: objects in memory and as bytes, and deltas for those that are not in memory. Read
// next: save_state.hpp (what a row lacks), pending_deltas.hpp (deltas that wait) and object_state.hpp (the bytes).
#pragma once
#include "../../../../crdt/type/struct.hpp"
#include "../watch/watch_group.hpp"
#include "save_state.hpp"
#include <boost/intrusive/list_hook.hpp>
#include <boost/json/fwd.hpp>
#include <forward_list>
#include <string>

namespace dunlin {

class hash_order;
class object;
struct indexed_type;
struct key_order;
struct object_type;

/// What an object needs from its space.
class object_host {
public:
    /// Called when the program first changes the object in this turn. Throws if nothing can be changed now.
    virtual void touched(object& o) = 0;
    /// Adds the object to the turn like touched(), but never throws. Used when an expired object is emptied, which also
    /// happens if the program only reads it.
    virtual void take_in_turn(object& o) = 0;
    /// True if an expired object may be emptied now. False, for example, in an atomic of another space, or if the erase
    /// would not fit into an entry.
    virtual bool may_begin_anew(object& o) const = 0;
    virtual void rights_changed(object& o) = 0;
    /// The wall clock.
    virtual std::int64_t now_ms() const = 0;
    /// The time until which this writer's announcement of its presence is valid (leases.hpp).
    virtual std::int64_t lease_ms(std::uint32_t writer, std::uint64_t stamp) const = 0;
    virtual void announced() = 0;
    /// See owner::read_only().
    virtual owner* read_only() const { return nullptr; }
    /// Throws unless create() or update() is making the change.
    virtual void changes_guarded(object const&, std::string_view /*field*/) const {}
    /// A register is about to save its old value in undo().
    virtual void saves_old_value(object& /*o*/) {}
    virtual bool schema_has(std::string_view /*type*/, std::uint32_t /*field*/) const { return false; }
    /// Fills the texts that were strings before (crdt/changed_from.hpp), if the object may be changed now.
    virtual void seed_texts(object&) {}
    /// The ids of the writers whose changes are in the objects.
    virtual writers& table() = 0;
    /// Adds the ephemeral fields that the schema names but the program's struct does not have.
    virtual void show_undeclared_ephemerals(object const& o, boost::json::object& out) const = 0;
    /// The log in which changes record how to undo them; null outside of an atomic. Not virtual, because every write of
    /// a value calls it.
    undo_log* undo() const { return undo_to_; }
    void set_undo(undo_log* to) { undo_to_ = to; }

protected:
    undo_log* undo_to_ = nullptr;
    ~object_host() = default;
};

/// The owner of the structs of all objects that have this host, this type and these operations.
class object_home final : public owner {
public:
    object_host& host;
    object_type& type;
    struct_ops const& made_by;   // type.ops when the home was made; type.ops may be replaced later
    object_home* of_snapshots{}; // see snapshots.cpp

    object_home(object_host& h, object_type& t);
    object_home(object_home const&) = delete;
    object_home& operator=(object_home const&) = delete;
    ~object_home() = default;

    void touched(header& of) override;
    undo_log* undo(header& of) override;
    undeclared_fields* unknown(header& of, bool make) override;
    void rights_changed(header& of) override;
    std::int64_t now_ms(header& of) override;
    std::int64_t lease_ms(header& of, std::uint32_t writer, std::uint64_t stamp) override;
    void announced(header& of) override;
    void changes_guarded(header& of, std::string_view name) override;
    void adds_to_value(header& of) override;
    bool is_transactional(header&) override { return made_by.is_transactional(); }
    std::string name_of_member(unsigned number) const override;
    field_place place_of(header& of, unsigned member) override;
    bool schema_has(header& of, std::string_view of_type, std::uint32_t id) override;
    writers const* writer_ids(header& of) override;
    owner* read_only() override { return host.read_only(); }
};

/// One type of objects in one space.
struct object_type {
    std::forward_list<object_home> homes; // first, because the members below may have objects
    std::string name;
    std::uint64_t name_hash = 0;
    struct_ops const* ops = nullptr;           // operations of the program's struct, or built from the schema
    struct_ops const* accepted = nullptr;      // the same, once it has passed the check against the cluster's schema
    bool known = false;                        // the program declares a struct for this type
    bool described = false;                    // the schema of the space lists the fields of this type
    std::uint64_t described_at = 0;            // type_registry::lines_added() at that time
    std::uint32_t number = 0;                  // the number of this type in the file; 0: none yet
    boost::intrusive_ptr<watch_group> watches; // watches of the type; null: none
    bool holds_rights = false;                 // the struct or the schema has bounded counters
    bool has_lives = false;                    // the struct has erase_wins; without a struct, the schema
    bool is_transactional = false;             // the struct, the schema or a peer says so
    bool stays_erased = false;                 // the schema has the line dunlin.erased
    std::vector<std::size_t> rights;           // offsets of the bounded counters in the program's struct
    /// `may_end`: an object of this type may have a deadline (crdt/expiry.hpp), at any depth. `may_end_below`: it may
    /// have one in an element of a map.
    bool may_end = false, may_end_below = false;
    indexed_type* indexes = nullptr;       // the indexes of this type (indexes.hpp); null: none
    std::shared_ptr<hash_order> by_hash;   // the objects of this type that are in memory
    std::shared_ptr<key_order> by_key;     // the same; null until the type is listed by key
    std::shared_ptr<object> stand_in;      // what a ref shows whose life has ended (lib/pinned.cpp)
    kind_registry const* schema = nullptr; // null for a snapshot
    peer_rules const* peers = nullptr;     // null if its objects take no changes
};

/// Names one object, in memory or not. Ordered by name, never by address, so that the order is reproducible.
struct type_and_key {
    object_type* type;
    std::string key;
    friend bool operator==(type_and_key const&, type_and_key const&) = default;
    friend bool operator<(type_and_key const& a, type_and_key const& b) {
        return a.type != b.type ? a.type->name < b.type->name : a.key < b.key;
    }
};

using object_hook = boost::intrusive::list_member_hook<boost::intrusive::link_mode<boost::intrusive::auto_unlink>>;

struct snapshot_unpinner {
    void operator()(object* snapshot) const;
};

struct object_extras {
    object& of;
    object_hook unsaved{}; // links the object into unsaved_objects while it is dirty
    std::unique_ptr<undeclared_fields> undeclared{};
    boost::intrusive_ptr<watch_group> watches{};           // of this object
    std::unique_ptr<undo_log> past{};                      // can revert begin_anew()
    std::unique_ptr<object, snapshot_unpinner> snapshot{}; // until the object changes (snapshots.hpp)
    [[no_unique_address]] save_state saving{};
    std::uint32_t further_uses = 0; // see object::count_use()
    std::uint32_t ends = 0;         // see object::ends()
};

class object final {
public:
    std::string key;
    std::uint64_t hash : 41; // object_hash(type name, key)
    bool in_turn : 1 = false;
    bool leaving : 1 = false;     // evicted as soon as its queued state is saved
    bool was_changed : 1 = false; // was changed since the object came into memory
    /// True if the program erased the object after begin_anew() had emptied it. The emptying is then not undone.
    bool past_kept : 1 = false;
    bool is_swept : 1 = false;      // the changes of this turn are those of the expiry sweeper, or of a purge
    bool is_passing : 1 = false;    // an iteration has loaded it, so it need not stay after its use
    bool is_measured : 1 = false;   // it has not changed since `counted_bytes` was set
    bool was_copied : 1 = false;    // it has kept a snapshot, and probably will again
    bool is_pointed_at : 1 = false; // an index in memory may have its address

private:
    static constexpr unsigned use_bits = 12;
    bool beginning_ : 1 = false, has_undeclared_ : 1 = false;
    std::uint32_t uses_ : use_bits = 0;
    std::unique_ptr<object_extras> extras_;

public:
    object_hook used;       // links this object into the list of unpinned objects (object_cache.hpp)
    std::uint32_t pins = 0; // a snapshot has one more, and changes this atomically
    std::uint32_t counted_bytes = 0;

    /// The host must outlive the type, or else have a home of its own.
    static object* make(object_host& h, object_type& t, std::string_view key);
    /// The same, for a caller that has computed object_hash() already.
    static object* make(object_host& h, object_type& t, std::string_view key, std::uint64_t key_hash);
    /// The block has `room` further bytes behind the struct.
    static object* make(object_home& home, std::string_view key, std::uint64_t key_hash, std::size_t room = 0);
    static void destroy(object* o);
    static object& with(header& h) { return reinterpret_cast<object*>(&h)[-1]; }

    object_home& home() const { return *static_cast<object_home*>(const_cast<object*>(this)->head().up); }
    object_host& host() const { return home().host; }
    object_type* type() const { return &home().type; }
    struct_ops const* made_by() const { return &home().made_by; }

    // ---- the extras. Reading one of them makes none
    undeclared_fields* undeclared() const { return has_undeclared_ ? extras_->undeclared.get() : nullptr; }
    watch_group* watches() const { return extras_ ? extras_->watches.get() : nullptr; }
    undo_log* past() const { return extras_ ? extras_->past.get() : nullptr; }
    object* kept_snapshot() const { return extras_ ? extras_->snapshot.get() : nullptr; }
    save_state const& saving() const { return extras_ ? extras_->saving : nothing_to_save; }
    bool is_among_unsaved() const { return extras_ && extras_->unsaved.is_linked(); }
    object_extras& extras() { return extras_ ? *extras_ : make_extras(); }
    /// How often it was erased while refs had it. Without a life, only this tells it from a later object of its key.
    std::uint32_t ends() const { return extras_ ? extras_->ends : 0; }
    void note_end() {
        if (!has_lives()) ++extras().ends;
    }
    /// Frees the extras if all of them are unused.
    void tidy();
    /// Counts a use, and returns the number of uses so far.
    std::uint32_t count_use();

    /// Call it before the fields change in any way that a program can see.
    void will_change() {
        is_measured = false;
        if (kept_snapshot()) extras_->snapshot.reset();
    }

    header& head() { return *reinterpret_cast<header*>(this + 1); }
    void* value() { return &head() + 1; }
    void const* value() const { return const_cast<object*>(this)->value(); }
    type_ops const& fields() const { return *made_by(); }
    bool live() const { return made_by()->live(value()); }
    /// True if the object is live and its deadline has not passed.
    bool shows() const { return made_by()->may_end() || undeclared() ? made_by()->shows(value(), now_ms()) : live(); }
    /// True if it was erased, and may hold what others have written meanwhile (lib/space/turns/space_turns.hpp).
    bool is_hidden() const { return undeclared() && struct_ops::is_hidden(value()); }
    /// True if it has expired, or is hidden.
    bool is_over() const {
        return (made_by()->may_end() || undeclared()) && (is_hidden() || made_by()->deadline_ms(value()) <= now_ms());
    }
    /// Empties an object that is over when the program uses it. If the program does not write to it in the same
    /// turn, the emptying is undone at the end of the turn, and no entry is made.
    void begin_anew();
    /// Called before the program uses the fields.
    void prepare() {
        begin_anew();
        if (undeclared() && made_by()->converts_to_text()) host().seed_texts(*this);
    }
    bool has_lives() const { return type()->has_lives || (undeclared() && made_by()->life_in(value())); }
    /// The id of the life that it shows; 0 if it has none.
    std::uint64_t life() const;
    /// True if this turn has changed a field that is not ephemeral.
    bool makes_entry() { return head().dirty & ~made_by()->ephemeral_marks(); }
    bool was_only_looked_at() const;
    void take_past_back();
    std::int64_t now_ms() const;
    /// With its snapshot.
    std::size_t bytes() const;

private:
    friend class object_home;
    static save_state const nothing_to_save;

    object(std::string_view k, std::uint64_t key_hash) : key(k), hash(key_hash & ((1ULL << 41) - 1)) {}
    ~object() = default;
    object_extras& make_extras();
};
static_assert(sizeof(object) % 8 == 0 && sizeof(object) <= sizeof(std::string) + 40);

} // namespace dunlin
