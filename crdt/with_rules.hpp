// With rules: a field F that allows only some values, is required, or is secret. docs/guides/schema.md lists the rules.
//
//   dunlin::with_rules<dunlin::latest<int>, "min 0, max 150"> age;
//   dunlin::with_rules<dunlin::unique<std::string>, "required, max_length 80"> name;
//
// It has the bytes and the kind of F, so you can add, change or remove rules at any time. Stored values and the changes
// of peers are not checked.
// Errors  Writing a value that is not allowed throws invalid_value, and changes nothing. Wrong rules throw bad_struct
//         at the first use of the struct.
#pragma once
#include "indexed.hpp"

namespace dunlin {

template <std::size_t N> struct rule_text {
    std::array<char, N> text{};
    constexpr rule_text(char const (&given)[N]) { std::ranges::copy(given, text.begin()); }
};

template <class F, rule_text Rules> class field_with_rules : public F {
    static constexpr bool has_one_value = std::derived_from<F, register_body>;
    using value_in_field = std::conditional_t<has_one_value, value_of_field<F>, std::nullptr_t>;

    static void check(field const& to, bytes_view value) {
        static auto const& description = *new auto(read_description(field_words::of<field_with_rules>()));
        check_assigned(to, *description, value);
    }

public:
    field_with_rules() {
        if constexpr (has_one_value) {
            static auto const number = register_body::number_for(check);
            this->check_values_with(number);
        }
    }
    field_with_rules(field_with_rules&&) = default;
    field_with_rules(field_with_rules const&) = delete;
    field_with_rules& operator=(field_with_rules&&) = delete;
    ~field_with_rules() = default;

    field_with_rules& operator=(value_in_field v) requires has_one_value {
        F::operator=(std::move(v));
        return *this;
    }
    /// For a text, a flag, or the object that a reference names.
    template <class V>
    requires((!has_one_value && !assignable_set<F>) || requires(V const& v) { v.key(); }) field_with_rules&
    operator=(V const& v) {
        F::operator=(v);
        return *this;
    }
    template <assignable_set Set = F, class Range = typename Set::braced_list>
    field_with_rules& operator=(Range&& all) {
        F::operator=(all);
        return *this;
    }
    field_with_rules& operator=(field_with_rules const& other) { // NOLINT(cert-oop54-cpp): it copies the value first
        if constexpr (has_one_value)
            *this = other.value();
        else
            F::operator=(other);
        return *this;
    }

    /// A map or a list constructs its elements with these operations.
    static type_ops const& of() requires requires { F::of(); }
    {
        static auto const& one =
            has_one_value ? with_constructor(F::of(), [](void* at) { new (at) field_with_rules; }) : F::of();
        return one;
    }
    static std::string rule_words() {
        if constexpr (requires { F::rule_words(); })
            return F::rule_words() + " " + Rules.text.data();
        else
            return Rules.text.data();
    }
};
template <class F, rule_text Rules> constexpr bool has_own_value<field_with_rules<F, Rules>> = has_own_value<F>;
template <class F, rule_text Rules> constexpr bool is_set_field<field_with_rules<F, Rules>> = is_set_field<F>;
template <class F, rule_text Rules>
requires is_set_field<F>
struct field_value<field_with_rules<F, Rules>> : field_value<F> {
};

/// Queries look for `indexed` on the outside.
template <class F, rule_text Rules> struct rules_inside_index { using type = field_with_rules<F, Rules>; };
template <class F, rule_text Rules> struct rules_inside_index<indexed<F>, Rules> {
    using type = indexed<field_with_rules<F, Rules>>;
};
template <class F, rule_text Rules> using with_rules = typename rules_inside_index<F, Rules>::type;

} // namespace dunlin
