// Schema: an object in each space that lists the fields of all its types. With it, a node can read objects for which
// its program has no struct.
//
// The schema is a set of strings, called lines. It only grows, and is the same on every node. A line describes one
// field. It consists of the type's name, the field's name and the field's kind, separated by zero bytes. The kind is a
// short code for the CRDT type of the field, such as "C" for a counter.
//
// Before a node changes the first object of a type, it adds the lines of the type, in the same entry and before the
// change. So every node that applies a delta can read it, and tools and older programs know all names and kinds. If one
// name occurs with two kinds, these are two different fields.
//
// A line with four parts has the description of a field (crdt/type/description.hpp): the type, the id of the field in
// decimal, a version that ends with `s` for a C++ struct or `d` for a dynamic type, and the text. The greatest version
// counts.
//
// Folder lib/space/core/schema/: which types a space has, and which fields they have. Read next: space_schema.hpp, for
// how nodes agree, and schema_check.hpp, for which programs they refuse.
#pragma once
#include "../../../../crdt/causal/writer.hpp"
#include "../../../../crdt/object.hpp"
#include "../../../../crdt/set.hpp"
#include <boost/json/fwd.hpp>
#include <map>

namespace dunlin {

struct schema_object {
    set<std::string> lines;
};
DUNLIN_OBJECT_AS("dunlin.schema", schema_object, lines)

/// One schema line (type, field name, kind) for each field of a struct, and of all structs nested in it.
std::vector<std::string> schema_lines(struct_ops const& ops);

/// Adds a schema line to `lines` for each known field of `type` and of its nested structs, without duplicates.
void add_known_lines(kind_registry const& kinds, std::string const& type, std::vector<std::string>& lines,
                     unsigned depth = 0);

/// True if the struct has a presence, at any depth.
bool has_presence(struct_ops const& ops);

struct schema_line {
    std::string_view type, name, kind;
};
/// Splits a schema line into type, field name and kind. Returns false if the text is malformed.
bool read_line(std::string_view text, schema_line& line);

struct description_line {
    std::string_view type;
    std::uint32_t id = 0;
    kind_registry::described said{};

    std::string text() const;
    static std::optional<description_line> read(std::string_view text);
};

/// Maps (type name, field name) to the kinds of that field, and each kind to the id of the node that declared it, in
/// hex. The id is empty if the node is not known.
using kinds_of_fields = std::map<std::pair<std::string, std::string>, std::map<std::string, std::string>>;
kinds_of_fields kinds_of(set<std::string> const& lines, writers const& table);
/// Writes `all` as JSON, such as {"player":{"score":{"C":"<node>"}}}. If a field name has two kinds, both are listed.
void kinds_json(kinds_of_fields const& all, boost::json::object& out);
/// The schema of each space in the file of a node that is not running, as `dunlin schema` prints it. Opens the file as
/// the node would at its start. Throws system_error.
std::string schema_of_file(std::string const& path);

} // namespace dunlin
