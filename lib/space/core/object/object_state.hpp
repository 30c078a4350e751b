// Object state: encodes a whole object as bytes, for its row in the file, for a peer or for a digest.
//
// The state of an object begins with a list of the writers that occur in it. The encoded struct follows. In the
// notation of crdt/bytes/codec.hpp, the bytes are:
//
//   state := u n, n x writer | encoded struct
//
// The writers are sorted by id, so that equal states have equal bytes. In a row, a writer is its number in the file (a
// `u`). For a peer, a writer is its full id of 24 bytes. All other bytes are the same in both forms.
// Errors  decode_object() returns false for bytes that encode_object() cannot have written. The object must then be
//         discarded.
#pragma once
#include "../../../../crdt/type/kind_registry.hpp"
#include "../../../../net/system/crypto.hpp"
#include "object.hpp"
#include <functional>

namespace dunlin {

/// An encoded state begins with a list of its writers. These functions convert one item of that list from and to a
/// slot, which is the writer's index in memory. `read` returns writers::none if the bytes name no writer, or if there
/// are too many writers.
struct writer_names {
    std::function<void(encoder& out, std::uint32_t slot)> write;
    std::function<std::uint32_t(decoder& in)> read;
};
writer_names full_names(writers& table);

std::string encode_object(object const& o, writers const& table, writer_names const& names);
[[nodiscard]] bool decode_object(object& o, bytes_view state, writer_names const& names, std::uint32_t self,
                                 kind_registry const& kinds, std::size_t unread_bytes = 0);
/// Copies an encoded state, and converts its list of writers from the encoding `from` to the encoding `to`.
bool rename_writers(bytes_view state, writer_names const& from, writer_names const& to, std::string& out);

/// Digest of the type, the key and everything live, with full writer ids; all zero if nothing in the object is live.
octets<32> digest_object(object const& o, writers const& table);

/// A sum of digests modulo 2^256. It does not depend on their order.
class digest_sum {
    octets<32> sum_{};
    std::uint64_t count_ = 0;

public:
    void add(octets<32> const& d);
    octets<32> finish() const;
};

} // namespace dunlin
