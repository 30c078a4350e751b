#include "query_body.hpp"
#include "../crdt/type/index_values.hpp"
#include "../net/explain.hpp"
#include "call/refusal.hpp"
#include "rules.hpp"
#include "service/calls/iteration.hpp"
#include "service/calls/joins.hpp"
#include "service/in_shards/page_watch.hpp"
#include "service/in_space/scan.hpp"
#include "service/in_space/space_place.hpp"
#include "service/joining.hpp"
#include "service/spawned_call.hpp"
#include "space/core/index/index_shape.hpp"
#include "space/core/index/integer_keys.hpp"
#include "space/features/indexes.hpp"
#include "space/space_body.hpp"
#include <boost/container/small_vector.hpp>

namespace dunlin {

namespace {
/// Wraps the handler so that it can be cancelled while the node starts. A cancelled handler is called at once, and its
/// query is not run.
std::shared_ptr<page_handler> asked_by(page_handler handler, any_io_executor to) {
    auto slot = boost::asio::get_associated_cancellation_slot(handler);
    auto asked = std::make_shared<page_handler>(std::move(handler));
    if (slot.is_connected())
        slot.assign([weak = std::weak_ptr(asked), to](boost::asio::cancellation_type type) {
            auto h = weak.lock();
            if (h && *h && type != boost::asio::cancellation_type::none)
                boost::asio::post(to, [h = std::move(*h)]() mutable {
                    std::move(h)(boost::asio::error::operation_aborted, index_page());
                });
        });
    return asked;
}

/// Makes a call that passes the page of `inner` through `f`.
template <class Value, class F> call_start<Value> from_exact_page(call_start<index_page> inner, F f) {
    return converted<Value>(std::move(inner), [f](boost::system::error_code& ec, index_page page) {
        if (!page.exact) ec = node_errc::object_unknown;
        return ec ? Value() : f(std::move(page));
    });
}

boost::system::error_code why_incomplete(index_page const& page, struct_ops const& type, bool has_limit) {
    if (!page.exact) return node_errc::object_unknown;
    if (has_limit || !page.has_more()) return {};
    // The total may be from an earlier moment than the rows, so has_more() alone does not prove a cut.
    std::size_t bytes = 0;
    for (auto const& json : page.objects) bytes += json.size();
    if (page.rows.size() < results_max && bytes <= service::in_space::page_bytes_max) return {};
    return too_many_results(type.name(), !page.objects.empty());
}

index_range range_for_rank(index_range range, std::string key) {
    range.result = index_result::rank;
    range.after = index_row{std::move(key), {}};
    return range;
}

std::optional<std::size_t> rank_in(index_page const& page) {
    return page.total ? std::optional(page.first) : std::nullopt;
}

awaitable<void> get_into(query_scope in, service::selected_request r, std::shared_ptr<std::string> json) {
    *json = co_await service::ask(in, r);
}

/// The objects are read after the rows, a good number at a time.
awaitable<index_page> with_objects(query_scope in, sharding::index_query r, index_page rows) {
    constexpr std::size_t objects_at_once = 32;
    auto const page = std::make_shared<index_page>(std::move(rows));
    auto& objects = page->objects;
    auto const conditions = r.bytes();
    for (std::size_t bytes = 0; objects.size() < page->rows.size() && bytes <= service::in_space::page_bytes_max;) {
        auto const first = objects.size();
        objects.resize(std::min(first + objects_at_once, page->rows.size()));
        std::vector<awaitable<void>> reads;
        for (auto k = first; k < objects.size(); ++k)
            reads.push_back(get_into(in, {page->rows[k].key, conditions}, {page, &objects[k]}));
        co_await run_together(in.executor(), std::move(reads));
        for (auto k = first; k < objects.size(); ++k) bytes += objects[k].size();
    }
    page->rows.resize(objects.size());
    co_return std::move(*page);
}

awaitable<index_page> read_by_name(query_body query) {
    bool const with_json = query.with_json;
    if (with_json) query.scope().place().allow_unchecked("reading objects as JSON");
    sharding::index_query const named{query.name(), query.range()};
    auto reading = query.has_joins() ? rules::read_with_joins(query) : service::ask(query.scope(), named);
    auto rows = co_await std::move(reading);
    if (with_json) rows = co_await with_objects(query.scope(), named, std::move(rows));
    co_return rows;
}

/// Each combination of conditions has an index of its own, so a search form can use up the room for them.
awaitable<index_page> read_or_scan(query_body query, call_start<index_page> from_index) {
    try {
        co_return co_await wait_for<void(boost::system::error_code, index_page)>(default_token(),
                                                                                 std::move(from_index));
    } catch (boost::system::system_error const& e) {
        if (e.code() != node_errc::memory_full) throw;
    }
    sharding::index_query named{query.name(), query.range()};
    named.index.origin = row_origin::scan;
    co_return co_await service::ask(query.scope(), named);
}

/// For shards and scans, where no single index has all rows: reads the object, and counts the rows up to its own.
awaitable<std::optional<std::size_t>> count_rank(query_body query, std::vector<std::string> keys) {
    query = co_await rules::resolve_joins(query);
    auto const found = co_await rules::load(query.scope(), query.type(), keys);
    if (!found.front().is_frozen()) co_return std::nullopt;
    auto& range = query.range();
    range.after = selected_row(object_in(found.front()), query.plan().shape, range);
    if (!range.after) co_return std::nullopt;
    range.skip = 0;
    range.limit = 1;
    range.wants_total = true;
    auto const page =
        co_await wait_for<void(boost::system::error_code, index_page)>(default_token(), query.reading_exactly());
    co_return page.first ? page.first - 1 : 0; // the object may have moved meanwhile
}

} // namespace

std::vector<pinned> opened_objects::take() {
    if (!next.left) next.skipped.reset();
    if (next.skipped && next.skips_given)
        for (auto const& one : objects) next.skipped->add(one.key());
    if (of) *of = std::move(next);
    return std::move(objects);
}

boost::system::error_code too_many_results(std::string_view type, bool with_json) {
    return reworded(node_errc::bad_call, "this query of '" + printable(type) + "' has more than 100,000 results" +
                                             (with_json ? ", or more than 4 MiB of JSON" : "") +
                                             "; give it a limit, or loop over it");
}

query_body::query_body(query_scope in, struct_ops const& type, query_plan plan)
    : scope_(std::move(in).for_type(type)), type_(&type), plan_(std::move(plan)) {
    if (scope_.is_direct() && plan_.origin != row_origin::scan && !plan_.shape.examined) {
        index_ = &body().features().indexes.of(body().type_of(type), plan_.shape);
        if (plan_.origin == row_origin::existing_index && !indexes::exists(*index_))
            throw_missing_index(type, plan_.shape);
        plan_.shape = {}; // so that a copy of the query allocates nothing
        return;
    }
    scope_.storage().declare(scope_, type);
    name_ = std::make_shared<sharding::index_name>(sharding::index_name::of(type, plan_.shape, plan_.origin));
}

query_body::query_body(query_body const&) = default;
query_body::query_body(query_body&&) noexcept = default;
query_body& query_body::operator=(query_body const&) = default;
query_body& query_body::operator=(query_body&&) noexcept = default;
query_body::~query_body() = default;

query_body query_body::in(query_scope other) const {
    auto whole = plan_;
    if (index_) whole.shape = indexes::shape_of(*index_);
    query_body made(std::move(other), *type_, std::move(whole));
    made.has_limit = has_limit;
    made.with_json = with_json;
    return made;
}

sharding::index_name query_body::name() const {
    return name_ ? *name_ : sharding::index_name::of(*type_, indexes::shape_of(*index_), plan_.origin);
}

bool query_body::selects(object const& o) const {
    return is_selected(o, index_ ? indexes::shape_of(*index_) : plan_.shape, range());
}

awaitable<std::vector<pinned>> only_selected(query_plan plan, awaitable<std::vector<pinned>> loading) {
    auto objects = co_await std::move(loading);
    std::erase_if(objects, [&](pinned const& one) {
        return !one.is_frozen() || (plan.shape.selects() && !is_selected(object_in(one), plan.shape, plan.range));
    });
    co_return objects;
}

/// For rows that have just been read, so that their objects need no further test.
static bool load_objects_at_once(query_body const& of, loaded_page& page) {
    boost::container::small_vector<bytes_view, 32> keys;
    for (auto const& row : page.rows.rows) keys.emplace_back(row.key);
    auto found = rules::load_at_once(of.scope().in(), of.type(), {keys.data(), keys.size()});
    if (!found) return false;
    page.objects = std::move(*found);
    std::erase_if(page.objects, [](pinned const& one) { return one.is_empty(); });
    return true;
}

std::optional<loaded_page> load_page_at_once(query_body const& of) {
    auto rows = of.answer_at_once();
    if (!rows) return std::nullopt;
    loaded_page page{std::move(*rows), {}};
    return load_objects_at_once(of, page) ? std::optional(std::move(page)) : std::nullopt;
}

awaitable<loaded_page> load_page(query_body of) {
    loaded_page page;
    if (service::may_join(of.scope())) co_await service::join(of);
    if (auto rows = of.answer_now()) {
        of.require_complete(*rows);
        page.rows = std::move(*rows);
        if (load_objects_at_once(of, page)) co_return page;
    } else {
        auto reading = wait_for<void(boost::system::error_code, index_page)>(default_token(), of.reading_complete());
        page.rows = co_await std::move(reading);
    }
    std::vector<std::string> keys;
    keys.reserve(page.rows.rows.size());
    for (auto const& row : page.rows.rows) keys.push_back(row.key);
    page.objects = co_await rules::load(of.scope(), of.type(), std::move(keys));
    std::erase_if(page.objects, [&](pinned const& one) { return !one.is_frozen() || !of.selects(object_in(one)); });
    co_return page;
}

awaitable<std::shared_ptr<loaded_page>> load_shared_page(query_body of) {
    auto page = co_await load_page(std::move(of));
    co_return std::make_shared<loaded_page>(std::move(page));
}

void query_body::require_complete(index_page const& page) const {
    if (auto const why = why_incomplete(page, *type_, has_limit)) throw boost::system::system_error(why);
}

static bool serves_at_once(query_scope const& in) { return in.is_direct() && rules::serves_at_once(in.in()); }

std::optional<index_page> query_body::answer_now() const {
    return !with_json && serves_at_once(scope_) && body().objects().may_go_on() ? at_once() : std::nullopt;
}

std::optional<index_page> query_body::answer_at_once() const {
    auto page = !with_json && serves_at_once(scope_) ? at_once() : std::nullopt;
    if (page) require_complete(*page);
    return page;
}

query_body query_body::unnumbered() const {
    auto other = *this;
    if (auto const rows = std::exchange(other.plan_.numbered, nullptr); rows && range().after)
        other.range().after = rows->in_index(*range().after);
    return other;
}

std::optional<index_page> query_body::shown(std::optional<index_page> page) const {
    if (page) plan_.numbered->show(*page);
    return page;
}

std::optional<index_page> query_body::local() const {
    if (service::must_join(scope_, *type_)) return std::nullopt; // as in a transaction
    if (plan_.numbered) return shown(unnumbered().local());
    auto page = index_ && !with_json ? body().features().indexes.page(*index_, range()) : std::nullopt;
    if (!page || !page->exact) return std::nullopt;
    require_complete(*page);
    return page;
}

std::optional<index_page> query_body::at_once() const {
    if (plan_.numbered) return shown(unnumbered().at_once());
    if (index_) return body().features().indexes.page_at_once(*index_, range());
    if (!scope_.is_direct() || !plan_.shape.examined || has_joins()) return std::nullopt;
    return service::scan_at_once(scope_.in(), body().type_of(*type_), plan_);
}

std::optional<std::size_t> query_body::rank(std::string_view key) const {
    if (service::must_join(scope_, *type_)) return std::nullopt;
    auto const page =
        index_ ? body().features().indexes.page(*index_, range_for_rank(range(), std::string(key))) : std::nullopt;
    return page && page->exact ? rank_in(*page) : std::nullopt;
}

call_start<index_page> query_body::reading() const {
    if (service::may_join(scope_)) return service::joining_call(*this, [](auto const& own) { return own.reading(); });
    if (plan_.numbered)
        return converted<index_page>(unnumbered().reading(),
                                     [rows = plan_.numbered](boost::system::error_code&, index_page page) {
                                         rows->show(page);
                                         return page;
                                     });
    if (name_ || with_json)
        return service::spawned_call<index_page>(scope_.executor(), [what = *this] { return read_by_name(what); });
    auto const from_index = [](query_body const& of) -> call_start<index_page> {
        return [what = of](auto who) { what.read(nullptr, handler_of(std::move(who), what.scope_.executor())); };
    };
    if (!indexes::shape_of(*index_).is_combined() || !indexes::is_one_too_many(*index_)) return from_index(*this);
    return service::spawned_call<index_page>(scope_.executor(),
                                             [=, what = *this] { return read_or_scan(what, from_index(what)); });
}

call_start<index_page> query_body::reading_exactly() const {
    return from_exact_page<index_page>(reading(), [](index_page page) { return page; });
}

call_start<index_page> query_body::reading_complete() const {
    auto const check = [type = type_, is_limited = has_limit](boost::system::error_code& ec, index_page page) {
        ec = why_incomplete(page, *type, is_limited);
        return ec ? index_page() : std::move(page);
    };
    return converted<index_page>(reading(), check);
}

call_start<std::size_t> query_body::counting() const {
    auto all = *this;
    all.with_json = false;
    all.range().after.reset();
    all.range().skip = all.range().limit = 0;
    all.range().wants_total = true;
    return from_exact_page<std::size_t>(all.reading(), [](index_page const& page) { return page.total; });
}

call_start<std::optional<std::size_t>> query_body::ranking_of(std::string key) const {
    if (service::may_join(scope_))
        return service::joining_call(*this, [key](auto const& own) { return own.ranking_of(key); });
    auto one = unnumbered();
    one.with_json = false;
    if (!index_)
        return service::spawned_call<std::optional<std::size_t>>(scope_.executor(),
                                                                 [one, key] { return count_rank(one, {key}); });
    one.range() = range_for_rank(range(), std::move(key));
    return from_exact_page<std::optional<std::size_t>>(one.reading(), rank_in);
}

std::shared_ptr<iteration_place> query_body::begin_iteration() const {
    auto const& examined = plan_.shape.examined;
    bool const has_one_value = examined ? examined->orders.empty() : range().from && range().from == range().to;
    auto place = std::make_shared<iteration_place>();
    place->row = range().after;
    if (has_limit) place->left = range().limit;
    place->skips_given = plan_.kind && !has_one_value;
    return place;
}

call_start<opened_objects> query_body::next_objects(std::shared_ptr<iteration_place> const& place) const {
    if (service::may_join(scope_))
        return service::joining_call(*this, [place](auto const& own) { return own.next_objects(place); });
    return service::next_objects(*this, not_empty(place, "cursor"));
}

std::size_t query_body::rows_at_once(std::size_t last) const {
    constexpr std::size_t usual = 1000, most = 100'000;
    bool const examines = plan_.shape.examined || plan_.origin == row_origin::scan;
    return examines && !with_json ? std::clamp(10 * last, usual, most) : usual;
}

void query_body::require_watchable() const {
    scope_.place().allow_unchecked("a watch");
    if (with_json || plan_.origin == row_origin::scan)
        throw_bad_call("a scan and a query with objects cannot be watched: watch the rows of an index, or the type");
    if (plan_.shape.examined)
        throw_bad_call("a watch follows only equal values, lists and bounds of indexed fields, with one order; watch "
                       "the type, and run this query again");
    if (!has_limit)
        throw_bad_call("a watch of '" + printable(type_->name()) +
                       "' reports all its rows after each change, so it needs a limit; write limit(100).watch()");
}

call_start<std::optional<index_page>> query_body::next(std::shared_ptr<reported_page> const& last) const {
    require_watchable();
    if (service::must_join(scope_, *type_))
        return service::joining_call(*this, [last](auto const& own) { return own.next(last); });
    return [what = unnumbered(), numbered = plan_.numbered, last = not_empty(last, "watch")](auto who) {
        auto handler = handler_of(std::move(who), what.scope_.executor());
        if (std::exchange(last->waits, true))
            return refuse_call(what.scope_.executor(), std::move(handler), second_next());
        auto slot = boost::asio::get_associated_cancellation_slot(handler);
        auto answer = [last, numbered, h = std::move(handler)](boost::system::error_code ec, index_page p) mutable {
            last->waits = false;
            std::optional<index_page> rows;
            if (numbered) numbered->show(p);
            if (!ec) rows = std::move(p);
            if (ec == node_errc::stopped || ec == node_errc::closed) ec = {};
            std::move(h)(ec, std::move(rows));
        };
        page_handler bound = boost::asio::bind_cancellation_slot(slot, std::move(answer));
        if (what.name_) return what.read_others_of_shards(last, std::move(bound));
        what.read({last, &last->page}, std::move(bound));
    };
}

/// After an error, the next call begins a new watch.
void query_body::read_others_of_shards(std::shared_ptr<reported_page> const& last, page_handler handler) const {
    auto const asked = asked_by(std::move(handler), scope_.executor());
    if (!last->of_shards) last->of_shards = std::make_shared<sharding::page_watch>(*scope_.shards(), *name_, range());
    last->of_shards->await_other(last->page, [asked, &reported = *last](boost::system::error_code ec, index_page p) {
        if (!*asked) return; // otherwise the handler keeps `reported` alive
        ec ? reported.of_shards.reset() : void(reported.page = p);
        std::move (*asked)(ec, std::move(p));
    });
}

/// A cancelled call does not change `last`.
void query_body::read(std::shared_ptr<index_page> last, page_handler handler) const {
    auto slot = boost::asio::get_associated_cancellation_slot(handler);
    auto asked = asked_by(std::move(handler), body().executor());
    scope_.in().when_synced([what = *this, last, slot, asked](boost::system::error_code failed) {
        if (!*asked) return;
        if (failed) return std::move(*asked)(failed, index_page());
        auto& all = what.body().features().indexes;
        if (!last) return all.read(*what.index_, what.range(), std::nullopt, std::move(*asked));
        auto looked = [last, asked](boost::system::error_code ec, index_page p) {
            if (!ec) *last = p;
            std::move (*asked)(ec, std::move(p));
        };
        all.read(*what.index_, what.range(), last->version ? std::optional(*last) : std::nullopt,
                 boost::asio::bind_cancellation_slot(slot, std::move(looked)));
    });
}

} // namespace dunlin
