// Dynamic type: a type of objects that is declared at run time, from the names and types of its fields. Nodes cannot
// tell it from a struct with the same fields (docs/guides/dynamic.md).
//
//   dunlin::dynamic_type const page("page", {{"title", "string"}, {"likes", "map<string, counter>"}});
//
// Errors   A wrong declaration throws bad_struct, and names the field.
// Memory   A declaration stays until the process ends, and equal ones are the same type. There may be 65,536.
// Threads  Any thread may use it.
#pragma once
#include "../crdt/type/struct.hpp"

namespace dunlin {

struct field_declaration {
    std::string name, type;
};

/// The type of a field, of an element of a map or list, or of a whole object.
struct field_form {
    struct member {
        std::string name; // "outer.inner" for a member of a nested struct
        std::size_t offset;
        field_form const* form;
        bool is_indexed;
        std::string stored_name{}; // in the file, on the wire and in JSON
        field_rules const* rules = nullptr;
        std::shared_ptr<field_description const> description{};
        bool is_checked = false;  // an assignment may be refused
        bool is_needed = false;   // to read it fails while it has no value, because that would mean something
        bool has_members = false; // its values have, see crdt/type/kept_members.hpp
        std::uint32_t id = 0;

        /// Throws invalid_value unless a program may assign this value. `type` names the struct.
        void check(std::string const& type, bytes_view value) const;
    };
    std::string name;                  // as it was declared, without `indexed`
    type_ops const* ops = nullptr;     // its kind is described in crdt/type/type_ops.hpp
    char value_kind = 0;               // of the one value, of the elements, or of the keys; 0 if there are none
    field_form const* child = nullptr; // of a map, or of a list of fields
    std::vector<member> members{};     // of a struct, in their order
    void const* blank = nullptr;       // a field of this type that was never written; null for a struct
    bool is_guarded = false;           // see crdt/type/field_rules.hpp
    bool has_default = false;

    /// Throws bad_call if there is no such member.
    member const& at(std::string_view member_name) const;
};

class dynamic_type {
public:
    /// The types of fields may use the names of `structs`.
    dynamic_type(std::string const& name, std::vector<field_declaration> const& fields,
                 std::vector<dynamic_type> const& structs = {});

    std::string const& name() const { return form_->name; }
    field_form const& form() const { return *form_; }
    /// For the functions that declare a type, such as those of the gateway and of sharded spaces.
    operator struct_ops const&() const { return *form_->ops->nested(); }
    bool operator==(dynamic_type const&) const = default;

private:
    field_form const* form_;
};

/// Reads JSON such as {"page": {"title": "string", "visits": "counter"}}. A type may use those before it as structs.
std::vector<dynamic_type> read_types(std::string_view json);

} // namespace dunlin
