// Bindings: the parts of the module dunlin._native. python/dunlin/_native.pyi describes it.
#pragma once
#include "mailbox.hpp"
#include "members.hpp"
#include <dunlin/lib/sharded.hpp>

namespace dunlin::python {

void bind_fields(nb::module_& m);
void bind_table(nb::module_& m);
void bind_trees(nb::module_& m);
void bind_spaces(nb::module_& m);
void bind_queries(nb::module_& m);
void bind_classes(nb::module_& m);
void bind_rules(nb::module_& m);
void bind_transactions(nb::module_& m);
void bind_nodes(nb::module_& m);
void bind_siblings(nb::module_& m);
void bind_marks(nb::module_& m);

/// Sets the Python exception for the one that is being handled. For code that nanobind does not call.
void raise_in_python() noexcept;

/// Converts the result of an operation into a `held` of the same node as `of`.
template <class T> auto holding(held<T> const& of) {
    return [of](auto value) { return later(of.with(std::move(value))); };
}

inline query_scope scope_in(dynamic_objects const& all) { return all.space(); }
inline query_scope scope_in(sharded const& all) { return all.scope(); }
inline query_scope scope_in(query_scope const& in) { return in; }

template <class T> auto as_object(held<T> const& of, dynamic_type type) {
    return [of, type](pinned object) {
        return object.is_empty() ? later() : later(of.with(dynamic_field(std::move(object), type.form())));
    };
}

/// Gives a list. It leaves out the empty ones. Only constant snapshots may be converted without the lock.
template <class T> for_python as_fields(held<T> const& of, dynamic_type type, std::vector<pinned> objects) {
    std::vector<held<dynamic_field>> all;
    all.reserve(objects.size());
    for (auto& one : objects)
        if (!one.is_empty()) all.push_back(of.with(dynamic_field(std::move(one), type.form())));
    return later_fields(std::move(all));
}

/// Lets a call try to end under the lock, which is far cheaper than an operation. f returns an optional. An atomic
/// gets nothing, so that the operation refuses it.
template <class T, class F> auto at_once(held<T> const& of, F f) {
    engine::access const locked(of.its_engine());
    return locked.is_in_atomic() ? std::nullopt : f(of.get());
}

/// For calls that may end the turn, or declare a type.
template <class T, class F> auto outside_atomic(held<T> const& of, F f) {
    engine::access const locked(of.its_engine());
    locked.require_no_atomic();
    return of.with(f(of.get()));
}

template <class T> nb::class_<T> bind_class(nb::module_& m, char const* name) { return {m, name, nb::is_final()}; }

} // namespace dunlin::python
