// Unique together: unique fields that ignore case, or that are unique only with other fields (docs/guides/rules.md).
//
//   struct post {
//       dunlin::paired<dunlin::reference<blog>> in;
//       dunlin::unique_with<dunlin::latest<std::string>, "in"> slug;      several partners: "in year"
//       dunlin::ignoring_case<dunlin::unique<std::string>> code;
//       dunlin::erase_wins life;
//   };
//
// Each has the bytes and the kind of its field, and is indexed.
// Concurrent  An update of one such field writes all paired fields of the object, so that one update wins in all.
// Errors      Setting one outside of create() and update() throws bad_call.
#pragma once
#include "unique.hpp"
#include "with_rules.hpp"

namespace dunlin {

template <class F, bool IgnoresCase, rule_text Partners> class part_of_name : public F {
public:
    part_of_name() {
        if constexpr (std::derived_from<F, register_body>) this->guard();
    }
    part_of_name(part_of_name&&) = default;
    part_of_name(part_of_name const&) = delete;
    part_of_name& operator=(part_of_name&&) = delete;
    part_of_name& operator=(part_of_name const&) = delete;
    ~part_of_name() = default;

    part_of_name& operator=(value_to_write<value_of_field<F>> v) {
        F::operator=(v);
        return *this;
    }
    /// For the object that a reference names.
    template <class V>
    requires requires(V const& v) { v.key(); }
    part_of_name& operator=(V const& object) {
        F::operator=(object);
        return *this;
    }
    void reset() = delete; // assign an empty value

    static field_rules const& rules() {
        static auto const& one = *new field_rules([] {
            field_rules all;
            if constexpr (requires { F::rules(); }) all = F::rules();
            (IgnoresCase ? all.ignores_case : all.is_paired) = true;
            all.add_partners(Partners.text.data());
            return all;
        }());
        return one;
    }
};
template <class F, bool IgnoresCase, rule_text Partners>
constexpr bool has_own_value<part_of_name<F, IgnoresCase, Partners>> = has_own_value<F>;

template <class F, rule_text Partners> using unique_with = indexed<part_of_name<field_in<F>, false, Partners>>;
template <class F> using paired = indexed<part_of_name<field_in<F>, false, "">>;
template <class F> using ignoring_case = indexed<part_of_name<field_in<F>, true, "">>;

} // namespace dunlin
