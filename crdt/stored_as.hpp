// Stored as: a field F that had another name before, and keeps its values (docs/guides/changes.md).
//
//   dunlin::stored_as<"nick", dunlin::latest<std::string>> name;
//
// Only C++ uses the new name. Files, other programs, JSON and the tool go on with the old one.
#pragma once
#include "with_rules.hpp"

namespace dunlin {

template <rule_text Name, class F> class renamed_field : public F {
public:
    using F::operator=;
    static constexpr char const* stored_name = Name.text.data();
};
template <rule_text Name, class F> constexpr bool has_own_value<renamed_field<Name, F>> = has_own_value<F>;
template <rule_text Name, class F> constexpr bool is_set_field<renamed_field<Name, F>> = is_set_field<F>;
template <rule_text Name, class T, class Policy> struct field_value<renamed_field<Name, set<T, Policy>>> {
    using type = T;
};

/// Queries look for `indexed` on the outside.
template <rule_text Name, class F> struct name_inside_index { using type = renamed_field<Name, F>; };
template <rule_text Name, class F> struct name_inside_index<Name, indexed<F>> {
    using type = indexed<renamed_field<Name, F>>;
};

template <rule_text Name, class F> using stored_as = typename name_inside_index<Name, F>::type;

} // namespace dunlin
