// Store file write: writes a batch of the queue in one transaction.
#include "../../net/system/rare_path.hpp"
#include "packed.hpp"
#include "row_places.hpp"
#include "store_connection.hpp"
#include "store_file.hpp"
#include "store_format.hpp"
#include "store_indexes.hpp"
#include <boost/assert.hpp>
#include <utility>

namespace dunlin {

using use = store_statement::use;

/// The space whose checkpoint row depends on this write; 0: none.
static std::uint32_t space_of(store_write const& write) {
    if (auto w = std::get_if<log_write>(&write)) return w->span.space;
    if (auto w = std::get_if<state_write>(&write)) return w->object.space;
    if (auto w = std::get_if<delta_write>(&write)) return w->object.space;
    if (auto w = std::get_if<erase_write>(&write)) return w->object.space;
    if (auto w = std::get_if<space_write>(&write)) return w->space;
    return 0;
}

void store_file::begin(std::int64_t now_ms, bool frugal) {
    BOOST_ASSERT(connection_ && !in_batch_ && !broken_);
    before_ = now_;
    now_ms_ = now_ms;
    is_frugal_ = frugal;
    failed_ = 0;
    quarantine_changed_ = false;
    row_bytes_.clear();
    row_spans_.clear();
    in_batch_ = true;
    if (!take_migration()) step(use(connection_->begin));
    indexes_->begin();
}

write_result store_file::add(store_write const& write) {
    BOOST_ASSERT(in_batch_);
    if (failed_) return {}; // commit() reports the failure
    auto result = std::visit([&](auto& w) { return apply(w); }, write);
    if (auto space = space_of(write); result.error && space) ++checkpoint_of(space).refused;
    return result;
}

/// The sync of a file that has grown must also write its size, which doubles its cost. So small commits let a short WAL
/// grow in steps, by zeros, which are no frames. An error is left to the commits that need this room.
static void extend_wal(sqlite3* database, std::int64_t frames_before, std::int64_t frames) {
    constexpr std::int64_t step = 64, small = 16, frames_max = 1024, frame_bytes = 24 + store_file::page_bytes;
    if (frames / step <= frames_before / step || frames - frames_before > small || frames >= frames_max) return;
    sqlite3_file* wal = nullptr;
    sqlite3_int64 size = 0;
    sqlite3_file_control(database, "main", SQLITE_FCNTL_JOURNAL_POINTER, &wal);
    if (!wal || !wal->pMethods || wal->pMethods->xFileSize(wal, &size) || size < frames * frame_bytes) return;
    std::string const zeros(small * frame_bytes, '\0');
    for (; size < (frames + step) * frame_bytes; size += std::ssize(zeros))
        if (!rare_path<"file: the WAL grows by zeros">(
                !wal->pMethods->xWrite(wal, zeros.data(), int(zeros.size()), size)))
            return;
}

commit_result store_file::commit() {
    BOOST_ASSERT(in_batch_);
    end_row();
    std::int64_t oldest_ms = options_.log_budget_age_ms ? now_ms_ - options_.log_budget_age_ms : INT64_MIN;
    if (scanned_) cut(log_bytes_kept(), oldest_ms, cut_rows_max);
    constexpr std::size_t swept_rows_max = 1000;
    if (!is_frugal_) indexes_->sweep(swept_rows_max);
    indexes_->before_commit();
    if (places_) places_->before_commit();
    put_census();
    spare_reserve();
    if (options_.read_only) checked(SQLITE_FULL);
    // If the commit writes something, the WAL hook sets log_frames again. Otherwise it stays 0.
    connection_->log_frames = 0;
    step(use(connection_->commit));
    in_batch_ = false;
    if (!failed_) {
        migration_committed();
        indexes_->committed();
        if (places_) places_->table().committed();
        if (!reserve_.applies()) extend_wal(connection_->db, sure_frames_, connection_->log_frames);
        if (connection_->log_frames) sure_frames_ = connection_->log_frames;
        return {commit_outcome::ok, {}, last_row(), now_.first_row};
    }

    // The batch has failed. SQLite may have rolled it back by itself, so step() has skipped all later statements: each
    // would have been committed separately. The outcome is disk_full only if the disk was full and the rollback has
    // worked. Otherwise it is unknown.
    now_ = before_;
    if (!now_.has_places) places_.reset();
    if (places_) places_->rolled_back();
    has_more_to_cut_ = false;
    rare_path<"file: a commit fails">();
    if (!sqlite3_get_autocommit(connection_->db)) use(connection_->rollback).step();
    bool clean = (failed_ & 0xFF) == SQLITE_FULL && sqlite3_get_autocommit(connection_->db);
    if (int const rc = clean ? begin_migration() : SQLITE_OK) std::tie(clean, failed_) = std::pair(false, rc);
    if (clean && quarantine_changed_) clean = read_quarantine() == SQLITE_OK;
    clean = clean && indexes_->rolled_back() == SQLITE_OK;
    if (clean) return {commit_outcome::disk_full, store_errc::disk_full, last_row(), now_.first_row};
    return {commit_outcome::unknown, break_with(failed_), last_row(), now_.first_row};
}

bool store_file::has_more_to_cut() const { return has_more_to_cut_ || (indexes_ && indexes_->has_more_to_sweep()); }

void store_file::prepare_stop() {
    bool const shortens_terms = indexes_->prepare_stop(), shortens_places = places_ && places_->table().prepare_stop();
    if (!shortens_terms && !shortens_places && !now_.census.is_changed) return;
    begin(now_ms_, true);
    commit();
}

void store_file::run(char const* sql) {
    if (!failed_) checked(connection_->run(sql));
}

commit_result store_file::write_batch(std::int64_t now_ms, std::span<store_write const> writes,
                                      std::vector<write_result>* results) {
    begin(now_ms);
    for (auto& w : writes) {
        auto result = add(w);
        if (results) results->push_back(result);
    }
    return commit();
}

// ---- objects

bool store_file::find_appended(object_name const& object, std::int64_t& h) {
    for (auto const id : appended_with(object.space, object.type, object.hash)) {
        taken_ |= 1U << slots_a_hash;
        use q(connection_->object_name_at);
        if (step(q.bind(1, id)) != SQLITE_ROW || std::uint32_t(q.integer(1)) != object.type || q.blob(2) != object.key)
            continue;
        h = id;
        row_parts_ = q.blob(3);
        row_ends_ms_ = q.integer(4);
        return true;
    }
    return false;
}

/// Finds the row of the object, or else the first free one of the four slots for its hash. Returns false if other
/// objects use all four slots, or after an error.
bool store_file::find_slot(object_name const& object, std::int64_t& h, bool& exists) {
    auto window = window_of(object.space, object.hash);
    taken_ = 0;
    exists = false;
    row_parts_.clear();
    row_ends_ms_ = 0;
    if (object.is_new) {
        h = window;
        return true;
    }
    if (find_appended(object, h)) return exists = true;
    use q(connection_->object_names);
    q.bind(1, window);
    int rc;
    while ((rc = step(q)) == SQLITE_ROW) {
        taken_ |= 1u << (q.integer(0) & 3);
        if (std::uint32_t(q.integer(1)) == object.type && q.blob(2) == object.key) {
            h = q.integer(0);
            exists = true;
            row_parts_ = q.blob(3);
            row_ends_ms_ = q.integer(4);
            return true;
        }
    }
    if (rc != SQLITE_DONE) return false;
    for (unsigned slot = 0; slot < slots_a_hash; ++slot)
        if (!(taken_ >> slot & 1)) {
            h = window | slot;
            return true;
        }
    return false;
}

bool store_file::has_row(object_name const& object) {
    std::int64_t h = 0;
    bool exists = false;
    return find_slot(object, h, exists) && exists;
}

/// The id of the first row of an object. `slot` is what find_slot() has found.
std::int64_t store_file::new_row(object_name const& object, std::int64_t slot) {
    if (!places_ && now_.census.kept.rows >= std::int64_t(options_.thresholds.hashed_rows)) {
        now_.has_places = true;
        places_ = std::make_unique<row_places>(*this);
        places_->table().create();
    }
    if (rare_path<"file: a row is appended">(places_ != nullptr)) return places_->add(object);
    now_.census.note(object.type, slot, 1);
    return slot;
}

void store_file::erase_row(std::int64_t h, std::uint32_t type, std::uint64_t hash) {
    ++rows_version_;
    if (is_appended(h) && places_) places_->remove({h, type, hash});
    step(use(connection_->object_erase).bind(1, h));
    if (!is_appended(h) && sqlite3_changes(connection_->db) != 0) now_.census.note(type, h, -1);
}

void store_file::erase_parts(std::int64_t h, bytes_view bytes) {
    part_directory directory;
    // If the list of parts is damaged, search the whole table for the parts of this object. That is slow.
    if (!decode_directory(bytes, directory)) {
        step(use(connection_->part_erase_all).bind(1, h));
        return;
    }
    for (auto& p : directory.parts) step(use(connection_->part_erase).bind(1, p.id));
}

std::uint64_t store_file::insert_part(std::int64_t h, bytes_view bytes) {
    auto id = now_.next_part++;
    auto sum = sum_of_part(id, h, bytes);
    step(use(connection_->part_insert).bind(1, id).bind(2, h).bind(3, view_of(sum)).bind(4, bytes));
    return id;
}

/// Inserts or updates the row of an object. The checksum does not cover the deadline `ends_ms`, because a wrong
/// deadline only causes an unnecessary load.
void store_file::put_object(object_row const& row, bool exists, std::int64_t ends_ms) {
    ++rows_version_;
    auto sum = row.sum();
    use q(exists ? connection_->object_update : connection_->object_insert);
    q.bind(1, row.h);
    if (!exists) q.bind(2, row.type).bind(3, row.key);
    q.bind(4, row.upto).bind(5, bytes_view(sum));
    row.parts.empty() ? q.bind_null(6) : q.bind(6, row.parts);
    q.bind(7, row.tail).bind(8, row.state);
    ends_ms ? q.bind(9, ends_ms) : q.bind_null(9);
    // If a new id is taken, the id of another row is damaged.
    if ((step(q) & 0xFF) == SQLITE_CONSTRAINT && is_appended(row.h)) failed_ = SQLITE_CORRUPT;
    if (exists) must_have_changed();
}

/// Called after an existing row was updated or erased. If SQLite has changed no row, a page is damaged or was read
/// wrongly. Then the commit fails, and the whole file is checked before it is used again.
void store_file::must_have_changed() {
    if (!failed_ && sqlite3_changes(connection_->db) == 0) checked(SQLITE_CORRUPT);
}

/// Called before writing or erasing an object that seems to have no row. A damaged row with the same hash may belong to
/// the object, so it is moved to quarantine. If such a row is only in the index, a page of the table is damaged or was
/// read wrongly. Then the commit fails, as in must_have_changed().
void store_file::make_sure_of_none(object_name const& object) {
    if (object.is_new) return;
    auto window = window_of(object.space, object.hash);
    std::vector<object_copy> unsound, lost;
    if (taken_) find_unsound(window, object.type, unsound);
    find_lost(window, object.type, taken_, lost, object.key);
    if (!failed_ && !lost.empty()) checked(SQLITE_CORRUPT);
    if (!failed_ && !unsound.empty()) quarantine(unsound);
}

static bool refused(object_name const& object, std::size_t bytes) {
    return bytes > state_bytes_max || object.key.size() > key_bytes_max || object.space > name_number_max ||
           object.hash > hash_max || !object.type;
}

write_result store_file::apply(state_write const& w) {
    write_result result;
    if (refused(w.object, w.state.size())) return result.error = store_errc::too_large, result;
    end_row();
    std::int64_t h = 0;
    bool exists = false;
    if (!find_slot(w.object, h, exists)) return result.error = store_errc::no_slot, result;
    if (!exists) make_sure_of_none(w.object);
    if (!exists) h = new_row(w.object, h);
    if (!row_parts_.empty()) erase_parts(h, row_parts_);
    auto upto = now_.next_row - 1;
    object_row row{h, w.object.type, w.object.key, upto, {}, {}, {}, {}, w.object.hash};
    std::string parts, packed;
    auto state = pack(w.state, packed);
    rare_path<"file: a state is packed">(is_packed(state));
    if (state.size() <= options_.thresholds.inline_state_bytes)
        row.state = state;
    else {
        part_directory directory;
        auto const part_bytes = options_.thresholds.part_bytes;
        for (bytes_view rest = state; !rest.empty(); rest.remove_prefix(std::min(rest.size(), part_bytes))) {
            auto piece = rest.substr(0, part_bytes);
            directory.parts.push_back({insert_part(h, piece), piece.size()});
        }
        directory.base_count = directory.parts.size();
        rare_path<"file: a state has several parts">(directory.base_count > 1);
        parts = encode_directory(directory);
        row.parts = parts;
    }
    put_object(row, exists, w.ends_ms);
    lift_quarantine(w.object, exists);
    indexes_->row_written(w.object, h, w.terms, exists, true);
    result.row = row.upto;
    return result;
}

/// Small deltas are appended to the `tail` of the row. When the tail is too long, it moves to a new part. The last
/// delta parts are merged into the new part, as long as each is less than twice as large as the new part. So each byte
/// is written O(log n) times, and a load reads O(log n) parts.
bool store_file::append_deltas(object_row& row, part_directory& directory, bytes_view deltas, std::string& tail) {
    tail.assign(row.tail).append(deltas);
    bool fits = directory.parts.empty() ? row.state.size() + tail.size() <= options_.thresholds.inline_state_bytes
                                        : tail.size() <= options_.thresholds.tail_bytes;
    if (!fits) {
        while (directory.parts.size() > directory.base_count && directory.parts.back().bytes < 2 * tail.size()) {
            auto last = directory.parts.back();
            use q(connection_->part_read);
            if (step(q.bind(1, last.id)) != SQLITE_ROW) return false;
            bytes_view bytes = q.blob(2);
            if (bytes.size() != last.bytes || !same_sum(sum_of_part(last.id, row.h, bytes), q.blob(1))) return false;
            tail.insert(0, bytes);
            step(use(connection_->part_erase).bind(1, last.id));
            directory.parts.pop_back();
            rare_path<"file: parts with deltas are merged">();
        }
        directory.parts.push_back({insert_part(row.h, tail), tail.size()});
        tail.clear();
    }
    row.tail = tail;
    return true;
}

write_result store_file::apply(delta_write const& w) {
    write_result result;
    if (refused(w.object, w.deltas.size())) return result.error = store_errc::too_large, result;
    end_row();
    auto window = window_of(w.object.space, w.object.hash);
    // Deltas cannot be appended to an object in quarantine, because its state is unknown.
    if (quarantined_.contains(window)) return result.error = store_errc::object_damaged, result;
    std::int64_t h = 0;
    bool exists = false;
    if (!find_slot(w.object, h, exists)) return result.error = store_errc::no_slot, result;
    object_row row{h, w.object.type, w.object.key, 0, {}, {}, {}, {}, w.object.hash};
    part_directory directory;
    std::vector<object_copy> damaged;
    if (!exists && taken_) find_unsound(window, w.object.type, damaged);
    if (!exists && !w.object.is_new) find_lost(window, w.object.type, taken_, damaged, w.object.key);
    std::string state, old_tail, tail, parts;
    // Check the old row before it is rewritten, because a new checksum would hide its damage.
    if (exists) {
        use q(connection_->object_at);
        int const rc = step(q.bind(1, h));
        if (rc == SQLITE_DONE) checked(SQLITE_CORRUPT);
        if (rc != SQLITE_ROW) return result; // the batch has failed
        auto old = object_of(q);
        if (!is_whole(old, q) || !decode_directory(old.parts, directory))
            damaged.push_back(old.copy_at(w.object.type, w.object.hash));
        row.upto = old.upto;
        state = old.state;
        old_tail = old.tail;
    }
    if (!damaged.empty()) return quarantine(damaged), result.error = store_errc::object_damaged, result;
    if (!exists) row.h = h = new_row(w.object, h);
    row.state = state;
    row.tail = old_tail;
    auto upto = std::min(w.upto ? w.upto : ~std::uint64_t(0), now_.next_row - 1);
    BOOST_ASSERT(upto >= row.upto);
    row.upto = std::max(upto, row.upto);
    if (!append_deltas(row, directory, w.deltas, tail)) {
        auto copy = row.copy();
        copy.parts = row_parts_;
        return quarantine({copy}), result.error = store_errc::object_damaged, result;
    }
    parts = encode_directory(directory);
    row.parts = parts;
    put_object(row, exists, row_ends_ms_ && w.ends_ms ? std::min(row_ends_ms_, w.ends_ms) : row_ends_ms_ + w.ends_ms);
    indexes_->row_written(w.object, h, w.terms, exists, true);
    auto base = row.state.size() + directory.base_bytes(), deltas = row.tail.size() + directory.delta_bytes();
    result.wants_fold = exists && deltas > std::max<std::uint64_t>(base / 2, options_.thresholds.deltas_in_row_bytes);
    result.row = row.upto;
    return result;
}

write_result store_file::apply(erase_write const& w) {
    write_result result;
    end_row();
    std::int64_t h = 0;
    bool exists = false;
    bool known = find_slot(w.object, h, exists);
    if (known && exists) {
        if (!row_parts_.empty()) erase_parts(h, row_parts_);
        erase_row(h, w.object.type, w.object.hash);
        must_have_changed();
    } else if (known)
        make_sure_of_none(w.object);
    lift_quarantine(w.object, exists);
    indexes_->row_written(w.object, h, w.terms, exists, false);
    if (!w.object.type) indexes_->rows_lost(w.object.space, w.object.hash);
    // An erase with type 0 means that the space has recovered all its damaged objects. If the index object_type differs
    // from the table, rebuild it now. Until now it was needed to find objects that a damaged page of the table hides.
    bool all_are_there = !w.object.type;
    if (all_are_there && std::exchange(index_is_wrong_, false)) checked(connection_->run("REINDEX object_type"));
    result.row = now_.next_row - 1;
    return result;
}

/// Returns true if the space may have more appended rows.
bool store_file::clear_appended(std::uint32_t space, std::size_t rows_max) {
    auto const page = places_->list(space, 0, -1, rows_max);
    for (auto const& one : page.places) {
        std::string parts;
        if (use q(connection_->object_name_at); step(q.bind(1, one.id)) == SQLITE_ROW) parts = q.blob(3);
        if (!parts.empty()) erase_parts(one.id, parts);
        erase_row(one.id, one.type, one.hash);
    }
    return page.last < hash_max;
}

write_result store_file::apply(clear_write const& w) {
    constexpr std::uint64_t rows_max = 256;
    write_result result;
    end_row();
    std::erase_if(now_.spaces, [&](auto& s) { return s.space == w.space; });
    indexes_->drop_space(w.space);
    auto const first = window_of(w.space, 0), last = window_of(w.space, hash_max) + std::int64_t(slots_a_hash - 1);
    result.has_more = places_ && clear_appended(w.space, rows_max);
    if (result.has_more) return result;
    std::vector<std::tuple<std::int64_t, std::string, std::uint32_t>> rows;
    {
        use q(connection_->object_parts);
        q.bind(1, first).bind(2, last).bind(3, rows_max);
        while (step(q) == SQLITE_ROW) rows.emplace_back(q.integer(0), q.blob(1), q.integer(2));
    }
    for (auto& [h, parts, type] : rows) {
        if (h < first || h > last) checked(SQLITE_CORRUPT); // a damaged page must not delete rows of another space
        if (!parts.empty()) erase_parts(h, parts);
        erase_row(h, type, hash_of(h));
        must_have_changed();
    }
    result.has_more = rows.size() == rows_max;
    if (result.has_more) return result;
    for (auto it = quarantined_.lower_bound(first); it != quarantined_.end() && it->first <= last;) {
        for (auto& m : it->second) step(use(connection_->quarantine_erase).bind(1, m.id));
        it = quarantined_.erase(it);
        quarantine_changed_ = true;
    }
    step(use(connection_->space_erase).bind(1, w.space));
    for (auto key : w.meta_keys) step(use(connection_->meta_erase).bind(1, key));
    return result;
}

write_result store_file::apply(index_write const& w) {
    if (is_frugal_ && w.does != index_write::action::drop) return {store_errc::disk_full};
    return indexes_->apply(w);
}

write_result store_file::apply(terms_write const& w) {
    return is_frugal_ ? write_result{store_errc::disk_full} : indexes_->apply(w);
}

// ---- small rows

write_result store_file::apply(space_write const& w) {
    write_result result;
    if (w.vector.size() + w.heads.size() > state_bytes_max) return result.error = store_errc::too_large, result;
    end_row();
    result.row = now_.next_row - 1;
    auto sum = sum_of_space(w.space, result.row, w.vector, w.heads);
    use q(connection_->space_put);
    step(q.bind(1, w.space).bind(2, result.row).bind(3, view_of(sum)).bind(4, w.vector).bind(5, w.heads));
    return result;
}

write_result store_file::apply(name_write const& w) {
    write_result result;
    if (w.bytes.size() > key_bytes_max) return result.error = store_errc::too_large, result;
    auto k = std::uint64_t(w.kind) << 32 | w.number;
    if (w.bytes.empty()) {
        step(use(connection_->name_erase).bind(1, k));
        return result;
    }
    auto sum = sum_of_name(k, w.bytes);
    step(use(connection_->name_put).bind(1, k).bind(2, view_of(sum)).bind(3, w.bytes));
    return result;
}

write_result store_file::apply(meta_write const& w) {
    write_result result;
    BOOST_ASSERT(w.key >= 16 || w.key == meta_writers_kept || w.key == meta_reserve);
    if (w.value.size() > log_write_bytes_max) return result.error = store_errc::too_large, result;
    put_meta(w.key, w.value);
    return result;
}

void store_file::put_meta(std::uint64_t key, bytes_view value) {
    auto const sum = sum_of_meta(key, value);
    step(use(connection_->meta_put).bind(1, key).bind(2, view_of(sum)).bind(3, value));
}

} // namespace dunlin
