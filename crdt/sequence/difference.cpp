#include "difference.hpp"
#include <algorithm>
#include <boost/unordered/unordered_flat_map.hpp>
#include <cstdint>
#include <optional>

namespace dunlin::sequence {

namespace {
class differ {
public:
    differ(std::span<std::string_view const> before, std::span<std::string_view const> after)
        : before_(before), after_(after), work_left_(1'000'000 + 64 * std::ptrdiff_t(before.size() + after.size())) {}

    std::vector<replacement> run() {
        auto rest = trimmed({0, before_.size(), 0, after_.size()});
        if (is_plain(rest)) return add(rest), found_;
        if (follow_shortest(rest, 512, false)) return found_;
        for (auto const& [x, y] : anchors(rest)) {
            compare({rest.from, x, rest.new_from, y});
            rest.from = x + 1;
            rest.new_from = y + 1;
        }
        compare(rest);
        return found_;
    }

private:
    using point = std::pair<std::size_t, std::size_t>;
    std::span<std::string_view const> const before_, after_;
    std::ptrdiff_t work_left_;
    std::vector<replacement> found_;

    static bool is_plain(replacement const& r) { return r.from == r.to || r.new_from == r.new_to; }

    replacement trimmed(replacement r) const {
        while (!is_plain(r) && before_[r.from] == after_[r.new_from]) ++r.from, ++r.new_from;
        while (!is_plain(r) && before_[r.to - 1] == after_[r.new_to - 1]) --r.to, --r.new_to;
        return r;
    }

    void add(replacement const& r) {
        if (r.from == r.to && r.new_from == r.new_to) return;
        if (found_.empty() || found_.back().to != r.from) return found_.push_back(r);
        found_.back().to = r.to;
        found_.back().new_to = r.new_to;
    }

    void compare(replacement rest) {
        for (rest = trimmed(rest); !is_plain(rest) && work_left_ > 0; rest = trimmed(rest))
            if (follow_shortest(rest, 64, true)) return;
        add(rest);
    }

    /// Returns true if so many erases and inserts are enough. Otherwise, with `takes_part`, it follows the path that
    /// has got furthest, and takes that from `rest`.
    bool follow_shortest(replacement& rest, std::ptrdiff_t edits_max, bool takes_part) {
        auto const n = std::ptrdiff_t(rest.to - rest.from), m = std::ptrdiff_t(rest.new_to - rest.new_from);
        // reach[d][i] is the furthest x after d edits of which i are erases, or -1. Then y is x + d - 2 i.
        std::vector<std::vector<std::ptrdiff_t>> reach;
        auto const start = [&](std::ptrdiff_t d, std::ptrdiff_t i) { // x after the last edit, and whether it erases
            if (!d) return std::pair(std::ptrdiff_t(0), false);
            auto const& last = reach[std::size_t(d - 1)];
            auto const left = i ? last[std::size_t(i - 1)] : -1, above = i < d ? last[std::size_t(i)] : -1;
            auto const by_erase = left >= 0 && left < n ? left + 1 : -1,
                       by_insert = above + d - 2 * i <= m ? above : -1;
            return std::pair(std::max(by_erase, by_insert), by_erase > by_insert);
        };
        std::ptrdiff_t d = 0, best = 0, best_sum = -1;
        for (; best_sum < n + m && d <= edits_max && (work_left_ > 0 || !d); ++d) {
            std::vector<std::ptrdiff_t> row;
            best_sum = -1;
            for (std::ptrdiff_t i = 0; i <= d; ++i, --work_left_) {
                auto x = start(d, i).first;
                auto y = x + d - 2 * i;
                for (; x >= 0 && x < n && y < m &&
                       before_[rest.from + std::size_t(x)] == after_[rest.new_from + std::size_t(y)];
                     --work_left_)
                    ++x, ++y;
                row.push_back(x);
                if (x >= 0 && x + y > best_sum) best = i, best_sum = x + y;
            }
            reach.push_back(std::move(row));
        }
        bool const is_complete = best_sum == n + m;
        if (!is_complete && !takes_part) return false;
        auto const end = reach.back()[std::size_t(best)];
        std::vector<replacement> edits;
        for (auto i = best; --d;) {
            auto const [x, erases] = start(d, i);
            auto const to = rest.from + std::size_t(x), new_to = rest.new_from + std::size_t(x + d - 2 * i);
            edits.push_back({to - erases, to, new_to - !erases, new_to});
            i -= erases;
        }
        std::for_each(edits.rbegin(), edits.rend(), [this](auto const& one) { add(one); });
        rest.from += std::size_t(end);
        rest.new_from += std::size_t(best_sum - end);
        return is_complete;
    }

    /// The longest run of items that occur once on each side, and in the same order.
    std::vector<point> anchors(replacement const& in) const {
        struct use {
            std::size_t before = 0, after = 0, y = 0;
        };
        boost::unordered_flat_map<std::string_view, use> uses;
        for (auto x = in.from; x < in.to; ++x) ++uses[before_[x]].before;
        for (auto y = in.new_from; y < in.new_to; ++y)
            if (auto const it = uses.find(after_[y]); it != uses.end()) ++it->second.after, it->second.y = y;
        struct link {
            point at;
            std::optional<std::size_t> previous;
        };
        std::vector<link> links;
        std::vector<std::size_t> ends; // of the best run of each length
        for (auto x = in.from; x < in.to; ++x) {
            auto const& one = uses.at(before_[x]);
            if (one.before != 1 || one.after != 1) continue;
            auto const end = std::ranges::lower_bound(ends, one.y, {}, [&](auto k) { return links[k].at.second; });
            links.push_back({{x, one.y}, end == ends.begin() ? std::nullopt : std::optional(end[-1])});
            (end == ends.end() ? ends.emplace_back() : *end) = links.size() - 1;
        }
        std::vector<point> run;
        for (auto k = ends.empty() ? std::nullopt : std::optional(ends.back()); k; k = links[*k].previous)
            run.push_back(links[*k].at);
        std::ranges::reverse(run);
        return run;
    }
};

bool is_continuation(std::string_view text, std::size_t at) {
    return at < text.size() && (std::uint8_t(text[at]) & 0xC0) == 0x80;
}

/// Scripts from U+2000 on, such as Chinese, may have no spaces. So each of their characters counts as a word.
bool is_of_word(char c) {
    auto const b = std::uint8_t(c);
    return (b >= '0' && b <= '9') || ((b | 32) >= 'a' && (b | 32) <= 'z') || (b >= 0x80 && b < 0xE2);
}

std::vector<std::string_view> words_of(std::string_view text) {
    std::vector<std::string_view> all;
    for (std::size_t from = 0, to = 0; from < text.size(); from = to) {
        bool const is_word = is_of_word(text[to++]);
        while (is_continuation(text, to) || (is_word && to < text.size() && is_of_word(text[to]))) ++to;
        all.push_back(text.substr(from, to - from));
    }
    return all;
}

/// Leaves out the code points with which both sides begin and end.
replacement narrowed(replacement r, std::string_view before, std::string_view after) {
    auto const whole = r;
    auto const has_both = [&] { return r.from < r.to && r.new_from < r.new_to; };
    while (has_both() && before[r.from] == after[r.new_from]) ++r.from, ++r.new_from;
    while (r.from > whole.from && (is_continuation(before, r.from) || is_continuation(after, r.new_from)))
        --r.from, --r.new_from;
    while (has_both() && before[r.to - 1] == after[r.new_to - 1]) --r.to, --r.new_to;
    while (is_continuation(before, r.to)) ++r.to, ++r.new_to;
    return r;
}
} // namespace

std::vector<replacement> difference(std::span<std::string_view const> before, std::span<std::string_view const> after) {
    return differ(before, after).run();
}

std::vector<replacement> difference_of_texts(std::string_view before, std::string_view after) {
    auto const middle = narrowed({0, before.size(), 0, after.size()}, before, after);
    if (middle.from == middle.to && middle.new_from == middle.new_to) return {};
    if (middle.from == middle.to || middle.new_from == middle.new_to) return {middle};
    auto const old_words = words_of(before.substr(middle.from, middle.to - middle.from)),
               new_words = words_of(after.substr(middle.new_from, middle.new_to - middle.new_from));
    auto const old_at = [&](auto k) {
        return k < old_words.size() ? std::size_t(old_words[k].data() - before.data()) : middle.to;
    };
    auto const new_at = [&](auto k) {
        return k < new_words.size() ? std::size_t(new_words[k].data() - after.data()) : middle.new_to;
    };
    std::vector<replacement> found;
    for (auto const& words : difference(old_words, new_words)) {
        replacement const r{old_at(words.from), old_at(words.to), new_at(words.new_from), new_at(words.new_to)};
        // Two new words have more in common than the space between two old ones.
        if (!found.empty() && before.substr(found.back().to, r.from - found.back().to) == " ")
            found.back() = {found.back().from, r.to, found.back().new_from, r.new_to};
        else
            found.push_back(r);
    }
    for (auto& one : found) one = narrowed(one, before, after);
    return found;
}

} // namespace dunlin::sequence
