#include "removed_nodes.hpp"
#include <algorithm>

namespace dunlin {

void removed_nodes::limit(node_id const& n, id_vector const& most) {
    auto& r = all_[n];
    if (r.closed) return;
    for (auto& x : most) {
        auto& number = r.most[{x.writer.run, x.writer.nonce}];
        number = std::max(number, x.number);
    }
}

void removed_nodes::close(node_id const& n, id_vector const& last, node_id const& heir) {
    removed r;
    for (auto& x : last) r.most[{x.writer.run, x.writer.nonce}] = x.number;
    r.closed = true;
    r.heir = heir;
    all_[n] = std::move(r);
}

std::uint64_t removed_nodes::most_of(writer_id const& w) const {
    auto it = all_.find(w.node);
    if (it == all_.end()) return dot::number_max;
    auto run = it->second.most.find({w.run, w.nonce});
    return run == it->second.most.end() ? 0 : run->second;
}

bool removed_nodes::is_closed(node_id const& n) const {
    auto it = all_.find(n);
    return it != all_.end() && it->second.closed;
}

/// An heir may be removed too, so over the years the chain of heirs grows. To keep lookups short, this function sets
/// the `heir` of every node in the chain to the last heir.
bool removed_nodes::inherits(node_id const& heir, node_id const& n, heads const& here) {
    std::vector<removed*> passed;
    auto last = n;
    for (auto it = all_.find(n); it != all_.end() && passed.size() <= all_.size(); it = all_.find(last)) {
        auto& r = it->second;
        if (!r.closed || !is_complete(last, r, here)) return false;
        passed.push_back(&r);
        last = r.heir;
    }
    for (auto r : passed) r->heir = last;
    return !passed.empty() && last == heir;
}

bool removed_nodes::is_complete(node_id const& n, removed& r, heads const& here) {
    r.complete = r.complete || std::all_of(r.most.begin(), r.most.end(), [&](auto& run) {
                     return here.covers({n, run.first.first, run.first.second}, run.second);
                 });
    return r.complete;
}

bool removed_nodes::has_surplus(node_id const& n, heads const& here) const {
    auto it = all_.find(n);
    if (it == all_.end() || !it->second.closed) return false;
    bool more = false;
    here.table().each_run(
        n, [&](std::uint32_t slot) { more = more || here[slot].number > most_of(here.table().id(slot)); });
    return more;
}

bool removed_nodes::has_surplus(heads const& here) const {
    return std::ranges::any_of(all_, [&](auto const& one) { return has_surplus(one.first, here); });
}

} // namespace dunlin
