#include "proposal.hpp"
#include "../../net/wire/entry.hpp"

namespace dunlin::deciding {

namespace {
void write_voters(encoder& out, node_set const& voters) {
    out.u(voters.size());
    for (auto const& n : voters) write_node(out, n);
}

node_set read_voters(decoder& in) {
    node_set voters;
    for (auto n = in.count(sizeof(node_id)); n > 0; --n) voters.insert(read_node(in));
    return voters;
}
} // namespace

void write_node(encoder& out, node_id const& n) { out.raw(view_of(n)); }

node_id read_node(decoder& in) { return read_hash(in); }

void term::write(encoder& out) const {
    out.u(number);
    write_writer(out, run);
}

term term::read(decoder& in) {
    auto const number = in.u();
    return {number, read_writer(in)};
}

std::string proposal::bytes() const {
    encoder out;
    term.write(out);
    out.u(index);
    out.u8(is_inherited ? 1 : 0);
    out.u64(founding);
    out.u(epoch);
    write_voters(out, voters);
    write_voters(out, next_voters);
    out.raw(writes);
    return out.take();
}

std::optional<proposal> proposal::read(bytes_view bytes) {
    decoder in(bytes);
    proposal p;
    p.term = deciding::term::read(in);
    p.index = in.u();
    p.is_inherited = in.u8() != 0;
    p.founding = in.u64();
    p.epoch = in.u();
    p.voters = read_voters(in);
    p.next_voters = read_voters(in);
    p.writes = in.raw(in.left());
    if (!in.ok() || !each_write(p.writes, [](bytes_view, bytes_view) {})) return std::nullopt;
    return p;
}

} // namespace dunlin::deciding
