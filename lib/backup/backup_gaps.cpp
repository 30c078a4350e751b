#include "backup_gaps.hpp"
#include "../../net/explain.hpp"

namespace dunlin {

namespace {
std::string first_few_names(std::set<std::string> const& all) {
    constexpr std::size_t shown_max = 5;
    std::string text;
    std::size_t shown = 0;
    for (auto const& name : all) {
        if (shown == shown_max) return text + " and " + std::to_string(all.size() - shown) + " more";
        text += (shown++ ? ", '" : "'") + printable(name) + "'";
    }
    return text;
}
} // namespace

void backup_gaps::add_unreached(std::string const& space, std::string const& node) {
    if (space.starts_with("dunlin")) return;
    stale_.insert(space);
    nodes_.insert(node.substr(0, 8));
}

void backup_gaps::add_unheld(std::string const& space) { unheld_.insert(space); }

std::vector<std::string> backup_gaps::warnings() const {
    std::vector<std::string> all;
    if (!stale_.empty())
        all.push_back("the copy may lack changes of the members " + first_few_names(nodes_) + " in the spaces " +
                      first_few_names(stale_) +
                      ": they are out of reach, one side has closed the space, or the disk is full");
    if (!unheld_.empty())
        all.push_back("the copy lacks the spaces " + first_few_names(unheld_) +
                      ", which only other members hold; ask these too");
    return all;
}

} // namespace dunlin
