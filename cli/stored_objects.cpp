#include "stored_objects.hpp"
#include "copy.hpp"
#include "table/cells.hpp"
#include <boost/json.hpp>
#include <dunlin/crdt/bytes/digits.hpp>
#include <dunlin/crdt/json/json_text.hpp>
#include <dunlin/lib/any_objects.hpp>
#include <dunlin/lib/space/core/object/programs.hpp>
#include <dunlin/lib/space/core/object/snapshots.hpp>
#include <dunlin/lib/type_check.hpp>

namespace cli {

namespace {
namespace json = boost::json;
using dunlin::field_shape;

/// Removes the presences and ephemerals below a value.
void keep_lasting(dunlin::struct_shapes const& shapes, std::string_view kind, json::value& value) {
    if (auto const of_struct = shapes.find(dunlin::struct_name(kind)); of_struct != shapes.end()) {
        for (auto const& f : of_struct->second)
            if (auto* const member = value.as_object().if_contains(f.name))
                dunlin::is_lasting(f.kind) ? keep_lasting(shapes, f.kind, *member)
                                           : void(value.as_object().erase(f.name));
    } else if (auto const child = dunlin::child_kind(kind); !child.empty() && value.is_array()) {
        for (auto& element : value.get_array()) keep_lasting(shapes, child, element);
    } else if (!child.empty()) {
        for (auto& element : value.as_object()) keep_lasting(shapes, child, element.value());
    }
}

bool is_shape_of(field_shape const& f, dunlin::undeclared_fields::item const& field) {
    auto const& kind = field.type->kind();
    return dunlin::plain_kind(kind) == f.kind &&
           (f.name == dunlin::json_name(*field.name) || f.name == dunlin::json_name(*field.name + ":" + kind));
}

/// Nothing if the field was never written. The copy has no program, so all its fields are undeclared.
std::optional<json::value> value_of(dunlin::object const& o, field_shape const& f,
                                    dunlin::struct_shapes const& shapes) {
    std::optional<json::value> value;
    if (!o.undeclared()) return value;
    for (auto const& field : *o.undeclared()) {
        if (!is_shape_of(f, field) || !field.type->live(field.value)) continue;
        field.type->to_json(field.value, value.emplace());
        keep_lasting(shapes, f.kind, *value);
    }
    return value;
}

std::string earlier_name(field_shape const& f, char was) { return f.name + ":R" + was; }

/// Makes the values show what the program reads. What only the program can convert stays in the earlier field.
void convert(dunlin::object const& o, field_shape const& f, json::object& values) {
    auto const old = dunlin::earlier_value_in(*o.undeclared(), f.name, f.kind, f.was);
    for (auto const was : f.was)
        if (!old || old->first != was) values.erase(earlier_name(f, was));
    if (!old) return;
    auto const converted =
        f.converts_to ? dunlin::usual_conversion(old->first, f.converts_to, "")(old->second) : std::nullopt;
    json::value shown;
    if (converted) dunlin::value_to_json(f.converts_to, *converted, shown);
    auto& value = values[f.name];
    if (f.kind != "C") {
        converted ? void(value = std::move(shown)) : void(values.erase(f.name));
    } else if (converted) { // a counter wraps
        value = std::int64_t(std::uint64_t(value.to_number<std::int64_t>()) +
                             std::uint64_t(shown.to_number<std::int64_t>()));
    }
}

json::object values_of(dunlin::object const& o, std::vector<field_shape> const& fields,
                       dunlin::struct_shapes const& shapes) {
    json::object all, shown;
    for (auto const& f : fields) {
        if (f.kind == "C" || f.kind == "B") all[f.name] = 0;
        if (f.kind == "F" || f.kind == "D") all[f.name] = false;
        if (auto value = value_of(o, f, shapes)) all[f.name] = std::move(*value);
    }
    for (auto const& f : fields)
        if (!f.was.empty() && o.undeclared()) convert(o, f, all);
    for (auto const& f : fields)
        if (auto* const one = all.if_contains(f.name); one && (!one->is_null() || f.kind == "Ra"))
            shown[f.name] = with_date(f, std::move(*one));
    return shown;
}

/// The same text for values that programs read alike. It is empty for one that reads like a field that was never
/// written. That never holds for a single value, because a program may have any default for it.
std::string comparable(dunlin::struct_shapes const& shapes, std::string_view kind, json::value const& v) {
    if (std::string_view("RXN").find(kind[0]) != std::string_view::npos && (!v.is_null() || kind == "Ra"))
        return dunlin::json_text(v);
    auto const child = dunlin::child_kind(kind);
    std::vector<std::string> parts;
    if (auto const of_struct = shapes.find(dunlin::struct_name(kind)); of_struct != shapes.end() && v.is_object()) {
        for (auto const& m : v.get_object()) {
            auto const f = std::ranges::find(of_struct->second, std::string_view(m.key()), &field_shape::name);
            auto const one =
                comparable(shapes, f == of_struct->second.end() ? "R" : std::string_view(f->kind), m.value());
            if (!one.empty()) parts.push_back(std::string(m.key()) + ":" + one);
        }
    } else if (v.is_object() && !child.empty()) {
        for (auto const& m : v.get_object())
            parts.push_back(dunlin::json_text(json::string(m.key())) + ":" + comparable(shapes, child, m.value()));
    } else if (v.is_array()) {
        for (auto const& one : v.get_array())
            parts.push_back(child.empty() ? dunlin::json_text(one) : comparable(shapes, child, one));
    } else {
        return v.is_null() || v == 0 || v == false || v == "" ? "" : dunlin::json_text(v);
    }
    if (kind[0] != 'L') std::ranges::sort(parts);
    std::string text;
    for (auto const& one : parts) text += "(" + one + ")";
    return text;
}

/// It begins at the stored fields, and not at the export, so that it also notices what an export leaves out. Only a
/// field that had another type is compared after its conversion.
std::map<std::string, std::string> comparable_fields(dunlin::object const& o, dunlin::struct_shapes const& shapes,
                                                     json::object const& exported) {
    auto const& fields = shapes.at(o.type()->name);
    std::map<std::string, std::string> all;
    if (!o.undeclared()) return all;
    for (auto const& field : *o.undeclared()) {
        auto const kind = dunlin::plain_kind(field.type->kind());
        if (!field.type->live(field.value) || dunlin::is_own_field(*field.name) || !dunlin::is_lasting(kind)) continue;
        json::value value;
        field.type->to_json(field.value, value);
        keep_lasting(shapes, kind, value);
        auto const f = std::ranges::find_if(fields, [&](field_shape const& one) { return is_shape_of(one, field); });
        all[f == fields.end() ? *field.name + ":" + field.type->kind() : f->name] = comparable(shapes, kind, value);
    }
    for (auto const& f : fields) {
        if (f.was.empty()) continue;
        for (auto const was : f.was)
            if (!exported.contains(earlier_name(f, was))) all.erase(earlier_name(f, was));
        if (!dunlin::earlier_value_in(*o.undeclared(), f.name, f.kind, f.was)) continue;
        json::object converted{{f.name, value_of(o, f, shapes).value_or(0)}};
        convert(o, f, converted);
        all[f.name] = converted.contains(f.name) ? comparable(shapes, f.kind, converted[f.name]) : "";
    }
    std::erase_if(all, [](auto const& one) { return one.second.empty(); });
    return all;
}

class object_reader {
    object_source const& from_;
    std::function<void(stored_object&)> const& take_;
    std::map<std::pair<std::string, std::string>, std::optional<dunlin::struct_shapes>> declared_; // by space and type

    dunlin::struct_shapes shapes_of(dunlin::space const& in, std::string const& space,
                                    dunlin::object_type const& type) {
        auto const [it, is_new] = declared_.try_emplace({space, type.name});
        if (is_new && from_.program && !from_.program->ask({"fields", space, type.name}).failed)
            it->second = ask_fields(*from_.program, space, type.name);
        auto all = dunlin::shapes_of(in.body()->types().registry, *type.ops);
        for (auto [name, fields] : it->second.value_or(dunlin::struct_shapes())) {
            for (auto const& f : all[name]) { // one shard may have a field that the others lack
                auto const is_same = [&](auto const& known) {
                    return f.name == known.name || f.name == known.name + ":" + known.kind;
                };
                if (std::ranges::none_of(fields, is_same)) fields.push_back(f);
            }
            all[name] = std::move(fields);
        }
        return all;
    }

    void read_type(lone_node& node, dunlin::space const& in, std::string const& space, std::string const& name) {
        auto& type = in.body()->types().registry.named(name);
        auto const shapes = shapes_of(in, space, type);
        auto fields = shapes.at(name);
        std::erase_if(fields, [](field_shape const& f) { return !dunlin::is_lasting(f.kind); });
        for (auto const& now : shapes.at(name))
            for (auto const was : now.converts_to ? now.was : std::string())
                std::erase_if(fields, [&](field_shape const& f) { return f.name == earlier_name(now, was); });
        if (from_.begin_type) from_.begin_type(fields);
        if (from_.describe_type) from_.describe_type(space, name, fields, shapes, in.body()->types().registry);
        node.each_object(in, &type, [&](dunlin::object const& o) {
            if (!o.shows()) return;
            stored_object found{in.name(), space, name, o.key, values_of(o, fields, shapes), o.has_lives()};
            if (from_.compares) found.comparable = comparable_fields(o, shapes, found.value);
            found.itself = &o;
            take_(found);
        });
    }

public:
    object_reader(object_source const& from, std::function<void(stored_object&)> const& take)
        : from_(from), take_(take) {}

    void read_part(std::string const& database, dunlin::backup_head const& part, bool is_first) {
        lone_node node(database, part.made);
        for (auto const& in : node.open_spaces()) {
            auto const space = from_.name_of(in.name(), part, is_first);
            if (!space) continue;
            std::set<std::string> names;
            in.body()->types().registry.kinds().each(
                [&](std::string const& name, auto&, auto&) { names.insert(name); });
            for (auto const& name : names)
                if (!name.starts_with("dunlin") && (from_.type.empty() || name == from_.type))
                    read_type(node, in, *space, name);
        }
        node.require_sound();
    }
};
} // namespace

void read_objects(object_source const& from, std::function<void(stored_object&)> const& take) {
    object_reader reader(from, take);
    bool is_first = true;
    each_copy(from.parts, [&](std::string const& database, dunlin::backup_head const& part) {
        reader.read_part(database, part, std::exchange(is_first, false));
    });
}

std::string snapshot_line(stored_object const& o) {
    json::array fields;
    for (auto const& one : *o.itself->undeclared())
        if (one.type->live(one.value) && !dunlin::is_own_field(*one.name))
            fields.emplace_back(dunlin::json_name(*one.name));
    auto const snapshot = dunlin::to_base64(dunlin::snapshot_bytes(*o.itself));
    return dunlin::json_text(json::object{
               {"space", o.name}, {"type", o.type}, {"key", o.key}, {"fields", fields}, {"snapshot", snapshot}}) +
           "\n";
}

std::string schema_line_for(std::string const& space, std::string const& type, dunlin::type_registry const& known) {
    auto const schema = dunlin::fields_json(known.kinds(), known.cluster().known_lacks());
    return dunlin::json_text(json::object{{"space", space}, {"type", type}, {"schema", schema}}) + "\n";
}

std::string exported_line(std::string const& space, stored_object& o) {
    json::object line;
    if (space != "main") line["space"] = space;
    line["type"] = o.type;
    line["key"] = o.key;
    line["value"] = std::move(o.value);
    return dunlin::json_text(line) + "\n";
}

} // namespace cli
