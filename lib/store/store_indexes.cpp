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
CREATE TABLE index_object(ix INT, hash INT, key BLOB, stage INT, ends INT, terms BLOB, sum INT,
                          PRIMARY KEY(ix, hash, key)) WITHOUT ROWID;
CREATE INDEX index_object_doubtful ON index_object(ix, hash, key, stage) WHERE stage != 0;
CREATE INDEX index_object_ends ON index_object(ix, ends) WHERE ends IS NOT NULL;
CREATE TABLE index_term(ix INT, value BLOB, key BLOB, number INT, sum INT, PRIMARY KEY(ix, value, key)) WITHOUT ROWID;
)";
constexpr char const* index_tables_count = "SELECT count(*) FROM sqlite_master WHERE name GLOB 'index_*'";
constexpr char const* index_tables_removal = R"(
DROP TRIGGER IF EXISTS index_INSERT; DROP TRIGGER IF EXISTS index_UPDATE; DROP TRIGGER IF EXISTS index_DELETE;
DROP TABLE IF EXISTS index_def; DROP TABLE IF EXISTS index_object; DROP TABLE IF EXISTS index_term;
)";

std::string index_trigger(std::string const& change) {
    return "CREATE TRIGGER index_" + change + " AFTER " + change +
           " ON object WHEN EXISTS(SELECT 1 FROM index_def) BEGIN DELETE FROM index_def; DELETE FROM index_object; "
           "DELETE FROM index_term; END";
}

constexpr auto replaces_any_patch = ~std::uint64_t(0);

std::int64_t stored_sum(lasting_hash const& of) { return std::int32_t(of.value()); }

std::int64_t definition_sum(std::int64_t ix, index_info const& i) {
    lasting_hash all;
    all.number(ix).number(i.id.space).number(i.id.type).number(int(i.layout)).bytes(i.definition);
    return stored_sum(all.number(i.built_to).number(std::int64_t(i.terms)));
}

std::int64_t object_terms_sum(std::int64_t ix, std::int64_t hash, bytes_view key, std::int64_t stage, std::int64_t ends,
                              bytes_view terms) {
    return stored_sum(lasting_hash().number(ix).number(hash).bytes(key).number(stage).number(ends).bytes(terms));
}

/// Terms that are too large for a row stay in memory, as those of an uncertain object do.
stored_terms to_store(object_terms const& terms) {
    if (!terms.is_certain || terms.bytes() > log_write_bytes_max) return {stored_terms::stage::uncertain};
    return {stored_terms::stage::usable, terms};
}
} // namespace

bool index_info::is_built() const { return built_to >= std::int64_t(hash_max); }

int store_indexes::statements::prepare(sqlite3* db) {
    std::string const objects = "SELECT hash, key, stage, ends, terms, sum FROM index_object ",
                      terms = "SELECT value, key, number, sum FROM index_term WHERE ix = ?1 AND ";
    std::pair<store_statement&, std::string> const all[] = {
        {def_put, "INSERT OR REPLACE INTO index_def(ix, space, type, layout, definition, built_to, terms, sum) "
                  "VALUES(?,?,?,?,?,?,?,?)"},
        {def_erase, "DELETE FROM index_def WHERE ix = ?"},
        {object_get, objects + "WHERE ix = ? AND hash = ? AND key = ?"},
        {object_put, "INSERT OR REPLACE INTO index_object VALUES(?,?,?,?,?,?,?)"},
        {object_erase, "DELETE FROM index_object WHERE ix = ? AND hash = ? AND key = ?"},
        {objects_after, objects + "WHERE ix = ? AND hash > ? ORDER BY hash, key"},
        {objects_doubtful, "SELECT hash, key, stage FROM index_object INDEXED BY index_object_doubtful "
                           "WHERE ix = ? AND hash > ? AND stage != 0 ORDER BY hash, key"},
        {objects_due, objects + "INDEXED BY index_object_ends WHERE ix = ? AND ends <= ?"},
        {first_end, "SELECT ends FROM index_object INDEXED BY index_object_ends WHERE ix = ? AND ends > ? "
                    "ORDER BY ends LIMIT 1"},
        {term_get, terms + "value = ?2 AND key = x''"},
        {term_put, "INSERT OR REPLACE INTO index_term VALUES(?,?,?,?,?)"},
        {term_erase, "DELETE FROM index_term WHERE ix = ? AND value = ? AND key = ?"},
        {terms_up, terms + "(value, key) >= (?2, ?3) ORDER BY value, key"},
        {terms_down, terms + "(value, key) < (?2, ?3) ORDER BY value DESC, key DESC"},
        {terms_from_last, terms + "1 ORDER BY value DESC, key DESC"},
        {sweep_terms, "DELETE FROM index_term WHERE (ix, value, key) IN "
                      "(SELECT ix, value, key FROM index_term WHERE ix = ? LIMIT ?)"},
        {sweep_objects, "DELETE FROM index_object WHERE (ix, hash, key) IN "
                        "(SELECT ix, hash, key FROM index_object WHERE ix = ? LIMIT ?)"},
        {row_sum, "SELECT sum FROM object NOT INDEXED WHERE h BETWEEN ?1 AND ?1 + 3 AND type = ?2 AND key = ?3"}};
    for (auto const& [statement, sql] : all)
        if (int const rc = statement.prepare(db, sql.c_str())) return rc;
    return SQLITE_OK;
}

int store_indexes::step(use& q) {
    int const rc = file_.step(q);
    if (rc != SQLITE_ROW && rc != SQLITE_DONE && !file_.in_batch_) file_.break_with(rc);
    return rc;
}

// ---- definitions

int store_indexes::open() {
    for (auto const& [id, one] : indexes_) news_.insert(id);
    indexes_.clear();
    dropped_.clear();
    sql_.reset();
    auto& c = *file_.connection_;
    std::int64_t tables = 0;
    if (int const rc = c.query(index_tables_count, tables)) return rc;
    has_damaged_tables_ = false;
    if (!tables) return SQLITE_OK;
    sql_ = std::make_unique<statements>();
    int rc = sql_->prepare(c.db);
    if (!rc) rc = read_definitions();
    has_damaged_tables_ = rc == SQLITE_ERROR;
    if (!rc) return rc;
    indexes_.clear();
    dropped_.clear();
    sql_.reset();
    return has_damaged_tables_ ? SQLITE_OK : rc;
}

/// Returns SQLITE_ERROR if a checksum is wrong.
int store_indexes::read_definitions() {
    auto& c = *file_.connection_;
    // A new index must not inherit the rows of one whose definition is lost.
    int rc = c.query("SELECT 1 + max(ifnull((SELECT max(ix) FROM index_def), 0), "
                     "ifnull((SELECT max(ix) FROM index_object), 0), ifnull((SELECT max(ix) FROM index_term), 0))",
                     next_ix_);
    store_statement all;
    if (!rc) rc = all.prepare(c.db, "SELECT ix, space, type, layout, definition, built_to, terms, sum FROM index_def");
    if (rc) return rc;
    use q(all);
    while ((rc = q.step()) == SQLITE_ROW) {
        index_info const info{
            {std::uint32_t(q.integer(1)), std::uint32_t(q.integer(2)), lasting_hash().bytes(q.blob(4)).value()},
            std::string(q.blob(4)),
            index_layout(q.integer(3)),
            q.integer(5),
            std::uint64_t(q.integer(6))};
        if (definition_sum(q.integer(0), info) != q.integer(7)) return SQLITE_ERROR;
        if (!info.id.space) dropped_.insert(q.integer(0));
        if (info.id.space) indexes_.emplace(info.id, index{q.integer(0), info});
        news_.insert(info.id);
    }
    return rc == SQLITE_DONE ? SQLITE_OK : rc;
}

std::map<index_id, std::optional<index_info>> store_indexes::take_news() {
    std::map<index_id, std::optional<index_info>> all;
    for (auto const& id : std::exchange(news_, {})) {
        auto const it = indexes_.find(id);
        all[id] = it == indexes_.end() ? std::nullopt : std::optional(it->second.info);
    }
    return all;
}

void store_indexes::put_definition(std::int64_t ix, index_info const& info) {
    use q(sql_->def_put);
    q.bind(1, ix).bind(2, info.id.space).bind(3, info.id.type).bind(4, std::int64_t(info.layout));
    step(q.bind(5, info.definition).bind(6, info.built_to).bind(7, info.terms).bind(8, definition_sum(ix, info)));
}

void store_indexes::create(index_info const& info) {
    is_changed_ = true;
    if (!sql_) {
        file_.run(index_tables_removal);
        file_.run(index_tables);
        for (auto const* change : {"INSERT", "UPDATE", "DELETE"}) file_.run(index_trigger(change).c_str());
        if (!file_.failed_) file_.checked(open());
    }
    if (!sql_) return;
    indexes_.emplace(info.id, index{next_ix_++, {info.id, info.definition, info.layout}, true});
}

void store_indexes::drop(index_id const& id) {
    auto const gone = indexes_.extract(id);
    if (!gone) return;
    is_changed_ = true;
    news_.insert(gone.key());
    dropped_.insert(gone.mapped().ix);
    put_definition(gone.mapped().ix, {});
    changes_.clear();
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

void store_indexes::sweep(std::size_t rows_max) {
    if (dropped_.empty()) return;
    is_changed_ = true;
    auto const ix = *dropped_.begin();
    for (auto* const rows : {&sql_->sweep_terms, &sql_->sweep_objects}) {
        step(use(*rows).bind(1, ix).bind(2, std::uint64_t(rows_max)));
        if (std::size_t(sqlite3_changes(file_.connection_->db)) == rows_max) return;
    }
    step(use(sql_->def_erase).bind(1, ix));
    dropped_.erase(ix);
}

void store_indexes::sweep_all() {
    if (!sql_) return;
    is_changed_ = true;
    dropped_.clear();
    file_.run("DELETE FROM index_def WHERE space = 0;"
              "DELETE FROM index_object WHERE ix NOT IN (SELECT ix FROM index_def);"
              "DELETE FROM index_term WHERE ix NOT IN (SELECT ix FROM index_def)");
}

bool store_indexes::has_tables(store_connection& c) {
    std::int64_t tables = 0;
    return c.query(index_tables_count, tables) == SQLITE_OK && tables;
}

int store_indexes::abandon_tables(store_connection& c) {
    return c.run("PRAGMA writable_schema = ON; DELETE FROM sqlite_master WHERE name GLOB 'index_*';"
                 "PRAGMA writable_schema = RESET; PRAGMA temp_store = FILE; VACUUM");
}

// ---- transactions

/// Damaged tables go before any object is written, because nothing keeps them up to date.
void store_indexes::before_commit() {
    if (has_damaged_tables_) {
        is_changed_ = true;
        file_.run(index_tables_removal);
    }
    if (!is_changed_) return;
    for (auto& [id, one] : indexes_)
        if (std::exchange(one.is_changed, false)) {
            put_definition(one.ix, one.info);
            news_.insert(id);
        }
}

void store_indexes::committed() {
    is_changed_ = has_damaged_tables_ = false;
    for (auto& one : std::exchange(saved_, {}))
        if (auto const it = indexes_.find(one.index); it != indexes_.end() && it->second.patches)
            it->second.patches->saved(one.of, std::move(one.stored), one.version);
}

/// The patches still fit the file, because only a commit changes them.
int store_indexes::rolled_back() {
    saved_.clear();
    changes_.clear();
    if (!std::exchange(is_changed_, false)) return SQLITE_OK;
    auto before = std::exchange(indexes_, {});
    int const rc = open();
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

std::int64_t store_indexes::term_sum(std::int64_t ix, bytes_view value, bytes_view key, std::int64_t number) {
    return stored_sum(lasting_hash().number(ix).bytes(value).bytes(key).number(number));
}

std::optional<stored_terms> store_indexes::terms_in(std::int64_t ix, use& row) {
    stored_terms found{stored_terms::stage(row.integer(2))};
    if (!row.is_null(3)) found.terms.ends_ms = row.integer(3);
    auto const bytes = row.blob(4);
    if (row.integer(5) != object_terms_sum(ix, row.integer(0), row.blob(1), row.integer(2), found.terms.ends_ms, bytes))
        return std::nullopt;
    decoder in(bytes);
    found.terms.filtered = in.bytes();
    while (in.ok() && !in.done()) found.terms.values.emplace_back(in.bytes());
    return in.ok() ? std::optional(std::move(found)) : std::nullopt;
}

std::optional<stored_terms> store_indexes::get(index const& in, std::uint64_t hash, bytes_view key) {
    use q(sql_->object_get);
    return step(q.bind(1, in.ix).bind(2, hash).bind(3, key)) == SQLITE_ROW ? terms_in(in.ix, q) : stored_terms();
}

std::uint64_t store_indexes::sum_of_row(index_id const& in, std::uint64_t hash, bytes_view key) {
    use q(sql_->row_sum);
    q.bind(1, window_of(in.space, hash)).bind(2, in.type).bind(3, key);
    return step(q) == SQLITE_ROW ? short_sum(q.blob(0)) : 0;
}

bool store_indexes::put(index& in, std::uint64_t hash, std::string const& key, stored_terms now, std::uint64_t version,
                        bool checks) {
    auto const old = get(in, hash, key);
    if (!old || (checks && *old != now && !old->is_doubtful() && !now.is_doubtful())) return false;
    if (in.patches) saved_.push_back({in.info.id, {hash, key}, now, version});
    if (*old == now) return true;
    is_changed_ = in.is_changed = true;
    if (in.audit) in.audit->written(hash, key, old->terms, now.terms);
    in.info.terms += now.terms.values.size() - old->terms.values.size();
    in.info.stale_marks += rare_path<"index: a row becomes stale">(now.is == stored_terms::stage::stale);
    bool const keeps_common = now.terms.ends_ms == old->terms.ends_ms || in.info.layout != index_layout::terms;
    auto const change = [&](object_terms const& of, object_terms const& other, int grows) {
        for (auto const& value : of.values)
            if (!keeps_common || !std::ranges::binary_search(other.values, value))
                changes_.push_back({value, key, of.ends_ms, grows});
    };
    if (in.info.layout != index_layout::total) {
        change(old->terms, now.terms, -1);
        change(now.terms, old->terms, 1);
    }
    if (now == stored_terms()) {
        step(use(sql_->object_erase).bind(1, in.ix).bind(2, hash).bind(3, key));
        return true;
    }
    encoder terms;
    terms.bytes(now.terms.filtered);
    for (auto const& value : now.terms.values) terms.bytes(value);
    auto const stage = std::int64_t(now.is), ends = now.terms.ends_ms;
    use q(sql_->object_put);
    q.bind(1, in.ix).bind(2, hash).bind(3, key).bind(4, stage).bind(6, terms.view());
    ends == never_ms ? q.bind_null(5) : q.bind(5, ends);
    step(q.bind(7, object_terms_sum(in.ix, std::int64_t(hash), key, stage, ends, terms.view())));
    return true;
}

/// The column `number` has 0 for a term that never ends, which takes no room.
bool store_indexes::write_terms(index const& in) {
    auto all = std::exchange(changes_, {});
    std::ranges::sort(all, {}, [](term_change const& c) { return std::tie(c.value, c.key, c.grows); });
    std::int64_t grown = 0;
    for (auto const& one : all) {
        if (in.info.layout == index_layout::counts) {
            grown += one.grows;
            bool const is_last = &one == &all.back() || (&one)[1].value != one.value;
            if (is_last && !add_to_count(in, one.value, std::exchange(grown, 0))) return false;
        } else if (one.grows < 0) {
            step(use(sql_->term_erase).bind(1, in.ix).bind(2, one.value).bind(3, one.key));
            if (!file_.failed_ && sqlite3_changes(file_.connection_->db) == 0) return false;
        } else {
            auto const number = one.ends_ms ^ never_ms;
            use q(sql_->term_put);
            q.bind(1, in.ix).bind(2, one.value).bind(3, one.key).bind(4, number);
            step(q.bind(5, term_sum(in.ix, one.value, one.key, number)));
        }
    }
    return true;
}

bool store_indexes::add_to_count(index const& in, std::string const& value, std::int64_t grows) {
    auto count = grows;
    if (use q(sql_->term_get); step(q.bind(1, in.ix).bind(2, value)) == SQLITE_ROW) {
        if (q.integer(3) != term_sum(in.ix, value, {}, q.integer(2))) return false;
        count += q.integer(2);
    }
    use q(count ? sql_->term_put : sql_->term_erase);
    q.bind(1, in.ix).bind(2, value).bind(3, bytes_view());
    if (count) q.bind(4, count).bind(5, term_sum(in.ix, value, {}, count));
    step(q);
    return count >= 0;
}

void store_indexes::row_written(object_name const& object, row_terms const& terms, bool exists) {
    auto it = indexes_.lower_bound({object.space, object.type});
    while (it != indexes_.end() && it->first.space == object.space && it->first.type == object.type) {
        auto& in = (it++)->second;
        auto const& all = terms.by_definition;
        auto const given = std::ranges::find(all, in.info.id.definition, [](auto const& one) { return one.first; });
        bool const is_stale = exists && given == all.end();
        auto now = is_stale ? stored_terms{stored_terms::stage::stale}
                   : exists ? to_store(given->second)
                            : stored_terms();
        auto const version = is_stale ? replaces_any_patch : terms.version;
        if (!put(in, object.hash, object.key, std::move(now), version) || !write_terms(in)) drop(index_id(in.info.id));
    }
}

void store_indexes::rows_lost(std::int64_t window) {
    auto const space = space_of_row(window);
    auto const hash = std::int64_t(hash_of(window));
    for (auto it = indexes_.lower_bound({space}); it != indexes_.end() && it->first.space == space;) {
        auto& in = (it++)->second;
        std::vector<std::string> keys;
        {
            use q(sql_->objects_after);
            q.bind(1, in.ix).bind(2, hash - 1);
            while (step(q) == SQLITE_ROW && q.integer(0) == hash) keys.emplace_back(q.blob(1));
        }
        auto const mark = [&](std::string const& key) {
            return put(in, std::uint64_t(hash), key, {stored_terms::stage::stale}, replaces_any_patch);
        };
        if (!std::ranges::all_of(keys, mark) || !write_terms(in)) drop(index_id(in.info.id));
    }
}

write_result store_indexes::apply(terms_write const& w) {
    auto const it = indexes_.find(w.index);
    if (it == indexes_.end()) return {};
    auto& in = it->second;
    auto const take = [&](terms_write::row const& row) {
        return rare_path<"index: a row has changed since it was read">(sum_of_row(w.index, row.hash, row.key) !=
                                                                       row.sum) ||
               put(in, row.hash, row.key, to_store(row.terms), 0, w.checks);
    };
    if ((!std::ranges::all_of(w.rows, take) || !write_terms(in)) && !file_.failed_) {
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
