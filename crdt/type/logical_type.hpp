// Logical type: what a value means, and which values are allowed. Its kind (bytes/value.hpp) is only how it is stored:
// a date, a duration and a count all have the kind i. description_reader.hpp has the text of a logical type.
#pragma once
#include "../json/value_from_json.hpp"

namespace dunlin {

struct logical_type {
    struct named_bytes {
        std::string name, bytes;
    };

    std::string name = "any"; // such as int, date, uuid or variant
    char kind = 0;
    std::vector<logical_type> inside{}; // of a variant or a vector, or the members of a struct; empty if not known
    std::string member{};               // its name in a struct
    std::vector<named_bytes> choices{}; // the name may be empty
    std::vector<named_bytes> bounds{};  // named min, max, above or below
    std::optional<std::size_t> min_length{}, max_length{}, places{};
    std::string target{}; // the type whose key it is
    std::string model{};  // of a json: the description of its members, as a struct

    /// The type inside an optional, or else this one.
    logical_type const& without_optional() const { return kind == 'a' && !inside.empty() ? inside[0] : *this; }
    /// The name of the simplest type that is stored and shown in the same way: time for a date.
    std::string basic_name() const;
    /// True for a time or a date, also inside an optional or a vector.
    bool has_times() const;
    /// True if it has a range or a length, at any depth.
    bool has_limits() const;
    /// True if it refuses some values of its kind, or takes them in more forms.
    bool is_special() const;
    /// False if it has an optional, a vector or a struct whose inside is not known.
    bool is_complete() const;
    /// A value that has each member, element and alternative (value_hint::like). Empty if that is not needed or known.
    std::string sample() const;
    std::string text() const;

    /// Turns other forms of a value into the one that JSON shows: the name of a choice, a UUID without hyphens,
    /// "2026-12-24" for a date and "PT8H" for a duration. All else stays as it is.
    boost::json::value normalized(boost::json::value from) const;
    /// The same for the key of an object or of a map.
    std::string normalized_key(std::string_view key) const;
    /// Says what the value must be, without showing it. Empty if it is allowed.
    std::string problem_with(bytes_view value, bool only_limits = false) const;
};

/// The kind of the logical type with this name; 0 if there is none.
char kind_of_logical_type(std::string_view name);

} // namespace dunlin
