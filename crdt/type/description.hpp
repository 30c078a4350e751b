// Description: all that a declaration says of a field besides its kind. The schema of a space stores it, so a node can
// check a change also if its program lacks the type. Entries from peers are never checked.
#pragma once
#include "logical_type.hpp"
#include "struct.hpp"

namespace dunlin {

/// What JSON and messages show in place of the value of a secret field.
inline constexpr char const* secret_text = "(secret)";

struct field_description {
    std::vector<logical_type> keys{}; // of its maps, from the outside
    logical_type value{};             // which it holds, perhaps in collections
    bool is_required = false, is_secret = false, is_unique = false, has_cascade = false;
    bool has_factory = false; // create() of the program makes its first value
    std::string default_json{};
    /// The language of the program has checked the type of an assigned value, so only the limits are left. Not stored.
    bool is_typed = false;
    bool has_sequence = false; // of keys. The schema has a line for it, not a word

    /// True if it changes what a node accepts or shows.
    bool has_rules() const;
    /// True if it says no more than the kind of its field.
    bool is_plain() const;
    std::string text() const;
    /// The value for a message.
    std::string shown(char kind, bytes_view bytes) const;
    /// Throws invalid_value unless `as`, which is one of its types, allows the value. `field` is such as "user.age".
    void check(std::string_view field, logical_type const& as, bytes_view bytes, bool only_limits = false) const;
};

/// Adds what the type and the rules of the field say. Throws bad_struct if the description does not fit the field.
void complete_description(field_description& of, std::string const& where, type_ops const& type,
                          field_rules const* rules);

/// A declaration without rules leaves the word to one in another language, which may know more. `own` may be null.
bool defers_to(kind_registry::described const& stored, struct_ops const& type, field_description const* own);
/// The description that holds at this node for the field with this id. `own` is null for an undeclared field, which
/// has that of a running program, or else the last one. The result may be null, and lasts until the next wait.
field_description const* description_of(struct_ops const& type, struct_ops::member const* own, std::uint32_t id,
                                        kind_registry const* schema);
/// The same for the keys of its objects.
field_description const* description_of_keys(struct_ops const& type, kind_registry const* schema);

/// True for a required field, and for one that would otherwise read as a zero that its limits do not allow.
bool needs_first_value(field_description const& d, type_ops const& type);
/// False if check_new_object() has nothing to do.
bool checks_new_objects(struct_ops const& type, kind_registry const* schema);
/// Throws invalid_value if the key does not fit the type, or a field lacks a value that it needs.
void check_new_object(struct_ops const& type, std::string const& key, void const* fields, kind_registry const* schema);
/// The same for fields that are not written yet. has_value(id) says which will be.
void check_new_object(struct_ops const& type, std::string const& key,
                      std::function<bool(std::uint32_t)> const& has_value, kind_registry const* schema);

/// True if the program or the schema says that the field is secret. `name` is as in JSON.
bool is_secret_field(struct_ops const& type, std::string_view name, kind_registry const* schema);
/// True if some part of the field is.
bool has_secret_inside(type_ops const& field, kind_registry const* schema, unsigned depth = 0);
/// Replaces the values of secret fields in the JSON of a struct, also in its elements.
void hide_secrets(struct_ops const& type, kind_registry const* schema, boost::json::value& json);

} // namespace dunlin
