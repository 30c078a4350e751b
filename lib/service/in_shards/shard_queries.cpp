#include "shard_queries.hpp"
#include "../../../net/explain.hpp"
#include "../../call/refusal.hpp"
#include "../../call/while_alive.hpp"
#include "../../index/term_source.hpp"
#include "../../space/core/index/query_answer.hpp"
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

template <class Batch> auto travelling(Batch& b, std::string& rows) {
    auto& p = b.page;
    return std::tie(rows, p.first, p.total, p.exact, p.examined, p.indexes, p.since_ms, p.until_ms, b.has_more);
}

void require_all_shards(address const& in, shard_texts const& found) {
    if (found.size() < in.shards)
        throw boost::system::system_error(node_errc::unknown_type, "call declare() of the sharded space on every node");
}
} // namespace

void check_skip(index_range const& range) {
    if (range.skip > skip_max)
        throw_bad_call("a query of a sharded space skips at most 100,000 rows: go on with after() instead");
}

std::string batch::bytes() const {
    encoder rows;
    for (auto const& row : page.rows) {
        rows.bytes(row.key);
        rows.bytes(row.value);
    }
    auto all = rows.take();
    return encoded_parts(travelling(*this, all));
}

batch batch::read(bytes_view bytes) {
    batch found;
    std::string rows;
    decode_parts(bytes, travelling(found, rows));
    decoder in(rows);
    while (in.ok() && !in.done()) {
        auto& row = found.page.rows.emplace_back();
        row.key = in.bytes();
        row.value = in.bytes();
    }
    if (!in.ok() || (found.has_more && rows.empty())) throw_other_types();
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
        all.page.note_times_of(first.page);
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
            all.page.note_times_of(s.fetched.page);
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
    index_page times;
    for (bool is_exact = true;;) {
        auto const found = co_await ask_all(in, function, wanted.bytes());
        require_all_shards(in, found);
        std::map<std::string, std::size_t> sums;
        std::optional<std::string> complete_to;
        for (auto const& [shard, bytes] : found) {
            auto const some = batch::read(bytes);
            is_exact = is_exact && some.page.exact;
            times.note_times_of(some.page);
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
            page.note_times_of(times);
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
