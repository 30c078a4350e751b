// Addresses: parses and checks addresses of the form "host:port". An IPv6 host is in brackets. No name is looked up.
#pragma once
#include <cstdint>
#include <string>
#include <string_view>

namespace dunlin {

struct host_port {
    std::string host; // without brackets
    std::uint16_t port = 0;
};

/// Throws net_error::bad_address with the text of the address.
host_port parse_address(std::string_view address);
std::string address_text(std::string_view host, std::uint16_t port);
/// The host of "host:port". A text that cannot be parsed is returned as it is.
std::string_view host_of(std::string_view address);
/// Whether the host means "all addresses of this machine", like 0.0.0.0. Other machines cannot connect to it.
bool is_everywhere(std::string_view address);
/// Returns the address to dial for a node that listens at `address`. A wildcard host such as 0.0.0.0 is replaced by the
/// host of `reached_at`, the address at which the node was reached. Throws like parse_address().
std::string reachable_address(std::string const& address, std::string_view reached_at);
/// Whether the host is a name that must be looked up, and not an IP address.
bool is_name(std::string_view address);
/// True for 127.0.0.0/8, also mapped into IPv6, for ::1 and for "localhost", with or without a port. False for all
/// other names, whatever they resolve to.
bool is_loopback(std::string_view address);

} // namespace dunlin
