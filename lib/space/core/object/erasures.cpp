#include "erasures.hpp"

namespace dunlin {

namespace {
void skip_writer_pairs(decoder& in) {
    for (auto n = in.u(); n && in.ok(); --n) {
        in.u();
        in.u();
    }
}

/// See crdt/sequence/body.hpp. A single unit is left out, because that is what typing does.
bool shortens_text(decoder in) {
    auto const head = in.u();
    if (head & 4) return false;
    if (head & 1) in.u();
    if (head & 2) skip_writer_pairs(in);
    return head / 8 > 1 || in.u() / 16 > 1;
}

/// See crdt/list.hpp.
bool shortens_list(decoder in) {
    auto const head = in.u();
    if (head & 1) skip_writer_pairs(in);
    return (head & 2) && !(in.u() & 4);
}
} // namespace

bool may_erase_object(object_type const& type, kind_registry const& kinds, bytes_view delta) {
    if (is_marked_as_erase(delta)) return true;
    if (type.known && !type.ops->may_forget()) return false;
    decoder in(delta);
    for (auto n = in.u() / 2; n && in.ok(); --n) {
        auto const* const field = kinds.find(type.name, in.u32());
        decoder const of_field(in.bytes());
        char const kind = field ? field->type->kind().front() : '\0';
        if ((kind == 'A' && shortens_text(of_field)) || (kind == 'L' && shortens_list(of_field))) return true;
    }
    return false;
}

} // namespace dunlin
