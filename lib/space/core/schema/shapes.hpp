// Shapes: describes the fields of a type, and of the structs inside it, for tools and for people.
#pragma once
#include "../object/type_registry.hpp"

namespace dunlin {

struct field_shape {
    std::string name; // as operations name it
    std::string kind; // without the name of a later kind
    bool is_time = false;
    char inner = 0;         // the kind of the value in an optional or a vector, if the program has declared it
    bool has_times = false; // the values in an optional or a collection are times
    bool is_unique = false;
    std::string was{};    // the kinds of its earlier types (crdt/changed_from.hpp)
    char converts_to = 0; // the kind that a usual_conversion() makes of them; 0: only the program can convert
    std::shared_ptr<field_description const> described{}; // null if the members above say all
    std::string key{};                                    // the logical type of the keys of its objects; empty: any
    std::string parent{};                                 // the type whose erases reach this reference
};
/// By the name of the struct. The fields that the program declares come first, in its order. An earlier field that only
/// the program can convert is always listed, so that an import can fill it.
using struct_shapes = std::map<std::string, std::vector<field_shape>, std::less<>>;

struct_shapes shapes_of(type_registry const& types, struct_ops const& type);
/// {"player":[{"name":"bag","kind":"MsC","type":"map<string, counter>","time":false}]}
/// If they are set, a field also has "inner":"i", "times":true, "unique":true, "was":"si", "to":"n",
/// "description":"int min 0" and "key":"uuid".
std::string shapes_json(struct_shapes const& all);

/// The kind as a C++ programmer knows it: "MsC" is "map<string, counter>".
std::string kind_name(std::string_view kind);
/// The kind that a kind of a later release falls back to. Other kinds stay as they are.
std::string_view plain_kind(std::string_view kind);
/// The kind of the elements of a map, or of a list of fields. Empty for all other kinds.
std::string_view child_kind(std::string_view kind);
/// The name in the kind of a struct. Empty for all other kinds.
std::string_view struct_name(std::string_view kind);
/// False for presences and ephemerals, and for maps of them. They belong to a running node.
bool is_lasting(std::string_view kind);

} // namespace dunlin
