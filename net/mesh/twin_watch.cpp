#include "twin_watch.hpp"
#include "../system/address.hpp"

namespace dunlin {
namespace {

/// Returns the address at which a node listens, as its hello gives it. If the hello has no address, or a wildcard host
/// such as 0.0.0.0, the host is taken from `reached_at`.
std::string place_of(hello const& h, std::string const& reached_at) {
    auto listens = h.addresses.empty() ? std::string() : h.addresses.front();
    std::string host(host_of(reached_at));
    if (listens.empty()) return host;
    if (!is_everywhere(listens)) return listens;
    return (host.find(':') == host.npos ? host : "[" + host + "]") + listens.substr(listens.rfind(':'));
}

} // namespace

void twin_watch::met_own(met_itself const& e, std::string const& reached_at, hello const& own) {
    hello other;
    if (!other.read(e.hello)) return;
    auto at = place_of(other, reached_at);
    // Without a cluster key, the handshake has no hash, so we compare the hellos. Both ends are then on this machine,
    // so a twin's hello differs from ours. An equal hello means that this node has dialled itself.
    if (e.hash.empty()) return other == own ? void() : on_own_twin_(at);
    twins_.met_own(e.hash, at, clock_.steady_now());
    wait_for_other_end();
}

void twin_watch::wait_for_other_end() {
    if (std::exchange(waits_, true)) return;
    other_end_->expires_after(twins::look_after(), [this] {
        waits_ = false;
        while (auto missing = twins_.other_end(clock_.steady_now())) on_own_twin_(*missing);
        if (twins_.has_ends()) wait_for_other_end();
    });
}

std::optional<std::pair<std::string, std::string>> twin_watch::came(node_id const& node, hello const& remote,
                                                                    std::string const& reached_at) {
    auto place = place_of(remote, reached_at);
    auto other = twins_.came(node, place, clock_.steady_now());
    if (!other) return {};
    return std::pair(std::move(*other), std::move(place));
}

} // namespace dunlin
