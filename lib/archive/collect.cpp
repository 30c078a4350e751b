#include "collect.hpp"

namespace dunlin::archiving {

namespace {
using number_ranges = std::map<writer_id, std::pair<std::uint64_t, std::uint64_t>>; // after the first, up to the second

/// The log has the entries of several writers in turn, and each series costs a head.
std::vector<series> joined_series(std::vector<series> const& pieces, number_ranges const& wanted) {
    std::map<writer_id, series> by_writer;
    for (auto const& piece : pieces) {
        auto const range = wanted.find(piece.writer);
        if (range == wanted.end()) continue;
        auto& all = by_writer[piece.writer];
        if (!all.count) all = {piece.writer, piece.first, piece.first_stamp, piece.prior, 0, {}};
        if (all.first != range->second.first + 1 || piece.first != all.first + all.count) continue;
        for (series_cursor at(piece); at.next() && at.entry().number <= range->second.second;)
            if (all.count < entry_bounds::series_count_max) all.add(at.entry().body);
    }
    std::vector<series> result;
    for (auto& [w, one] : by_writer)
        if (one.count) result.push_back(std::move(one));
    return result;
}

number_ranges wanted_entries(space_body& s, extent const& has, collect_order const& order) {
    auto const& self = s.context().setup.node;
    std::set<node_id> uploaders;
    for (auto const& n : s.machine().linked())
        if (n != self && order.uploaders.contains(n)) uploaders.insert(n);
    bool const stands_in = order.stands_in && (uploaders.empty() || self < *uploaders.begin());
    number_ranges wanted;
    for (auto const& [w, number] : has.numbers) {
        bool const is_due = w == s.context().writer() || order.takes_all || !order.done.has(w, order.overdue[w]) ||
                            (w.node == self ? order.stands_in : stands_in && !uploaders.contains(w.node));
        auto const saved = std::min(number, s.durable()[s.table().find(w)]);
        if (is_due && !is_common(w) && !order.done.has(w, saved)) wanted[w] = {order.done[w], saved};
    }
    if (order.overdue.closed.closing() > order.done.closed.closing() || order.takes_all)
        for (auto const& [w, last] : has.closed.latest())
            if (!order.done.has(w, last)) wanted[w] = {order.done[w], last};
    return wanted;
}
} // namespace

void collect(space_body& from, collect_order const& order, std::function<void(collected)> done) {
    if (!from.context().state.is(start_stage::done) || !from.gossip().has_machine()) return done({});
    collected found{extent::of(from.known())};
    if (!order.budget_bytes) return done(std::move(found));
    from.log().note_cut_rows();
    auto wanted = wanted_entries(from, *found.has, order);
    auto const is_lost = [&](auto const& one) {
        auto const slot = from.table().find(one.first);
        return slot == writers::none || from.last_dropped()[slot] > one.second.first;
    };
    found.has_gap = std::erase_if(wanted, is_lost) || order.overdue.closed.closing() > order.done.closed.closing() + 1;
    if (wanted.empty()) return done(std::move(found));
    id_vector have;
    for (std::uint32_t slot = 0; slot < from.table().size(); ++slot) {
        auto const range = wanted.find(from.table().id(slot));
        have.push_back({from.table().id(slot), range == wanted.end() ? dot::number_max : range->second.first});
    }
    from.catching_up().collect_log(have, order.budget_bytes, [=, done = std::move(done)](log_range&& range) mutable {
        found.entries = joined_series(range.list, wanted);
        found.has_more = range.more && !found.entries.empty();
        found.has_gap = found.has_gap || range.behind || (!range.more && found.entries.size() < wanted.size());
        done(std::move(found));
    });
}

collected collect_last(space_body& from) {
    if (!from.context().state.is(start_stage::done) || !from.gossip().has_machine()) return {};
    collected found{extent::of(from.known())};
    version_vector others;
    for (std::uint32_t slot = 0; slot < from.table().size(); ++slot)
        if (slot != from.self()) others.raise(slot, dot::number_max);
    std::size_t budget = 4 << 20;
    from.log().entries().collect(others, from.table(), budget, found.entries);
    return found;
}

} // namespace dunlin::archiving
