// Text summary: names a version of a text in a few bytes. Every replica that has the same entries can make the version
// from it again, because a text remembers for ever which entry has inserted and which has erased each character.
//
// A summary has the last entry of each writer that counts. These entries give its *base*. A person who types also sees
// their own edits, but not all that their node has made in between. So these edits are listed on top of the base.
// Size    It takes one dot for each writer of the text, and one edit for each place where the person has typed.
// Cost    base() makes one look-up for each span and each erase of the text, among the changes since the base.
#pragma once
#include "text.hpp"
#include <optional>

namespace dunlin {

class text_summary {
public:
    /// Keeps `kept` units of the base, drops the next `erased`, and inserts the units n, n + 1, ... of the author with
    /// this first entry.
    struct edit {
        std::uint64_t kept = 0, erased = 0;
        dot author{};
        std::uint64_t n = 0, inserted = 0;
    };
    std::vector<dot> through; // sorted
    std::vector<edit> edits;

    text_summary() = default; // of an empty text
    /// The summary of what the text shows. `seen` has the entries of the replica. Call it between two turns.
    text_summary(text const& of, version_vector const& seen);

    /// Lets all entries of a writer count, up to this one.
    void see(dot entry);
    /// Sets `edits` to those that lead from the base to `v`. `unsealed` stands for an author whose first turn has not
    /// ended.
    void describe(text::version const& base, text::version const& v, dot unsealed);

    /// Call it between two turns.
    text::version base(text const& t) const;
    /// The version that this summary names. Returns nothing if the edits do not fit the text.
    std::optional<text::version> with_edits(text::version const& base, text const& t) const;
};

} // namespace dunlin
