#include "shapes.hpp"
#include "../../../../crdt/bytes/value.hpp"
#include "../../../../crdt/json/json_text.hpp"
#include "declared_value.hpp"
#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

namespace dunlin {

namespace {
/// Finds what an optional of C++ holds, by trying values on a field that belongs to no object. A variant that takes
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

void describe_values(struct_ops const& type, struct_ops::member const& m, field_shape& shape) {
    if (auto const declared = declared_value_of(type, m.name)) {
        if (!declared->sample.empty() && declared->kind != 'v') shape.inner = declared->inner;
        shape.has_times = declared->has_times && !shape.is_time;
    } else if (m.type->kind() == "Ra") {
        shape.inner = kind_in_optional(*m.type);
        shape.has_times = m.type->is_time();
    }
}

void add_shapes(kind_registry const& kinds, struct_ops const& type, struct_shapes& all) {
    auto const [it, is_new] = all.try_emplace(type.name());
    if (!is_new) return;
    auto declared = type.members();
    std::ranges::sort(declared, {}, &struct_ops::member::number);
    std::vector<std::pair<std::string, type_ops const*>> fields;
    std::map<std::string, int> uses; // of each name
    for (auto const& m : declared) fields.emplace_back(m.name, m.type);
    kinds.each_field(type.name(), [&](std::uint32_t id, kind_registry::line const& l) {
        if (std::ranges::count(declared, id, &struct_ops::member::id) == 0) fields.emplace_back(l.name, l.type);
    });
    std::sort(fields.begin() + std::ssize(declared), fields.end(), [](auto const& a, auto const& b) {
        return std::tie(a.first, a.second->kind()) < std::tie(b.first, b.second->kind());
    });
    for (auto const& [name, ops] : fields) ++uses[name];
    for (auto const& [name, ops] : fields) {
        bool const is_plain = it->second.size() < declared.size() || uses[name] == 1;
        it->second.push_back({json_name(is_plain ? name : name + ":" + ops->kind()),
                              std::string(plain_kind(ops->kind())), ops->is_time() && ops->kind().ends_with('i')});
    }
    for (std::size_t k = 0; k < declared.size(); ++k) describe_values(type, declared[k], it->second[k]);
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
