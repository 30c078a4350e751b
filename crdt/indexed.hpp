// Indexed: indexed<F> is a field of type F by which queries can select and sort the objects of a type. Each node that
// queries by the field keeps an index (lib/query.hpp).
//
//   struct player { dunlin::indexed<dunlin::counter> score; };
//   node.all<player>().order_by(&player::score, dunlin::descending).limit(10)
//
// Concurrent  changes behave as in F. indexed<F> has the bytes, the kind and the methods of F. So you can add or remove
//             `indexed` at any time: nodes with it and nodes without it understand each other.
//
// F needs a value() with an order: counter, bounded_counter, flag, latest, maximum and minimum of numbers, enums, bool,
// double, strings and bytes. Objects are sorted by value(), which is T() or the default if the field was never set. F
// may also be a latest of a std::optional of these, or a set of them. A set selects its object by each element.
// Size    It adds nothing to the object.
// Errors  They are those of F. Inside a nested struct or a map, indexed<F> is a plain F, and you cannot query by it.
// Source  This is the secondary index of databases.
#pragma once
#include "maximum.hpp"
#include "object.hpp"
#include "type/index_values.hpp"
#include "with_default.hpp"

namespace dunlin {

/// The type of a field's value(), without reference and const.
template <class F> struct field_value { using type = void; };
template <class F>
requires requires(F const& f) { f.value(); }
struct field_value<F> {
    using type = std::remove_cvref_t<decltype(std::declval<F const&>().value())>;
};
template <class T, class Policy> class set;
template <class F> constexpr bool is_set_field = false;
template <class T, class Policy> constexpr bool is_set_field<set<T, Policy>> = true;
template <class T, class Policy> struct field_value<set<T, Policy>> { using type = T; };
template <class F> using value_of_field = typename field_value<F>::type;

class expiry;
template <class T> class present;
template <class T> class ephemeral;
/// True for fields whose value can change without an entry. They cannot be indexed: only entries update an index.
template <class F> constexpr bool changes_by_itself = std::same_as<F, expiry>;
template <class T> constexpr bool changes_by_itself<present<T>> = true;
template <class T> constexpr bool changes_by_itself<ephemeral<T>> = true;

template <class V> constexpr bool has_order = ordered_value<V> || std::is_enum_v<V>;
template <class V> constexpr bool is_optional_with_order = false;
template <class V> constexpr bool is_optional_with_order<std::optional<V>> = has_order<V>;

template <class F>
concept indexable = field_type<F> && !changes_by_itself<F> && value<value_of_field<F>> &&
                    (has_order<value_of_field<F>> || (is_optional_with_order<value_of_field<F>> && !is_set_field<F>));

class counter;
class flag;
class disable_wins_flag;
/// False for a class of the program. Its value() may change with the program, so its index is not kept in the file.
template <class F> constexpr bool has_own_value =
    !(std::same_as<F, counter> || std::same_as<F, bounded_counter> || std::same_as<F, flag> ||
      std::same_as<F, disable_wins_flag> || is_set_field<F>);
template <class T> constexpr bool has_own_value<latest<T>> = false;
template <class T, default_argument D> constexpr bool has_own_value<with_default<T, D>> = false;
template <class T> constexpr bool has_own_value<maximum<T>> = false;
template <class T> constexpr bool has_own_value<minimum<T>> = false;

template <class F> class indexed : public F {
    static_assert(
        indexable<F>,
        "an indexed field has a value() with an order: counter, bounded_counter, flag, latest<T>, maximum<T> or "
        "minimum<T> of numbers, enums, bool, strings or bytes; or it is a latest<std::optional<T>> or a set<T> of "
        "these");

public:
    using value_type = value_of_field<F>;
    using F::operator=;
    indexed() = default;
    indexed(indexed&&) = default;
    indexed& operator=(indexed const& other) requires requires(F& f) { f = f.value(); }
    {
        F::operator=(other.value());
        return *this;
    }

    /// Writes bytes that sort like the values. -0.0 is written as 0.0; NaN comes after all other doubles.
    static void put_value(value_type const& v, encoder& out) {
        if constexpr (std::floating_point<value_type>)
            value_codec<value_type>::put(out, v == 0 ? value_type(0) : v);
        else if constexpr (is_optional_with_order<value_type>) {
            encoder plain;
            value_codec<value_type>::put(plain, v);
            out.raw(sortable_value('a', plain.take()));
        } else
            value_codec<value_type>::put(out, v);
    }
};

/// The field F of an indexed<F>, or any other field itself.
template <class M> struct without_index { using type = M; };
template <class F> struct without_index<indexed<F>> { using type = F; };
template <class M> using field_in = typename without_index<M>::type;

/// A string or a text whose words have an index, for search() and words() of a query. Unlike indexed<F>, it does not
/// put its whole value into one.
template <class F> class searchable : public F {
public:
    using F::operator=;
    static field_rules const& rules() {
        field_rules const* inner = nullptr;
        if constexpr (requires { F::rules(); }) inner = &F::rules();
        static auto const& one = new_searchable_rules(inner);
        return one;
    }
};
class text;
template <class F> constexpr bool has_own_value<searchable<F>> = has_own_value<F> && !std::same_as<F, text>;

} // namespace dunlin
