// Unique: a latest<T> whose value no other object of the type has (docs/guides/rules.md). It is indexed.
//
//   struct user {
//       dunlin::unique<std::string> email;
//       dunlin::erase_wins life;
//   };
//
// It has the bytes and the kind of latest<T>. An optional without a value takes no name.
// Errors  Setting it outside of create() and update() throws bad_call.
#pragma once
#include "erase_wins.hpp"
#include "indexed.hpp"

namespace dunlin {

/// The base of the fields that only create() and update() may set.
template <class T> class guarded_latest : public latest<T> {
public:
    guarded_latest() { this->guard(); }
    guarded_latest(guarded_latest&&) = default;
    guarded_latest(guarded_latest const&) = delete;
    guarded_latest& operator=(guarded_latest&&) = delete;
    guarded_latest& operator=(guarded_latest const&) = delete;
    ~guarded_latest() = default;

    using latest<T>::operator=;
    void reset() = delete; // assign an empty value
};

template <class T> class unique_value : public guarded_latest<T> {
public:
    using guarded_latest<T>::operator=;
    static field_rules const& rules() { return rules_of_unique(); }
};
template <class T> constexpr bool has_own_value<unique_value<T>> = false;

template <class T> using unique = indexed<unique_value<T>>;

} // namespace dunlin
