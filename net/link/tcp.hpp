// TCP: the transport of a node outside the simulator. See seams.hpp for its rules, address.hpp for addresses.
//
// The system looks up a name again for each call. connect() takes the first address of a name that accepts; to find out
// which address is a node, call lookup() and connect to each. To listen on "localhost" means 127.0.0.1, without a
// lookup. Small writes are sent at once (no Nagle). IPv4 addresses in IPv6 are shown as IPv4.
// Errors  net_error::bad_address, not_found; else those of the system, with the address in their text.
#pragma once
#include "../system/seams.hpp"

namespace dunlin {

class tcp_transport final : public transport {
public:
    static constexpr std::size_t addresses_max = 64; // for one host name; further addresses are left out

    awaitable<std::unique_ptr<stream>> connect(any_io_executor executor, std::string address) override;
    std::unique_ptr<acceptor> listen(any_io_executor executor, std::string const& address) override;
    /// If this is cancelled, it returns at once, but the thread of the lookup goes on: the resolver cannot be
    /// interrupted.
    awaitable<std::vector<std::string>> lookup(any_io_executor executor, std::string address) override;
};

} // namespace dunlin
