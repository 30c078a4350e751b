#include "space_schema.hpp"
#include "../../../../crdt/type/struct.hpp"
#include "../../../../net/explain.hpp"
#include "schema.hpp"
#include "shapes.hpp"
#include <boost/json/object.hpp>

namespace dunlin {

namespace {
set<std::string> const& lines_of(object const& o) { return static_cast<schema_object const*>(o.value())->lines; }

/// Adds a schema line to `lines` for each known field of `type` and of its nested structs, without duplicates.
void add_known(kind_registry const& kinds, std::string const& type, std::vector<std::string>& lines,
               unsigned depth = 0) {
    kinds.each_field(type, [&](auto, kind_registry::line const& l) {
        auto line = type + '\0' + l.name + '\0' + l.type->kind();
        if (std::find(lines.begin(), lines.end(), line) != lines.end()) return;
        lines.push_back(std::move(line));
        auto below = depth < depth_max ? l.type->nested() : nullptr;
        if (below) add_known(kinds, below->name(), lines, depth + 1);
    });
}
} // namespace

void space_schema::own(node_id const& self) { self_ = hex_of(self); }

void space_schema::note_conversions(struct_ops const& ops, unsigned depth) {
    for (auto const& m : ops.members()) {
        if (auto const* const below = depth < depth_max ? m.type->nested() : nullptr)
            note_conversions(*below, depth + 1);
        if (m.rules)
            for (auto const& was : m.rules->earlier) names_[{ops.name(), m.name}].converted.insert({'R', was.kind});
    }
}

void space_schema::add_own_field(object_type& type, std::string const& name, std::string_view kind) {
    if (!types_.kinds().find(type.name, field_id(name, kind)))
        types_.add_line(type.name + '\0' + name + '\0' + std::string(kind));
    if (type.described_at != types_.lines_added()) type.described = false;
}

void space_schema::declare(struct_ops const& ops) {
    note_conversions(ops);
    for (auto& l : schema_lines(ops)) note(l, {}, source::program);
}

void space_schema::take(object& o) {
    object_ = &o;
    learn_all(o);
}

void space_schema::learn_all(object const& o) {
    for (auto l : lines_of(o)) {
        auto by = lines_of(o).said_by(l);
        if (types_.add_line(l)) note(l, by ? hex_of(table_.id(by.slot()).node) : "", source::stored_line);
    }
}

bool space_schema::learn(bytes_view delta, node_id const& by) {
    decoder in(delta);
    auto head = in.u();
    if (head & 1) return false;
    for (auto n = head / 2; n && in.ok(); --n) {
        in.u32();
        decoder set(in.bytes());
        auto set_head = set.u();
        if (set_head & 1) return false;
        for (auto k = set_head / 2; k && set.ok(); --k) {
            auto line = set.bytes();
            if (set.u() != 1) return false;
            if (set.ok() && types_.add_line(line)) note(line, hex_of(by), source::new_line);
        }
    }
    return true;
}

void space_schema::describe(object_type& type, node_id const& self) {
    type.described = true;
    if (&type == object_->type) return;
    auto& lines = static_cast<schema_object*>(object_->value())->lines;
    auto all = schema_lines(*type.ops);
    // Also add the fields that the program's struct lacks, because the program can change them by their names.
    add_known(types_.kinds(), type.name, all);
    for (auto& l : all) {
        if (lines.contains(l)) continue;
        note(l, hex_of(self), source::new_line);
        lines.insert(l);
        types_.add_line(l);
    }
    type.described_at = types_.lines_added();
}

/// Records the kind of a field. The members of a nested struct have names such as "outer.inner", so "outer" counts as a
/// name too, with the kind "struct".
void space_schema::note(bytes_view line, std::string const& node, source from) {
    schema_line l;
    if (!read_line(line, l)) return;
    auto one = [&](std::string_view name, std::string_view kind) {
        auto& kinds = names_[{std::string(l.type), std::string(name)}];
        bool is_new = kinds.nodes.emplace(kind, node).second;
        if (from == source::program) kinds.declared = kind;
        if (!kinds.declared.empty() || (is_new && from == source::new_line)) warn_of_two_kinds(l.type, name, kinds);
    };
    one(l.name, l.kind);
    auto dot_at = l.name.find('.');
    for (unsigned depth = 0; dot_at != l.name.npos && depth < depth_max; ++depth) {
        one(l.name.substr(0, dot_at), "struct");
        dot_at = l.name.find('.', dot_at + 1);
    }
}

/// Raises an alarm, once, if programs give one name to fields of different kinds. Both fields are kept.
void space_schema::warn_of_two_kinds(std::string_view type, std::string_view name, kinds_of_name& kinds) {
    std::erase_if(kinds.nodes, [&](auto const& one) { return kinds.converted.contains(one.first); });
    if (std::exchange(kinds.warned, kinds.nodes.size()) >= kinds.nodes.size()) return;
    std::string all, hidden;
    for (auto& [kind, node] : kinds.nodes) {
        auto& who = node.empty() ? self_ : node;
        all += (all.empty() ? "" : ", ") + json_name(kind_name(kind)) +
               (who.empty() ? " says this node" : " says node " + who);
        if (kind != kinds.declared) hidden = kind;
    }
    auto const text = "the field " + json_name(name) + " of " + json_name(type) +
                      " has another kind than before: " + all + ". Each kind is a field of its own. " +
                      advice_for_kinds(hidden, kinds.declared);
    alarm_({text, json_name(type), json_name(name), kinds.declared.empty() ? "" : json_name(hidden)});
}

bool space_schema::names_program_types() const {
    if (object_)
        for (auto const line : lines_of(*object_))
            if (!line.starts_with("dunlin")) return true;
    return false;
}

void space_schema::to_json(boost::json::object& out) const {
    if (object_) kinds_json(kinds_of(lines_of(*object_), table_), out);
}

} // namespace dunlin
