#include "dynamic.hpp"
#include "../crdt/type/shown_value.hpp"
#include "../net/explain.hpp"
#include "call/any_waiter.hpp"
#include "space/space_body.hpp"

namespace dunlin {

namespace {
/// Makes a call that passes the value of `inner` through `f`.
template <class Value, class Inner, class F> call_start<Value> converted(call_start<Inner> inner, F f) {
    return [inner = std::move(inner), f](auto who) {
        auto handler = handler_of(std::move(who));
        auto slot = boost::asio::get_associated_cancellation_slot(handler);
        auto answer = [f, h = std::move(handler)](boost::system::error_code ec, Inner value) mutable {
            std::move(h)(ec, ec ? Value() : f(std::move(value)));
        };
        wait_for<void(boost::system::error_code, Inner)>(boost::asio::bind_cancellation_slot(slot, std::move(answer)),
                                                         inner);
    };
}
} // namespace

call_start<std::optional<dynamic_change>> dynamic_watch::waiting() const {
    auto const named = [type = type_](std::optional<reported_change> const& c) -> std::optional<dynamic_change> {
        if (!c) return std::nullopt;
        dynamic_change what{c->record.key, {}, c->record.erased, c->record.remote};
        for (unsigned number = 0; auto const& m : type->members)
            if (c->record.members & struct_ops::bit(number++)) what.touched.push_back(m.name);
        return what;
    };
    return converted<std::optional<dynamic_change>>(next_change(space_, *not_empty(watch_, "watch")), named);
}

// ---- queries

/// The value of the field before becomes a part of the group.
dynamic_query dynamic_query::with_field(std::string_view field) const {
    if (is_ordered_) throw_bad_call("where() and order_by() cannot follow order_by()");
    if (!type_.form().at(field).is_indexed)
        throw boost::system::system_error(node_errc::not_indexed, "declare '" + printable(field) + "' as indexed");
    auto other = *this;
    if (!fields_.empty()) {
        encoder group;
        group.bytes(std::exchange(other.range_.from, std::nullopt).value());
        other.range_.group += group.view();
        other.range_.to.reset();
        other.range_.after.reset();
    }
    other.fields_.push_back(indexed_field_named(type_, field));
    return other;
}

char dynamic_query::value_kind() const {
    if (fields_.empty()) throw_bad_call("this query needs where() or order_by() first");
    return shown_kind(*fields_.back().type);
}

std::string dynamic_query::bytes_of(dynamic_value const& v) const {
    auto const& bytes = v.bytes_of_kind(value_kind());
    return v.kind() == 'd' && v.as<double>() == 0 ? dynamic_value(0.0).bytes() : bytes;
}

dynamic_query dynamic_query::where(std::string_view field, dynamic_value const& v) const {
    return with_field(field).at_least(v).at_most(v);
}

dynamic_query dynamic_query::order_by(std::string_view field, order by) const {
    auto other = with_field(field);
    other.range_.descending = by == descending;
    other.is_ordered_ = true;
    return other;
}

dynamic_query dynamic_query::at_least(dynamic_value const& v) const {
    auto other = *this;
    other.range_.from = bytes_of(v);
    return other;
}

dynamic_query dynamic_query::at_most(dynamic_value const& v) const {
    auto other = *this;
    other.range_.to = bytes_of(v);
    return other;
}

dynamic_query dynamic_query::after(std::string key, dynamic_value const& v) const {
    auto other = *this;
    other.range_.after = index_row{std::move(key), bytes_of(v)};
    return other;
}

dynamic_query dynamic_query::skip(std::size_t n) const {
    auto other = *this;
    other.range_.skip = n;
    return other;
}

dynamic_query dynamic_query::limit(std::size_t n) const {
    auto other = *this;
    other.range_.limit = n;
    return other;
}

query_body dynamic_query::body() const {
    value_kind();
    query_body what(in_, type_, fields_);
    what.range() = range_;
    return what;
}

// ---- objects

call_start<dynamic_ref> dynamic_objects::opening(dynamic_type type, std::string key) const {
    return converted<dynamic_ref>(space_.opening(type, std::move(key), std::chrono::nanoseconds::min()),
                                  [type](pinned object) { return dynamic_ref(std::move(object), type.form()); });
}

dynamic_watch dynamic_objects::watch(dynamic_type type, object_watch::when w) const {
    return {space_.body(), space_.watching(type, w), type.form()};
}

dynamic_watch dynamic_objects::watch(dynamic_ref const& object, object_watch::when w) {
    if (!object.path_.empty() || object.form().members.empty()) throw_bad_call("only a whole object can be watched");
    return {object.space_, std::make_unique<object_watch>(object.space_, object.object_, object.held_type(), w),
            object.form()};
}

receipt dynamic_objects::seal_all() const {
    auto const& body = space_.body();
    body->seal();
    auto const last = body->known().applied()[body->self()];
    return {body, last ? dot(body->self(), last) : dot()};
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
