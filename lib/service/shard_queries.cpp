#include "shard_queries.hpp"
#include "../../net/explain.hpp"
#include "../call/refusal.hpp"
#include "../call/while_alive.hpp"
#include "../index/term_source.hpp"
#include "../space/core/index/query_answer.hpp"
#include <set>

namespace dunlin::sharding {

namespace {
constexpr std::size_t batch_rows_max = 10'000;

/// The rows of one shard that a merge has fetched.
struct merge_source {
    std::uint32_t shard;
    batch fetched;
    std::size_t asked, taken = 0;
};

using maybe_texts = std::optional<std::vector<std::string>>;

std::string test_bytes(value_test const& test) { return encoded(test.one_of, test.least, test.below); }

value_test read_test(bytes_view bytes) {
    auto [one_of, least, below] = decoded<maybe_texts, std::optional<std::string>, std::optional<std::string>>(bytes);
    if (one_of) std::ranges::sort(*one_of);
    return {std::move(one_of), std::move(least), std::move(below)};
}

/// What release 0.3 does not know.
std::string additions_of(index_query const& q) {
    std::vector<std::string> tests{test_bytes(q.range.bounds)};
    std::ranges::transform(q.range.filters, std::back_inserter(tests), test_bytes);
    return encoded(q.index.filters, q.index.is_counted, std::uint64_t(q.index.origin), q.range.groups,
                   q.range.groups_overlap, tests, q.range.wants_total, std::uint64_t(q.range.result));
}

void read_additions(bytes_view bytes, index_query& to) {
    using texts = std::vector<std::string>;
    std::uint64_t origin = 0, result = 0;
    texts tests;
    std::tie(to.index.filters, to.index.is_counted, origin, to.range.groups, to.range.groups_overlap, tests,
             to.range.wants_total, result) =
        decoded<texts, bool, std::uint64_t, maybe_texts, bool, texts, bool, std::uint64_t>(bytes);
    if (origin > std::uint64_t(row_origin::scan) || result > std::uint64_t(index_result::estimate) ||
        tests.size() != to.index.filters.size() + 1)
        throw_other_types();
    to.index.origin = row_origin(origin);
    to.range.result = index_result(result);
    if (to.range.groups) std::ranges::sort(*to.range.groups);
    to.range.bounds = read_test(tests[0]);
    std::transform(tests.begin() + 1, tests.end(), std::back_inserter(to.range.filters), read_test);
}

void require_all_shards(address const& in, shard_texts const& found) {
    if (found.size() < in.shards)
        throw boost::system::system_error(node_errc::unknown_type, "call declare() of the sharded space on every node");
}
} // namespace

index_name index_name::of(struct_ops const& type, index_shape const& shape, row_origin origin) {
    index_name made{type.name(), {}, {}, shape.is_counted, origin, shape.examined};
    for (auto const& one : shape.fields) made.fields.push_back(name_of_field(type, one));
    for (auto const& one : shape.filters) made.filters.push_back(name_of_field(type, one));
    return made;
}

index_shape index_name::shape_in(struct_ops const& declared) const {
    index_shape made{{}, {}, is_counted, examined};
    for (auto const& name : fields) made.fields.push_back(indexed_field_named(declared, name));
    for (auto const& name : filters) made.filters.push_back(indexed_field_named(declared, name));
    if (!examined_bytes.empty())
        made.examined = std::make_shared<examination>(examination::read(declared, examined_bytes));
    return made;
}

void check_skip(index_range const& range) {
    if (range.skip > skip_max)
        throw_bad_call("a query of a sharded space skips at most 100,000 rows: go on with after() instead");
}

std::string index_query::bytes() const {
    auto const after_key = range.after ? std::optional(range.after->key) : std::nullopt;
    auto first = encoded(index.type, index.fields, range.group, range.from, range.to, range.descending, after_key,
                         range.after ? range.after->value : std::string(), std::uint64_t(range.limit));
    static auto const& no_additions = *new auto(additions_of({}));
    auto const additions = additions_of(*this);
    auto const examined = index.examined ? index.examined->bytes() : index.examined_bytes;
    if (!examined.empty()) return encoded(std::uint64_t(0), first, additions, examined);
    return additions == no_additions ? std::move(first) : encoded(true, first, additions);
}

index_query index_query::read(bytes_view bytes) {
    using text = std::string;
    using maybe_text = std::optional<text>;
    text first, additions, examined;
    if (bytes.starts_with(value_codec<bool>::kind))
        std::tie(std::ignore, first, additions) = decoded<bool, text, text>(bytes);
    if (bytes.starts_with(value_codec<std::uint64_t>::kind))
        std::tie(std::ignore, first, additions, examined) = decoded<std::uint64_t, text, text, text>(bytes);
    if (!first.empty()) bytes = first;
    auto const [type, fields, group, from, to, descending, after_key, after_value, limit] =
        decoded<text, std::vector<text>, text, maybe_text, maybe_text, bool, maybe_text, text, std::uint64_t>(bytes);
    index_query found{{type, fields}, {from, to, descending, 0, limit, {}, group}};
    if (after_key) found.range.after = index_row{*after_key, after_value};
    if (!first.empty()) read_additions(additions, found);
    found.index.examined_bytes = std::move(examined);
    return found;
}

std::string batch::bytes() const {
    encoder rows;
    for (auto const& row : page.rows) {
        rows.bytes(row.key);
        rows.bytes(row.value);
    }
    auto plain = encoded(rows.take(), std::uint64_t(page.first), std::uint64_t(page.total), page.exact, has_more);
    return page.indexes.empty() ? std::move(plain) : encoded(std::uint64_t(page.examined), page.indexes, plain);
}

batch batch::read(bytes_view bytes) {
    std::tuple<std::uint64_t, std::vector<std::string>, std::string> explained;
    if (bytes.starts_with(value_codec<std::uint64_t>::kind))
        bytes = std::get<2>(explained = decoded<std::uint64_t, std::vector<std::string>, std::string>(bytes));
    auto const [rows, first, total, exact, more] =
        decoded<std::string, std::uint64_t, std::uint64_t, bool, bool>(bytes);
    batch found{{{}, first, total, exact}, more};
    std::tie(found.page.examined, found.page.indexes, std::ignore) = std::move(explained);
    decoder in(rows);
    while (in.ok() && !in.done()) {
        auto& row = found.page.rows.emplace_back();
        row.key = in.bytes();
        row.value = in.bytes();
    }
    if (!in.ok() || (more && rows.empty())) throw_other_types();
    return found;
}

awaitable<batch> merge_rows(address in, std::string function, row_merge how) {
    constexpr std::size_t spare = 4;
    check_skip(how.range);
    auto const needed = rows_needed(how.range);
    auto const share = std::clamp<std::size_t>(needed, 1, 2 * std::min(needed / in.shards, batch_rows_max / 2) + spare);
    auto const found = co_await ask_all(in, function, how.ask(nullptr, share));
    if (!how.is_by_key) require_all_shards(in, found);

    batch all;
    std::vector<merge_source> heap;
    for (auto const& [shard, bytes] : found) {
        auto first = batch::read(bytes);
        all.page.first += first.page.first;
        all.page.total += first.page.total;
        all.page.examined += first.page.examined;
        for (auto const& title : first.page.indexes) all.page.note_index(title);
        all.page.exact = all.page.exact && first.page.exact;
        if (!first.page.rows.empty()) heap.push_back({shard, std::move(first), share});
    }
    auto const is_later = [&](merge_source const& a, merge_source const& b) {
        auto const &of_a = a.fetched.page.rows[a.taken], &of_b = b.fetched.page.rows[b.taken];
        return how.is_by_key ? of_b.key < of_a.key : index_order{how.range.descending}(of_b, of_a);
    };
    std::ranges::make_heap(heap, is_later);

    std::size_t passed = 0, bytes = 0;
    auto const is_full = [&] { return passed == needed || bytes > how.bytes_max; };
    while (!heap.empty() && !is_full()) {
        std::ranges::pop_heap(heap, is_later);
        auto& s = heap.back();
        auto const& row = s.fetched.page.rows[s.taken++];
        bytes += row.value.size();
        if (++passed > how.range.skip) all.page.rows.push_back(row);
        if (s.taken == s.fetched.page.rows.size() && s.fetched.has_more) {
            if (is_full()) break;
            auto const count = std::min(2 * s.asked, batch_rows_max);
            auto const more = co_await read_shard(in, s.shard, function, how.ask(&row, count));
            s = {s.shard, batch::read(more), count};
            all.page.examined += s.fetched.page.examined;
        }
        if (s.taken < s.fetched.page.rows.size())
            std::ranges::push_heap(heap, is_later);
        else
            heap.pop_back();
    }
    all.page.first += passed - all.page.rows.size();
    all.has_more = !heap.empty();
    co_return all;
}

/// Each round asks all shards for their next values. A sum is complete if no shard may have more of that value.
awaitable<index_page> merge_counts(address in, std::string function, index_query wanted) {
    constexpr std::size_t values_at_once = 2048;
    frequent_values best(wanted.range);
    wanted.range.result = index_result::counts;
    wanted.range.limit = values_at_once;
    for (bool is_exact = true;;) {
        auto const found = co_await ask_all(in, function, wanted.bytes());
        require_all_shards(in, found);
        std::map<std::string, std::size_t> sums;
        std::optional<std::string> complete_to;
        for (auto const& [shard, bytes] : found) {
            auto const some = batch::read(bytes);
            is_exact = is_exact && some.page.exact;
            for (auto const& row : some.page.rows) sums[row.value] += count_in(row);
            if (some.has_more && (!complete_to || some.page.rows.back().value < *complete_to))
                complete_to = some.page.rows.back().value;
        }
        std::vector<index_row> complete;
        for (auto const& [value, count] : sums)
            if (!complete_to || value <= *complete_to) complete.push_back(counted_row(value, count));
        best.add(std::move(complete));
        if (!complete_to) {
            auto page = best.finish();
            page.exact = is_exact;
            co_return page;
        }
        wanted.range.after = index_row{{}, *complete_to};
    }
}

awaitable<index_page> merge_sums(address in, std::string function, index_query wanted) {
    query_answer all({}, wanted.range);
    auto const found = co_await ask_all(in, function, wanted.bytes());
    require_all_shards(in, found);
    for (auto const& one : found)
        for (auto bytes = one.second; !all.is_too_large();) {
            auto const some = batch::read(bytes);
            all.add(some.page);
            if (!some.has_more) break;
            wanted.range.after = some.page.rows.back();
            bytes = co_await read_shard(in, one.first, function, wanted.bytes());
        }
    co_return all.finish();
}

// ---- watches

struct change_watch::waiting {
    any_handler_of<std::optional<changed_object>>::type handler; // empty after a cancellation
};

change_watch::change_watch(address const& in, std::string const& type)
    : in_(in), from_(subscription::begin(in, std::nullopt, "dunlin.changes", encoded(type), query_time)) {}

/// A busy shard sends changes all the time. Beyond a limit they are merged into one without a key.
awaitable<void> change_watch::begin() {
    constexpr std::size_t early_max = 1024;
    for (std::set<std::uint32_t> begun; begun.size() < in_.shards;) {
        auto part = co_await from_->next();
        if (!begun.insert(part.shard).second) early_.push_back(std::move(part));
        if (early_.size() > early_max) early_.assign(1, {0, {}, true});
    }
}

call_start<std::optional<changed_object>> change_watch::next() {
    return [self = shared_from_this()](auto who) {
        auto handler = handler_of(std::move(who), self->in_.executor);
        if (auto const other = self->waiting_.lock(); other && other->handler)
            return refuse_call(self->in_.executor, std::move(handler), second_next());
        auto slot = boost::asio::get_associated_cancellation_slot(handler);
        auto const one = std::make_shared<waiting>(waiting{std::move(handler)});
        self->waiting_ = one;
        if (slot.is_connected())
            slot.assign([weak = self->waiting_, to = self->in_.executor](boost::asio::cancellation_type how) {
                auto const asked = weak.lock();
                if (asked && asked->handler && how != boost::asio::cancellation_type::none)
                    refuse_call(to, std::move(asked->handler), boost::asio::error::operation_aborted);
            });
        boost::asio::post(self->in_.executor, [self, one] { self->answer(one); });
    };
}

void change_watch::answer(std::shared_ptr<waiting> const& who) {
    if (!who->handler) return;
    auto const finish = [&](boost::system::error_code ec, std::optional<changed_object> what) {
        auto handler = std::move(who->handler);
        std::move(handler)(ec, std::move(what));
    };
    if (auto const ec = from_->error()) return finish(ec == node_errc::stopped ? boost::system::error_code() : ec, {});
    auto part = early_.empty() ? from_->take() : std::move(early_.front());
    if (!early_.empty()) early_.pop_front();
    if (!part) return from_->when_ready(while_alive(weak_from_this(), [this, who] { answer(who); }));
    changed_object what{{}, true};
    try {
        auto const rows = part->is_first ? std::vector<index_row>() : batch::read(part->bytes).page.rows;
        if (!rows.empty()) what = {rows[0].key, !rows[0].value.empty()};
    } catch (boost::system::system_error const& e) { return finish(e.code(), {}); }
    finish({}, std::move(what));
}

change_watch::~change_watch() {
    if (auto const asked = waiting_.lock(); asked && asked->handler)
        refuse_call(in_.executor, std::move(asked->handler), boost::asio::error::operation_aborted);
}

awaitable<shard_watch> watch_type(address in, std::string type) {
    auto const changes = std::make_shared<change_watch>(in, type);
    co_await changes->begin();
    co_return shard_watch(changes);
}

} // namespace dunlin::sharding
