// Cluster keys: reads the keys of a node, and follows the changes of their file.
#pragma once
#include "../../../net/key.hpp"
#include "../context/node_context.hpp"

namespace dunlin {

class cluster_keys {
public:
    explicit cluster_keys(node_context& node) : node_(node) {}

    /// The first is used for dialling. Empty without a key.
    std::vector<cluster_key> const& all() const { return keys_; }
    void read();
    /// Looks at the file once a second, until it is interrupted.
    awaitable<void> follow(std::function<void()> changed);

private:
    node_context& node_;
    std::vector<cluster_key> keys_;
    std::string path_; // empty if the keys are not from a file
};

} // namespace dunlin
