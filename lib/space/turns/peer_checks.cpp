#include "peer_checks.hpp"
#include "../../../crdt/bytes/value.hpp"
#include "../../../crdt/type/struct.hpp"
#include "../core/entries/entry_delta.hpp"
#include <boost/container/small_vector.hpp>
#include <boost/container/static_vector.hpp>
#include <boost/unordered/unordered_flat_set.hpp>
#include <span>

namespace dunlin {

// ---- entries

namespace {
/// The objects that an entry has named. Most entries name only a few, and these need no allocation.
class object_names {
    using name = std::pair<bytes_view, bytes_view>;
    boost::container::static_vector<name, 8> first_;
    boost::unordered_flat_set<name> others_;

public:
    /// False if the object was named before.
    bool add(name const& one) {
        if (std::ranges::find(first_, one) != first_.end()) return false;
        if (first_.size() == first_.capacity()) return others_.insert(one).second;
        first_.push_back(one);
        return true;
    }
};
} // namespace

/// An entry may refer only to changes that its author had seen, according to its dependencies. For each writer in the
/// entry, this function writes to `seen` the last entry number that the author had seen. Returns false if the author
/// had seen nothing of one of these writers.
static bool find_seen(entry const& e, entry_body const& body, heads const& of, std::span<std::uint64_t> seen) {
    for (auto& d : body.dependencies) seen[d.writer] = d.number;
    auto& before = of.of(e.writer).dependencies;
    for (std::uint32_t i = 1; i < seen.size(); ++i) {
        if (auto slot = of.table().find(body.writers[i - 1]); slot != writers::none)
            seen[i] = std::max(seen[i], before[slot]);
        // An entry does not list closed runs as dependencies. Its author has seen all entries of such a run.
        if (!seen[i] && of.closed().contains(body.writers[i - 1])) seen[i] = dot::number_max;
        if (!seen[i]) return false;
    }
    return true;
}

/// The check also refuses an entry that names an object twice. A turn merges all changes of an object into one delta,
/// and joins rely on that.
bool peer_checks::check(entry const& e, entry_body const& body, heads const& of) const {
    boost::container::small_vector<std::uint64_t, 16> seen(body.indices());
    if (!find_seen(e, body, of, {seen.data(), seen.size()})) return false;
    object_names named;
    return each_object_delta(body.delta, [&](object_delta const& one) {
        bool once = named.add({one.type, one.key});
        if (!is_utf8(one.type) || !is_utf8(one.key) || !once) return false;
        if (one.type == space_schema::type_name && !schema_.learn(one.delta, e.writer.node)) return false;
        // Only look the type up, because an entry that is refused must not create a type.
        auto type = types_.find(one.type);
        std::optional<struct_ops> fresh;
        if (!type) fresh.emplace(std::string(one.type));
        auto& ops = type ? *type->ops : *fresh;
        // If no field of the type is known, no delta for it can be valid.
        if (ops.members().empty() && !types_.kinds().knows(one.type)) return false;
        decoder in(one.delta);
        delta_validator c{in, body.indices(), e.number, 0, &types_.kinds(), seen.data()};
        ops.check(c);
        return in.finished();
    });
}

// ---- states

/// True if our copy of the space is too old to be joined with the peer's. That is so if we have missed at least two
/// closings, and have entries of a run that the peer has retired. The peer cannot tell any more which entries of that
/// run we have. A new node has only its own entries, so it is never too old.
static bool is_outdated(heads const& ours, heads const& theirs) {
    if (ours.closed().closing() + 2 > theirs.closed().closing()) return false;
    for (std::uint32_t s = 0; s < ours.size(); ++s)
        if (ours[s].number && theirs.closed().is_retired(ours.table().id(s))) return true;
    return false;
}

bool peer_checks::accepts(heads const& of_state) {
    if (!context_.state.is(rows_stage::mismatched) && is_outdated(known_, of_state)) {
        runs_.outdated();
        return false;
    }
    // A valid state cannot have more entries of this run than we have made.
    return of_state[context_.self].number <= known_[context_.self].number;
}

bool peer_checks::accepts(entry const& e, entry_body const& body, heads const& before) {
    return check(e, body, before) && (e.writer != context_.writer() || e.number <= known_[context_.self].number);
}

} // namespace dunlin
