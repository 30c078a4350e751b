// Field rules: what a declaration says of a field besides its type. They do not change its kind or its bytes.
//
// Some rules need fields of dunlin's own. These are undeclared fields, whose names begin with "dunlin.". JSON leaves
// them out, and no operation can name them:
//
//   dunlin.life               I    the lives of the object (erase_wins.hpp)
//   dunlin.created            F    lets a created object exist that has no single value
//   dunlin.erased             F    hides what concurrent writes add to an erased object. Its line turns that rule on
//   dunlin.anew               F    shows an object that was made again, in spite of a late erase of the earlier one
//   dunlin.origin             Rs   one write for each creation that may have a rival (origins.hpp)
//   dunlin.sequence           F    is never written. Its line tells an import that the keys come from a sequence
//   dunlin.unique FIELD       F    is never written. Its line in the schema tells other programs of the rule
//   dunlin.cascade TYPE FIELD Rs   the life of the target (8 bytes), and a hash of its space and key (8 bytes)
//   dunlin.cascade TYPE SET[] F    is never written. Its line keeps the notes of erases until the set has lost them
//   dunlin.protect TYPE       F    is never written. With its line, a node that lacks this type erases no TYPE
//   dunlin.transactional      F    is never written. With its line in the schema, nodes refuse direct changes
//   dunlin.ordered            F    the same. Whoever has its line has all direct changes, so transactions can begin
//   dunlin.was OLD NEW FIELD  F    is never written. Its line says that the field has changed from one kind to another
//   dunlin.done OLD FIELD     F    the same. A backfill has converted all values of that kind
//   dunlin.dropped NAME       F    the same. Some program gives up the values of this name
//   dunlin.home               F    the same. The class names its sharded space (lib/space/core/schema/stored_type.hpp)
//   dunlin.seeds FIELD        Ss   the copies that nodes have made of a string that became a text
//
// The type dunlin.cascades has no objects. The schema gives it a flag for each type that is the target of a cascade.
#pragma once
#include "../json/value_from_json.hpp"
#include <vector>

namespace dunlin {

class kind_registry;
class register_ops;
class undeclared_fields;

/// Gives nothing for a value that the other type cannot hold.
using conversion = std::function<std::optional<std::string>(bytes_view)>;

/// The field was a latest<T> before.
struct earlier_type {
    char kind;             // of T
    conversion forth{};    // null: the program converts, when it reads
    conversion back{};     // null: older programs do not see new writes
    bool is_usual = false; // `forth` is a usual_conversion(), so a tool can do it too
};

/// What the erase of the target does to the object that refers to it.
enum class on_erase : std::uint8_t { nothing, cascade, set_none, protect };

struct field_rules {
    bool is_unique = false;
    std::string cascade_from{}; // the type of the target of a reference whose `with_target` matters
    std::vector<earlier_type> earlier{};
    bool is_transactional = false; // for the member that has the lives
    on_erase with_target = on_erase::cascade;
    bool ignores_case = false;           // of a unique field
    std::vector<std::string> partners{}; // it is unique together with these fields; sorted
    bool is_paired = false;              // it has partners, or is one
    bool is_searchable = false;
    bool is_set = false; // of references, which loses an erased target

    /// Only create() and update() may set such a field.
    bool is_guarded() const { return is_unique || is_paired || (!cascade_from.empty() && !is_set); }
    bool has_computed_name() const { return ignores_case || !partners.empty(); }
    /// Such as " ignore_case unique_with blog". Empty unless has_computed_name().
    std::string name_words() const;
    /// Spaces or commas separate the names.
    void add_partners(std::string_view names);
};

// The usual rules, so that a program need not compile their constructors. They are never freed.
field_rules const& rules_of_unique();
field_rules const& rules_of_transactional();
field_rules const& new_searchable_rules(field_rules const* inner);

/// Converts by way of JSON: 5 becomes "5", 5.0 or an optional 5, and the reverse. `like` is as in value_hint.
conversion usual_conversion(char from, char to, std::string like);

inline bool is_own_field(std::string_view name) { return name.starts_with("dunlin."); }
inline std::string unique_line(std::string const& field) { return "dunlin.unique " + field; }
inline std::string cascade_lines(std::string const& target) { return "dunlin.cascade " + target + " "; }
inline std::string protect_line(std::string const& target) { return "dunlin.protect " + target; }
inline std::string seeds_line(std::string const& field) { return "dunlin.seeds " + field; }
inline std::string was_line(std::string const& field, char old, std::string const& now) {
    return "dunlin.was R" + (old + (" " + now)) + " " + field;
}
inline std::string done_line(std::string const& field, std::string const& old) {
    return "dunlin.done " + old + " " + field;
}
inline std::string dropped_line(std::string const& name) { return "dunlin.dropped " + name; }
inline constexpr char const* home_line = "dunlin.home";
inline constexpr char const *transactional_line = "dunlin.transactional", *ordered_line = "dunlin.ordered";
inline constexpr char const *created_line = "dunlin.created", *erased_line = "dunlin.erased";
inline constexpr char const* anew_line = "dunlin.anew";
inline constexpr char const *origin_line = "dunlin.origin", *sequence_line = "dunlin.sequence";
inline constexpr std::string_view cascade_targets = "dunlin.cascades";
/// True if some program of the cluster erases objects with those of this type.
bool has_cascade_in(kind_registry const& schema, std::string const& type);
/// True if some program of the cluster has declared this field with a guard.
bool is_guarded_in(kind_registry const& schema, std::string_view type, std::string const& field);

/// For a reader that lacks the struct. Returns the kind and the bytes of the earlier value that a field shows, or that
/// a counter adds to. `earlier` has the kinds of the earlier types.
std::optional<std::pair<char, std::string>> earlier_value_in(undeclared_fields const& all, std::string const& name,
                                                             std::string const& kind, std::string_view earlier);

/// The operations of an undeclared latest<T>, by the kind of T.
register_ops const& raw_register(char kind);

} // namespace dunlin
