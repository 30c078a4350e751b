// TCP: the transport that a node uses outside the simulator. seams.hpp has the rules for a transport, and address.hpp
// the form of addresses.
//
// Host names are not cached: the system looks them up each time. connect() uses the first address of a name that
// accepts the connection. To find out which address belongs to a node, call lookup() and connect to each address.
// Listening on "localhost" uses 127.0.0.1, without a lookup. Small writes are sent at once (Nagle's algorithm is off).
// IPv4-mapped IPv6 addresses are shown as IPv4.
// Errors  The errors are net_error::bad_address, not_found, and those of the system, with the address in their text.
#pragma once
#include "../system/seams.hpp"

namespace dunlin {

class tcp_transport final : public transport {
public:
    /// If it is set, loopback addresses also have sockets there (folder_sockets.hpp).
    std::string folder;

    awaitable<std::unique_ptr<stream>> connect(any_io_executor executor, std::string address) override;
    std::unique_ptr<acceptor> listen(any_io_executor executor, std::string const& address) override;
    /// If this is cancelled, it returns at once, but the thread of the lookup goes on: the resolver cannot be
    /// interrupted.
    awaitable<std::vector<std::string>> lookup(any_io_executor executor, std::string address) override;
};

} // namespace dunlin
