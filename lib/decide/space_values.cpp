#include "space_values.hpp"

namespace dunlin::deciding {

namespace {
struct record_parts {
    std::uint64_t index;
    bool is_contested;
    bytes_view value;
};

maximum<std::string>& bytes_in(object& o) { return static_cast<record_entry*>(o.value())->bytes; }

record_parts parts_of(object& o) {
    decoder in(bytes_in(o).value());
    auto const index = in.u();
    bool const is_contested = in.u8() != 0;
    return {index, is_contested, in.raw(in.left())};
}
} // namespace

space_values::space_values(std::shared_ptr<space_body> space, ref<group_entry> group)
    : space_(std::move(space)), group_(std::move(group)),
      record_type_(space_->type_of(struct_of<record_entry>(), true)) {}

bool space_values::is_sound() const {
    auto const& state = space_->context().state;
    return state.is(rows_stage::matching) && !space_->file().error() && space_->turns().may_housekeep();
}

void space_values::read() const {
    if (std::exchange(is_read_, true)) return;
    decoder in(group_->term.value());
    term_ = term::read(in);
    latest_ = proposal::read(group_->proposal.value()).value_or(proposal());
}

bool space_values::knows_later_run(writer_id const& than) const {
    auto const& known = space_->known();
    bool is_later = known.closed().contains(than);
    auto const own = known.table().find(than);
    // An entry that depends on another run of its node is a better proof than the numbers of the runs.
    known.table().each_run(than.node, [&](std::uint32_t other) {
        if (other == own || !known[other].number || known[own].dependencies[other]) return;
        is_later = is_later || known[other].dependencies[own] || known.table().id(other).run > than.run;
    });
    return is_later;
}

/// A round follows, so the entry must not wait for further ones.
void space_values::publish() {
    space_->seal();
    space_->gossip().run([](auto& machine, auto& out) { machine.push_gathered(out); });
    changed();
}

void space_values::announce_run() {
    group_->run = space_->context().writer().run;
    publish();
}

void space_values::write(term const& t) {
    encoder out;
    t.write(out);
    group_->term.raise(out.take());
    publish();
}

/// A founding counts from the proposal that completes it. Only one of several rivals gets that far.
void space_values::write(proposal const& p) {
    bool const is_forced = p.epoch != latest().epoch;
    if (is_forced) group_->foundings.clear();
    if (is_forced || (latest().voters.empty() && !p.voters.empty())) group_->foundings.insert(p.founding);
    group_->proposal.raise(p.bytes());
    publish();
}

object& space_values::in_memory(std::string_view key) const {
    auto* const o = space_->find(record_type_, key);
    require(o != nullptr, "a record was used that is not in memory");
    return *o;
}

bytes_view space_values::record(std::string const& key) const { return parts_of(in_memory(key)).value; }

/// The records get entries of their own. So whoever has the next proposal has them too.
void space_values::apply() {
    auto const& p = latest();
    each_write(p.writes, [&](bytes_view key, bytes_view value) {
        auto& o = in_memory(key);
        bool const is_contested = p.is_inherited || parts_of(o).is_contested;
        if (value.empty() && !is_contested) return o.live() ? space_->turns().erase(o) : void();
        encoder out;
        out.u(p.index);
        out.u8(is_contested ? 1 : 0);
        out.raw(value);
        bytes_in(o).raise(out.take());
    });
    space_->seal();
}

} // namespace dunlin::deciding
