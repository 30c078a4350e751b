// Row pieces: collects the text of a row of `dunlin import` that is too large for one message.
//
// The tool names each text by its hash, so the nodes and shards of a process can share one store.
// Bounds   All texts together have at most 512 MiB, and there are at most 64. The oldest give way to a new piece.
// Threads  Any thread may use it.
#pragma once
#include <string>
#include <string_view>

namespace dunlin {

/// `at` is the place of the piece in its text. A piece that does not continue the text is dropped.
void add_row_piece(std::string const& id, std::size_t at, std::string_view piece);
/// Returns what has arrived, and forgets it.
std::string take_row_pieces(std::string const& id);

} // namespace dunlin
