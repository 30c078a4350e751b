#include "object_state.hpp"
#include "../../../../net/wire/entry.hpp"

namespace dunlin {

namespace {
struct used_writers {
    std::vector<std::uint32_t> slots; // the writers that occur in the object, sorted by writer id
    boost::unordered_flat_map<std::uint32_t, std::uint32_t> indices;

    used_writers(object const& o, writers const& table) {
        slot_set used;
        o.fields().each_slot(o.value(), used);
        used.each([&](std::uint32_t s) { slots.push_back(s); });
        std::sort(slots.begin(), slots.end(), [&](auto a, auto b) { return table.id(a) < table.id(b); });
        for (std::uint32_t k = 0; k < slots.size(); ++k) indices.emplace(slots[k], k);
    }
};

bool read_table(decoder& in, writer_names const& names, std::vector<std::uint32_t>& slots) {
    for (auto n = in.count(); n && in.ok(); --n) {
        slots.push_back(names.read(in));
        if (slots.back() == writers::none) return false;
    }
    return in.ok();
}
} // namespace

writer_names full_names(writers& table) {
    return {[&table](encoder& out, std::uint32_t slot) { write_writer(out, table.id(slot)); },
            [&table](decoder& in) { return table.intern_foreign(read_writer(in)); }};
}

std::string encode_object(object const& o, writers const& table, writer_names const& names) {
    used_writers used(o, table);
    constexpr std::size_t kept_bytes_max = 16 << 10;
    thread_local std::string kept; // so that a small state takes one allocation, of its own size
    encoder out(std::move(kept));
    out.u(used.slots.size());
    for (auto s : used.slots) names.write(out, s);
    state_writer s{out, used.indices};
    o.fields().encode(o.value(), s);
    if (out.size() > kept_bytes_max) return out.take();
    kept = out.take();
    return kept;
}

bool decode_object(object& o, bytes_view state, writer_names const& names, std::uint32_t self,
                   kind_registry const& kinds, std::size_t unread_bytes) {
    decoder in(state);
    std::vector<std::uint32_t> slots;
    if (!read_table(in, names, slots)) return false;
    state_reader l{in, slots, self, &kinds};
    l.unread_bytes = unread_bytes;
    o.fields().decode(o.value(), l);
    return in.finished();
}

bool rename_writers(bytes_view state, writer_names const& from, writer_names const& to, std::string& out) {
    decoder in(state);
    std::vector<std::uint32_t> slots;
    if (!read_table(in, from, slots)) return false;
    encoder made;
    made.u(slots.size());
    for (auto s : slots) to.write(made, s);
    made.raw(in.raw(in.left()));
    out = made.take();
    return true;
}

octets<32> digest_object(object const& o, writers const& table) {
    if (!o.live()) return {};
    used_writers used(o, table);
    encoder out;
    out.bytes(o.type()->name);
    out.bytes(o.key);
    state_writer s{out, used.indices, &table};
    o.fields().encode(o.value(), s);
    return hash256(out.view());
}

void digest_sum::add(octets<32> const& d) {
    if (d == octets<32>{}) return;
    unsigned carry = 0;
    for (std::size_t k = 32; k--;) {
        carry += unsigned(sum_[k]) + d[k];
        sum_[k] = std::uint8_t(carry);
        carry >>= 8;
    }
    ++count_;
}

octets<32> digest_sum::finish() const {
    encoder out;
    out.raw(view_of(sum_));
    out.u64(count_);
    return hash256(out.view());
}

} // namespace dunlin
