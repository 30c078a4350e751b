// One moment: while it lives, no object of a space expires, so a test for existence still holds in the next line.
// Threads  Used only on the executor of the space. It must not live across a wait.
#pragma once

namespace dunlin {

class space_body;

class [[nodiscard]] one_moment {
    space_body* space_;

public:
    /// Does nothing without a space, as for a snapshot.
    explicit one_moment(space_body* in);
    one_moment(one_moment const&) = delete;
    one_moment& operator=(one_moment const&) = delete;
    ~one_moment();
};

} // namespace dunlin
