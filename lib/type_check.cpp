#include "type_check.hpp"
#include "../crdt/json/json_text.hpp"
#include "../crdt/json/parse_json.hpp"
#include "../crdt/type/description.hpp"
#include "../crdt/type/register_ops.hpp"
#include "error.hpp"
#include "space/core/schema/schema.hpp"
#include "space/core/schema/schema_check.hpp"
#include "space/core/schema/shapes.hpp"
#include "space/core/schema/space_schema.hpp"
#include <boost/json/object.hpp>

namespace dunlin {

namespace {
boost::json::object const& members_of(boost::json::value const& v) {
    if (!v.is_object()) throw_bad_call(R"(the stored fields must be JSON like {"user": {"name": {"Rs": []}}})");
    return v.get_object();
}

/// The schema of a space that has only these fields.
class schema_in_json {
    set<std::string> lines_;
    writers const table_;

public:
    type_registry types;
    space_schema schema{types, table_, [](auto const&) {}};

    schema_in_json(std::string_view text, bool is_of_structs) {
        boost::system::error_code no_json;
        auto const json = parse_json(text, no_json);
        for (auto const& type : members_of(json))
            for (auto const& field : members_of(type.value()))
                for (auto const& kind : members_of(field.value())) {
                    lines_.insert(std::string(type.key()) + '\0' + std::string(field.key()) + '\0' +
                                  std::string(kind.key()));
                    description_line line{type.key(), field_id(field.key(), kind.key()), {0, is_of_structs, {}}};
                    for (auto const& one : kind.value().is_array() ? kind.value().get_array() : boost::json::array()) {
                        ++line.said.version;
                        line.said.text = one.is_string() ? one.get_string().c_str() : "any";
                        lines_.insert(line.text());
                    }
                }
        schema.take(lines_);
        types.cluster().set_peers({});
    }

    std::string json() const {
        boost::json::object out;
        for (auto const& [field, kinds] : kinds_of(lines_, table_))
            for (stored_type const stored(lines_, field.first); auto const& [kind, node] : kinds) {
                auto& said = list_in(out, field.first, field.second, kind);
                if (auto const* const found = stored.find(field.second, kind))
                    for (auto const& one : found->versions) said.emplace_back(one.text);
            }
        return json_text(out);
    }

    static boost::json::array& list_in(boost::json::object& all, std::string const& type, std::string const& field,
                                       std::string const& kind) {
        auto const below = [](boost::json::object& in, std::string const& name) -> boost::json::object& {
            return in.emplace(json_name(name), boost::json::object()).first->value().get_object();
        };
        return below(below(all, type), field)[json_name(kind)].emplace_array();
    }
};

bool are_structs(type_list const& types) { return !types.empty() && types[0]->is_struct(); }

/// Looks through the JSON of a field whose values lie in collections.
std::string problem_in_json(struct_ops::member const& m, std::string_view kind, boost::json::value const& json,
                            std::size_t maps = 0) {
    static field_description const plain;
    auto const& said = m.description ? *m.description : plain;
    std::string problem, wrong;
    auto const note = [&](std::string found) { problem = problem.empty() ? std::move(found) : problem; };
    auto const check = [&](logical_type const& as, std::optional<std::string> const& bytes) {
        if (auto const found = bytes ? as.problem_with(*bytes) : ""; !found.empty())
            note(said.shown(as.kind, *bytes) + " " + found);
    };
    if (kind.starts_with('{')) {
        for (auto const& inner : m.type->nested()->members())
            if (auto found = problem_in_json(inner, inner.type->kind(), json.at(inner.name)); !found.empty())
                note(inner.name + " = " + (said.is_secret ? secret_text : found));
    } else if (kind.starts_with('M')) {
        for (auto const& one : json.as_object()) {
            if (maps < said.keys.size()) check(said.keys[maps], value_from_key(kind[1], one.key(), wrong));
            note(problem_in_json(m, child_kind(kind), one.value(), maps + 1));
        }
    } else if (!kind.empty() && std::string_view("LSGWV").find(kind[0]) != std::string_view::npos) {
        for (auto const& one : json.as_array()) note(problem_in_json(m, child_kind(kind), one, maps));
    } else if (said.value.is_special() && !json.is_null()) {
        check(said.value, value_from_json(said.value.kind, json, {said.value.sample()}, wrong));
    }
    return problem;
}

std::optional<stored_problem> problem_of_member(struct_ops const& type, struct_ops::member const& m,
                                                void const* fields) {
    static field_description const plain;
    auto const& said = m.description ? *m.description : plain;
    auto const* const field = static_cast<char const*>(fields) + m.offset;
    if (auto const old = m.rules ? type.earlier_value(fields, m) : std::nullopt) {
        auto const& forth = std::ranges::find(m.rules->earlier, old->first, &earlier_type::kind)->forth;
        if (!forth) return std::nullopt; // only the program can tell
        if (!forth(old->second))
            return stored_problem{m.name, "lost", said.shown(old->first, old->second) + " cannot be converted"};
    }
    bool const is_single = std::string_view("RXN").find(m.type->kind()[0]) != std::string_view::npos;
    if (!type.has_value(fields, m.id)) {
        bool const is_needed = needs_first_value(said, *m.type) || (said.has_factory && is_single);
        return is_needed ? std::optional(stored_problem{m.name, "missing", "it has no value"}) : std::nullopt;
    }
    std::string problem;
    if (is_single) {
        auto const bytes = static_cast<register_ops const*>(m.type)->shown(field);
        problem = said.value.problem_with(bytes);
        if (!problem.empty()) problem = said.shown(said.value.kind, bytes) + " " + problem;
    } else if (said.has_rules() || m.type->nested()) {
        boost::json::value json;
        m.type->to_json(field, json);
        problem = problem_in_json(m, m.type->kind(), json);
    }
    return problem.empty() ? std::nullopt : std::optional(stored_problem{m.name, "invalid", problem});
}
} // namespace

std::vector<stored_problem> stored_problems(struct_ops const& type, std::string const& key, void const* fields) {
    std::vector<stored_problem> all;
    if (auto const problem = type.keys() ? type.keys()->value.problem_with(key) : ""; !problem.empty())
        all.push_back({"", "invalid", "it " + problem});
    for (auto const& m : type.members())
        if (auto one = m.id ? problem_of_member(type, m, fields) : std::nullopt) all.push_back(std::move(*one));
    return all;
}

std::vector<hidden_field> hidden_fields(std::string_view stored, type_list const& types) {
    schema_in_json const in(stored, are_structs(types));
    std::set<std::string> names;
    for (auto const* const type : types)
        for (auto const& text : schema_lines(*type)) names.insert(text.substr(0, text.find('\0')));
    schema_check const check{*in.schema.lines(), in.types.cluster(), {}, [&](auto const&, std::string const& other) {
                                 return !names.contains(other);
                             }};
    std::vector<hidden_field> all;
    for (auto const* const type : types) std::ranges::move(check.of(*type), std::back_inserter(all));
    return all;
}

std::string fields_json(type_list const& types, std::string_view stored) {
    schema_in_json in(stored, are_structs(types));
    for (auto const* const type : types) {
        in.types.cluster().add(*type, true);
        in.schema.note_lacks(*type, "", false);
        auto& known = in.types.of(*type);
        in.types.adopt(known, *type);
        in.schema.describe(known);
    }
    in.schema.add_lines(in.schema.lines_for_cluster({}));
    return in.json();
}

std::string fields_json(kind_registry const& schema, std::vector<std::string> const& lacks) {
    boost::json::object out;
    schema.each([&](std::string const& type, std::string const& field, std::string const& kind) {
        auto& said = schema_in_json::list_in(out, type, field, kind);
        if (auto const* const last = schema.description(type, field_id(field, kind))) said.emplace_back(last->text);
    });
    for (auto const& name : lacks) schema_in_json::list_in(out, std::string(programs::lacks_type), name, "F");
    return json_text(out);
}

} // namespace dunlin
