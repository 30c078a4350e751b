#include "object_cache.hpp"
#include "../../../net/system/prefetch.hpp"
#include "../../store/store_rows.hpp"
#include "../core/object/hash_order.hpp"
#include "../core/object/key_order.hpp"
#include <bit>
#include <boost/container/static_vector.hpp>

namespace dunlin {

void object_cache::prefetch(object_type const& type, std::span<bytes_view const> keys) const {
    constexpr std::size_t bytes_max = 512;
    auto const bytes = std::min(sizeof(object) + sizeof(header) + type.ops->size(), bytes_max);
    boost::container::static_vector<object* const*, prefetched_max> places;
    for (auto const& key : keys.first(std::min(keys.size(), prefetched_max)))
        if (auto const* const place = table_.guess(type, key)) __builtin_prefetch(places.emplace_back(place));
    for (auto const* const place : places) __builtin_prefetch(&(*place)->used);
    for (auto const* const place : places) {
        prefetch_bytes(*place, bytes);
        auto const* const link = (*place)->used.this_ptr(); // pin() changes its neighbours in the list
        __builtin_prefetch(used_list::node_traits::get_next(link), 1);
        __builtin_prefetch(used_list::node_traits::get_previous(link), 1);
    }
}

object& object_cache::make(object_type& type, std::string_view key) {
    return make(type, key, object_hash(type.name, key));
}

object& object_cache::make(object_type& type, std::string_view key, std::uint64_t hash) {
    auto o = object::make(owner_, type, key, hash);
    type.by_hash->insert(*o); // first: if it throws, forget() must not find the object in the table
    if (type.by_key) type.by_key->insert(o);
    table_.insert(*o);
    measure(*o);
    o->is_measured = false; // its caller fills it
    release(*o);
    context_.observer().object_made(*o);
    return *o;
}

void object_cache::forget(object& o) {
    context_.observer().object_evicted(o);
    hold(o);
    bytes_ -= o.counted_bytes;
    table_.erase(o);
    o.type()->by_hash->erase(o);
    if (o.type()->by_key) o.type()->by_key->erase(&o);
    if (&o != last_released_ || !o.type()->known) return object::destroy(&o);
    o.will_change();
    if (o.is_among_unsaved()) o.extras().unsaved.unlink();
    lingering_.reset(&o);
}

object_cache::~object_cache() {
    for (auto o : table_.all()) {
        o->type()->by_hash->clear();
        o->type()->by_key = nullptr;
        object::destroy(o);
    }
}

void object_cache::pin(object& o) {
    if (o.pins++ == 0) hold(o);
}

/// Measuring the size of an object takes time. So it is done at each of the first 16 uses, then at every second use up
/// to 32, at every fourth up to 64, and so on.
static bool is_time_to_measure(std::uint32_t uses) { return uses < 8 || (uses & (std::bit_floor(uses) / 8 - 1)) == 0; }

bool object_cache::unpin(object& o) {
    require(o.pins > 0, "an object was unpinned that was not pinned");
    bool held = --o.pins;
    last_released_ = &o;
    // Pinned objects are measured too, because a service may hold an object for as long as it runs.
    // An unchanged one grows only if a read fills a cache.
    auto const uses = o.count_use();
    if (o.is_measured ? uses > 1 && std::has_single_bit(uses)
                      : is_time_to_measure(uses) || (!held && o.counted_bytes < 4096))
        measure(o);
    return !held;
}

void object_cache::hold(object& o) {
    stay(o);
    if (o.used.is_linked()) o.used.unlink();
}

void object_cache::release(object& o) {
    hold(o);
    idle_.push_back(o);
}

void object_cache::replace(object& o, std::uint32_t pins, bool was_leaving) {
    if (was_leaving) leave(o);
    if ((o.pins = pins)) hold(o);
}

void object_cache::measure(object& o) {
    std::size_t const now = std::min<std::size_t>(o.bytes(), UINT32_MAX);
    o.is_measured = !o.in_turn;
    bytes_ += now - o.counted_bytes;
    if (o.leaving) leaving_bytes_ += now - o.counted_bytes;
    o.counted_bytes = std::uint32_t(now);
}

void object_cache::leave(object& o) {
    if (o.leaving) return;
    o.leaving = true;
    leaving_bytes_ += o.counted_bytes;
    o.used.unlink();
    leaving_.push_back(o);
}

void object_cache::stay(object& o) {
    if (!o.leaving) return;
    o.leaving = false;
    leaving_bytes_ -= o.counted_bytes;
    o.used.unlink();
    idle_.push_back(o);
}

void object_cache::saved(object& o, bool may_leave) {
    if (!o.leaving || o.saving().is(save_state::stage::queued)) return;
    o.saving().is_dirty() || !may_leave ? stay(o) : forget(o);
}

bool object_cache::load(type_and_key const& name, open_handler handler) {
    auto [it, fresh] = loading_.try_emplace(name);
    it->second.push_back(std::move(handler));
    return fresh;
}

bool object_cache::is_awaited(type_and_key const& name) const {
    auto it = loading_.find(name);
    return it != loading_.end() && !it->second.empty();
}

std::optional<std::vector<open_handler>> object_cache::end_load(type_and_key const& name) {
    auto it = loading_.find(name);
    if (it == loading_.end()) return {};
    auto waiting = std::move(it->second);
    loading_.erase(it);
    return waiting;
}

std::vector<open_handler> object_cache::end_loads() {
    std::vector<open_handler> all;
    for (auto& [name, waiting] : std::exchange(loading_, {}))
        for (auto& h : waiting) all.push_back(std::move(h));
    return all;
}

void object_cache::check_invariants() const {
    std::size_t bytes = 0, leaving_bytes = 0;
    for (auto o : table_.all()) {
        bytes += o->counted_bytes;
        leaving_bytes += o->leaving ? o->counted_bytes : 0;
        require(o->used.is_linked() == !o->pins, "an object is both pinned and idle, or neither");
        require(!o->in_turn || o->pins, "an object of the running turn is not pinned");
        require(!o->leaving || !o->pins, "a pinned object is being evicted");
    }
    require(bytes == bytes_ && leaving_bytes == leaving_bytes_, "the memory of the objects is counted wrongly");
}

bool object_cache::has_refs() const {
    return std::ranges::any_of(table_.all(),
                               [](object const* o) { return o->pins && !o->type()->name.starts_with("dunlin"); });
}

} // namespace dunlin
