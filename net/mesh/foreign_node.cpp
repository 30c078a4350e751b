#include "foreign_node.hpp"
#include "../explain.hpp"
#include "../link/protocol.hpp"
#include "../system/address.hpp"
#include "../wire/message.hpp"

namespace dunlin {

foreign_node foreign_node::of(node_id const& node, bytes_view hello_bytes, bytes_view release,
                              std::string const& reached_at) {
    decoder in(hello_bytes);
    hello said;
    said.read_beginning(in);
    foreign_node found{node, printable(said.name), reached_at, printable(release), said.tool, !said.addresses.empty()};
    // Releases up to 0.6 name no release. Their hello goes on with a number that each of them has raised.
    if (release.empty()) found.release = "0." + std::to_string((in.left() ? in.u() : 0) + 1);
    if (found.listens) try {
            found.address = printable(reachable_address(said.addresses.front(), reached_at));
        } catch (boost::system::system_error const&) {} // the address of the connection stays
    return found;
}

std::string foreign_node::text() const {
    constexpr std::size_t id_bytes_shown = 4;
    auto const who = is_tool ? "the tool" : "node " + to_hex(view_of(node).substr(0, id_bytes_shown));
    return who + (name.empty() ? "" : " '" + name + "'") + " at " + address + " runs dunlin " + release;
}

met_foreign_node::met_foreign_node(foreign_node met)
    : system_error(make_error_code(net_error::wrong_version),
                   met.text() + ", and this is " + std::string(release_name)),
      other(std::move(met)) {}

} // namespace dunlin
