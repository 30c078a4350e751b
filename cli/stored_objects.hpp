// Stored objects: reads the values of the objects in the parts of a backup or of a cluster, as an export shows them.
#pragma once
#include "fields.hpp"
#include "parts.hpp"
#include <boost/json/object.hpp>

namespace cli {

struct object_source {
    using namer = std::function<std::optional<std::string>(std::string const& space, dunlin::backup_head const& part,
                                                           bool is_first)>;

    part_reader parts;
    /// The name under which a space of a part is read. Nothing leaves it out.
    namer name_of;
    std::string type{}; // empty: all
    /// A running program knows the order of the fields, and which are times. It is asked with that name.
    connection* program = nullptr;
    /// Called before the objects of each type in each space. It may choose other fields.
    std::function<void(std::vector<dunlin::field_shape>&)> begin_type{};
    bool compares = false;
    /// Called after that, with the names of the space and of the type.
    std::function<void(std::string const&, std::string const&, std::vector<dunlin::field_shape> const&,
                       dunlin::struct_shapes const&, dunlin::type_registry const&)>
        describe_type{};
};

struct stored_object {
    std::string const &space, &name; // of its space: the real one, and that from name_of
    std::string const &type, &key;
    boost::json::object value;
    bool has_lives;
    /// With `compares`: a text for each field that has a value. Objects with equal texts read alike.
    std::map<std::string, std::string> comparable{};
    dunlin::object const* itself = nullptr;
};

void read_objects(object_source const& from, std::function<void(stored_object&)> const& take);

/// A line of JSON with the names of the fields that have values, and the snapshot in base64. A program reads that with
/// its own types (lib/type_check.hpp).
std::string snapshot_line(stored_object const& o);
/// The line before those of each type. Its member "schema" is for hidden_fields().
std::string schema_line_for(std::string const& space, std::string const& type, dunlin::type_registry const& known);
/// The line of JSON that an import takes, for an object in this space. It takes the value away.
std::string exported_line(std::string const& space, stored_object& o);

} // namespace cli
