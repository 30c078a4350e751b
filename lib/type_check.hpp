// Type check: tells before a deployment whether a node would refuse the types of a program (docs/guides/changes.md).
//
//   TEST(types, hide_nothing) { EXPECT_EQ((dunlin::check_types<user, article>(text_of("fields.json"))), ""); }
//
// The stored fields are JSON, such as {"user": {"age": {"Ri": ["int min 0"]}}}: the kinds of each field of each type,
// and their descriptions, the oldest first. fields_json() makes it of structs. What `dunlin schema` prints for a space
// will do too, but it has no descriptions, so it does not tell a number from a time.
#pragma once
#include "../crdt/object.hpp"
#include "../crdt/type/hidden_field.hpp"

namespace dunlin {

using type_list = std::vector<struct_ops const*>;

/// These two throw bad_call if `stored` has another form.
std::vector<hidden_field> hidden_fields(std::string_view stored, type_list const& types);
/// The stored fields, and those of the types.
std::string fields_json(type_list const& types, std::string_view stored = "{}");

/// The stored fields of a space, with the last description of each.
std::string fields_json(kind_registry const& schema, std::vector<std::string> const& lacks);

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
