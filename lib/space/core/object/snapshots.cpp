#include "snapshots.hpp"
#include "../../../../crdt/set.hpp"
#include "../../../../crdt/text.hpp"
#include "../../../../crdt/type/copies.hpp"
#include "../../../../crdt/type/register_ops.hpp"
#include "../../../error.hpp"
#include "../../../store/store_rows.hpp"
#include "object_state.hpp"
#include <boost/json/value.hpp>
#include <numeric>

namespace dunlin {

namespace {
refusing_owner owner_of_shared_parts(refuse_change_of_snapshot);

object* make_snapshot(struct_ops const& type, std::string_view key, std::uint64_t hash, std::int64_t now_ms) {
    auto* const host = new snapshot_host(type, now_ms);
    auto* const o = object::make(*host, host->type, key, hash);
    o->head().place = header::frozen;
    return o;
}

/// The field with this id, and its type. Both are null if the struct has no use for it.
std::pair<type_ops const*, void*> place_for(object& o, std::uint32_t id) {
    auto const& members = o.made_by->members();
    if (auto const m = std::ranges::find(members, id, &struct_ops::member::id); m != members.end())
        return {m->type, static_cast<char*>(o.value()) + m->offset};
    if (auto const* const now = o.made_by->successor_of(id))
        for (auto const& was : now->rules->earlier)
            if (auto const& ops = raw_register(was.kind); field_id(now->name, ops.kind()) == id)
                return {&ops, o.unknown(o.head(), true)->make(id, now->name, ops)};
    static auto const& seeds = *new std::string(seeds_line(""));
    for (auto const& m : members)
        if (o.made_by->converts_to_text() && field_id(seeds_line(m.name), "Ss") == id)
            return {&set<std::string>::of(), o.unknown(o.head(), true)->make(id, seeds, set<std::string>::of())};
    return {};
}

/// A holder with an older program does not copy a string into the text that it has become.
void show_earlier_strings(object& o) {
    if (o.made_by->seeding_of(o.value()) != struct_ops::seeding::missing) return;
    boost::json::value shown;
    o.made_by->to_json(o.value(), shown);
    for (auto const& m : o.made_by->members()) {
        if (m.type != &text::of()) continue;
        text whole;
        whole = std::string_view(shown.at(m.name).as_string());
        encoder unused;
        entry_writers named;
        named.begin(0);
        delta_writer sealing(unused, named, dot(0, 1), 0);
        m.type->flush(&whole, sealing);
        auto* const field = static_cast<char*>(o.value()) + m.offset;
        m.type->destroy(field);
        m.type->make(field);
        m.type->attach(field, o.head(), m.number);
        copy_field(*m.type, &whole, field);
    }
}
} // namespace

owner* snapshot_host::read_only() const { return allows_changes ? nullptr : &owner_of_shared_parts; }

void refuse_change_of_snapshot() {
    throw_bad_call("this is a snapshot of an object, and cannot be changed; change the object itself, with update()");
}

object* take_snapshot(object const& of) {
    auto const& type = *of.made_by;
    auto* const o = make_snapshot(type, of.key, of.hash, type.may_end() || of.undeclared ? of.now_ms() : 0);
    type.freeze(of.value(), o->value(), owner_of_shared_parts);
    if (!of.undeclared) return o;
    for (auto const& one : *of.undeclared)
        if (auto const [ops, field] = place_for(*o, one.id); ops) copy_field(*ops, one.value, field);
    if (o->undeclared) type.lend_all(o->value());
    return o;
}

std::string snapshot_bytes(object const& o) {
    encoder out, state;
    auto const add = [&](std::uint32_t id, type_ops const& type, void const* field) {
        if (type.ephemerals() == ephemerals_in::all || type.vacant(field)) return;
        state.clear();
        out.u32(id);
        out.u(write_copy(type, field, state).size());
        out.bytes(state.view());
    };
    for (auto const& m : o.made_by->members()) add(m.id, *m.type, static_cast<char const*>(o.value()) + m.offset);
    if (o.undeclared)
        for (auto const& one : *o.undeclared)
            if (one.name->starts_with(seeds_line("")) || !is_own_field(*one.name)) add(one.id, *one.type, one.value);
    return out.take();
}

object* snapshot_of_state(struct_ops const& type, std::string_view key, bytes_view state, kind_registry const& kinds,
                          std::int64_t now_ms) {
    auto* const host = new snapshot_host(type, now_ms);
    auto* const o = object::make(*host, host->type, key);
    if (decode_object(*o, state, full_names(host->table()), writers::none, kinds)) return o;
    unpin_snapshot(*o);
    return nullptr;
}

object* read_snapshot(struct_ops const& type, std::string_view key, bytes_view bytes, std::int64_t now_ms) {
    auto* const o = make_snapshot(type, key, object_hash(type.name(), key), now_ms);
    std::vector<std::uint32_t> slots;
    decoder in(bytes);
    while (!in.done()) {
        auto const [ops, field] = place_for(*o, in.u32());
        slots.resize(std::min<std::uint64_t>(in.u(), std::min(in.left(), writers::foreign_max)));
        std::iota(slots.begin(), slots.end(), 0);
        auto const state = in.bytes();
        if (ops && (!ops->vacant(field) || !read_copy(*ops, field, state, slots))) in.fail();
    }
    if (!in.ok()) {
        unpin_snapshot(*o);
        return nullptr;
    }
    if (o->undeclared) type.lend_all(o->value());
    if (type.converts_to_text()) show_earlier_strings(*o);
    return o;
}

void allow_changes(object& snapshot) {
    snapshot_host::of(snapshot).allows_changes = true;
    snapshot.head().place = 0;
}

void pin_snapshot(object& o) { snapshot_host::of(o).pins.fetch_add(1, std::memory_order_relaxed); }

void unpin_snapshot(object& o) {
    if (snapshot_host::of(o).pins.fetch_sub(1, std::memory_order_acq_rel) > 1) return;
    std::unique_ptr<snapshot_host> const host(&snapshot_host::of(o));
    object::destroy(&o);
}

} // namespace dunlin
