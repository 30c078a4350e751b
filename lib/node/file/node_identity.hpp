// Node identity: the key pair that gives a node its id. It is kept in FILE.identity, or is new if there is no file.
#pragma once
#include "../../../net/key.hpp"
#include "../context/node_context.hpp"

namespace dunlin {

class node_identity {
public:
    node_identity(node_context& node, std::string const& data_path);

    node_id const& id() const { return id_; }
    identity const& keys() const { return *identity_; }

    /// Reads the identity file, or creates it.
    void read();
    void replace(std::string const& moved_to);
    void write_if_gone();
    void take_back(boost::system::error_code ec);

private:
    node_context& node_;
    std::string const& data_path_;
    std::optional<identity> identity_;
    node_id id_{};
    bool made_identity_ = false; // this start has created the file
};

} // namespace dunlin
