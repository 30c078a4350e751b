// Space options: the settings of node::space(). Setters can be chained.
//
//   dunlin::space tenant = node.space("tenant 17", dunlin::space_options().copies(3));
#pragma once
#include <cstdint>
#include <optional>

namespace dunlin {

class space_options {
public:
    /// So many disks keep the space, from 1 to 9, even if their programs do not open it. The cluster stores the
    /// number. By default it stays as it is, and a new space has three.
    space_options& copies(std::uint32_t count) {
        copies_ = count;
        return *this;
    }

    /// The number that was set. Empty by default.
    std::optional<std::uint32_t> copies() const { return copies_; }

private:
    std::optional<std::uint32_t> copies_;
};

} // namespace dunlin
