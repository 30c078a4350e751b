#include "tool_data.hpp"
#include "../../crdt/json/json_text.hpp"
#include "../call/while_alive.hpp"
#include "../decide/pause.hpp"
#include "../schema/shapes.hpp"
#include "../space/listing.hpp"
#include "../space/usage.hpp"
#include "tool_import.hpp"
#include "tool_objects.hpp"
#include <boost/json/array.hpp>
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

void list_for_tool(any_objects const& in, data_words const& words, data_reply const& reply) {
    auto const query = in.keys(words[2]).prefix(words[3]).after(words[4]).limit(1000);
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
        made.saved([=](boost::system::error_code ec) { reply(json_or_error(ec, if_changed)); });
    } catch (boost::system::system_error const& e) { reply({true, tool_objects::text_of(e)}); }
}

void erase_for_tool(any_objects const& in, data_words const& words, data_reply const& reply) {
    in.open(words[2], words[3], [in, reply](boost::system::error_code ec, any_ref const& o) {
        if (ec) return reply({true, ec.message()});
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
    if (question == "keys") return list_for_tool(in, words, reply);
    if (question == "erase") return erase_for_tool(in, words, reply);
    if (question == "import") return import_rows(in, *type, words[3] == "write", words[4], reply);
    read_usage(body, type, std::clamp<std::int64_t>(std::strtoll(words[3].c_str(), nullptr, 10), -1, hash_max),
               [reply](auto ec, std::string json) { reply(json_or_error(ec, std::move(json))); });
}
} // namespace

bool answer_about_data(node_body& node, data_words const& words, data_reply const& reply) {
    constexpr std::pair<char const*, std::size_t> sizes[] = {
        {"types", 2}, {"fields", 3}, {"keys", 6}, {"usage", 4}, {"erase", 4}, {"import", 5}, {"start-jobs", 1}};
    auto const fits = [&](auto const& one) { return words.size() == one.second && words[0] == one.first; };
    if (std::ranges::none_of(sizes, fits)) return false;
    auto const in = any_objects::find(node.shared_from_this(), words.size() > 1 ? words[1] : "main");
    if (!in) return reply({true, "this node has no such space open; `dunlin status` lists its spaces"}), true;
    auto const reply_here = [reply, to = node.executor()](tool_reply r) {
        boost::asio::post(to, [reply, r = std::move(r)]() mutable { reply(std::move(r)); });
    };
    boost::asio::post(in->space().executor(), [in = *in, words, reply_here] {
        when_ready(in.space(), [=](boost::system::error_code ec) {
            ec ? reply_here({true, ec.message()}) : answer_in_space(in, words, reply_here);
        });
    });
    return true;
}

} // namespace dunlin
