// Link alarms: turns the errors of the mesh into alarms, and ends these when the links work again.
#pragma once
#include "../../../net/mesh/mesh.hpp"
#include "../context/node_context.hpp"
#include "link_troubles.hpp"

namespace dunlin {

/// The alarm for an error that the mesh reports. `text` is what() of the exception, or the message of the other node.
/// `setting` names the option that the address comes from; it is empty if the user has not set the address.
node_alarm link_alarm(std::string const& address, std::string const& setting, boost::system::error_code ec,
                      std::string const& text);

class link_alarms {
public:
    link_alarms(node_context& node, mesh& links, std::set<node_id> const& members);

    void linked(known_peer const& p, bool up);
    /// True if a node that this one dials has refused its key since the last new link.
    bool is_refused() const { return !refusing_.empty(); }

private:
    node_context& node_;
    mesh& mesh_;
    link_troubles troubles_;
    std::set<std::string> refusing_; // the addresses whose last answer was that they have another key

    std::optional<node_id> node_at(std::string const& address) const;
};

} // namespace dunlin
