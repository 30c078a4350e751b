#include "page_copy.hpp"
#include "../../../store/store_rows.hpp"
#include "../entries/entry_delta.hpp"

namespace dunlin {

static_assert(wire_bounds::hash_max == hash_max);

page_copy::page_copy(source const& space, std::uint64_t from, std::uint64_t until,
                     std::vector<std::shared_ptr<object>> const& objects)
    : space_(space), from_(from), followed_(space.known.applied()) {
    last = until;
    closings = space.known.closed().mark();
    for (std::uint32_t s = 0; s < space.known.size(); ++s)
        if (auto number = space.known[s].number) vector.push_back({space.table.id(s), number});
    std::sort(vector.begin(), vector.end());
    std::size_t bytes = 0;
    for (auto& o : objects) {
        if (o->hash > last) break;
        auto& c = copies_[{o->hash, {o->type(), o->key}}];
        c.state = space.codec.encode_for_peers(*o);
        bytes += c.state.size();
        if (bytes > states_max) last = o->hash;
    }
}

void page_copy::follow(entry const& e) {
    auto& table = space_.table;
    dot const at(table.find(e.writer), e.number);
    if (delta_bytes_ > deltas_max || followed_[at.slot()] + 1 != e.number) return;
    auto const began = space_.time.steady_now();
    entry_body body;
    require(body.read(e.body), "an entry that was checked could not be read");
    std::shared_ptr<std::vector<std::uint32_t>> slots;
    each_object_delta(body.delta, [&](object_delta const& one) {
        auto hash = object_hash(one.type, one.key);
        if (hash < from_ || hash > last) return true;
        if (!slots) {
            slots = std::make_shared<std::vector<std::uint32_t>>(1, at.slot());
            for (auto& w : body.writers) slots->push_back(table.intern(w));
            delta_bytes_ += slots->size() * sizeof(std::uint32_t);
        }
        auto& c = copies_[{hash, {&space_.types.named(one.type), std::string(one.key)}}];
        c.changes.push_back({at, e.stamp, slots, std::string(one.delta)});
        delta_bytes_ += one.key.size() + one.delta.size() + 256; // 256: about the size of the records around them
        return delta_bytes_ <= deltas_max;
    });
    if (delta_bytes_ <= deltas_max) followed_.see(at);
    work += space_.time.steady_now() - began;
}

bool page_copy::reaches(id_vector const& later) const {
    auto& table = space_.table;
    return std::all_of(later.begin(), later.end(),
                       [&](auto& x) { return followed_[table.find(x.writer)] >= x.number; });
}

std::shared_ptr<object> page_copy::object_at(type_and_key const& name, copy const& c, version_vector const& at) const {
    auto o = space_.codec.make(*name.type, name.key);
    if (!c.state.empty() && !space_.codec.decode_from_peer(*o, c.state)) return nullptr;
    for (auto& one : c.changes) {
        if (!at.covers(one.at)) continue;
        decoder in(one.delta);
        delta_reader a{in, *one.slots, one.at, one.stamp, writers::none, &space_.types.kinds(), &space_.table};
        o->fields().join_delta(o->value(), a);
    }
    space_.fold(*o);
    return o;
}

std::optional<std::vector<object_digest>> page_copy::digests(id_vector const& at, std::uint64_t until) {
    auto const began = space_.time.steady_now();
    auto& table = space_.table;
    version_vector wanted;
    for (auto& x : at) wanted.raise(table.find(x.writer), x.number);
    std::optional<std::vector<object_digest>> all(std::in_place);
    for (auto it = copies_.begin(); all && it != copies_.end() && it->first.first <= until; ++it) {
        auto& name = it->first.second;
        auto o = object_at(name, it->second, wanted);
        if (!o)
            all.reset();
        else if (o->live())
            all->push_back({name.type->name, name.key, decoder(view_of(digest_object(*o, table))).u64()});
    }
    work += space_.time.steady_now() - began;
    return all;
}

} // namespace dunlin
