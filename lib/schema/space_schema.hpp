// Space schema: the schema object of a space (schema.hpp). In it, nodes tell each other the fields of their types.
// Threads the executor of the space.
#pragma once
#include "../object/type_registry.hpp"
#include <boost/json/fwd.hpp>
#include <functional>

namespace dunlin {

class space_schema {
public:
    static constexpr char const *type_name = "dunlin.schema", *key = "schema";

    space_schema(type_registry& types, writers const& table, std::function<void(std::string const&)> alarm)
        : types_(types), table_(table), alarm_(std::move(alarm)) {}

    /// Sets the schema object, after it was read or created. It stays in memory.
    void take(object& o);
    /// The schema object; null if it was not read yet.
    object* get() const { return object_; }

    /// Adds the lines of this type that the object lacks. They are sent in the same entry, before the change.
    void describe(object_type& type, node_id const& self);
    /// Learns the lines in a delta of the schema object before the delta is joined, because the rest of the entry needs
    /// them. The lines stay even if the entry is refused: they are only names, and their number is bounded. False: the
    /// delta removes a line. No correct node does that: after a restart, nodes could not read that field.
    bool learn(bytes_view delta, node_id const& by);
    /// Learns all lines of a schema object: our own, or a copy that a peer has sent.
    void learn_all(object const& o);
    void to_json(boost::json::object& out) const;

private:
    type_registry& types_;
    writers const& table_;
    std::function<void(std::string const&)> alarm_;
    object* object_ = nullptr;

    void warn_of_two_kinds(bytes_view line, node_id const& by) const;
};

} // namespace dunlin
