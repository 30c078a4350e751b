// Freed: works with states and deltas of nodes that free markers, as release 0.2 does. Only body.cpp includes this. A
// cluster that never had such a node needs none of it.
//
// Release 0.2 frees data in two stages, and each node does so at its own time:
//   stable   Every node has the entry. The neighbours of the units that it has inserted are dropped (author::common).
//            The markers of the units that it has erased are obsolete. A delta skips them, and says so (op::covered).
//   settled  Every node knows that the entry is stable. The markers of the units that it has erased are freed.
//
// So one node may have markers that another one lacks. The order stays the same on both, by these rules:
//   - A delta names a right neighbour that is freed here. The first stable unit takes its place (first_known).
//   - The author of a delta has freed markers that are still here. The new unit goes before them (first_freed).
//   - Of two states, the one that lacks more cannot be turned into deltas. So a join adds the changes of the other
//     state to that one (loss_against). This also erases the units that only the other state still shows.
//
// The rules need each author to have seen all stable entries. Otherwise its units have no defined place.
#pragma once
#include "body.hpp"
#include "nodes.hpp"

namespace dunlin::sequence {

/// Records that the sender of a delta knew `last` and all earlier units of the same author (author::old_end).
template <class C> void body<C>::note_covered(unit_id last) {
    if (last == edge) return;
    auto& a = authors_[last.author];
    auto from = a.old_end(), end = std::min(last.n + 1, a.end);
    if (end <= from) return;
    each_span({{last.author, from}, end - from}, [](place const& p, std::uint32_t) { tree::age(*p.at); });
    a.covered = end;
}

/// The first unit from `after` on that the sender of a delta must have known: it is stable, or included in `covered`.
/// Null if there is none before `limit`. A null limit means the end of the sequence.
template <class C> typename body<C>::place body<C>::first_known(place const& after, place const& limit,
                                                                std::vector<unit_id> const& covered) {
    if (covered.empty() && !has_collected_) return {};
    for (auto last : covered) note_covered(last);
    auto is_old = [&](unit_id id) { return id.n < authors_[id.author].old_end(); };
    for (auto at = tree_.first_old(after, is_old); at; at = tree_.first_old(tree::next(at), is_old)) {
        if (limit && !tree::is_before(at, limit)) break;
        auto id = at.span().at(at.offset);
        bool is_known = id.n < authors_[id.author].common;
        for (auto& c : covered) is_known |= c.author == id.author && id.n <= c.n;
        if (is_known) return at;
    }
    return {};
}

/// The first of the markers before `limit` that the author of the delta may have freed, or null. If a shown unit
/// follows that marker, the author cannot have known the marker, because it would have named the shown unit.
template <class C> typename body<C>::place body<C>::first_freed(place const& after, place const& limit,
                                                                dunlin::delta_reader const& delta) {
    auto settled = delta.settled ? delta.settled->before(delta.at) : nullptr;
    if (!settled) return {};
    std::vector<unit_id> covered;
    for (std::uint32_t k = 0; k < authors_.size(); ++k)
        if (auto& a = authors_[k]; auto units = a.first ? a.through((*settled)[a.first.slot()]) : 0)
            covered.push_back({k, units - 1});
    auto first = first_known(after, limit, covered);
    bool only_markers = first && tree_.shown_before(first).units == (limit ? tree_.shown_before(limit).units : size());
    return only_markers ? first : place{};
}

/// How many units of `a`, an author in another state, this state has seen. A sequence that was freed as a whole has no
/// authors, and then only its version vector `mine` tells.
template <class C> std::uint32_t body<C>::units_seen(author const& a, version_vector const& mine) const {
    auto k = by_first_.find(authors_, a.first);
    return k != none && authors_[k].end ? authors_[k].end : a.through(mine[a.first.slot()]);
}

/// `needed`: this state lacks the marker of a unit that `other` shows, or the neighbours of a unit that `other` has not
/// seen. `markers`: it lacks only markers that `other` has.
template <class C> typename body<C>::loss body<C>::loss_against(body const& other, version_vector const& mine,
                                                                version_vector const& theirs) const {
    for (auto& a : authors_)
        if (a.common && other.units_seen(a, theirs) < a.common) return loss::needed;
    auto worst = loss::nothing;
    for (auto l = other.tree_.first(); l; l = l->next)
        for (auto& s : l->spans) {
            auto& a = other.authors_[s.author()];
            auto const k = by_first_.find(authors_, a.first), end = std::min(s.n + s.length, units_seen(a, mine));
            auto n = s.n;
            for (place at; k != none && n < end && (at = tree_.find({k, n}));) n += at.span().length - at.offset;
            if (n < end && s.is_shown()) return loss::needed;
            if (n < end) worst = loss::markers;
        }
    return worst;
}

} // namespace dunlin::sequence
