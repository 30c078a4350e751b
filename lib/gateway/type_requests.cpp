#include "type_requests.hpp"
#include "../call/any_waiter.hpp"
#include "../schema/shapes.hpp"
#include "../shards/shard_queries.hpp"
#include "../space/listing.hpp"
#include "../space/usage.hpp"
#include <boost/asio/use_awaitable.hpp>

namespace dunlin::web {

namespace {
constexpr std::size_t keys_usual = 100, keys_max = 1000;
constexpr std::size_t keys_looked_max = 10'000; // for one request, the program is asked about so many keys at most

struct shown_keys {
    key_page page;
    std::size_t hidden = 0; // keys behind the last shown one, which the next page skips
};

/// Reads on until the page is full and one more key is allowed, so that the page does not show that keys are hidden.
awaitable<shown_keys> allowed_keys(key_query query, std::size_t limit, std::size_t skip, permit const& only) {
    shown_keys shown;
    for (std::size_t looked = 0, bytes = 0;;) {
        auto page = co_await query.read(boost::asio::use_awaitable);
        for (std::size_t k = 0; k < page.keys.size(); ++k) {
            bool is_allowed = false;
            if (skip) {
                --skip;
            } else {
                ++looked;
                is_allowed = co_await only.allows_key(page.keys[k]);
            }
            shown.page.has_more = is_allowed && (shown.page.keys.size() == limit || bytes > (4 << 20));
            if (shown.page.has_more) shown.hidden = 0;
            if (shown.page.has_more) co_return shown;
            shown.hidden = is_allowed ? 0 : shown.hidden + 1;
            if (!is_allowed) continue;
            shown.page.keys.push_back(page.keys[k]);
            if (page.objects.empty()) continue;
            bool const may_read = co_await only.allows_reading(page.keys[k]);
            bytes += shown.page.objects.emplace_back(may_read ? std::move(page.objects[k]) : "null").size();
        }
        shown.page.has_more = page.has_more;
        if (!page.has_more || looked >= keys_looked_max) co_return shown;
        query = query.after(page.keys.back()).limit(keys_max);
    }
}

awaitable<void> list_in_key_order(query_scope const& in, target& t, permit const* only, response& a) {
    auto const prefix = t.take("prefix").value_or("");
    auto after = t.take("after").value_or("");
    bool const with_objects = t.take_switch("objects");
    auto const limit = t.take_number("limit", 1, keys_max).value_or(keys_usual);
    auto const skip = only ? t.take_number("cursor", 0, std::uint64_t(INT64_MAX)).value_or(0) : 0;
    t.finish("prefix, after, objects, limit, count, reach, deadline");
    if (t.why()) co_return a.problem(t.why());
    auto query = key_query(in, std::string(t[2])).prefix(prefix).after(after).limit(limit + (only ? 1 : 0));
    if (with_objects) query = query.with_objects();
    shown_keys shown;
    if (only)
        shown = co_await allowed_keys(query, limit, skip, *only);
    else
        shown.page = co_await query.read(boost::asio::use_awaitable);
    a.body += R"({"keys":[)";
    for (auto const& key : shown.page.keys) {
        if (&key != &shown.page.keys.front()) a.body += ',';
        append_json(after = key, a.body);
    }
    if (with_objects) a.body += R"(],"objects":[)";
    for (auto const& o : shown.page.objects) a.body.append(&o == &shown.page.objects.front() ? "" : ",").append(o);
    auto const next = "\"/v1/" + percent_encoded(t[1]) + "/" + percent_encoded(t[2]) +
                      "?prefix=" + percent_encoded(prefix) + (with_objects ? "&objects" : "") +
                      "&limit=" + std::to_string(limit) + "&after=" + percent_encoded(after) +
                      (shown.hidden ? "&cursor=" + std::to_string(shown.hidden) : "") + '"';
    a.body += R"(],"next":)" + (shown.page.has_more ? next : "null") + "}\n";
}

awaitable<void> count_keys(query_scope const& in, target& t, permit const* only, response& a) {
    auto const query = key_query(in, std::string(t[2])).prefix(t.take("prefix").value_or("")).limit(keys_max);
    t.finish("prefix, count, reach, deadline");
    if (t.why()) co_return a.problem(t.why());
    std::size_t count = 0;
    if (only) {
        auto const shown = co_await allowed_keys(query, SIZE_MAX, 0, *only);
        if (shown.page.has_more) co_return a.problem(400, "There are too many keys to check. Give a longer prefix.");
        count = shown.page.keys.size();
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

bool is_type_request(target const& t) {
    return std::ranges::any_of(std::array{"prefix", "after", "objects", "count", "fields", "usage"},
                               [&](char const* name) { return t.has(name); });
}

awaitable<void> answer_type_request(query_scope in, target& t, std::shared_ptr<permit> only, response& a) {
    auto const answer = t.has("fields") || t.has("usage") ? describe_type
                        : t.take_switch("count")          ? count_keys
                                                          : list_in_key_order;
    co_await answer(in, t, only.get(), a);
}

} // namespace dunlin::web
