// States of a struct: joined, written and read. struct.hpp has their grammar.
#include "struct.hpp"

namespace dunlin {

void struct_ops::join(void* v, void const* other, join_context const& j) const {
    life_in(v) || (other && life_in(other)) ? join_lives(v, other, j) : join_members(v, other, j);
}

void struct_ops::join_members(void* v, void const* other, join_context const& j) const {
    for (auto& m : members_) m.type->join(at(v, m.offset), other ? at(other, m.offset) : nullptr, j);
    auto theirs = other ? unknown(other) : nullptr;
    if (theirs)
        for (auto& t : *theirs) unknown(v, true)->make(t.id, *t.name, *t.type);
    auto mine = unknown(v);
    if (!mine) return;
    for (auto& i : *mine) {
        auto t = theirs ? theirs->find(i.id) : nullptr;
        i.type->join(i.value, t ? t->value : nullptr, j);
    }
    mine->tidy();
    lend_all(v);
}

void struct_ops::freeze(void const* from, void* to, owner& refusing) const {
    for (auto const& m : members_)
        if (is_life(*m.type) && !m.type->vacant(at(from, m.offset)))
            m.type->freeze(at(from, m.offset), at(to, m.offset), refusing);
    if (unknown(from)) copy_marks(from, to);
}

void struct_ops::encode(void const* v, state_writer& s) const {
    auto start = s.out.size();
    s.out.u8(0);
    std::uint64_t n = 0;
    auto one = [&](std::uint32_t id, type_ops const& type, void* x) {
        if (!is_life(type) || (s.live_only() && !type.live(x)) || type.vacant(x)) return;
        s.out.u32(id);
        s.out.u8(0);
        auto body = s.out.size();
        type.encode(x, s);
        s.out.patch(body - 1, s.out.size() - body);
        ++n;
    };
    auto x = unknown(v);
    auto other = x ? x->begin() : std::vector<undeclared_fields::item>::const_iterator();
    for (auto& m : members_) {
        for (; x && other != x->end() && other->id < m.id; ++other) one(other->id, *other->type, other->value);
        one(m.id, *m.type, at(v, m.offset));
    }
    for (; x && other != x->end(); ++other) one(other->id, *other->type, other->value);
    s.out.patch(start, n);
}

void struct_ops::decode(void* v, state_reader& l) const {
    if (++l.depth > depth_max) return l.in.fail();
    std::uint64_t least = 0;
    for (auto n = l.in.count(5); n && l.in.ok(); --n) {
        auto id = l.in.u32();
        auto state = l.in.bytes();
        if (!l.in.ok() || id < least) return l.in.fail();
        least = std::uint64_t(id) + 1;
        decoder in(state);
        state_reader inner{in, l.slots, l.self, l.kinds, l.depth, l.is_copy, this};
        auto m = find(id);
        if (!m && l.is_copy) continue;
        auto line = m || !l.kinds ? nullptr : l.kinds->find(name_, id);
        auto type = m ? m->type : line ? line->type : nullptr;
        auto value = m                          ? at(v, m->offset)
                     : line && unknown(v, true) ? unknown(v)->make(id, line->name, *type)
                                                : nullptr;
        if (!value) return l.in.fail();
        if (type->kind() == "A" || (type->kind().size() == 2 && type->kind()[0] == 'L'))
            inner.unread_bytes = l.unread_bytes;
        type->decode(value, inner);
        // A correct node never writes an empty member, so a state that has one is malformed.
        if (!in.finished() || (type->vacant(value) && !l.is_copy)) return l.in.fail();
    }
    --l.depth;
    if (unknown(v)) lend_all(v);
}

} // namespace dunlin
