#include "scan.hpp"
#include "../../../crdt/type/table.hpp"
#include "../../../net/explain.hpp"
#include "../../call/awaited.hpp"
#include "../../rules.hpp"
#include "../../space/core/index/narrowing.hpp"
#include "../../space/core/index/query_answer.hpp"
#include "../../space/features/indexes.hpp"
#include "../../space/features/past_states.hpp"
#include "../../space/space_body.hpp"
#include <boost/unordered/unordered_flat_set.hpp>

namespace dunlin::service {

namespace {
/// With a pin, it takes each object as it was at the cut. One that changes after it was taken is not taken again.
class answer_at : public query_answer {
public:
    answer_at(query_plan const& plan, past_states& past, sharding::query_moment at)
        : query_answer(plan.shape, plan.range), past_(past), at_(at) {}

    void take(object const& o) {
        if (at_.pin && (past_.has_state_of(at_.pin, o) || !taken_.insert(hash_bytes(o.key)).second)) return;
        if (!at_.time_ms || !o.made_by->may_end()) return add(o);
        if (o.made_by->deadline_ms(o.value()) <= at_.time_ms) return;
        o.is_over() ? add(*past_.at_time(o, at_.time_ms)) : add(o);
    }
    void take_changed(object_type const& type) {
        if (!at_.pin) return;
        past_.each_old(at_.pin, type, at_.time_ms, [this](object const& o) {
            if (!taken_.contains(hash_bytes(o.key))) add(o);
        });
    }

private:
    past_states& past_;
    sharding::query_moment at_;
    boost::unordered_flat_set<std::uint64_t> taken_;
};

class scanning {
public:
    scanning(space in, object_type& type, query_plan plan, std::optional<sharding::query_moment> at)
        : in_(std::move(in)), body_(*in_.body()), type_(type), plan_(std::move(plan)), at_(at),
          answer_(std::make_shared<answer_at>(plan_, body_.features().past, at.value_or(sharding::query_moment()))),
          batch_max_(body_.context().setup.thresholds.index_page_objects) {}

    awaitable<index_page> run();

private:
    static constexpr std::size_t work_in_a_step = 256 << 10;
    space const in_;
    space_body& body_;
    object_type& type_;
    query_plan const plan_;
    std::optional<sharding::query_moment> const at_;
    std::shared_ptr<answer_at> const answer_;
    std::size_t const batch_max_;
    std::vector<narrowing> ways_;
    boost::unordered_flat_set<std::uint64_t> seen_;
    std::array<std::string, object_cache::prefetched_max> ahead_;
    std::size_t work_ = 0; // since other work has run

    field_index& index_of(row_supply const& from) const { return body_.features().indexes.of(type_, from.plan.shape); }
    void find_ways();
    awaitable<index_page> read(row_supply const& from, index_range const& range);
    awaitable<std::size_t> size_of(narrowing const& way, std::size_t most);
    awaitable<std::size_t> choose_way();
    std::size_t orders_count() const { return plan_.shape.examined ? plan_.shape.examined->orders.size() : 1; }
    std::string first_value_in(index_row const& row) const;
    index_range first_range(row_supply const& from, bool stops_early) const;
    bool is_behind_page(index_row const& row) const;
    awaitable<void> follow(row_supply const& from);
    awaitable<bool> examine(std::vector<index_row> const& rows, bool stops_early, bool may_repeat);
    bool is_step_over(std::size_t more_work);
    void prefetch(std::span<index_row const> rows);
    awaitable<void> read_all();
};

/// An index hides what has expired by now, so it cannot serve an earlier time.
void scanning::find_ways() {
    if (plan_.origin == row_origin::scan || (at_ && at_->time_ms && type_.ops->may_end())) return;
    if (!plan_.shape.examined) {
        row_supply own{plan_, {}, true};
        own.plan.shape.is_counted = false;
        own.plan.range.result = index_result::rows;
        own.plan.range.skip = 0;
        own.plan.range.after.reset();
        return ways_.push_back({std::move(own)});
    }
    ways_ = narrowings_of(*plan_.shape.examined, plan_.range);
    if (plan_.origin != row_origin::existing_index || ways_.empty()) return;
    auto const first = ways_.front();
    auto const is_missing = [&](row_supply const& one) { return !one.keys && !indexes::exists(index_of(one)); };
    auto without_order = *plan_.shape.examined;
    for (auto& by : without_order.orders) by.field.is_indexed = false;
    std::ranges::move(narrowings_of(without_order, plan_.range), std::back_inserter(ways_));
    std::erase_if(ways_, [&](narrowing const& way) { return std::ranges::any_of(way, is_missing); });
    if (ways_.empty() && plan_.range.result != index_result::estimate)
        throw_missing_index(*type_.ops, std::ranges::find_if(first, is_missing)->plan.shape);
}

bool scanning::is_step_over(std::size_t more_work) {
    work_ += more_work + answer_->take_work();
    return work_ >= work_in_a_step && std::exchange(work_, 0);
}

awaitable<index_page> scanning::read(row_supply const& from, index_range const& range) {
    if (is_step_over(work_in_a_step / 16)) co_await boost::asio::post(in_.executor(), boost::asio::use_awaitable);
    if (auto const why = body_.context().ended()) throw boost::system::system_error(why);
    auto& all = body_.features().indexes;
    auto& index = index_of(from);
    if (auto page = all.page_at_once(index, range)) co_return std::move(*page);
    co_return co_await awaited<index_page>([&](auto done) { all.read(index, range, std::nullopt, done); });
}

/// It stops counting above `most`.
awaitable<std::size_t> scanning::size_of(narrowing const& way, std::size_t most) {
    std::size_t sum = 0;
    for (auto it = way.begin(); it != way.end() && sum <= most; ++it) {
        auto range = it->plan.range;
        range.skip = most - sum;
        range.limit = 0;
        range.wants_total = false;
        index_page page{.rows = {}, .total = it->keys ? it->keys->size() : 0};
        if (!it->keys) page = co_await read(*it, range);
        sum += page.total;
    }
    co_return sum;
}

/// Moves a short way to the front, and returns its size. A row of an index costs far less than an object.
awaitable<std::size_t> scanning::choose_way() {
    auto const longest = batch_max_ * (plan_.range.wants_total ? 256 : 32);
    for (auto most = batch_max_ / 2 + 1; most < 2 * longest; most *= 8)
        for (auto& way : ways_) {
            auto const size = co_await size_of(way, most);
            if (size > most) continue;
            way.swap(ways_.front());
            co_return size;
        }
    co_return 2 * longest;
}

/// The value that an ordered supply has for this row of the query.
std::string scanning::first_value_in(index_row const& row) const {
    auto const orders = orders_count();
    if (orders == 0 || row.value.empty()) return {};
    return orders == 1 ? row.value : split_tuple(row.value).front();
}

index_range scanning::first_range(row_supply const& from, bool stops_early) const {
    auto const orders = orders_count();
    auto range = from.plan.range;
    range.descending = plan_.range.descending;
    range.wants_total = stops_early && plan_.range.wants_total;
    range.limit = stops_early ? std::min(rows_needed(plan_.range), batch_max_) + 2 : 4 * batch_max_;
    if (auto const& after = plan_.range.after;
        after && stops_early && (orders || after->value == plan_.shape.examined->constant)) {
        auto const* const before_all_keys = range.descending ? "\xFF" : "";
        range.after = index_row{orders > 1 ? before_all_keys : after->key, first_value_in(*after)};
    }
    return range;
}

/// With several orders, all rows with the same first value must be examined.
bool scanning::is_behind_page(index_row const& row) const {
    auto const* const last = answer_->last_row();
    if (!last) return false;
    return index_order{plan_.range.descending}({orders_count() > 1 ? row.key : last->key, first_value_in(*last)}, row);
}

/// Most of the time of a warm query is the wait for memory.
void scanning::prefetch(std::span<index_row const> rows) {
    auto const count = std::min(rows.size(), ahead_.size());
    std::ranges::transform(rows.first(count), ahead_.begin(), &index_row::key);
    body_.objects().cache().prefetch(type_, std::span(ahead_).first(count));
}

/// Returns false if later rows do not matter.
awaitable<bool> scanning::examine(std::vector<index_row> const& rows, bool stops_early, bool may_repeat) {
    constexpr std::size_t work_of_object = 128, cold_at_once = 64;
    auto row = rows.begin();
    auto const goes_on = [&] { return row != rows.end() && !(stops_early && is_behind_page(*row)); };
    while (goes_on()) {
        body_.turns().try_seal();
        std::vector<index_row> cold;
        bool pauses = false;
        for (bool const serves = rules::serves_at_once(in_); !pauses && cold.size() < cold_at_once && goes_on();
             ++row) {
            if (std::size_t(row - rows.begin()) % ahead_.size() == 0) prefetch({row, rows.end()});
            if (may_repeat && !seen_.insert(hash_bytes(row->key)).second) continue;
            auto const* const o = serves ? body_.find(type_, row->key) : nullptr;
            o ? answer_->take(*o) : cold.push_back(*row);
            pauses = is_step_over(work_of_object);
        }
        if (pauses) co_await boost::asio::post(in_.executor(), boost::asio::use_awaitable);
        auto const loaded = co_await open_rows(in_, type_, cold);
        for (auto const& one : loaded) {
            if (is_step_over(0)) co_await boost::asio::post(in_.executor(), boost::asio::use_awaitable);
            body_.turns().try_seal();
            answer_->take(object_in(one));
        }
    }
    co_return row == rows.end() && !answer_->is_too_large();
}

awaitable<void> scanning::follow(row_supply const& from) {
    auto& page = answer_->page;
    page.note_index(from.keys ? "keys" : index_title(definition_of(from.plan.shape, *type_.ops)));
    if (from.keys) {
        std::vector<index_row> rows;
        for (auto const& key : *from.keys)
            if (rules::can_be_key(key)) rows.push_back({key, {}});
        co_await examine(rows, false, true);
        co_return;
    }
    bool const stops_early = from.is_ordered && plan_.range.result == index_result::rows &&
                             ((from.is_exact && !at_) || !plan_.range.wants_total);
    bool const may_repeat =
        at_ || ways_.front().size() > 1 || from.plan.range.to != ""; // otherwise it is ordered by the keys
    std::optional<std::size_t> total;
    for (auto range = first_range(from, stops_early);; range.limit = std::min(2 * range.limit, 4 * batch_max_)) {
        auto const some = co_await read(from, range);
        page.exact = page.exact && some.exact;
        if (std::exchange(range.wants_total, false)) {
            page.first = some.first;
            total = some.total;
        }
        bool const goes_on = co_await examine(some.rows, stops_early, may_repeat);
        if (!goes_on || !some.has_more() || some.rows.empty()) break;
        range.after = some.rows.back();
    }
    page.total = total.value_or(page.total);
}

awaitable<void> scanning::read_all() {
    answer_->page.note_index("scan");
    std::int64_t read_to = -1;
    std::size_t size = batch_max_ / 8 + 1;
    auto const step = [&](auto done) {
        auto const add = [answer = answer_, read_to, done = posted_to(in_.executor(), done)](
                             boost::system::error_code ec, auto const& objects, std::int64_t last, bool end) {
            // A page with an unknown object still has the others. A failed read has none, and does not advance.
            bool const lacks_some = ec == node_errc::object_unknown && last > read_to;
            if (lacks_some) answer->page.exact = false;
            for (auto const& o : objects) answer->take(*o);
            done(lacks_some ? boost::system::error_code() : ec, end ? std::int64_t(hash_max) : last);
        };
        body_.lister().list(&type_, read_to, size, add);
    };
    while (read_to < std::int64_t(hash_max) && !answer_->is_too_large()) {
        read_to = co_await awaited<std::int64_t>(step);
        size = answer_->take_work() > work_in_a_step ? size / 2 + 1 : std::min(2 * size, 2 * batch_max_);
    }
}

awaitable<index_page> scanning::run() {
    find_ways();
    bool const only_estimates = plan_.range.result == index_result::estimate;
    index_page estimate;
    if (ways_.size() > 1 || only_estimates) estimate.first = estimate.total = co_await choose_way();
    if (only_estimates) co_return estimate;
    if (ways_.empty()) co_await read_all();
    for (std::size_t k = 0; !ways_.empty() && k < ways_.front().size(); ++k) co_await follow(ways_.front()[k]);
    answer_->take_changed(type_);
    if (at_) answer_->page.since_ms = at_->time_ms ? at_->time_ms : body_.now_ms();
    if (!plan_.shape.examined) answer_->page.indexes.clear(); // a caller of an older release could not read them
    co_return answer_->finish();
}
} // namespace

awaitable<index_page> scan(space in, object_type& type, query_plan plan, std::optional<sharding::query_moment> at) {
    scanning work(std::move(in), type, std::move(plan), at);
    co_return co_await work.run();
}

awaitable<std::vector<pinned>> open_rows(space const& in, object_type& type, std::span<index_row const> rows) {
    struct progress {
        std::vector<pinned> objects;
        std::size_t left;
        owned_error failure{};
    };
    auto const all = std::make_shared<progress>(progress{std::vector<pinned>(rows.size()), rows.size()});
    auto const open = [&](auto done) {
        for (std::size_t k = 0; k < rows.size(); ++k)
            in.body()->open(type, rows[k].key,
                            [all, k, done, body = in.body()](boost::system::error_code ec, object* o) {
                                if (o) all->objects[k] = pinned(body, o);
                                if (ec) all->failure = ec;
                                if (--all->left == 0) done(all->failure.code());
                            });
    };
    if (!rows.empty()) co_await awaited(open);
    std::erase_if(all->objects, [](pinned const& o) { return !o.exists(); });
    co_return std::move(all->objects);
}

} // namespace dunlin::service
