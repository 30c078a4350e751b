// Space schema: reads and extends the schema object of a space (schema.hpp). Through this object, nodes tell each other
// the fields of their types.
// Threads  Used only on the executor of the space.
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

    /// Adds the fields of `type` to the schema object, if they are missing there. They travel in the same entry as the
    /// first change to an object of that type, and before it.
    void describe(object_type& type, node_id const& self);
    /// Adds the fields that a delta of the schema object declares to the type registry. This is done before the delta
    /// is joined, because the other deltas of the entry cannot be read without these fields. The fields stay in the
    /// registry even if the entry is refused: they are only names, and their number is bounded. Returns false if the
    /// delta removes a field from the schema. No correct node does that, because after a restart nodes could not read
    /// that field.
    bool learn(bytes_view delta, node_id const& by);
    /// Adds all fields that a schema object declares to the type registry. `o` is our own schema object, or a peer's.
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
