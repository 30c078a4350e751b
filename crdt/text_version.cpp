// Places and versions of a text. The order of two units never changes. So what is in two versions is in the same order
// in both, and the rest was erased or inserted.
#include "sequence/body.hpp"
#include "text.hpp"
#include "visible.hpp"
#include <tuple>

namespace dunlin {

std::vector<dot> text::authors() const {
    std::vector<dot> all;
    for (std::uint32_t k = 0; body_ && k < body_->author_count(); ++k) all.push_back(body_->name({k, 0}).first);
    return all;
}

// ---- places ---------------------------------------------------------------------------------------------------------

text::cursor text::hold(std::size_t at, keeps neighbour) const {
    check_place(at, 0);
    bool is_behind = neighbour == keeps::left;
    auto beside = body_ ? body_->hold(std::uint32_t(at), is_behind).beside : sequence::edge;
    auto first = beside == sequence::edge ? dot() : body_->name(beside).first;
    return {first, beside.author, beside.n, is_behind, at};
}

std::size_t text::position(cursor const& c) const {
    if (!body_) return c.last_ = 0;
    sequence::unit_id beside{c.author_, c.n_};
    if (beside != sequence::edge) {
        bool is_same = beside.author < body_->author_count() &&
                       (!c.first_ || body_->name(beside).first == c.first_); // else the text was loaded anew
        auto found = is_same ? beside : c.first_ ? body_->find(c.first_, c.n_) : std::nullopt;
        if (!found) return c.last_ = std::min(c.last_, size());
        beside = *found;
    }
    auto now = body_->position({beside, c.is_behind_});
    return c.last_ = now ? *now : std::min(c.last_, size());
}

void text::insert(cursor& at, std::string_view what) {
    auto from = position(at), before = size();
    insert(from, what);
    at = hold(from + size() - before, at.is_behind_ ? keeps::left : keeps::right);
}

// ---- visible characters ---------------------------------------------------------------------------------------------

std::u32string text::code_points(std::size_t at, std::size_t count) const {
    std::u32string all;
    for (auto piece : pieces(at, std::min(count, size() - at)))
        for (std::size_t k = 0; k < piece.size(); ++k) {
            auto b = std::uint8_t(piece[k]);
            if (b >= 0xC0)
                all += char32_t(b & (b < 0xE0 ? 0x1F : b < 0xF0 ? 0x0F : 0x07));
            else if (b >= 0x80)
                all.back() = all.back() << 6 | (b & 0x3F);
            else
                all += b;
        }
    return all;
}

std::size_t text::next_visible(std::size_t at) const {
    for (std::size_t look = 16;; look *= 4) {
        auto next = code_points(at, look);
        auto units = first_visible(next);
        if (units < look) return at + units; // it does not go on behind what was read
    }
}

std::size_t text::previous_visible(std::size_t at) const {
    check_place(at, 0);
    for (std::size_t look = 16;; look *= 4) {
        auto from = at - std::min(at, look);
        std::u32string const before = code_points(from, at - from);
        std::size_t begin = before.size();
        if (begin) --begin;
        while (begin && !is_surely_between(before[begin - 1], before[begin])) --begin;
        if (begin == 0 && from > 0) continue;
        std::u32string_view rest = std::u32string_view(before).substr(begin);
        for (auto units = first_visible(rest); units < rest.size(); units = first_visible(rest))
            rest.remove_prefix(units);
        return at - rest.size();
    }
}

// ---- versions -------------------------------------------------------------------------------------------------------

text::version text::seen() const {
    version v;
    v.authors_ = authors();
    if (!body_) return v;
    for (auto leaf = body_->units().first(); leaf; leaf = leaf->next)
        for (auto& s : leaf->spans) {
            if (!s.is_shown()) continue;
            auto last = v.runs_.empty() ? nullptr : &v.runs_.back();
            if (last && last->author == s.author() && last->n + last->length == s.n)
                last->length += s.length;
            else
                v.runs_.push_back({s.author(), s.n, s.length});
        }
    return v;
}

std::size_t text::version::size() const {
    std::size_t all = 0;
    for (auto& r : runs_) all += r.length;
    return all;
}

/// The runs of the version, with the numbers that their authors have now.
std::vector<text::unit_run> text::runs_of(version const& v) const {
    auto runs = v.runs_;
    auto now = authors();
    std::vector<std::uint32_t> here;
    for (std::uint32_t k = 0; k < v.authors_.size(); ++k) {
        auto first = v.authors_[k];
        auto at = k < now.size() && (!first || now[k] == first)
                      ? k
                      : std::uint32_t(std::find(now.begin(), now.end(), first) - now.begin());
        here.push_back(at < now.size() ? at : std::uint32_t(now.size()) + k); // unknown: all of it is gone
    }
    for (auto& r : runs) r.author = here[r.author];
    return runs;
}

text::cursor text::hold(version const& in, std::size_t at, keeps neighbour) const {
    bool is_behind = neighbour == keeps::left;
    auto size = in.size();
    if (at > size)
        throw boost::system::system_error(crdt_errc::out_of_bound, "that version of the text has no position " +
                                                                       std::to_string(at) + ": it has " +
                                                                       std::to_string(size) + " code points");
    if (at == (is_behind ? 0 : size)) return {dot(), sequence::edge.author, sequence::edge.n, is_behind, at};
    auto left = at - is_behind;
    auto run = in.runs_.begin();
    for (; left >= run->length; ++run) left -= run->length;
    return {in.authors_[run->author], run->author, run->n + std::uint32_t(left), is_behind, at};
}

/// Cuts the runs into parts that the others have too, and parts that they lack.
std::vector<text::unit_range> text::compare(std::span<unit_run const> runs, std::span<unit_run const> others) {
    std::vector<unit_run> sorted(others.begin(), others.end());
    auto is_before = [](unit_run const& a, unit_run const& b) {
        return std::tie(a.author, a.n) < std::tie(b.author, b.n);
    };
    std::sort(sorted.begin(), sorted.end(), is_before);
    std::vector<unit_range> parts;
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

std::vector<text::edit> text::edits_since(version const& v) const {
    auto const then = runs_of(v), now = seen().runs_;
    std::span<unit_run const> a = then, b = now;
    std::size_t at = 0;
    for (; !a.empty() && !b.empty() && a[0] == b[0]; a = a.subspan(1), b = b.subspan(1)) at += a[0].length;
    for (; !a.empty() && !b.empty() && a.back() == b.back(); b = b.first(b.size() - 1)) a = a.first(a.size() - 1);
    auto old = compare(a, b), fresh = compare(b, a);
    std::vector<edit> all;
    edit e{at, 0, 0};
    for (auto x = old.begin(), y = fresh.begin(); x != old.end() || y != fresh.end();) {
        if (x != old.end() && !x->is_common) {
            e.erased += x++->length;
        } else if (y != fresh.end() && !y->is_common) {
            e.inserted += y++->length;
        } else { // both stand before the same unit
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

// ---- changes of an older version ------------------------------------------------------------------------------------

std::size_t text::replace(version const& in, std::size_t at, std::size_t count, std::string_view what) {
    auto all = in.size();
    if (at > all || count > all - at)
        throw boost::system::system_error(crdt_errc::out_of_bound,
                                          "that version of the text has no " + std::to_string(count) +
                                              " code points from position " + std::to_string(at) + " on: it has " +
                                              std::to_string(all) + " in all");
    auto edits = edits_since(in);
    edits.push_back({size(), 0, 0});
    std::vector<std::pair<std::size_t, std::size_t>> left; // of the characters to erase: positions and counts
    std::size_t place = 0, then = 0, now = 0;              // `then` in that version is `now` in the text
    for (auto& e : edits) {
        auto end = then + (e.at - now); // up to here both are the same
        if (at > then) place = now + std::min(at, end) - then;
        auto from = std::max(at, then), to = std::min(at + count, end);
        if (from < to) left.emplace_back(now + from - then, to - from);
        then = end + e.erased;
        now = e.at + e.inserted;
    }
    for (auto part = left.rbegin(); part != left.rend(); ++part) erase(part->first, part->second);
    insert(place, what);
    return place;
}

text::version text::seen_after(version const& in, std::size_t at, std::size_t count, std::size_t from,
                               std::size_t inserted) const {
    auto const now = seen();
    auto const then = runs_of(in);
    version v;
    v.authors_ = now.authors_;
    auto add = [&](std::vector<unit_run> const& runs, std::size_t begin, std::size_t end) {
        std::size_t first = 0;
        for (auto& r : runs) {
            auto a = std::max(begin, first), b = std::min(end, first + r.length);
            if (a < b) v.runs_.push_back({r.author, r.n + std::uint32_t(a - first), std::uint32_t(b - a)});
            first += r.length;
        }
    };
    add(then, 0, at);
    add(now.runs_, from, from + inserted);
    add(then, at + count, in.size());
    std::vector<unit_run> joined;
    for (auto r : v.runs_) {
        if (r.author >= now.authors_.size()) { // the text has forgotten this one
            auto author = in.authors_[r.author - now.authors_.size()];
            auto known = std::find(v.authors_.begin(), v.authors_.end(), author);
            r.author = std::uint32_t(known - v.authors_.begin());
            if (known == v.authors_.end()) v.authors_.push_back(author);
        }
        auto last = joined.empty() ? nullptr : &joined.back();
        if (last && last->author == r.author && last->n + last->length == r.n)
            last->length += r.length;
        else
            joined.push_back(r);
    }
    v.runs_ = std::move(joined);
    return v;
}

} // namespace dunlin
