// Writes a struct as JSON, and finds the field that an operation names (operation.hpp).
#include "../bytes/value.hpp"
#include "../counter.hpp"
#include "../text.hpp"
#include "../tree_shape.hpp"
#include "applying.hpp"
#include "description.hpp"
#include "register_ops.hpp"
#include "struct.hpp"
#include <algorithm>
#include <boost/container/small_vector.hpp>
#include <boost/json/value.hpp>
#include <map>
#include <set>

namespace dunlin {

/// True if the last write went to an earlier field of the member, and only the program can convert its value.
static bool is_overwritten(struct_ops const& type, void const* v, struct_ops::member const& m) {
    auto const old = type.earlier_value(v, m);
    return old &&
           std::ranges::any_of(m.rules->earlier, [&](auto const& was) { return was.kind == old->first && !was.forth; });
}

void struct_ops::to_json(void const* v, boost::json::value& out) const {
    auto& o = out.emplace_object();
    boost::container::small_vector<member const*, 16> declared;
    for (auto& m : members_)
        if (m.id) declared.push_back(&m);
    std::sort(declared.begin(), declared.end(), [](auto a, auto b) { return a->number < b->number; });
    for (auto m : declared) {
        m->type->to_json(at(v, m->offset), o[m->name]);
        if (converts_ && is_overwritten(*this, v, *m)) o[m->name] = nullptr;
        if (auto const old = converts_to_text_ ? unseeded_text(v, *m) : std::nullopt) o[m->name] = *old;
    }
    if (auto x = unknown(v))
        for (auto& i : *x) {
            if (!i.type->live(i.value) || is_own_field(*i.name)) continue;
            auto const* const now = converts_ ? successor_of(i.id) : nullptr;
            bool const is_replaced = now && (now->type->live(at(v, now->offset)) || !earlier_value(v, *now));
            if (is_replaced && !is_overwritten(*this, v, *now)) continue;
            auto name = json_name(*i.name);
            // Two fields may have the same name and different kinds. The second one is then shown as "name:kind".
            if (o.contains(name)) name = json_name(*i.name + ":" + i.type->kind());
            i.type->to_json(i.value, o[name]);
        }
    if (name_.starts_with(tree_shape::name_prefix)) tree_shape(maps_of_tree(const_cast<void*>(v))).hide_erased(o);
}

static bool is_name_with_kind(std::string_view text, std::string const& name, type_ops const& type) {
    return text.size() == name.size() + 1 + type.kind().size() && text[name.size()] == ':' && text.starts_with(name) &&
           text.ends_with(type.kind());
}

/// Gives a single value its first value, unless it has one.
static void fill(applying& a, type_ops const& type, operation const& step) {
    if (step.name != fill_operation || !step.bytes || std::string_view("RXN").find(type.kind()[0]) == std::string::npos)
        a.fail("this node's program cannot convert the field; upgrade all members first");
    auto const value = a.value(type.kind()[1]);
    auto* const v = a.reach();
    if (!type.live(v) && static_cast<register_ops const&>(type).offer(v, value)) register_ops::yield(v);
}

void struct_ops::backfill(applying& a, member const& m, operation const& step) const {
    auto* const v = a.reach();
    if (m.is_guarded() && head(v).up) head(v).up->changes_guarded(head(v), m.name);
    if (step.name == convert_operation && m.rules && !m.rules->earlier.empty())
        return convert(v, m, step.bytes ? std::optional(a.value(m.type->kind().back())) : std::nullopt);
    if (step.name == fill_operation && !lacks_first_value(v, m)) return;
    a.go_on([&m](void* whole) { return at(whole, m.offset); });
    if (m.type->live(a.reach()) && step.name == fill_operation) m.type->erase(a.reach()); // see lacks_first_value()
    fill(a, *m.type, step);
}

/// A program at another node replaces the later field, as erase_other_forms() would there. An import brings old values,
/// which somebody must still convert.
void struct_ops::change_earlier_field(applying& a, kind_registry::retyping const& r) const {
    if (!a.is_by_program() && find(r.new_id) && !successor_of(r.old_id))
        a.fail("this value has an earlier type of the field, which this node's program does not convert any more; "
               "declare that type again first");
    if (!a.is_by_program() || r.new_kind[0] == 'R') return;
    if (auto const* const now = any_field(a.reach(), r.name, r.new_kind))
        (r.new_kind == "C" ? counter::of() : text::of()).erase(const_cast<void*>(now));
}

static void apply_to_field(type_ops const& type, applying& a) {
    if (!a.empties()) return type.apply(a);
    auto* const v = a.reach();
    if (type.kind() == "B") a.fail("a bounded_counter is erased only with its object");
    type.erase(v);
}

/// Passes the operation on to the field that its path names. Fields have the same names as in to_json. An undeclared
/// field is called `name:kind` if another field has the same name. A nested member is `outer.inner` or `outer/inner`.
void struct_ops::apply(applying& a) const {
    // The undeclared fields by name. Filled only when a name matches no declared member.
    std::map<std::string, std::pair<std::uint32_t, kind_registry::line const*>> undeclared;
    auto list_undeclared = [&] {
        std::map<std::string, int> named; // how many fields have this name
        for (auto& m : members_) ++named[m.name];
        auto each = [&](auto f) {
            if (a.kinds)
                a.kinds->each_field(name_, [&](std::uint32_t id, kind_registry::line const& l) {
                    if (!find(id) && !is_own_field(l.name)) f(id, l);
                });
        };
        each([&](auto, auto& l) { ++named[l.name]; });
        each([&](auto id, auto& l) {
            undeclared[named[l.name] == 1 ? l.name : l.name + ":" + l.type->kind()] = {id, &l};
        });
    };
    // to_json gives the plain name to the first field that has content in this object.
    auto shown_as = [&](std::string const& name) {
        auto const has_name = [&](auto const& field) { return field.second.second->name == name; };
        if (auto* const present = std::ranges::any_of(undeclared, has_name) ? unknown(a.reach()) : nullptr)
            for (auto& i : *present)
                if (*i.name == name && i.type->live(i.value)) return undeclared.find(name + ":" + i.type->kind());
        return undeclared.end();
    };
    for (std::string name; !a.at_end();) {
        name += (name.empty() ? "" : ".") + bytes_of_name(a.next()).value_or("");
        for (auto& m : members_) {
            if (!m.id || (m.name != name && !is_name_with_kind(name, m.name, *m.type))) continue;
            a.enter(name_, m.name, m.id, description_of(*this, &m, m.id, a.kinds), m.rules);
            if (auto const* const step = a.backfill()) return backfill(a, m, *step);
            a.go_on([&m](void* v) {
                if (m.is_guarded() && head(v).up) head(v).up->changes_guarded(head(v), m.name);
                return at(v, m.offset);
            });
            return apply_to_field(*m.type, a);
        }
        if (undeclared.empty()) list_undeclared();
        auto it = undeclared.find(name);
        if (it == undeclared.end()) it = shown_as(name);
        if (it == undeclared.end())
            it = std::ranges::find_if(undeclared, [&](auto const& one) {
                return is_name_with_kind(name, one.second.second->name, *one.second.second->type);
            });
        if (it == undeclared.end()) continue;
        auto [id, line] = it->second;
        if (is_guarded_in(*a.kinds, name_, line->name))
            a.fail("this field is unique or has a cascade; set it at a node whose program declares it. For a sharded "
                   "object, all holders need that version of the program");
        if (auto const* const was = a.argument().if_string(); was && a.replaces())
            supersede(a.reach(), *a.kinds, *line, a.empties() ? std::string_view(*was) : "");
        for (auto const& r : a.kinds->retypings(name_))
            if (r.old_id == id) change_earlier_field(a, r);
        a.go_on([id = id, line = line](void* v) { return unknown(v, true)->make(id, line->name, *line->type); });
        a.enter(name_, line->name, id, description_of(*this, nullptr, id, a.kinds), nullptr);
        if (auto const* const step = a.backfill()) return fill(a, *line->type, *step);
        return apply_to_field(*line->type, a);
    }
    std::set<std::string> all;
    for (auto& m : members_)
        if (m.id) all.insert(m.name);
    for (auto& [name, field] : undeclared) all.insert(name);
    std::string text;
    for (auto& name : all) text += (text.empty() ? "" : ", ") + json_name(name);
    a.fail(json_name(name_) + " has no such field; it has: " + text);
}

} // namespace dunlin
