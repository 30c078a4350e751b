#include "incoming_state.hpp"
#include "../../../../crdt/bytes/value.hpp"
#include "../object/deadlines.hpp"
#include "../object/packing.hpp"
#include "../schema/space_schema.hpp"
#include "../watch/watches.hpp"
#include "state_sender.hpp"

namespace dunlin {

bool incoming_state::covers(join_progress const& join) const {
    writers table;
    dunlin::heads other(table);
    return !join.read_heads(other) || covers(other, writers::none);
}

bool incoming_state::covers(dunlin::heads const& other, std::uint32_t except) const {
    for (std::uint32_t s = 0; s < other.size(); ++s)
        if (s != except && other[s].number && !heads.covers(other.table().id(s), other[s].number)) return false;
    return true;
}

bool incoming_state::read(bytes_view piece, std::uint32_t space, std::int64_t now_ms, rows& out) {
    decoder in(piece);
    switch (piece_kind(in.u8())) {
    case piece_kind::heads:
        begun_ = heads.read_whole(in, writers::foreign_max);
        return checks_.accepts(heads) && begun_;
    case piece_kind::objects:
        return begun_ && read_objects(in, space, out) && in.finished();
    case piece_kind::part:
        return read_part(in, space, now_ms, out);
    case piece_kind::entries:
        return whole() && read_entries(in, space, now_ms, out) && in.finished();
    }
    return false;
}

object_type& incoming_state::schema_type() const { return codec_.type_named(space_schema::type_name); }

object_name incoming_state::schema_row(std::uint32_t space) const {
    return name_of(schema_type(), space_schema::key, space);
}

bool incoming_state::learn_schema(object_state const& row) {
    // A missing or damaged row is no error here. If the row is damaged, the join fails later, when it reads the row.
    if (row.is != row_presence::present) return true;
    auto schema = codec_.read(schema_type(), space_schema::key, row);
    if (schema) checks_.learn_schema(*schema);
    return schema != nullptr;
}

/// Learns the fields from the peer's schema, which a piece carries in `state`. `state` is empty if the piece has none.
bool incoming_state::read_schema(bytes_view state) {
    if (state.empty()) return true;
    auto schema = codec_.make(schema_type(), space_schema::key);
    if (!codec_.decode_from_peer(*schema, state)) return false;
    checks_.learn_schema(*schema);
    return true;
}

bool incoming_state::read_part(decoder& in, std::uint32_t space, std::int64_t now_ms, rows& out) {
    auto more = in.u();
    auto part = in.bytes();
    if (!in.finished() || more > 1 || parts_.size() + part.size() > state_bytes_max) return false;
    parts_.append(part);
    if (more) return true;
    auto all = std::exchange(parts_, {});
    return !all.empty() && piece_kind(all[0]) != piece_kind::part && read(all, space, now_ms, out);
}

bool incoming_state::read_objects(decoder& in, std::uint32_t space, rows& out) {
    range p;
    for (auto n = in.count(25); n && in.ok(); --n) {
        auto slot = heads.table().intern_foreign(read_writer(in));
        auto number = in.u();
        if (slot == writers::none || number > dot::number_max) return false;
        p.as_of.raise(slot, number);
    }
    auto last = in.u();
    auto above = ranges_.empty() ? std::int64_t(-1) : ranges_.back().last;
    if (last > hash_max || std::int64_t(last) <= above) return false;
    p.last = std::int64_t(last);
    if (!read_schema(in.bytes())) return false;
    if (in_place && !checks_.has_room_for_state()) return false;
    if (in_place) out.reach = p.as_of;
    for (auto n = in.count(3); n && in.ok(); --n) {
        auto name = in.bytes(512), key = in.bytes(512), state = in.bytes();
        if (!in.ok() || name.empty() || key.empty() || !is_utf8(name) || !is_utf8(key)) return false;
        auto& type = codec_.type_named(name);
        auto hash = std::int64_t(object_hash(name, key));
        if (hash <= above || hash > p.last) return false;
        auto o = codec_.make(type, key);
        std::string row;
        if (!codec_.decode_from_peer(*o, state) || !codec_.for_row(state, row)) return false;
        if (codec_.has_file()) let_pack(*o, row, codec_.thresholds());
        auto first = in_place ? first_deadline_ms(*o) : 0;
        ends(first);
        if (in_place) note_change(type, std::string(key), !o->shows());
        add(type, key, state_write{name_of(type, key, space), std::move(row), first}, out);
    }
    ranges_.push_back(std::move(p));
    return in.ok();
}

/// Reads the entries that the peer applied during the transfer, and checks each as if it had come over a link. Appends
/// each delta to the received row of its object, unless that row already includes the entry.
bool incoming_state::read_entries(decoder& in, std::uint32_t space, std::int64_t now_ms, rows& out) {
    entry_body body;
    for (auto n = in.count(30); n && in.ok(); --n) {
        series one;
        if (!one.read(in)) return false;
        auto prior = one.prior;
        for (series_cursor c(one); c.next();) {
            auto& e = c.entry();
            if (!body.read(e.body) || heads.check(e, body, prior) != verdict::connects ||
                !checks_.accepts(e, body, heads))
                return false;
            auto slot = heads.advance(e, body);
            if (slot == writers::none) return false;
            each_object_delta(body.delta, [&](object_delta const& d) {
                auto p = range_of(object_hash(d.type, d.key));
                if (!p || !p->as_of.covers(dot(slot, e.number))) add_delta(e, body, d, space, now_ms, out);
                return true;
            });
            prior = prior_of(entry_hash(prior, e.writer, e.number, e.stamp, e.body));
        }
    }
    if (in_place) out.reach = heads.applied();
    return in.ok();
}

void incoming_state::add_delta(entry const& e, entry_body const& body, object_delta const& d, std::uint32_t space,
                               std::int64_t now_ms, rows& out) {
    auto& type = codec_.type_named(d.type);
    auto look = in_place ? look_at_row_ms(type, now_ms) : 0;
    ends(look);
    if (in_place) {
        // The delta is not decoded here, so the object is noted as not erased. The join corrects the note later.
        note_change(type, std::string(d.key), false);
        if (changed[type.name].contains(std::string(d.key))) late.insert({&type, std::string(d.key)});
    }
    add(type, d.key, delta_write{name_of(type, d.key, space), codec_.record_of(e, body, d.delta, 0), 0, look}, out);
}

void incoming_state::add(object_type& type, std::string_view key, store_write&& write, rows& out) {
    if (codec_.has_file()) return out.list.push_back(std::move(write));
    auto& row = objects[{&type, std::string(key)}];
    row.is = row_presence::present;
    if (auto s = std::get_if<state_write>(&write)) row.state = std::move(s->state);
    if (auto d = std::get_if<delta_write>(&write)) row.deltas += d->deltas;
}

object_name incoming_state::name_of(object_type& type, std::string_view key, std::uint32_t space) const {
    if (!codec_.has_file()) return {};
    auto name = codec_.name_of(type, key);
    name.space = space;
    return name;
}

void incoming_state::ends(std::int64_t at_ms) {
    if (at_ms && (!first_end_ms || at_ms < first_end_ms)) first_end_ms = at_ms;
}

/// Finds the received piece that covers the objects with this hash, and returns its range. Null if there is none.
incoming_state::range const* incoming_state::range_of(std::uint64_t hash) const {
    auto it = std::lower_bound(ranges_.begin(), ranges_.end(), std::int64_t(hash),
                               [](range const& p, std::int64_t h) { return p.last < h; });
    return it == ranges_.end() ? nullptr : &*it;
}

void incoming_state::note_change(object_type const& type, std::string const& key, bool erased) {
    changed[type.name].add({key, struct_ops::all_members, erased, true, dot()}, codec_.thresholds());
}

} // namespace dunlin
