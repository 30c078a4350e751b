// With default: a latest<T> that reads as a value of your choice until it is written, and after a reset.
//
//   dunlin::with_default<std::string, "en"> language;
//   dunlin::indexed<dunlin::with_default<role, role::guest>> rights;
//
// It has the bytes and the kind of latest<T>, so you can add, change or remove a default at any time. The default is
// not stored: it does not make an object exist, and JSON shows null. Queries find the object under the default.
#pragma once
#include "latest.hpp"

namespace dunlin {

/// Lets a string literal be the argument of a template too.
template <class V> struct default_argument {
    V value{};
    constexpr default_argument() = default;
    constexpr default_argument(V const& given) {
        if constexpr (std::is_array_v<V>)
            std::ranges::copy(given, value);
        else
            value = given;
    }
};

template <class T, default_argument Default> class with_default : public latest<T> {
    friend class register_body;
    static T empty() { return T{Default.value}; }
    void reset_without_permit() { this->reset_to(empty()); }

public:
    using latest<T>::operator=;
    with_default() : latest<T>(std::in_place, empty()) {}
    with_default(with_default&&) = default;
    with_default& operator=(with_default const& other) {
        *this = other.value();
        return *this;
    }

    /// Removes the value; reads give the default.
    void reset() {
        this->require_permit();
        reset_without_permit();
    }

    static type_ops const& of() {
        static auto const& one = *new auto([] {
            encoder bytes;
            value_codec<T>::put(bytes, empty());
            auto const access = register_body::access_of<with_default, T>(value_codec<T>::kind);
            return make_register_ops(access, register_view::latest, bytes.take());
        }());
        return *one;
    }
};

} // namespace dunlin
