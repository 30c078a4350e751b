// type: kind V
// Siblings: one value, or several after concurrent writes (multi-value register).
//
// Concurrent  all values stay until a node that has seen them writes. The program, or its user, decides which is right.
//
// register.hpp describes the state, size, cost, encoding and errors. A change sends 1 byte and the value.
// Source  multi-value register: Shapiro et al. 2011 (RR-7506).
#pragma once
#include "type/register.hpp"

namespace dunlin {

template <class T> class siblings : public register_body {
    friend class register_body;
    checked<T> value_{};

public:
    siblings() = default;
    siblings(siblings&&) = default;

    /// Replaces all values that this node has seen.
    siblings& operator=(value_to_write<T> v) {
        write_to(value_, T(v));
        return *this;
    }
    /// Removes all values that this node has seen.
    void reset() { reset_of(value_); }
    bool empty() const { return holds_nothing(); }
    /// True if there are different values.
    bool conflict() const { return values().size() > 1; }
    /// All values, in the order of their bytes, which is the same on all nodes. A value that T cannot hold is shown as
    /// the nearest one that it can. O(n log n).
    std::vector<T> values() const {
        std::vector<T> all;
        encoder shown;
        value_codec<T>::put(shown, value_);
        for (auto b : values_of(shown.view())) {
            T one{};
            value_codec<T>::get(b, one);
            all.push_back(std::move(one));
        }
        return all;
    }
    /// The value with the greatest bytes, the same on all nodes; T() if there is none.
    T const& value() const { return value_; }

    static type_ops const& of() {
        static auto const& one =
            *new auto(make_register_ops(access_of<siblings, T>(value_codec<T>::kind), register_view::siblings));
        return *one;
    }
};

} // namespace dunlin
