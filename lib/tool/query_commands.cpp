// Query commands: run a query for the tool, and check or drop the indexes of this node (commands.hpp).
#include "../../crdt/json/json_text.hpp"
#include "../../crdt/json/parse_json.hpp"
#include "../../net/explain.hpp"
#include "../call/change_token.hpp"
#include "../call/run_on.hpp"
#include "../node/node_body.hpp"
#include "../service/calls/joins.hpp"
#include "../service/calls/query_words.hpp"
#include "../space/features/indexes.hpp"
#include "commands.hpp"
#include <boost/json/value_to.hpp>

namespace dunlin::tooling {

namespace {
/// `asked` has `conditions`, a list of pairs, and the options of `dunlin query` without their dashes.
query_builder query_of_tool(query_scope const& in, struct_ops const& type, boost::json::object const& asked) {
    auto const words = boost::json::value_to<std::vector<service::query_word>>(asked.at("conditions"));
    std::vector<std::string> fields;
    fields.reserve(words.size());
    for (auto const& one : words) fields.emplace_back(service::field_in_condition(one.first).value_or(""));
    service::query_reader reader{
        {in, type}, [](auto const&, auto const&) { return true; }, std::bind_front(rules::joinable_type, in)};
    reader.add_conditions(words, fields);
    auto& all = reader.query.wish;
    all.origin = asked.contains("scan")    ? row_origin::scan
                 : asked.contains("build") ? row_origin::index
                                           : row_origin::existing_index;
    auto const text = [&](char const* name) {
        return asked.contains(name) ? std::string(asked.at(name).as_string()) : "";
    };
    if (asked.contains("filter")) reader.add_filter(text("filter"));
    if (asked.contains("order")) reader.set_order(text("order"), asked.contains("descending"));
    all.examines = asked.contains("filter");
    all.page.descending = asked.contains("descending");
    if (asked.contains("limit"))
        all.page.limit = std::min<std::size_t>(asked.at("limit").to_number<std::size_t>(), 10'000);
    all.page.wants_total = false;
    reader.query.with_json = asked.contains("objects");
    if (asked.contains("count-by")) reader.query.count_by(reader.field(type, text("count-by")));
    if (asked.contains("aggregate")) reader.set_aggregate(text("aggregate"), text("by"));
    if (asked.contains("after")) {
        auto const bytes = checked_bytes(asked.at("after").as_string(), type.name()).value_or("");
        decoder row(bytes);
        all.page.after = index_row{std::string(row.bytes()), std::string(row.bytes())};
    }
    return reader.query;
}

std::string rows_for_tool(query_body const& what, struct_ops const& type, index_page const& page) {
    std::string out = R"({"rows":[)";
    for (std::size_t k = 0; k < page.rows.size(); ++k) {
        out += k ? R"(,{"key":)" : R"({"key":)";
        out += json_text(boost::json::value(json_name(page.rows[k].key))) + R"(,"value":)" +
               service::value_json(what.plan(), page.rows[k]);
        out += what.with_json ? R"(,"object":)" + page.objects[k] + '}' : "}";
    }
    if (!page.has_more() || page.rows.empty()) return out + R"(],"next":null})";
    encoder last;
    last.bytes(page.rows.back().key);
    last.bytes(page.rows.back().value);
    return out + R"(],"next":")" + checked_text(last.take(), type.name()) + R"("})";
}

awaitable<std::string> answer_of_query(query_builder query, boost::json::object asked) {
    using boost::asio::use_awaitable;
    using boost::system::error_code;
    if (asked.contains("explain")) {
        auto const found = co_await explain_query(query);
        co_return service::explanation_json(found);
    }
    auto const what = query.body();
    if (asked.contains("count")) {
        auto const count = co_await wait_for<void(error_code, std::size_t)>(use_awaitable, what.counting());
        co_return std::to_string(count);
    }
    auto const page = co_await wait_for<void(error_code, index_page)>(use_awaitable, what.reading_exactly());
    if (!asked.contains("limit")) what.require_complete(page);
    if (asked.contains("aggregate")) co_return service::sums_json(query, page);
    co_return asked.contains("count-by") ? service::counts_json(what.plan(), page)
                                         : rows_for_tool(what, query.type(), page);
}

/// If no index has all its fields, that of one field may still narrow it.
awaitable<std::string> answer_with_some_index(query_builder query, boost::json::object asked) {
    for (std::exception_ptr first;; query.wish.examines = true) try {
            co_return co_await answer_of_query(query, asked);
        } catch (boost::system::system_error const& e) {
            if (e.code() != node_errc::not_indexed || query.wish.where.empty()) throw;
            if (first) std::rethrow_exception(first);
            first = std::current_exception();
        }
}

/// True if an index of its fields exists, which sorts integer keys as text.
awaitable<bool> has_index_of_text(query_builder query) {
    query.limit(1);
    try {
        query_body const as_text(query.scope(), query.type(), plan_query(query.type(), query.wish));
        co_await wait_for<void(boost::system::error_code, index_page)>(boost::asio::use_awaitable, as_text.reading());
    } catch (boost::system::system_error const&) { co_return false; }
    co_return true;
}

awaitable<std::string> run_query_of_tool(query_scope in, std::string name, boost::json::object asked) {
    auto const* const type = service::declared_type(in, name);
    if (!type)
        throw refusal("the program of this node has not declared the type '" + printable(name) +
                      "', or not yet used it; let it call declare() at its start");
    auto query = query_of_tool(in, *type, asked);
    std::exception_ptr missing;
    try {
        co_return co_await answer_with_some_index(query, asked);
    } catch (boost::system::system_error const& e) {
        if (e.code() != node_errc::not_indexed) throw;
        missing = std::current_exception();
    }
    bool const is_indexed = co_await has_index_of_text(query);
    if (!is_indexed) std::rethrow_exception(missing);
    query.wish.origin = row_origin::scan; // nobody has allowed a second index for the order of the numbers
    co_return co_await answer_of_query(query, asked);
}
} // namespace

awaitable<std::string> query_objects(request const& r) {
    auto const in = scope_named(r.node(), r.words[1]);
    boost::system::error_code no_json;
    auto asked = parse_json(r.words[3], no_json);
    return run_on(in.executor(), run_query_of_tool(in, r.words[2], asked.as_object()));
}

awaitable<std::string> drop_index(request const& r) {
    scope_named(r.node(), r.words[1]); // refuses an unknown space
    auto const drop = [words = r.words](space_body& s) {
        auto const name =
            s.name() != words[1] && s.context().setup.is_shard ? s.name().substr(0, s.name().rfind('#')) : s.name();
        return name == words[1] && s.features().indexes.drop(words[2], words[3]) > 0;
    };
    auto const dropped = co_await r.node().spaces.each(drop);
    if (std::ranges::none_of(dropped, [](auto const& one) { return one.second; }))
        throw refusal("the type '" + printable(r.words[2]) + "' has no index '" + printable(r.words[3]) +
                      "' in this space of this node; `dunlin indexes` lists them");
    boost::system::error_code unsaved;
    if (r.node().context.has_file()) unsaved = co_await r.node().file.written(std::chrono::seconds(30));
    if (unsaved) throw refusal("the index is dropped when the node can save again (" + unsaved.message() + ")");
    co_return R"({"dropped":true})";
}

awaitable<std::string> check_indexes(request const& r) {
    auto const look = [begins = r.asks_to_begin()](space_body& s) {
        if (begins) s.features().indexes.check();
        return s.features().indexes.checks();
    };
    auto const found = co_await r.node().spaces.each(look);
    index_checks sum;
    boost::json::array damaged;
    for (auto const& [space, one] : found) {
        sum.running += one.running;
        sum.sound += one.sound;
        sum.unchecked += one.unchecked;
        for (auto const& [type, title] : one.damaged)
            damaged.push_back(boost::json::object{{"space", space}, {"type", type}, {"index", title}});
    }
    co_return json_text(boost::json::object{
        {"running", sum.running}, {"sound", sum.sound}, {"unchecked", sum.unchecked}, {"damaged", std::move(damaged)}});
}

} // namespace dunlin::tooling
