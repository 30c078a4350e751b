#include "ordered.hpp"
#include "../../crdt/json/json_text.hpp"
#include "../../crdt/json/value_from_json.hpp"
#include "../../net/explain.hpp"
#include "../call/change_token.hpp"
#include <boost/asio/use_awaitable.hpp>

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

ordered_list::ordered_list(space const& in, served_index const& index, target& t, std::shared_ptr<permit> only)
    : index_(index), what_(in, *index.type, index.field), only_(std::move(only)) {
    link_ = "/v1/" + percent_encoded(t[1]) + "/" + percent_encoded(t[2]) + "?order=" + percent_encoded(index.name());
    auto& range = what_.range();
    if ((range.descending = t.take_switch("descending"))) link_ += "&descending";
    for (char const* name : {"from", "to"}) {
        auto text = t.take(name);
        if (!text) continue;
        std::string problem;
        auto value = value_from_key(index.kind, *text, problem);
        if (!value) t.refuse("'" + std::string(name) + "' is a value of the field, not " + printable(*text) + ".");
        (*name == 'f' ? range.from : range.to) = value;
        link_ += "&" + std::string(name) + "=" + percent_encoded(*text);
    }
    range.limit = t.take_number("limit", 1, rows_max).value_or(rows_usual);
    range.skip = t.take_number("cursor", 0, std::uint64_t(INT64_MAX)).value_or(0);
    link_ += "&limit=" + std::to_string(range.limit);
    auto after = t.take("after");
    if (after) range.after = row_of_cursor(*after, index.name());
    if (after && !range.after) t.refuse("'after' is not from a page in this order. Use `next` as it is.");
    t.finish("order, descending, from, to, limit, after, cursor, watch, reach, deadline");
}

/// The link to the page that begins `skipped` rows behind `row`. If there is no row to name, it begins at `position`.
std::string ordered_list::link_behind(index_row const* row, std::size_t skipped, std::size_t position) const {
    if (!row || row->key.size() + row->value.size() > cursor_row_max)
        return link_ + "&cursor=" + std::to_string(position);
    return link_ + "&after=" + cursor_of_row(*row, index_.name()) +
           (skipped ? "&cursor=" + std::to_string(skipped) : "");
}

std::string ordered_list::json_of(std::vector<index_row> const& rows, std::size_t total,
                                  std::string const& next) const {
    std::string out = "{\"rows\":[";
    for (auto& row : rows) {
        if (&row != &rows.front()) out += ',';
        out += "{\"key\":";
        append_json(row.key, out);
        boost::json::value value;
        value_to_json(index_.kind, row.value, value);
        out.append(",\"value\":").append(json_text(value)).append("}");
    }
    return out + "],\"total\":" + std::to_string(total) + ",\"next\":" + (next.empty() ? "null" : '"' + next + '"') +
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
    if (only_) {
        co_await drop_forbidden(page.rows);
        co_return json_of(page.rows, page.rows.size(), "");
    }
    auto const end = page.first + page.rows.size();
    co_return json_of(page.rows, page.total, end < page.total ? link_behind(&page.rows.back(), 0, end) : "");
}

/// Reads on until the page is full and one more row is allowed, so that neither the page nor its link shows that rows
/// are hidden. A link never names a hidden row.
awaitable<std::string> ordered_list::read_allowed() const {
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
            if (shown.size() == limit) co_return json_of(shown, limit, link_behind(&shown.back(), 0, behind_shown));
            shown.push_back(row);
            behind_shown = position;
        }
        auto const end = page.first + page.rows.size();
        if (end >= page.total) co_return json_of(shown, shown.size(), "");
        looked += page.rows.size();
        if (looked >= rows_looked_max) {
            auto last = shown.empty() ? nullptr : &shown.back();
            co_return json_of(shown, shown.size(), link_behind(last, end - std::min(end, behind_shown), end));
        }
        rest.range().after = page.rows.back();
        rest.range().skip = 0;
        rest.range().limit = rows_max;
    }
}

awaitable<void> ordered_list::read(response& a) const {
    if (only_) {
        a.body = co_await read_allowed();
    } else {
        auto page =
            co_await wait_for<void(boost::system::error_code, index_page)>(asio::use_awaitable, what_.reading());
        a.body = co_await report(std::move(page));
    }
    a.body += '\n';
}

std::unique_ptr<feed> ordered_list::watch() const { return std::make_unique<ordered_feed>(*this, what_); }

} // namespace dunlin::web
