#include "space_labels.hpp"
#include <algorithm>
#include <list>
#include <mutex>
#include <set>

namespace dunlin {

namespace {

constexpr std::array counters_of_a_space{&space_stats::changes_made, &space_stats::changes_received,
                                         &space_stats::opens,        &space_stats::loads,
                                         &space_stats::comparisons,  &space_stats::objects_compared};

void add_gauges(space_stats& sum, space_stats const& one) {
    sum.synced = sum.synced && one.synced;
    sum.objects_in_memory += one.objects_in_memory;
    sum.memory_bytes += one.memory_bytes;
    sum.rights_stranded += one.rights_stranded;
    sum.rights_withheld += one.rights_withheld;
}

/// True if a counter has fallen, which means that the space was closed and opened again.
bool has_begun_again(space_stats const& before, space_stats const& now) {
    return std::ranges::any_of(counters_of_a_space, [&](auto counter) { return now.*counter < before.*counter; }) ||
           !std::ranges::equal(before.saves.counts, now.saves.counts, std::less_equal());
}

/// Adds to the counters of `sum` what those of a space have gained.
void add_gain(space_stats& sum, space_stats const& before, space_stats const& now) {
    for (auto const counter : counters_of_a_space) sum.*counter += now.*counter - before.*counter;
    for (std::size_t k = 0; k < now.saves.counts.size(); ++k)
        sum.saves.counts[k] += now.saves.counts[k] - before.saves.counts[k];
    sum.saves.sum_seconds += std::max(now.saves.sum_seconds - before.saves.sum_seconds, 0.0);
}

/// The order in which new spaces get the free labels: `main`, other spaces, and then shards.
int rank_for_label(space_stats const& space, std::vector<sharded_stats> const& sharded) {
    if (space.name == "main") return 0;
    auto const mark = space.name.rfind('#');
    auto const has_it = [&](sharded_stats const& one) { return space.name.compare(0, mark, one.name) == 0; };
    return mark != std::string::npos && std::ranges::any_of(sharded, has_it) ? 2 : 1;
}

/// What the last scrape of a node with many spaces has shown.
class label_memory {
public:
    explicit label_memory(node_id const& node) : node_(node) {
        counted_.name = other_spaces;
        counted_.synced = true;
    }
    node_id const& node() const { return node_; }

    std::vector<space_stats> show(node_stats const& node) {
        give_labels(node);
        std::vector<space_stats> shown;
        std::map<std::string, space_stats> summed;
        for (auto const& one : node.spaces) {
            if (labelled_.contains(one.name)) {
                shown.push_back(one);
                continue;
            }
            auto const last = summed_.find(one.name);
            bool const goes_on = last != summed_.end() && !has_begun_again(last->second, one);
            add_gain(counted_, goes_on ? last->second : space_stats(), one);
            summed.emplace(one.name, one);
        }
        summed_ = std::move(summed);
        auto& sum = shown.emplace_back(counted_);
        for (auto const& [name, one] : summed_) add_gauges(sum, one);
        return shown;
    }

private:
    node_id node_;
    std::set<std::string> labelled_;
    std::map<std::string, space_stats> summed_;
    space_stats counted_; // the counters of the sum

    /// Frees the labels of closed spaces, and gives them to spaces that the last scrape did not have.
    void give_labels(node_stats const& node) {
        std::set<std::string> labelled;
        std::multimap<int, std::string> candidates;
        for (auto const& one : node.spaces)
            if (labelled_.contains(one.name))
                labelled.insert(one.name);
            else if (!summed_.contains(one.name))
                candidates.emplace(rank_for_label(one, node.sharded), one.name);
        for (auto const& [rank, name] : candidates)
            if (labelled.size() < labelled_spaces_max) labelled.insert(name);
        labelled_ = std::move(labelled);
    }
};

} // namespace

std::vector<space_stats> labelled_spaces(node_stats const& node) {
    // metrics_text() gets only the statistics, so it cannot keep this in the node, and does not learn of its end.
    constexpr std::size_t remembered_nodes_max = 64;
    static std::mutex mutex;
    static std::list<label_memory> memories; // the most recently scraped node comes first

    std::scoped_lock const lock(mutex);
    if (auto const known = std::ranges::find(memories, node.node, &label_memory::node); known != memories.end())
        memories.splice(memories.begin(), memories, known);
    else if (node.spaces.size() > few_spaces_max)
        memories.emplace_front(node.node);
    else
        return node.spaces;
    if (memories.size() > remembered_nodes_max) memories.pop_back();
    return memories.front().show(node);
}

} // namespace dunlin
