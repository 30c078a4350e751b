// Space schema: reads and extends the schema object of a space (schema.hpp). Through this object, nodes tell each other
// the fields of their types.
//
// A type of the program must pass schema_check.hpp before the space uses it. Two programs may pass at the same time,
// and give one name two kinds. When a node learns of that, it raises an alarm, and checks its types again.
// Threads  Used only on the executor of the space.
#pragma once
#include "../../../../crdt/set.hpp"
#include "../object/type_registry.hpp"
#include <boost/json/fwd.hpp>
#include <functional>

namespace dunlin {

class space_schema {
public:
    static constexpr char const *type_name = "dunlin.schema", *key = "schema";

    space_schema(type_registry& types, writers const& table, std::function<void(std::string const&)> alarm)
        : types_(types), table_(table), alarm_(std::move(alarm)) {}

    /// Throws bad_struct if the type would hide or misread stored values. In `main`, `sharded_space` may name the place
    /// of its objects. `is_final`: the space has the schema of the cluster, so the type is not checked again.
    void admit(struct_ops const& type, std::string const& sharded_space, bool is_used, bool is_final);
    /// Tells `programs` which stored fields the type lacks. A program that only reads gives up just those it names.
    void note_lacks(struct_ops const& type, std::string const& prefix, bool only_dropped, unsigned depth = 0);
    /// Called when the program first uses a struct. Changes nothing in the schema object.
    void declare(struct_ops const& ops);
    /// Sets the schema object, after it was read or created. It stays in memory.
    void take(object& o);
    /// The schema object; null if it was not read yet.
    object* get() const { return object_; }
    /// For a schema that belongs to no space.
    void take(set<std::string>& lines);
    /// Null if they were not read yet.
    set<std::string> const* lines() const { return lines_; }
    /// These are a change of the running turn.
    void add_lines(std::vector<std::string> const& all);
    /// For `main`: those that it lacks of the types of the sharded spaces that are written, and of dunlin.lacks.
    std::vector<std::string> lines_for_cluster(std::function<bool(std::string const&)> const& is_written);

    /// Adds the fields of `type` to the schema object, if they are missing there. They travel in the same entry as the
    /// first change to an object of that type, and before it.
    void describe(object_type& type);
    /// A changed type and a field that has become secret go with the next entry, whatever that entry changes.
    bool has_news() const;
    void publish_news();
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
    std::function<void(std::string const&)> alarm_;
    object* object_ = nullptr;
    set<std::string>* lines_ = nullptr; // in that object

    using placed_type = std::pair<struct_ops const*, std::string>; // with its sharded space, if it has one
    struct admission {
        std::size_t lines = 0; // how many there were at the last check; SIZE_MAX if that was final
        bool is_used = false;
    };
    std::map<placed_type, admission> admitted_;
    std::vector<placed_type> sharded_;         // admitted for good, and not written yet
    std::vector<struct_ops const*> published_; // once in a run, or two versions of a program would take turns for ever
    std::vector<struct_ops const*> news_;
    std::uint64_t peers_seen_ = 0; // programs::version()
    bool omits_descriptions_ = false;

    void publish_descriptions(struct_ops const& type);
    void add_descriptions(struct_ops const& type, std::string const& prefix, std::vector<std::string>& to) const;
    void add_description(struct_ops const& type, std::string const& prefix, std::uint32_t id, field_description own,
                         bool is_needed, std::vector<std::string>& to) const;
    void end_secrets(struct_ops const& type, std::vector<std::string>& to) const;
    bool may_end_secret(struct_ops const& type, std::uint32_t id) const;
    void check_again_for(bytes_view line, std::string const& node);
};

} // namespace dunlin
