// Type check: finds the changes of a program's types that would hide stored values (docs/guides/changes.md).
//
//   TEST(types, hide_nothing) { EXPECT_EQ((dunlin::check_types<user, article>(text_of("fields.json"))), ""); }
//
// The stored fields are JSON, such as {"user": {"name": {"Rs": ""}}}: the kinds of each field of each type. `dunlin
// schema` prints that for each space, and fields_json() makes it of structs. Only the latter fills in the "", with
// words that tell a number from a time or a duration, and one optional or vector from another.
#pragma once
#include "../crdt/object.hpp"

namespace dunlin {

/// A stored field that the program does not show.
struct hidden_field {
    /// `field` and `kind` are empty if the program lacks the whole type. If the old and the new type of the field are
    /// stored alike, `kind` has words for the old one, such as "number".
    std::string type, field, kind;
    /// What seems to have taken its place: a field, or a type. It equals `field` if only the kind has changed.
    std::string successor;
    std::string advice; // a sentence for a C++ programmer
};

using type_list = std::vector<struct_ops const*>;

/// These two throw bad_call if `stored` has another form.
std::vector<hidden_field> hidden_fields(std::string_view stored, type_list const& types);
/// The stored fields, and those of the types.
std::string fields_json(type_list const& types, std::string_view stored = "{}");

namespace sharding {
struct address;
}
/// The stored fields of the shards that are open at this node.
std::string stored_fields_in(sharding::address const& in);

/// A stored value that does not fit the present declaration.
struct stored_problem {
    std::string field; // empty for the key
    std::string is; // lost: it reads as empty; invalid: it could not be written; missing: a new object would have one
    std::string text;
};
/// Checks the struct of one object. It names each field once at most.
std::vector<stored_problem> stored_problems(struct_ops const& type, std::string const& key, void const* fields);

/// One line for each hidden field. Empty if there is none.
template <class... T> std::string check_types(std::string_view stored) {
    std::string all;
    for (auto const& one : hidden_fields(stored, {&struct_of<T>()...})) all += one.advice + '\n';
    return all;
}

} // namespace dunlin
