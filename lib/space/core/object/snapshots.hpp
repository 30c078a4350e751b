// Snapshots: objects that belong to no space, and refuse every change. Their bytes can travel to another node, whose
// struct may have other fields (notation: crdt/bytes/codec.hpp):
//
//   snapshot := {id 4, u writers, bytes state}
//
// It has the declared members, and the earlier fields of those that had another type. Writers are numbered from 0 in
// each field, because nobody asks for their names.
#pragma once
#include "object.hpp"

namespace dunlin {

/// The result has one pin. It shares all unchanged collections with earlier snapshots. The running turn must not have
/// changed the object.
object* take_snapshot(object const& of);
/// The same as bytes. They also have the undeclared fields, which the program of its reader may have.
std::string snapshot_bytes(object const& o);
/// The result has one pin. Null if the bytes are malformed.
object* read_snapshot(struct_ops const& type, std::string_view key, bytes_view bytes, std::int64_t now_ms);
/// Lets a new snapshot take changes, which go nowhere.
void allow_changes(object& snapshot);
/// Any thread may call these two. The last unpin destroys the snapshot.
void pin_snapshot(object& o);
void unpin_snapshot(object& o);
[[noreturn]] void refuse_change_of_snapshot();

} // namespace dunlin
