#include "entry_maker.hpp"
#include "../../../net/system/rare_path.hpp"

namespace dunlin {

std::vector<object*> entry_maker::flush(std::vector<object*> const& all, std::size_t& from, std::size_t bytes,
                                        std::uint64_t stamp, std::vector<ephemeral_update>& ephemerals,
                                        std::function<void(object& o, bool erased)> const& flushed) {
    stamp_ = stamp;
    ahead_ = fresh_.size() ? (fresh_.size() - 1) / dependencies_max_ : 0;
    auto const writers_wanted = bytes == one_entry ? one_entry : writers_erased_max / 2;
    builder_.begin(self_);
    named_.begin(self_);
    auto& out = builder_.delta();
    delta_writer f{out, named_, dot(self_, number()), stamp};
    f.full_at_writers = writers_wanted;
    f.removed_before = removed_before_;
    f.ephemerals = &ephemerals;
    std::vector<object*> in_entry;
    types_.clear();
    members_.clear();
    while (from < all.size() && out.size() < bytes && named_.slots().size() < writers_wanted) {
        auto o = all[from];
        if (o->past()) o->extras().past.reset();
        bool erased = o->head().dirty & header::erased;
        if (write_delta(*o, f, bytes)) in_entry.push_back(o);
        flushed(*o, erased);
        if (rare_path<"turn: the delta of an object goes on in the next entry">(f.more)) break;
        o->in_turn = false;
        o->is_swept = false;
        ++from;
    }
    removed_before_ = f.removed_before;
    tombstones_ += f.tombstones;
    if (in_entry.empty()) return in_entry;
    depend_on_named();
    return in_entry;
}

/// Adds the type, the key and the delta of the object to the entry. False if the object has no delta: nothing is added.
inline bool entry_maker::write_delta(object& o, delta_writer& f, std::size_t bytes_wanted) {
    auto& out = builder_.delta();
    auto const size_before = out.size();
    auto const type = std::size_t(std::find(types_.begin(), types_.end(), o.type()) - types_.begin());
    bool const is_new_type = type == types_.size();
    out.u(is_new_type ? 0 : type + 1);
    if (is_new_type) out.bytes(o.type()->name);
    out.bytes(o.key);
    out.u8(0); // the length of the delta, patched below
    auto const delta = out.size();
    auto members = struct_ops::touched_in(o.head().dirty);
    f.is_sweep = o.is_swept;
    f.full_at_bytes = std::max(bytes_wanted, delta + 4096);
    if (whole_delta && !o.type()->name.starts_with("dunlin")) {
        (*whole_delta)(f);
    } else if (!o.fields().flush(o.value(), f)) {
        out.resize(size_before);
        return false;
    }
    // Ephemeral fields are never in an entry, so keep only the members that the delta contains.
    if (o.made_by()->ephemeral_members()) members &= o.made_by()->touched_by(out.view().substr(delta));
    out.patch(delta - 1, out.size() - delta);
    if (is_new_type) types_.push_back(o.type());
    members_.push_back(members);
    return true;
}

/// Makes the entry depend on each writer that its delta names, unless this run depends on that writer already. Peers
/// would refuse the entry otherwise. Such a dependency can be missing because the first entry of a run lists only the
/// latest heads, not all writers.
void entry_maker::depend_on_named() {
    require(
        named_.slots().size() + dependencies_max_ <= entry_bounds::writers_max,
        "one change erases data of over 61,439 writers, which does not fit into one log entry; erase in smaller steps");
    for (auto slot : named_.slots().subspan(1)) builder_.index(slot, table_);
    auto& depends = known_[self_].dependencies;
    for (auto slot : named_.slots().subspan(1)) {
        auto number = known_[slot].number;
        // Skip a writer on which this run depends already. Also skip the writers in fresh_, because next() adds them.
        if (depends[slot] >= number || fresh_.contains(slot)) continue;
        require(builder_.depend(slot, number, table_), "an entry of our own has no room for a dependency");
    }
}

entry_maker::made entry_maker::next() {
    // `alone` builds an entry that has only dependencies. That is rare, so it is constructed only when needed.
    std::optional<entry_builder> alone;
    bool const is_last = !ahead_;
    if (!is_last) {
        --ahead_;
        alone.emplace().begin(self_);
    }
    auto& built = is_last ? builder_ : *alone;
    auto const number = known_[self_].number + 1, prior = known_[self_].prior();
    fresh_.take(dependencies_max_, [&](std::uint32_t slot) {
        if (slot == self_) return;
        require(built.depend(slot, known_[slot].number, table_), "an entry of our own has no room for a dependency");
    });
    bool const is_first = std::exchange(is_first_, false);
    if (is_first && before) built.follow(*before);
    bytes_.clear();
    built.finish(stamp_ - known_[self_].stamp, bytes_);
    entry e{table_.id(self_), number, stamp_, bytes_.view()};
    require(body_.read(e.body), "an entry of our own is malformed");
    require(known_.advance(e, body_) != writers::none, "the table of writers is full");
    return {e, prior, is_first, is_last};
}

} // namespace dunlin
