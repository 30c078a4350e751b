// Kept members: a program that assigns a struct of values, or a model, keeps the members that it does not know.
#pragma once
#include "logical_type.hpp"

namespace dunlin {

/// False if with_kept_members() never changes a value of this type.
bool has_members(logical_type const& type);
/// Returns `now` with the members that only `before` has, at any depth. An element of a vector has those of an equal
/// earlier element, or else of the one that it replaces. `as` may be null; a model needs it.
std::string with_kept_members(char kind, bytes_view before, bytes_view now, logical_type const* as = nullptr);

} // namespace dunlin
