#include "object_pages.hpp"
#include "../core/object/hash_order.hpp"
#include "../core/object/key_order.hpp"
#include <algorithm>
#include <map>
#include <set>

namespace dunlin {

/// The greatest hash that these rows cover.
static std::int64_t last_hash(list_page const& rows) {
    return rows.end ? std::int64_t(hash_max) : std::int64_t(rows.items.back().hash);
}

/// Calls f for the objects in memory with after < hash <= last. Stops soon after the first `limit` of them. The extra
/// objects show the caller that the page is not the last one.
template <class F> void object_pages::each_resident(object_type& type, std::int64_t after, std::int64_t last,
                                                    std::size_t limit, F f) const {
    std::size_t n = 0;
    std::uint64_t before = 0;
    type.by_hash->each_after(after, [&](object& o) {
        if (std::int64_t(o.hash) > last) return false;
        f(o);
        bool same_hash = std::exchange(before, std::uint64_t(o.hash)) == o.hash;
        return ++n <= limit || same_hash;
    });
}

// ---- for programs

objects_page object_pages::objects(object_type* type, std::int64_t after, std::size_t limit,
                                   list_page const& rows) const {
    objects_page page;
    page.last = last_hash(rows);
    page.end = rows.end;
    for (auto& name : without_row(type, after, limit, page.last, rows)) add_cold(name, {}, page);
    for (auto& row : rows.items) add_row(row, page);
    auto const add = [&](object& o) { add_resident(o, page); };
    if (type)
        each_resident(*type, after, page.last, limit, add);
    else
        for (auto& [type_name, t] : types_) each_resident(*t, after, page.last, limit, add);
    auto& found = page.objects;
    std::sort(found.begin(), found.end(), [](auto& a, auto& b) { return a->hash < b->hash; });
    if (found.size() > limit) {
        auto n = limit;
        while (n < found.size() && found[n]->hash == found[n - 1]->hash) ++n;
        if (n < found.size()) {
            page.end = false;
            found.resize(n);
            page.last = std::int64_t(found.back()->hash);
        }
    }
    return page;
}

objects_page object_pages::objects(object_type& type, key_range const& range, std::size_t limit,
                                   list_page const& rows) const {
    objects_page page;
    std::map<std::string_view, list_item const*> found; // null: the object has no row
    std::string_view last_row;
    for (auto const& row : rows.items) {
        if (row.object.is == row_presence::present) last_row = row.key;
        if (!codec_.type_of(row))
            add_row(row, page); // its key is lost, so it may belong to any page
        else if (range.contains(row.key))
            found.emplace(row.key, &row);
    }
    if (!type.by_key) {
        type.by_key = std::make_shared<key_order>();
        for (auto* const o : type.by_hash->all()) type.by_key->insert(o);
    }
    // One key more than the limit shows that the page is not the last one.
    auto const add = [&](std::string_view key) {
        if (!range.contains(key) || (found.size() > limit && key > found.rbegin()->first)) return false;
        found.emplace(key, nullptr);
        if (found.size() > limit + 1) found.erase(std::prev(found.end()));
        return true;
    };
    auto const least = range.least();
    for (auto it = type.by_key->lower_bound(least); it != type.by_key->end() && add((*it)->key);) ++it;
    for (auto const* waiting : {&cold_.received, &cold_.replayed}) waiting->each_key(type.number, least, add);
    page.end = rows.end;
    for (std::size_t taken = 0; auto const& [key, row] : found) {
        if (taken++ == limit || (!rows.end && key > last_row)) {
            page.end = false;
            break;
        }
        page.last_key = key;
        if (auto* const o = objects_.find(type, key))
            add_resident(*o, page);
        else
            add_cold({&type, page.last_key}, row ? row->object : object_state(), page);
    }
    return page;
}

void object_pages::add_resident(object& o, objects_page& to) const {
    if (cold_.is_unknown(o))
        to.whole = false;
    else
        to.objects.push_back(std::shared_ptr<object>(std::shared_ptr<object>(), &o));
}

/// Returns the objects with after < hash <= last that have pending deltas but no row. Like each_resident(), it stops
/// soon after the first `limit` of them.
std::vector<type_and_key> object_pages::without_row(object_type* type, std::int64_t after, std::size_t limit,
                                                    std::int64_t last, list_page const& rows) const {
    if (!cold_.received.size() && !cold_.replayed.size()) return {};
    std::set<std::pair<std::uint32_t, std::string_view>> seen;
    for (auto& row : rows.items) seen.insert({row.type, row.key});
    std::vector<type_and_key> found;
    for (auto waiting : {&cold_.received, &cold_.replayed}) {
        std::size_t n = 0;
        std::uint64_t before = 0;
        waiting->each_after(after, [&](std::uint64_t hash, pending_deltas::place const& where) {
            if (std::int64_t(hash) > last || (n > limit && hash != before)) return false;
            if ((type && type->number != where.type) || !seen.insert({where.type, where.key}).second) return true;
            auto& t = type ? *type : codec_.type_of(where.type);
            if (!objects_.find(t, where.key)) {
                found.push_back({&t, where.key});
                ++n;
                before = hash;
            }
            return true;
        });
    }
    return found;
}

void object_pages::add_row(list_item const& row, objects_page& to) const {
    auto type = codec_.type_of(row);
    if (!type) {
        to.whole = false;
        to.has_nameless = true;
        return;
    }
    if (!objects_.find(*type, row.key)) add_cold({type, row.key}, row.object, to);
}

void object_pages::add_cold(type_and_key const& name, object_state const& row, objects_page& to) const {
    auto o = row.is == row_presence::damaged ? nullptr : cold_.copy(*name.type, name.key, row);
    if (o) return to.objects.push_back(std::move(o));
    to.whole = false;
    to.damaged.push_back(name);
}

// ---- for peers

state_page object_pages::states(std::int64_t after, std::size_t limit, list_page const& rows) const {
    state_page page;
    page.last = last_hash(rows);
    page.end = add_resident_states(after, limit, page) && rows.end;
    page.whole = add_cold_states(after, rows, page);
    return page;
}

/// Adds the objects in memory with after < hash <= last. False: they do not fit into one piece, and `last` was lowered.
bool object_pages::add_resident_states(std::int64_t after, std::size_t limit, state_page& to) const {
    std::vector<object*> all;
    for (auto& [type_name, t] : types_) each_resident(*t, after, to.last, limit, [&](object& o) { all.push_back(&o); });
    std::sort(all.begin(), all.end(), [](auto a, auto b) { return a->hash < b->hash; });
    std::size_t bytes = 0, n = 0;
    // A full page still takes further objects with the same hash, because a page must not end between them.
    for (; n < all.size(); ++n) {
        bool full = n >= limit || bytes > state_sender::piece_bytes;
        if (full && all[n]->hash != all[n - 1]->hash) break;
        auto& o = *all[n];
        objects_.fold(o);
        if (o.fields().vacant(o.value())) continue;
        to.objects.push_back({o.type()->name, o.key, codec_.encode_for_peers(o)});
        bytes += to.objects.back().state.size();
    }
    if (n == all.size()) return true;
    to.last = std::int64_t(all[n - 1]->hash);
    return false;
}

/// Adds the cold objects of the page, including those without a row. Returns false if one of them cannot be read.
bool object_pages::add_cold_states(std::int64_t after, list_page const& rows, state_page& to) const {
    std::set<std::pair<std::uint32_t, std::string>> seen;
    for (auto& row : rows.items) {
        if (std::int64_t(row.hash) > to.last) break;
        if (row.object.is == row_presence::damaged) return false;
        seen.insert({row.type, row.key});
        type_and_key name{&codec_.type_of(row.type), row.key};
        if (!objects_.find(*name.type, name.key) && !add_cold_state(name, row.object, to)) return false;
    }
    bool whole = true;
    auto add = [&](std::uint64_t hash, pending_deltas::place const& where) {
        if (std::int64_t(hash) > to.last) return false;
        type_and_key name{&codec_.type_of(where.type), where.key};
        if (!objects_.find(*name.type, name.key) && seen.insert({where.type, where.key}).second)
            whole = whole && add_cold_state(name, {}, to);
        return whole;
    };
    cold_.received.each_after(after, add);
    cold_.replayed.each_after(after, add);
    return whole;
}

/// Adds the state of one cold object, and decodes it only if it has deltas. Returns false if it cannot be read.
bool object_pages::add_cold_state(type_and_key const& name, object_state const& row, state_page& to) const {
    std::string state;
    if (row.deltas.empty() && !cold_.has_deltas(name)) {
        if (!codec_.for_peers(row.state, state)) return false;
    } else {
        auto o = cold_.copy(*name.type, name.key, row);
        if (!o) return false;
        if (o->fields().vacant(o->value())) return true;
        objects_.fold(*o);
        state = codec_.encode_for_peers(*o);
    }
    to.objects.push_back({name.type->name, name.key, std::move(state)});
    return true;
}

} // namespace dunlin
