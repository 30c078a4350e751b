// Field of: a field with rules that the compiler checks. docs/guides/schema.md lists the rules.
//
//   dunlin::field_of<std::int64_t, dunlin::rule::min<0>> coins;                  a value means latest<T>
//   dunlin::field_of<dunlin::unique<std::string>, dunlin::rule::required> email;
//
// It is the with_rules that has the same rules as words. The rules have their own namespace, because programs with
// `using namespace dunlin` have their own min, max and json.
#pragma once
#include "with_rules.hpp"

namespace dunlin {

namespace rule {
/// A choice with a name: choices<choice{"LOW", 1}, choice{"HIGH", 2}>.
template <std::size_t N, class V> struct choice {
    rule_text<N> name;
    default_argument<V> stands_for;
    constexpr choice() = default;
    constexpr choice(char const (&its_name)[N], V const& value) : name(its_name), stands_for(value) {}
};
} // namespace rule

namespace typed_rules {

/// Writes the words of rules. Without `to`, it only counts their bytes.
struct writer {
    char* to = nullptr;
    std::size_t size = 0;

    constexpr void put(char c) {
        if (to) to[size] = c;
        ++size;
    }
    constexpr void words(std::string_view text) {
        for (char const c : text) put(c);
    }
    constexpr void digits(std::uint64_t n) {
        if (n > 9) digits(n / 10);
        put(char('0' + n % 10));
    }
    constexpr void value(char const* text) {
        put('"');
        for (char const c : std::string_view(text)) {
            if (c == '"' || c == '\\') put('\\');
            if (std::uint8_t(c) >= ' ') {
                put(c);
                continue;
            }
            words(c < 16 ? "\\u000" : "\\u001");
            put("0123456789abcdef"[c % 16]);
        }
        put('"');
    }
    constexpr void value(bool x) { words(x ? "true" : "false"); }
    template <std::integral T> constexpr void value(T x) {
        if (x < 0) put('-');
        digits(x < 0 ? 0 - std::uint64_t(x) : std::uint64_t(x));
    }
    template <class T>
    requires std::is_enum_v<T>
    constexpr void value(T x) { value(std::underlying_type_t<T>(x)); }
    template <std::floating_point T> constexpr void value(T x) {
        auto const [number, places] = digits_of(x);
        value(number);
        words("e-");
        value(places);
    }
    template <std::size_t N, class V> constexpr void value(rule::choice<N, V> const& x) {
        value(x.name.text.data());
        words(": ");
        value(x.stands_for.value);
    }

    /// The fewest digits that give x, and how many of them are behind the point; -1 if x needs too many.
    template <class T> static constexpr std::pair<std::int64_t, int> digits_of(T x) {
        double scale = 1;
        for (int places = 0; places <= 22 && x * scale < 1e15 && x * scale > -1e15; ++places, scale *= 10) {
            auto const number = std::int64_t(x * scale + (x < 0 ? -0.5 : 0.5));
            if (T(double(number) / scale) == x) return {number, places};
        }
        return {0, -1};
    }
};

/// The values that the rules of a field are about, as in field_words. Only a single value can have limits.
template <class T, bool IsSingle> struct values {
    using type = T;
    static constexpr char kind = value_codec<T>::kind;
    static constexpr bool is_single = IsSingle;

    static constexpr bool is_one_of(std::string_view kinds) { return kinds.find(kind) != kinds.npos; }
    /// True if x can stand for such a value. A number would mean nanoseconds for a time or a duration.
    template <class X> static constexpr bool can_be(X const& x) {
        constexpr bool is_time = kind == 'i' && std::is_class_v<T>;
        if constexpr (std::is_array_v<X>)
            return is_time || is_one_of("dns");
        else if constexpr (std::is_enum_v<X> || std::same_as<X, bool>)
            return std::same_as<X, T>;
        else if constexpr (std::floating_point<X>)
            return is_one_of("dn") && writer::digits_of(x).second >= 0;
        else if constexpr (std::integral<X>)
            return is_time ? x == 0 : is_one_of(x < 0 ? "idn" : "iudn");
        else if constexpr (requires { x.stands_for; })
            return can_be(x.stands_for.value);
        return false;
    }
};
template <class T, bool IsSingle> struct values<std::optional<T>, IsSingle> : values<T, IsSingle> {};

struct no_value {};
/// The overloads also take the classes that derive from a field.
struct values_of {
    static values<no_value, false> in(void*);
    template <class T> static values<T, true> in(latest<T>*);
    template <class T> static values<T, true> in(maximum<T>*);
    template <class T> static values<T, true> in(minimum<T>*);
    template <class T> static values<T, false> in(siblings<T>*);
    template <class T, class Policy> static values<T, false> in(set<T, Policy>*);
    template <class K, class V> static auto in(map<K, V>*) { return elements<V>(); }
    template <class T> static auto in(list<T>*) { return elements<T>(); }

    template <class T> static auto elements() {
        if constexpr (std::is_base_of_v<field, T>)
            return values<typename decltype(in(static_cast<T*>(nullptr)))::type, false>();
        else
            return values<T, false>();
    }
};

/// What a rule asks of its field.
enum class need : std::uint8_t { nothing, first_value, range, length, choices, decimal, string };

template <need Need, rule_text Word, default_argument... Arguments> struct basic_rule {
    static constexpr need needs = Need;

    template <class Values> static constexpr bool fits = (Values::can_be(Arguments.value) && ...);
    static constexpr void write(writer& out) {
        out.words(out.size ? ", " : "");
        out.words(Word.text.data());
        [[maybe_unused]] char const* before = Need == need::choices ? "(" : " ";
        ((out.words(std::exchange(before, ", ")), out.value(Arguments.value)), ...);
        if (Need == need::choices) out.put(')');
    }
};

template <class R>
concept is_rule = std::same_as<decltype(R::needs), need const>;

template <class... Rules> constexpr auto words_of() {
    constexpr auto write = [](char* to) {
        writer out{to};
        (Rules::write(out), ...);
        return out.size;
    };
    rule_text<write(nullptr) + 1> all;
    write(all.text.data());
    return all;
}

template <class F, class... Rules> struct with {
    static_assert(sizeof...(Rules) == 0, "field_of takes one type and then rules, such as dunlin::rule::min<0>");
    using type = F;
};
template <class F, is_rule First, is_rule... Rest> struct with<F, First, Rest...> {
    using held = decltype(values_of::in(static_cast<F*>(nullptr)));
    static constexpr bool has(need n) { return First::needs == n || ((Rest::needs == n) || ...); }
    template <class R>
    static constexpr bool takes = (R::needs != need::range && R::needs != need::choices) || R::template fits<held>;

    static constexpr bool has_limit = has(need::range) || has(need::length);
    static_assert(!has_limit || held::is_single,
                  "merging can take a counter, a text or a collection beyond any limit: use a single value, as in "
                  "field_of<int, ...>, or a bounded_counter");
    static_assert(!has(need::range) || !held::is_single || held::is_one_of("iudn"),
                  "min, max, above and below need a number, a time or a duration: for a length use min_length or "
                  "max_length");
    static_assert(!has(need::length) || !held::is_single || held::is_one_of("sy"),
                  "min_length and max_length need a string, bytes or a vector: for a number use min or max");
    static_assert(!has(need::first_value) || held::is_single || std::is_base_of_v<text, F>,
                  "only a single value or a text can be required: remove the rule, because other fields begin empty");
    static_assert(!has(need::decimal) || held::kind == 'n', "places needs a decimal: use dunlin::decimal");
    static_assert(!has(need::string) || held::kind == 's', "uuid and json need a string: use std::string");
    static_assert((takes<First> && ... && takes<Rest>) || (has(need::range) && !held::is_one_of("iudn")),
                  "a bound or a choice does not fit the field: give a value of its type, or text for a time, a "
                  "duration or a long number, as in max<\"PT8H\">");

    using type = with_rules<F, words_of<First, Rest...>()>;
};

template <class T> struct field_for { using type = latest<T>; };
template <std::derived_from<field> F> struct field_for<F> { using type = F; };

} // namespace typed_rules

namespace rule {
using required = typed_rules::basic_rule<typed_rules::need::first_value, "required">;
using secret = typed_rules::basic_rule<typed_rules::need::nothing, "secret">;
using uuid = typed_rules::basic_rule<typed_rules::need::string, "uuid">;
using json = typed_rules::basic_rule<typed_rules::need::string, "json">;
template <default_argument X> struct min : typed_rules::basic_rule<typed_rules::need::range, "min", X> {};
template <default_argument X> struct max : typed_rules::basic_rule<typed_rules::need::range, "max", X> {};
template <default_argument X> struct above : typed_rules::basic_rule<typed_rules::need::range, "above", X> {};
template <default_argument X> struct below : typed_rules::basic_rule<typed_rules::need::range, "below", X> {};
template <std::size_t N> struct min_length : typed_rules::basic_rule<typed_rules::need::length, "min_length", N> {};
template <std::size_t N> struct max_length : typed_rules::basic_rule<typed_rules::need::length, "max_length", N> {};
template <std::size_t N> struct places : typed_rules::basic_rule<typed_rules::need::decimal, "places", N> {};
template <default_argument First, default_argument... Rest> struct choices
    : typed_rules::basic_rule<typed_rules::need::choices, "choices", First, Rest...> {};
} // namespace rule

template <class T, class... Rules> using field_of =
    typename typed_rules::with<typename typed_rules::field_for<T>::type, Rules...>::type;

} // namespace dunlin
