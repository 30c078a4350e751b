#include "tool_data.hpp"
#include "../../crdt/json/json_text.hpp"
#include "../../crdt/json/parse_json.hpp"
#include "../call/any_waiter.hpp"
#include "../call/while_alive.hpp"
#include "../decide/pause.hpp"
#include "../schema/shapes.hpp"
#include "../shards/shard_queries.hpp"
#include "../space/listing.hpp"
#include "../space/usage.hpp"
#include "tool_changes.hpp"
#include "tool_import.hpp"
#include "tool_objects.hpp"
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <cstdlib>

namespace dunlin {

namespace {
using data_reply = std::function<void(tool_reply)>;
using data_words = std::vector<std::string>;

tool_reply json_or_error(boost::system::error_code ec, std::string json) {
    return {ec.failed(), ec ? ec.message() : std::move(json)};
}

std::string names_json(std::vector<std::string> const& names) {
    boost::json::array all;
    for (auto const& name : names) all.emplace_back(is_utf8(name) ? name : json_name(name));
    return json_text(std::move(all));
}

void list_for_tool(query_scope const& in, data_words const& words, data_reply const& reply) {
    auto const query = key_query(in, words[2]).prefix(words[3]).after(words[4]).limit(1000);
    (words[5] == "objects" ? query.with_objects() : query).read([reply](auto ec, key_page const& page) {
        std::string objects;
        for (auto const& one : page.objects) objects.append(objects.empty() ? "" : ",").append(one);
        reply(json_or_error(ec, R"({"keys":)" + names_json(page.keys) + R"(,"objects":[)" + objects + R"(],"more":)" +
                                    (page.has_more ? "true}" : "false}")));
    });
}

/// Answers when the change is saved.
void change_for_tool(space const& in, std::function<bool()> const& change, char const* if_changed, char const* if_not,
                     data_reply const& reply) {
    try {
        auto const made = in.atomic(change);
        if (!made) return reply({false, if_not});
        made.saved([=](boost::system::error_code ec) {
            reply(ec ? unconfirmed_change(ec) : tool_reply{false, if_changed});
        });
    } catch (boost::system::system_error const& e) { reply({true, tool_objects::text_of(e)}); }
}

void erase_for_tool(any_objects const& in, data_words const& words, data_reply const& reply) {
    auto const asked = in.space().body()->context().now();
    in.open(words[2], words[3], [in, reply, asked](boost::system::error_code ec, any_ref const& o) {
        if (ec) return reply({true, ec.message()});
        if (auto const late = refusal_after(in.space().body()->context().now() - asked)) return reply(*late);
        auto const erase = [&] { return o.exists() && (o.erase(), true); };
        change_for_tool(in.space(), erase, R"({"erased":1})", R"({"erased":0})", reply);
    });
}

void start_jobs(space const& main, data_reply const& reply) {
    auto const& body = main.body();
    if (!body->synced()) return reply({true, "this node has not caught up with the cluster; wait, or ask another"});
    auto& type = body->type_of(struct_of<deciding::pause_entry>(), true);
    body->open(type, deciding::pause_key, [main, reply](boost::system::error_code ec, object* o) {
        if (ec) return reply({true, ec.message()});
        ref<deciding::pause_entry> const pause(main.body(), o);
        auto const erase = [&] { return pause.exists() && (pause.erase(), true); };
        change_for_tool(main, erase, R"({"started":true})", R"({"started":false})", reply);
    });
}

void answer_about_object(any_objects const& in, data_words const& words, data_reply const& reply) {
    if (words[0] == "get")
        return in.open(words[2], words[3], [reply](boost::system::error_code ec, any_ref const& o) {
            reply(json_or_error(ec, !ec && o.exists() ? o.json() : "null"));
        });
    auto const objects = std::make_shared<tool_objects>(in.space(), *in.space().body()->context().setup.clock);
    auto const done = [objects, reply](tool_reply r) { reply(std::move(r)); };
    words[0] == "set" ? objects->set(words[2], words[3], words[4], words[5], done)
                      : objects->watch(words[2], words[3], words[4], done);
}

/// Runs on the executor of the space.
void answer_in_space(any_objects const& in, data_words const& words, data_reply const& reply) {
    auto const& body = in.space().body();
    auto const& question = words[0];
    if (question == "start-jobs") return start_jobs(in.space(), reply);
    if (question == "types")
        return in.types([reply](auto ec, auto const& names) { reply(json_or_error(ec, names_json(names))); });
    boost::system::error_code unknown;
    auto* const type = question == "usage" && words[2].empty() ? nullptr : known_type(*body, words[2], unknown);
    if (unknown) return reply({true, unknown.message()});
    if (question == "fields") return reply({false, shapes_json(shapes_of(body->types().registry, *type->ops))});
    if (question == "keys") return list_for_tool(in.space(), words, reply);
    if (question == "get" || question == "set" || question == "watch") return answer_about_object(in, words, reply);
    if (question == "erase") return erase_for_tool(in, words, reply);
    if (question == "import") return import_rows(in, *type, words[3] == "write", words[4], reply);
    read_usage(body, type, std::clamp<std::int64_t>(std::strtoll(words[3].c_str(), nullptr, 10), -1, hash_max),
               [reply](auto ec, std::string json) { reply(json_or_error(ec, std::move(json))); });
}

bool is_about_data(data_words const& words) {
    constexpr std::pair<char const*, std::size_t> sizes[] = {{"types", 2}, {"fields", 3},    {"keys", 6}, {"usage", 4},
                                                             {"erase", 4}, {"import", 5},    {"get", 4},  {"set", 6},
                                                             {"watch", 5}, {"start-jobs", 1}};
    return std::ranges::any_of(sizes,
                               [&](auto const& one) { return words.size() == one.second && words[0] == one.first; });
}

// ---- sharded spaces

awaitable<std::string> answer_in_shard(space here, std::string arguments) {
    auto const words = std::get<0>(sharding::decoded<data_words>(arguments));
    if (!is_about_data(words)) throw_bad_call(unknown_question);
    call_start<tool_reply> const asking = [&](auto who) {
        auto const h = std::make_shared<any_handler_of<tool_reply>::type>(handler_of(std::move(who)));
        answer_in_space(any_objects(here), words,
                        [h](tool_reply r) { std::move (*h)(boost::system::error_code(), std::move(r)); });
    };
    tool_reply const r =
        co_await wait_for<void(boost::system::error_code, tool_reply)>(boost::asio::use_awaitable, asking);
    if (words[0] == "watch" && here.body()->stopped()) co_return sharding::encoded(false, std::string()); // ask again
    co_return sharding::encoded(r.failed, r.text);
}

tool_reply reply_in(bytes_view bytes) {
    auto [failed, text] = sharding::decoded<bool, std::string>(bytes);
    return {failed, std::move(text)};
}

/// Answers as import_rows() would for all rows.
awaitable<tool_reply> import_into_shards(sharding::address in, data_words words) {
    namespace json = boost::json;
    struct share {
        json::array rows;
        std::vector<std::size_t> places; // among all rows
    };
    std::map<std::uint32_t, share> shares;
    boost::system::error_code no_json;
    auto all = parse_json(words[4], no_json);
    for (std::size_t place = 0; auto& row : all.as_array()) {
        auto& to = shares[sharding::shard_of(in, row.at(0).as_string())];
        to.rows.push_back(std::move(row));
        to.places.push_back(place++);
    }
    std::vector<sharding::question> questions;
    for (auto const& [shard, one] : shares) {
        words[4] = json_text(one.rows);
        questions.push_back({shard, sharding::encoded(words)});
    }
    auto asking = sharding::ask_each(in, "dunlin.tool", std::move(questions), words[3] != "write");
    auto const answers = co_await std::move(asking);
    json::object sums{{"created", 0}, {"skipped", 0}, {"empty", 0}}, first_wrong;
    for (auto answer = answers.begin(); auto const& [shard, one] : shares) {
        auto const r = reply_in((answer++)->value());
        if (r.failed) co_return r;
        auto found = parse_json(r.text, no_json).as_object();
        if (!found.contains("row")) {
            for (auto& sum : sums) sum.value().as_int64() += found.at(sum.key()).to_number<std::int64_t>();
            continue;
        }
        auto const place = one.places.at(found["row"].to_number<std::size_t>());
        found["row"] = place;
        if (first_wrong.empty() || place < first_wrong["row"].to_number<std::size_t>()) first_wrong = std::move(found);
    }
    co_return tool_reply{false, json_text(first_wrong.empty() ? sums : first_wrong)};
}

// g++ 12 inlines the operator new of this coroutine's frame, and then takes its operator delete for a wrong one.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wmismatched-new-delete"
awaitable<tool_reply> answer_in_shards(sharding::address in, data_words words) {
    auto const question = words[0];
    tool_reply r;
    if (question == "import") {
        r = co_await import_into_shards(in, words);
    } else if (question == "types") {
        auto const names = co_await sharding::type_names(in);
        r.text = names_json(names);
    } else if (question == "fields") {
        r.text = co_await sharding::read_fields(in, words[2]);
    } else if (question == "usage") {
        r.text = co_await sharding::read_usage(in, words[2], std::strtoll(words[3].c_str(), nullptr, 10));
    } else if (question == "get") {
        r.text = co_await sharding::read_object(in, words[2], words[3]);
    } else {
        auto asking = sharding::call(in, sharding::shard_of(in, words[3]), "dunlin.tool", sharding::encoded(words),
                                     tool_patience);
        std::string const bytes = co_await std::move(asking);
        r = reply_in(bytes);
    }
    co_return r;
}
#pragma GCC diagnostic pop

void answer_sharded(query_scope const& in, data_words const& words, data_reply const& reply) {
    if (words[0] == "keys") return list_for_tool(in, words, reply);
    auto const ended = [reply, is_watch = words[0] == "watch", is_import = words[0] == "import" && words[3] == "write"](
                           std::exception_ptr const& thrown, tool_reply r) {
        try {
            if (thrown) std::rethrow_exception(thrown);
        } catch (boost::system::system_error const& e) {
            bool const asks_again = is_watch && e.code() == node_errc::unknown_outcome;
            r = asks_again ? tool_reply() : tool_reply{true, tool_objects::text_of(e)};
            if (is_import) r.text = "other shards may have taken their rows, but at one: " + r.text;
        } catch (std::exception const& e) { r = {true, e.what()}; }
        reply(std::move(r));
    };
    boost::asio::co_spawn(in.executor(), answer_in_shards(*in.shards(), words), ended);
}
} // namespace

void offer_to_tools(sharding::offers& to) { to.functions.emplace("dunlin.tool", answer_in_shard); }

bool answer_about_data(node_body& node, data_words const& words, data_reply const& reply) {
    if (!is_about_data(words)) return false;
    auto const name = words.size() > 1 ? words[1] : "main";
    if (auto shards = node.sharded_address(name))
        return answer_sharded(query_scope(std::move(shards)), words, reply), true;
    bool const changes = words[0] == "set" || words[0] == "import";
    if (changes && node.is_shard(name))
        return reply({true, "this is one shard; name the sharded space, so that each key goes to its own shard"}), true;
    auto const in = any_objects::find(node.shared_from_this(), name);
    if (!in) return reply({true, "this node has no such space open; `dunlin status` lists its spaces"}), true;
    auto const reply_here = [reply, to = node.executor()](tool_reply r) {
        boost::asio::post(to, [reply, r = std::move(r)]() mutable { reply(std::move(r)); });
    };
    boost::asio::post(in->space().executor(), [in = *in, words, reply_here,
                                               may_be_late = changes || words[0] == "erase",
                                               asked = node.seams().clock.steady_now()] {
        when_ready(in.space(), [=](boost::system::error_code ec) {
            auto const late =
                !ec && may_be_late ? refusal_after(in.space().body()->context().now() - asked) : std::nullopt;
            if (late) return reply_here(*late);
            ec ? reply_here({true, ec.message()}) : answer_in_space(in, words, reply_here);
        });
    });
    return true;
}

} // namespace dunlin
