// Sequence freeing: frees data of a sequence as release 0.2 does (crdt/sequence/freed.hpp), in the simplest way.
#pragma once
#include <dunlin/crdt/sequence/body.hpp>

namespace dunlin::sequence {

struct freeing_node {
    /// Drops the neighbours of the units that the entries `settled` have inserted, and the markers that they have left.
    template <class C> static void free(body<C>& b, version_vector const& settled) {
        b.is_typing_ = false;
        b.above_.reset();
        b.cache_.reset();
        for (auto l = b.tree_.begin().at; l; l = l->next) tree<C>::age(*l);
        for (std::uint32_t k = 0; k < b.authors_.size(); ++k) {
            auto& a = b.authors_[k];
            if (a.first) drop_insertions(a, a.through(settled[a.first.slot()]));
            b.has_collected_ |= a.common > 0;
            if (a.end && a.common == a.end && !b.tree_.find({k, a.end - 1})) a.insertions.clear();
        }
        for (auto& e : b.erasers_) {
            std::vector<erasure> kept;
            for (auto x : e.fresh) {
                if (x.number <= settled[e.slot]) remove_markers(b, x.cut(settled[e.slot]), kept);
                if (x.units) kept.push_back(x);
            }
            e.fresh = kept;
        }
        std::erase_if(b.erasers_, [](auto& e) { return e.fresh.empty() && e.obsolete.empty(); });
        if (b.is_vacant()) b = body<C>();
    }

private:
    static void drop_insertions(author& a, std::uint32_t up_to) {
        if (up_to <= a.common) return;
        a.common = up_to;
        auto& batches = a.batches;
        while (!batches.empty() && (batches.size() > 1 ? batches[1].n : a.end) <= up_to) batches.erase(batches.begin());
        if (!batches.empty() && batches[0].n < up_to) batches[0] = {batches[0].behind(up_to), up_to, batches[0].units};
        while (a.insertions.size() > 1 && a.insertions[1].n <= up_to) a.insertions.erase(a.insertions.begin());
    }
    /// True if an insertion that is remembered has x as a neighbour.
    static bool is_named(std::vector<author> const& authors, unit_id x) {
        for (auto& a : authors)
            for (auto& i : a.insertions)
                if (i.right == x || (i.left == x && i.n >= a.common)) return true;
        auto& own = authors[x.author];
        return x.n + 1 == own.common && own.common < own.end;
    }
    template <class C> static void remove_markers(body<C>& b, erasure const& done, std::vector<erasure>& kept) {
        for (auto x = done.first; x.n < done.first.n + done.units; ++x.n)
            if (auto at = b.tree_.find(x); at && is_named(b.authors_, x))
                kept.push_back({done.number, x, 1, 0});
            else if (at)
                b.tree_.remove(at, 1);
    }
};

} // namespace dunlin::sequence
