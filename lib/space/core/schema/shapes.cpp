#include "shapes.hpp"
#include "../../../../crdt/bytes/value.hpp"
#include "../../../../crdt/json/json_text.hpp"
#include "../../../../crdt/type/description.hpp"
#include "../../../../crdt/type/operation.hpp"
#include "../../../../crdt/type/register_ops.hpp"
#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

namespace dunlin {

namespace {
/// Finds what a std::variant holds, by trying values on a field that belongs to no object. A variant that takes
/// values of several kinds gives 0.
char kind_in_optional(type_ops const& ops) {
    std::vector<std::max_align_t> field(ops.size() / sizeof(std::max_align_t) + 1);
    ops.make(field.data());
    auto const keeps = [&](boost::json::value const& tried) {
        try {
            apply(ops, field.data(), {{}, "set", tried});
        } catch (boost::system::system_error const&) { return false; }
        boost::json::value kept;
        ops.to_json(field.data(), kept);
        return kept.is_double() == tried.is_double() && kept.is_string() == tried.is_string();
    };
    std::pair<char, boost::json::value> const tries[] = {{'i', 0},
                                                         {'d', 0.5},
                                                         {'b', true},
                                                         {'s', "x"},
                                                         {'y', boost::json::array()},
                                                         {'y', boost::json::object{{"$bytes", ""}}},
                                                         {'v', boost::json::object()}};
    std::string kinds;
    for (auto const& [kind, tried] : tries) // a string takes bytes too
        if (!kinds.ends_with(kind) && !(kind == 'y' && tried.is_object() && kinds.ends_with('s')) && keeps(tried))
            kinds += kind;
    if (kinds.empty() && keeps("0.5")) kinds = "n";
    ops.destroy(field.data());
    return kinds.size() == 1 ? kinds[0] : '\0';
}

bool holds_time(type_ops const& ops) { return ops.is_time() && ops.kind().ends_with('i'); }

void describe_values(field_description const* said, type_ops const& type, field_shape& shape) {
    if (!said) return;
    auto const& value = said->value;
    if (!value.inside.empty() && value.kind != 'v') shape.inner = value.inside[0].kind;
    shape.has_times = value.has_times() && !holds_time(type);
    auto const& inner = value.without_optional(); // bytes and vectors have the same kind
    if (said->has_rules() || !said->default_json.empty() || !inner.target.empty() || inner.name == "bytes")
        shape.described = std::make_shared<field_description>(*said);
}

void describe_rules(struct_ops::member const& m, field_shape& shape) {
    if (!m.rules) return;
    shape.is_unique = m.rules->is_unique && m.rules->partners.empty();
    shape.parent = m.rules->cascade_from;
    for (auto const& was : m.rules->earlier) shape.was += was.kind;
    if (shape.was.empty() || !std::ranges::all_of(m.rules->earlier, &earlier_type::is_usual)) return;
    auto const& kind = m.type->kind();
    char const to = kind == "A" ? 's' : kind == "C" ? 'i' : kind == "Ra" ? shape.inner : kind[1];
    if (std::string_view("siudbn").find(to) != std::string_view::npos) shape.converts_to = to;
}

void add_shapes(kind_registry const& kinds, struct_ops const& type, struct_shapes& all) {
    auto const [it, is_new] = all.try_emplace(type.name());
    if (!is_new) return;
    auto declared = type.members();
    if (type.has_lives()) declared.erase(declared.begin());
    std::ranges::sort(declared, {}, &struct_ops::member::number);
    std::vector<std::pair<std::string, type_ops const*>> fields;
    std::map<std::string, int> uses; // of each name
    for (auto const& m : declared) fields.emplace_back(m.name, m.type);
    kinds.each_field(type.name(), [&](std::uint32_t id, kind_registry::line const& l) {
        if (std::ranges::count(declared, id, &struct_ops::member::id) == 0 && !is_own_field(l.name))
            fields.emplace_back(l.name, l.type);
    });
    std::vector<field_shape> described(declared.size());
    for (std::size_t k = 0; auto const& m : declared) {
        auto& shape = described[k++];
        describe_values(description_of(type, &m, m.id, &kinds), *m.type, shape);
        if (type.is_struct() && m.type->kind() == "Ra" && (!shape.inner || shape.inner == 'u'))
            shape.inner = kind_in_optional(*m.type);
        describe_rules(m, shape);
        for (auto const was : shape.converts_to ? std::string() : shape.was)
            if (auto const& ops = raw_register(was); !kinds.find(type.name(), field_id(m.name, ops.kind())))
                fields.emplace_back(m.name, &ops);
    }
    std::sort(fields.begin() + std::ssize(declared), fields.end(), [](auto const& a, auto const& b) {
        return std::tie(a.first, a.second->kind()) < std::tie(b.first, b.second->kind());
    });
    for (auto const& [name, ops] : fields) ++uses[name];
    described.resize(fields.size());
    for (std::size_t k = 0; auto const& [name, ops] : fields) {
        auto& shape = described[k];
        if (k >= declared.size())
            describe_values(description_of(type, nullptr, field_id(name, ops->kind()), &kinds), *ops, shape);
        if (auto const* const keys = description_of_keys(type, &kinds); keys && keys->has_rules())
            shape.key = keys->value.name;
        shape.name = json_name(k++ < declared.size() || uses[name] == 1 ? name : name + ":" + ops->kind());
        shape.kind = plain_kind(ops->kind());
        shape.is_time = holds_time(*ops);
    }
    it->second = std::move(described);
    for (auto const& [name, ops] : fields)
        if (auto const* below = ops->nested()) add_shapes(kinds, *below, all);
}

std::string value_name(char kind) {
    constexpr std::pair<char, char const*> names[] = {{'i', "int"},     {'u', "unsigned"}, {'b', "bool"},
                                                      {'d', "double"},  {'s', "string"},   {'v', "struct"},
                                                      {'a', "variant"}, {'y', "vector"},   {'n', "decimal"}};
    auto const* const found = std::ranges::find(names, kind, &std::pair<char, char const*>::first);
    return found == std::end(names) ? "value" : found->second;
}
} // namespace

struct_shapes shapes_of(type_registry const& types, struct_ops const& type) {
    struct_shapes all;
    add_shapes(types.kinds(), type, all);
    return all;
}

std::string shapes_json(struct_shapes const& all) {
    boost::json::object out;
    for (auto const& [name, fields] : all) {
        auto& list = out[json_name(name)].emplace_array();
        for (auto const& f : fields) {
            auto type = kind_name(f.kind);
            if (f.is_time) type.replace(type.rfind("int"), 3, "time");
            list.push_back(boost::json::object{
                {"name", f.name}, {"kind", json_name(f.kind)}, {"type", json_name(type)}, {"time", f.is_time}});
            if (f.inner) list.back().get_object()["inner"] = std::string(1, f.inner);
            if (f.has_times) list.back().get_object()["times"] = true;
            if (f.is_unique) list.back().get_object()["unique"] = true;
            if (!f.parent.empty()) list.back().get_object()["parent"] = json_name(f.parent);
            if (!f.was.empty()) list.back().get_object()["was"] = f.was;
            if (f.converts_to) list.back().get_object()["to"] = std::string(1, f.converts_to);
            if (f.described) list.back().get_object()["description"] = f.described->text();
            if (!f.key.empty()) list.back().get_object()["key"] = f.key;
        }
    }
    return json_text(std::move(out));
}

std::string_view plain_kind(std::string_view kind) {
    return kind.starts_with('<') ? kind.substr(std::min(kind.find('>'), kind.size() - 1) + 1) : kind;
}

std::string_view child_kind(std::string_view kind) {
    kind = plain_kind(kind);
    if (kind.size() < 2 || (kind[0] != 'M' && kind[0] != 'L')) return {};
    bool const has_value = kind[1] >= 'a' && kind[1] <= 'z';
    return plain_kind(kind.substr(has_value ? 2 : 1));
}

std::string_view struct_name(std::string_view kind) {
    return kind.size() > 2 && kind.starts_with('{') ? kind.substr(1, kind.size() - 2) : std::string_view();
}

bool is_lasting(std::string_view kind) {
    while (kind.starts_with('M')) kind = child_kind(kind);
    return !kind.starts_with('P') && !kind.starts_with('T');
}

std::string kind_name(std::string_view kind) {
    constexpr std::pair<char, char const*> names[] = {{'C', "counter"},
                                                      {'B', "bounded_counter"},
                                                      {'F', "flag"},
                                                      {'D', "disable_wins_flag"},
                                                      {'A', "text"},
                                                      {'E', "expiry"},
                                                      {'R', "latest<*>"},
                                                      {'V', "siblings<*>"},
                                                      {'X', "maximum<*>"},
                                                      {'N', "minimum<*>"},
                                                      {'P', "present<*>"},
                                                      {'T', "ephemeral<*>"},
                                                      {'S', "set<*>"},
                                                      {'G', "set<*, grow_only>"},
                                                      {'W', "set<*, remove_wins>"},
                                                      {'L', "list<*>"}};
    if (kind.empty()) return {};
    if (kind[0] == '<') return std::string(kind.substr(1, kind.find('>') - 1));
    if (kind[0] == '{') return std::string(struct_name(kind));
    auto const child = child_kind(kind);
    auto const value = value_name(kind.size() > 1 ? kind[1] : '?');
    if (kind.starts_with("MsP") && kind.size() > 3) return "presence<" + value_name(kind[3]) + ">";
    if (kind[0] == 'M') return "map<" + value + ", " + kind_name(child) + ">";
    auto const* const found = std::ranges::find(names, kind[0], &std::pair<char, char const*>::first);
    if (found == std::end(names)) return std::string(kind);
    std::string name = found->second;
    if (auto const at = name.find('*'); at != name.npos) name.replace(at, 1, child.empty() ? value : kind_name(child));
    return name;
}

} // namespace dunlin
