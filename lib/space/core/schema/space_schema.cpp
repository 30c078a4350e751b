#include "space_schema.hpp"
#include "../../../../crdt/type/description.hpp"
#include "../../../../net/explain.hpp"
#include "schema.hpp"
#include "shapes.hpp"
#include <boost/json/object.hpp>

namespace dunlin {

namespace {
set<std::string> const& lines_of(object const& o) { return static_cast<schema_object const*>(o.value())->lines; }

/// A rollback brings an earlier description back. But two programs that differ for good must not add a line at each
/// start. So in the end the description stays that came later for the first time.
bool has_returned_too_often(set<std::string> const& lines, description_line const& wanted, std::string const& newest) {
    constexpr std::size_t returns_max = 8;
    std::map<std::string, std::set<std::uint64_t>> versions;
    for (auto const text : lines)
        if (auto const one = description_line::read(text); one && one->type == wanted.type && one->id == wanted.id)
            versions[one->said.text].insert(one->said.version);
    return versions[wanted.said.text].size() >= returns_max && versions[wanted.said.text] <= versions[newest];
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
    if (ops.has_secrets()) with_secrets_.push_back(&ops);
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
    if (&type == object_->type()) return;
    auto& lines = static_cast<schema_object*>(object_->value())->lines;
    auto all = schema_lines(*type.ops);
    // Also add the fields that the program's struct lacks, because the program can change them by their names.
    add_known_lines(types_.kinds(), type.name, all);
    for (auto& l : all) {
        if (lines.contains(l)) continue;
        note(l, hex_of(self), source::new_line);
        lines.insert(l);
        types_.add_line(l);
    }
    type.described_at = types_.lines_added();
    if (type.known && !type.name.starts_with("dunlin")) publish_descriptions(*type.ops);
}

void space_schema::publish_secrets() {
    for (auto const* const type : std::exchange(with_secrets_, {})) publish_descriptions(*type);
}

void space_schema::publish_descriptions(struct_ops const& type) {
    if (omits_descriptions_ || !published_.insert(&type).second) return;
    publish(type, 0, type.keys().get());
    for (auto const& m : type.members()) {
        if (!m.id) continue;
        warn_of_missing_rule(type, m);
        publish(type, m.id, m.description.get());
        if (auto const* const below = m.type->nested()) publish_descriptions(*below);
    }
    // A field that the program has dropped stays secret, but a new object does not need it any more.
    types_.kinds().each_field(type.name(), [&](std::uint32_t id, auto const&) {
        auto const* const stored = id ? types_.kinds().description(type.name(), id) : nullptr;
        if (!stored || stored->is_of_struct != type.is_struct() ||
            std::ranges::count(type.members(), id, &struct_ops::member::id))
            return;
        auto dropped = *stored->field;
        dropped.is_required = false;
        if (dropped.value.has_limits() && dropped.default_json.empty()) dropped.default_json = "null";
        publish(type, id, &dropped);
    });
}

void space_schema::publish(struct_ops const& type, std::uint32_t id, field_description const* own) {
    constexpr std::size_t text_max = 64 << 10;
    auto const* const stored = types_.kinds().description(type.name(), id);
    if (stored ? defers_to(*stored, type, own) : !own || own->is_plain()) return;
    auto text = own ? own->text() : "any";
    if (text.size() > text_max)
        text = field_description{.is_required = own->is_required, .is_secret = own->is_secret}.text();
    description_line const line{type.name(), id, {stored ? stored->version + 1 : 1, type.is_struct(), text}};
    auto& lines = static_cast<schema_object*>(object_->value())->lines;
    if (stored && (stored->text == text || has_returned_too_often(lines, line, stored->text))) return;
    if (lines.contains(line.text())) return;
    lines.insert(line.text());
    types_.add_line(line.text());
}

void space_schema::warn_of_missing_rule(struct_ops const& type, struct_ops::member const& m) const {
    auto const* const stored = types_.kinds().description(type.name(), m.id);
    if (!stored || !stored->field->is_unique || stored->is_of_struct == type.is_struct()) return;
    if (m.rules && m.rules->is_unique) return;
    alarm_({"the field " + json_name(m.name) + " of " + json_name(type.name()) +
                " is unique in another program of the cluster, but not in this one, so this one can make duplicates; "
                "declare it as unique here too",
            json_name(type.name()), json_name(m.name), ""});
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
                      " has another type than before: " + all + ". Each type is stored as a separate field. " +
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
