// Scattered lamps: a fixture with objects in all three places: in memory, in rows, and as pending deltas.
#pragma once
#include "stored_lamps.hpp"
#include <dunlin/lib/object/hash_order.hpp>
#include <dunlin/lib/space/object_pages.hpp>

namespace dunlin {

/// `Host` is page_host, or an interface that is derived from it.
template <class Host> struct scattered_lamps : stored_lamps, Host {
    cold_objects cold{codec};
    std::map<std::string, std::shared_ptr<object>, std::less<>> residents;
    std::uint64_t entries = 1;

    std::vector<object_type*> all_types() const override { return {&lamps}; }
    object* in_memory(object_type&, std::string_view key) override {
        auto at = residents.find(key);
        return at == residents.end() ? nullptr : at->second.get();
    }
    void fold(object&) override {}

    void add_resident(std::string const& key) { lamps.by_hash->insert(*(residents[key] = lit_once(key, slot))); }
    void add_row(std::string const& key, row_presence is = row_presence::present) {
        row(key) = {is, 0, codec.encode(*lit_once(key, slot)), {}};
    }
    void add_deltas(std::string const& key, int times) {
        ++entries;
        cold.received.add(codec.number_of(lamps), key, record(dot(slot, entries), times), entries);
    }
};

} // namespace dunlin
