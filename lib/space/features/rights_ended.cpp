// The pockets of runs that have ended, in one counter: which are stranded, and which this node may release.
// ended_pockets.hpp explains the rule.
#include "../../error.hpp"
#include "rights.hpp"

namespace dunlin {

template <class F> void rights::each_left_pocket(bounded_counter const& c, F f) const {
    bool const is_early_allowed = context_.setup.release_after_crash && contact_.is_synced();
    c.each_pocket([this](std::uint32_t slot) { return is_ours(slot); },
                  [&](std::uint32_t slot, wide_int n) {
                      if (slot == self_) return;
                      auto& run = table_.id(slot);
                      if (known_.closed().contains(run))
                          f(slot, n, record_.wrote_file(run) ? &left_pockets::safe : &left_pockets::withheld);
                      else if (run.run < context_.writer().run)
                          f(slot, n,
                            is_early_allowed && record_.wrote_file(run) ? &left_pockets::safe : &left_pockets::open);
                  });
}

rights::left_pockets rights::pockets_of_earlier_runs(object& o) const {
    left_pockets sums;
    each_counter(o, [&](bounded_counter& c, auto) {
        each_left_pocket(c, [&](auto, wide_int n, auto kind) { sums.*kind += n; });
    });
    return sums;
}

wide_int rights::release(bounded_counter& c, bool withheld_too) {
    wide_int sum = 0;
    each_left_pocket(c, [&](std::uint32_t slot, wide_int n, auto kind) {
        bool const is_due = kind == &left_pockets::safe || (withheld_too && kind == &left_pockets::withheld);
        if (is_due && c.release(slot)) sum += n;
    });
    return sum;
}

wide_int rights::release(object& o, bool withheld_too) {
    wide_int sum = 0;
    each_counter(o, [&](bounded_counter& c, auto) { sum += release(c, withheld_too); });
    // Spends that wait here, and wishes of other nodes, can use these rights.
    if (sum) changed_by_peer(o, true);
    return sum;
}

/// True if the run is closed, or its node has started again.
bool rights::has_ended(std::uint32_t slot) const {
    auto& id = table_.id(slot);
    bool ended = known_.closed().contains(id);
    table_.each_run(id.node, [&](std::uint32_t other) {
        ended = ended || (table_.id(other).run > id.run && (known_.applied()[other] || other == self_));
    });
    return ended;
}

std::int64_t rights::stranded(object& o, bounded_counter const& c) const {
    if (!place_in(o, c))
        throw_bad_call("stranded() was given a counter of another object; name it through the same ref");
    std::set<node_id> nodes;
    for (auto& s : c.shares()) nodes.insert(table_.id(s.at.slot()).node);
    wide_int sum = 0;
    for (auto& node : nodes) {
        // Skip a node whose removal is complete, because its heir can spend these rights.
        if (removed_.is_closed(node)) continue;
        auto is_its = [&](std::uint32_t slot) { return table_.id(slot).node == node; };
        wide_int left = 0;
        c.each_pocket(is_its, [&](std::uint32_t slot, wide_int n) { left += has_ended(slot) ? n : 0; });
        if (node == table_.id(self_).node)
            each_left_pocket(c, [&](auto, wide_int n, auto kind) { left -= kind == &left_pockets::safe ? n : 0; });
        // A node of version 0.2 spends the pockets of its retired runs without a release. Its reserve is negative then.
        if (left > 0) sum += std::max<wide_int>(0, left + std::min<wide_int>(0, c.reserve(is_its)));
    }
    return saturated(sum);
}

} // namespace dunlin
