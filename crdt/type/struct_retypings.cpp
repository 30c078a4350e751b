// A field that has changed its type is stored twice, and a program may know only one of the two. If the other one has
// the later value, the program's field is marked as unreadable. The mark is set whenever the struct takes a change, so
// a read only tests one bit. To assign the field erases the other one.
//
// struct_conversions.cpp is for the program that knows both.
#include "../counter.hpp"
#include "register_ops.hpp"
#include "struct.hpp"

namespace dunlin {

namespace {
bool has_fields_of_other_programs(undeclared_fields const* others) {
    return others && std::ranges::any_of(*others, [](auto const& one) { return !is_own_field(*one.name); });
}
} // namespace

void const* struct_ops::any_field(void const* v, std::string const& name, std::string const& kind) const {
    auto const id = field_id(name, kind);
    if (auto const* const m = find(id)) return m->type->kind() == kind ? at(v, m->offset) : nullptr;
    auto const* const found = unknown(v) ? unknown(v)->find(id) : nullptr;
    return found && found->type->kind() == kind ? found->value : nullptr;
}

bool struct_ops::is_outdated(void const* v, kind_registry::retyping const& r, std::uint32_t id) const {
    auto const *const old = any_field(v, r.name, r.old_kind), *const now = any_field(v, r.name, r.new_kind);
    bool const has_old = old && register_ops::has_write(old);
    if (r.new_kind[0] == 'R') {
        bool const has_new = now && register_ops::has_write(now);
        if (id == r.new_id) return has_old && !has_new;
        return has_new && (!has_old || register_ops::stamp(now) > register_ops::stamp(old));
    }
    if (id == r.new_id) return false;
    if (r.new_kind == "A") return has_edited_text(v, r);
    auto const* const sum = static_cast<counter const*>(now);
    return sum && sum->value() != sum->borrowed();
}

std::span<kind_registry::retyping const> struct_ops::retypings_of(void const* v) const {
    auto const* const kinds =
        has_fields_of_other_programs(unknown(v)) ? head(v).up->place_of(head(v), 0).schema : nullptr;
    return kinds ? kinds->retypings(name_) : std::span<kind_registry::retyping const>();
}

void struct_ops::mark_outdated(void* v) const {
    for (auto const& r : retypings_of(v))
        for (auto const& [own, other] : {std::pair(r.old_id, r.new_id), std::pair(r.new_id, r.old_id)})
            if (auto const* const m = find(own); m && successor_of(other) != m && is_outdated(v, r, own))
                static_cast<field*>(at(v, m->offset))->set_unreadable(true);
}

void struct_ops::copy_marks(void const* from, void* to) const {
    for (auto const& m : members_)
        if (m.type->kind()[0] == 'R' && !register_ops::is_readable(at(from, m.offset)))
            static_cast<field*>(at(to, m.offset))->set_unreadable(true);
}

void struct_ops::erase_other_forms(void* v) const {
    for (auto const& r : retypings_of(v))
        for (auto const& [own, other] : {std::pair(r.old_id, r.new_id), std::pair(r.new_id, r.old_id)}) {
            auto const* const m = find(own);
            if (!m || m->type->kind()[0] != 'R' || successor_of(other) == m) continue;
            auto const* const found = unknown(v)->find(other);
            if (found && register_ops::is_assigned(at(v, m->offset))) found->type->erase(found->value);
        }
}

} // namespace dunlin
