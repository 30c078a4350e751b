// Type words: describes the C++ type of a field in the words of description_reader.hpp.
#pragma once
#include "../bytes/value.hpp"

namespace dunlin {

template <class T> class latest;
template <class T> class maximum;
template <class T> class minimum;
template <class T> class siblings;
template <class T> class list;
template <class T, class Policy> class set;
template <class K, class V> class map;

/// The name of the simplest logical type of this kind.
char const* word_of_kind(char kind);
std::string quoted_word(std::string_view word);

template <class T> void add_value_words(std::string& to, unsigned depth = 0) {
    constexpr char kind = value_codec<T>::kind;
    constexpr unsigned struct_depth_max = 4; // a struct may contain a vector of itself
    using boost::mp11::mp_similar;
    if constexpr (kind == 'i' && mp_similar<T, std::chrono::sys_days>::value) {
        to += std::same_as<T, std::chrono::sys_days> ? "date" : "time";
    } else if constexpr (requires { value_codec<T>::is_duration; }) {
        to += "duration";
    } else if constexpr (requires { typename value_codec<T>::inside; }) {
        to += kind == 'a' ? "variant<" : "vector<";
        add_value_words<typename value_codec<T>::inside>(to, depth + 1);
        to += '>';
    } else {
        to += word_of_kind(kind);
    }
    if constexpr (requires { typename value_codec<T>::members; }) {
        char const* separator = "<";
        if (depth >= struct_depth_max) return;
        boost::mp11::mp_for_each<typename value_codec<T>::members>([&](auto m) {
            to.append(std::exchange(separator, ", ")).append(m.name) += ' ';
            add_value_words<std::remove_cvref_t<decltype(std::declval<T&>().*m.pointer)>>(to, depth + 1);
        });
        if (*separator == ',') to += '>';
    }
}

/// The overloads also take the classes that derive from a field.
struct field_words {
    std::string text;

    template <class F> static std::string of() {
        field_words all;
        all.add_field<F>();
        return std::move(all.text);
    }

    template <class F> void add_field() {
        add(static_cast<F const*>(nullptr));
        if constexpr (requires { F::rule_words(); }) text.append(" ").append(F::rule_words());
    }
    void add(void const*) { text += "any"; }
    template <class T> void add(latest<T> const*) { add_value_words<T>(text); }
    template <class T> void add(maximum<T> const*) { add_value_words<T>(text); }
    template <class T> void add(minimum<T> const*) { add_value_words<T>(text); }
    template <class T> void add(siblings<T> const*) { add_value_words<T>(text); }
    template <class T, class Policy> void add(set<T, Policy> const*) { add_value_words<T>(text); }
    template <class T> void add(list<T> const*) {
        if constexpr (requires { typename list<T>::element_field; })
            add_field<T>();
        else
            add_value_words<T>(text);
    }
    template <class K, class V> void add(map<K, V> const*) {
        add_value_words<K>(text += "key ");
        text += ", ";
        add_field<V>();
    }
};

} // namespace dunlin
