#include "index.hpp"
#include "../../../../crdt/type/table.hpp"
#include <boost/multi_index/hashed_index.hpp>
#include <boost/multi_index/identity.hpp>
#include <boost/multi_index/ranked_index.hpp>
#include <boost/multi_index_container.hpp>
#include <map>
#include <set>

namespace dunlin {

namespace mi = boost::multi_index;

struct object_index::rows {
    struct placed_row {
        std::string value, key;
        std::int64_t ends_ms;
        bool surely;
        mutable bool held;
        mutable object* target = nullptr;
    };
    struct by_value {
        using is_transparent = void;
        bool operator()(auto const& a, auto const& b) const {
            auto order = a.value.compare(b.value);
            return order ? order < 0 : a.key.compare(b.key) < 0;
        }
    };
    struct hash_of_key {
        std::size_t operator()(placed_row const& r) const { return hash_bytes(r.key); }
        std::size_t operator()(bytes_view key) const { return hash_bytes(key); }
    };
    struct same_key {
        bool operator()(placed_row const& a, placed_row const& b) const { return a.key == b.key; }
        bool operator()(bytes_view a, placed_row const& b) const { return a == b.key; }
        bool operator()(placed_row const& a, bytes_view b) const { return a.key == b; }
    };
    using all_rows =
        mi::multi_index_container<placed_row,
                                  mi::indexed_by<mi::hashed_non_unique<mi::identity<placed_row>, hash_of_key, same_key>,
                                                 mi::ranked_unique<mi::identity<placed_row>, by_value>>>;

    static constexpr std::size_t node_bytes = 96;
    static std::size_t bytes_of(bytes_view text) { return text.size() > 15 ? text.size() + 17 : 0; }
    static std::size_t bytes_of(placed_row const& r) {
        auto ends = r.ends_ms == never_ms ? 0 : node_bytes + bytes_of(r.key);
        return row_bytes + bytes_of(r.key) + bytes_of(r.value) + ends;
    }
    static std::size_t bytes_of(bytes_view key, bytes_view filtered) {
        return node_bytes + bytes_of(key) + bytes_of(filtered);
    }

    all_rows all;
    std::set<std::pair<std::int64_t, std::string>> ends; // (ends_ms, key) of the objects that have an ends_ms
    std::map<std::string, std::string, std::less<>> filtered;

    auto const& ranked() const { return all.get<1>(); }
    auto find(bytes_view key) const { return all.find(key, hash_of_key(), same_key()); }
    auto of(bytes_view key) const { return all.equal_range(key, hash_of_key(), same_key()); }
    /// The ranks of the first row in the span and of the row behind its last one.
    std::pair<std::size_t, std::size_t> between(term_span const& span) const {
        if (span.is_all()) return {0, all.size()};
        auto const low = ranked().lower_bound_rank(span.least);
        return {low, std::max(low, span.below ? ranked().lower_bound_rank(*span.below) : all.size())};
    }
    /// Most rankings have no bounds, and need no span.
    std::pair<std::size_t, std::size_t> between(index_range const& r) const {
        if (r.group.empty() && !r.from && !r.to && !r.bounds.least && !r.bounds.below) return {0, all.size()};
        return between(span_of(r, r.group));
    }
    /// How many rows of the range come before its page. `low` and `high` are from between().
    std::size_t before_page(index_range const& r, std::size_t low, std::size_t high) const {
        std::size_t passed = 0;
        if (r.after) {
            index_row const last{r.after->key, r.group + r.after->value};
            passed = r.descending ? high - std::clamp(ranked().lower_bound_rank(last), low, high)
                                  : std::clamp(ranked().upper_bound_rank(last), low, high) - low;
        }
        return passed + std::min(r.skip, high - low - passed);
    }
    /// The page of index_result::rank. It compares and copies no rows.
    index_page place_in(index_range const& r, std::size_t low, std::size_t high) const {
        for (auto [it, end] = of(r.after ? bytes_view(r.after->key) : bytes_view()); it != end; ++it) {
            auto const rank = ranked().rank(all.project<1>(it));
            if (rank < low || rank >= high) continue;
            index_page p;
            p.first = r.descending ? high - 1 - rank : rank - low;
            p.total = p.first + 1;
            return p;
        }
        return {};
    }
};

object_index::object_index() : rows_(std::make_unique<rows>()) {}
object_index::~object_index() = default;

/// The usual change, which allocates nothing. Returns false if it is another one.
bool object_index::move_only_row(bytes_view key, object_terms const& terms, bool held, bool& moves) {
    if (terms.values.size() != 1 || !terms.filtered.empty()) return false;
    auto const [it, end] = rows_->of(key);
    if (it == end || std::next(it) != end || it->ends_ms != terms.ends_ms) return false;
    moves = it->value != terms.values[0];
    if (!moves && it->surely == terms.is_certain && it->held == held) return true;
    bytes_ -= rows::bytes_of(*it);
    rows_->all.modify(it, [&](rows::placed_row& r) {
        if (moves) r.value.assign(terms.values[0]);
        r.surely = terms.is_certain;
        r.held = held;
    });
    bytes_ += rows::bytes_of(*it);
    return true;
}

bool object_index::put(bytes_view key, object_terms const& terms, bool held) {
    if (bool moves = false; move_only_row(key, terms, held, moves)) return moves;
    auto const old = terms_of(key);
    if (old == terms && is_held(key) == held) return false;
    if (old.values.size() > 1 && !terms.values.empty() &&
        std::tie(old.filtered, old.ends_ms, old.is_certain) ==
            std::tie(terms.filtered, terms.ends_ms, terms.is_certain)) {
        term_changes few;
        std::ranges::set_difference(terms.values, old.values, std::back_inserter(few.added.values));
        std::ranges::set_difference(old.values, terms.values, std::back_inserter(few.removed.values));
        change(key, few);
        for (auto [it, end] = rows_->of(key); it != end; ++it) it->held = held;
        return old.values != terms.values;
    }
    erase(key);
    for (auto const& value : terms.values)
        bytes_ +=
            rows::bytes_of(*rows_->all.insert({value, std::string(key), terms.ends_ms, terms.is_certain, held}).first);
    if (!terms.values.empty() && terms.ends_ms != never_ms) rows_->ends.emplace(terms.ends_ms, key);
    if (!terms.filtered.empty()) {
        rows_->filtered.emplace(key, terms.filtered);
        bytes_ += rows::bytes_of(key, terms.filtered);
    }
    return old.values != terms.values || old.filtered != terms.filtered;
}

void object_index::change(bytes_view key, term_changes const& changes) {
    auto row = *rows_->find(key);
    auto& order = rows_->all.get<1>();
    for (auto const& value : changes.added.values) {
        row.value = value;
        bytes_ += order.insert(row).second ? rows::bytes_of(row) : 0;
    }
    for (auto const& value : changes.removed.values) {
        row.value = value;
        bytes_ -= order.erase(row) * rows::bytes_of(row);
    }
}

bool object_index::erase(bytes_view key) {
    auto const [first, end] = rows_->of(key);
    if (first == end) return false;
    rows_->ends.erase({first->ends_ms, first->key});
    if (auto const it = rows_->filtered.find(key); it != rows_->filtered.end()) {
        bytes_ -= rows::bytes_of(key, it->second);
        rows_->filtered.erase(it);
    }
    for (auto it = first; it != end; ++it) bytes_ -= rows::bytes_of(*it);
    rows_->all.erase(first, end);
    return true;
}

void object_index::clear() {
    rows_ = std::make_unique<rows>();
    bytes_ = 0;
}

std::vector<std::pair<std::int64_t, std::string>> object_index::expired(std::int64_t now_ms) const {
    auto end = rows_->ends.begin();
    while (end != rows_->ends.end() && end->first <= now_ms) ++end;
    return {rows_->ends.begin(), end};
}

std::int64_t object_index::first_end_ms() const { return rows_->ends.empty() ? never_ms : rows_->ends.begin()->first; }

void object_index::forget_end(bytes_view key) {
    auto terms = terms_of(key);
    terms.ends_ms = never_ms;
    put(key, terms, is_held(key));
}

bool object_index::ends_surely(bytes_view key) const {
    auto it = rows_->find(key);
    return it != rows_->all.end() && it->surely;
}

bool object_index::is_held(bytes_view key) const {
    auto it = rows_->find(key);
    return it != rows_->all.end() && it->held;
}

std::size_t object_index::size() const { return rows_->all.size(); }

index_page object_index::page(index_range const& range) {
    bool const are_counts = range.result == index_result::counts || range.result == index_result::most_frequent;
    if (!range.is_contiguous() || are_counts) return select(range);
    auto [low, high] = rows_->between(range);
    if (range.result == index_result::rank) return rows_->place_in(range, low, high);
    index_page p;
    p.total = high - low;
    p.is_counted = true;
    p.first = rows_->before_page(range, low, high);
    auto n = std::min(range.limit, p.total - p.first);
    p.rows.reserve(n);
    auto& order = rows_->ranked();
    auto take = [&](rows::placed_row const& r) { p.rows.push_back({r.key, r.value.substr(range.group.size())}); };
    if (n && range.descending)
        for (auto it = order.nth(high - p.first - 1);; --it) {
            take(*it);
            if (p.rows.size() == n) break;
        }
    else if (n)
        for (auto it = order.nth(low + p.first); p.rows.size() < n; ++it) take(*it);
    return p;
}

void object_index::walk(index_range const& range, walk_step f) const {
    auto const [low, high] = rows_->between(range);
    auto const passed = rows_->before_page(range, low, high);
    auto at = rows_->ranked().nth(range.descending ? high - passed : low + passed);
    std::array<walked_row, 16> some;
    for (auto left = high - low - passed; left;) {
        auto const step = std::span(some).first(std::min(left, some.size()));
        for (auto& one : step) {
            auto const& row = range.descending ? *--at : *at++;
            one = {row.key, bytes_view(row.value).substr(range.group.size()), &row.target};
        }
        left -= step.size();
        if (!f(step)) return;
    }
}

void object_index::forget_target(bytes_view key) {
    for (auto [it, end] = rows_->of(key); it != end; ++it) it->target = nullptr;
}

void object_index::each(term_span const& span, bool descending, term_visitor const& f) {
    auto const& order = rows_->ranked();
    auto first = order.lower_bound(span.least), end = span.below ? order.lower_bound(*span.below) : order.end();
    while (first != end)
        if (auto const& row = descending ? *--end : *first++; !f(row.value, row.key)) return;
}

void object_index::each_count(term_span const& span, count_visitor const& f) {
    auto const& order = rows_->ranked();
    for (auto [at, end] = rows_->between(span); at < end;) {
        auto const& value = order.nth(at)->value;
        auto const next = order.lower_bound_rank(index_row{{}, value + '\0'});
        if (!f(value, next - std::exchange(at, next))) return;
    }
}

std::optional<std::size_t> object_index::size_of(term_span const& span) {
    auto const [low, high] = rows_->between(span);
    return high - low;
}

object_terms object_index::terms_of(bytes_view key) {
    auto found = filtered_of(key);
    for (auto [it, end] = rows_->of(key); it != end; ++it) {
        found.values.push_back(it->value);
        found.ends_ms = it->ends_ms;
        found.is_certain = it->surely;
    }
    std::ranges::sort(found.values);
    return found;
}

object_terms object_index::filtered_of(bytes_view key) {
    object_terms found;
    if (auto const it = rows_->filtered.find(key); it != rows_->filtered.end()) found.filtered = it->second;
    return found;
}

} // namespace dunlin
