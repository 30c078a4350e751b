// Reference: the key of an object of the type T (docs/guides/rules.md). It is indexed.
//
//   struct comment {
//       dunlin::reference<user> author;
//       dunlin::reference<article, dunlin::cascade> on;      the comment is erased with its article
//       dunlin::optional_reference<user, dunlin::on_erase::set_none> editor;
//       dunlin::reference_set<tag, dunlin::on_erase::set_none> tags;       an erased tag leaves the set
//       dunlin::erase_wins life;
//   };
//
// It has the bytes and the kind of latest<std::string>. An empty key names no object. An optional_reference has
// those of latest<std::optional<std::string>>, like `Ref[T] | None` in Python.
// Errors  Setting a single one with a rule for erases outside of create() and update() throws bad_call.
#pragma once
#include "set.hpp"
#include "transactional.hpp"
#include "unique.hpp"

namespace dunlin {

inline constexpr auto cascade = on_erase::cascade;

template <class T> class ref;
template <class T> class snapshot;

template <class T, on_erase Then, class Key = std::string> class key_of
    : public std::conditional_t<Then != on_erase::nothing, guarded_latest<Key>, latest<Key>> {
    using base = std::conditional_t<Then != on_erase::nothing, guarded_latest<Key>, latest<Key>>;

public:
    using target = T;
    using referred = T; // a set of references has this too
    using base::operator=;
    key_of& operator=(ref<T> const& object) {
        base::operator=(object.key());
        return *this;
    }
    template <std::same_as<snapshot<T>> Snapshot> key_of& operator=(Snapshot const& object) {
        base::operator=(object.key());
        return *this;
    }
    template <std::integral N>
    requires(sizeof(N) > 1) key_of& operator=(N key) {
        base::operator=(std::to_string(key));
        return *this;
    }
    static std::string rule_words() {
        if constexpr (described<T>)
            return key_words<T>() + std::string(" target ") + quoted_word(public_name<T>());
        else
            return {};
    }
    static field_rules const& rules() requires(Then != on_erase::nothing) {
        static_assert(holds<erase_wins, T>(), "the target of a cascade needs a member dunlin::erase_wins");
        static_assert(Then != on_erase::protect || (holds<transactional, T>() && !holds<expiry, T>()),
                      "a protected target must be transactional, and must not expire");
        static auto const& one = *new field_rules{.cascade_from = public_name<T>(), .with_target = Then};
        return one;
    }
};
template <class T, on_erase Then, class Key> constexpr bool has_own_value<key_of<T, Then, Key>> = false;

template <class T, on_erase Then = on_erase::nothing> using reference = indexed<key_of<T, Then>>;
template <class T, on_erase Then = on_erase::nothing> using optional_reference =
    indexed<key_of<T, Then, std::optional<std::string>>>;

template <class T, on_erase Then> class keys_of : public set<std::string> {
public:
    using referred = T;
    using set<std::string>::operator=;
    static std::string rule_words() { return key_of<T, Then>::rule_words(); }
    static field_rules const& rules() requires(Then != on_erase::nothing) {
        static_assert(Then == on_erase::set_none, "the only rule of a set of references is set_none");
        static auto const& one = *new field_rules{
            .cascade_from = key_of<T, Then>::rules().cascade_from, .with_target = Then, .is_set = true};
        return one;
    }
};
template <class T, on_erase Then> constexpr bool is_set_field<keys_of<T, Then>> = true;
template <class T, on_erase Then> struct field_value<keys_of<T, Then>> { using type = std::string; };

template <class T, on_erase Then = on_erase::nothing> using reference_set = indexed<keys_of<T, Then>>;

} // namespace dunlin
