// Steps: what the rules do where an object is. In a sharded space, a step is a function that runs at a holder. Its
// arguments and its result are values of sharding::encoded(), and begin with the type and the key.
#pragma once
#include "../../shards/offers.hpp"
#include "places.hpp"

namespace dunlin::rules {

using service::step;

// Each is described where it is defined.
extern step const standing_step, voiding_step;  // names.cpp
extern step const life_step, orphan_erase_step; // references.cpp
extern step const holder_step;                  // audit.cpp

/// Runs the step for the object with this key. Every step may run twice.
awaitable<std::string> run_step(space in, query_scope there, step const& what, std::string key, std::string arguments);
void offer_steps(sharding::offers& to);

/// The member of the program's struct. Throws unknown_type if this node does not declare it.
struct_ops::member const& member_of(object const& o, std::string const& field);
inline void* field_in(void const* fields, struct_ops::member const& m) {
    return const_cast<char*>(static_cast<char const*>(fields)) + m.offset;
}
/// The value that a register shows.
std::string value_in(void const* fields, struct_ops::member const& m);
/// The value as people know it, for messages.
std::string value_text(struct_ops::member const& m, bytes_view value);
/// The same for a unique_name_in().
std::string name_text(struct_ops const& type, struct_ops::member const& m, bytes_view name);
/// It changes whenever the rules of the field must be checked again.
std::string guarded_state(object const& o, struct_ops::member const& m);
/// Names an entry of the space for other nodes. Empty for a null dot.
std::string token_of(space_body& in, dot entry);
/// False for an empty token.
bool has_entry(space_body& in, std::string const& token);

} // namespace dunlin::rules
