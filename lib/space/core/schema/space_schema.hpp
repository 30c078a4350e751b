// Space schema: reads and extends the schema object of a space (schema.hpp). Through this object, nodes tell each other
// the fields of their types.
//
// A field whose kind has changed is a new, empty field, unless it names its earlier type. So an alarm says when one
// name has two kinds: as soon as the program declares one of them, or a node adds the second one to the schema.
// Threads  Used only on the executor of the space.
#pragma once
#include "../object/type_registry.hpp"
#include <boost/json/fwd.hpp>
#include <functional>

namespace dunlin {

class space_schema {
public:
    static constexpr char const *type_name = "dunlin.schema", *key = "schema";

    /// `hidden` is a kind that the program does not show. It is empty if the program does not declare the field.
    struct two_kinds {
        std::string text, type, field, hidden;
    };

    space_schema(type_registry& types, writers const& table, std::function<void(two_kinds const&)> alarm)
        : types_(types), table_(table), alarm_(std::move(alarm)) {}

    /// Sets the id of this node, for alarms.
    void own(node_id const& self);
    /// Called when the program first uses a struct. Changes nothing in the schema object.
    void declare(struct_ops const& ops);
    /// Sets the schema object, after it was read or created. It stays in memory.
    void take(object& o);
    /// The schema object; null if it was not read yet.
    object* get() const { return object_; }

    /// Adds the fields of `type` to the schema object, if they are missing there. They travel in the same entry as the
    /// first change to an object of that type, and before it.
    void describe(object_type& type, node_id const& self);
    /// A field that has become secret is marked with the next entry, whatever that changes.
    bool has_unmarked_secrets() const { return !with_secrets_.empty(); }
    void publish_secrets();
    /// For tests that compare entries with those of releases which had no descriptions.
    void omit_descriptions() { omits_descriptions_ = true; }
    /// Adds the fields that a delta of the schema object declares to the type registry. This is done before the delta
    /// is joined, because the other deltas of the entry cannot be read without these fields. The fields stay in the
    /// registry even if the entry is refused: they are only names, and their number is bounded. Returns false if the
    /// delta removes a field from the schema. No correct node does that, because after a restart nodes could not read
    /// that field.
    bool learn(bytes_view delta, node_id const& by);
    /// Adds all fields that a schema object declares to the type registry. `o` is our own schema object, or a peer's.
    void learn_all(object const& o);
    /// Makes sure that the next entry with an object of the type has this field of dunlin's own in its schema.
    void add_own_field(object_type& type, std::string const& name, std::string_view kind);
    /// True once some node has changed an object of a type that is not dunlin's own.
    bool names_program_types() const;
    void to_json(boost::json::object& out) const;

private:
    type_registry& types_;
    writers const& table_;
    std::function<void(two_kinds const&)> alarm_;
    object* object_ = nullptr;

    /// The kinds of one name, in the schema and in the program.
    struct kinds_of_name {
        std::map<std::string, std::string> nodes; // kind -> the id of the node that gave it; empty: this node
        std::string declared;                     // the kind that the program has; empty if it has none
        std::set<std::string> converted;          // the earlier kinds that it names
        std::size_t warned = 1;                   // the number of kinds at the last alarm
    };
    std::map<std::pair<std::string, std::string>, kinds_of_name> names_; // by type and name
    std::string self_;
    std::set<struct_ops const*> published_; // once in a run, or two versions of a program would take turns for ever
    std::vector<struct_ops const*> with_secrets_;
    bool omits_descriptions_ = false;

    enum class source { program, new_line, stored_line };
    void publish_descriptions(struct_ops const& type);
    void publish(struct_ops const& type, std::uint32_t id, field_description const* own);
    void warn_of_missing_rule(struct_ops const& type, struct_ops::member const& m) const;
    void note_conversions(struct_ops const& ops, unsigned depth = 0);
    void note(bytes_view line, std::string const& node, source from);
    void warn_of_two_kinds(std::string_view type, std::string_view name, kinds_of_name& kinds);
};

} // namespace dunlin
