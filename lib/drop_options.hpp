// Drop options: the settings of space::drop(). Setters can be chained, so that an expression with co_await needs no
// braces.
//
//   co_await match.drop(dunlin::drop_options().everywhere());
#pragma once
#include "../crdt/bytes/boost_version.hpp"
#include "../crdt/time_span.hpp"
#include <cstddef>

namespace dunlin {

class drop_options {
public:
    /// So many other nodes must have everything that this node has of the space. Default 1. With 0, the drop is
    /// like everywhere(), but fails with bad_call while the program of another node has the space.
    drop_options& copies_left(std::size_t copies) {
        copies_left_ = copies;
        return *this;
    }
    /// Deletes the space for good at all nodes, also at those that are away. copies_left() then has no effect.
    drop_options& everywhere() {
        is_everywhere_ = true;
        return *this;
    }
    /// How long to wait for other nodes. Default 10 s.
    drop_options& deadline(time_span<std::chrono::nanoseconds> d) {
        deadline_ = d;
        return *this;
    }

    std::size_t copies_left() const { return is_everywhere_ ? 0 : copies_left_; }
    bool is_everywhere() const { return is_everywhere_; }
    std::chrono::nanoseconds deadline() const { return deadline_; }

private:
    std::size_t copies_left_ = 1;
    bool is_everywhere_ = false;
    std::chrono::nanoseconds deadline_ = std::chrono::seconds(10);
};

} // namespace dunlin
