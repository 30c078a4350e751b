#include "space_schema.hpp"
#include "../../crdt/type/struct.hpp"
#include "../../net/explain.hpp"
#include "../object/object_state.hpp"
#include "schema.hpp"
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

void space_schema::take(object& o) {
    object_ = &o;
    learn_all(o);
}

void space_schema::learn_all(object const& o) {
    for (auto l : lines_of(o)) types_.add_line(l);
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
            if (set.ok()) {
                warn_of_two_kinds(line, by);
                types_.add_line(line);
            }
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
        warn_of_two_kinds(l, self);
        lines.insert(l);
        types_.add_line(l);
    }
}

/// Raises an alarm, once, if programs give one name to fields of different kinds. Both fields are kept.
void space_schema::warn_of_two_kinds(bytes_view text, node_id const& by) const {
    schema_line l;
    if (!object_ || !read_line(text, l) || types_.kinds().find(l.type, field_id(l.name, l.kind))) return;
    if (!types_.kinds().names(l.type, l.name)) return;
    std::string warning = "the field " + json_name(l.name) + " of " + json_name(l.type) +
                          " has another kind than before: " + json_name(l.kind) + " says node " + to_hex(view_of(by));
    auto all = kinds_of(lines_of(*object_), table_);
    for (auto& [kind, who] : all[{std::string(l.type), std::string(l.name)}])
        if (kind != l.kind) warning += ", " + json_name(kind) + (who.empty() ? " says this node" : " says node " + who);
    alarm_(warning + "; both are kept, as two fields: give one of them another name");
}

void space_schema::to_json(boost::json::object& out) const {
    if (object_) kinds_json(kinds_of(lines_of(*object_), table_), out);
}

} // namespace dunlin
