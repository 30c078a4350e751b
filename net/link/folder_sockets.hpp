// Folder sockets: lets the nodes of one folder reach each other although they share no network, as in two containers.
//
// A node that listens on a loopback address also has a Unix socket in the folder, which is named after that address:
// `127.0.0.1-7000.socket`. Whoever dials the address tries this socket first. So no path gets into the roster, and
// nodes without such a socket are reached by TCP.
#pragma once
#include "../system/parent_only.hpp"
#include <boost/asio/local/stream_protocol.hpp>
#include <optional>
#include <string>

namespace dunlin {

class folder_sockets {
public:
    using endpoint = boost::asio::local::stream_protocol::endpoint;

    explicit folder_sockets(std::string folder);
    ~folder_sockets();
    folder_sockets(folder_sockets const&) = delete;
    folder_sockets& operator=(folder_sockets const&) = delete;

    /// It is valid while this object exists. Nothing for an address beyond loopback, or without a folder.
    std::optional<endpoint> of(std::string const& address) const;
    /// Deletes the sockets of processes that were killed.
    void sweep() const;
    /// The address by which this machine reaches one that a node listens on.
    static std::string dialled_as(std::string const& address);

private:
    std::string folder_;
    int descriptor_ = -1; // of a folder whose path is too long for a socket
    std::optional<parent_only> mark_;
};

} // namespace dunlin
