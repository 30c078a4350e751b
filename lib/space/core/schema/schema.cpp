#include "schema.hpp"
#include "../../../../net/system/crypto.hpp"
#include <boost/json/object.hpp>
#include <charconv>

namespace dunlin {

namespace {
/// The struct nested in a field type, such as `item` in the kind "MsMs{item}"; null if there is none.
struct_ops const* struct_below(type_ops const& p) { return p.nested(); }

void collect(struct_ops const& ops, std::vector<std::string>& lines, unsigned depth) {
    if (depth > depth_max) return;
    for (auto& [name, kind] : ops.own_fields()) lines.push_back(ops.name() + '\0' + name + '\0' + kind);
    for (auto& m : ops.members()) {
        if (m.rules && !m.rules->cascade_from.empty())
            lines.push_back(std::string(cascade_targets) + '\0' + m.rules->cascade_from + '\0' + 'F');
        if (!m.id) continue; // the line of erase_wins comes with the first life
        auto line = ops.name() + '\0' + m.name + '\0' + m.type->kind();
        if (std::find(lines.begin(), lines.end(), line) != lines.end()) continue;
        lines.push_back(std::move(line));
        if (auto below = struct_below(*m.type)) collect(*below, lines, depth + 1);
    }
}
} // namespace

std::vector<std::string> schema_lines(struct_ops const& ops) {
    std::vector<std::string> lines;
    collect(ops, lines, 0);
    return lines;
}

bool has_presence(struct_ops const& ops) {
    auto lines = schema_lines(ops);
    return std::any_of(lines.begin(), lines.end(), [](auto& text) {
        schema_line l;
        return read_line(text, l) && l.kind.substr(0, l.kind.find('{')).find('P') != l.kind.npos;
    });
}

bool read_line(std::string_view text, schema_line& line) {
    auto first = text.find('\0');
    auto second = first == text.npos ? first : text.find('\0', first + 1);
    if (second == text.npos || text.find('\0', second + 1) != text.npos) return false;
    line = {text.substr(0, first), text.substr(first + 1, second - first - 1), text.substr(second + 1)};
    return !line.type.empty() && !line.name.empty() && !line.kind.empty();
}

std::string description_line::text() const {
    return std::string(type) + '\0' + std::to_string(id) + '\0' + std::to_string(said.version) +
           (said.is_of_struct ? 's' : 'd') + '\0' + said.text;
}

std::optional<description_line> description_line::read(std::string_view text) {
    auto const last = text.rfind('\0');
    schema_line head;
    if (last == text.npos || !read_line(text.substr(0, last), head)) return std::nullopt;
    description_line made{head.type, 0, {0, head.kind.ends_with('s'), std::string(text.substr(last + 1))}};
    std::from_chars(head.name.data(), head.name.data() + head.name.size(), made.id);
    std::from_chars(head.kind.data(), head.kind.data() + head.kind.size(), made.said.version);
    return made.text() == text ? std::optional(std::move(made)) : std::nullopt;
}

kinds_of_fields kinds_of(set<std::string> const& lines, writers const& table) {
    kinds_of_fields all;
    for (auto text : lines) {
        schema_line l;
        if (!read_line(text, l)) continue;
        auto by = lines.said_by(text);
        all[{std::string(l.type), std::string(l.name)}][std::string(l.kind)] =
            by ? hex_of(table.id(by.slot()).node) : "";
    }
    return all;
}

void kinds_json(kinds_of_fields const& all, boost::json::object& out) {
    for (auto& [field, kinds] : all) {
        auto& type = out[json_name(field.first)];
        if (!type.is_object()) type.emplace_object();
        auto& one = type.get_object()[json_name(field.second)].emplace_object();
        for (auto& [kind, who] : kinds) one[json_name(kind)] = who;
    }
}

void add_known_lines(kind_registry const& kinds, std::string const& type, std::vector<std::string>& lines,
                     unsigned depth) {
    kinds.each_field(type, [&](auto, kind_registry::line const& l) {
        auto line = type + '\0' + l.name + '\0' + l.type->kind();
        if (std::find(lines.begin(), lines.end(), line) != lines.end()) return;
        lines.push_back(std::move(line));
        auto below = depth < depth_max ? l.type->nested() : nullptr;
        if (below) add_known_lines(kinds, below->name(), lines, depth + 1);
    });
}

} // namespace dunlin
