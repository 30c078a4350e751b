#include "row_places.hpp"
#include "store_file.hpp"
#include <algorithm>

namespace dunlin {

namespace {
/// The least key of the places from this type and hash on.
std::string places_from(std::uint32_t space, std::uint32_t type, std::uint64_t hash = 0) {
    encoder key;
    key.u(space);
    key.u(type);
    write_object_hash(key, hash);
    return key.take();
}

std::string key_of_place(row_places::place const& of) {
    encoder key;
    key.buffer() = places_from(space_of_row(of.id), of.type, of.hash);
    key.u(serial_of(of.id));
    return key.take();
}

row_places::place place_in(bytes_view key) {
    decoder in(key);
    auto const space = std::uint32_t(in.u()), type = std::uint32_t(in.u());
    auto const hash = read_object_hash(in);
    return {appended_id(space, in.u()), type, hash};
}
} // namespace

row_places::row_places(store_file& file) : file_(file), table_(file, "place", file.options_.cache_bytes / 2) {}

void row_places::require_sound() {
    if (table_.is_damaged()) file_.found_damage();
}

template <class F> void row_places::each(bytes_view least, bytes_view below, F f) {
    table_.each({least, below}, false, [&](bytes_view key, std::uint64_t) { return key.empty() || f(place_in(key)); });
    require_sound();
}

row_places::ids row_places::with_hash(std::uint32_t space, std::uint32_t type, std::uint64_t hash) {
    ids found;
    each(places_from(space, type, hash), places_from(space, type, hash + 1), [&](place const& one) {
        found.push_back(one.id);
        return true;
    });
    return found;
}

row_places::page row_places::list(std::uint32_t space, std::uint32_t type, std::int64_t after, std::size_t count) {
    page found;
    auto& all = found.places;
    auto const add_type = [&](std::uint32_t of) {
        auto const before = std::ssize(all);
        auto const take = [&](place const& one) {
            bool const is_taken = all.size() <= before + (count ? count - 1 : 0) || one.hash == all.back().hash;
            is_taken ? all.push_back(one) : void(found.last = all.back().hash);
            return is_taken;
        };
        each(places_from(space, of, std::uint64_t(after + 1)), places_from(space, of, found.last + 1), take);
        std::ranges::inplace_merge(all, all.begin() + before, {}, &place::hash);
        if (count && all.size() > count) found.last = std::min(found.last, all[count - 1].hash);
        all.erase(std::ranges::upper_bound(all, found.last, {}, &place::hash), all.end());
    };
    auto const type_behind = [&](std::uint32_t other) {
        std::uint32_t next = 0;
        each(places_from(space, other + 1), places_from(space + 1, 0), [&](place const& one) {
            next = one.type;
            return false;
        });
        return next;
    };
    if (type) add_type(type);
    for (std::uint32_t next = 0; !type && (next = type_behind(next));) add_type(next);
    return found;
}

std::optional<row_places::place> row_places::of_row(std::uint32_t type, std::int64_t id) {
    std::optional<place> found;
    each(places_from(space_of_row(id), type), places_from(space_of_row(id), type + 1), [&](place const& one) {
        if (one.id == id) found = one;
        return !found;
    });
    return found;
}

bool row_places::next_windows(std::string& from, std::vector<std::int64_t>& windows) {
    constexpr std::size_t places_max = 4096;
    std::optional<place> next;
    each(from, {}, [&](place const& one) {
        windows.size() < places_max ? windows.push_back(window_of(space_of_row(one.id), one.hash)) : void(next = one);
        return !next;
    });
    if (next) from = key_of_place(*next);
    return next.has_value();
}

std::int64_t row_places::add(object_name const& object) {
    if (!serial_) serial_ = table_.get({}).value_or(0);
    auto const id = appended_id(object.space, ++*serial_);
    table_.put(key_of_place({id, object.type, object.hash}), 0);
    require_sound();
    return id;
}

void row_places::remove(place const& of) {
    table_.erase(key_of_place(of));
    require_sound();
}

/// A damaged row gets the place that it claims, where the next read finds it.
void row_places::rebuild() {
    table_.create();
    store_statement rows;
    file_.checked(rows.prepare(file_.connection_->db, "SELECT h, type, sum FROM object WHERE h < 0"));
    serial_ = 0;
    for (store_statement::use q(rows); file_.step(q) == SQLITE_ROW;) {
        table_.put(key_of_place({q.integer(0), std::uint32_t(q.integer(1)), hash_of(q.integer(0), q.blob(2))}), 0);
        serial_ = std::max(*serial_, serial_of(q.integer(0)));
    }
}

void row_places::before_commit() {
    if (auto const last = std::exchange(serial_, std::nullopt)) table_.put({}, *last);
    table_.before_commit();
    require_sound();
}

void row_places::rolled_back() {
    serial_.reset();
    table_.rolled_back();
}

} // namespace dunlin
