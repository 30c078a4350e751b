#include "type_requests.hpp"
#include "../call/any_waiter.hpp"
#include "../schema/shapes.hpp"
#include "../shards/shard_queries.hpp"
#include "../space/listing.hpp"
#include "../space/usage.hpp"
#include "allowed_rows.hpp"
#include <boost/asio/use_awaitable.hpp>

namespace dunlin::web {

namespace {
constexpr std::size_t keys_usual = 100, keys_max = 1000;

awaitable<row_batch> read_by_key(key_query query) {
    key_page page = co_await query.read(boost::asio::use_awaitable);
    row_batch batch;
    for (auto& key : page.keys) batch.rows.push_back({std::move(key), {}});
    batch.objects = std::move(page.objects);
    batch.has_more = page.has_more;
    co_return batch;
}

row_source rows_by_key(key_query const& query) {
    return [query](std::optional<index_row> const& after, std::size_t count) {
        return read_by_key((after ? query.after(after->key) : query).limit(count));
    };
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
    auto const query = key_query(in, std::string(t[2])).prefix(prefix).after(after);
    auto const read = rows_by_key(with_objects ? query.with_objects() : query);
    auto const page = co_await page_of_keys(read, wanted, only);
    auto const next = page.rows.empty() ? wanted.listing + link_position(wanted.skip, page.resume)
                                        : link + percent_encoded(page.rows.back().key);
    show_keys(page, with_objects, next, a);
}

awaitable<void> count_keys(query_scope const& in, target& t, permit const* only, response& a) {
    auto const query = key_query(in, std::string(t[2])).prefix(t.take("prefix").value_or(""));
    t.finish("prefix, count, reach, deadline");
    if (t.why()) co_return a.problem(t.why());
    std::size_t count = 0;
    if (only) {
        wanted_rows none;
        none.skip = SIZE_MAX;
        auto const read = rows_by_key(query);
        auto const page = co_await allowed_rows(read, none, *only);
        if (page.has_more) co_return a.problem(400, "There are too many keys to check. Give a longer prefix.");
        count = page.skipped;
    } else {
        count = co_await query.count(boost::asio::use_awaitable);
    }
    a.body += R"({"count":)" + std::to_string(count) + "}\n";
}

/// The fields of the type, or with `usage_after` a step of its usage.
call_start<std::string> describing(space const& in, std::string const& name, std::optional<std::int64_t> usage_after) {
    return [=](auto who) {
        auto const h = std::make_shared<any_handler_of<std::string>::type>(handler_of(std::move(who)));
        auto const answer = [h](boost::system::error_code ec, std::string json) {
            std::move (*h)(ec, std::move(json));
        };
        when_ready(in, [=, body = in.body()](boost::system::error_code ec) {
            auto* const type = ec ? nullptr : known_type(*body, name, ec);
            if (type && usage_after) return read_usage(body, type, *usage_after, answer);
            answer(ec, type ? R"({"fields":)" + shapes_json(shapes_of(body->types().registry, *type->ops)) + "}" : "");
        });
    };
}

awaitable<void> describe_type(query_scope const& in, target& t, permit const* only, response& a) {
    std::optional<std::int64_t> after;
    if (t.take("usage")) {
        auto const cursor = t.take_number("cursor", 0, in.shards() ? std::uint64_t(INT64_MAX) : hash_max);
        after = cursor ? std::int64_t(*cursor) : -1;
    } else {
        t.take("fields");
    }
    t.finish("fields, or usage and cursor; reach, deadline");
    if (t.why()) co_return a.problem(t.why());
    bool is_allowed = true;
    if (only && after) is_allowed = co_await only->allows(access::inspect); // the usage names keys of all users
    if (!is_allowed) throw permit::refusal();
    std::string const type(t[2]);
    auto reading = !in.shards() ? wait_for<void(boost::system::error_code, std::string)>(
                                      boost::asio::use_awaitable, describing(in.in(), type, after))
                   : after ? sharding::read_usage(*in.shards(), type, *after)
                           : sharding::read_fields(*in.shards(), type);
    a.body = co_await std::move(reading);
    a.body += '\n';
}
} // namespace

awaitable<void> answer_type_request(query_scope in, target& t, std::shared_ptr<permit> only, response& a) {
    bool const is_by_key = in.shards() || t.has("prefix") || t.has("after") || t.has("objects") || t.has("count");
    auto const answer = t.has("fields") || t.has("usage") ? describe_type
                        : t.take_switch("count")          ? count_keys
                        : is_by_key                       ? list_in_key_order
                                                          : list_in_hash_order;
    co_await answer(in, t, only.get(), a);
}

} // namespace dunlin::web
