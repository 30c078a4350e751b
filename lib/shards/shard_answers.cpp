#include "shard_answers.hpp"
#include "../../net/explain.hpp"
#include "../any_objects.hpp"
#include "../call/any_waiter.hpp"
#include "../query.hpp"
#include "../schema/shapes.hpp"
#include "../space/listing.hpp"
#include "../space/usage.hpp"
#include <boost/asio/use_awaitable.hpp>

namespace dunlin::sharding {

namespace {
using boost::asio::use_awaitable;
using texts = std::vector<std::string>;
using maybe_text = std::optional<std::string>;

/// Many shards answer at once, and all answers must fit into the queue of a link.
batch small_batch(index_page page, bool has_more) {
    constexpr std::size_t bytes_max = 128 << 10;
    std::size_t count = 0;
    for (std::size_t bytes = 0; count < page.rows.size() && bytes < bytes_max; ++count)
        bytes += page.rows[count].key.size() + page.rows[count].value.size();
    has_more = has_more || count < page.rows.size();
    page.rows.resize(count);
    return {std::move(page), has_more};
}

key_query key_query_in(space const& here, bytes_view arguments) {
    auto const [type, prefix, after, with_objects, limit] =
        decoded<std::string, std::string, std::string, bool, std::uint64_t>(arguments);
    auto const keys = key_query(here, type).prefix(prefix).after(after).limit(limit);
    return with_objects ? keys.with_objects() : keys;
}

object_type& declared_type(space const& here, std::string const& name) {
    auto* const type = here.body()->find_type(name);
    if (!type || !type->known)
        throw boost::system::system_error(
            node_errc::unknown_type, "'" + printable(name) + "' at a holder; call sharded::declare() on every node");
    return *type;
}

query_body index_query_in(space const& here, bytes_view arguments) {
    auto [name, names, group, from, to, descending, after_key, after_value, limit] =
        decoded<std::string, texts, std::string, maybe_text, maybe_text, bool, maybe_text, std::string, std::uint64_t>(
            arguments);
    auto const& type = *declared_type(here, name).ops;
    indexed_fields fields;
    for (auto const& field : names) fields.push_back(indexed_field_named(type, field));
    query_body query(here, type, fields);
    query.range() = {std::move(from), std::move(to), descending, 0, limit, {}, std::move(group)};
    if (after_key) query.range().after = index_row{std::move(*after_key), std::move(after_value)};
    return query;
}

awaitable<std::string> count_here(space here, std::string arguments) {
    auto const keys = key_query_in(here, arguments);
    std::uint64_t const count = co_await keys.count(use_awaitable);
    co_return encoded(count);
}

awaitable<std::string> keys_here(space here, std::string arguments) {
    auto const keys = key_query_in(here, arguments);
    key_page found = co_await keys.read(use_awaitable);
    found.objects.resize(found.keys.size());
    index_page page;
    for (std::size_t k = 0; k < found.keys.size(); ++k)
        page.rows.push_back({std::move(found.keys[k]), std::move(found.objects[k])});
    co_return small_batch(std::move(page), found.has_more).bytes();
}

awaitable<std::string> rows_here(space here, std::string arguments) {
    auto const reading = index_query_in(here, arguments).reading();
    index_page page = co_await wait_for<void(boost::system::error_code, index_page)>(use_awaitable, reading);
    bool const has_more = page.first + page.rows.size() < page.total;
    co_return small_batch(std::move(page), has_more).bytes();
}

awaitable<std::string> object_here(space here, std::string arguments) {
    auto const name = decoded<std::string, std::string>(arguments);
    any_objects const all(here);
    any_ref const found = co_await all.open(std::get<0>(name), std::get<1>(name), use_awaitable);
    co_return encoded(found.exists() ? found.json() : "null");
}

awaitable<std::string> types_here(space here, std::string) {
    any_objects const all(here);
    texts const names = co_await all.types(use_awaitable);
    co_return encoded(names);
}

object_type& type_in(space const& here, std::string const& name) {
    boost::system::error_code unknown;
    auto* const type = known_type(*here.body(), name, unknown);
    if (!type) throw boost::system::system_error(unknown);
    return *type;
}

awaitable<std::string> fields_here(space here, std::string arguments) {
    auto const& type = type_in(here, std::get<0>(decoded<std::string>(arguments)));
    co_return encoded(shapes_json(shapes_of(here.body()->types().registry, *type.ops)));
}

awaitable<std::string> usage_here(space here, std::string arguments) {
    auto const asked = decoded<std::string, std::int64_t>(arguments);
    auto* const type = std::get<0>(asked).empty() ? nullptr : &type_in(here, std::get<0>(asked));
    call_start<std::string> const reading = [&](auto who) {
        auto const h = std::make_shared<any_handler_of<std::string>::type>(handler_of(std::move(who)));
        read_usage(here.body(), type, std::clamp<std::int64_t>(std::get<1>(asked), -1, hash_max),
                   [h](boost::system::error_code ec, std::string json) { std::move (*h)(ec, std::move(json)); });
    };
    std::string const json = co_await wait_for<void(boost::system::error_code, std::string)>(use_awaitable, reading);
    co_return encoded(json);
}

awaitable<std::string> reach_here(space here, std::string arguments) {
    auto const asked = decoded<std::string, std::int64_t>(arguments);
    co_await here.reach(std::get<0>(asked), std::chrono::milliseconds(std::get<1>(asked)), use_awaitable);
    co_return std::string();
}

awaitable<void> stream_pages(space here, std::string arguments, sink send) {
    auto const next = index_query_in(here, arguments).next(std::make_shared<reported_page>());
    for (;;) {
        auto page = co_await wait_for<void(boost::system::error_code, std::optional<index_page>)>(use_awaitable, next);
        if (!page) co_return;
        std::string const bytes = batch{std::move(*page)}.bytes();
        co_await send(bytes);
    }
}

/// The type need not be known yet, because its first object may still come to this shard.
awaitable<void> stream_changes(space here, std::string arguments, sink send) {
    auto& type = here.body()->types().registry.named(std::get<0>(decoded<std::string>(arguments)));
    any_type_watch changes(here.body(), type, object_watch::when::applied);
    for (batch one;;) {
        std::string const bytes = one.bytes();
        co_await send(bytes);
        auto change = co_await changes.next(use_awaitable);
        if (!change) co_return;
        one.page.rows.assign(1, {std::move(change->key), change->erased ? "erased" : ""});
    }
}
} // namespace

std::string key_question::bytes(std::uint64_t limit) const { return encoded(type, prefix, after, with_objects, limit); }

std::string index_name::bytes(index_range const& r) const {
    return encoded(type, fields, r.group, r.from, r.to, r.descending, r.after ? maybe_text(r.after->key) : maybe_text(),
                   r.after ? r.after->value : std::string(), std::uint64_t(r.limit));
}

std::string batch::bytes() const {
    encoder rows;
    for (auto const& row : page.rows) {
        rows.bytes(row.key);
        rows.bytes(row.value);
    }
    return encoded(rows.take(), std::uint64_t(page.first), std::uint64_t(page.total), page.exact, has_more);
}

batch batch::read(bytes_view bytes) {
    auto const [rows, first, total, exact, more] =
        decoded<std::string, std::uint64_t, std::uint64_t, bool, bool>(bytes);
    batch found{{{}, first, total, exact}, more};
    decoder in(rows);
    while (in.ok() && !in.done()) {
        auto& row = found.page.rows.emplace_back();
        row.key = in.bytes();
        row.value = in.bytes();
    }
    if (!in.ok() || (more && rows.empty())) throw_other_types();
    return found;
}

void offer_answers(offers& to) {
    to.functions.insert({{"dunlin.count", count_here},
                         {"dunlin.keys", keys_here},
                         {"dunlin.rows", rows_here},
                         {"dunlin.object", object_here},
                         {"dunlin.types", types_here},
                         {"dunlin.fields", fields_here},
                         {"dunlin.usage", usage_here},
                         {"dunlin.reach", reach_here}});
    to.streams.insert({{"dunlin.pages", stream_pages}, {"dunlin.changes", stream_changes}});
}

} // namespace dunlin::sharding
