// Type changes: tells whether the values that were stored under one description keep their meaning under another.
#pragma once
#include "description.hpp"

namespace dunlin {

struct misreading {
    std::string text;    // such as "held the type int, and would read it as duration"; empty if nothing is wrong
    std::string path{};  // of the member of a struct where it is wrong, such as ".place.town"
    std::string lacks{}; // a member or a choice that seems renamed. With it among `dropped`, nothing is wrong

    explicit operator bool() const { return !text.empty(); }
};

struct type_comparison {
    /// Takes the path of a member or a choice, such as ".town". True if the program gives up its values.
    std::function<bool(std::string const&)> is_dropped = [](auto const&) { return false; };
    /// True if the cluster has objects of this type.
    std::function<bool(std::string const&)> is_stored = [](auto const&) { return false; };
    /// False if there was a version between the two. A name that is lacking beside a new one then suggests no rename.
    bool are_neighbors = true;
    bool is_in_model = false; // json then stands for a part whose type is not known

    /// For two descriptions of fields that have the same kind.
    misreading between(field_description const& old, field_description const& now) const;
    misreading between(logical_type const& old, logical_type const& now, std::string const& path = {}) const;

private:
    misreading of_members(logical_type const& old, logical_type const& now, std::string const& path) const;
    misreading of_choices(logical_type const& old, logical_type const& now, std::string const& path) const;
};

/// False if a usual_conversion() would change the meaning of a value that fits both types, as from a time to a string.
bool keeps_meaning(logical_type const& old, logical_type const& now);
/// The members of the model whose JSON a value is, as a struct. Its name is "any" if they are not known.
logical_type members_of_model(logical_type const& json);
/// The words of a field whose kind says all.
std::string words_of_kind(std::string_view kind);

} // namespace dunlin
