// Version: records which units of a sequence were shown at some moment, so that later edits can be found.
//
// A version lists the units in their order. The order of two units never changes. So the units that two versions share
// have the same order in both. All other units were erased or inserted.
// Size    It takes 12 bytes for each `version::run`, a group of units that were inserted together.
// Cost    edits_to is O(r log r) for r runs between the first and the last difference, plus O(1) for each other run.
#pragma once
#include "../causal/dot.hpp"
#include <vector>

namespace dunlin::sequence {

/// At position `at`, `erased` units were replaced by `inserted` new ones.
struct edit {
    std::size_t at, erased, inserted;
    bool operator==(edit const&) const = default;
};

class version {
public:
    /// The units n, n + 1, ... of one author. `author` is an index into the authors of the version.
    struct run {
        std::uint32_t author, n, length;
        bool operator==(run const&) const = default;
    };

    version() = default; // the version of an empty sequence
    /// `authors`: the first entry of each author. The dot is empty if the author's first turn is not sealed yet.
    explicit version(std::vector<dot> authors) : authors_(std::move(authors)) {}
    void append(run r);
    bool operator==(version const&) const = default;

    std::size_t size() const;
    std::size_t heap_bytes() const { return authors_.size() * sizeof(dot) + runs_.size() * sizeof(run); }
    /// The units from this position to the end of its run. The position must be less than size().
    run from(std::size_t position) const;
    /// The runs of `count` units from this position on.
    std::vector<run> part(std::size_t position, std::size_t count) const;
    dot first_entry_of(std::uint32_t author) const { return authors_[author]; }

    /// The edits that lead to a later version of the same sequence, from left to right.
    std::vector<edit> edits_to(version const& later) const;
    /// Returns this version with the edit applied. The inserted units are taken from `later`, from position `from` on.
    version after(edit e, version const& later, std::size_t from) const;

private:
    std::vector<dot> authors_;
    std::vector<run> runs_;

    std::vector<run> runs_among(std::vector<dot>& authors) const;
    void append_part(std::vector<run> const& runs, std::size_t begin, std::size_t end);
};

} // namespace dunlin::sequence
