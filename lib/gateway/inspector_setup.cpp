#include "inspector_setup.hpp"
#include "../../crdt/json/json_text.hpp"
#include "../node/node_body.hpp"
#include "../shards/sharded_spaces.hpp"
#include "router.hpp"
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

namespace dunlin::web {

namespace json = boost::json;

namespace {
constexpr std::size_t wishes_max = 256; // the program is asked for each

void add_reference(served_reference const& one, bool cascades, json::object& to) {
    auto& of_type = to[json_name(one.type)];
    if (!of_type.is_object()) of_type.emplace_object();
    of_type.get_object()[json_name(one.field)] = {{"type", json_name(one.target)}, {"cascade", cascades}};
}

void add_cascades(struct_ops const& type, json::object& to) {
    for (auto const& m : type.members())
        if (m.rules && !m.rules->cascade_from.empty())
            add_reference({type.name(), m.name, m.rules->cascade_from}, m.rules->with_target == on_erase::cascade, to);
}

/// A request that the page may make later.
struct later_request {
    std::string name; // as in the query
    verb method;
    std::string path;
    access what;
};

std::vector<later_request> wishes_for_queue(std::string const& queue, target& t) {
    std::string const family = "dunlin.queues";
    std::vector<later_request> all;
    for (std::string const call : {"retry", "cancel"}) {
        if (!t.take_switch(call)) continue;
        auto path = "/v1/" + family;
        path.append("/").append(percent_encoded(queue)).append("/").append(call);
        operation const asked{{}, call, json::object{{"id", ""}}};
        all.push_back({call, verb::post, std::move(path), {family, family, queue, access::call, {asked}}});
    }
    return all;
}

std::vector<later_request> wishes_for_object(target& t) {
    constexpr std::string_view change = "change.";
    auto const space = t.take("space").value_or(""), type = t.take("type").value_or(""),
               key = t.take("key").value_or("");
    if (space.empty() || type.empty() || key.empty()) t.refuse("Give `queue`, or `space`, `type` and `key`.");
    auto const path = "/v1/" + percent_encoded(space) + "/" + percent_encoded(type) + "/" + percent_encoded(key);
    std::vector<later_request> all;
    if (t.take_switch("erase")) all.push_back({"erase", verb::delete_, path, {space, type, key, access::erase}});
    auto const parameters = t.parameters();
    for (auto const& [name, operation_name] : parameters) {
        if (!name.starts_with(change)) continue;
        t.take(name);
        operation const asked{{name.substr(change.size())}, operation_name, nullptr};
        all.push_back({name, verb::patch, path, {space, type, key, access::change, {asked}}});
    }
    if (space.starts_with("dunlin") || type.starts_with("dunlin")) all.clear();
    return all;
}

std::vector<later_request> wishes_in(target& t) {
    auto const queue = t.take("queue");
    auto all = queue ? wishes_for_queue(*queue, t) : wishes_for_object(t);
    t.finish("space, type, key, erase and change.FIELD; or queue, retry and cancel");
    if (all.size() > wishes_max) t.refuse("Ask for at most 256 rights at once.");
    return all;
}
} // namespace

std::string setup_json(node_body& node, std::deque<served_index> const& indexes,
                       std::vector<served_reference> const& references, bool serves_jobs) {
    json::object of_indexes, of_references, sharded;
    for (auto const& one : references) add_reference(one, false, of_references);
    for (auto const& one : indexes) {
        json::array names;
        for (auto const& field : one.fields) names.emplace_back(json_name(one.type->at_offset(field.offset).name));
        auto& of_type = of_indexes[json_name(one.type->name())];
        (of_type.is_array() ? of_type.get_array() : of_type.emplace_array()).emplace_back(std::move(names));
        add_cascades(*one.type, of_references);
    }
    if (auto const main = node.spaces.all().find("main"); main != node.spaces.all().end())
        for (auto const& [name, type] : main->second->types().registry) add_cascades(*type->ops, of_references);
    if (node.spaces.shard_executor)
        for (auto const& [name, keeper] : node.sharded_spaces().keepers()) {
            auto& types = sharded[json_name(name)].emplace_array();
            for (auto const* const type : keeper->declared()) {
                types.emplace_back(json_name(type->name()));
                add_cascades(*type, of_references);
            }
        }
    return json_text(json::object{{"indexes", std::move(of_indexes)},
                                  {"references", std::move(of_references)},
                                  {"sharded", std::move(sharded)},
                                  {"jobs", serves_jobs}});
}

awaitable<void> answer_rights(router const& of, request const& q, response& a) {
    if (is_write(q)) {
        a.add_header("Allow", "GET, HEAD, OPTIONS");
        co_return a.problem(405, "This page can only be read.");
    }
    if (of.authorizes()) {
        permit inspects(of.applicant_of(q), {.action = access::inspect});
        co_await inspects.require();
    }
    target t(q.target);
    auto const wishes = wishes_in(t);
    if (t.why()) co_return a.problem(t.why());
    json::array allowed;
    for (auto const& one : wishes) {
        auto const header = std::string(to_string(one.method)).append(q.header.substr(q.header.find(' ')));
        request later = q;
        later.header = header; // the program gets the method from here
        later.method = one.method;
        later.target = one.path;
        bool is_allowed = of.token_allows(later);
        if (is_allowed && of.authorizes()) {
            permit const asks(of.applicant_of(later), one.what);
            is_allowed = co_await asks.allows();
        }
        if (is_allowed) allowed.emplace_back(one.name);
    }
    a.body = R"({"allowed":)" + json_text(std::move(allowed)) + "}\n";
}

} // namespace dunlin::web
