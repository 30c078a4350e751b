#include "ordered.hpp"
#include "../../crdt/json/json_text.hpp"
#include "../../crdt/json/value_from_json.hpp"
#include "../../net/explain.hpp"
#include "../call/change_token.hpp"
#include <boost/asio/use_awaitable.hpp>
#include <set>

namespace dunlin::web {

namespace asio = boost::asio;

namespace {
constexpr std::size_t rows_usual = 100, rows_max = 1000;
constexpr std::size_t rows_looked_max = 10'000; // for one page, the program is asked about so many rows at most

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

class ordered_feed final : public feed {
    ordered_list const list_;
    query_body const what_;
    std::shared_ptr<reported_page> reported_ = std::make_shared<reported_page>();
    std::string json_;

public:
    ordered_feed(ordered_list list, query_body what) : list_(std::move(list)), what_(std::move(what)) {}

    /// Runs the query once and discards the rows. This throws if the index cannot be built, so the client gets an error
    /// before the watch begins.
    awaitable<void> begin() override {
        co_await wait_for<void(boost::system::error_code, index_page)>(asio::use_awaitable, what_.reading());
    }
    awaitable<bool> changed() override {
        using answer = void(boost::system::error_code, std::optional<index_page>);
        auto found = co_await wait_for<answer>(asio::use_awaitable, what_.next(reported_));
        if (found) json_ = co_await list_.report(std::move(*found));
        co_return found.has_value();
    }
    awaitable<void> read(std::string& out) override {
        out += json_;
        co_return;
    }
};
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
    t.finish("order, where.FIELD, descending, from, to, objects, limit, after, cursor, watch, reach, deadline");
}

/// The link to the page that begins `skipped` rows behind `row`. If there is no row to name, it begins at `position`.
std::string ordered_list::link_behind(index_row const* row, std::size_t skipped, std::size_t position) const {
    if (!row || row->key.size() + row->value.size() > cursor_row_max)
        return link_ + "&cursor=" + std::to_string(position);
    return link_ + "&after=" + cursor_of_row(*row, index_.name()) +
           (skipped ? "&cursor=" + std::to_string(skipped) : "");
}

/// An object is null if the client may not read it, or if it was erased meanwhile. A large page ends early.
awaitable<std::string> ordered_list::json_of(std::vector<index_row> rows, std::size_t total, std::string next) const {
    constexpr std::size_t bytes_max = 4 << 20;
    std::string out = "{\"rows\":[";
    for (auto& row : rows) {
        if (out.size() > bytes_max && with_objects_) {
            next = link_behind(&row - 1, 0, what_.range().skip + std::size_t(&row - rows.data()));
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
            if (is_allowed) object = co_await read_object(in_, index_.type->name(), row.key);
            out.append(",\"object\":").append(object);
        }
        out += '}';
    }
    co_return out + "],\"total\":" + std::to_string(total) + ",\"next\":" + (next.empty() ? "null" : '"' + next + '"') +
        "}";
}

awaitable<void> ordered_list::drop_forbidden(std::vector<index_row>& rows) const {
    auto all = std::exchange(rows, {});
    for (auto& row : all) {
        bool is_allowed = co_await only_->allows_key(row.key);
        if (is_allowed) rows.push_back(std::move(row));
    }
}

awaitable<std::string> ordered_list::report(index_page page) const {
    auto const end = page.first + page.rows.size();
    auto const next = !only_ && end < page.total ? link_behind(&page.rows.back(), 0, end) : "";
    if (only_) co_await drop_forbidden(page.rows);
    auto const total = only_ ? page.rows.size() : page.total;
    auto json = json_of(std::move(page.rows), total, next);
    co_return co_await std::move(json);
}

/// Reads on until the page is full and one more row is allowed, so that neither the page nor its link shows that rows
/// are hidden. A link never names a hidden row.
awaitable<ordered_list::page_of> ordered_list::read_allowed() const {
    auto rest = what_;
    auto const limit = rest.range().limit++;
    std::vector<index_row> shown;
    std::size_t behind_shown = 0; // the position behind the last of them
    for (std::size_t looked = 0;;) {
        auto page = co_await wait_for<void(boost::system::error_code, index_page)>(asio::use_awaitable, rest.reading());
        for (auto position = page.first; auto& row : page.rows) {
            bool is_allowed = co_await only_->allows_key(row.key);
            ++position;
            if (!is_allowed) continue;
            if (shown.size() == limit) co_return page_of{shown, link_behind(&shown.back(), 0, behind_shown)};
            shown.push_back(row);
            behind_shown = position;
        }
        auto const end = page.first + page.rows.size();
        if (end >= page.total) co_return page_of{shown, ""};
        looked += page.rows.size();
        if (looked >= rows_looked_max) {
            auto last = shown.empty() ? nullptr : &shown.back();
            co_return page_of{shown, link_behind(last, end - std::min(end, behind_shown), end)};
        }
        rest.range().after = page.rows.back();
        rest.range().skip = 0;
        rest.range().limit = rows_max;
    }
}

awaitable<void> ordered_list::read(response& a) const {
    if (only_) {
        auto const allowed = co_await read_allowed();
        a.body = co_await json_of(allowed.first, allowed.first.size(), allowed.second);
    } else {
        auto page =
            co_await wait_for<void(boost::system::error_code, index_page)>(asio::use_awaitable, what_.reading());
        a.body = co_await report(std::move(page));
    }
    a.body += '\n';
}

std::unique_ptr<feed> ordered_list::watch() const { return std::make_unique<ordered_feed>(*this, what_); }

} // namespace dunlin::web
