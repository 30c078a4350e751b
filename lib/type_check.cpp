#include "type_check.hpp"
#include "../crdt/json/json_text.hpp"
#include "../crdt/json/parse_json.hpp"
#include "error.hpp"
#include "space/core/schema/schema.hpp"
#include "space/core/schema/shapes.hpp"
#include <boost/json/object.hpp>
#include <set>

namespace dunlin {

namespace {
using kinds_by_field = std::map<std::string, std::set<std::string>>;
using fields_by_type = std::map<std::string, kinds_by_field>;

boost::json::object const& members_of(boost::json::value const& v) {
    if (!v.is_object()) throw_bad_call(R"(the stored fields must be JSON like {"user": {"name": {"Rs": ""}}})");
    return v.get_object();
}

fields_by_type read_stored(std::string_view text) {
    boost::system::error_code no_json;
    auto const json = parse_json(text, no_json);
    fields_by_type all;
    for (auto const& type : members_of(json))
        for (auto const& field : members_of(type.value()))
            for (auto const& kind : members_of(field.value()))
                if (!type.key().starts_with("dunlin") && !is_own_field(field.key()))
                    all[type.key()][field.key()].emplace(kind.key());
    return all;
}

/// Also has the structs inside of the types. With `with_earlier`, it has the kinds that fields are converted from.
void add_declared(struct_ops const& type, bool with_earlier, fields_by_type& to, unsigned depth = 0) {
    for (auto const& m : type.members()) {
        if (!m.id) continue;
        auto& kinds = to[json_name(type.name())][json_name(m.name)];
        bool const is_new = kinds.insert(json_name(m.type->kind())).second;
        if (m.rules && with_earlier)
            for (auto const& was : m.rules->earlier) kinds.insert({'R', was.kind});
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
        auto const& now = *same->second.begin();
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
} // namespace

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
            for (auto const& kind : kinds)
                if (auto const now = shown.at(type).find(field);
                    now == shown.at(type).end() || !now->second.contains(kind))
                    all.push_back(missing_field({type, field, kind, {}, {}}, fields, declared.at(type)));
    }
    return all;
}

std::string fields_json(type_list const& types, std::string_view stored) {
    kinds_of_fields all;
    for (auto const& some : {read_stored(stored), declared_fields(types, false)})
        for (auto const& [type, fields] : some)
            for (auto const& [field, kinds] : fields)
                for (auto const& kind : kinds) all[{type, field}][kind];
    boost::json::object out;
    kinds_json(all, out);
    return json_text(out);
}

} // namespace dunlin
