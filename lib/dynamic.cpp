#include "dynamic.hpp"
#include "../crdt/type/index_values.hpp"
#include "../net/explain.hpp"
#include "call/any_waiter.hpp"
#include "rules.hpp"
#include "space/core/index/index_shape.hpp"
#include "space/space_body.hpp"

namespace dunlin {

call_start<std::optional<dynamic_change>> dynamic_watch::waiting() const {
    auto const named = [type = type_](auto&, std::optional<reported_change> const& c) -> std::optional<dynamic_change> {
        if (!c) return std::nullopt;
        dynamic_change what{c->record.key, {}, c->record.erased, c->record.remote};
        for (unsigned number = 0; auto const& m : type->members)
            if (c->record.members & struct_ops::bit(number++)) what.touched.push_back(m.name);
        return what;
    };
    return converted<std::optional<dynamic_change>>(next_change(space_, *not_empty(watch_, "watch")), named);
}

// ---- queries

static std::string sortable_for(indexed_field const& field, dynamic_value const& v) {
    char const kind = index_kind(*field.type);
    return sortable_value(kind, v.bytes_of_kind(kind));
}

indexed_field dynamic_query::field_named(std::string_view field) const {
    if (is_ordered_) throw_bad_call("where() and order_by() cannot follow order_by()");
    if (!type_.form().at(field).is_indexed && conditions_.origin != row_origin::scan)
        throw boost::system::system_error(node_errc::not_indexed,
                                          "declare '" + printable(field) + "' as indexed, or ask for a scan");
    return indexed_field_named(type_, type_.form().at(field).stored_name);
}

template <class Change> dynamic_query dynamic_query::with(Change change) const {
    auto other = *this;
    change(other);
    return other;
}

/// What concerns the page, and not the values, stays.
dynamic_query dynamic_query::planned(query_plan plan) const {
    plan.range.skip = plan_.range.skip;
    plan.range.limit = plan_.range.limit;
    plan.range.wants_total = plan_.range.wants_total;
    return with([&](dynamic_query& q) { q.plan_ = std::move(plan); });
}

template <class Add> dynamic_query dynamic_query::narrowed(Add add) const {
    auto const other = with([&](dynamic_query& q) { add(q.conditions_); });
    return other.planned(other.conditions_.plan());
}

dynamic_query dynamic_query::scan() const {
    return with([](dynamic_query& q) { q.conditions_.origin = q.plan_.origin = row_origin::scan; });
}

dynamic_query dynamic_query::where(std::string_view field, dynamic_value const& v) const {
    auto const named = field_named(field);
    return narrowed([&](conditions& all) { all.add_equal(named, sortable_for(named, v)); });
}

dynamic_query dynamic_query::where(std::string_view field, comparison_with how, dynamic_value const& v) const {
    auto const named = field_named(field);
    return narrowed([&](conditions& all) { all.add_bound(named, how, sortable_for(named, v)); });
}

dynamic_query dynamic_query::where_any(std::string_view field, std::vector<dynamic_value> const& values) const {
    auto const named = field_named(field);
    std::vector<std::string> bytes;
    bytes.reserve(values.size());
    for (auto const& v : values) bytes.push_back(sortable_for(named, v));
    return narrowed([&](conditions& all) { all.add_one_of(named, std::move(bytes)); });
}

dynamic_query dynamic_query::order_by(std::string_view field, order by) const {
    auto other = planned(conditions_.plan_order(field_named(field), by == descending));
    other.is_ordered_ = true;
    return other;
}

dynamic_query dynamic_query::count_by(std::string_view field) const {
    auto unordered = *this;
    unordered.is_ordered_ = false;
    auto other = planned(conditions_.plan_counts(unordered.field_named(field)));
    other.is_ordered_ = true;
    return other;
}

char dynamic_query::value_kind() const {
    if (plan_.shape.fields.empty()) throw_bad_call("this query needs where() or order_by() first");
    return plan_.kind;
}

std::string dynamic_query::bytes_of(dynamic_value const& v) const {
    if (!value_kind()) throw_bad_call("the rows of this query have no values: call order_by() first");
    return sortable_for(plan_.shape.fields.back(), v);
}

dynamic_query dynamic_query::at_least(dynamic_value const& v) const {
    return with([&](dynamic_query& q) { q.plan_.range.from = bytes_of(v); });
}

dynamic_query dynamic_query::at_most(dynamic_value const& v) const {
    return with([&](dynamic_query& q) { q.plan_.set_greatest(bytes_of(v)); });
}

dynamic_query dynamic_query::after(std::string key, dynamic_value const& v) const {
    return with([&](dynamic_query& q) { q.plan_.set_after(std::move(key), bytes_of(v)); });
}

dynamic_query dynamic_query::after(std::string key) const {
    if (value_kind()) throw_bad_call("the rows of this query have values: pass that of the last row too");
    return with([&](dynamic_query& q) { q.plan_.set_after(std::move(key), {}); });
}

dynamic_query dynamic_query::skip(std::size_t n) const {
    return with([&](dynamic_query& q) { q.plan_.range.skip = n; });
}

dynamic_query dynamic_query::limit(std::size_t n) const {
    return with([&](dynamic_query& q) {
        q.plan_.range.limit = n;
        q.has_limit_ = true;
    });
}

dynamic_query dynamic_query::without_total() const {
    return with([](dynamic_query& q) { q.plan_.range.wants_total = false; });
}

dynamic_query dynamic_query::with_json() const {
    return with([](dynamic_query& q) { q.with_json_ = true; });
}

query_body dynamic_query::body() const {
    value_kind();
    return body_or_all();
}

query_body dynamic_query::body_or_all() const {
    query_body what(in_, type_, plan_);
    what.has_limit = has_limit_;
    what.with_json = with_json_;
    return what;
}

// ---- objects

std::optional<dynamic_ref> dynamic_objects::opening::answer_now() const {
    auto object = object_.answer_now();
    if (!object) return std::nullopt;
    return dynamic_ref(std::move(*object), type_.form());
}

call_start<dynamic_ref> dynamic_objects::opening::start() const {
    return converted<dynamic_ref>(
        object_.start(), [type = type_](auto&, pinned object) { return dynamic_ref(std::move(object), type.form()); });
}

static std::vector<dynamic_ref> with_form(dynamic_type type, std::vector<pinned> objects) {
    std::vector<dynamic_ref> all;
    all.reserve(objects.size());
    for (auto& one : objects) all.emplace_back(std::move(one), type.form());
    return all;
}

static awaitable<std::vector<dynamic_ref>> with_form(dynamic_type type, awaitable<std::vector<pinned>> loading) {
    auto objects = co_await std::move(loading);
    co_return with_form(type, std::move(objects));
}

awaitable<std::vector<dynamic_ref>> dynamic_query::load(std::vector<std::string> keys) const {
    return with_form(type_, only_selected(plan_, rules::load(in_, type_, std::move(keys))));
}

std::vector<dynamic_ref> dynamic_objects::local_many(dynamic_type type, std::span<std::string const> keys) const {
    return with_form(type, space_.find_all(type, keys));
}

awaitable<std::vector<dynamic_ref>> dynamic_objects::open_many(dynamic_type type, std::vector<std::string> keys) const {
    return with_form(type, dunlin::space::open_all(space_, type, std::move(keys)));
}

static rules::filler filler_of(dynamic_type type, dynamic_objects::filler fill) {
    return [type, fill = std::move(fill)](pinned const& object) { fill(dynamic_ref(object, type.form())); };
}

static awaitable<dynamic_ref> with_form(dynamic_type type, awaitable<pinned> making) {
    auto object = co_await std::move(making);
    co_return dynamic_ref(std::move(object), type.form());
}

awaitable<dynamic_ref> dynamic_objects::create(dynamic_type type, std::string key, filler fill) const {
    return with_form(type, rules::create(space_, type, std::move(key), filler_of(type, std::move(fill))));
}

dynamic_ref dynamic_objects::create_now(dynamic_type type, std::string const& key, filler const& fill) const {
    return {rules::create_now(space_, type, key, filler_of(type, fill)), type.form()};
}

awaitable<dynamic_ref> dynamic_objects::update(dynamic_type type, std::string key, filler change) const {
    return with_form(type, rules::update(space_, type, std::move(key), filler_of(type, std::move(change))));
}

dynamic_watch dynamic_objects::watch(dynamic_type type, object_watch::when w) const {
    return {space_.body(), space_.watching(type, w), type.form()};
}

dynamic_watch dynamic_objects::watch(dynamic_ref const& object, object_watch::when w) {
    if (!object.path_.empty() || object.form().members.empty()) throw_bad_call("only a whole object can be watched");
    return {object.space_, std::make_unique<object_watch>(object.own_space(), object.object_, object.held_type(), w),
            object.form()};
}

receipt dynamic_objects::atomic::commit() {
    if (!scope_) throw_bad_call("this atomic has ended already");
    try {
        receipt made(in_.body(), scope_->commit());
        scope_.reset();
        return made;
    } catch (...) {
        scope_.reset();
        throw;
    }
}

} // namespace dunlin
