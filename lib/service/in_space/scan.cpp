#include "scan.hpp"
#include "../../../crdt/type/table.hpp"
#include "../../../net/explain.hpp"
#include "../../../net/system/rare_path.hpp"
#include "../../call/awaited.hpp"
#include "../../rules.hpp"
#include "../../space/core/index/narrowing.hpp"
#include "../../space/core/index/query_answer.hpp"
#include "../../space/features/indexes.hpp"
#include "../../space/features/past_states.hpp"
#include "../../space/space_body.hpp"
#include <boost/unordered/unordered_flat_set.hpp>
#include <ranges>

namespace dunlin::service {

namespace {
/// With a pin, it takes each object as it was at the cut. One that changes after it was taken is not taken again.
class answer_at : public query_answer {
public:
    answer_at(query_plan const& plan, past_states& past, sharding::query_moment at)
        : query_answer(plan.shape, plan.range), past_(past), at_(at) {}

    void take(object const& o, known is = known::nothing) {
        if (at_.pin && (past_.has_state_of(at_.pin, o) || !taken_.insert(hash_bytes(o.key)).second)) return;
        if (!at_.time_ms || !o.made_by()->may_end()) return add(o, is);
        if (o.is_hidden() || o.made_by()->deadline_ms(o.value()) <= at_.time_ms) return;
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

/// How far a scan has followed a supply.
struct trail {
    row_supply const& from;
    index_range rest;
    bool stops_early, may_repeat;
    bool has_ended = false; // later rows do not matter
};

class scanning {
public:
    scanning(space in, object_type& type, query_plan plan, std::optional<sharding::query_moment> at)
        : in_(std::move(in)), body_(*in_.body()), type_(type), plan_(std::move(plan)), at_(at),
          answer_(std::make_shared<answer_at>(plan_, body_.features().past, at.value_or(sharding::query_moment()))),
          batch_max_(body_.context().setup.thresholds.index_page_objects) {}

    awaitable<index_page> run();
    std::optional<index_page> run_at_once();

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
    std::optional<row_supply> in_order_; // all objects; it competes with the ways
    std::optional<std::size_t> total_;   // by an index
    boost::unordered_flat_set<std::uint64_t> seen_;
    std::size_t work_ = 0; // since other work has run

    field_index& index_of(row_supply const& from) const { return body_.features().indexes.of(type_, from.plan.shape); }
    void find_ways();
    void keep_existing_ways();
    awaitable<index_page> read(row_supply const& from, index_range const& range);
    awaitable<std::size_t> size_of(narrowing const& way, std::size_t most);
    awaitable<std::size_t> choose_way();
    std::size_t orders_count() const { return plan_.shape.examined ? plan_.shape.examined->orders.size() : 1; }
    bool has_ties(row_supply const& from) const { return orders_count() > 1 && !from.has_tuples; }
    std::string value_in(row_supply const& from, index_row const& row) const;
    trail begin(row_supply const& from) const;
    bool has_proof() const;
    bool is_behind_page(trail const& on, bytes_view key, bytes_view value) const;
    awaitable<void> follow(trail& on, std::size_t objects_max = SIZE_MAX);
    bool walk(trail& on, std::size_t& objects_left);
    void take_total(trail& on, index_page const& some);
    awaitable<bool> examine(trail const& on, std::vector<index_row> const& rows);
    bool is_step_over(std::size_t more_work);
    void prefetch(std::span<index_row const> rows);
    awaitable<void> read_all();
    bool continues_by_key() const;
    awaitable<void> read_behind_key();
    index_page finish();
};

/// An index hides what has expired by now, so it cannot serve an earlier time.
void scanning::find_ways() {
    if (at_ && at_->time_ms && type_.ops->may_end()) return;
    auto const* const what = plan_.shape.examined.get();
    if (plan_.origin == row_origin::scan) {
        bool const excludes = what && !what->where.parts.empty() && only_excludes(what->where);
        if (auto all = excludes ? all_in_order(*what, plan_.range) : std::nullopt;
            all && !plan_.range.wants_total && indexes::exists(index_of(*all)))
            ways_.push_back({std::move(*all)});
        return;
    }
    if (!what) {
        row_supply own{plan_, {}, true};
        own.plan.shape.is_counted = false;
        own.plan.range.result = index_result::rows;
        own.plan.range.skip = 0;
        own.plan.range.after.reset();
        return ways_.push_back({std::move(own)});
    }
    ways_ = narrowings_of(*what, plan_.range);
    auto const is_ordered = [](narrowing const& way) { return std::ranges::all_of(way, &row_supply::is_ordered); };
    // The order of keys needs an index of its own. That pays for a search, where a few letters match most objects.
    auto const is_search = [](row_supply const& one) {
        return std::ranges::count(one.plan.shape.fields, term_kind::words, &indexed_field::term) != 0;
    };
    bool const may_follow_order =
        plan_.range.limit && (!what->orders.empty() || std::ranges::any_of(ways_ | std::views::join, is_search));
    if (ways_.empty()) {
        bool const needs_all = what->orders.empty() && plan_.range.wants_total && !what->where.has_join();
        if (auto all = needs_all ? std::nullopt : all_in_order(*what, plan_.range)) ways_.push_back({std::move(*all)});
    } else if (plan_.origin == row_origin::index && !plan_.range.wants_total && may_follow_order &&
               std::ranges::none_of(ways_, is_ordered)) {
        in_order_ = all_in_order(*what, plan_.range);
    }
    if (plan_.origin == row_origin::existing_index && !ways_.empty()) keep_existing_ways();
}

/// An index may have only the first of the orders, or none of them.
void scanning::keep_existing_ways() {
    auto const first = ways_.front();
    auto const is_missing = [&](row_supply const& one) { return !one.keys && !indexes::exists(index_of(one)); };
    auto simpler = *plan_.shape.examined;
    for (auto& by : simpler.orders | std::views::reverse) {
        by.field.is_indexed = false;
        std::ranges::move(narrowings_of(simpler, plan_.range), std::back_inserter(ways_));
    }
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
///
/// Each time that all ways are longer than some number, it examines that many objects in the order of the page. If
/// these fill the page, no way is left. So it costs little more than the better of the two plans.
awaitable<std::size_t> scanning::choose_way() {
    auto const longest = batch_max_ * (plan_.range.wants_total ? 256 : 32);
    std::optional<trail> all;
    if (in_order_) all.emplace(begin(*in_order_));
    for (auto most = batch_max_ / 2 + 1; all || most < 2 * longest; most *= 8) {
        for (auto& way : ways_) {
            auto const size = co_await size_of(way, most);
            if (size > most) continue;
            way.swap(ways_.front());
            co_return size;
        }
        if (!all) continue;
        co_await follow(*all, most);
        if (!rare_path<"query: the order alone fills its page">(all->has_ended)) continue;
        ways_.assign(1, {});
        break;
    }
    co_return 2 * longest;
}

/// The value that an ordered supply has for this row of the query.
std::string scanning::value_in(row_supply const& from, index_row const& row) const {
    if (orders_count() == 0 || row.value.empty()) return {};
    return has_ties(from) ? split_tuple(row.value).front() : row.value;
}

trail scanning::begin(row_supply const& from) const {
    auto const& page = plan_.range;
    bool const stops_early =
        from.is_ordered && page.result == index_result::rows && ((from.is_exact && !at_) || !page.wants_total);
    bool const is_by_keys = from.plan.range.to == "";
    trail made{from, from.plan.range, stops_early, at_ || in_order_ || ways_.front().size() > 1 || !is_by_keys};
    auto& range = made.rest;
    range.descending = page.descending;
    range.wants_total = stops_early && page.wants_total;
    range.limit = stops_early ? std::min(rows_needed(page), batch_max_) + 2 : 4 * batch_max_;
    if (page.after && stops_early && (orders_count() || page.after->value == plan_.shape.examined->constant)) {
        auto const* const before_all_keys = range.descending ? "\xFF" : "";
        range.after = index_row{has_ties(from) ? before_all_keys : page.after->key, value_in(from, *page.after)};
    }
    return made;
}

/// True if the query only asks whether it has a row, and one was found.
bool scanning::has_proof() const {
    auto const& page = plan_.range;
    return page.limit == 0 && !page.wants_total && page.result == index_result::rows && answer_->last_row();
}

/// If the supply lacks the further orders, all rows with the same first value must be examined.
bool scanning::is_behind_page(trail const& on, bytes_view key, bytes_view value) const {
    if (has_proof()) return true;
    auto const* const last = on.stops_early ? answer_->last_row() : nullptr;
    if (!last) return false;
    auto const last_value = value_in(on.from, *last);
    auto const order =
        std::pair<bytes_view, bytes_view>(last_value, has_ties(on.from) ? key : last->key) <=> std::pair(value, key);
    return plan_.range.descending ? std::is_gt(order) : std::is_lt(order);
}

void scanning::prefetch(std::span<index_row const> rows) {
    std::array<bytes_view, object_cache::prefetched_max> keys;
    auto const count = std::min(rows.size(), keys.size());
    std::ranges::transform(rows.first(count), keys.begin(), &index_row::key);
    body_.objects().cache().prefetch(type_, std::span(keys).first(count));
}

/// Returns false if later rows do not matter.
awaitable<bool> scanning::examine(trail const& on, std::vector<index_row> const& rows) {
    constexpr std::size_t work_of_object = 128, cold_at_once = 64;
    auto row = rows.begin();
    auto const goes_on = [&] { return row != rows.end() && !is_behind_page(on, row->key, row->value); };
    while (goes_on()) {
        body_.turns().try_seal();
        std::vector<index_row> cold;
        bool pauses = false;
        for (bool const serves = rules::serves_at_once(in_); !pauses && cold.size() < cold_at_once && goes_on();
             ++row) {
            if (std::size_t(row - rows.begin()) % object_cache::prefetched_max == 0) prefetch({row, rows.end()});
            if (on.may_repeat && !seen_.insert(hash_bytes(row->key)).second) continue;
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

/// From the first page of a supply that has just the selected objects.
void scanning::take_total(trail& on, index_page const& some) {
    if (!std::exchange(on.rest.wants_total, false)) return;
    answer_->page.first = some.first;
    total_ = some.total;
}

/// Examines the objects at which an index in memory points. Returns true if it has stopped only to let other work run.
bool scanning::walk(trail& on, std::size_t& objects_left) {
    constexpr std::size_t work_of_object = 32;
    using known = query_answer::known;
    if (!rules::serves_at_once(in_)) return false;
    auto& all = body_.features().indexes;
    auto& index = index_of(on.from);
    if (on.rest.wants_total) {
        auto counted = on.rest;
        counted.limit = 0;
        auto const found = on.rest.is_contiguous() ? all.page_at_once(index, counted) : std::nullopt;
        if (!found) return false;
        take_total(on, *found);
    }
    auto const is = type_.may_end ? known::nothing : on.from.is_exact ? known::to_be_selected : known::to_exist;
    bool is_cut = false, pauses = false;
    std::optional<index_row> last;
    auto const step = [&](std::span<walked_row const> rows) {
        std::size_t count = 0;
        for (auto const& row : rows) {
            auto const* const o = *row.target;
            if (is_behind_page(on, row.key, row.value)) return false;
            if ((is_cut = !o || o->in_turn || count == objects_left)) break;
            if (!on.may_repeat || seen_.insert(hash_bytes(row.key)).second) answer_->take(*o, is);
            ++count;
        }
        objects_left -= count;
        if (count) {
            if (!last) last.emplace();
            last->key = rows[count - 1].key;
            last->value = rows[count - 1].value;
        }
        pauses = is_step_over(count * work_of_object);
        is_cut = is_cut || pauses;
        return !is_cut && !answer_->is_too_large();
    };
    if (!rare_path<"query: an index points at its objects">(all.walk_at_once(index, on.rest, step))) return false;
    on.has_ended = !is_cut;
    if (last) on.rest.after = std::move(last);
    return pauses;
}

awaitable<void> scanning::follow(trail& on, std::size_t objects_max) {
    auto& page = answer_->page;
    auto const& from = on.from;
    page.note_index(from.keys ? "keys" : indexes::title_of(index_of(from)));
    if (from.keys) {
        std::vector<index_row> rows;
        for (auto const& key : *from.keys)
            if (rules::can_be_key(key)) rows.push_back({key, {}});
        co_await examine(on, rows);
        co_return;
    }
    while (!on.has_ended && objects_max) {
        if (walk(on, objects_max)) {
            co_await boost::asio::post(in_.executor(), boost::asio::use_awaitable);
            continue;
        }
        if (on.has_ended || !objects_max) break;
        on.rest.limit = std::min(on.rest.limit, objects_max);
        auto const some = co_await read(from, on.rest);
        page.exact = page.exact && some.exact;
        take_total(on, some);
        bool const goes_on = co_await examine(on, some.rows);
        on.has_ended = !goes_on || !some.has_more() || some.rows.empty();
        if (!on.has_ended) on.rest.after = some.rows.back();
        on.rest.limit = std::min(2 * on.rest.limit, 4 * batch_max_);
        objects_max -= some.rows.size();
    }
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
    while (read_to < std::int64_t(hash_max) && !answer_->is_too_large() && !has_proof()) {
        read_to = co_await awaited<std::int64_t>(step);
        size = answer_->take_work() > work_in_a_step ? size / 2 + 1 : std::min(2 * size, 2 * batch_max_);
    }
}

/// True for a later page of a scan whose rows all have one value, so that their keys alone give the order.
bool scanning::continues_by_key() const {
    auto const& page = plan_.range;
    if (!page.after || page.wants_total || page.descending || page.result != index_result::rows || at_) return false;
    if (auto const& what = plan_.shape.examined) return what->orders.empty() && what->constant == page.after->value;
    return page.from == page.after->value && page.to == page.from;
}

awaitable<void> scanning::read_behind_key() {
    answer_->page.note_index("scan");
    std::optional<std::string> after = plan_.range.after->key;
    auto size = std::min(rows_needed(plan_.range), batch_max_) + 1;
    auto const step = [&](auto done) {
        auto const add = [answer = answer_, done = posted_to(in_.executor(), done)](boost::system::error_code ec,
                                                                                    objects_page const& some) {
            bool const lacks_some = ec == node_errc::object_unknown && !some.last_key.empty();
            if (lacks_some) answer->page.exact = false;
            for (auto const& o : some.objects) answer->take(*o);
            done(lacks_some ? boost::system::error_code() : ec, some.end ? std::nullopt : std::optional(some.last_key));
        };
        body_.lister().list(type_, key_range{{}, *after}, size, add);
    };
    while (after && !answer_->last_row()) {
        after = co_await awaited<std::optional<std::string>>(step);
        size = answer_->take_work() > work_in_a_step ? size / 2 + 1 : std::min(2 * size, batch_max_);
    }
}

index_page scanning::finish() {
    auto& page = answer_->page;
    page.total = total_.value_or(page.total);
    answer_->take_changed(type_);
    if (at_) page.since_ms = at_->time_ms ? at_->time_ms : body_.now_ms();
    return answer_->finish();
}

awaitable<index_page> scanning::run() {
    find_ways();
    bool const only_estimates = plan_.range.result == index_result::estimate;
    index_page estimate;
    if (ways_.size() > 1 || in_order_ || only_estimates) estimate.first = estimate.total = co_await choose_way();
    if (only_estimates) co_return estimate;
    if (ways_.empty()) {
        auto reading = continues_by_key() ? read_behind_key() : read_all();
        co_await std::move(reading);
    }
    for (std::size_t k = 0; !ways_.empty() && k < ways_.front().size() && !has_proof(); ++k) {
        auto on = begin(ways_.front()[k]);
        co_await follow(on);
    }
    co_return finish();
}

std::optional<index_page> scanning::run_at_once() {
    find_ways();
    if (ways_.size() != 1 || ways_[0].size() != 1 || ways_[0][0].keys) return std::nullopt;
    auto on = begin(ways_[0][0]);
    auto const has_several_terms = [](auto const& f) { return f.term == term_kind::words || has_elements(*f.type); };
    // Nothing can move meanwhile.
    on.may_repeat = on.may_repeat && std::ranges::any_of(on.from.plan.shape.fields, has_several_terms);
    auto objects_max = 4 * batch_max_;
    walk(on, objects_max);
    if (!on.has_ended) return std::nullopt;
    answer_->page.note_index(indexes::title_of(index_of(on.from)));
    return finish();
}

/// An index that spares this query examining the objects behind its page.
std::optional<counting_index> counter_for(query_plan const& plan) {
    auto const& [what, page] = std::tie(plan.shape.examined, plan.range);
    if (!what || plan.origin != row_origin::index || page.result != index_result::rows || !page.wants_total ||
        page.after || what->orders.empty() || !what->orders[0].field.is_indexed ||
        conditions::of({&what->where, 1}, row_origin::index))
        return std::nullopt;
    return index_to_count(what->where);
}

awaitable<index_page> count_rows(space in, object_type& type, query_plan of) {
    auto& all = in.body()->features().indexes;
    auto& index = all.of(type, of.shape);
    of.range.limit = 0;
    if (auto page = all.page_at_once(index, of.range)) co_return std::move(*page);
    co_return co_await awaited<index_page>([&](auto done) { all.read(index, of.range, std::nullopt, done); });
}

/// The count is from a moment after the page, so that has the last word.
awaitable<index_page> scan_and_count(space in, object_type& type, query_plan plan, counting_index counter) {
    plan.range.wants_total = false;
    auto page = co_await scan(in, type, std::move(plan));
    if (!page.has_more()) co_return page;
    auto counted = co_await count_rows(in, type, std::move(counter.rows.plan));
    if (counter.has_others) {
        auto const all = co_await count_rows(in, type, query_plan());
        counted.total = all.total - std::min(all.total, counted.total);
    }
    page.total = std::max(page.total, counted.total);
    page.exact = page.exact && counted.exact;
    co_return page;
}

awaitable<index_page> scan_all(space in, object_type& type, query_plan plan, std::optional<sharding::query_moment> at) {
    scanning work(std::move(in), type, std::move(plan), at);
    co_return co_await work.run();
}
} // namespace

awaitable<index_page> scan(space in, object_type& type, query_plan plan, std::optional<sharding::query_moment> at) {
    if (auto counter = at ? std::nullopt : counter_for(plan))
        return scan_and_count(std::move(in), type, std::move(plan), std::move(*counter));
    return scan_all(std::move(in), type, std::move(plan), at);
}

std::optional<index_page> scan_at_once(space const& in, object_type& type, query_plan const& plan) {
    if (plan.origin != row_origin::index || plan.range.result != index_result::rows || counter_for(plan))
        return std::nullopt;
    return scanning(in, type, plan, {}).run_at_once();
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
