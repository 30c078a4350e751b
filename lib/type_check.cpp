#include "type_check.hpp"
#include "../crdt/json/json_text.hpp"
#include "../crdt/json/parse_json.hpp"
#include "../crdt/type/description.hpp"
#include "../crdt/type/register_ops.hpp"
#include "../crdt/type/type_words.hpp"
#include "error.hpp"
#include "node/node_body.hpp"
#include "sharded.hpp"
#include "space/core/schema/schema.hpp"
#include "space/core/schema/shapes.hpp"
#include <boost/json/object.hpp>
#include <map>

namespace dunlin {

namespace {
/// Each kind has its unit, which is empty if it is not known.
using kinds_by_field = std::map<std::string, std::map<std::string, std::string>>;
using fields_by_type = std::map<std::string, kinds_by_field>;

boost::json::object const& members_of(boost::json::value const& v) {
    if (!v.is_object()) throw_bad_call(R"(the stored fields must be JSON like {"user": {"name": {"Rs": ""}}})");
    return v.get_object();
}

/// A date counts as a time.
std::string unit_of(logical_type const& of) {
    if (of.kind == 'a' || of.name == "vector") {
        auto const inner = of.inside.empty() ? "" : unit_of(of.inside[0]);
        return inner.empty() ? inner : (of.kind == 'a' ? "optional " : "vector of ") + inner;
    }
    if (of.kind != 'i') return word_of_kind(of.kind);
    return of.has_times() ? "time" : of.name == "duration" ? "duration" : "number";
}

/// Tells types apart that have the same kind: numbers, times and durations, all optionals, and all vectors.
std::string unit_of(struct_ops::member const& m) {
    if (!m.description) return m.type->kind().ends_with('i') ? "number" : "";
    auto const& value = m.description->value;
    return value.kind == 'i' || value.kind == 'a' || value.name == "vector" ? unit_of(value) : "";
}

/// A field that has become optional reads its earlier integers in its present unit.
std::string unit_as_read(struct_ops::member const& m, earlier_type const& was) {
    if (!m.description || was.kind != 'i' || !was.is_usual) return {};
    auto const& inner = m.description->value.without_optional();
    return inner.kind == 'i' ? unit_of(inner) : "";
}

/// `dunlin schema` has the id of a node in this place.
std::string unit_in(boost::json::value const& v) {
    std::string const text = v.is_string() ? v.get_string().c_str() : "";
    return text.find_first_not_of("0123456789abcdef") == text.npos ? "" : text;
}

fields_by_type read_stored(std::string_view text) {
    boost::system::error_code no_json;
    auto const json = parse_json(text, no_json);
    fields_by_type all;
    for (auto const& type : members_of(json))
        for (auto const& field : members_of(type.value()))
            for (auto const& kind : members_of(field.value()))
                if (!type.key().starts_with("dunlin") && !is_own_field(field.key()))
                    all[type.key()][field.key()].emplace(kind.key(), unit_in(kind.value()));
    return all;
}

/// Also has the structs inside of the types. With `with_earlier`, it has the kinds that fields are converted from.
void add_declared(struct_ops const& type, bool with_earlier, fields_by_type& to, unsigned depth = 0) {
    for (auto const& m : type.members()) {
        if (!m.id) continue;
        auto& kinds = to[json_name(type.name())][json_name(m.name)];
        bool const is_new = kinds.emplace(json_name(m.type->kind()), unit_of(m)).second;
        if (m.rules && with_earlier)
            for (auto const& was : m.rules->earlier) kinds.emplace(std::string{'R', was.kind}, unit_as_read(m, was));
        if (is_new && m.type->nested() && depth < depth_max)
            add_declared(*m.type->nested(), with_earlier, to, depth + 1);
    }
}

fields_by_type declared_fields(type_list const& types, bool with_earlier) {
    fields_by_type all;
    for (auto const* const type : types) add_declared(*type, with_earlier, all);
    return all;
}

hidden_field missing_type(std::string const& name, fields_by_type const& stored, fields_by_type const& declared) {
    hidden_field found{name, {}, {}, {}, "the type " + name + " is gone, so its objects are hidden"};
    auto const& before = stored.at(name);
    for (auto const& [other, fields] : declared) {
        auto const same = std::ranges::count_if(fields, [&](auto const& one) { return before.contains(one.first); });
        if (!stored.contains(other) && 2 * std::size_t(same) > before.size()) found.successor = other;
    }
    if (!found.successor.empty())
        found.advice += ". If it is " + found.successor + " now, write DUNLIN_OBJECT_AS(\"" + name + "\", ...)";
    return found;
}

hidden_field missing_field(hidden_field found, kinds_by_field const& stored, kinds_by_field const& declared) {
    auto const name = found.type + "." + found.field;
    if (auto const same = declared.find(found.field); same != declared.end()) {
        auto const& now = same->second.begin()->first;
        found.successor = found.field;
        found.advice = name + " was stored as " + kind_name(found.kind) + ", and is " + kind_name(now) + " now. " +
                       advice_for_kinds(found.kind, now);
        return found;
    }
    found.advice = name + " is gone, so its values are hidden";
    for (auto const& [other, kinds] : declared)
        if (!stored.contains(other) && kinds.contains(found.kind)) found.successor = other;
    if (!found.successor.empty())
        found.advice +=
            ". If it is " + found.successor + " now, list it as dunlin::named(\"" + found.field + "\", ...)";
    return found;
}

/// The earlier unit stands in place of the kind, which has not changed.
hidden_field misread_field(std::string const& type, std::string const& field, std::string const& before,
                           std::string const& now) {
    return {type, field, before, field,
            type + "." + field + " held the type '" + before + "', and holds '" + now +
                "' now. Both are stored alike, so the old values would be misread; give the new field another name"};
}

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

std::string stored_fields_in(sharding::address const& in) {
    kinds_of_fields all;
    if (auto const node = in.node.lock())
        for (auto const& [name, body] : node->spaces.all())
            if (name.starts_with(in.name + "#") && body->executor() == in.executor)
                body->types().registry.kinds().each([&](auto const& type, auto const& field, auto const& kind) {
                    all[{type, field}][kind];
                });
    boost::json::object out;
    kinds_json(all, out);
    return json_text(out);
}

std::vector<hidden_field> hidden_fields(std::string_view stored, type_list const& types) {
    auto const before = read_stored(stored);
    auto const declared = declared_fields(types, false), shown = declared_fields(types, true);
    std::vector<hidden_field> all;
    for (auto const& [type, fields] : before) {
        if (!shown.contains(type)) {
            all.push_back(missing_type(type, before, declared));
            continue;
        }
        for (auto const& [field, kinds] : fields)
            for (auto const& [kind, unit] : kinds) {
                auto const now = shown.at(type).find(field);
                if (now == shown.at(type).end() || !now->second.contains(kind))
                    all.push_back(missing_field({type, field, kind, {}, {}}, fields, declared.at(type)));
                else if (auto const& present = now->second.at(kind);
                         !unit.empty() && !present.empty() && unit != present)
                    all.push_back(misread_field(type, field, unit, present));
            }
    }
    return all;
}

std::string fields_json(type_list const& types, std::string_view stored) {
    kinds_of_fields all;
    for (auto const& some : {read_stored(stored), declared_fields(types, false)})
        for (auto const& [type, fields] : some)
            for (auto const& [field, kinds] : fields)
                for (auto const& [kind, unit] : kinds) all[{type, field}][kind] = unit;
    boost::json::object out;
    kinds_json(all, out);
    return json_text(out);
}

} // namespace dunlin
