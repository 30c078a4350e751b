// Dynamic field: reads and changes a field of an object whose type was declared at run time (dynamic_type.hpp).
//
//   home["title"].set("Start");
//   home["visits"].as<dunlin::counter>() += 1;
//   home["likes"].at("ada").as<dunlin::counter>() += 1;
//
// It is a name, not a pointer. It keeps its object in memory, and stays valid while elements come and go. Reading
// creates nothing. An element of a list is followed when it moves.
// Errors   bad_call if the field or the value has another type, or the element of a list was erased. Otherwise those of
//          the typed field.
// Threads  Use it on the executor of its space.
#pragma once
#include "../crdt/list.hpp"
#include "../crdt/tree_shape.hpp"
#include "dynamic_type.hpp"
#include "pinned.hpp"
#include <variant>

namespace dunlin {

/// A value with its kind (crdt/bytes/value.hpp).
class dynamic_value {
public:
    template <value T> dynamic_value(T const& v) : kind_(value_codec<T>::kind) {
        encoder out;
        value_codec<T>::put(out, v);
        bytes_ = out.take();
    }
    dynamic_value(char const* text) : kind_('s'), bytes_(text) {}
    dynamic_value(char kind, std::string bytes) : kind_(kind), bytes_(std::move(bytes)) {}

    char kind() const { return kind_; }
    std::string const& bytes() const { return bytes_; }
    /// The nearest value of this type, which must have the same kind.
    template <value T> T as() const {
        T v{};
        value_codec<T>::get(bytes_of_kind(value_codec<T>::kind), v);
        return v;
    }
    /// Throws unless the value has this kind, and valid bytes of at most 1 MiB.
    std::string const& bytes_of_kind(char kind) const;
    bool operator==(dynamic_value const&) const = default;

private:
    char kind_;
    std::string bytes_;
};

// NOLINTNEXTLINE(cppcoreguidelines-slicing): the assignment of pinned takes a value
class dynamic_field : private pinned {
public:
    dynamic_field() = default;
    /// The object as a whole. dynamic_objects calls this.
    dynamic_field(pinned object, field_form const& form) : pinned(std::move(object)), form_(&form) {}

    /// These are about the whole object, see pinned.hpp.
    using pinned::hold_time, pinned::is_gone, pinned::keep_existing, pinned::require_not_gone, pinned::space_name;
    using pinned::is_frozen, pinned::is_in_transaction, pinned::json, pinned::key, pinned::life, pinned::synced;
    dynamic_field tied(std::optional<std::uint64_t> to_life = {}) const {
        return {pinned(*this).tied(to_life), form()}; // NOLINT(cppcoreguidelines-slicing)
    }
    /// The same field in a snapshot of its object.
    dynamic_field frozen() const;
    explicit operator bool() const { return object_; }
    friend object const& object_in(dynamic_field const& field) { return field.held(); }

    field_form const& form() const { return *not_empty(form_, "ref"); }
    /// True if something in it has a value, and has not expired.
    bool exists() const;
    /// Removes all of it that this node has seen. That resets a counter, and empties a set or a map.
    void erase() const;
    /// Throws invalid_value if a change of it would begin an object or an element without a field that is required, or
    /// has a factory.
    void require_first_values() const;
    /// False if reading this value would throw bad_struct: see latest::value() and field_form::member::is_needed.
    bool is_readable() const;
    /// The member that it is, or lies in. `peers` is null unless their programs have rules that ours lacks.
    struct member_place {
        peer_rules const* peers = nullptr;
        field_form const* type = nullptr;
        field_form::member const* member = nullptr;
        std::size_t level = 0; // the maps between the two
    };
    member_place place_for_peers() const;
    /// False for a field or an element.
    bool is_object() const { return path_.empty() && !form().members.empty(); }
    /// Equal for two names of the same field on this node, and almost never otherwise.
    std::uint64_t identity(field_form::member const* inside = nullptr) const;

    // ---- a struct
    dynamic_field operator[](std::string_view member) const { return (*this)[form().at(member)]; }
    dynamic_field operator[](field_form::member const& m) const;

    /// The value that a member with `was_raw` has under its earlier type, if that was written last.
    std::optional<dynamic_value> earlier(field_form::member const& m) const;

    // ---- counter, bounded_counter, flag, disable_wins_flag, text or expiry
    ///@{
    /// The field itself, or with `inside` that member of this struct. The reference lasts until the next wait.
    template <class F> F& as(field_form::member const* inside = nullptr) const {
        return *static_cast<F*>(reach(F::of(), inside));
    }
    template <class F> F const& view(field_form::member const* inside = nullptr) const {
        return *static_cast<F const*>(look(F::of(), inside));
    }
    ///@}
    /// As ref::spend().
    template <class Token = default_token>
    auto spend(std::int64_t n, time_span<std::chrono::nanoseconds> deadline, Token&& token = Token()) const {
        return wait_for<void(boost::system::error_code, receipt)>(std::forward<Token>(token), spending(n, deadline));
    }

    // ---- one value
    /// The value of a counter, a flag, a latest, a maximum, a minimum, an ephemeral, or a name in a presence.
    dynamic_value get() const;
    /// Throws not_found if get() would show a default only because its object is gone: see pinned::tied(). Throws
    /// bad_struct unless it is_readable().
    void require_own_default() const;
    /// True if a latest has these bytes. It copies nothing.
    bool has_bytes(bytes_view bytes) const;
    /// Like get() for a member of this struct, but faster. It adds the bytes to `out`, and returns their kind.
    char put_value_of(field_form::member const& m, encoder& out) const;
    /// Sets a flag, a latest or an ephemeral, or announces a name in a presence. A maximum or minimum takes the value
    /// only if it is better. Returns whether it did.
    bool set(dynamic_value const& v) const;

    // ---- a set, a map or a list
    std::size_t size() const;
    /// The elements of a set or of a list of values, or the keys of a map. Only those of a list have an order.
    std::vector<dynamic_value> values() const;
    /// An element of a set, or a key of a map. The search begins at `row`, and leaves it where the value was found.
    std::optional<dynamic_value> any_value(std::uint32_t& row) const;
    /// For an element of a set, or a key of a map.
    bool contains(dynamic_value const& v) const;
    bool remove(dynamic_value const& v) const;
    /// Returns true if the set lacked the element.
    bool insert(dynamic_value const& v) const;
    /// The element of a map. The first change creates it.
    dynamic_field at(dynamic_value const& key) const;

    // ---- a list
    dynamic_value value_at(std::size_t position) const;
    void set_at(std::size_t position, dynamic_value const& v) const;
    void insert_at(std::size_t position, std::span<dynamic_value const> all) const;
    /// Erases and inserts only what differs.
    void replace_at(std::size_t position, std::size_t count, std::span<dynamic_value const> all) const;
    /// For a list of fields or structs.
    dynamic_field field_at(std::size_t position) const;
    dynamic_field insert_field(std::size_t position) const;
    void erase_at(std::size_t position, std::size_t count = 1) const;
    void move(std::size_t from, std::size_t to) const;

    // ---- a tree. The results last until the next wait.
    /// For reading. It creates nothing.
    tree_shape view_tree() const;
    /// For changing.
    tree_shape as_tree() const;
    /// The value of an item.
    dynamic_field in_tree(std::string const& key) const;

private:
    friend class dynamic_objects;
    struct step {
        std::size_t offset; // of the map or list, in the struct that the step before has reached
        field_form const* container;
        std::variant<std::string, list_cursor> element;
    };
    field_form const* form_ = nullptr;
    field_form::member const* member_ = nullptr; // the last one on the way
    field_form const* holder_ = nullptr;         // the struct that has it
    std::vector<step> path_;
    std::size_t offset_ = 0; // behind the last step

    /// Null if an element on the way is missing.
    void const* find() const;
    void const* look() const;
    void* reach() const;
    void const* look(type_ops const& type, field_form::member const* inside) const;
    void* reach(type_ops const& type, field_form::member const* inside) const;
    std::string const& allowed_bytes(dynamic_value const& v) const;
    bool lacks_value(field_form::member const& m) const;
    void require_readable(field_form::member const* m, field_form const& of, void const* field) const;
    void require_unguarded() const;
    void require_member(field_form::member const& m) const;
    /// `letters`: the first letters of the kinds that can do `what`. Returns that of this field.
    char require_kind(std::string_view letters, char const* what) const;
    std::string key_bytes(dynamic_value const& v) const;
    dynamic_field below(std::variant<std::string, list_cursor> element) const;
    call_start<receipt> spending(std::int64_t n, std::chrono::nanoseconds deadline) const;
};

/// An object of a dynamic type.
using dynamic_ref = dynamic_field;

} // namespace dunlin
