// Memory share: counts the bytes that one connection uses. They count towards a limit that all connections share.
#pragma once
#include <cstddef>

namespace dunlin::web {

class memory_share {
    std::size_t& all_;
    std::size_t own_ = 0;

public:
    explicit memory_share(std::size_t& all, std::size_t own = 0) : all_(all) { set(own); }
    ~memory_share() { set(0); }
    memory_share(memory_share const&) = delete;
    memory_share& operator=(memory_share const&) = delete;

    void set(std::size_t bytes) {
        all_ += bytes - own_;
        own_ = bytes;
    }
    std::size_t own() const { return own_; }
};

} // namespace dunlin::web
