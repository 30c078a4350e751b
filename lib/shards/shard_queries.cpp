#include "shard_queries.hpp"
#include "../../crdt/json/json_text.hpp"
#include "../../net/explain.hpp"
#include "../call/any_waiter.hpp"
#include "../call/change_token.hpp"
#include "../call/refusal.hpp"
#include "../call/while_alive.hpp"
#include "../store/store_rows.hpp"
#include "placement.hpp"
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/json/parse.hpp>
#include <set>

namespace dunlin::sharding {

namespace {
using answers = std::vector<std::optional<std::string>>;

constexpr std::chrono::seconds query_time{10}; // so long a query waits for a shard without a holder
constexpr std::size_t skip_max = 100'000, asked_at_once = 32, batch_rows_max = 10'000;

/// The rows that a page skips or returns.
std::size_t rows_needed(index_range const& range) { return range.skip + std::min(range.limit, SIZE_MAX - range.skip); }

awaitable<std::string> read_shard(address in, std::uint32_t shard, std::string function, std::string arguments) {
    constexpr int tries_max = 3;
    for (int tries = 1;; ++tries) try {
            co_return co_await call(in, shard, function, arguments, query_time);
        } catch (boost::system::system_error const& e) {
            if (tries == tries_max || (e.code() != node_errc::unknown_outcome && e.code() != node_errc::closed)) throw;
        }
}

/// What the coroutines of one ask_each() share.
struct survey {
    address in;
    std::string function;
    std::vector<question> questions;
    bool reads;
    answers found = answers(questions.size());
    std::size_t next = 0, running = 0;
    std::exception_ptr failure{}, unknown_type{};
};

awaitable<void> keep_asking(std::shared_ptr<survey> s) {
    while (!s->failure && s->next < s->questions.size()) {
        auto const k = s->next++;
        auto& q = s->questions[k];
        auto asking = s->reads ? read_shard(s->in, q.shard, s->function, std::move(q.arguments))
                               : call(s->in, q.shard, s->function, std::move(q.arguments), std::chrono::minutes(1));
        try {
            s->found[k] = co_await std::move(asking);
        } catch (boost::system::system_error const& e) {
            if (e.code() != node_errc::unknown_type) throw;
            s->unknown_type = std::current_exception();
        }
    }
}

std::vector<question> for_all_shards(address const& in, std::string const& arguments) {
    std::vector<question> all;
    for (std::uint32_t k = 0; k < in.shards; ++k) all.push_back({k, arguments});
    return all;
}

boost::system::error_code code_of(std::exception_ptr const& thrown) {
    try {
        std::rethrow_exception(thrown);
    } catch (boost::system::system_error const& e) {
        auto const subject = subject_of(e);
        return subject.empty() ? e.code() : explained(e.code(), subject, explained_by_others);
    }
}

/// A cancelled call returns at once. Its questions only read, and end by their deadlines or with the node.
template <class Value, class Make> call_start<Value> call_of(any_io_executor const& executor, Make make) {
    return [executor, make](auto who) {
        auto ended = [h = handler_of(std::move(who))](std::exception_ptr const& thrown, Value value) mutable {
            std::move(h)(thrown ? code_of(thrown) : boost::system::error_code(), std::move(value));
        };
        boost::asio::co_spawn(executor, make(), std::move(ended));
    };
}

/// Reads the rows of all shards in one order.
class merger {
public:
    /// Returns the arguments that ask a shard for `count` rows behind `after`, which is null at first.
    using asker = std::function<std::string(index_row const* after, std::size_t count)>;
    using ordering = std::function<bool(index_row const&, index_row const&)>;

    index_page sums; // of all shards, without rows

    merger(address in, std::string function, asker ask, ordering is_before)
        : in_(std::move(in)), function_(std::move(function)), ask_(std::move(ask)), is_before_(std::move(is_before)) {}

    /// `may_lack_type`: a shard that does not know the type has no objects of it.
    awaitable<void> begin(std::size_t wanted, bool may_lack_type) {
        constexpr std::size_t spare = 4;
        auto const count = std::min(wanted, 2 * std::min(wanted / in_.shards, batch_rows_max / 2) + spare);
        auto asking = ask_each(in_, function_, for_all_shards(in_, ask_(nullptr, count)));
        answers const found = co_await std::move(asking);
        for (std::uint32_t k = 0; k < in_.shards; ++k) {
            if (!found[k] && !may_lack_type)
                throw boost::system::system_error(node_errc::unknown_type, "call sharded::declare() on every node");
            auto first = found[k] ? batch::read(*found[k]) : batch();
            sums.first += first.page.first;
            sums.total += first.page.total;
            sums.exact = sums.exact && first.page.exact;
            add({k, std::move(first), 0, count});
        }
    }

    bool has_more() const { return !heap_.empty() || used_up_; }

    /// Empty behind the last row.
    awaitable<std::optional<index_row>> next() {
        if (used_up_) {
            auto s = std::move(*std::exchange(used_up_, std::nullopt));
            s.asked = std::min(2 * s.asked, batch_rows_max);
            auto asking = read_shard(in_, s.shard, function_, ask_(&s.rows.page.rows.back(), s.asked));
            std::string const bytes = co_await std::move(asking);
            add({s.shard, batch::read(bytes), 0, s.asked});
        }
        if (heap_.empty()) co_return std::nullopt;
        std::ranges::pop_heap(heap_, later());
        auto s = std::move(heap_.back());
        heap_.pop_back();
        auto row = s.rows.page.rows[s.at++];
        add(std::move(s));
        co_return row;
    }

private:
    struct source {
        std::uint32_t shard;
        batch rows;
        std::size_t at, asked;
    };
    address const in_;
    std::string const function_;
    asker const ask_;
    ordering const is_before_;
    std::vector<source> heap_;
    std::optional<source> used_up_; // it must be asked for more before the next row is known

    std::function<bool(source const&, source const&)> later() const {
        return [this](source const& a, source const& b) {
            return is_before_(b.rows.page.rows[b.at], a.rows.page.rows[a.at]);
        };
    }
    void add(source s) {
        if (s.at < s.rows.page.rows.size()) {
            heap_.push_back(std::move(s));
            std::ranges::push_heap(heap_, later());
        } else if (s.rows.has_more) {
            used_up_ = std::move(s);
        }
    }
};

merger::ordering index_order(bool descending) {
    return [descending](index_row const& a, index_row const& b) {
        return descending ? std::tie(b.value, b.key) < std::tie(a.value, a.key)
                          : std::tie(a.value, a.key) < std::tie(b.value, b.key);
    };
}

void check_skip(index_range const& range) {
    if (range.skip > skip_max)
        throw_bad_call("a query of a sharded space skips at most 100,000 rows: go on with after() instead");
}

awaitable<std::size_t> count_all(address in, key_question what) {
    auto asking = ask_each(in, "dunlin.count", for_all_shards(in, what.bytes(1)));
    answers const found = co_await std::move(asking);
    std::size_t sum = 0;
    for (auto const& one : found) sum += one ? std::get<0>(decoded<std::uint64_t>(*one)) : 0;
    co_return sum;
}

awaitable<key_page> list_all(address in, key_question what, std::size_t limit) {
    constexpr std::size_t bytes_max = 4 << 20;
    auto const ask = [what](index_row const* after, std::size_t count) {
        return key_question{what.type, what.prefix, after ? after->key : what.after, what.with_objects}.bytes(count);
    };
    merger rows(in, "dunlin.keys", ask, [](index_row const& a, index_row const& b) { return a.key < b.key; });
    co_await rows.begin(limit, true);
    key_page page;
    for (std::size_t bytes = 0; page.keys.size() < limit && bytes <= bytes_max;) {
        auto row = co_await rows.next();
        if (!row) break;
        bytes += row->value.size();
        page.keys.push_back(std::move(row->key));
        if (what.with_objects) page.objects.push_back(std::move(row->value));
    }
    page.has_more = rows.has_more();
    co_return page;
}

awaitable<index_page> read_rows(address in, index_name index, index_range range) {
    check_skip(range);
    auto const ask = [index, range](index_row const* after, std::size_t count) {
        auto part = range;
        part.limit = count;
        if (after) part.after = *after;
        return index.bytes(part);
    };
    merger rows(in, "dunlin.rows", ask, index_order(range.descending));
    co_await rows.begin(std::max<std::size_t>(rows_needed(range), 1), false);
    index_page page = rows.sums;
    for (std::size_t skipped = 0; skipped < range.skip || page.rows.size() < range.limit;) {
        auto row = co_await rows.next();
        if (!row) break;
        skipped < range.skip ? void((++skipped, ++page.first)) : page.rows.push_back(std::move(*row));
    }
    // The shards were counted earlier than some of them were read.
    page.total =
        rows.has_more() ? std::max(page.total, page.first + page.rows.size() + 1) : page.first + page.rows.size();
    co_return page;
}
} // namespace

awaitable<answers> ask_each(address in, std::string function, std::vector<question> questions, bool reads) {
    if (questions.empty()) co_return answers();
    auto const s = std::make_shared<survey>(survey{std::move(in), std::move(function), std::move(questions), reads});
    call_start<nothing> const asking = [s](auto who) {
        auto const h = std::make_shared<any_handler_of<nothing>::type>(handler_of(std::move(who)));
        s->running = std::min(asked_at_once, s->questions.size());
        for (auto left = s->running; left; --left)
            boost::asio::co_spawn(s->in.executor, keep_asking(s), [s, h](std::exception_ptr const& thrown) {
                if (!s->failure) s->failure = thrown;
                if (--s->running == 0) std::move (*h)(boost::system::error_code());
            });
    };
    co_await wait_for<void(boost::system::error_code)>(boost::asio::use_awaitable, asking);
    if (s->failure) std::rethrow_exception(s->failure);
    if (std::ranges::none_of(s->found, &std::optional<std::string>::has_value)) std::rethrow_exception(s->unknown_type);
    co_return std::move(s->found);
}

call_start<std::size_t> counting(address in, key_question what) {
    return call_of<std::size_t>(in.executor, [=] { return count_all(in, what); });
}

call_start<key_page> listing(address in, key_question what, std::size_t limit) {
    return call_of<key_page>(in.executor, [=] { return list_all(in, what, limit); });
}

call_start<index_page> reading(address in, index_name index, index_range range) {
    return call_of<index_page>(in.executor, [=] { return read_rows(in, index, range); });
}

awaitable<std::vector<std::string>> type_names(address in) {
    auto asking = ask_each(in, "dunlin.types", for_all_shards(in, {}));
    answers const found = co_await std::move(asking);
    std::set<std::string> all;
    for (auto const& one : found) {
        auto const [names] = decoded<std::vector<std::string>>(one.value());
        all.insert(names.begin(), names.end());
    }
    co_return std::vector(all.begin(), all.end());
}

awaitable<std::string> read_object(address in, std::string type, std::string key) {
    auto asking = read_shard(in, shard_of(in, key), "dunlin.object", encoded(type, key));
    std::string const bytes = co_await std::move(asking);
    co_return std::get<0>(decoded<std::string>(bytes));
}

/// A shard knows only the fields that were declared or written there, so the longest answer is taken.
awaitable<std::string> read_fields(address in, std::string type) {
    auto asking = ask_each(in, "dunlin.fields", for_all_shards(in, encoded(type)));
    answers const found = co_await std::move(asking);
    auto const longest = std::ranges::max(found, {}, [](auto const& one) { return one ? one->size() : 0; });
    co_return std::get<0>(decoded<std::string>(longest.value()));
}

awaitable<std::string> read_usage(address in, std::string type, std::int64_t cursor) {
    constexpr std::int64_t span = std::int64_t(hash_max) + 2; // the cursors of one shard, from -1 on
    auto const place = std::clamp<std::int64_t>(cursor, -1, in.shards * span - 2) + 1;
    auto const shard = place / span;
    std::string json = R"({"types":{},"largest":[],"done":1,"next":null})";
    try {
        auto asking = read_shard(in, std::uint32_t(shard), "dunlin.usage", encoded(type, place % span - 1));
        std::string const bytes = co_await std::move(asking);
        json = std::get<0>(decoded<std::string>(bytes));
    } catch (boost::system::system_error const& e) {
        if (e.code() != node_errc::unknown_type) throw;
    }
    auto step = boost::json::parse(json).as_object();
    step["done"] = (double(shard) + step["done"].to_number<double>()) / in.shards;
    if (auto& next = step["next"]; !next.is_null())
        next = shard * span + next.to_number<std::int64_t>();
    else if (shard + 1 < in.shards)
        next = (shard + 1) * span - 1;
    co_return json_text(step);
}

awaitable<void> reach(address in, std::string token, std::chrono::milliseconds deadline) {
    std::uint32_t shard = 0;
    while (shard < in.shards && !change_token::read(token, space_of_shard(in.name, shard))) ++shard;
    if (shard == in.shards) throw boost::system::system_error(node_errc::bad_token);
    auto asking = call(in, shard, "dunlin.reach", encoded(token, deadline.count()), deadline + query_time);
    co_await std::move(asking);
}

// ---- watches

page_watch::page_watch(address const& in, index_name const& index, index_range range)
    : executor_(in.executor), range_(std::move(range)), pages_(in.shards) {
    auto of_shard = range_;
    of_shard.skip = std::min(range_.skip, skip_max);
    of_shard.limit = rows_needed(of_shard);
    from_ = subscription::begin(in, std::nullopt, "dunlin.pages", index.bytes(of_shard), query_time);
}

index_page page_watch::merged() const {
    index_page all;
    for (auto const& one : pages_) {
        all.first += one->first;
        all.total += one->total;
        all.exact = all.exact && one->exact;
        all.rows.insert(all.rows.end(), one->rows.begin(), one->rows.end());
    }
    auto const skip = std::min(range_.skip, all.rows.size()), end = std::min(rows_needed(range_), all.rows.size());
    std::ranges::partial_sort(all.rows, all.rows.begin() + std::ptrdiff_t(end), index_order(range_.descending));
    all.rows.resize(end);
    all.rows.erase(all.rows.begin(), all.rows.begin() + std::ptrdiff_t(skip));
    all.first += skip;
    all.version = 1;
    return all;
}

void page_watch::await_other(index_page last, answer done) {
    auto look = [this, last = std::move(last), done = std::move(done)]() mutable {
        try {
            check_skip(range_);
            while (auto const part = from_->take()) pages_.at(part->shard) = batch::read(part->bytes).page;
        } catch (boost::system::system_error const& e) { return done(e.code(), {}); }
        if (from_->error()) return done(from_->error(), {});
        if (std::ranges::all_of(pages_, &std::optional<index_page>::has_value)) {
            auto now = merged();
            if (!last.version || now.rows != last.rows || now.first != last.first || now.exact != last.exact)
                return done({}, std::move(now));
        }
        from_->when_ready([this, weak = weak_from_this(), last, done] {
            if (auto const alive = weak.lock()) await_other(last, done);
        });
    };
    from_->when_ready(nullptr);
    boost::asio::post(executor_, while_alive(weak_from_this(), std::move(look)));
}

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
        auto handler = handler_of(std::move(who));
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
