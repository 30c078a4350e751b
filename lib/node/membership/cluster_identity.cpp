#include "cluster_identity.hpp"
#include "../../../net/explain.hpp"
#include "../../../net/system/address.hpp"

namespace dunlin {

using namespace std::chrono_literals;

namespace {
constexpr auto stranger_memory = 2min; // a refused address is dialled again within 30 s

std::string stranger_text(std::string const& address) {
    return "the node at " + printable(address) +
           " has the same key, but belongs to another cluster, so nothing is exchanged with it; give each cluster its "
           "own key, or merge the two for good with `dunlin join`";
}
} // namespace

void cluster_identity::invite(node_id const& n, std::string const& address) {
    invited_ = n;
    invited_until_ = node_.now() + 1min;
    refused_at_.clear();
    mesh_.learn({n, {}, {address}}, peers::source::learned);
    mesh_.dial_again();
}

std::vector<std::string> cluster_identity::strangers() const {
    std::vector<std::string> all;
    for (auto const& [address, at] : refused_at_)
        if (node_.now() < at + stranger_memory) all.push_back(address);
    return all;
}

bool cluster_identity::leads_to_member(std::string const& seed) const {
    auto const answers = mesh_.answers_at(seed);
    return std::ranges::any_of(roster_.nodes(), [&](known_peer const& p) {
        auto const has_answered = [&](auto const& one) { return one.second == p.node; };
        return p.node != file_.id() &&
               (mesh_.leads_to(seed, p.addresses) || std::ranges::any_of(answers, has_answered));
    });
}

void cluster_identity::note_seeds() {
    constexpr std::size_t seeds_max = 16;
    auto const& seeds = node_.settings.join();
    for (std::size_t k = 0; k < std::min(seeds.size(), seeds_max); ++k)
        if (!file_.has_used_seed(seeds[k]) && leads_to_member(seeds[k])) file_.note_seed(seeds[k]);
}

/// A file of release 0.4 or older has none until the node has met its peers. These know it by their rosters.
std::uint64_t cluster_identity::own_identity() const {
    if (roster_.identity() || file_.began_empty() || !roster_.was_read() || !roster_.founding().is_founded())
        return roster_.identity();
    return hash64(view_of(file_.id())) | 1;
}

affiliation cluster_identity::towards(met_node const& other) const {
    auto const& seeds = node_.settings.join();
    auto const name = std::ranges::find_if(seeds, is_name);
    affiliation own{own_identity() ? own_identity() : adopted_, name == seeds.end() ? 0 : hash64(*name)};
    own.may_have_erred = node_.settings.expect() || adopted_;
    own.knows = std::ranges::count(roster_.nodes(), other.node, &known_peer::node) ||
                departures_.is_removed(other.node) || (other.node == invited_ && node_.now() < invited_until_);
    for (auto const& seed : seeds) {
        if (own.knows || !mesh_.leads_to(seed, other.addresses)) continue;
        own.names = true;
        if (own_identity() && !node_.settings.expect() && !file_.has_used_seed(seed) && !leads_to_member(seed))
            own.newly_names = true;
    }
    constexpr char const* decisions = "dunlin.decisions";
    bool const is_lone = roster_.view().disks_of(roster_.members()) <= 1;
    own.is_established = !is_lone && (spaces_.holds(decisions) || lines_.has_other_holders(decisions));
    bool const is_new = !node_.has_file() || (file_.began_empty() && node_.now() < node_.started_at + 10min);
    // It may be a member that has lost its disk some time ago, so it follows a cluster that has it as a join address.
    if (is_lone && seeds.empty()) own.names = true;
    own.is_blank = is_lone && file_.is_alone() && (is_new || !spaces_.has_data());
    return own;
}

/// A new node may have got the address of a member of another cluster, which then dials it. And its name may still list
/// an address that has gone to another cluster. So it gives its own cluster time to answer.
bool cluster_identity::may_adopt(met_node const& other, affiliation const& own, affiliation const& theirs) const {
    auto const age = node_.now() - node_.started_at;
    if (own.knows || theirs.knows || file_.is_alone()) return true;
    if (!node_.settings.expect()) return other.was_dialled || own.names || age >= 3s;
    auto const is_seed = [this](auto const& address) { return std::ranges::count(node_.settings.join(), address) > 0; };
    if (std::ranges::any_of(other.addresses, is_seed)) return true;
    // A plain address beside the name, such as that of a restored node, says which cluster is meant.
    if (age < 5s && !std::ranges::all_of(node_.settings.join(), is_name)) return false;
    return own.names && (own.peer_name == theirs.peer_name || age >= 1min);
}

bool cluster_identity::accepts(met_node const& other, affiliation const& theirs) {
    if (!roster_.was_read() && !file_.began_empty()) return theirs.knows; // otherwise the roster dials again
    auto const own = towards(other);
    if (!belong_together(own, theirs)) {
        if (own_identity()) report(other);
        return false;
    }
    for (auto const& address : other.addresses)
        if (refused_at_.erase(address)) node_.alarm(end_of_alarm(alarm_kind::membership, stranger_text(address)));
    if (own.cluster || !theirs.cluster) return true;
    if (!may_adopt(other, own, theirs)) {
        if (theirs.names) on_sought();
        return false;
    }
    adopted_ = theirs.cluster;
    return true;
}

void cluster_identity::report(met_node const& stranger) {
    constexpr std::size_t strangers_max = 64;
    auto const& address = stranger.addresses.front();
    std::erase_if(refused_at_, [this](auto const& one) { return node_.now() >= one.second + stranger_memory; });
    if (refused_at_.size() >= strangers_max && !refused_at_.contains(address)) return;
    constexpr auto patience = 5s; // while two clusters merge, some members hear of it later
    auto& since = refused_at_.try_emplace(address, node_.now()).first->second;
    if (node_.now() < since + patience) return;
    since = node_.now() - patience;
    node_.alarm({alarm_kind::membership, stranger_text(address)});
}

} // namespace dunlin
