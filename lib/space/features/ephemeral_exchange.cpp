#include "ephemeral_exchange.hpp"
#include "../../../crdt/causal/stamp.hpp"
#include "../../../crdt/ephemeral.hpp"
#include "../core/object/object_state.hpp"
#include <boost/json/object.hpp>

namespace dunlin {

namespace {
/// A value is refused if its stamp is further ahead of our clock than this: no clock is that wrong, and no later value
/// could replace it. A value that is less far ahead is accepted. Nodes that have seen it then give their own values
/// later stamps.
constexpr std::chrono::milliseconds ephemeral_ahead_max = std::chrono::hours(24 * 365);

auto when_of(auto const& x) { return std::pair(x.stamp, x.writer); }

ephemeral_ops const* ephemeral_in(struct_ops const& type, std::uint32_t field, bytes_view below) {
    auto member = type.ephemeral_at(field);
    decoder path(below);
    return member ? member->type->ephemeral_at(path) : nullptr;
}

/// Calls `show` with the value from the table, or with no value if the table has none that fits the field's type.
/// `show` writes it to the field. `below` is the path to the value inside the field.
template <class F>
void on_its_way(ephemeral_table::value const* known, ephemeral_ops const& type, bytes_view below, F show) {
    decoder path(below);
    bool shown = known && known->held && type.fits(known->bytes);
    auto told_ms = known ? std::min<std::int64_t>(hybrid_clock::time_of(known->stamp).count(), known->heard_ms) : 0;
    show(showing{path, shown ? std::optional<bytes_view>(known->bytes) : std::nullopt, known ? known->stamp : 0,
                 told_ms});
}
} // namespace

void ephemeral_exchange::object_flushed(object& o, std::vector<ephemeral_update>& values, bool erased,
                                        std::uint64_t stamp) {
    // The erase of the object is collected first, so that it does not remove values that the turn set after it.
    if (erased && may_have(*o.type(), o.key))
        collected_.push_back({&o, {ephemeral_table::erased, {}, stamp, false, {}}});
    for (auto& a : values)
        if (a.held || !erased) collected_.push_back({&o, std::move(a)});
}

/// Puts the collected values into the table. Each value gets a later stamp than the known value of its field. An erase
/// gets a later stamp than all values of the object.
void ephemeral_exchange::publish() {
    std::vector<ephemeral_table::place> gone;
    auto now_ms = context_.now_ms();
    for (auto& [o, a] : std::exchange(collected_, {})) {
        ephemeral_value c{o->type()->name,    o->key, a.field, a.stamp, context_.writer(), a.held,
                          std::move(a.value), a.below};
        auto later_than = [&](ephemeral_table::value const* v) {
            if (v && when_of(c) <= when_of(*v)) c.stamp = v->stamp + 1;
        };
        if (c.field == ephemeral_table::erased)
            table_.each(c.type, c.key, [&](auto&, auto& v) { later_than(&v); });
        else {
            later_than(table_.find(c.type, c.key, ephemeral_table::erased));
            later_than(table_.find(c.type, c.key, c.field, c.below));
        }
        bool same_stamp = c.stamp == a.stamp;
        bool taken = table_.take(std::move(c), ephemeral_table::here, now_ms, gone);
        if (!taken || !same_stamp) show(*o, a.field, a.below);
        if (a.field != ephemeral_table::erased) changed(*o->type(), o->key, a.field, false);
    }
    dropped(gone);
    ask_links();
}

bool ephemeral_exchange::receive(peer_number from, space_message& content) {
    auto received = std::get_if<word::ephemerals>(&content);
    if (!received) return false;
    table_.note_sender(from, *received);
    auto latest = hybrid_clock::of(context_.setup.clock->wall_now() + ephemeral_ahead_max);
    for (auto& c : received->list) {
        stamps_.see_of_peer(std::min(c.stamp, latest), c.stamp > latest);
        if (c.stamp <= latest) take(std::move(c), from);
    }
    ask_links();
    context_.observer().changes_ended();
    return true;
}

/// Puts a received value into the table. If the program does not know the field, the value is kept unchecked.
void ephemeral_exchange::take(ephemeral_value&& c, peer_number from) {
    if (!is_utf8(c.type) || !is_utf8(c.key)) return;
    auto type = types_.find(c.type);
    auto ops = type ? ephemeral_in(*type->ops, c.field, c.below) : nullptr;
    if (ops && c.held && !ops->fits(c.value)) return;
    if (auto o = type ? objects_.find(*type, c.key) : nullptr; o && o->in_turn) turns_.seal();
    std::vector<ephemeral_table::place> gone;
    ephemeral_table::place at{c.type, c.key, c.field, c.below};
    bool taken = table_.take(std::move(c), from, context_.now_ms(), gone);
    dropped(gone);
    if (!taken || !type) return;
    if (auto o = ops ? objects_.find(*type, at.key) : nullptr) show(*o, at.field, at.below);
    changed(*type, at.key, at.field, true);
}

bool ephemeral_exchange::may_have(object_type const& type, std::string_view key) const {
    return types_.may_have_ephemerals(type) || table_.knows(type.name, key);
}

void ephemeral_exchange::erased(object_type const& type, std::string_view key, std::uint64_t stamp,
                                writer_id const& by) {
    if (!may_have(type, key)) return;
    auto wall = context_.setup.clock->wall_now();
    // The entry with this erase is valid even if its stamp is impossibly far ahead. But with that stamp, the erase
    // would hide all later values. So the erase gets a stamp just above all known values of the object.
    if (stamp > hybrid_clock::of(wall + ephemeral_ahead_max)) {
        stamp = 0;
        table_.each(type.name, key, [&](auto&, auto& v) { stamp = std::max(stamp, v.stamp + 1); });
    }
    std::vector<ephemeral_table::place> gone;
    table_.erase(type.name, key, stamp, by, wall.count(), gone);
    dropped(gone);
}

void ephemeral_exchange::object_made(object& o) {
    if (!table_.size() || !o.made_by()->ephemeral_members()) return;
    table_.each(o.type()->name, o.key,
                [&](ephemeral_table::place const& at, ephemeral_table::value const&) { show(o, at.field, at.below); });
}

void ephemeral_exchange::show(object& o, std::uint32_t field, bytes_view below) {
    auto type = ephemeral_in(*o.made_by(), field, below);
    if (!type) return;
    o.is_measured = false;
    auto& m = *o.made_by()->ephemeral_at(field);
    on_its_way(table_.find(o.type()->name, o.key, field, below), *type, below,
               [&](showing const& s) { m.type->show(static_cast<char*>(o.value()) + m.offset, s); });
}

/// Removes the values that the table has dropped from the objects in memory. If the running turn has changed an object,
/// its values are removed only when the turn ends. This is because the turn may have set the value again, and its
/// changes refer to map elements that must not vanish.
void ephemeral_exchange::dropped(std::vector<ephemeral_table::place> const& all) {
    for (auto& p : all) {
        auto type = types_.find(p.type);
        auto o = type ? objects_.find(*type, p.key) : nullptr;
        if (o && o->in_turn)
            gone_in_turn_.push_back(p);
        else if (o)
            show(*o, p.field, p.below);
    }
}

void ephemeral_exchange::changed(object_type& type, std::string_view key, std::uint32_t field, bool remote) {
    auto member = type.ops->ephemeral_at(field);
    auto members = field == ephemeral_table::erased ? type.ops->ephemeral_members()
                   : member                         ? struct_ops::bit(member->number)
                                                    : 0;
    if (!members) return;
    object_change what{change_cause::ephemeral, remote, members};
    auto o = objects_.find(type, key);
    o ? context_.observer().object_changed(*o, what) : context_.observer().cold_object_changed(type, key, what);
}

// ---- links

void ephemeral_exchange::peer_up(peer_number p, node_id const& node) {
    table_.peer_up(p, node);
    ask_links();
}

void ephemeral_exchange::peer_down(peer_number p) {
    table_.peer_down(p);
    ask_links();
}

void ephemeral_exchange::tick() {
    if (context_.now() < next_tick_) return;
    next_tick_ = context_.now() + std::chrono::seconds(1);
    table_.tick();
    ask_links();
}

void ephemeral_exchange::idle(peer_number p) {
    if (context_.is_stopped()) return;
    if (auto next = table_.next(p)) context_.setup.send(p, std::move(*next));
    ask_links();
}

void ephemeral_exchange::ask_links() {
    auto& when_idle = context_.setup.when_idle;
    for (auto p : table_.wanting())
        if (!context_.is_stopped()) when_idle ? when_idle(p) : idle(p);
    if (table_.needs_tick()) gossip_.schedule();
}

void ephemeral_exchange::draining() {
    if (!turns_.may_housekeep()) return;
    turns_.seal();
    for (auto p : table_.links())
        for (int k = 0; k < 16; ++k) {
            auto next = table_.next(p);
            if (!next) break;
            context_.setup.send(p, std::move(*next));
        }
}

/// Adds to `out` the ephemeral values for which the program's struct has no field. They are put into temporary fields,
/// and converted to JSON from there.
void ephemeral_exchange::show_undeclared(object const& o, boost::json::object& out) const {
    undeclared_fields made;
    table_.each(o.type()->name, o.key, [&](ephemeral_table::place const& at, ephemeral_table::value const& v) {
        auto line =
            v.held && !o.made_by()->ephemeral_at(at.field) ? types_.kinds().find(o.type()->name, at.field) : nullptr;
        if (!line || line->type->ephemerals() != ephemerals_in::all) return;
        decoder path(at.below);
        auto ops = line->type->ephemeral_at(path);
        if (!ops || !ops->fits(v.bytes)) return;
        on_its_way(&v, *ops, at.below,
                   [&](showing const& s) { line->type->show(made.make(at.field, line->name, *line->type), s); });
    });
    for (auto& i : made) {
        auto name = json_name(*i.name);
        // Fields with the same name but different kinds are different fields. The second one is shown as name:kind.
        if (out.contains(name)) name = json_name(*i.name + ":" + i.type->kind());
        i.type->to_json(i.value, out[name]);
    }
}

} // namespace dunlin
