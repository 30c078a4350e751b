#include "type_requests.hpp"
#include "../../crdt/json/json_text.hpp"
#include "../service/calls/keys.hpp"
#include "../space/listing.hpp"
#include "allowed_rows.hpp"
#include <boost/asio/use_awaitable.hpp>
#include <boost/json/parse.hpp>

namespace dunlin::web {

namespace {
constexpr std::size_t keys_usual = 100, keys_max = 1000;

awaitable<row_batch> read_by_key(query_scope in, service::keys_request r, std::optional<index_row> after,
                                 std::size_t count) {
    if (after) r.after = after->key;
    r.limit = count;
    key_page page = co_await service::list_keys(in, r);
    row_batch batch;
    for (auto& key : page.keys) batch.rows.push_back({std::move(key), {}});
    batch.objects = std::move(page.objects);
    batch.has_more = page.has_more;
    co_return batch;
}

/// In the order of the hashes, the value of a row is its hash.
index_row row_at_hash(std::uint64_t hash, std::string key = {}) {
    encoder value;
    value.u64(hash);
    return {std::move(key), value.take()};
}

std::int64_t hash_of_row(index_row row) {
    row.value.resize(sizeof(std::uint64_t)); // a bookmark has only the first bytes
    return std::int64_t(decoder(row.value).u64());
}

awaitable<row_batch> read_by_hash(space in, std::string type, std::optional<index_row> after, std::size_t count) {
    any_objects const all(in);
    listed_keys page;
    if (after) page.second.after = hash_of_row(*after);
    while (page.first.empty() && !page.second.end) // erased objects take room in a page
        page = co_await all.list(type, page.second, count, boost::asio::use_awaitable);
    row_batch batch;
    for (auto const& key : page.first) batch.rows.push_back(row_at_hash(object_hash(type, key), key));
    batch.has_more = !page.second.end;
    co_return batch;
}

awaitable<allowed_page> page_of_keys(row_source const& read, wanted_rows const& wanted, permit const* only) {
    if (only) co_return co_await allowed_rows(read, wanted, *only);
    allowed_page page;
    row_batch& all = page;
    all = co_await read(wanted.after, wanted.limit);
    co_return page;
}

void show_keys(row_batch const& page, bool with_objects, std::string const& next, response& a) {
    a.body += R"({"keys":[)";
    for (auto const& row : page.rows) {
        if (&row != &page.rows.front()) a.body += ',';
        append_json(row.key, a.body);
    }
    if (with_objects) a.body += R"(],"objects":[)";
    for (auto const& o : page.objects) a.body.append(&o == &page.objects.front() ? "" : ",").append(o);
    a.body += R"(],"next":)" + (page.has_more ? '"' + next + '"' : "null") + "}\n";
}

std::string path_of_type(target const& t) { return "/v1/" + percent_encoded(t[1]) + "/" + percent_encoded(t[2]); }

awaitable<void> list_in_hash_order(query_scope const& in, target& t, permit const* only, response& a) {
    wanted_rows wanted;
    wanted.keeps_ties = true;
    if (auto const hash = t.take_number("cursor", 0, std::uint64_t(INT64_MAX))) wanted.after = row_at_hash(*hash);
    wanted.limit = t.take_number("limit", 1, keys_max).value_or(keys_usual);
    wanted.resume = t.take("resume").value_or("");
    t.finish("cursor, limit, prefix, after, objects, count, fields, usage, order, where.FIELD, watch, reach, deadline");
    if (t.why()) co_return a.problem(t.why());
    auto const link = path_of_type(t) + "?limit=" + std::to_string(wanted.limit);
    auto const behind = [&](index_row const& row) { return link + "&cursor=" + std::to_string(hash_of_row(row)); };
    wanted.listing = wanted.after ? behind(*wanted.after) : link;
    row_source const read = std::bind_front(read_by_hash, in.in(), std::string(t[2]));
    auto const page = co_await page_of_keys(read, wanted, only);
    auto const next = page.rows.empty() ? wanted.listing + link_position(0, page.resume) : behind(page.rows.back());
    show_keys(page, false, next, a);
}

awaitable<void> list_in_key_order(query_scope const& in, target& t, permit const* only, response& a) {
    auto const prefix = t.take("prefix").value_or(""), after = t.take("after").value_or("");
    bool const with_objects = t.take_switch("objects");
    wanted_rows wanted;
    wanted.limit = t.take_number("limit", 1, keys_max).value_or(keys_usual);
    if (only) wanted.skip = t.take_number("cursor", 0, std::uint64_t(INT64_MAX)).value_or(0);
    wanted.resume = t.take("resume").value_or("");
    t.finish("prefix, after, objects, limit, count, reach, deadline");
    if (t.why()) co_return a.problem(t.why());
    auto const link = path_of_type(t) + "?prefix=" + percent_encoded(prefix) + (with_objects ? "&objects" : "") +
                      "&limit=" + std::to_string(wanted.limit) + "&after=";
    wanted.listing = link + percent_encoded(after);
    service::keys_request const r{std::string(t[2]), prefix, after, with_objects};
    if (service::lists_numbers(in, r)) wanted.numbers = sorted_numbers::keys;
    row_source const read = std::bind_front(read_by_key, in, r);
    auto const page = co_await page_of_keys(read, wanted, only);
    auto const next = page.rows.empty() ? wanted.listing + link_position(wanted.skip, page.resume)
                                        : link + percent_encoded(page.rows.back().key);
    show_keys(page, with_objects, next, a);
}

awaitable<void> show_count(query_scope const& in, target& t, permit const* only, response& a) {
    service::keys_request const r{std::string(t[2]), t.take("prefix").value_or(""), {}};
    t.finish("prefix, count, reach, deadline");
    if (t.why()) co_return a.problem(t.why());
    std::size_t count = 0;
    if (only) {
        wanted_rows none;
        none.skip = SIZE_MAX;
        row_source const read = std::bind_front(read_by_key, in, r);
        auto const page = co_await allowed_rows(read, none, *only);
        if (page.has_more) co_return a.problem(400, "There are too many keys to check. Give a longer prefix.");
        count = page.skipped;
    } else {
        service::count_request const all{r};
        count = co_await service::ask(in, all);
    }
    a.body += R"({"count":)" + std::to_string(count) + "}\n";
}

constexpr char describing_parameters[] = "fields, or usage and cursor; reach, deadline";

awaitable<void> show_fields(query_scope const& in, target& t, permit const*, response& a) {
    t.take("fields");
    t.finish(describing_parameters);
    if (t.why()) co_return a.problem(t.why());
    service::fields_request const r{std::string(t[2])};
    auto const json = co_await service::ask(in, r);
    a.body = R"({"fields":)" + json + "}\n";
}

awaitable<std::string> without_hidden_keys(std::string usage, permit const& only) {
    auto step = boost::json::parse(usage);
    auto& largest = step.at("largest").as_array();
    auto const all = std::exchange(largest, boost::json::array());
    for (auto const& one : all) {
        bool const is_allowed = co_await only.allows_key(std::string(one.at("key").as_string()));
        if (is_allowed) largest.push_back(one);
    }
    co_return json_text(step);
}

awaitable<void> show_usage(query_scope const& in, target& t, permit const* only, response& a) {
    service::usage_request r{std::string(t[2])};
    t.take("usage");
    if (auto const cursor = t.take_number("cursor", 0, INT64_MAX)) r.cursor = std::int64_t(*cursor);
    t.finish(describing_parameters);
    if (t.why()) co_return a.problem(t.why());
    bool is_allowed = true;
    if (only) is_allowed = co_await only->allows_inspecting_all(); // the sums include the objects of all users
    if (!is_allowed) throw permit::refusal();
    a.body = co_await service::ask(in, r);
    if (only) a.body = co_await without_hidden_keys(std::move(a.body), *only);
    a.body += '\n';
}
} // namespace

awaitable<void> answer_type_request(query_scope in, target& t, std::shared_ptr<permit> only, response& a) {
    // Holders list only by key.
    bool const is_by_key = in.shards() || t.has("prefix") || t.has("after") || t.has("objects") || t.has("count");
    auto const answer = t.has("usage")           ? show_usage
                        : t.has("fields")        ? show_fields
                        : t.take_switch("count") ? show_count
                        : is_by_key              ? list_in_key_order
                                                 : list_in_hash_order;
    co_await answer(in, t, only.get(), a);
}

} // namespace dunlin::web
