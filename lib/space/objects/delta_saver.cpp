#include "delta_saver.hpp"
#include "../../../net/system/rare_path.hpp"
#include "../core/object/deadlines.hpp"
#include "../core/object/erasures.hpp"

namespace dunlin {

bool delta_saver::must_load(pending_deltas::place const& where) const {
    if (cold_.replayed.contains(where.type, where.key) || context_.setup.store->is_short_of_room()) return true;
    auto const& type = codec_.type_of(where.type);
    bool erases = false;
    pending_deltas::read(cold_.received.look(where.type, where.key), [&](pending_deltas::record const& r) {
        erases = may_erase_object(type, types_.registry.kinds(), r.delta);
        return !erases;
    });
    return erases;
}

/// Appends the deltas of one object to its row. False if that is not possible now.
bool delta_saver::save(pending_deltas::place const& where) {
    auto name = name_of(where);
    require(context_.state.allows(activity::evict), "deltas were appended to a row that cannot be trusted");
    if (rows_.must_wait(name) || cache_.is_loading(name)) return false;
    if (must_load(where)) {
        if (cache_.loads() < loads_max) begin_load_(name);
        return false;
    }
    rare_path<"save: pending deltas are appended to a row">();
    auto records = cold_.received.take(where.type, name.key).records;
    auto look = look_at_row_ms(*name.type, context_.now_ms());
    rows_.write_cold(name, delta_write{codec_.name_of(*name.type, name.key), std::move(records), 0, look}, look);
    return true;
}

/// Saves the deltas of the next object, in the order of the rows in the file, which is the cheapest order to write
/// (unsaved_objects.hpp). After the last object, it begins again with the first. A load that begins counts too.
bool delta_saver::save_next() {
    std::optional<std::pair<std::uint64_t, pending_deltas::place>> next;
    auto take = [&](std::uint64_t hash, pending_deltas::place const& where) {
        if (cache_.loads() && cache_.is_loading(name_of(where))) return true;
        next.emplace(hash, where);
        return false;
    };
    cold_.received.each_after(last_hash_, take);
    if (!next) cold_.received.each_after(-1, take);
    if (!next) return false;
    auto const& where = next->second;
    bool const is_replayed = cold_.replayed.contains(where.type, where.key); // load_replayed() paces these
    if (!save(where) && (is_replayed || !cache_.is_loading(name_of(where)))) return false;
    last_hash_ = std::int64_t(next->first);
    return true;
}

void delta_saver::save_some(std::size_t bytes_max) {
    while (cold_.received.bytes() > bytes_max / 2 && save_next()) {}
    if (cold_.replayed.bytes() > bytes_max) load_replayed();
}

bool delta_saver::save_older(std::uint64_t position) {
    pending_deltas::place where;
    std::uint64_t since = 0;
    return cold_.received.oldest(where, since) && since < position && save_next();
}

bool delta_saver::load_replayed() {
    pending_deltas::place where;
    std::uint64_t since = 0;
    if (!cold_.replayed.oldest(where, since)) return false;
    // One load for each commit would take minutes after a large import.
    auto const most = std::min<std::size_t>(codec_.thresholds().checkpoint_step_objects, 64);
    std::vector<pending_deltas::place> next{where};
    cold_.replayed.each_after(-1, [&](auto, pending_deltas::place const& other) {
        if (next.size() < most && other != where) next.push_back(other);
        return next.size() < most;
    });
    for (auto const& one : next) begin_load_(name_of(one));
    return true;
}

std::optional<std::uint64_t> delta_saver::oldest() const {
    if (cold_.replayed.size()) return 0;
    pending_deltas::place where;
    std::uint64_t since = 0;
    if (!cold_.received.oldest(where, since)) return {};
    return since;
}

bool delta_saver::are_few() const {
    return !cold_.replayed.size() && cold_.received.size() <= codec_.thresholds().checkpoint_at_stop_objects;
}

bool delta_saver::save_all() {
    pending_deltas::place where;
    for (std::uint64_t since = 0; cold_.received.oldest(where, since);)
        if (!save(where)) return false;
    return true;
}

} // namespace dunlin
