// The members of a struct that hold ephemerals (crdt/ephemeral.hpp).
#include "../ephemeral.hpp"
#include "struct.hpp"

namespace dunlin {

struct_ops::member const* struct_ops::ephemeral_at(std::uint32_t id) const {
    auto m = ephemeral_members_ ? find(id) : nullptr;
    return m && m->type->ephemerals() != ephemerals_in::nothing ? m : nullptr;
}

ephemeral_ops const* struct_ops::ephemeral_at(decoder& below, unsigned depth) const {
    auto m = depth < depth_max ? ephemeral_at(below.u32()) : nullptr;
    return m && below.ok() ? m->type->ephemeral_at(below, depth + 1) : nullptr;
}

bool struct_ops::is_ephemeral_alone() const {
    return !members_.empty() &&
           std::none_of(members_.begin(), members_.end(), [](auto& m) { return is_life(*m.type); });
}

bool struct_ops::holds_ephemeral(void const* v) const {
    if (ephemeral_members_)
        for (auto& m : members_)
            if (m.type->ephemerals() != ephemerals_in::nothing && m.type->holds_ephemeral(at(v, m.offset))) return true;
    return false;
}

void struct_ops::show(void* v, showing const& s) const {
    if (auto m = ephemeral_at(s.below.u32())) m->type->show(at(v, m->offset), s);
}

void struct_ops::drop_ephemerals(void* v) const {
    for (auto& m : members_)
        if (m.type->ephemerals() != ephemerals_in::nothing) m.type->drop_ephemerals(at(v, m.offset));
}

void struct_ops::copy_ephemerals(void const* from, void* to) const {
    for (auto& m : members_)
        if (m.type->ephemerals() != ephemerals_in::nothing)
            m.type->copy_ephemerals(at(from, m.offset), at(to, m.offset));
}

} // namespace dunlin
