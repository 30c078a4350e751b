// Row rewriter: goes through all rows of a space, and replaces each that has deltas by the whole state of its object.
// Deltas still hold what later ones have erased or overwritten.
// Threads  Used only on the executor of the space.
#pragma once
#include "../space/space_body.hpp"

namespace dunlin {

/// For each type: how many objects are erased but still have a row, or have something expired that is not erased yet.
using erased_rows = std::map<std::string, std::size_t>;

/// `done` is called when the new rows are queued for the file. It is not called if the space stops. Call this after a
/// checkpoint, because pending deltas are left as they are.
void rewrite_rows(std::shared_ptr<space_body> const& of, std::function<void(bool worked, erased_rows const&)> done);

} // namespace dunlin
