// How each read crosses shards: first the side of the caller, then the place, then the side of the holder.
//
// A read is the shard function of its name. Its request and its result are values of sharding::encoded(), or a batch.
#include "../../../crdt/json/json_text.hpp"
#include "../../../crdt/json/parse_json.hpp"
#include "../../../net/explain.hpp"
#include "../../call/awaited.hpp"
#include "../../node/node_body.hpp"
#include "../../shards/placement.hpp"
#include "../../space/core/object/snapshots.hpp"
#include "../in_space/space_place.hpp"
#include "../rules/steps.hpp"
#include "shard_queries.hpp"
#include "shard_tokens.hpp"
#include "shards_place.hpp"
#include <boost/json/parse.hpp>
#include <set>

namespace dunlin::service {

namespace {
using boost::system::system_error;
using sharding::address, sharding::batch, sharding::decoded, sharding::encoded, sharding::index_query;
using texts = std::vector<std::string>;

template <class T> T value_in(bytes_view bytes) { return std::get<0>(decoded<T>(bytes)); }

template <class Request> std::string as_bytes(Request& r) { return sharding::encoded_parts(r.sent()); }

template <class Request> awaitable<std::string> by_key(address in, Request r) {
    auto const bytes = co_await read_shard(in, shard_of(in, r.key), r.name, as_bytes(r));
    co_return value_in<std::string>(bytes);
}

awaitable<std::string> by_key_when_reached(address in, reached_request r) {
    auto const patience = std::chrono::milliseconds(r.deadline_ms) + sharding::query_time;
    auto const bytes = co_await sharding::call(in, shard_of(in, r.key), r.name, as_bytes(r), patience);
    co_return value_in<std::string>(bytes);
}

awaitable<std::string> by_key_while_held(address in, watch_request r) {
    try {
        auto const bytes = co_await sharding::call(in, shard_of(in, r.key), r.name, as_bytes(r), change_patience);
        co_return value_in<std::string>(bytes);
    } catch (system_error const& e) {
        if (e.code() != node_errc::unknown_outcome) throw;
    }
    co_return std::string();
}

awaitable<std::string> each_row_by_key(address in, import_request r) {
    namespace json = boost::json;
    struct share {
        json::array rows;
        std::vector<std::size_t> places; // among all rows
    };
    std::map<std::uint32_t, share> shares;
    boost::system::error_code no_json;
    auto all = parse_json(r.rows, no_json);
    for (std::size_t place = 0; auto& row : all.as_array()) {
        auto& to = shares[sharding::shard_of(in, row.at(0).as_string())];
        to.rows.push_back(std::move(row));
        to.places.push_back(place++);
    }
    sharding::shard_texts questions, answers;
    for (auto const& [shard, one] : shares) {
        r.rows = json_text(one.rows);
        questions[shard] = as_bytes(r);
    }
    try {
        answers = co_await ask_each(in, r.name, std::move(questions), !r.writes());
    } catch (system_error const& e) {
        if (!r.writes()) throw;
        throw std::runtime_error("other shards may have taken their rows, but at one: " + text_of(e));
    }
    json::object sums{{"created", 0}, {"skipped", 0}, {"empty", 0}}, first_wrong;
    json::array names;
    std::optional<std::size_t> stranger;
    for (auto const& [shard, one] : shares) {
        auto found = parse_json(value_in<std::string>(answers.at(shard)), no_json).as_object();
        if (!found.contains("row")) {
            for (auto& sum : sums) sum.value().as_int64() += found.at(sum.key()).to_number<std::int64_t>();
            if (found.contains("stranger")) stranger = one.places.at(found["stranger"].to_number<std::size_t>());
            if (!found.contains("names")) continue;
            for (auto& name : found["names"].as_array()) {
                name.at(0) = one.places.at(name.at(0).to_number<std::size_t>());
                names.push_back(std::move(name));
            }
            continue;
        }
        auto const place = one.places.at(found["row"].to_number<std::size_t>());
        found["row"] = place;
        if (first_wrong.empty() || place < first_wrong["row"].to_number<std::size_t>()) first_wrong = std::move(found);
    }
    if (stranger) sums["stranger"] = *stranger;
    if (!names.empty()) sums["names"] = std::move(names);
    co_return json_text(first_wrong.empty() ? sums : first_wrong);
}

awaitable<texts> union_of_all(address in, types_request r) {
    auto const found = co_await ask_all(in, r.name, as_bytes(r));
    std::set<std::string> all;
    for (auto const& [shard, bytes] : found)
        for (auto const& type : value_in<texts>(bytes)) all.insert(type);
    co_return texts(all.begin(), all.end());
}

/// A shard knows only the fields that were declared or written there.
awaitable<std::string> longest_of_all(address in, fields_request r) {
    auto const found = co_await ask_all(in, r.name, as_bytes(r));
    auto const longest = std::ranges::max_element(found, {}, [](auto const& one) { return one.second.size(); });
    co_return value_in<std::string>(longest->second);
}

awaitable<std::size_t> sum_of_all(address in, count_request r) {
    auto const found = co_await ask_all(in, r.name, as_bytes(r));
    std::size_t sum = 0;
    for (auto const& [shard, bytes] : found) sum += value_in<std::size_t>(bytes);
    co_return sum;
}

awaitable<key_page> merged_by_key(address in, keys_request r) {
    auto const ask = [part = r](index_row const* after, std::size_t rows) mutable {
        if (after) part.after = after->key;
        part.limit = rows;
        return as_bytes(part);
    };
    sharding::row_merge how{.ask = ask, .is_by_key = true, .bytes_max = in_space::page_bytes_max};
    how.range.limit = r.limit;
    auto all = co_await merge_rows(in, r.name, how);
    key_page page{{}, {}, all.has_more};
    for (auto& row : all.page.rows) {
        page.keys.push_back(std::move(row.key));
        if (r.with_objects) page.objects.push_back(std::move(row.value));
    }
    co_return page;
}

awaitable<index_page> merged_by_value(address in, index_query r) {
    if (r.range.result == index_result::most_frequent) co_return co_await merge_counts(in, r.name, r);
    if (r.range.result == index_result::sums) co_return co_await merge_sums(in, r.name, r);
    auto const ask = [part = r](index_row const* after, std::size_t rows) mutable {
        if (after) part.range.after = *after;
        if (after) part.range.wants_total = false;
        part.range.limit = rows;
        return part.bytes();
    };
    sharding::row_merge const how{ask, r.range};
    auto all = co_await merge_rows(in, r.name, how);
    // The shards were counted earlier than some of them were read.
    auto const end = all.page.first + all.page.rows.size();
    all.page.total = all.has_more ? std::max(all.page.total, end + 1) : end;
    co_return std::move(all.page);
}

/// The cursor has the shard in its high bits.
awaitable<std::string> shard_after_shard(address in, usage_request r) {
    constexpr std::int64_t span = std::int64_t(hash_max) + 2; // the cursors of one shard, from -1 on
    auto const place = std::clamp<std::int64_t>(r.cursor, -1, in.shards * span - 2) + 1;
    auto const shard = place / span;
    r.cursor = place % span - 1;
    std::optional<std::string> json;
    try {
        auto const bytes = co_await read_shard(in, std::uint32_t(shard), r.name, as_bytes(r));
        json = value_in<std::string>(bytes);
    } catch (system_error const& e) {
        if (e.code() != node_errc::unknown_type) throw;
    }
    if (!json && shard == 0)
        co_await ask_all(in, fields_request::name, encoded(r.type)); // throws if no shard knows the type
    auto step = boost::json::parse(json.value_or(R"({"types":{},"largest":[],"done":1,"next":null})")).as_object();
    step["done"] = (double(shard) + step["done"].to_number<double>()) / in.shards;
    if (auto& next = step["next"]; !next.is_null())
        next = shard * span + next.to_number<std::int64_t>();
    else if (shard + 1 < in.shards)
        next = (shard + 1) * span - 1;
    co_return json_text(step);
}

/// type, key -> exists, its snapshot, the time
awaitable<std::string> send_snapshot(space here, std::string arguments) {
    auto const asked = sharding::decoded<std::string, std::string>(arguments);
    auto const o = co_await rules::held_object::open(here, std::get<0>(asked), std::get<1>(asked));
    if (!o->type()->known)
        throw system_error(node_errc::unknown_type,
                           "'" + printable(o->type()->name) + "' at a holder; declare it on every node");
    one_moment const moment(here.body().get());
    o->prepare();
    if (o->in_turn) here.body()->seal();
    co_return sharding::encoded(o->shows(), o->shows() ? snapshot_bytes(*o) : std::string(), o->now_ms());
}

constexpr step snapshot_step{"dunlin.snapshot", send_snapshot};

class shards_place final : public storage {
    using text = awaitable<std::string>;

    awaitable<pinned> find(query_scope in, struct_ops const& type, std::string key) override {
        auto const found = co_await in_shards::fetch(in, type, key);
        co_return found.exists ? found.read(type, key) : pinned();
    }
    awaitable<std::vector<pinned>> load(query_scope in, struct_ops const& type, texts keys) override {
        return find_each(std::move(in), type, std::move(keys), 32);
    }
    awaitable<texts> keys_with(rules::scoped_field where, std::string value, std::size_t limit) override {
        return rules::keys_with(std::move(where), std::move(value), limit);
    }
    awaitable<write_result> write(query_scope in, write_request r) override {
        return in_shards::write(std::move(in), std::move(r));
    }
    awaitable<write_results> write_some(query_scope in, std::span<write_request> rows) override {
        return in_shards::write_some(std::move(in), rows);
    }

    std::string name(query_scope const& in) const override { return in.shards()->name; }
    std::string space_of(query_scope const& in, std::string_view key) const override {
        return sharding::space_of_shard(name(in), shard_of(*in.shards(), key));
    }
    space beside(query_scope const& in) const override {
        auto const node = in.shards()->node.lock();
        if (!node || !node->context.state.finishes_calls()) throw system_error(node_errc::stopped);
        return {node->spaces.at("main"), node};
    }
    void declare(query_scope const& in, struct_ops const& type) const override {
        sharding::declare(*in.shards(), type);
    }
    std::vector<struct_ops const*> declared(query_scope const& in) const override {
        return declared_types(*in.shards());
    }
    text run(query_scope const& in, step const& what, std::string_view key, std::string arguments) const override {
        return read_shard(*in.shards(), shard_of(*in.shards(), key), what.name, std::move(arguments));
    }
    awaitable<void> reach(query_scope in, texts tokens, std::chrono::milliseconds deadline) const override {
        return reach_in_shards(*in.shards(), std::move(tokens), deadline);
    }

    awaitable<index_page> ask(query_scope in, index_query r) override { return merged_by_value(*in.shards(), r); }
    awaitable<key_page> ask(query_scope in, keys_request r) override { return merged_by_key(*in.shards(), r); }
    awaitable<std::size_t> ask(query_scope in, count_request r) override { return sum_of_all(*in.shards(), r); }
    awaitable<texts> ask(query_scope in, types_request r) override { return union_of_all(*in.shards(), r); }
    text ask(query_scope in, fields_request r) override { return longest_of_all(*in.shards(), r); }
    text ask(query_scope in, usage_request r) override { return shard_after_shard(*in.shards(), r); }
    text ask(query_scope in, object_request r) override { return by_key(*in.shards(), r); }
    text ask(query_scope in, selected_request r) override { return by_key(*in.shards(), r); }
    text ask(query_scope in, reached_request r) override { return by_key_when_reached(*in.shards(), r); }
    text ask(query_scope in, import_request r) override { return each_row_by_key(*in.shards(), std::move(r)); }
    text ask(query_scope in, watch_request r) override { return by_key_while_held(*in.shards(), r); }
} the_shards_place;
} // namespace

storage& in_shards::the_place() { return the_shards_place; }

awaitable<in_shards::holders_snapshot> in_shards::fetch(query_scope in, struct_ops const& type, std::string key) {
    the_place().declare(in, type);
    auto const answer = co_await the_place().run(in, snapshot_step, key, encoded(type.name(), key));
    holders_snapshot found;
    std::tie(found.exists, found.bytes, found.now_ms) = decoded<bool, std::string, std::int64_t>(answer);
    co_return found;
}

pinned in_shards::holders_snapshot::read(struct_ops const& type, std::string_view key) const {
    auto* const made = read_snapshot(type, key, bytes, now_ms);
    if (!made) throw system_error(crdt_errc::malformed, "a snapshot from a holder");
    return {nullptr, made};
}

// ---- at the holder

namespace {
template <class Request> void read_request(bytes_view bytes, Request& r) { sharding::decode_parts(bytes, r.sent()); }
void read_request(bytes_view bytes, index_query& r) { r = index_query::read(bytes); }

template <class Result> std::string result_bytes(Result const& value) { return encoded(value); }

/// Many shards answer at once, and all answers must fit into the queue of a link.
std::string result_bytes(index_page page, bool has_more = false) {
    constexpr std::size_t bytes_max = 128 << 10;
    std::size_t rows = 0;
    for (std::size_t bytes = 0; rows < page.rows.size() && bytes < bytes_max; ++rows)
        bytes += page.rows[rows].key.size() + page.rows[rows].value.size();
    has_more = has_more || rows < page.rows.size() || page.has_more();
    page.rows.resize(rows);
    return batch{std::move(page), has_more}.bytes();
}

/// The value of a row is its object, or empty.
std::string result_bytes(key_page found) {
    found.objects.resize(found.keys.size());
    index_page page;
    for (std::size_t k = 0; k < found.keys.size(); ++k)
        page.rows.push_back({std::move(found.keys[k]), std::move(found.objects[k])});
    return result_bytes(std::move(page), found.has_more);
}

template <class Request> awaitable<std::string> answer_read(space here, std::string arguments) {
    query_scope const in(std::move(here));
    Request r;
    read_request(arguments, r);
    auto result = co_await ask(in, r);
    co_return result_bytes(std::move(result));
}

/// If the shard leaves this node, the caller asks again.
awaitable<std::string> answer_watch(space here, std::string arguments) {
    try {
        auto bytes = co_await answer_read<watch_request>(here, std::move(arguments));
        co_return bytes;
    } catch (std::runtime_error const&) {
        if (!here.body()->stopped()) throw;
    }
    co_return encoded(std::string());
}

awaitable<std::string> answer_reach(space here, std::string arguments) {
    auto const asked = decoded<std::string, std::int64_t>(arguments);
    co_await here.reach(std::get<0>(asked), std::chrono::milliseconds(std::get<1>(asked)), boost::asio::use_awaitable);
    co_return std::string();
}

/// Sends the present rows, and then each different page.
awaitable<void> stream_pages(space here, std::string arguments, sharding::sink send) {
    auto const next = in_space::query_named(here, index_query::read(arguments)).next(std::make_shared<reported_page>());
    for (;;) {
        auto page = co_await wait_for<void(boost::system::error_code, std::optional<index_page>)>(
            boost::asio::use_awaitable, next);
        if (!page) co_return;
        std::string const bytes = batch{std::move(*page)}.bytes();
        co_await send(bytes);
    }
}

/// Sends an empty batch, and then one row for each change.
/// The type need not be known yet, because its first object may still come to this shard.
awaitable<void> stream_changes(space here, std::string arguments, sharding::sink send) {
    auto& type = here.body()->types().registry.named(value_in<std::string>(arguments));
    any_type_watch changes(here.body(), type, object_watch::when::applied);
    for (batch one;;) {
        std::string const bytes = one.bytes();
        co_await send(bytes);
        auto change = co_await changes.next(boost::asio::use_awaitable);
        if (!change) co_return;
        one.page.rows.assign(1, {std::move(change->key), change->erased ? "erased" : ""});
    }
}
} // namespace

void offer_reads(sharding::offers& to) {
    auto const offer = [&]<class... Request>(Request const&...) {
        (to.functions.emplace(Request::name, answer_read<Request>), ...);
    };
    offer(types_request(), fields_request(), usage_request(), keys_request(), count_request(), index_query(),
          object_request(), selected_request(), reached_request(), import_request());
    to.functions.insert({{watch_request::name, answer_watch},
                         {"dunlin.reach", answer_reach},
                         {snapshot_step.name, snapshot_step.run},
                         {sharding::copies_function, sharding::answer_copies}});
    to.streams.insert({{"dunlin.pages", stream_pages}, {"dunlin.changes", stream_changes}});
}

} // namespace dunlin::service
