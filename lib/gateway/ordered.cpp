#include "ordered.hpp"
#include "../../crdt/json/json_text.hpp"
#include "../../net/explain.hpp"
#include "../call/change_token.hpp"
#include "../index/term_source.hpp"
#include "../service/calls/joins.hpp"
#include "../service/calls/query_words.hpp"
#include "../service/place.hpp"
#include "../service/rules/places.hpp"
#include "../space/core/index/integer_keys.hpp"
#include "../space/core/index/query_answer.hpp"
#include <boost/asio/use_awaitable.hpp>
#include <set>

namespace dunlin::web {

namespace asio = boost::asio;

namespace {
constexpr std::size_t rows_usual = 100, rows_max = 1000;
constexpr std::size_t cursor_row_max = 2048; // the URL of a larger row would be too long for proxies

std::optional<index_row> row_of_cursor(std::string_view text, std::string_view field) {
    auto bytes = checked_bytes(text, field);
    if (!bytes) return std::nullopt;
    decoder in(*bytes);
    index_row row;
    row.key = in.bytes();
    row.value = in.bytes();
    return in.finished() ? std::optional(row) : std::nullopt;
}

std::string cursor_of_row(index_row const& row, std::string_view field) {
    encoder out;
    out.bytes(row.key);
    out.bytes(row.value);
    return checked_text(out.take(), field);
}

sorted_numbers numbers_in(query_plan const& plan) {
    if (!plan.numbered) return sorted_numbers::none;
    return plan.numbered->orders.empty() ? sorted_numbers::keys : sorted_numbers::references;
}

awaitable<row_batch> read_by_value(query_body what, std::optional<index_row> after, std::size_t count) {
    what.range().after = std::move(after);
    what.range().skip = 0;
    what.range().limit = count;
    what.range().wants_total = false;
    auto page = co_await wait_for<void(boost::system::error_code, index_page)>(asio::use_awaitable, what.reading());
    row_batch batch;
    batch.has_more = page.has_more();
    batch.is_exact = page.exact;
    batch.rows = std::move(page.rows);
    co_return batch;
}

/// It leaves out the hidden rows by itself, and reads on until it has some others.
awaitable<row_batch> read_readable(query_body what, std::shared_ptr<permit> only, std::optional<index_row> after,
                                   std::size_t count) {
    row_batch found;
    for (auto size = count; found.rows.size() < count; size = what.rows_at_once(size)) {
        auto batch = co_await read_by_value(what, after, size);
        found.is_exact = found.is_exact && batch.is_exact;
        found.has_more = batch.has_more;
        for (auto const& row : batch.rows) {
            bool is_allowed = co_await only->allows_key(row.key);
            if (is_allowed) is_allowed = co_await only->allows_reading(row.key);
            if (is_allowed) found.rows.push_back(row);
        }
        if (!batch.has_more) break;
        after = batch.rows.back();
    }
    co_return found;
}
} // namespace

bool asks_for_index(target const& t) {
    return std::ranges::any_of(t.parameters(), [](auto const& p) {
        return p.first == "order" || p.first == "count_by" || p.first == "scan" || p.first == "filter" ||
               p.first == "aggregate" || service::field_in_condition(p.first);
    });
}

/// The parameters that decide which index is needed.
struct ordered_list::wish {
    std::optional<std::string> order, count_by, filter, aggregate, by;
    bool scans, orders_by_key = false;
    std::deque<served_index> const* allowed;
    std::vector<service::query_word> conditions;
    std::vector<std::string> fields; // of the index, in its order

    wish(target& t, std::deque<served_index> const& served)
        : order(t.take("order")), count_by(t.take("count_by")), filter(t.take("filter")),
          aggregate(t.take("aggregate")), by(aggregate ? t.take("by") : std::nullopt), scans(t.take_switch("scan")),
          allowed(&served) {
        std::ranges::copy_if(t.parameters(), std::back_inserter(conditions),
                             [](auto const& p) { return service::field_in_condition(p.first).has_value(); });
        for (auto const& one : conditions) t.take(one.first);
        if (order && count_by) t.refuse("Counts are ordered by their size. Leave out `order`.");
        if (aggregate && last()) t.refuse("Groups are ordered by their values. Leave out `order` and `count_by`.");
    }

    bool examines() const {
        return filter || aggregate || orders_by_key ||
               (order && (order->starts_with('-') || order->find(',') != order->npos));
    }
    std::optional<std::string> const& last() const { return count_by ? count_by : order; }

    std::set<std::string, std::less<>> named() const {
        std::set<std::string, std::less<>> all;
        for (auto const& one : conditions) all.emplace(service::field_in_condition(one.first).value_or(""));
        if (last()) all.insert(*last());
        return all;
    }

    /// Returns the type, and sets `fields`.
    struct_ops const* find_in(target& t) {
        auto const wanted = named();
        for (auto const& one : *allowed) {
            fields.clear();
            for (auto const& field : one.fields) fields.push_back(one.type->at_offset(field.offset).name);
            if (one.type->name() == t[2] && decltype(wanted)(fields.begin(), fields.end()) == wanted &&
                (!last() || fields.back() == *last()))
                return one.type;
        }
        std::string names;
        for (auto const& name : wanted) names += (names.empty() ? "'" : " and '") + printable(name) + "'";
        t.refuse("Objects cannot be " +
                 std::string(count_by ? "counted"
                             : order  ? "ordered"
                                      : "selected") +
                 " by " + names +
                 ": the program allows that with gateway::order_by(), and `dunlin serve` with --index. Or add `scan`, "
                 "which reads all objects. If an index has several fields, name them all, and order by the last.");
        return nullptr;
    }

    /// One value of the field of the order needs no other index than it does without `order`.
    bool fixes_order() const {
        return order && std::ranges::count(conditions, "where." + *order, &service::query_word::first) > 0 &&
               std::ranges::count(conditions, "any." + *order, &service::query_word::first) == 0;
    }

    struct_ops const* find_type(query_scope const& in, std::string const& name) const {
        for (auto const& one : *allowed)
            if (one.type->name() == name) return one.type;
        return rules::joinable_type(in, name);
    }

    query_builder build(query_scope const& in, struct_ops const& type, bool may_hide) const {
        auto const is_served = [&](struct_ops const& of, indexed_field const& field) {
            return std::ranges::any_of(*allowed, [&](served_index const& one) {
                return one.type->name() == of.name() &&
                       std::ranges::count(one.fields, field.offset, &indexed_field::offset);
            });
        };
        auto const other_type = [&](std::string const& name) {
            if (may_hide)
                throw_bad_call(
                    "a filter can name only fields of its own type here, because other objects may be hidden");
            return find_type(in, name);
        };
        service::query_reader reader{{in, type}, is_served, other_type};
        auto& all = reader.query.wish;
        all.origin = scans ? row_origin::scan : row_origin::index;
        all.examines = examines();
        reader.add_conditions(conditions, fields);
        if (filter) reader.add_filter(*filter);
        if (count_by) reader.query.count_by(reader.field(type, *count_by));
        if (order && (examines() || !fixes_order())) reader.set_order(*order, false);
        if (aggregate) reader.set_aggregate(*aggregate, by.value_or(""));
        bool const has_condition = !query_expression::combined(query_expression::form::all, all.where).parts.empty();
        if (examines() && !has_condition && !order && !scans)
            throw_bad_call("this query reads all objects; add a condition, or `scan`");
        if (examines() && has_condition)
            for (auto& one : all.orders)
                one.field.is_indexed = false; // or a client could make an index of any two fields
        return reader.query;
    }
};

std::optional<ordered_list> ordered_list::of(query_scope const& in, std::deque<served_index> const& allowed, target& t,
                                             std::shared_ptr<permit> only) {
    wish asked(t, allowed);
    auto const* const declared = service::declared_type(in, std::string(t[2]));
    asked.orders_by_key = declared && asked.order && service::is_name_of_key(*declared, *asked.order);
    auto const* type = asked.scans || asked.examines() ? declared : asked.find_in(t);
    for (auto const& one : allowed)
        if (!type && asked.examines() && one.type->name() == t[2]) type = one.type;
    if (!type)
        t.refuse(std::string(asked.scans ? "A scan" : "This query") +
                 " needs a type that the program declares, and not '" + printable(t[2]) + "'.");
    if (asked.scans && !asked.examines()) {
        for (auto const& name : asked.named())
            if (name != asked.last()) asked.fields.push_back(name);
        if (asked.last()) asked.fields.push_back(*asked.last());
        if (asked.fields.empty()) t.refuse("A scan needs `order`, `count_by` or a condition such as `where.FIELD`.");
    }
    if (t.why()) return std::nullopt;
    try {
        for (auto const& name : asked.fields) service::public_field(*type, name);
        return ordered_list(in, *type, asked, t, std::move(only));
    } catch (boost::system::system_error const& e) {
        if (e.code() != node_errc::bad_call && e.code() != node_errc::not_indexed) throw;
        auto const subject = subject_of(e);
        t.refuse((subject.empty() ? code_of(e).message() : subject) + ".");
        return std::nullopt;
    }
}

ordered_list::ordered_list(query_scope const& in, struct_ops const& type, wish const& asked, target& t,
                           std::shared_ptr<permit> only)
    : type_(&type), in_(in), built_(asked.build(in, type, bool(only))), what_(built_.body()),
      field_(asked.examines() ? asked.order.value_or("") : asked.fields.back()), only_(std::move(only)) {
    gives_ = asked.aggregate          ? result::sums
             : asked.count_by         ? result::counts
             : t.take_switch("count") ? result::count
                                      : result::rows;
    auto& range = what_.range();
    auto const add_to_link = [&](std::string const& parameter) {
        link_ += (link_.empty() ? "/v1/" + percent_encoded(t[1]) + "/" + percent_encoded(t[2]) + "?" : "&") + parameter;
    };
    if (asked.order) add_to_link("order=" + percent_encoded(field_));
    if (gives_ == result::rows && t.take_switch("descending")) {
        range.descending = !range.descending;
        add_to_link("descending");
    }
    if (asked.filter) add_to_link("filter=" + percent_encoded(*asked.filter));
    if (gives_ == result::rows && (with_objects_ = t.take_switch("objects"))) add_to_link("objects");
    if (gives_ == result::rows && t.has("total") && !(range.wants_total = t.take_switch("total")))
        add_to_link("total=false");
    if (asked.scans) add_to_link("scan");
    for (auto const& [parameter, text] : asked.conditions)
        add_to_link(percent_encoded(parameter) + "=" + percent_encoded(text));
    bool const has_one_value = range.from || numbers_in(what_.plan()) == sorted_numbers::keys;
    for (std::string const bound : {"from", "to"})
        if (auto const text = has_one_value || examines() ? std::nullopt : t.take(bound)) {
            auto value = service::read_sortable(type, field_, *text);
            bound == "to" ? what_.plan().set_greatest(std::move(value)) : what_.plan().set_least(std::move(value));
            add_to_link(bound + "=" + percent_encoded(*text));
        }
    // A page of rows links to the next one. Counts cannot, so without a limit they are all returned.
    what_.has_limit = gives_ != result::counts || t.has("limit");
    if (what_.has_limit && gives_ != result::count && gives_ != result::sums)
        range.limit = t.take_number("limit", 1, rows_max).value_or(rows_usual);
    if (gives_ == result::rows) take_page(t);
    if (gives_ == result::rows && t.take_switch("explain")) gives_ = result::explanation;
    if (gives_ == result::explanation && only_)
        t.refuse("`explain` would tell of hidden objects. Use `dunlin query --explain`.");
    t.finish(
        "order, where.FIELD, any.FIELD, null.FIELD, from.FIELD, above.FIELD, to.FIELD, below.FIELD, descending, from, "
        "to, objects, total, count, count_by, filter, aggregate, by, explain, scan, limit, after, cursor, watch, "
        "reach, deadline");
}

void ordered_list::take_page(target& t) {
    auto& range = what_.range();
    range.skip = t.take_number("cursor", 0, std::uint64_t(INT64_MAX)).value_or(0);
    link_ += "&limit=" + std::to_string(range.limit);
    auto after = t.take("after");
    if (range.wants_total && !only_ && what_.plan().origin == row_origin::scan) {
        counted_ = t.take_number("counted", 0, std::uint64_t(INT64_MAX));
        range.wants_total = !counted_;
    }
    if (after) range.after = row_of_cursor(*after, field_);
    if (after && !range.after) t.refuse("'after' is not from a page in this order. Use `next` as it is.");
    wanted_ = {range.after, range.skip, range.limit, after ? link_ + "&after=" + percent_encoded(*after) : link_,
               t.take("resume").value_or("")};
    wanted_.numbers = numbers_in(what_.plan());
}

/// The link to what follows the first `rows` of the page. If there is no row to name, it counts from this page's start.
std::string ordered_list::link_behind(allowed_page const& page, std::size_t rows) const {
    if (rows == 0) return wanted_.listing + link_position(wanted_.skip, page.resume);
    auto const& last = page.rows[rows - 1];
    if (last.key.size() + last.value.size() > cursor_row_max)
        return wanted_.listing + link_position(wanted_.skip + rows, wanted_.resume);
    return link_ + "&after=" + cursor_of_row(last, field_);
}

/// An object is null if the client may not read it, or if the query no longer selects it. A large page ends early.
awaitable<std::string> ordered_list::json_of(allowed_page page, std::size_t total) const {
    constexpr std::size_t bytes_max = 4 << 20;
    if (!page.is_exact) throw boost::system::system_error(node_errc::object_unknown);
    auto const& rows = page.rows;
    auto next = page.has_more ? link_behind(page, rows.size()) : "";
    auto const conditions = with_objects_ ? sharding::index_query{what_.name(), what_.range()}.bytes() : "";
    std::string out = "{\"rows\":[";
    for (auto& row : rows) {
        if (out.size() > bytes_max && with_objects_) {
            next = link_behind(page, std::size_t(&row - rows.data()));
            break;
        }
        if (&row != &rows.front()) out += ',';
        out += "{\"key\":";
        append_json(row.key, out);
        out.append(",\"value\":").append(service::value_json(what_.plan(), row));
        if (with_objects_) {
            bool is_allowed = true;
            if (only_) is_allowed = co_await only_->allows_reading(row.key);
            std::string object = "null";
            service::selected_request const one{row.key, conditions};
            if (is_allowed) object = co_await service::ask(in_, one);
            out.append(",\"object\":").append(object);
        }
        out += '}';
    }
    bool const has_total = what_.range().wants_total || counted_;
    auto const total_text = has_total ? std::to_string(counted_.value_or(total)) : "null";
    if (has_total && !next.empty() && !only_ && what_.plan().origin == row_origin::scan)
        next += "&counted=" + total_text;
    out += "],\"total\":" + total_text + ",\"next\":" + (next.empty() ? "null" : '"' + next + '"');
    co_return out + '}';
}

awaitable<std::string> ordered_list::json_of(index_page page) const {
    bool const has_more = page.has_more();
    return json_of({{std::move(page.rows), {}, has_more, page.exact}, 0, {}}, page.total);
}

row_source ordered_list::source() const {
    if (examines()) return std::bind_front(read_readable, what_, only_);
    return std::bind_front(read_by_value, what_);
}

/// A scan, counts by value and sums read many objects for a small answer. So they need a permission of their own.
awaitable<void> ordered_list::read(response& a) const {
    bool is_allowed = true;
    if (only_ && (gives_ == result::counts || gives_ == result::sums || what_.plan().origin == row_origin::scan))
        is_allowed = co_await only_->allows(access::inspect);
    if (!is_allowed) throw permit::refusal();
    if (gives_ == result::explanation) {
        auto query = built_;
        query.limit(what_.range().limit);
        query.wish.page.wants_total = what_.range().wants_total;
        auto const found = co_await explain_query(query);
        a.body = service::explanation_json(found) + '\n';
        co_return;
    }
    auto reading = gives_ == result::rows ? read_rows(a) : gives_ == result::count ? read_count(a) : read_groups(a);
    co_await std::move(reading);
}

/// The counts of an index include hidden objects, so this counts the rows.
awaitable<void> ordered_list::count_allowed(response& a) const {
    constexpr std::size_t batch_rows = 20'000, checked_max = 200'000;
    auto rows = what_;
    rows.range().result = index_result::rows;
    std::map<std::string, std::size_t> counts;
    std::optional<index_row> after;
    for (std::size_t checked = 0;;) {
        auto const batch = co_await read_by_value(rows, after, batch_rows);
        if (!batch.is_exact) throw boost::system::system_error(node_errc::object_unknown);
        for (auto const& row : batch.rows) {
            bool const is_allowed = co_await only_->allows_reading(row.key);
            if (is_allowed) ++counts[row.value];
        }
        if (!batch.has_more) break;
        checked += batch.rows.size();
        if (checked >= checked_max) co_return a.problem(400, "There are too many rows to check. Add a condition.");
        after = batch.rows.back();
    }
    std::vector<index_row> counted;
    counted.reserve(counts.size());
    for (auto const& [value, count] : counts) counted.push_back(counted_row(value, count));
    frequent_values best(what_.range());
    best.add(std::move(counted));
    auto const page = best.finish();
    what_.require_complete(page);
    a.body = R"({"counts":)" + service::counts_json(what_.plan(), page) + "}\n";
}

/// Finds the objects that the client may read, and then asks for the groups of just these.
awaitable<index_page> ordered_list::groups_of_allowed() const {
    constexpr std::size_t keys_at_once = 1000;
    auto by_keys = built_;
    by_keys.wish.orders.clear();
    by_keys.wish.page = {};
    by_keys.where({});
    auto const rows = by_keys.body();
    query_answer all({}, what_.range());
    for (std::optional<index_row> after; !all.is_too_large();) {
        auto const batch = co_await read_readable(rows, only_, after, 20 * keys_at_once);
        if (!batch.is_exact) throw boost::system::system_error(node_errc::object_unknown);
        for (auto row = batch.rows.begin(); row != batch.rows.end();) {
            std::vector<std::string> keys;
            while (keys.size() < keys_at_once && row != batch.rows.end()) keys.push_back((row++)->key);
            auto some = built_;
            some.wish.origin = row_origin::existing_index;
            some.wish.page.limit = SIZE_MAX;
            some.wish.where.push_back(query_expression::among(key_for_query(), std::move(keys)));
            auto const page = co_await rules::read_exactly(some.body());
            all.add(page);
        }
        if (!batch.has_more) break;
        after = batch.rows.back();
    }
    co_return all.finish();
}

awaitable<void> ordered_list::read_groups(response& a) const {
    if (only_ && !examines()) co_return co_await count_allowed(a);
    auto reading = only_ ? groups_of_allowed() : rules::read_exactly(what_);
    auto const page = co_await std::move(reading);
    what_.require_complete(page);
    a.body = gives_ == result::sums ? R"({"groups":)" + service::sums_json(built_, page)
                                    : R"({"counts":)" + service::counts_json(what_.plan(), page);
    a.body += "}\n";
}

awaitable<void> ordered_list::read_count(response& a) const {
    using boost::system::error_code;
    std::size_t count = 0;
    if (only_) {
        wanted_rows none;
        none.skip = SIZE_MAX;
        none.numbers = numbers_in(what_.plan());
        auto const rows = source();
        auto const page = co_await allowed_rows(rows, none, *only_);
        if (page.has_more) co_return a.problem(400, "There are too many rows to check. Add a condition.");
        if (!page.is_exact) throw boost::system::system_error(node_errc::object_unknown);
        count = page.skipped;
    } else {
        count = co_await wait_for<void(error_code, std::size_t)>(asio::use_awaitable, what_.counting());
    }
    a.body = R"({"count":)" + std::to_string(count) + "}\n";
}

awaitable<void> ordered_list::read_rows(response& a) const {
    if (only_) {
        auto const rows = source();
        auto const page = co_await allowed_rows(rows, wanted_, *only_);
        a.body = co_await json_of(page, page.rows.size());
    } else {
        auto page =
            co_await wait_for<void(boost::system::error_code, index_page)>(asio::use_awaitable, what_.reading());
        a.body = co_await json_of(std::move(page));
    }
    a.body += '\n';
}

} // namespace dunlin::web
