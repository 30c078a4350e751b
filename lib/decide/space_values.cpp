#include "space_values.hpp"

namespace dunlin::deciding {

namespace {
record_bytes& bytes_in(object& o) { return static_cast<record_entry*>(o.value())->bytes; }
} // namespace

record_parts parts_of(bytes_view record) {
    decoder in(record);
    auto const index = in.u();
    bool const is_contested = in.u8() != 0;
    return {index, is_contested, in.raw(in.left())};
}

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
    rank_ = 0;
    for (auto const& [one, trusts] : std::as_const(group_->ranks)) rank_ = std::max<std::uint64_t>(rank_, one);
    least_junior_ = rank_;
    for (auto const& [one, trusts] : std::as_const(group_->ranks))
        if (is_junior(one, rank_)) least_junior_ = std::min<std::uint64_t>(least_junior_, one);
}

std::uint64_t space_values::rank() const {
    read();
    return rank_;
}

bool space_values::has_two_foundings() const {
    auto rivals = group_->foundings.size();
    if (rivals > 1)
        for (auto const founding : group_->foundings)
            if (group_->ranks.contains(founding) && is_junior(founding, rank())) --rivals;
    return rivals > 1 || latest().index < rank();
}

bool space_values::trusts_files() const {
    auto const* const setting = std::as_const(group_->ranks).find(rank());
    return setting && setting->value();
}

bool space_values::knows_own_run_after(std::uint32_t run) const {
    auto const& known = space_->known();
    auto const& own = space_->context().writer();
    bool is_known = known.closed().latest_run(own.node) > run;
    known.table().each_run(own.node, [&](std::uint32_t slot) {
        auto const& other = known.table().id(slot);
        is_known = is_known || (known[slot].number && other != own && other.run > run);
    });
    return is_known;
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
    bool const is_forced = p.epoch != latest().epoch && !p.voters.empty();
    if (is_forced) group_->foundings.clear();
    if (is_forced || (latest().voters.empty() && !p.voters.empty())) group_->foundings.insert(p.founding);
    if (auto const given = rank_given_by(latest()); given && !rank() && !p.is_inherited)
        group_->ranks[given] = latest().voters.empty(); // a group from the files of 0.3 keeps its rule
    if (is_forced && !rank() && latest().voters.empty()) group_->ranks[p.founding] = true;
    group_->proposal.raise(p.bytes());
    publish();
}

void space_values::trust_files(bool trusts) {
    group_->ranks[rank()] = trusts;
    publish();
}

object& space_values::in_memory(std::string_view key) const {
    auto* const o = space_->find(record_type_, key);
    require(o != nullptr, "a record was used that is not in memory");
    return *o;
}

bytes_view space_values::valid_bytes(object& o) const {
    read();
    auto const is_of_junior = [this](bytes_view bytes) {
        auto const index = parts_of(bytes).index;
        return index >= least_junior_ && index < rank_;
    };
    bytes_view const greatest = bytes_in(o).value();
    if (!is_of_junior(greatest)) return greatest;
    auto older = bytes_in(o).values(); // a value that 0.3 has stored is less than that of a junior
    std::erase_if(older, is_of_junior);
    if (!older.empty()) return older.back();
    std::string_view const key = o.key;
    return key.starts_with("claim/") || key.starts_with("sequence/") ? greatest : bytes_view();
}

bytes_view space_values::record(std::string const& key) const { return parts_of(valid_bytes(in_memory(key))).value; }

/// The records get entries of their own. So whoever has the next proposal has them too.
void space_values::apply() {
    auto const& p = latest();
    each_write(p.writes, [&](bytes_view key, bytes_view value) {
        auto& o = in_memory(key);
        bool const is_contested = p.is_inherited || parts_of(valid_bytes(o)).is_contested;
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
