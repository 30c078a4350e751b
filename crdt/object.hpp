// Object: declares a user's struct to dunlin, with its public name and the names of its fields.
//
// There are three ways to declare a struct:
//   DUNLIN_OBJECT(player, name, score)                     public name "player"
//   DUNLIN_OBJECT_AS("shop.account", account, balance)     another public name
//   template <> inline constexpr auto dunlin::fields_of<player> =     without a macro
//       dunlin::fields("player", dunlin::named("name", &player::name), dunlin::named("score", &player::score));
//
// On the wire and on disk, structs and fields are identified by these names, never by position. So you can add and move
// fields; a rename needs stored_as.hpp. Use the macros in the namespace of the struct. The compiler reports a member
// that is not a field, and a field or a base that is not listed. The macros take up to 200 fields.
//
// Folder crdt/: the types that a user names, one header each. You can read the files of one type without those of
// the others. Read next: flag.hpp, the shortest, and counter.hpp.
#pragma once
#include "type/member_list.hpp"
#include "type/program_structs.hpp"
#include "type/struct.hpp"
#include "type/type_words.hpp"
#include <boost/describe/bases.hpp>
#include <boost/describe/class.hpp>
#include <boost/describe/members.hpp>
#include <boost/mp11/algorithm.hpp>
#include <cstddef>
#include <tuple>

#define DUNLIN_OBJECT_AS(NAME, TYPE, ...)                                                                              \
    DUNLIN_DESCRIBE(TYPE, __VA_ARGS__)                                                                                 \
    [[maybe_unused]] constexpr char const* dunlin_public_name(TYPE const*) { return NAME; }                            \
    [[maybe_unused]] inline void dunlin_list_if_child(TYPE const*) { ::dunlin::list_if_child<TYPE>(); }
#define DUNLIN_OBJECT(TYPE, ...) DUNLIN_OBJECT_AS(#TYPE, TYPE, __VA_ARGS__)

namespace dunlin {

template <class Pointer> struct named_field {
    char const* name;
    Pointer pointer;
};
template <class... Pointers> struct field_list {
    char const* public_name;
    std::tuple<named_field<Pointers>...> all;
};
template <class P> constexpr named_field<P> named(char const* name, P pointer) { return {name, pointer}; }
template <class... P> constexpr field_list<P...> fields(char const* public_name, named_field<P>... all) {
    return {public_name, {all...}};
}
/// Specialise this variable to list a struct's fields without a macro.
template <class T> inline constexpr auto fields_of = nullptr;

/// What the keys of a type are. Calls take their text: "42", or a UUID in lower case and with hyphens. New
/// `integer` keys are random. A `sequence` gives 1, 2, 3 and so on, and needs a majority of the voters.
enum class key_form : std::uint8_t { string, integer, uuid, sequence };
/// For `using key_type = ...` in a struct. Integer keys are std::int64_t.
struct uuid_key {};
struct sequence_key {};
template <class T, class Key>
concept has_key_type = std::same_as<typename T::key_type, Key>;
/// create() makes such keys, and refuses others. Specialise this variable for a struct without a key_type.
template <class T> inline constexpr key_form keys_of_type = has_key_type<T, std::int64_t> || has_key_type<T, long long>
                                                                ? key_form::integer
                                                            : has_key_type<T, uuid_key>     ? key_form::uuid
                                                            : has_key_type<T, sequence_key> ? key_form::sequence
                                                                                            : key_form::string;

/// The logical type of the keys; empty for any string.
template <class T> constexpr char const* key_words() {
    return keys_of_type<T> == key_form::string ? "" : keys_of_type<T> == key_form::uuid ? "uuid" : "digits";
}

/// Lets a struct name the sharded space that has its objects. The calls of a node or a transaction then go there:
///
///   static constexpr dunlin::sharded_in home{"orders"};
struct sharded_in {
    char const* name;
};
template <class T>
concept names_its_home = std::same_as<decltype(T::home), sharded_in const>;
template <class T> constexpr char const* home_of = nullptr;
template <names_its_home T> constexpr char const* home_of<T> = T::home.name;

/// `static constexpr dunlin::dropped_names dropped{"price, place.town"};` says that a struct gives up the values that
/// were stored under these names (docs/guides/changes.md).
struct dropped_names {
    char const* names;
};
template <class T> constexpr char const* dropped_by = "";
template <class T>
requires std::same_as<decltype(T::dropped), dropped_names const>
constexpr char const* dropped_by<T> = T::dropped.names;

template <class T> constexpr bool is_listed = !std::is_same_v<std::remove_cv_t<decltype(fields_of<T>)>, std::nullptr_t>;
template <class T>
concept described = is_listed<T> || requires(T const* p) {
    dunlin_public_name(p);
};
template <class T>
concept field_type = std::derived_from<T, field> && requires {
    { T::of() } -> std::convertible_to<type_ops const&>;
};

/// The type of &T::field names the base that has the field.
template <class B, class T>
concept base_of = std::derived_from<T, B>;
/// The struct of a call that takes a member of B. The caller may name a derived one.
template <class Named, class B> using named_or = std::conditional_t<std::is_void_v<Named>, B, Named>;

/// False for a described struct only after an error in its DUNLIN_OBJECT. Further errors would hide that one.
template <class T> constexpr bool has_member_list = is_listed<T> || boost::describe::has_describe_members<T>::value;

/// Calls f(name, member pointer) for each listed field, in order.
template <class T, class F> constexpr void for_each_field(F f) {
    if constexpr (is_listed<T>)
        std::apply([&](auto... x) { (f(x.name, x.pointer), ...); }, fields_of<T>.all);
    else if constexpr (has_member_list<T>)
        boost::mp11::mp_for_each<boost::describe::describe_members<T, boost::describe::mod_public>>(
            [&](auto d) { f(d.name, d.pointer); });
}

template <class T> constexpr char const* public_name() {
    if constexpr (is_listed<T>)
        return fields_of<T>.public_name;
    else if constexpr (described<T>)
        return dunlin_public_name(static_cast<T const*>(nullptr));
    else
        static_assert(described<T>, "this struct is not described: write DUNLIN_OBJECT(type, field, ...) after it");
    return "";
}

template <class T> constexpr std::size_t size_of_fields() {
    std::size_t size = 0;
    for_each_field<T>([&](char const*, auto pointer) {
        using member = std::remove_reference_t<decltype(std::declval<T&>().*pointer)>;
        size = (size + alignof(member) - 1) / alignof(member) * alignof(member);
        if constexpr (described<member>)
            size += size_of_fields<member>();
        else
            size += sizeof(member);
    });
    return (size + alignof(T) - 1) / alignof(T) * alignof(T);
}

template <class T>
concept field_of_whole_object = field_type<T> && requires {
    { T::rules() } -> std::same_as<field_rules const&>;
};
template <class Field> field_rules const* rules_of() {
    if constexpr (field_of_whole_object<Field>) return &Field::rules();
    return nullptr;
}

template <class T>
void add_members(std::vector<struct_ops::member>& to, std::string const& prefix, std::size_t offset) {
    alignas(T) static char place[sizeof(T)];
    for_each_field<T>([&](char const* name, auto pointer) {
        using member = std::remove_reference_t<decltype(std::declval<T&>().*pointer)>;
        auto at = offset + std::size_t(reinterpret_cast<char*>(&(reinterpret_cast<T*>(place)->*pointer)) - place);
        if constexpr (requires { member::stored_name; }) name = member::stored_name;
        if constexpr (described<member>)
            add_members<member>(to, prefix + name + ".", at);
        else if constexpr (field_type<member>)
            add_member(to, prefix,
                       {name, at, sizeof(member), member::of(), rules_of<member>(), field_words::of<member>,
                        requires { &member::put_value; }
});
});
}

class bounded_counter;
class expiry;

/// True if T is a Field or contains a Field, directly or in a nested struct.
template <class Field, class T> constexpr bool holds() {
    bool any = std::is_base_of_v<Field, T>;
    if constexpr (described<T>)
        for_each_field<T>([&](char const*, auto pointer) {
            any |= holds<Field, std::remove_reference_t<decltype(std::declval<T&>().*pointer)>>();
        });
    return any;
}

/// The types of the members of T and of its nested structs, in an mp_list.
template <class T> auto member_types();
template <class M, class B> auto types_at(M B::*) -> decltype(member_types<M>());
template <class... P> auto types_in(field_list<P...> const*) -> boost::mp11::mp_append<decltype(types_at(P()))...>;
template <template <class...> class List, class... D> auto types_in(List<D...>)
    -> boost::mp11::mp_append<decltype(types_at(D::pointer))...>;
template <class T> auto member_types() {
    if constexpr (is_listed<T>)
        return decltype(dunlin::types_in(&fields_of<T>))();
    else if constexpr (described<T>)
        return decltype(dunlin::types_in(boost::describe::describe_members<T, boost::describe::mod_public>()))();
    else
        return boost::mp11::mp_list<T>();
}
template <class M> using is_field_member = std::bool_constant<field_type<M>>;
template <class M> struct has_fit_elements : std::true_type {};
template <class M>
requires std::is_base_of_v<map_body, M> && std::is_object_v<typename M::mapped_type>
struct has_fit_elements<M> {
    using element = typename M::mapped_type;
    static constexpr bool value = !field_of_whole_object<element> && !holds<bounded_counter, element>() &&
                                  has_fit_elements<element>::value && (field_type<element> || described<element>);
};

template <class T> struct_ops const& struct_of();

/// Naming this variable anywhere in a program lists the struct before main(), see program_structs.hpp.
template <class T> inline struct_listing listing_of{{public_name<T>(), home_of<T>, &struct_of<T>}};

template <class M>
concept follows_its_target = field_of_whole_object<M> && described<typename M::referred>;
template <class T> constexpr bool is_child() {
    bool any = follows_its_target<T>;
    if constexpr (described<T>)
        for_each_field<T>([&](char const*, auto pointer) {
            any |= is_child<std::remove_reference_t<decltype(std::declval<T&>().*pointer)>>();
        });
    return any;
}
/// A child is listed even if no code uses it. Other structs are listed by their use, which costs no time to compile.
template <class T> void list_if_child() {
    if constexpr (is_child<T>()) static_cast<void>(&listing_of<T>);
}

/// All checks stand here, because g++ prints a line for each call that leads to an error.
template <class T> struct_ops const& struct_of() {
    using boost::mp11::mp_list, boost::mp11::mp_remove_if;
    static_assert(described<T>, "this struct is not described: write DUNLIN_OBJECT(type, field, ...) after it");
    if constexpr (described<T> && has_member_list<T>) {
        using types = decltype(member_types<T>());
        static_assert(std::is_same_v<mp_remove_if<types, is_field_member>, mp_list<>>,
                      "a member of this struct is no field of dunlin: use latest<T>, counter, flag, set<T>, map<K, V> "
                      "or a struct with DUNLIN_OBJECT");
        static_assert(size_of_fields<T>() == sizeof(T),
                      "a member or a base of this struct is not listed in DUNLIN_OBJECT: list every field; state that "
                      "is not replicated lives outside the struct");
        static_assert(std::is_same_v<mp_remove_if<types, has_fit_elements>, mp_list<>>,
                      "a map cannot hold these elements: use a field such as latest<T> or a struct with DUNLIN_OBJECT, "
                      "and keep unique, cascade, changed_from and bounded_counter in objects of their own");
        static_cast<void>(&listing_of<T>);
    }
    static_assert(!holds<bounded_counter, T>() || !holds<expiry, T>(),
                  "an object with a bounded_counter cannot end by an expiry: rights to spend may be at nodes that are "
                  "unreachable, so move the counter to an object without an expiry");
    static auto const& one = new_struct_ops(
        public_name<T>(), sizeof(T), [](void* at) { new (at) T; }, [](void* v) { static_cast<T*>(v)->~T(); },
        add_members<T>, keys_of_type<T> == key_form::sequence ? "digits sequence" : key_words<T>(), dropped_by<T>);
    return one;
}

template <class T> type_ops const& ops_of() {
    static_assert(!field_of_whole_object<T>, "unique, a cascade and changed_from have no effect on an element of a map "
                                             "or a list: make it a member of an object");
    static_assert(!holds<bounded_counter, T>(),
                  "a bounded_counter cannot lie below a map: erasing its key would take rights away that "
                  "are spent elsewhere; give it an object of its own and keep the object's key");
    static_assert(field_type<T> || described<T>,
                  "a map's children are fields or described structs: latest<T>, counter, flag, set<T>, map<K, V>, or a "
                  "struct with DUNLIN_OBJECT");
    if constexpr (field_type<T>)
        return T::of();
    else if constexpr (described<T>)
        return struct_of<T>();
}

} // namespace dunlin
