// Object: a user's struct of fields in memory, together with the data that its space keeps about it. Users hold an
// object through ref<T>.
//
// An object is one block of memory, which never moves. The block has three parts:
//
//   [class object: type, key, pins, list hooks][header][struct of fields]
//
// A ref, a watch or the running turn pins an object, so that it stays in memory. Among the unpinned objects, the least
// recently used is evicted first.
// Size     The first two parts take 192 bytes.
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
#include <string>

namespace dunlin {

class hash_order;
class object;
struct indexed_type;
struct key_order;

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
    /// Throws if a node of the cluster cannot read texts and lists.
    virtual void changes_sequence() const {}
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

/// One type of objects in one space.
struct object_type {
    std::string name;
    std::uint64_t name_hash = 0;
    struct_ops const* ops = nullptr;           // operations of the program's struct, or built from the schema
    bool known = false;                        // the program declares a struct for this type
    bool described = false;                    // the schema of the space lists the fields of this type
    std::uint64_t described_at = 0;            // type_registry::lines_added() at that time
    std::uint32_t number = 0;                  // the number of this type in the file; 0: none yet
    boost::intrusive_ptr<watch_group> watches; // watches of the type; null: none
    bool holds_rights = false;                 // the struct or the schema has bounded counters
    bool has_lives = false;                    // the struct has erase_wins; without a struct, the schema
    bool is_transactional = false;             // the struct, the schema or a peer says so
    bool has_warned_of_counts = false;         // see lib/service/rules/write.cpp
    std::vector<std::size_t> rights;           // offsets of the bounded counters in the program's struct
    /// `may_end`: an object of this type may have a deadline (crdt/expiry.hpp), at any depth. `may_end_below`: it may
    /// have one in an element of a map.
    bool may_end = false, may_end_below = false;
    indexed_type* indexes = nullptr;       // the indexes of this type (indexes.hpp); null: none
    std::shared_ptr<hash_order> by_hash;   // the objects of this type that are in memory
    std::shared_ptr<key_order> by_key;     // the same; null until the type is listed by key
    std::shared_ptr<object> stand_in;      // what a ref shows whose life has ended (lib/pinned.cpp)
    kind_registry const* schema = nullptr; // null for a snapshot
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

class object final : public owner {
public:
    using hook = boost::intrusive::list_member_hook<boost::intrusive::link_mode<boost::intrusive::auto_unlink>>;

    object_host& host;
    object_type* type;
    struct_ops const* made_by; // type->ops when this object was made; type->ops may be replaced later
    std::string key;
    std::uint64_t hash;        // object_hash(type name, key)
    hook used;                 // links this object into the list of unpinned objects (object_cache.hpp)
    hook unsaved;              // links this object into unsaved_objects while it is dirty
    std::uint64_t changed = 0; // fields that watches have yet to be notified of
    std::size_t counted_bytes = 0;
    boost::intrusive_ptr<watch_group> watches; // watches of this object; null: none
    std::unique_ptr<undeclared_fields> undeclared;
    std::unique_ptr<undo_log> past; // undo log that can revert begin_anew()
    std::uint32_t pins = 0;
    std::uint32_t unpinned = 0;              // counts the calls of unpin()
    [[no_unique_address]] save_state saving; // the attribute lets the flags below use its padding
    bool in_turn = false;
    bool leaving = false;         // evicted as soon as its queued state is saved
    bool was_changed : 1 = false; // was changed since the object came into memory
    /// True if the program erased the object after begin_anew() had emptied it. The emptying is then not undone.
    bool past_kept : 1 = false;
    bool is_swept : 1 = false;   // the changes of this turn are those of the expiry sweeper
    bool is_passing : 1 = false; // an iteration has loaded it, so it need not stay after its use

    static object* make(object_host& h, object_type& t, std::string_view key);
    /// The same, for a caller that has computed object_hash() already.
    static object* make(object_host& h, object_type& t, std::string_view key, std::uint64_t key_hash);
    static void destroy(object* o);

    header& head() { return *reinterpret_cast<header*>(this + 1); }
    void* value() { return &head() + 1; }
    void const* value() const { return const_cast<object*>(this)->value(); }
    type_ops const& fields() const { return *made_by; }
    bool live() const { return made_by->live(value()); }
    /// True if the object is live and its deadline has not passed.
    bool shows() const { return made_by->may_end() || undeclared ? made_by->shows(value(), now_ms()) : live(); }
    bool is_over() const { return (made_by->may_end() || undeclared) && made_by->deadline_ms(value()) <= now_ms(); }
    /// Empties an expired object when the program uses it. If the program does not write to the object in the same
    /// turn, the emptying is undone at the end of the turn, and no entry is made.
    void begin_anew();
    /// Called before the program uses the fields.
    void prepare() {
        begin_anew();
        if (undeclared && made_by->converts_to_text()) host.seed_texts(*this);
    }
    bool has_lives() const { return type->has_lives || (undeclared && made_by->life_in(value())); }
    /// The id of the life that it shows; 0 if it has none.
    std::uint64_t life() const;
    /// True if this turn has changed a field that is not ephemeral.
    bool makes_entry() { return head().dirty & ~made_by->ephemeral_marks(); }
    bool was_only_looked_at() const;
    void take_past_back();
    std::int64_t now_ms() const;
    std::size_t bytes() const;

    void touched(header& of) override;
    undo_log* undo(header& of) override;
    undeclared_fields* unknown(header& of, bool make) override;
    void rights_changed(header& of) override;
    std::int64_t now_ms(header& of) override;
    std::int64_t lease_ms(header& of, std::uint32_t writer, std::uint64_t stamp) override;
    void announced(header& of) override;
    void changes_sequence(header& of) override;
    void changes_guarded(header& of, std::string_view name) override;
    void adds_to_value(header& of) override;
    std::string name_of_member(unsigned number) const override;
    bool schema_has(header& of, std::string_view of_type, std::uint32_t id) override;
    writers const* writer_ids(header& of) override;
    owner* read_only() override { return host.read_only(); }

private:
    bool beginning_ : 1 = false;

    object(object_host& h, object_type& t, std::string_view k, std::uint64_t key_hash);
    ~object() = default;
};
static_assert(sizeof(object) % 8 == 0);

} // namespace dunlin
