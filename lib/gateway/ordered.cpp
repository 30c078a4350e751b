#include "ordered.hpp"
#include "../../crdt/json/json_text.hpp"
#include "../../crdt/json/value_from_json.hpp"
#include "../../net/explain.hpp"
#include <boost/asio/use_awaitable.hpp>

namespace dunlin::web {

namespace asio = boost::asio;

namespace {
constexpr std::size_t rows_usual = 100, rows_max = 1000;

class ordered_feed final : public feed {
    ordered_list const list_;
    query_body const what_;
    std::shared_ptr<reported_page> reported_ = std::make_shared<reported_page>();
    index_page rows_;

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
        if (found) rows_ = std::move(*found);
        co_return found.has_value();
    }
    awaitable<void> read(std::string& out) override {
        list_.append(rows_, out);
        co_return;
    }
};
} // namespace

ordered_list::ordered_list(space const& in, served_index const& index, target& t)
    : index_(index), what_(in, *index.type, index.field) {
    link_ = "/v1/" + percent_encoded(t[1]) + "/" + percent_encoded(t[2]) + "?order=" + percent_encoded(index.name());
    auto& range = what_.range();
    if ((range.descending = t.take("descending").has_value())) link_ += "&descending";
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
    t.finish("order, descending, from, to, limit, cursor, watch");
}

void ordered_list::append(index_page const& page, std::string& out) const {
    out += "{\"rows\":[";
    for (auto& row : page.rows) {
        if (&row != &page.rows.front()) out += ',';
        out += "{\"key\":";
        append_json(row.key, out);
        boost::json::value value;
        value_to_json(index_.kind, row.value, value);
        out.append(",\"value\":").append(json_text(value)).append("}");
    }
    auto end = page.first + page.rows.size();
    out += "],\"total\":" + std::to_string(page.total) + ",\"next\":";
    out += end < page.total ? "\"" + link_ + "&cursor=" + std::to_string(end) + "\"}" : "null}";
}

awaitable<void> ordered_list::read(response& a) const {
    auto page = co_await wait_for<void(boost::system::error_code, index_page)>(asio::use_awaitable, what_.reading());
    append(page, a.body);
    a.body += '\n';
}

std::unique_ptr<feed> ordered_list::watch() const { return std::make_unique<ordered_feed>(*this, what_); }

} // namespace dunlin::web
