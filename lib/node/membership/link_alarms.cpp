#include "link_alarms.hpp"
#include "../../../net/error.hpp"
#include "../../../net/explain.hpp"
#include "../../../net/system/address.hpp"
#include "../context/environment.hpp"

namespace dunlin {

/// For the errors that every user meets, when a node is not started yet or an address is wrong. Null for all others.
static char const* why_unreached(boost::system::error_code ec) {
    namespace errc = boost::system::errc;
    if (ec == net_error::timed_out || ec == errc::timed_out) return "no answer";
    if (ec == errc::connection_refused) return "no node listens there";
    if (ec == errc::host_unreachable || ec == errc::network_unreachable) return "the network has no route to it";
    if (ec == net_error::not_found) return "no host has this name";
    return nullptr;
}

/// The errors in the list `lasting` below stay until a person fixes them, so they raise an alarm at once. Most other
/// errors may end by themselves, for example when a peer restarts. They raise an alarm only after 3 seconds.
/// `text` is what() of the exception, or the message of the other node.
/// `setting` names the option that the address comes from; it is empty if the user has not set the address.
static node_alarm link_alarm(std::string const& address, std::string const& setting, boost::system::error_code ec,
                             std::string const& text) {
    constexpr net_error lasting[] = {net_error::not_dunlin,
                                     net_error::wrong_key,
                                     net_error::peer_without_key,
                                     net_error::key_missing,
                                     net_error::insecure_not_loopback,
                                     net_error::cluster_full,
                                     net_error::too_many_spaces,
                                     net_error::other_cluster,
                                     net_error::other_user};
    node_alarm a;
    a.kind = alarm_kind::link;
    a.cause = "link " + address;
    a.patience = std::chrono::seconds(3);
    a.text = "link " + address + (setting.empty() ? "" : " (from " + setting + ")") + ": ";
    bool thrown = text.find(ec.message()) != text.npos;
    if (ec == net_error::copied) {
        a.text = "node " + to_hex(text) + " at " + address + ": " + ec.message(); // `text` is the node's id
        a.cause = "copy of " + text;
        a.patience = std::chrono::seconds(0);
        return a;
    }
    if (ec == net_error::wrong_version) {
        auto const subject = subject_of(ec, text); // names the other node (foreign_node.hpp)
        a.text = subject + ": " + ec.message();
        a.cause = subject.substr(0, subject.find(" at "));
        a.patience = std::chrono::seconds(0);
        return a;
    }
    if (ec == net_error::refused && !thrown && !text.empty()) {
        a.text += "the other node has closed the link, and says: " + text;
        a.cause = text;
        a.patience = std::chrono::seconds(0);
        return a;
    }
    if (auto const* const why = why_unreached(ec)) {
        a.text += std::string(why) + "; retrying";
        return a;
    }
    a.text += ec.message();
    if (auto advice = advice_for(ec); !advice.empty()) a.text += "; " + advice + "; retrying";
    if (!thrown && !text.empty()) a.text += " (" + text + ")";
    if (ec == boost::system::errc::too_many_files_open) a.patience = std::chrono::seconds(0);
    if (std::any_of(std::begin(lasting), std::end(lasting), [&](net_error e) { return ec == e; })) {
        // Either node may connect, each time from another port. Errors with the same `cause` raise only one alarm, so
        // leave the port out of it.
        auto remote = subject_of(ec, text);
        a.cause = std::string(host_of(remote.empty() ? address : remote)) + " " + std::string(net_error_name(ec));
        a.patience = std::chrono::seconds(0);
    }
    return a;
}

link_alarms::link_alarms(node_context& node, mesh& links, std::set<node_id> const& members)
    : node_(node), mesh_(links) {
    mesh_.on_fault([this, &members](std::string const& address, boost::system::error_code ec, std::string const& text) {
        refusing_.erase(address);
        if (!ec) return end_troubles([&](auto const& cause) { return cause == "link " + address; });
        auto& joined = node_.settings.join();
        bool was_set = std::find(joined.begin(), joined.end(), address) != joined.end();
        bool const is_about_keys = ec == net_error::wrong_key || ec == net_error::key_missing ||
                                   ec == net_error::peer_without_key || ec == net_error::other_user;
        if ((is_about_keys || ec == net_error::other_cluster) && (was_set || node_at(address)))
            refusing_[address] = is_about_keys ? readiness::wrong_key : readiness::refused;
        auto const* const option = std::ranges::count(node_.settings.founders(), address) ? "founders" : "join";
        auto a = link_alarm(address, was_set ? setting_name(option, address) : std::string(), ec, text);
        // Find the node at this address, so that failures at all its addresses raise only one alarm.
        auto gone = a.patience.count() ? node_at(address) : std::nullopt;
        if (gone) a.cause = hex_of(*gone);
        if (!is_news(a)) return;
        if (gone && members.contains(*gone)) a.text += ". If this member is gone for good, run `dunlin remove`";
        a.patience = std::chrono::seconds(0);
        node_.alarm(std::move(a));
    });
}

bool link_alarms::is_news(node_alarm const& a) {
    auto const now = node_.now();
    if (troubles_.size() >= 1024 && !troubles_.contains(a.cause))
        troubles_.erase(std::ranges::min_element(troubles_, {}, [](auto const& one) { return one.second.last; }));
    auto& t = troubles_.try_emplace(a.cause, trouble{now, now}).first->second;
    if (now - std::exchange(t.last, now) > std::chrono::minutes(10)) t = {now, now};
    return now - t.first >= a.patience && !std::exchange(t.reported, true);
}

void link_alarms::end_troubles(std::function<bool(std::string const& cause)> const& is_over) {
    std::erase_if(troubles_, [&](auto const& t) {
        if (!is_over(t.first)) return false;
        if (t.second.reported) node_.alarm(end_of_alarm(alarm_kind::link, t.first));
        return true;
    });
}

void link_alarms::linked(known_peer const& p, bool up) {
    if (up) {
        // A link to another newcomer, or to a worker of the same folder, ends no refusal.
        std::erase_if(refusing_, [&](auto const& one) {
            auto const answers = mesh_.answers_at(one.first);
            return std::ranges::any_of(answers, [&](auto const& answer) { return answer.second == p.node; });
        });
        end_troubles([&](std::string const& cause) {
            auto const names = [&](auto& a) {
                return cause == "link " + a || cause.starts_with(std::string(host_of(a)) + " ");
            };
            return cause == hex_of(p.node) || cause.starts_with("node " + hex_of(p.node).substr(0, 8)) ||
                   std::ranges::any_of(p.addresses, names);
        });
    }
    auto id = hex_of(p.node);
    node_alarm a{alarm_kind::event, (up ? "linked to node " : "no longer linked to node ") + id, severity::note};
    a.fields = {{"peer", id}, {"address", p.addresses.empty() ? std::string() : p.addresses.front()}};
    if (!node_.state.has_ended()) node_.alarm(std::move(a));
}

std::optional<node_id> link_alarms::node_at(std::string const& address) const {
    for (auto& l : mesh_.links())
        if (l.address == address) return l.node;
    for (auto& p : mesh_.known())
        if (std::find(p.addresses.begin(), p.addresses.end(), address) != p.addresses.end()) return p.node;
    return {};
}

} // namespace dunlin
