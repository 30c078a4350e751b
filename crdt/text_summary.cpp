#include "text_summary.hpp"
#include "text_body.hpp"
#include <map>

namespace dunlin {

namespace {
/// A set of units, as disjoint intervals. The author of a unit is the high half of its number here.
class unit_set {
    std::map<std::uint64_t, std::uint64_t> ends_; // by the first unit

    static std::uint64_t number_of(sequence::unit_id x) { return std::uint64_t(x.author) << 32 | x.n; }
    /// The first interval that ends behind this unit.
    auto reaching(std::uint64_t unit) {
        auto it = ends_.upper_bound(unit);
        return it != ends_.begin() && std::prev(it)->second > unit ? std::prev(it) : it;
    }

public:
    bool empty() const { return ends_.empty(); }
    bool overlaps(sequence::range r) {
        auto it = reaching(number_of(r.first));
        return it != ends_.end() && it->first < number_of(r.first) + r.units;
    }
    void remove(sequence::range r) {
        auto from = number_of(r.first), to = from + r.units;
        for (auto it = reaching(from); r.units && it != ends_.end() && it->first < to;) {
            auto [first, end] = *it;
            it = ends_.erase(it);
            if (first < from) ends_.emplace(first, from);
            if (end > to) ends_.emplace(to, end);
        }
    }
    void add(sequence::range r) {
        remove(r);
        if (r.units) ends_.emplace(number_of(r.first), number_of(r.first) + r.units);
    }
    /// Appends to `v` the units of a span that are in this set, or those that are not.
    void select(sequence::span const& s, bool inside, sequence::version& v) {
        auto from = number_of(s.at(0)), to = from + s.length;
        auto pass = [&](std::uint64_t end, bool is_inside) {
            if (end <= from) return;
            if (is_inside == inside) v.append({s.author(), std::uint32_t(from), std::uint32_t(end - from)});
            from = end;
        };
        for (auto it = reaching(from); it != ends_.end() && it->first < to; ++it) {
            pass(it->first, false);
            pass(std::min(it->second, to), true);
        }
        pass(to, false);
    }
};

/// Calls f(units, is_later) for all erases. `is_later` is true if `through` does not cover their entry.
template <class F> void each_erase(std::vector<sequence::eraser> const& all, version_vector const& through, F f) {
    for (auto& by : all)
        for (auto list : {&by.obsolete, &by.fresh})
            for (auto later : *list) {
                if (later.number <= through[by.slot]) {
                    auto earlier = later.cut(through[by.slot]);
                    f(sequence::range{earlier.first, earlier.units}, false);
                }
                f(sequence::range{later.first, later.units}, true);
            }
}

version_vector vector_of(std::vector<dot> const& entries) {
    version_vector all;
    for (auto one : entries) all.see(one);
    return all;
}

std::vector<dot> first_entries(std::vector<sequence::author> const& authors) {
    std::vector<dot> all;
    all.reserve(authors.size());
    for (auto& a : authors) all.push_back(a.first);
    return all;
}

/// Passes over the runs of a version from left to right.
class run_reader {
    std::vector<sequence::version::run> runs_;
    std::size_t next_ = 0;

public:
    explicit run_reader(sequence::version const& v) : runs_(v.part(0, v.size())) {}
    /// Calls f(run) for the next units. False if there are too few.
    template <class F> bool take(std::uint64_t units, F f) {
        while (units && next_ < runs_.size()) {
            auto& r = runs_[next_];
            auto some = std::uint32_t(std::min<std::uint64_t>(units, r.length));
            f(sequence::version::run{r.author, r.n, some});
            r.n += some;
            r.length -= some;
            units -= some;
            next_ += r.length == 0;
        }
        return units == 0;
    }
    bool skip(std::uint64_t units) {
        return take(units, [](auto) {});
    }
};
} // namespace

text_summary::text_summary(text const& of, version_vector const& seen) {
    if (!of.body_) return;
    text::body::reading const locked(of.body_.get());
    for (auto& a : of.body_->whole().authors()) {
        if (!a.first) continue; // its turn was undone
        // Only release 0.2 leaves an author without batches.
        see({a.first.slot(), a.batches.empty() ? seen[a.first.slot()] : a.batches.back().behind(a.end) - 1});
    }
    for (auto& by : of.body_->whole().erasers()) {
        auto& list = by.fresh.empty() ? by.obsolete : by.fresh;
        if (!list.empty()) see({by.slot, list.back().number + (list.back().step ? list.back().units - 1 : 0)});
    }
}

void text_summary::see(dot entry) {
    auto it = std::ranges::lower_bound(through, dot(entry.slot(), 0));
    if (it != through.end() && it->slot() == entry.slot())
        *it = std::max(*it, entry);
    else
        through.insert(it, entry);
}

void text_summary::describe(text::version const& base, text::version const& v, dot unsealed) {
    edits.clear();
    run_reader runs(v);
    std::size_t passed = 0;
    for (auto e : base.edits_to(v)) {
        edit next{e.at - passed, e.erased};
        runs.skip(next.kept);
        if (!e.inserted) edits.push_back(next);
        runs.take(e.inserted, [&](sequence::version::run r) {
            auto author = v.first_entry_of(r.author);
            edits.push_back({next.kept, next.erased, author ? author : unsealed, r.n, r.length});
            next = {};
        });
        passed = e.at + e.inserted;
    }
}

/// Begins with what the text shows. It leaves out the units that were inserted later, and adds those that were erased
/// only later.
text::version text_summary::base(text const& t) const {
    if (!t.body_) return {};
    text::body::reading const locked(t.body_.get());
    auto& body = t.body_->whole();
    auto const counts = vector_of(through);
    unit_set later, back;
    each_erase(body.erasers(), counts, [&](auto units, bool is_later) { is_later ? back.add(units) : void(); });
    if (!back.empty())
        each_erase(body.erasers(), counts, [&](auto units, bool is_later) { is_later ? void() : back.remove(units); });
    for (std::uint32_t k = 0; k < body.author_count(); ++k) {
        auto& a = body.authors()[k];
        auto end = a.first ? a.through(counts[a.first.slot()]) : 0;
        later.add({{k, end}, a.end - end});
        back.remove({{k, end}, a.end - end});
    }
    text::version v(first_entries(body.authors()));
    for (auto leaf = body.units().first(); leaf; leaf = leaf->next)
        for (auto& s : leaf->spans) s.is_shown() ? later.select(s, false, v) : back.select(s, true, v);
    return v;
}

/// A summary may be forged. No unit may be in a version twice, because version::edits_to relies on that.
std::optional<text::version> text_summary::with_edits(text::version const& base, text const& t) const {
    if (edits.empty()) return base;
    if (!t.body_) return std::nullopt;
    auto const counts = vector_of(through);
    text::body::reading const locked(t.body_.get());
    auto& body = t.body_->whole();
    text::version v(first_entries(body.authors()));
    auto append = [&](sequence::version::run r) { v.append(r); };
    run_reader runs(base);
    unit_set inserted;
    for (auto& e : edits) {
        if (!runs.take(e.kept, append) || !runs.skip(e.erased)) return std::nullopt;
        if (!e.inserted) continue;
        auto first = e.author && e.n < text::body::units_max ? body.find(e.author, std::uint32_t(e.n)) : std::nullopt;
        if (!first) return std::nullopt;
        auto& a = body.authors()[first->author];
        sequence::range const units{*first, std::uint32_t(e.inserted)};
        if (e.n < a.through(counts[e.author.slot()]) || e.inserted > a.end - e.n || inserted.overlaps(units))
            return std::nullopt;
        inserted.add(units);
        v.append({first->author, first->n, units.units});
    }
    runs.take(base.size(), append);
    return v;
}

} // namespace dunlin
