// Draft: the values that some fields of a dynamic type shall get. A binding makes one, because its own code cannot run
// on the executor of a space.
#pragma once
#include "../../crdt/type/operation.hpp"
#include "../dynamic_field.hpp"

namespace dunlin::service {

/// All that a field holds. The value of an expiry is a double: seconds since 1970, or infinity.
struct field_content {
    std::vector<dynamic_value> values; // the one value, the elements, or the keys
    std::vector<field_content> parts;  // the members of a struct, or the fields in a map or a list
    bool is_blank = false;             // the program reads a field that was never written as this value

    bool operator==(field_content const&) const = default;
};

/// The first letter of its kind, and '{' for a struct.
inline char letter_of(field_form const& form) { return form.members.empty() ? form.ops->kind()[0] : '{'; }

/// A value or a text is assigned, and any other field is replaced.
void write_content(dynamic_field const& field, field_content const& content);
/// Throws invalid_value if a member of a struct inside would refuse its value, so that no write stops halfway.
void check_content(field_form const& form, field_content const& content);
/// Throws if the program of a peer would refuse this content in the field.
void check_for_peers(dynamic_field const& field, field_content const& content);

struct draft {
    dynamic_type type;
    std::vector<std::pair<field_form::member const*, field_content>> fields;
    /// For update() of an ordinary type, which other nodes may make at the same time. It writes only what differs, and
    /// throws bad_operation for a new value of a counter or a list, because each node would add that.
    bool merges = false;

    void write_to(pinned const& object) const;
    /// True if operations() cannot do that, because the object decides whether it is refused.
    bool needs_object() const;
    /// For a holder: throws what write_to() and a new object with this key would.
    void check(std::string const* new_key) const;
    /// Throws if the program of a peer refuses a value. `peers` may be null.
    void check_for(peer_rules const* peers) const;
    /// Operations that do what write_to() does, in any program that has the type.
    std::vector<operation> operations() const;
};

} // namespace dunlin::service
