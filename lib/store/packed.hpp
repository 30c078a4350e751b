// Packed: compresses ("packs") the states of texts and lists in the file, to a third of their size.
//
// A first byte of 255 marks a state that may be packed, or that is packed. A state has these forms on its way:
//
//   passed to the store     the plain state, or the byte 255 and the plain state (may_be_packed() adds the byte)
//   in a row of the file    the plain state, or the byte 255 and a zstd frame
//   returned by the store   always the plain state
//
// A plain state begins with the number of its writers. So it never begins with 255, which would mean 2^56 writers or
// more. The storage thread packs and unpacks, so the executor does not wait for this work. A state is packed only
// inside its row. Other versions of zstd may produce other bytes, so packed bytes are never compared, and never sent to
// another node.
#pragma once
#include "store_rows.hpp"

namespace dunlin {

/// Marks a state as one that the store may compress, by putting the byte 255 before it. Small states get no mark.
void may_be_packed(std::string& state, thresholds const& t = usual_thresholds);

/// Returns the bytes to write into the row for this state. The result may point into `packed`.
bytes_view pack(bytes_view state, std::string& packed);
inline bool is_packed(bytes_view in_row) { return !in_row.empty() && std::uint8_t(in_row[0]) == 255; }
/// Replaces the bytes of a row with the unpacked state. Returns false if the bytes are damaged.
[[nodiscard]] bool unpack(std::string& in_row);

/// One frame of zstd, for any bytes. It is made quickly, rather than small.
std::string compressed(bytes_view bytes);
/// Nothing if the frame is damaged, or claims more than state_bytes_max.
std::optional<std::string> decompressed(bytes_view frame);

} // namespace dunlin
