// Kind registry: knows the fields that the schema of a space lists, and makes the operations (type_ops.hpp) for each of
// them. With these, a program can handle fields that it does not declare.
//
// For each field, the schema gives the name of the object's type, the name of the field, and its kind. The registry
// keeps this as one `line`. The id of a field is the 32-bit hash of "name:kind".
//
// A kind is a short code for the type of a field and of its values, such as "Rs" for latest<std::string>. It is enough
// to check, join, erase, store and show the field without its C++ type. If one name occurs with two kinds, these are
// two fields. Both are kept.
// Bounds  The registry holds at most 65,536 fields. The code of a kind has at most 256 bytes, and is nested at most 32
//         levels deep. Beyond these limits, add() returns false.
#pragma once
#include "type_ops.hpp"
#include <map>
#include <set>
#include <span>

namespace dunlin {

/// FNV-1a of "name:kind". The member erase_wins has the id 0, so that it comes first.
constexpr std::uint32_t field_id(std::string_view name, std::string_view kind) {
    if (kind == "I") return 0;
    std::uint32_t h = 2166136261u;
    auto put = [&](char c) { h = (h ^ std::uint8_t(c)) * 16777619u; };
    for (char c : name) put(c);
    put(':');
    for (char c : kind) put(c);
    return h;
}

struct field_description;

class kind_registry {
public:
    static constexpr std::size_t lines_max = 65536, kind_bytes_max = 256;
    struct line {
        std::string name;
        type_ops const* type;
    };

    /// The newest description of a field (description.hpp). That of the keys of a type has the id 0.
    struct described {
        std::uint64_t version;
        bool is_of_struct; // C++ has declared it, and no dynamic type
        std::string text;
        std::shared_ptr<field_description const> field{};
    };

    /// A field that some program has given another kind. The earlier one is that of a latest.
    struct retyping {
        std::string name, old_kind, new_kind;
        std::uint32_t old_id, new_id;
    };

    peer_rules const* peers = nullptr; // null outside of a node

    std::span<retyping const> retypings(std::string_view type) const;
    bool is_secret_at_peers(std::string_view type, std::uint32_t id) const;
    /// Ignores an older one, and one whose text it cannot read.
    void describe(std::string_view type, std::uint32_t id, described one);
    described const* description(std::string_view type, std::uint32_t id) const;
    bool describes(std::string_view type) const;
    /// These two spare most spaces the search for descriptions.
    bool has_rules() const { return has_rules_; }
    bool has_secrets() const;
    /// For a struct of the program that the space does not know yet. Its secret fields, and those of its elements, are
    /// hidden from the moment at which they arrive. The schema does not change.
    void expect_secrets(struct_ops const& type);
    bool is_expected_secret(std::string_view type, std::uint32_t id) const;

    /// Returns false if the kind is not valid, or a bound is reached; then nothing has changed.
    bool add(std::string_view type, std::string_view name, std::string_view kind);
    line const* find(std::string_view type, std::uint32_t id) const;
    /// Calls f(id, line) for each field of a type. `line` has the name and the operations of the field.
    template <class F> void each_field(std::string_view type, F f) const {
        if (auto t = types_.find(type); t != types_.end())
            for (auto& [id, l] : t->second) f(id, l);
    }
    /// True if the type has a field of that name, of any kind.
    bool names(std::string_view type, std::string_view field) const;
    /// The number of fields.
    std::size_t size() const { return lines_; }
    /// True if a field of the type is known.
    bool knows(std::string_view type) const;
    /// The operations for an object type that this program does not declare. All its fields are undeclared fields.
    type_ops const* object(std::string_view type);
    type_ops const* kind(std::string_view kind);

    /// Calls f(type, name, kind) for each field of each type, sorted by the name of the type and then by field id.
    template <class F> void each(F f) const {
        for (auto& [type, fields] : types_)
            for (auto& [id, l] : fields) f(type, l.name, l.type->kind());
    }

private:
    std::map<std::string, std::map<std::uint32_t, line>, std::less<>> types_;
    using ops_by_kind = std::map<std::string, std::unique_ptr<type_ops const>, std::less<>>;
    ops_by_kind kinds_;
    /// The items that the running call of kind() has added to kinds_. If the call fails, it erases them again.
    std::vector<ops_by_kind::iterator> fresh_;
    std::size_t lines_ = 0, described_ = 0;
    std::map<std::string, std::map<std::uint32_t, described>, std::less<>> descriptions_;
    std::set<std::pair<std::string, std::string>> expected_secrets_; // the names of the type and of the field
    std::map<std::string, std::vector<retyping>, std::less<>> retypings_;
    bool has_rules_ = false, has_secrets_ = false;

    void note_retyping(std::string_view type, std::string_view line);
    std::unique_ptr<type_ops const> make_type(std::string_view& rest, unsigned depth);
    type_ops const* parse(std::string_view& rest, unsigned depth);
};

} // namespace dunlin
