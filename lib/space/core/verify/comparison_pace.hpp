// Comparison pace: how often a node compares its objects with its peers, and how much time it spends on that.
//
// Folder lib/space/core/verify/: how a node checks that its peers have the same objects (docs/operating/verify.md).
// Read next: comparison.hpp (the protocol) and page_copy.hpp (why writes need not pause).
#pragma once
#include <chrono>
#include <cstddef>

namespace dunlin {

struct comparison_pace {
    /// The pause after each round of a space. A new link waits as long for its first round.
    std::chrono::milliseconds every{30'000};
    std::size_t page_objects = 256;
    /// After a page, the node pauses this many times as long as the page has taken. 200 gives 0.5 % of a core.
    unsigned pause_factor = 200;
};

} // namespace dunlin
