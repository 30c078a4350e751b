// How the indexes of the file are made, written and dropped. store_index_reader.cpp reads them.
#include "store_indexes.hpp"
#include "../../net/system/rare_path.hpp"
#include "store_file.hpp"
#include <algorithm>

namespace dunlin {

namespace {
constexpr char const* index_tables = R"(
CREATE TABLE index_def(ix INTEGER PRIMARY KEY, space INT, type INT, layout INT, definition BLOB, built_to INT,
                       terms INT, sum INT);
CREATE TABLE index_object(type INT, id INT, sum INT, terms BLOB, PRIMARY KEY(type, id)) WITHOUT ROWID;
)";
constexpr char const* index_tables_count =
    "SELECT count(*) FROM sqlite_master WHERE name IN ('index_def', 'index_object', 'index_term')";
constexpr char const* index_tables_removal = R"(
DROP TABLE IF EXISTS index_def; DROP TABLE IF EXISTS index_object; DROP TABLE IF EXISTS index_term;
)";

constexpr auto replaces_any_patch = ~std::uint64_t(0);

std::int64_t definition_sum(std::int64_t ix, std::int64_t space, index_info const& i) {
    lasting_hash all;
    all.number(ix).number(space).number(i.id.type).number(int(i.layout)).bytes(i.definition);
    return std::int32_t(all.number(i.built_to).number(std::int64_t(i.terms)).value());
}

/// Terms that are too large for a row stay in memory, as those of an uncertain object do.
stored_terms to_store(object_terms terms) {
    if (!terms.is_certain || terms.bytes() > log_write_bytes_max / 4) return {stored_terms::stage::uncertain};
    return {stored_terms::stage::usable, std::move(terms)};
}
} // namespace

bool index_info::is_built() const { return built_to >= std::int64_t(hash_max); }

store_indexes::tables::tables(store_file& file) : objects(file), terms(file, "index_term", file.options_.cache_bytes) {}

// ---- tables and definitions

int store_indexes::open() {
    forget_all();
    std::int64_t count = 0;
    int rc = file_.connection_->query(index_tables_count, count);
    bool const has_all = count == 3;
    has_bad_tables_ = count && !has_all;
    if (rc || !count) return rc;
    rc = read_definitions(has_all);
    if (!rc && has_all) rc = indexes_.empty() && dropped_.empty() ? SQLITE_ERROR : prepare();
    if (!rc && has_all) rc = tables_->terms.open();
    if (!rc) return rc;
    forget_all();
    has_bad_tables_ = rc == SQLITE_ERROR;
    return has_bad_tables_ ? SQLITE_OK : rc;
}

int store_indexes::prepare() {
    auto* const db = file_.connection_->db;
    tables_ = std::make_unique<tables>(file_);
    int rc = tables_->def_put.prepare(db, "INSERT OR REPLACE INTO index_def VALUES(?,?,?,?,?,?,?,?)");
    if (!rc) rc = tables_->def_erase.prepare(db, "DELETE FROM index_def WHERE ix = ?");
    return rc ? rc : tables_->objects.open();
}

/// Returns SQLITE_ERROR if a checksum is wrong.
int store_indexes::read_definitions(bool have_terms) {
    store_statement all;
    int rc = all.prepare(file_.connection_->db,
                         "SELECT ix, space, type, layout, definition, built_to, terms, sum FROM index_def");
    if (rc) return rc;
    use q(all);
    while ((rc = q.step()) == SQLITE_ROW) {
        auto const ix = q.integer(0), space = q.integer(1);
        index_id const id{std::uint32_t(space < 0 ? ~space : space), std::uint32_t(q.integer(2)),
                          lasting_hash().bytes(q.blob(4)).value()};
        index_info const info{id, std::string(q.blob(4)), index_layout(q.integer(3)), q.integer(5),
                              std::uint64_t(q.integer(6))};
        if (definition_sum(ix, space, info) != q.integer(7)) return SQLITE_ERROR;
        if (space < 0 && have_terms) dropped_.emplace(ix, dropped_index{id, appended_id(id.space, 0)});
        if (space > 0)
            indexes_.emplace(id, index{ix, have_terms ? info : index_info{id, info.definition, info.layout}});
        news_.insert(id);
    }
    return rc == SQLITE_DONE ? SQLITE_OK : rc;
}

void store_indexes::forget_all() {
    for (auto const& [id, one] : indexes_) news_.insert(id);
    indexes_.clear();
    dropped_.clear();
    tables_.reset();
}

/// Removes the tables. New ones get the definitions that are left.
void store_indexes::replace_tables(bool makes_new) {
    is_changed_ = file_.takes_long = true;
    has_bad_tables_ = false;
    file_.run(index_tables_removal);
    if (!makes_new) return;
    file_.run(index_tables);
    if (int const rc = prepare(); !file_.has_failed()) file_.checked(rc);
    tables_->terms.create();
    for (auto& [id, one] : indexes_) one.is_changed = true;
}

std::map<index_id, std::optional<index_info>> store_indexes::take_news() {
    std::map<index_id, std::optional<index_info>> all;
    for (auto const& id : std::exchange(news_, {})) {
        auto const it = indexes_.find(id);
        all[id] = it == indexes_.end() ? std::nullopt : std::optional(it->second.info);
    }
    return all;
}

void store_indexes::put_definition(std::int64_t ix, index_info const& info, bool is_dropped) {
    auto const space = is_dropped ? ~std::int64_t(info.id.space) : info.id.space;
    use q(tables_->def_put);
    q.bind(1, ix).bind(2, space).bind(3, info.id.type).bind(4, std::int64_t(info.layout)).bind(5, info.definition);
    file_.step(q.bind(6, info.built_to).bind(7, info.terms).bind(8, definition_sum(ix, space, info)));
}

/// The empty key has the last `ix`, so that a new index does not inherit the terms of one whose definition is lost.
void store_indexes::create(index_info const& info) {
    is_changed_ = true;
    auto ix = tables_ ? std::int64_t(tables_->terms.get({}).value_or(0)) : 0;
    if (is_damaged()) forget_all();
    if (!tables_) replace_tables(true);
    for (auto const& [id, one] : indexes_) ix = std::max(ix, one.ix);
    if (!dropped_.empty()) ix = std::max(ix, dropped_.rbegin()->first);
    tables_->terms.put({}, std::uint64_t(++ix));
    indexes_.emplace(info.id, index{ix, {info.id, info.definition, info.layout}, true});
}

void store_indexes::drop(index_id const& id) {
    auto const gone = indexes_.extract(id);
    if (!gone) return;
    is_changed_ = true;
    auto const& of = gone.key();
    news_.insert(of);
    dropped_.emplace(gone.mapped().ix, dropped_index{of, appended_id(of.space, 0)});
    put_definition(gone.mapped().ix, {of, {}}, true);
}

void store_indexes::drop_space(std::uint32_t space) {
    for (auto it = indexes_.lower_bound({space}); it != indexes_.end() && it->first.space == space;)
        drop(index_id((it++)->first));
}

write_result store_indexes::apply(index_write const& w) {
    if (w.does != index_write::action::create) drop(w.index.id);
    if (w.does != index_write::action::drop && !indexes_.contains(w.index.id)) create(w.index);
    return {};
}

// ---- dropped indexes

/// Returns true if the span may have more.
bool store_indexes::sweep_terms(key_span const& span, std::size_t count) {
    std::vector<std::string> keys;
    tables_->terms.each(span, false, [&](bytes_view key, std::uint64_t) {
        keys.emplace_back(key);
        return keys.size() < count;
    });
    for (auto const& key : keys) tables_->terms.erase(key);
    return keys.size() == count;
}

void store_indexes::sweep(std::size_t count) {
    if (dropped_.empty()) return;
    is_changed_ = true;
    auto& [ix, one] = *dropped_.begin();
    if (sweep_terms({index_prefix(ix), index_prefix(ix + 1)}, count)) return;
    auto const is_kept = [this](std::int64_t other) { return !dropped_.contains(other); };
    for (auto const first : {appended_id(one.id.space, 0), window_of(one.id.space, 0)}) {
        auto const next =
            tables_->objects.sweep(one.id.type, std::max(first, one.next_row), last_beside(first), count, is_kept);
        if (next) return void(one.next_row = *next);
    }
    file_.step(use(tables_->def_erase).bind(1, ix));
    dropped_.erase(dropped_.begin());
}

void store_indexes::scrub() {
    constexpr std::size_t count = 4096;
    if (!tables_) return;
    is_changed_ = true;
    dropped_.clear();
    file_.run("DELETE FROM index_def WHERE space < 0");
    std::set<std::int64_t> kept;
    for (auto const& [id, one] : indexes_) kept.insert(one.ix);
    std::int64_t first = 1;
    for (auto const ix : kept)
        for (auto const least = index_prefix(std::exchange(first, ix + 1));
             sweep_terms({least, index_prefix(ix)}, count);) {}
    while (sweep_terms({index_prefix(first)}, count)) {}
    auto& objects = tables_->objects;
    for (std::uint32_t type = 0; (type = objects.type_behind(type));)
        for (std::optional<std::int64_t> next = INT64_MIN; next;)
            next = objects.sweep(type, *next, INT64_MAX, count, [&](std::int64_t ix) { return kept.contains(ix); });
    tables_->terms.scrub();
}

// ---- transactions

/// Bad tables go before any object is written, because nothing keeps them up to date.
void store_indexes::begin() {
    if (rare_path<"index: bad tables are replaced">(has_bad_tables_)) replace_tables(!indexes_.empty());
}

/// The indexes share their tables, so a damaged row costs all of them.
void store_indexes::before_commit() {
    if (is_damaged()) {
        forget_all();
        replace_tables(false);
    }
    if (tables_) tables_->terms.before_commit();
    if (!is_changed_) return;
    for (auto& [id, one] : indexes_)
        if (std::exchange(one.is_changed, false)) {
            put_definition(one.ix, one.info);
            news_.insert(id);
        }
}

void store_indexes::committed() {
    is_changed_ = false;
    if (tables_) tables_->terms.committed();
    for (auto& one : std::exchange(saved_, {}))
        if (auto const it = indexes_.find(one.index); it != indexes_.end() && it->second.patches)
            it->second.patches->saved(one.of, std::move(one.stored), one.version);
}

/// The patches still fit the file, because only a commit changes them.
int store_indexes::rolled_back() {
    saved_.clear();
    if (tables_) tables_->terms.rolled_back();
    if (!std::exchange(is_changed_, false)) return SQLITE_OK;
    auto before = std::exchange(indexes_, {});
    auto const postponed = tables_ ? tables_->terms.postponed_to : 0;
    int const rc = open();
    if (tables_) tables_->terms.postponed_to = postponed;
    for (auto& [id, old] : before) {
        news_.insert(id);
        auto const it = indexes_.find(id);
        if (it == indexes_.end() || it->second.ix != old.ix) continue;
        it->second.patches = std::move(old.patches);
        it->second.is_damaged = old.is_damaged;
        it->second.info.stale_marks = old.info.stale_marks;
    }
    return rc;
}

// ---- terms

stored_terms::stage store_indexes::stage_of(index& in, std::uint64_t hash, bytes_view key) {
    auto& terms = tables_->terms;
    if (!in.may_have_doubtful)
        in.may_have_doubtful =
            !terms.each({index_prefix(in.ix, index_part::doubtful), index_end(in.ix, index_part::doubtful)}, false,
                        [](bytes_view, std::uint64_t) { return false; });
    return stored_terms::stage(*in.may_have_doubtful ? terms.get(doubtful_key(in.ix, hash, key)).value_or(0) : 0);
}

stored_terms store_indexes::get(index& in, index_patches::name const& of) {
    for (auto& row : tables_->objects.with_hash(in.info.id.space, in.info.id.type, of.first))
        if (auto terms = row.terms.take(in.ix); row.terms.key == of.second && terms != object_terms())
            return {stored_terms::stage::usable, std::move(terms)};
    return {stage_of(in, of.first, of.second)};
}

/// With the id 0, the object has had no row. The terms of another key are left over from a dropped index.
store_indexes::changed_row store_indexes::row_to_change(std::uint32_t type, std::int64_t id, std::uint64_t hash,
                                                        std::string const& key) {
    changed_row row{hash, id ? tables_->objects.get(type, id) : object_indexes()};
    if (row.terms.key != key) row.terms = {key};
    return row;
}

bool store_indexes::put(index& in, changed_row& row, stored_terms now, std::uint64_t version, bool checks) {
    using stage = stored_terms::stage;
    auto const& key = row.terms.key;
    stored_terms old{stage::usable, row.terms.take(in.ix)};
    if (old.terms == object_terms()) old.is = stage_of(in, row.hash, key);
    bool const differs = old != now;
    row.is_changed = row.is_changed || differs;
    if (checks && differs && !old.is_doubtful() && !now.is_doubtful()) return false;
    if (in.patches) saved_.push_back({in.info.id, {row.hash, key}, now, version});
    if (differs) {
        is_changed_ = in.is_changed = true;
        if (in.audit) in.audit->written(row.hash, key, old.terms, now.terms);
        in.info.terms += now.terms.values.size() - old.terms.values.size();
        in.info.stale_marks += rare_path<"index: a row becomes stale">(now.is == stage::stale);
        change_marks(in, row, old, now);
        if (!change_terms(in, key, old.terms, now.terms, -1) || !change_terms(in, key, now.terms, old.terms, 1))
            return false;
    }
    if (now.terms != object_terms()) row.terms.by_ix.emplace_back(in.ix, std::move(now.terms));
    return true;
}

/// Keeps the lists of the objects that are doubtful, and of those that end.
void store_indexes::change_marks(index& in, changed_row const& row, stored_terms const& old, stored_terms const& now) {
    auto& terms = tables_->terms;
    if (now.is_doubtful()) {
        in.may_have_doubtful = true;
        terms.put(doubtful_key(in.ix, row.hash, row.terms.key), std::uint64_t(now.is));
    } else if (old.is_doubtful()) {
        terms.erase(doubtful_key(in.ix, row.hash, row.terms.key));
    }
    if (old.terms.ends_ms == now.terms.ends_ms) return;
    if (old.terms.ends_ms != never_ms) terms.erase(end_key(in.ix, old.terms.ends_ms, row.hash, row.terms.key));
    if (now.terms.ends_ms != never_ms) terms.put(end_key(in.ix, now.terms.ends_ms, row.hash, row.terms.key), 0);
}

/// Adds the terms that `other` lacks, or with -1 erases them. A term that never ends has the number 0.
bool store_indexes::change_terms(index const& in, bytes_view key, object_terms const& of, object_terms const& other,
                                 int sign) {
    if (in.info.layout == index_layout::total) return true;
    auto& terms = tables_->terms;
    bool const counts = in.info.layout == index_layout::counts;
    bool const keeps_common = counts || sign < 0 || of.ends_ms == other.ends_ms;
    for (auto const& value : of.values) {
        if (keeps_common && std::ranges::binary_search(other.values, value)) continue;
        auto const term = term_key(in.ix, value, counts ? bytes_view() : key);
        auto const count = sign + (counts ? std::int64_t(terms.get(term).value_or(0)) : sign < 0);
        if (count < 0) return false;
        count ? terms.put(term, std::uint64_t(counts ? count : of.ends_ms ^ never_ms)) : terms.erase(term);
    }
    return true;
}

void store_indexes::row_written(object_name const& object, std::int64_t id, row_terms const& terms, bool existed,
                                bool exists) {
    auto const is_its = [&](auto it) {
        return it != indexes_.end() && it->first.space == object.space && it->first.type == object.type;
    };
    auto it = indexes_.lower_bound({object.space, object.type});
    if (!is_its(it)) return;
    auto row = row_to_change(object.type, existed ? id : 0, object.hash, object.key);
    while (is_its(it)) {
        auto& in = (it++)->second;
        auto given = exists ? terms.of(in.info.id.definition) : std::nullopt;
        bool const is_stale = exists && !given;
        auto now = is_stale ? stored_terms{stored_terms::stage::stale}
                   : exists ? to_store(std::move(*given))
                            : stored_terms();
        if (!put(in, row, std::move(now), is_stale ? replaces_any_patch : terms.version)) drop(index_id(in.info.id));
    }
    if (row.is_changed && (existed || exists)) tables_->objects.put(object.type, id, row.terms);
}

/// A write without terms makes them stale.
void store_indexes::rows_lost(std::uint32_t space, std::uint64_t hash) {
    for (auto it = indexes_.lower_bound({space}); it != indexes_.end() && it->first.space == space;) {
        auto const type = it->first.type;
        for (auto const& row : tables_->objects.with_hash(space, type, hash))
            row_written({space, type, hash, row.terms.key}, row.id, {}, true, true);
        it = indexes_.lower_bound({space, type + 1});
    }
}

write_result store_indexes::apply(terms_write const& w) {
    auto const it = indexes_.find(w.index);
    if (it == indexes_.end()) return {};
    auto& in = it->second;
    auto const is_stored = [&](terms_write::row const& one) {
        return one.id ? file_.sum_of_row(one.id) == one.sum
                      : !file_.has_row({w.index.space, w.index.type, one.hash, one.key});
    };
    auto const take = [&](terms_write::row const& one) {
        bool const is_same = w.version == file_.rows_version_ || is_stored(one);
        if (rare_path<"index: a row has changed since it was read">(!is_same)) return true;
        auto row = row_to_change(w.index.type, one.id, one.hash, one.key);
        bool const is_sound = put(in, row, to_store(one.terms), 0, w.checks);
        if (row.is_changed && one.id) tables_->objects.put(w.index.type, one.id, row.terms);
        return is_sound;
    };
    if ((!std::ranges::all_of(w.rows, take) || is_damaged()) && !file_.failed_) {
        drop(w.index);
        return {store_errc::object_damaged};
    }
    // An index that was made anew meanwhile lacks the objects before this write.
    if (w.built_from <= in.info.built_to && w.built_to > in.info.built_to) {
        in.info.built_to = w.built_to;
        is_changed_ = in.is_changed = true;
    }
    return {};
}

} // namespace dunlin
