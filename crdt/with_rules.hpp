// With rules: a field F that allows only some values, is required, or is secret. docs/guides/schema.md lists the rules.
//
//   dunlin::with_rules<dunlin::latest<int>, "min 0, max 150"> age;
//   dunlin::with_rules<dunlin::unique<std::string>, "required, max_length 80"> name;
//
// It has the bytes and the kind of F, so you can add, change or remove rules at any time. Stored values and the changes
// of peers are not checked.
// Errors  Writing a value that is not allowed throws invalid_value, and changes nothing. An unknown word does not
//         compile. Other wrong rules throw bad_struct at the first use of the struct; field_of.hpp finds them sooner.
#pragma once
#include "indexed.hpp"

namespace dunlin {

/// False if description_reader.hpp would not know a word. It leaves the values of the rules to that reader.
constexpr bool has_known_rule_words(std::string_view text) {
    constexpr std::string_view signs = "<>, ():";
    constexpr std::string_view with_value[] = {"min",        "max",        "above",  "below",
                                               "min_length", "max_length", "places", "target"};
    constexpr std::string_view others[] = {"required", "secret", "choices",  "uuid",    "digits",
                                           "json",     "date",   "duration", "sequence"};
    int depth = 0;
    bool is_value = false;
    for (std::size_t at = 0, end = 0; at < text.size(); at = end) {
        end = at + 1;
        depth += (text[at] == '(' || text[at] == '<') - (text[at] == ')' || text[at] == '>');
        if (signs.find(text[at]) != signs.npos) continue;
        if (text[at] == '"')
            while (end < text.size() && text[end++] != '"') end += text[end - 1] == '\\';
        else
            end = std::min(text.find_first_of(signs, at), text.size());
        auto const word = text.substr(at, end - at);
        if (depth > 0 || std::exchange(is_value, false)) continue;
        if (word == "=") break;
        is_value = std::ranges::count(with_value, word) > 0;
        if (!is_value && !std::ranges::count(others, word)) return false;
    }
    return true;
}

template <class F, rule_text Rules> class field_with_rules : public F {
    static_assert(
        has_known_rule_words(Rules.text.data()),
        "with_rules does not know a word: use required, secret, min X, max X, above X, below X, "
        "min_length N, max_length N, places N, choices(A, B), uuid, json, digits, date, duration or target T");
    static constexpr bool has_one_value = std::derived_from<F, register_body>;
    using value_in_field = std::conditional_t<has_one_value, value_of_field<F>, std::nullptr_t>;

    static void check(field const& to, bytes_view value) {
        static auto const& description = *new auto(read_description(field_words::of<field_with_rules>()));
        check_assigned(to, *description, value);
    }

public:
    field_with_rules() {
        if constexpr (has_one_value) {
            static auto const number = F::number_for(check);
            this->check_values_with(number);
        }
    }
    field_with_rules(field_with_rules&&) = default;
    field_with_rules(field_with_rules const&) = delete;
    field_with_rules& operator=(field_with_rules&&) = delete;
    ~field_with_rules() = default;

    field_with_rules& operator=(value_to_write<value_in_field> v) requires has_one_value {
        F::operator=(v);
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
