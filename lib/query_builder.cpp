#include "query_builder.hpp"
#include "call/run_on.hpp"
#include "service/calls/joins.hpp"
#include "service/joining.hpp"
#include "service/rules/places.hpp"
#include "service/rules/references.hpp"
#include "space/core/index/index_shape.hpp"
#include "space/core/index/integer_keys.hpp"

namespace dunlin {

query_builder::query_builder(query_scope in, struct_ops const& type) : scope_(std::move(in)), type_(&type) {
    wish.page.limit = results_max;
}
query_builder::query_builder(query_builder const&) = default;
query_builder::query_builder(query_builder&&) noexcept = default;
query_builder& query_builder::operator=(query_builder const&) = default;
query_builder& query_builder::operator=(query_builder&&) noexcept = default;
query_builder::~query_builder() = default;

void query_builder::declare() const { scope_.storage().declare(scope_, *type_); }

/// Runs `f`. If that changes the field of the order, forgets the position from after().
template <class F> void query_builder::change_values(F f) {
    wish.settle_bounds();
    auto const before = wish.value_field() ? *wish.value_field() : key_for_query(term_kind::nothing);
    f();
    if (!before.is_same_as(wish.value_field() ? *wish.value_field() : key_for_query(term_kind::nothing)))
        wish.page.after.reset();
}

void query_builder::where(query_expression condition) {
    if (wish.where.size() == query_expression::parts_max) throw_bad_call("a query has at most 1,000 conditions");
    if (wish.page.after && wish.orders.empty()) return also_where(std::move(condition));
    change_values([&] { wish.where.push_back(std::move(condition)); });
}

void query_builder::also_where(query_expression condition) {
    if (!wish.orders.empty()) return where(std::move(condition));
    if (wish.where.empty()) wish.where.emplace_back();
    wish.where.insert(wish.where.end() - 1, std::move(condition));
}

void query_builder::keep_within(std::string_view lookup, char kind, std::string_view number) {
    if (!wish.value_field()) throw_bad_call("the rows of this query have no values: call order_by() first");
    wish.where.insert(wish.where.begin(), query_expression::number_test(*wish.value_field(), lookup, kind, number));
}

void query_builder::keep_within(std::string_view lookup, std::string value) {
    auto& bound = lookup == "gte" ? wish.page.from : wish.page.to;
    if (!bound || (lookup == "gte" ? value > *bound : value < *bound)) bound = std::move(value);
}

void query_builder::order_by(field_order const& by) {
    if (has_elements(*by.field.type))
        throw_bad_call("a set cannot be used for ordering: use it in where() or count_by()");
    if (wish.orders.size() > 1) wish.page.after.reset();
    change_values([&] { wish.orders.assign(1, by); });
}

void query_builder::then_by(field_order const& by) {
    if (wish.orders.empty() && wish.value_field()) order_by({*wish.value_field()});
    if (wish.orders.empty() || has_elements(*by.field.type)) return order_by(by);
    if (wish.orders.size() == examination::orders_max) throw_bad_call("an order has at most 8 fields");
    if (wish.page.after)
        throw_bad_call("after() needs a value for each field of the order, so call it after then_by()");
    wish.orders.push_back(by);
}

void query_builder::after(std::string key, std::vector<std::string> const& values) {
    auto const& orders = wish.orders;
    if (values.size() != value_kinds().size())
        throw_bad_call("the rows of this query have " + std::to_string(value_kinds().size()) +
                       " values, and after() got " + std::to_string(values.size()) + ": pass a row of the same query");
    auto& row = wish.page.after.emplace(index_row{std::move(key), values.size() == 1 ? values[0] : ""});
    for (std::size_t k = 0; values.size() > 1 && k < values.size(); ++k)
        append_to_tuple(values[k], orders[k].descending != orders[0].descending, row.value);
}

void query_builder::count_by(indexed_field const& field) {
    wish.settle_bounds();
    wish.page.after.reset();
    wish.page.result = index_result::most_frequent;
    wish.orders.assign(1, {field});
    with_json = false;
}

void query_builder::aggregate(std::optional<indexed_field> const& measured, std::vector<indexed_field> const& groups) {
    require_whole("an aggregate");
    wish.settle_bounds();
    wish.page.result = index_result::sums;
    wish.page.limit = SIZE_MAX;
    wish.measured = measured;
    wish.orders.clear();
    with_json = false;
    for (auto const& field : groups) {
        if (groups.size() > (has_elements(*field.type) ? 1 : examination::orders_max))
            throw_bad_call("a query can group by one set field, or by up to 8 other fields");
        wish.orders.push_back({field});
    }
}

void query_builder::require_whole(char const* call) const {
    if (has_limit || wish.page.skip || wish.page.after)
        throw_bad_call(std::string(call) + " takes all objects that meet the conditions; leave out limit(), skip() and "
                                           "after(), or loop over the page");
}

std::string query_builder::value_kinds() const {
    std::string kinds;
    for (auto const& by : wish.orders) kinds += kind_of_terms(by.field);
    if (kinds.empty() && wish.value_field()) kinds += kind_of_terms(*wish.value_field());
    return kinds;
}

query_plan query_builder::plan() const {
    bool const has_numbers = has_integer_keys(*type_) || compares_references(*type_, wish);
    return has_numbers ? plan_with_numbers(*type_, wish) : plan_query(*type_, wish);
}

query_body query_builder::body() const {
    query_body made(scope_, *type_, plan());
    made.has_limit = has_limit;
    made.with_json = with_json;
    return made;
}

std::shared_ptr<query_body const> query_builder::shared_body() const { return std::make_shared<query_body>(body()); }

query_builder query_builder::with_order() const {
    auto other = *this;
    if (wish.where.empty() && wish.orders.empty()) other.where({});
    return other;
}

bool query_builder::has_all() const {
    return wish.where.empty() && wish.orders.empty() && !has_limit && !wish.page.skip && !wish.page.after;
}

query_body query_builder::body_for_loop() const {
    if (!has_all() || has_integer_keys(*type_)) return body();
    if (query_body by_hash(scope_, *type_, query_plan()); by_hash.has_index()) return by_hash;
    return with_order().body(); // only the file of this node can be read in the order of its rows
}

std::vector<std::string> values_in_row(std::string const& kinds, std::string const& value) {
    auto all = kinds.size() > 1 ? split_tuple(value) : std::vector{value};
    all.resize(kinds.size());
    return all;
}

// ---- results

static query_body first_row_of(query_builder& of) {
    of.limit(std::min<std::size_t>(of.wish.page.limit, 1));
    of.wish.page.wants_total = of.with_json = false;
    return of.body();
}

/// The object of a row may be gone when it is loaded.
awaitable<pinned> first_object(query_builder of) {
    if (service::may_join(of.scope())) co_await service::join(of);
    for (auto query = first_row_of(of);; query.range().skip = 0) {
        auto const page = co_await rules::read_exactly(query);
        if (page.rows.empty()) co_return pinned();
        auto found = co_await query.scope().place().find(query.scope(), query.type(), page.rows[0].key);
        if (!found.is_empty() && query.selects(object_in(found))) co_return found;
        query.range().after = page.rows[0];
    }
}

awaitable<bool> has_rows(query_builder of) {
    if (service::may_join(of.scope())) co_await service::join(of);
    auto query = first_row_of(of);
    if (!query.range().limit) co_return false;
    query.range().limit = 0; // a page without rows needs no order, so it can stop at any object
    auto const page = co_await rules::read_exactly(std::move(query));
    co_return page.has_more();
}

awaitable<query_explanation> explain_query(query_builder of) {
    if (service::may_join(of.scope())) co_await service::join(of);
    of.wish.examines = of.wish.examines || of.wish.origin == row_origin::scan;
    auto const shape = of.plan().shape;
    auto const page = co_await rules::read_exactly(of.body());
    query_explanation made{shape.examined ? "" : index_title(definition_of(shape, of.type())), page.examined,
                           page.rows.size()};
    if (shape.examined)
        for (auto const& title : page.indexes) made.index += (made.index.empty() ? "" : " or ") + title;
    constexpr std::string_view hidden_order = ",$number"; // of integer keys: the query has not named it
    for (std::size_t at = 0; (at = made.index.find(hidden_order, at)) != std::string::npos;)
        made.index.erase(at, hidden_order.size());
    co_return made;
}

std::vector<group_sums> sums_in(query_builder const& of, index_page const& page) {
    auto const kinds = of.value_kinds();
    std::vector<group_sums> all(kinds.empty() && page.rows.empty() ? 1 : 0);
    for (auto const& row : page.rows) all.push_back({values_in_row(kinds, row.value), value_sums::read(row.key)});
    return all;
}

awaitable<std::vector<group_sums>> read_sums(query_builder of) {
    if (service::may_join(of.scope())) co_await service::join(of);
    auto const page = co_await rules::read_exactly(of.body());
    co_return sums_in(of, page);
}

/// False also if the index would have to skip the rows that a range on another field rejects, which may be nearly all.
static bool has_extremes_at_ends(query_wish wish, indexed_field const& field) {
    if (!field.is_indexed || has_elements(*field.type) || wish.origin != row_origin::index) return false;
    wish.settle_bounds();
    auto const simple = conditions::of(wish.where, wish.origin);
    return !simple || simple->plan_order(field, false).shape.filters.empty();
}

awaitable<value_sums> read_extreme(query_builder of, indexed_field field, bool is_greatest) {
    if (!has_extremes_at_ends(of.wish, field)) {
        of.aggregate(field, {});
        auto all = co_await read_sums(std::move(of));
        co_return std::move(all.front().sums);
    }
    if (service::may_join(of.scope())) co_await service::join(of);
    of.require_whole("an aggregate");
    of.wish.settle_bounds();
    of.order_by({field, is_greatest});
    if (kind_of_terms(field) == 'a') of.where(query_expression::null_test(field, false, false));
    auto const page = co_await rules::read_exactly(first_row_of(of));
    value_sums found;
    found.count = page.rows.size();
    if (found.count) found.least = found.greatest = page.rows[0].value;
    co_return found;
}

/// No change moves an object in the order of the keys.
selected_objects::selected_objects(query_builder of, char const* call)
    : of_(std::move(of)), erases_(std::string_view(call).ends_with("erase()")) {
    of_.require_whole(call);
    of_.where({});
    of_.wish.orders.clear();
    of_.wish.page.wants_total = of_.with_json = false;
}

static bool always_gives(query_expression const& e, bool result) {
    using enum query_expression::form;
    auto const gives_it = [&](auto const& part) { return always_gives(part, result); };
    return (e.is == all || e.is == any) &&
           (e.parts.empty() ? (e.is == all) == result : std::ranges::all_of(e.parts, gives_it));
}

/// Of the joins with the changed class, only "has no children" stays true while the caller changes other objects.
static bool can_join_again(query_expression const& e, struct_ops const& changed, bool is_negated = false) {
    using enum query_expression::form;
    if (e.is == child && !e.field.is_indexed) return false;
    if (e.is_join() && e.other->name() == changed.name()) return e.is == child && always_gives(e.parts[0], is_negated);
    return std::ranges::all_of(
        e.parts, [&](auto const& part) { return can_join_again(part, changed, is_negated != (e.is == none)); });
}

bool is_tested_again(query_builder const& of) { return can_join_again({.parts = of.wish.where}, of.type()); }

static awaitable<bool> is_still_selected(query_builder const& of, std::shared_ptr<query_body const> const& first,
                                         query_scope in, pinned one) {
    query_expression const all{.parts = of.wish.where};
    if (!all.has_join() || !can_join_again(all, of.type())) co_return first->selects(object_in(one));
    auto only_this = of;
    only_this.move_to(std::move(in));
    only_this.where(query_expression::among(key_for_query(), {one.key()}));
    auto const again = co_await rules::resolve_joins(only_this.body());
    co_return again.selects(object_in(one));
}

/// Each request has a copy of the function, so that is small.
selection_test selected_objects::test() const {
    return [of = std::make_shared<query_builder const>(of_), first = first_query_](query_scope in, pinned one) {
        return is_still_selected(*of, first, std::move(in), std::move(one));
    };
}

/// The offsets of the references of a type that the erase of its objects may clear, also through cascades.
static awaitable<std::set<std::size_t>> cleared_by_erase(space home, std::string root) {
    std::set<std::size_t> found;
    std::set<std::string> seen{root};
    for (std::vector<std::string> types{root}; !types.empty();) {
        auto const children = co_await rules::followers_of(home, types.back());
        types.pop_back();
        for (auto const& one : children.known) {
            auto const rule = one.member->rules->with_target;
            if (rule == on_erase::set_none && one.type->name() == root) found.insert(one.member->offset);
            if (rule == on_erase::cascade && seen.insert(one.type->name()).second) types.push_back(one.type->name());
        }
    }
    co_return found;
}

/// Lets the tests of these references pass if the reference may have been cleared. Returns false if there are none.
static bool allow_cleared(query_expression& e, std::set<std::size_t> const& cleared, bool is_negated = false) {
    using enum query_expression::form;
    if (e.is == child) return false;
    if (!e.is_test() && e.is != target) {
        bool has_some = false;
        for (auto& part : e.parts) has_some = allow_cleared(part, cleared, is_negated != (e.is == none)) || has_some;
        return has_some;
    }
    if (e.field.is_key() || !cleared.contains(e.field.offset)) return false;
    query_expression const constant{is_negated ? any : all};
    e = has_elements(*e.field.type)
            ? constant
            : query_expression{
                  is_negated ? all : any, {}, {}, {e, query_expression::null_test(e.field, !is_negated, true)}};
    return true;
}

/// An erase clears the references to its object, which the condition may read. Then all keys are selected before it.
awaitable<void> selected_objects::begin() {
    auto present = co_await service::with_all_commits(of_.scope(), of_.type());
    auto first = of_;
    first.move_to(std::move(present));
    query_ = co_await rules::resolve_joins(first.body());
    first_query_ = std::make_shared<query_body>(*query_);
    auto const is_cleared = [](auto const& m) { return m.rules && m.rules->with_target == on_erase::set_none; };
    if (!erases_ || std::ranges::none_of(of_.type().members(), is_cleared)) co_return;
    auto const home = rules::space_beside(of_.scope());
    auto finding = cleared_by_erase(home, of_.type().name());
    if (home.executor() != of_.scope().executor()) finding = run_on(home.executor(), std::move(finding));
    auto const cleared = co_await std::move(finding);
    query_expression tolerant{.parts = of_.wish.where};
    if (!allow_cleared(tolerant, cleared)) co_return;
    std::vector<index_row> rows;
    for (bool has_more = true; has_more;) {
        query_->range().limit = query_->rows_at_once(rows.size());
        auto const page = co_await rules::read_exactly(*query_);
        rows.insert(rows.end(), page.rows.begin(), page.rows.end());
        has_more = page.has_more() && !page.rows.empty();
        if (has_more) query_->range().after = page.rows.back();
    }
    ahead_ = {.rows = std::move(rows), .total = 0};
    for (auto* const one : {&of_, &first}) {
        one->wish.where.assign(1, tolerant);
        one->wish.origin = row_origin::scan; // it only tests objects, and needs no index
    }
    query_ = co_await rules::resolve_joins(first.body());
    first_query_ = std::make_shared<query_body>(*query_);
}

awaitable<std::vector<pinned>> selected_objects::next() {
    constexpr std::size_t objects_at_once = 128;
    if (!query_) co_await begin();
    auto& query = *query_;
    std::vector<pinned> found;
    while (found.empty() && (taken_ < ahead_.rows.size() || ahead_.has_more())) {
        if (taken_ == ahead_.rows.size()) {
            if (taken_) query.range().after = ahead_.rows.back();
            query.range().limit = query.rows_at_once(std::exchange(taken_, 0));
            ahead_ = co_await rules::read_exactly(query);
        }
        std::vector<std::string> keys;
        while (keys.size() < objects_at_once && taken_ < ahead_.rows.size()) keys.push_back(ahead_.rows[taken_++].key);
        std::optional<query_body> again; // an object may have got a child since the first batch
        if (query_expression const all{.parts = of_.wish.where}; all.has_join() && can_join_again(all, of_.type())) {
            auto these = of_;
            these.where(query_expression::among(key_for_query(), keys));
            again = co_await rules::resolve_joins(these.body());
        }
        auto const& test = again ? *again : query;
        found = co_await rules::load(query.scope(), query.type(), std::move(keys));
        std::erase_if(found, [&](pinned const& one) { return !one.is_frozen() || !test.selects(object_in(one)); });
    }
    co_return found;
}

} // namespace dunlin
