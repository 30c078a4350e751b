#include "ordered.hpp"
#include "../../crdt/json/json_text.hpp"
#include "../../crdt/json/value_from_json.hpp"
#include "../../net/explain.hpp"
#include "../call/change_token.hpp"
#include "../service/operations.hpp"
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

awaitable<row_batch> read_by_value(query_body what, std::optional<index_row> after, std::size_t count) {
    what.range().after = std::move(after);
    what.range().skip = 0;
    what.range().limit = count;
    auto page = co_await wait_for<void(boost::system::error_code, index_page)>(asio::use_awaitable, what.reading());
    row_batch batch;
    batch.has_more = page.first + page.rows.size() < page.total;
    batch.is_exact = page.exact;
    batch.rows = std::move(page.rows);
    co_return batch;
}
} // namespace

bool asks_for_index(target const& t) {
    return std::ranges::any_of(t.parameters(),
                               [](auto const& p) { return p.first == "order" || p.first.starts_with("where."); });
}

served_index const* index_for(target& t, std::deque<served_index> const& allowed) {
    auto const order = t.take("order");
    std::set<std::string> wanted;
    for (auto const& [name, value] : t.parameters())
        if (name.starts_with("where.")) wanted.insert(name.substr(name.find('.') + 1));
    if (order) wanted.insert(*order);
    for (auto const& one : allowed) {
        std::set<std::string> fields;
        for (std::size_t k = 0; k < one.fields.size(); ++k) fields.insert(one.name(k));
        if (one.type->name() == t[2] && fields == wanted && (!order || one.name() == *order)) return &one;
    }
    std::string names;
    for (auto const& name : wanted) names += (names.empty() ? "'" : " and '") + printable(name) + "'";
    t.refuse("Objects cannot be " + std::string(order ? "ordered" : "selected") + " by " + names +
             ": the program allows that with gateway::order_by().");
    return nullptr;
}

/// Also adds the parameter to the link.
std::optional<std::string> ordered_list::take_value(target& t, std::string const& parameter, char kind) {
    auto const text = t.take(parameter);
    if (!text) return std::nullopt;
    std::string problem;
    auto value = value_from_key(kind, *text, problem);
    if (!value) t.refuse("'" + printable(parameter) + "' is a value of the field, not " + printable(*text) + ".");
    link_ += "&" + percent_encoded(parameter) + "=" + percent_encoded(*text);
    return value;
}

ordered_list::ordered_list(query_scope const& in, served_index const& index, target& t, std::shared_ptr<permit> only)
    : index_(index), in_(in), what_(in, *index.type, index.fields), only_(std::move(only)) {
    link_ = "/v1/" + percent_encoded(t[1]) + "/" + percent_encoded(t[2]) + "?order=" + percent_encoded(index.name());
    auto& range = what_.range();
    if ((range.descending = t.take_switch("descending"))) link_ += "&descending";
    if ((with_objects_ = t.take_switch("objects"))) link_ += "&objects";
    encoder group;
    for (std::size_t k = 0; k + 1 < index.fields.size(); ++k)
        group.bytes(take_value(t, "where." + index.name(k), index.kinds[k]).value_or(""));
    range.group = group.take();
    range.from = range.to = take_value(t, "where." + index.name(), index.kinds.back());
    if (!range.from) {
        range.from = take_value(t, "from", index.kinds.back());
        range.to = take_value(t, "to", index.kinds.back());
    }
    range.limit = t.take_number("limit", 1, rows_max).value_or(rows_usual);
    range.skip = t.take_number("cursor", 0, std::uint64_t(INT64_MAX)).value_or(0);
    link_ += "&limit=" + std::to_string(range.limit);
    auto after = t.take("after");
    if (after) range.after = row_of_cursor(*after, index.name());
    if (after && !range.after) t.refuse("'after' is not from a page in this order. Use `next` as it is.");
    wanted_ = {range.after, range.skip, range.limit, after ? link_ + "&after=" + percent_encoded(*after) : link_,
               t.take("resume").value_or("")};
    t.finish("order, where.FIELD, descending, from, to, objects, limit, after, cursor, watch, reach, deadline");
}

/// The link to what follows the first `rows` of the page. If there is no row to name, it counts from this page's start.
std::string ordered_list::link_behind(allowed_page const& page, std::size_t rows) const {
    if (rows == 0) return wanted_.listing + link_position(wanted_.skip, page.resume);
    auto const& last = page.rows[rows - 1];
    if (last.key.size() + last.value.size() > cursor_row_max)
        return wanted_.listing + link_position(wanted_.skip + rows, wanted_.resume);
    return link_ + "&after=" + cursor_of_row(last, index_.name());
}

/// An object is null if the client may not read it, or if it was erased meanwhile. A large page ends early.
awaitable<std::string> ordered_list::json_of(allowed_page page, std::size_t total) const {
    constexpr std::size_t bytes_max = 4 << 20;
    if (!page.is_exact) throw boost::system::system_error(node_errc::object_unknown);
    auto const& rows = page.rows;
    auto next = page.has_more ? link_behind(page, rows.size()) : "";
    std::string out = "{\"rows\":[";
    for (auto& row : rows) {
        if (out.size() > bytes_max && with_objects_) {
            next = link_behind(page, std::size_t(&row - rows.data()));
            break;
        }
        if (&row != &rows.front()) out += ',';
        out += "{\"key\":";
        append_json(row.key, out);
        boost::json::value value;
        value_to_json(index_.kinds.back(), row.value, value);
        out.append(",\"value\":").append(json_text(value));
        if (with_objects_) {
            bool is_allowed = true;
            if (only_) is_allowed = co_await only_->allows_reading(row.key);
            std::string object = "null";
            service::object_request const one{index_.type->name(), row.key};
            if (is_allowed) object = co_await service::get(in_, one);
            out.append(",\"object\":").append(object);
        }
        out += '}';
    }
    out += "],\"total\":" + std::to_string(total) + ",\"next\":" + (next.empty() ? "null" : '"' + next + '"');
    co_return out + '}';
}

awaitable<std::string> ordered_list::json_of(index_page page) const {
    bool const has_more = page.first + page.rows.size() < page.total;
    return json_of({{std::move(page.rows), {}, has_more, page.exact}, 0, {}}, page.total);
}

row_source ordered_list::source() const { return std::bind_front(read_by_value, what_); }

awaitable<void> ordered_list::read(response& a) const {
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
