// Shard options: the settings of node::sharded(). Setters can be chained.
#pragma once
#include <boost/asio/any_io_executor.hpp>
#include <cstdint>
#include <vector>

namespace dunlin {

class shard_options {
public:
    /// From 1 to 4,096. It is the same on all nodes, and can never change. Choose at least 16 for each future node.
    /// Default 256.
    shard_options& shards(std::uint32_t count) {
        shards_ = count;
        return *this;
    }
    /// So many nodes hold each shard, from 1 to 9. Default 3.
    shard_options& copies(std::uint32_t count) {
        copies_ = count;
        return *this;
    }
    /// For open() and shard_of(), the node fetches at most so many shards of other nodes at a time. Default 16.
    shard_options& visits(std::uint32_t count) {
        visits_ = count;
        return *this;
    }
    /// Spreads the shards over these executors. Name them before the node starts. Default: that of the node.
    shard_options& executors(std::vector<boost::asio::any_io_executor> all) {
        executors_ = std::move(all);
        return *this;
    }

    std::uint32_t shards() const { return shards_; }
    std::uint32_t copies() const { return copies_; }
    std::uint32_t visits() const { return visits_; }
    std::vector<boost::asio::any_io_executor> const& executors() const { return executors_; }

private:
    std::uint32_t shards_ = 256, copies_ = 3, visits_ = 16;
    std::vector<boost::asio::any_io_executor> executors_;
};

} // namespace dunlin
