// Key sequence: gives the new objects of a type the keys 1, 2, 3 and so on. Each call is a decision and reserves no
// block, so a later object has a greater key at any node. Each space or sharded space has its own sequence.
// Threads  Await these on the executor of the scope.
#pragma once
#include "places.hpp"

namespace dunlin::rules {

bool has_key_sequence(struct_ops const& type);
/// Returns the first of `count` keys. The sequence skips the keys that objects have got in other ways.
awaitable<std::uint64_t> take_keys(query_scope in, struct_ops const& type, std::size_t count);
/// The number in a key. It is 0 for other text, and for a random key, behind which a sequence would have no room.
std::uint64_t number_in_key(std::string_view key);
/// Afterwards the sequence gives only greater keys.
awaitable<void> raise_key_sequence(query_scope in, std::string type, std::uint64_t key);

} // namespace dunlin::rules
