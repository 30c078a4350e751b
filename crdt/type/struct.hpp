// Struct: the operations (type_ops.hpp) of a user's struct of fields. It lists the members with names, kinds and
// offsets.
//
// A delta and a state name each member by its id. They are encoded as follows (notation: bytes/codec.hpp):
//   delta := u 2 * n + erased | [u m, m x {u writer, u number}] | n x {id 4, bytes delta}, by id
//   state := u n, n x {id 4, bytes state}, by id
//
// In memory, a struct always follows a header: [header][struct]. A struct inside a struct is flattened: its members
// become members of the outer one, called "outer.inner". Members that the program does not declare are in the owner's
// undeclared fields. They are joined, stored and erased like the others. Empty members are not encoded, so adding a
// member to a program changes no state.
//
// struct.cpp has turns, deltas and deadlines. The other files struct_*.cpp have states, JSON, ephemerals, lives,
// conversions and retypings.
#pragma once
#include "field_rules.hpp"
#include "kind_registry.hpp"
#include "type_ops.hpp"
#include "undeclared_fields.hpp"
#include <span>
#include <vector>

namespace dunlin {

class erase_wins;
struct operation;

class struct_ops final : public type_ops {
public:
    /// The bits of all members, for a change that may concern any of them.
    static constexpr std::uint64_t all_members = ~std::uint64_t(0) >> 1;
    struct member {
        std::string name;
        std::uint32_t id;
        std::size_t offset;
        type_ops const* type;
        unsigned number; // position in the declaration; selects the bit in `dirty`
        field_rules const* rules = nullptr;
        std::shared_ptr<field_description const> description{}; // may be null if the kind says all
        bool is_indexed = false;

        bool is_guarded() const { return rules && rules->is_guarded(); }
    };
    /// A type without members of its own: all fields are undeclared.
    explicit struct_ops(std::string name);
    /// `maker` and `destroyer` construct and destroy the C++ struct. They are null for a type that has none.
    struct_ops(std::string name, std::size_t size, void (*maker)(void*), void (*destroyer)(void*),
               std::vector<member> members, std::shared_ptr<field_description const> keys = {},
               std::string_view dropped = {}, std::string key_name = {});

    std::string const& name() const { return name_; }
    std::vector<member> const& members() const { return members_; } // sorted by id
    /// True if a member reads as something else than zero while it is empty.
    bool has_defaults() const { return has_defaults_; }
    /// False for a dynamic type.
    bool is_struct() const { return make_; }
    /// True for two dynamic types that differ only in their logical types. Each can use the objects of the other.
    bool has_layout_of(struct_ops const& other) const;
    /// Null if any string can be the key of an object.
    std::shared_ptr<field_description const> const& keys() const { return keys_; }
    /// The attribute that shows the key like a field. Empty if there is none.
    std::string const& key_name() const { return key_name_; }
    /// The stored names whose values the program gives up: fields, their members, types and spaces.
    std::vector<std::string> const& dropped() const { return dropped_; }
    /// These two are about the declaration of the program: see description.hpp.
    bool checks_new_objects() const { return checks_new_objects_; }
    bool has_secrets() const { return has_secrets_; }
    /// True if the field with this id, which may be undeclared, or its earlier field has a value.
    bool has_value(void const* v, std::uint32_t id) const;
    /// True if the member has no value. A change of a unique pair writes both fields, so an empty one counts there too.
    bool lacks_first_value(void const* v, member const& m) const;
    /// Null if there is none.
    member const* with_number(unsigned number) const;
    /// The member at this offset.
    member const& at_offset(std::size_t offset) const;
    unsigned number_at(std::size_t offset) const { return at_offset(offset).number; }

    struct_ops const* nested() const override { return this; }
    void make(void* v) const override;
    void destroy(void* v) const override;
    void attach(void* v, header& h, unsigned member) const override;
    bool live(void const* v) const override;
    bool may_end() const override { return may_end_; }
    /// The earliest deadline of the expiries among its members.
    std::int64_t deadline_ms(void const* v, deadline_setters* set_by = nullptr) const override;
    /// Erases the whole struct in this turn, also its deadline. Later writes have no deadline until a new one is set.
    void begin_anew(void* v) const;
    /// True if something was written, or a deadline was set, since begin_anew.
    bool has_begun(void const* v) const;
    bool shows(void const* v, std::int64_t now_ms) const override;
    /// What lets the struct exist, if its own deadline is left aside. `timed`: only elements that may expire.
    enum class support : std::uint8_t { none, timed, lasting };
    /// `undeclared_may_end`: the structs in undeclared fields may have deadlines, which their operations do not know.
    support support_of(void const* v, bool undeclared_may_end) const;
    void end(void* v, expiry_walk& e) const override;
    bool vacant(void const* v) const override;
    bool flush(void* v, delta_writer& f) const override;
    std::size_t weigh(void const* v) const override;
    void rollback(void* v) const override;
    /// It leaves out lives, and changes of undeclared fields.
    redo_step redo(void const* v) const override;
    void erase(void* v) const override;
    bool may_erase(void const* v) const override;
    void collect(void const* v, removal& r) const override;
    void check(delta_validator& c) const override;
    void join_delta(void* v, delta_reader& a) const override;
    void drop(void* v, removal const& r) const override;
    void join(void* v, void const* other, join_context const& j) const override;
    void fold(void* v, folded_runs const& d) const override;
    void sweep(void* v, tombstone_walk& w) const override;
    bool holds_sequence(void const* v) const override;
    bool may_forget() const override { return may_forget_; }
    /// It leaves out undeclared fields.
    void freeze(void const* from, void* to, owner& refusing) const override;
    void each_slot(void const* v, slot_set& s) const override;
    void encode(void const* v, state_writer& s) const override;
    void decode(void* v, state_reader& l) const override;
    void to_json(void const* v, boost::json::value& out) const override;
    void apply(applying& a) const override;
    std::size_t heap_bytes(void const* v) const override;

    /// Watches are told which members have changed by a mask of bits. Returns the bit of the member with this number.
    /// Members from number 62 on share one bit.
    static std::uint64_t bit(unsigned number) { return std::uint64_t(1) << (number < 62 ? number : 62); }
    std::uint64_t touched_by(bytes_view delta) const;
    /// The bits of header::dirty that only ephemerals can set.
    std::uint32_t ephemeral_marks() const { return ephemeral_marks_; }
    /// The members that may contain ephemerals, as a mask for watches (see bit()).
    std::uint64_t ephemeral_members() const { return ephemeral_members_; }
    /// The member with this id, if it may contain ephemerals; otherwise null.
    member const* ephemeral_at(std::uint32_t id) const;
    ephemeral_ops const* ephemeral_at(decoder& below, unsigned depth = 0) const override;
    bool is_ephemeral_alone() const override;
    bool holds_ephemeral(void const* v) const override;
    void show(void* v, showing const& s) const override;
    void drop_ephemerals(void* v) const override;
    void copy_ephemerals(void const* from, void* to) const override;
    /// Converts header::dirty to a mask for watches (see bit()): the members that the turn may have changed.
    static std::uint64_t touched_in(std::uint32_t dirty);

    // ---- fields of dunlin's own (field_rules.hpp)
    /// The names and kinds of those that the rules of the members need.
    std::vector<std::pair<std::string, std::string>> own_fields() const;
    /// Adds the field to the registry and to the value, where it is missing.
    void* own_field(void* v, kind_registry& kinds, std::string const& name, std::string_view kind) const;
    static void const* find_own_field(void const* v, std::string const& name, std::string_view kind);
    /// True if dunlin.erased hides it, and dunlin.anew does not show it again. It is not live then.
    static bool is_hidden(void const* v) { return hides(unknown(v)); }

    // ---- lives (erase_wins.hpp)
    bool has_lives() const { return !members_.empty() && !members_.front().id; }
    bool is_transactional() const { return has_lives() && members_[0].rules && members_[0].rules->is_transactional; }
    /// The member, which may be undeclared. Null if there is none.
    erase_wins* life_in(void const* v) const {
        return has_lives() ? static_cast<erase_wins*>(at(v, members_.front().offset)) : undeclared_life(v);
    }
    /// The struct that holds this life, which may be hidden. Null if there is none.
    void* find_life(void const* v, std::uint64_t id) const;
    /// True if no life has anything, not even a tombstone.
    bool is_blank(void const* v) const;
    /// The value must be blank.
    void begin_life(void* v, std::uint64_t id) const;
    /// Ends the life, also if it has not begun here. The turn must make no other change in the value.
    void bar_life(void* v, std::uint64_t id) const;

    // ---- members that had another type (changed_from.hpp)
    /// The member that the field with this id has become. Null if there is none.
    member const* successor_of(std::uint32_t id) const;
    /// Lets `to`, which is the member or a copy of it, show the value of its earlier field.
    void lend(void const* v, member const& m, void* to) const;
    /// Lends to all members, and marks those that are unreadable.
    void lend_all(void* v) const;
    void copy_marks(void const* from, void* to) const;
    /// True if an earlier field of the member still has a value.
    bool has_earlier_write(void const* v, member const& m) const;
    /// True if the field with this id, which is one of the two, lacks what the other one says.
    bool is_outdated(void const* v, kind_registry::retyping const& r, std::uint32_t id) const;
    /// The kind and the bytes of the earlier value, if that was written last.
    std::optional<std::pair<char, std::string>> earlier_value(void const* v, member const& m) const;
    bool converts_to_text() const { return converts_to_text_; }
    enum class seeding : std::uint8_t { done, missing, doubled };
    /// That of the text that is worst off.
    seeding seeding_of(void const* v) const;
    std::optional<std::string> unseeded_text(void const* v, member const& m) const;
    /// This is a change of the running turn.
    void seed_texts(void* v, kind_registry& kinds, writers const& table, std::uint32_t self) const;

private:
    /// For the struct of a tree: its three maps (tree_shape.hpp). One that is not there is null.
    std::array<map_body*, 3> maps_of_tree(void* v) const;

    std::string name_;
    void (*make_)(void*);
    void (*destroy_)(void*);
    std::vector<member> members_;
    std::shared_ptr<field_description const> keys_;
    std::vector<std::string> dropped_;
    std::string key_name_;
    bool checks_new_objects_ = false, has_secrets_ = false;
    bool may_end_, may_forget_;
    bool has_defaults_ = false, converts_ = false, converts_to_text_ = false;
    bool is_plain_ = true; // no declared member is a deadline or a life, or has an earlier type
    std::uint32_t ephemeral_marks_ = 0;
    std::uint64_t ephemeral_members_ = 0;

    member const* find(std::uint32_t id) const;
    /// Calls f(operations, value) for each declared member and each undeclared field.
    template <class F> void each(void const* v, F f) const;
    static header& head(void const* v) { return const_cast<header*>(static_cast<header const*>(v))[-1]; }
    static undeclared_fields* unknown(void const* v, bool make = false) {
        auto& h = head(v);
        return h.up ? h.up->unknown(h, make) : nullptr;
    }
    static void* at(void const* v, std::size_t offset) {
        return const_cast<char*>(static_cast<char const*>(v)) + offset;
    }
    static bool hides(undeclared_fields const* others);
    static bool is_deadline(type_ops const& p);
    static bool is_life(type_ops const& p) { return p.ephemerals() != ephemerals_in::all; }
    bool only_moves_rights(undeclared_fields const& others, bytes_view members) const;
    void say_deadline(void* v, delta_writer& f, std::size_t from, std::uint64_t& written) const;
    void check_rules() const;
    void check_constructor() const;
    void join_members(void* v, delta_reader& a) const;
    void join_members(void* v, void const* other, join_context const& j) const;

    static erase_wins* undeclared_life(void const* v);
    erase_wins& make_life(void* v) const;
    bool is_ending(void const* v) const;
    bool flush_endings(void* v, erase_wins& life, delta_writer& f) const;
    void say_life(void const* v, delta_writer& f, std::size_t from, std::uint64_t& written) const;
    void wipe(void* v) const;
    void copy_life(void* to, void const* from) const;
    void* add_hidden(void* v, std::uint64_t id, dot beginning) const;
    void add_life(void* v, std::uint64_t id, dot beginning) const;
    void end_life(void* v, std::uint64_t id, bool bars) const;
    void show_greatest(void* v) const;
    void join_delta_of_life(void* v, delta_reader& a) const;
    void join_lives(void* v, void const* other, join_context const& j) const;

    /// It may be declared or not. Null if the value lacks it.
    void const* any_field(void const* v, std::string const& name, std::string const& kind) const;
    std::span<kind_registry::retyping const> retypings_of(void const* v) const;
    bool has_edited_text(void const* v, kind_registry::retyping const& r) const;
    void mark_outdated(void* v) const;
    void erase_other_forms(void* v) const;

    void change_earlier_field(applying& a, kind_registry::retyping const& r) const;
    void backfill(applying& a, member const& m, operation const& step) const;
    /// Writes the value that the member borrows, and erases its earlier fields. A concurrent write wins. `converted` is
    /// for a member that only the program can convert.
    void convert(void* v, member const& m, std::optional<std::string> converted) const;
    void write_back(void* v) const;
    /// A newer program replaces the counter or the text `now`, which this one lacks. `was` has its earlier kinds.
    void supersede(void* v, kind_registry const& kinds, kind_registry::line const& now, std::string_view was) const;
};

/// Appends the field called prefix + name to the members of a struct. `size` is the size of the field's C++ type.
void add_member(std::vector<struct_ops::member>& to, std::string const& prefix, char const* name, std::size_t offset,
                type_ops const& type, std::size_t size, field_rules const* rules = nullptr);

// For the templates that declare fields. description_reader.hpp has the words of `text`.
// They do little themselves, because each program compiles them for each of its structs.
void describe_member(struct_ops::member& m, std::string_view text);
struct declared_member {
    char const* name;
    std::size_t offset, size;
    type_ops const& type;
    field_rules const* rules;
    std::string (*words)();
    bool is_indexed;
};
void add_member(std::vector<struct_ops::member>& to, std::string const& prefix, declared_member const& m);
/// The result is never freed. `key_words` is empty if any string can be a key. Commas separate the names in `dropped`.
struct_ops const& new_struct_ops(char const* name, std::size_t size, void (*maker)(void*), void (*destroyer)(void*),
                                 void (*add)(std::vector<struct_ops::member>&, std::string const&, std::size_t),
                                 char const* key_words, char const* dropped);
std::shared_ptr<field_description const> read_description(std::string_view text);
/// Throws invalid_value.
void check_assigned(field const& to, field_description const& as, bytes_view value);

} // namespace dunlin
