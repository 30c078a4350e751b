// Drop options: the settings of space::drop(). Setters can be chained, so that an expression with co_await needs no
// braces.
//
//   co_await match.drop(dunlin::drop_options().copies_left(0));
#pragma once
#include "../crdt/bytes/boost_version.hpp"
#include "../crdt/time_span.hpp"
#include <cstddef>

namespace dunlin {

class drop_options {
public:
    /// So many other nodes must have everything that this node has of the space. With 0, the last copy may go.
    /// Default 1.
    drop_options& copies_left(std::size_t copies) {
        copies_left_ = copies;
        return *this;
    }
    /// How long to wait for these nodes. Default 10 s.
    drop_options& deadline(time_span<std::chrono::nanoseconds> d) {
        deadline_ = d;
        return *this;
    }

    std::size_t copies_left() const { return copies_left_; }
    std::chrono::nanoseconds deadline() const { return deadline_; }

private:
    std::size_t copies_left_ = 1;
    std::chrono::nanoseconds deadline_ = std::chrono::seconds(10);
};

} // namespace dunlin
