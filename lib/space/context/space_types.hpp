// Space types: what a space needs to know to read and write objects. These are their types, the schema that names the
// fields, and the codec.
// Threads  Used only on the executor of the space.
#pragma once
#include "../core/object/object_codec.hpp"
#include "../core/schema/space_schema.hpp"
#include "space_context.hpp"

namespace dunlin {

struct space_types {
    /// All objects of the space belong to `host`.
    space_types(space_context& context, object_host& host)
        : schema(registry, context.table,
                 [&context](std::string const& text) {
                     context.setup.alarm({alarm_kind::setting, text});
                 }),
          codec(context.setup.store, registry, context.table, host, context.setup.thresholds) {}

    type_registry registry;
    space_schema schema;
    object_codec codec;
};

} // namespace dunlin
