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
    return converted<std::optional<dynamic_change>>(watch_.next(false), named);
}

// ---- queries

static std::string sortable_for(char kind, dynamic_value const& v) {
    return sortable_value(kind, v.bytes_of_kind(kind));
}

indexed_field dynamic_query::field_of(dynamic_type type, std::string_view name) {
    if (name == "$key" || name == "$number") return indexed_field_named(type, name);
    if (constexpr std::string_view head = "number("; name.starts_with(head) && name.ends_with(')')) {
        auto field = field_of(type, name.substr(head.size(), name.size() - head.size() - 1));
        field.term = term_kind::number;
        return field;
    }
    auto const& member = type.form().at(name);
    auto field = indexed_field_named(type, member.stored_name);
    field.is_indexed = member.is_indexed;
    field.is_searchable = member.rules && member.rules->is_searchable;
    return field;
}

query_expression dynamic_query::test(dynamic_type type, std::string_view field, std::string_view lookup,
                                     std::vector<dynamic_value> const& values) {
    auto const named = field_of(type, field);
    char const kind = query_expression::takes_text(lookup) ? 's' : kind_of_terms(named);
    std::vector<std::string> bytes;
    bytes.reserve(values.size());
    for (auto const& v : values) bytes.push_back(sortable_for(kind, v));
    return query_expression::test(named, lookup, std::move(bytes));
}

template <class Change> dynamic_query dynamic_query::with(Change change) const {
    auto other = *this;
    change(other.built_);
    return other;
}

dynamic_query dynamic_query::scan() const {
    return with([](query_builder& q) { q.wish.origin = row_origin::scan; });
}

dynamic_query dynamic_query::where(query_expression condition) const {
    return with([&](query_builder& q) { q.where(std::move(condition)); });
}

dynamic_query dynamic_query::where(std::string_view field, dynamic_value const& v) const {
    return where(test(type_, field, "exact", {v}));
}

dynamic_query dynamic_query::where(std::string_view field, comparison_with how, dynamic_value const& v) const {
    return where(test(type_, field, std::array{"gte", "gt", "lte", "lt"}.at(std::size_t(how)), {v}));
}

dynamic_query dynamic_query::where_any(std::string_view field, std::vector<dynamic_value> const& values) const {
    return where(test(type_, field, "in", values));
}

dynamic_query dynamic_query::order_by(std::string_view field, order by) const {
    return with([&](query_builder& q) { q.order_by({field_of(type_, field), by == descending}); });
}

dynamic_query dynamic_query::then_by(std::string_view field, order by) const {
    return with([&](query_builder& q) { q.then_by({field_of(type_, field), by == descending}); });
}

dynamic_query dynamic_query::count_by(std::string_view field) const {
    return with([&](query_builder& q) { q.count_by(field_of(type_, field)); });
}

char dynamic_query::value_kind() const { return built_.value_kinds()[0]; }

std::string dynamic_query::bytes_of(dynamic_value const& v) const {
    if (!value_kind()) throw_bad_call("the rows of this query have no values: call order_by() first");
    return sortable_for(value_kind(), v);
}

dynamic_query dynamic_query::at_least(dynamic_value const& v) const {
    return with([&](query_builder& q) { q.keep_within("gte", bytes_of(v)); });
}

dynamic_query dynamic_query::at_most(dynamic_value const& v) const {
    return with([&](query_builder& q) { q.keep_within("lte", bytes_of(v)); });
}

dynamic_query dynamic_query::within(std::string_view lookup, char kind, std::string_view number) const {
    return with([&](query_builder& q) { q.keep_within(lookup, kind, number); });
}

dynamic_query dynamic_query::after_values(std::string key, std::vector<dynamic_value> const& values) const {
    auto const kinds = built_.value_kinds();
    std::vector<std::string> bytes(values.size());
    for (std::size_t k = 0; k < std::min(values.size(), kinds.size()); ++k)
        bytes[k] = sortable_for(kinds[k], values[k]);
    return with([&](query_builder& q) { q.after(std::move(key), bytes); });
}

dynamic_query dynamic_query::after(std::string key, dynamic_value const& v) const {
    return after_values(std::move(key), {v});
}

dynamic_query dynamic_query::after(std::string key) const { return after_values(std::move(key), {}); }

dynamic_query dynamic_query::skip(std::size_t n) const {
    return with([&](query_builder& q) { q.wish.page.skip = n; });
}

dynamic_query dynamic_query::limit(std::size_t n) const {
    return with([&](query_builder& q) { q.limit(n); });
}

dynamic_query dynamic_query::without_total() const {
    return with([](query_builder& q) { q.wish.page.wants_total = false; });
}

dynamic_query dynamic_query::with_json() const {
    return with([](query_builder& q) { q.with_json = true; });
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
    return with_form(type_, only_selected(built_.plan(), rules::load(built_.scope(), type_, std::move(keys))));
}

std::vector<dynamic_ref> dynamic_objects::local_many(dynamic_type type, std::span<std::string const> keys) const {
    return with_form(type, space_.find_all(type, keys));
}

awaitable<std::vector<dynamic_ref>> dynamic_objects::open_many(dynamic_type type, std::vector<std::string> keys) const {
    return with_form(type, dunlin::space::open_for_program(space_, type, std::move(keys)));
}

static rules::filler filler_of(dynamic_type type, dynamic_objects::filler fill) {
    return [type, fill = std::move(fill)](pinned const& object) { fill(dynamic_ref(object, type.form())); };
}

static awaitable<dynamic_ref> with_form(dynamic_type type, awaitable<pinned> making) {
    auto object = co_await std::move(making);
    co_return dynamic_ref(std::move(object), type.form());
}

awaitable<dynamic_ref> dynamic_objects::create(dynamic_type type, std::string key, filler fill) const {
    return with_form(
        type, rules::create(space_.scope().of_program(), type, std::move(key), filler_of(type, std::move(fill))));
}

dynamic_ref dynamic_objects::get_or_create_now(dynamic_type type, std::string const& key, filler const& fill) const {
    return {rules::create_now(space_, type, rules::given_key(key), filler_of(type, fill), {.shares_life = true}),
            type.form()};
}

dynamic_ref dynamic_objects::create_now(dynamic_type type, std::string const& key, filler const& fill) const {
    return {rules::create_now(space_, type, key, filler_of(type, fill)), type.form()};
}

awaitable<dynamic_ref> dynamic_objects::update(dynamic_type type, std::string key, filler change) const {
    return with_form(
        type, rules::update(space_.scope().of_program(), type, std::move(key), filler_of(type, std::move(change))));
}

dynamic_watch dynamic_objects::watch(dynamic_type type, object_watch::when w) const {
    return {space_.body(), space_.watching(type, w), type.form()};
}

dynamic_watch dynamic_objects::watch(dynamic_ref const& object, object_watch::when w) {
    if (!object.is_object()) throw_bad_call("only a whole object can be watched");
    return {object.space_, std::make_unique<object_watch>(object.own_space(), object.object_, object.held_type(), w),
            object.form()};
}

receipt dynamic_objects::atomic::commit() {
    if (!scope_) throw_bad_call("this atomic has ended already");
    try {
        auto made = scope_->commit();
        scope_.reset();
        return made;
    } catch (...) {
        scope_.reset();
        throw;
    }
}

} // namespace dunlin
