#include "version.hpp"
#include <algorithm>
#include <span>
#include <tuple>

namespace dunlin::sequence {

namespace {
struct compared_part {
    std::uint32_t length;
    bool is_common;
};

/// Cuts `runs` into parts that are also in `others`, and parts that are not.
std::vector<compared_part> compare_runs(std::span<version::run const> runs, std::span<version::run const> others) {
    std::vector<version::run> sorted(others.begin(), others.end());
    auto is_before = [](auto& a, auto& b) { return std::tie(a.author, a.n) < std::tie(b.author, b.n); };
    std::sort(sorted.begin(), sorted.end(), is_before);
    std::vector<compared_part> parts;
    for (auto r : runs) {
        auto next = std::upper_bound(sorted.begin(), sorted.end(), r, is_before);
        if (next != sorted.begin() && next[-1].author == r.author && next[-1].n + next[-1].length > r.n) --next;
        while (r.length) {
            bool any = next != sorted.end() && next->author == r.author && next->n < r.n + r.length;
            bool is_common = any && next->n <= r.n;
            auto end = !any ? r.n + r.length : is_common ? std::min(r.n + r.length, next->n + next->length) : next->n;
            parts.push_back({end - r.n, is_common});
            r.length -= end - r.n;
            r.n = end;
            next += is_common;
        }
    }
    return parts;
}
} // namespace

void version::append(run r) {
    auto last = runs_.empty() ? nullptr : &runs_.back();
    if (last && last->author == r.author && last->n + last->length == r.n)
        last->length += r.length;
    else
        runs_.push_back(r);
}

std::size_t version::size() const {
    std::size_t all = 0;
    for (auto& r : runs_) all += r.length;
    return all;
}

version::run version::from(std::size_t position) const {
    auto r = runs_.begin();
    for (; position >= r->length; ++r) position -= r->length;
    return {r->author, r->n + std::uint32_t(position), r->length - std::uint32_t(position)};
}

/// Returns the runs, with each author given as an index into `authors`. Appends missing authors to `authors`.
std::vector<version::run> version::runs_among(std::vector<dot>& authors) const {
    constexpr auto unknown = ~std::uint32_t(0);
    std::vector<std::uint32_t> indices(authors_.size(), unknown);
    auto runs = runs_;
    for (auto& r : runs) {
        auto& index = indices[r.author];
        if (index == unknown) {
            auto first = authors_[r.author];
            bool is_same = r.author < authors.size() && (!first || authors[r.author] == first);
            index = is_same ? r.author : std::uint32_t(std::ranges::find(authors, first) - authors.begin());
            if (index == authors.size()) authors.push_back(first);
        }
        r.author = index;
    }
    return runs;
}

std::vector<edit> version::edits_to(version const& later) const {
    auto authors = later.authors_;
    auto const then = runs_among(authors);
    std::span<run const> a = then, b = later.runs_;
    std::size_t at = 0;
    for (; !a.empty() && !b.empty() && a[0] == b[0]; a = a.subspan(1), b = b.subspan(1)) at += a[0].length;
    for (; !a.empty() && !b.empty() && a.back() == b.back(); b = b.first(b.size() - 1)) a = a.first(a.size() - 1);
    auto old = compare_runs(a, b), fresh = compare_runs(b, a);
    std::vector<edit> all;
    edit e{at, 0, 0};
    for (auto x = old.begin(), y = fresh.begin(); x != old.end() || y != fresh.end();) {
        if (x != old.end() && !x->is_common) {
            e.erased += x++->length;
        } else if (y != fresh.end() && !y->is_common) {
            e.inserted += y++->length;
        } else { // x and y are at the same unit, which both versions have
            if (e.erased || e.inserted) all.push_back(e);
            auto same = std::min(x->length, y->length);
            e = {e.at + e.inserted + same, 0, 0};
            if ((x->length -= same) == 0) ++x;
            if ((y->length -= same) == 0) ++y;
        }
    }
    if (e.erased || e.inserted) all.push_back(e);
    return all;
}

void version::append_part(std::vector<run> const& runs, std::size_t begin, std::size_t end) {
    std::size_t first = 0;
    for (auto& r : runs) {
        auto a = std::max(begin, first), b = std::min(end, first + r.length);
        if (a < b) append({r.author, r.n + std::uint32_t(a - first), std::uint32_t(b - a)});
        first += r.length;
    }
}

std::vector<version::run> version::part(std::size_t position, std::size_t count) const {
    version cut;
    cut.append_part(runs_, position, position + count);
    return std::move(cut.runs_);
}

version version::after(edit e, version const& later, std::size_t from) const {
    version v(later.authors_);
    auto const then = runs_among(v.authors_);
    v.append_part(then, 0, e.at);
    v.append_part(later.runs_, from, from + e.inserted);
    v.append_part(then, e.at + e.erased, size());
    return v;
}

} // namespace dunlin::sequence
