#include "inspector_setup.hpp"
#include "../../crdt/json/json_text.hpp"
#include "../../crdt/type/description.hpp"
#include "../../net/explain.hpp"
#include "../node/node_body.hpp"
#include "../shards/sharded_spaces.hpp"
#include "../space/core/schema/shapes.hpp"
#include "router.hpp"
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

namespace dunlin::web {

namespace json = boost::json;

namespace {
constexpr std::size_t wishes_max = 256; // the program is asked for each

char const* word_of_erase_rule(on_erase rule) {
    return rule == on_erase::cascade    ? "cascade"
           : rule == on_erase::set_none ? "set_none"
           : rule == on_erase::protect  ? "protect"
                                        : "nothing";
}

json::object& object_in(json::object& all, std::string const& type) {
    auto& one = all[json_name(type)];
    return one.is_object() ? one.get_object() : one.emplace_object();
}

/// `?fields` has no description for a field without rules, but the page needs the types inside its values and keys.
bool has_parts_without_rules(field_description const& said) {
    bool const has_parts = !said.keys.empty() || !said.value.without_optional().inside.empty();
    return has_parts && !said.is_plain() && !said.has_rules() && said.default_json.empty();
}

json::object uniqueness_json(field_rules const& rules) {
    json::array partners;
    for (auto const& name : rules.partners) partners.emplace_back(json_name(name));
    return {{"ignores_case", rules.ignores_case}, {"partners", std::move(partners)}};
}

/// What the page must know of all types at once, or cannot learn from `?fields`.
struct field_facts {
    json::object references, searchable, descriptions, unique;

    void add_reference(served_reference const& one, on_erase rule) {
        object_in(references, one.type)[json_name(one.field)] = {{"type", json_name(one.target)},
                                                                 {"on_erase", word_of_erase_rule(rule)}};
    }

    void add_described(std::string const& type, std::string const& field, field_description const& said) {
        if (auto const& target = said.value.without_optional().target; !target.empty())
            add_reference({type, field, target}, said.has_cascade ? on_erase::cascade : on_erase::nothing);
    }

    void add_declared(struct_ops const& type) {
        json::array with_words;
        for (auto const& m : type.members()) {
            if (m.rules && !m.rules->cascade_from.empty())
                add_reference({type.name(), m.name, m.rules->cascade_from}, m.rules->with_target);
            else if (m.description)
                add_described(type.name(), m.name, *m.description);
            if (m.description && has_parts_without_rules(*m.description))
                object_in(descriptions, type.name())[json_name(m.name)] = m.description->text();
            if (m.rules && m.rules->has_computed_name())
                object_in(unique, type.name())[json_name(m.name)] = uniqueness_json(*m.rules);
            if (m.rules && m.rules->is_searchable) with_words.emplace_back(json_name(m.name));
        }
        if (!with_words.empty()) searchable[json_name(type.name())] = std::move(with_words);
    }

    /// The schema also has the fields that only the programs of other nodes declare.
    void add_stored(type_registry const& types) {
        for (auto const& [name, type] : types) {
            auto const shapes = shapes_of(types, *type->ops);
            for (auto const& field : shapes.at(type->ops->name()))
                if (field.described) add_described(type->ops->name(), field.name, *field.described);
            add_declared(*type->ops);
        }
    }
};

json::object view_json(inspector_view const& how) {
    json::array columns;
    for (auto const& name : how.columns) columns.emplace_back(json_name(name));
    return {{"label", json_name(how.label)}, {"columns", std::move(columns)}};
}

void require_showable(struct_ops const& type, std::string const& field) {
    auto const refusal = "the inspector cannot show '" + printable(field) + "' of '" + printable(type.name()) + "': ";
    if (is_own_field(field) || std::ranges::count(type.members(), field, &struct_ops::member::name) == 0)
        throw_bad_call(refusal + "there is no such field; give the name under which a field is stored");
    if (is_secret_field(type, field, nullptr)) throw_bad_call(refusal + "the field is secret; leave it out");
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

served_view::served_view(struct_ops const& of, inspector_view chosen) : type(&of), how(std::move(chosen)) {
    if (!how.label.empty()) require_showable(of, how.label);
    for (auto const& name : how.columns) require_showable(of, name);
}

std::string setup_json(node_body& node, std::deque<served_index> const& indexes,
                       std::vector<served_reference> const& references, std::vector<served_view> const& views,
                       bool serves_jobs) {
    json::object of_indexes, of_views, sharded;
    field_facts facts;
    for (auto const& one : references) facts.add_reference(one, on_erase::nothing);
    if (auto const main = node.spaces.all().find("main"); main != node.spaces.all().end())
        facts.add_stored(main->second->types().registry);
    for (auto const& one : views) {
        of_views[json_name(one.type->name())] = view_json(one.how);
        facts.add_declared(*one.type);
    }
    for (auto const& one : indexes) {
        json::array names;
        for (auto const& field : one.fields) names.emplace_back(json_name(one.type->at_offset(field.offset).name));
        auto& of_type = of_indexes[json_name(one.type->name())];
        (of_type.is_array() ? of_type.get_array() : of_type.emplace_array()).emplace_back(std::move(names));
        facts.add_declared(*one.type);
    }
    if (node.spaces.shard_executor)
        for (auto const& [name, keeper] : node.sharded_spaces().keepers()) {
            if (keeper->stands_in()) continue;
            auto& types = sharded[json_name(name)].emplace_array();
            for (auto const* const type : keeper->declared()) {
                types.emplace_back(json_name(type->name()));
                facts.add_declared(*type);
            }
        }
    return json_text(json::object{{"indexes", std::move(of_indexes)},
                                  {"references", std::move(facts.references)},
                                  {"searchable", std::move(facts.searchable)},
                                  {"descriptions", std::move(facts.descriptions)},
                                  {"unique", std::move(facts.unique)},
                                  {"views", std::move(of_views)},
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
