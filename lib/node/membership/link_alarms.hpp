// Link alarms: turns the errors of the mesh into alarms, and ends these when the links work again.
//
// A cause of errors raises its alarm if it still occurs when the time `patience` has passed since its first error. The
// cause is forgotten when the link works, or after 10 minutes without an error. Then it can raise a new alarm.
#pragma once
#include "../../../net/mesh/mesh.hpp"
#include "../context/node_context.hpp"

namespace dunlin {

class link_alarms {
public:
    link_alarms(node_context& node, mesh& links, std::set<node_id> const& members);

    void linked(known_peer const& p, bool up);
    /// `ready`, or why a node that this one dials refuses it.
    readiness refusal() const { return refusing_.empty() ? readiness::ready : refusing_.begin()->second; }

private:
    struct trouble {
        std::chrono::nanoseconds first{}, last{};
        bool reported = false;
    };
    node_context& node_;
    mesh& mesh_;
    std::map<std::string, trouble> troubles_;   // by cause; at most 1,024
    std::map<std::string, readiness> refusing_; // by address

    bool is_news(node_alarm const& a);
    void end_troubles(std::function<bool(std::string const& cause)> const& is_over);
    std::optional<node_id> node_at(std::string const& address) const;
};

} // namespace dunlin
