#include "cluster_contact.hpp"

namespace dunlin {

void cluster_contact::members_are(std::size_t with_file, std::size_t guests) {
    others_ = with_file;
    guests_ = guests;
}

void cluster_contact::link_opened(peer_number p) {
    if (links_.empty()) awake_.forget();
    links_.push_back(p);
}

void cluster_contact::link_closed(peer_number p) {
    std::erase(links_, p);
    std::erase(distrusted_, p);
    std::erase(suspected_, p);
}

void cluster_contact::suspect(peer_number p, bool is) {
    std::erase(suspected_, p);
    if (is) suspected_.push_back(p);
}

std::chrono::nanoseconds cluster_contact::missed(nanoseconds steady, std::chrono::milliseconds wall) {
    return links() ? awake_.missed(steady, wall) : nanoseconds();
}

/// The roster may not be known yet. So this takes the greatest of three estimates: the other members in the roster, the
/// links, and the known writers. It adds 1 for this node.
std::size_t cluster_contact::members() const {
    return std::max({others_.value_or(0), links(), std::size_t(known_.size())}) + 1;
}

bool cluster_contact::hears_somebody() const {
    if (!others_ || !machine_ || !distrusted_.empty()) return false;
    return *others_ == 0 || (links() && machine_->synced() && machine_->is_level());
}

/// True only if this node has a link to every member with a file. Nodes without a file may be gone for good, so they
/// need not all be linked. But if the roster has such nodes, this node needs at least one link.
bool cluster_contact::reaches_members() const {
    if (!is_synced() || !distrusted_.empty() || !suspected_.empty()) return false;
    return (links() || guests_ == 0) && machine_->counted_links() >= *others_ && machine_->is_level();
}

std::optional<std::vector<node_id>> cluster_contact::witnesses() const {
    if (!others_ || !machine_) return std::nullopt;
    auto all = machine_->counted();
    return all.size() == *others_ ? std::optional(std::move(all)) : std::nullopt;
}

} // namespace dunlin
