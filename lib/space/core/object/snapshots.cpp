#include "snapshots.hpp"
#include "../../../../crdt/set.hpp"
#include "../../../../crdt/text.hpp"
#include "../../../../crdt/type/copies.hpp"
#include "../../../../crdt/type/index_values.hpp"
#include "../../../../crdt/type/register_ops.hpp"
#include "../../../error.hpp"
#include "../../../store/store_rows.hpp"
#include "object_state.hpp"
#include <boost/json/value.hpp>
#include <map>
#include <mutex>
#include <numeric>

namespace dunlin {

namespace {
refusing_owner owner_of_shared_parts(refuse_change_of_snapshot);

object* make_constant(object_home& home, std::string_view key, std::uint64_t hash) {
    using attached = std::atomic<snapshot_attachment*>;
    require(home.made_by.size() % alignof(attached) == 0, "the size of a struct is no multiple of 8");
    auto* const o = object::make(home, key, hash, sizeof(attached));
    o->head().place = header::frozen;
    new (&attachment_of(*o)) attached(nullptr);
    return o;
}

object_home& new_home(struct_ops const& type, std::int64_t now_ms) {
    auto* const host = new snapshot_host(type, now_ms);
    return host->type.homes.emplace_front(*host, host->type);
}

/// It lasts for ever, like the operations of a declared struct.
object_home& shared_home(struct_ops const& type) {
    static std::mutex mutex;
    static auto& all = *new std::map<struct_ops const*, object_home*>;
    std::lock_guard const locked(mutex);
    auto*& home = all[&type];
    if (!home) {
        home = &new_home(type, 0);
        static_cast<snapshot_host&>(home->host).is_shared = true;
    }
    return *home;
}

object_home& home_for_snapshot(object const& of) {
    auto& own = of.home();
    if (own.of_snapshots) return *own.of_snapshots;
    if (own.made_by.may_end() || !own.type.known || &own.made_by != own.type.ops)
        return new_home(own.made_by, of.now_ms());
    own.of_snapshots = &shared_home(own.made_by);
    return *own.of_snapshots;
}

std::atomic_ref<std::uint32_t> further_pins(object& snapshot) { return std::atomic_ref(snapshot.pins); }

/// The field with this id, and its type. Both are null if the struct has no use for it.
std::pair<type_ops const*, void*> place_for(object& o, std::uint32_t id) {
    auto const& members = o.made_by()->members();
    if (auto const m = std::ranges::find(members, id, &struct_ops::member::id); m != members.end())
        return {m->type, static_cast<char*>(o.value()) + m->offset};
    if (auto const* const now = o.made_by()->successor_of(id))
        for (auto const& was : now->rules->earlier)
            if (auto const& ops = raw_register(was.kind); field_id(now->name, ops.kind()) == id)
                return {&ops, o.home().unknown(o.head(), true)->make(id, now->name, ops)};
    static auto const& seeds = *new std::string(seeds_line(""));
    for (auto const& m : members)
        if (o.made_by()->converts_to_text() && field_id(seeds_line(m.name), "Ss") == id)
            return {&set<std::string>::of(), o.home().unknown(o.head(), true)->make(id, seeds, set<std::string>::of())};
    return {};
}

/// A holder with an older program does not copy a string into the text that it has become.
void show_earlier_strings(object& o) {
    if (o.made_by()->seeding_of(o.value()) != struct_ops::seeding::missing) return;
    boost::json::value shown;
    o.made_by()->to_json(o.value(), shown);
    for (auto const& m : o.made_by()->members()) {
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
    auto const& type = *of.made_by();
    auto* const o = make_constant(home_for_snapshot(of), of.key, of.hash);
    type.freeze(of.value(), o->value(), owner_of_shared_parts);
    if (!of.undeclared()) return o;
    for (auto const& one : *of.undeclared())
        if (auto const [ops, field] = place_for(*o, one.id); ops) copy_field(*ops, one.value, field);
    if (o->undeclared()) type.lend_all(o->value());
    return o;
}

/// expiry::left() shows the time of a snapshot. So one with a deadline serves again only if nobody else has it.
object* share_snapshot(object& of) {
    if (of.type()->may_end_below || of.in_turn) return take_snapshot(of);
    auto* kept = of.kept_snapshot();
    bool const has_time = of.fields().may_end();
    if (!kept || (has_time && further_pins(*kept).load(std::memory_order_acquire))) {
        auto& room = of.extras().snapshot;
        room.reset(kept = take_snapshot(of));
    } else if (has_time) {
        snapshot_host::of(*kept).set_time(of.now_ms());
    }
    pin_snapshot(*kept);
    return kept;
}

bool shows_the_same(object const& live, object const& snapshot) {
    std::unique_ptr<object, snapshot_unpinner> const fresh(take_snapshot(live));
    return snapshot.life() == fresh->life() && std::ranges::all_of(live.made_by()->members(), [&](auto const& m) {
               auto const json_in = [&](object const& o) {
                   return json_text(*m.type, static_cast<char const*>(o.value()) + m.offset);
               };
               return json_in(snapshot) == json_in(*fresh);
           });
}

/// A struct copies its values. A dynamic type shares them, but its binding may convert them.
std::size_t unshared_bytes(object const& of) {
    constexpr std::size_t for_converted = 64;
    auto const& type = *of.made_by();
    std::size_t sum = type.may_end() ? sizeof(snapshot_host) + sizeof(object_home) : 0;
    for (auto const& m : type.members()) {
        bool const is_collection = m.type->may_forget() || m.type->kind()[0] == 'M' || has_elements(*m.type);
        auto const own = is_collection ? 0 : m.type->heap_bytes(static_cast<char const*>(of.value()) + m.offset);
        sum += type.is_struct() ? own : for_converted + std::min(own, snapshot_attachment::value_bytes_max);
    }
    return sum;
}

constexpr std::uint32_t outdated_mark = field_id("dunlin.outdated", "F");

/// `ids` has that of a field, and that of the other form of it, which has the later value.
static void mark_outdated(object& snapshot, bytes_view ids) {
    decoder in(ids);
    auto const own = in.u32(), other = in.u32();
    for (auto const& m : snapshot.made_by()->members())
        if (m.id == own && m.type->kind()[0] == 'R' && snapshot.made_by()->successor_of(other) != &m)
            static_cast<field*>(static_cast<void*>(static_cast<char*>(snapshot.value()) + m.offset))
                ->set_unreadable(true);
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
    for (auto const& m : o.made_by()->members()) add(m.id, *m.type, static_cast<char const*>(o.value()) + m.offset);
    if (o.undeclared())
        for (auto const& one : *o.undeclared())
            if (one.name->starts_with(seeds_line("")) || !is_own_field(*one.name)) add(one.id, *one.type, one.value);
    auto const* const schema = o.type()->schema;
    for (auto const& r : schema ? schema->retypings(o.type()->name) : std::span<kind_registry::retyping const>())
        for (auto const& [id, other] : {std::pair(r.old_id, r.new_id), std::pair(r.new_id, r.old_id)})
            if (o.made_by()->is_outdated(o.value(), r, id)) {
                state.clear();
                state.u32(id);
                state.u32(other);
                out.u32(outdated_mark);
                out.u(0);
                out.bytes(state.view());
            }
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
    auto* const o = make_constant(new_home(type, now_ms), key, object_hash(type.name(), key));
    std::vector<std::uint32_t> slots;
    decoder in(bytes);
    while (!in.done()) {
        auto const id = in.u32();
        auto const [ops, field] = place_for(*o, id);
        slots.resize(std::min<std::uint64_t>(in.u(), std::min(in.left(), writers::foreign_max)));
        std::iota(slots.begin(), slots.end(), 0);
        auto const state = in.bytes();
        if (id == outdated_mark) mark_outdated(*o, state);
        if (ops && (!ops->vacant(field) || !read_copy(*ops, field, state, slots))) in.fail();
    }
    if (!in.ok()) {
        unpin_snapshot(*o);
        return nullptr;
    }
    if (o->undeclared()) type.lend_all(o->value());
    if (type.converts_to_text()) show_earlier_strings(*o);
    return o;
}

void allow_changes(object& snapshot, peer_rules const* peers) {
    snapshot_host::of(snapshot).type.peers = peers;
    snapshot_host::of(snapshot).allows_changes = true;
    snapshot.head().place = 0;
}

void pin_snapshot(object& o) { further_pins(o).fetch_add(1, std::memory_order_relaxed); }

void unpin_snapshot(object& o) {
    if (further_pins(o).fetch_sub(1, std::memory_order_acq_rel)) return;
    auto& host = snapshot_host::of(o);
    std::unique_ptr<snapshot_host> const own(host.is_shared ? nullptr : &host);
    if (auto* const attached = is_constant(o) ? attachment_of(o).load(std::memory_order_acquire) : nullptr)
        attached->release();
    object::destroy(&o);
}

void snapshot_unpinner::operator()(object* snapshot) const { unpin_snapshot(*snapshot); }

} // namespace dunlin
