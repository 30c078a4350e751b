// Operation: a change of a field, given by a name and an argument in JSON. type_ops::apply performs it.
//
// An operation has a path, a name and an argument. The path begins with a field, and goes on through keys of maps and
// fields of structs. Two examples:
//   {{"score"}, "add", 5}
//   {{"bag", "sword", "runes"}, "insert", "fire"}
//
// As text, an operation has the form used in JSON Patch (RFC 6902):
//   {"op":"add","path":"/score","value":5}
// Its path is then a JSON Pointer (RFC 6901), in whose names ~1 stands for a slash and ~0 for ~.
//
// The names of fields and keys, and the arguments, are those that to_json shows. docs/reference/changes_by_name.md
// lists what each type can do.
// Bounds  One text has at most 1,000 operations. A path has at most 64 names.
// Errors  The text of bad_operation names the value and the path, and lists what is possible. Nothing was changed then.
#pragma once
#include <boost/json/value.hpp>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace dunlin {

struct operation {
    std::vector<std::string> path;
    std::string name;
    boost::json::value argument{}; // null if the operation has no argument
    bool keeps_zero = false;       // for an import: adding 0 to a counter lets it exist
    bool is_verbatim = false; // the value was stored or checked before, so the description of its field is not asked
    std::optional<std::string> bytes{}; // of the value, in place of `argument`
    bool relies_on_tag = false;         // on an ETag, which does not cover secret fields. Such a field then refuses it
};

/// The name of a verbatim operation that empties any field of a struct.
inline constexpr char const* empty_operation = "$empty";
/// The verbatim operations of a backfill: see struct_ops::fill() and struct_ops::convert().
inline constexpr char const *fill_operation = "$fill", *convert_operation = "$convert";
constexpr std::size_t operations_max = 1000, path_names_max = 64;

class type_ops;
class kind_registry;

/// Performs the operation `what` on `value`, which has the type `type`. `kinds` describes the fields that the program
/// does not declare, and may be null if there are none.
void apply(type_ops const& type, void* value, operation const& what, kind_registry const* kinds = nullptr);

/// Reads one operation, or a list of them.
std::vector<operation> read_operations(std::string_view json);
/// Like read_operations, for JSON that is already parsed.
std::vector<operation> operations_in(boost::json::value const& parsed);
/// Reads a path. Its first slash may be left out: `bag/sword` is `/bag/sword`.
std::vector<std::string> read_path(std::string_view pointer);
/// The path as a JSON Pointer.
std::string path_text(std::span<std::string const> path);

} // namespace dunlin
