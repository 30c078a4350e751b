#include "peer_health.hpp"

namespace dunlin {

namespace {
constexpr std::uint64_t saves_flag = 1, caught_up_flag = 2, decides_flag = 4, stops_flag = 8; // part of the protocol
} // namespace

peer_health::peer_health(link_part const& base, node_roster const& roster, std::function<void(node_id const&)> on_stop)
    : link_part(base), roster_(roster), on_stop_(std::move(on_stop)) {
    mesh_.on_health([this](node_id const& n, std::uint64_t flags) {
        if (flags & stops_flag) on_stop_(n);
    });
}

void peer_health::announce_stop() {
    is_stopping_ = true;
    mesh_.tell_health(flags_ | stops_flag);
    on_stop_(file_.id());
}

void peer_health::start(std::function<health_stats()> own, std::function<bool()> vouches) {
    own_ = std::move(own);
    vouches_ = std::move(vouches);
    look();
}

void peer_health::look() {
    if (node_.state.has_ended()) return;
    auto const own = own_();
    flags_ = (own.can_save ? saves_flag : 0) | (own.has_caught_up ? caught_up_flag : 0) |
             (own.gets_decisions && vouches_() ? decides_flag : 0);
    mesh_.tell_health(flags_ | (is_stopping_ ? stops_flag : 0));
    unsaved_looks_ = !own.can_save && has_peer_with(saves_flag) ? unsaved_looks_ + 1 : 0;
    undecided_looks_ = !own.gets_decisions && has_peer_with(decides_flag) ? undecided_looks_ + 1 : 0;
    // A peer that is paused or cut off cannot take back what it has told.
    bool const seems_worse =
        unsaved_looks_ || undecided_looks_ || (!own.has_caught_up && has_peer_with(caught_up_flag));
    bool const checks = seems_worse || (checks_peers_ && !(own.can_save && own.has_caught_up && own.gets_decisions));
    if (std::exchange(checks_peers_, checks) != checks) spaces_.use_detector("dunlin.health", checks);
    next_look_->expires_after(std::chrono::seconds(1), [this] { look(); });
}

bool peer_health::is_elsewhere(node_id const& n) const { return roster_.view().disks_of(std::set{file_.id(), n}) == 2; }

bool peer_health::reaches_cluster() const {
    return roster_.founding().is_founded() &&
           std::ranges::any_of(roster_.linked(), [this](auto const& one) { return is_elsewhere(one.first); });
}

/// The larger side of a half upgraded cluster serves, because it may remove the other.
bool peer_health::is_left_out() const {
    if (roster_.founding().awaits_upgrade()) return true;
    auto const met = mesh_.foreign_nodes();
    if (std::ranges::none_of(met, &foreign_node::shows_cluster)) return false;
    std::set<node_id> ours{file_.id()}, theirs;
    for (auto const& n : roster_.members()) {
        if (roster_.linked().contains(n)) ours.insert(n);
        if (std::ranges::count(met, n, &foreign_node::node)) theirs.insert(n);
    }
    return !reaches_cluster() || roster_.view().disks_of(ours) <= roster_.view().disks_of(theirs);
}

/// The peer must also do all that this node does. Otherwise each of two nodes could be worse than the other.
bool peer_health::has_peer_with(std::uint64_t flag) const {
    return std::ranges::any_of(mesh_.health_of_peers(), [&](auto const& one) {
        bool const has_other_disk = roster_.members().contains(one.first) && is_elsewhere(one.first);
        return (one.second & flag) && (one.second & flags_) == flags_ && (flag != saves_flag || has_other_disk);
    });
}

readiness peer_health::standing() const {
    constexpr std::int64_t patience = 4; // by then, a peer with a trouble has told it, or is suspected
    if (unsaved_looks_ >= patience) return readiness::cannot_save;
    if (own_ && !own_().has_caught_up && has_peer_with(caught_up_flag)) return readiness::catching_up;
    return undecided_looks_ >= patience ? readiness::no_decisions : readiness::ready;
}

std::set<node_id> peer_health::unable_to_save() const {
    std::set<node_id> all;
    if (!file_.can_save()) all.insert(file_.id());
    for (auto const& [n, flags] : mesh_.health_of_peers())
        if (!(flags & saves_flag)) all.insert(n);
    return all;
}

} // namespace dunlin
