// Format 6: what differs in the formats 1 to 5, which releases up to 0.6 wrote.
#include "../store_migration.hpp"
#include "steps.hpp"

namespace dunlin {

row_sum long_sum_of_log(std::uint64_t row, std::int64_t at_ms, bytes_view heads, bytes_view bytes) {
    return row_summer().number(row).number(std::uint64_t(at_ms)).bytes(heads).bytes(bytes).finish();
}

namespace migration {

namespace {
/// A row of index_def. Formats 1 to 6 have the same columns.
struct defined_index {
    std::int64_t ix, space, type, layout;
    std::string definition;
    std::int64_t built_to, terms;

    std::int64_t sum() const {
        lasting_hash all;
        all.number(ix).number(space).number(type).number(layout).bytes(definition);
        return std::int32_t(all.number(built_to).number(terms).value());
    }
};

int read_sound_definitions(store_connection& file, std::vector<defined_index>& all) {
    store_statement rows;
    int rc = rows.prepare(file.db, "SELECT ix, space, type, layout, definition, built_to, terms, sum FROM index_def");
    if (rc) return rc == SQLITE_ERROR ? SQLITE_OK : rc; // there is no such table, or the store will replace it
    store_statement::use q(rows);
    while ((rc = q.step()) == SQLITE_ROW) {
        defined_index one{q.integer(0),           q.integer(1), q.integer(2), q.integer(3),
                          std::string(q.blob(4)), q.integer(5), q.integer(6)};
        if (one.sum() == q.integer(7)) all.push_back(std::move(one));
    }
    return rc == SQLITE_DONE ? SQLITE_OK : rc;
}

/// definition := u8 is counted, 2 x (u n, n x (bytes name, bytes kind, bytes how the field is read))
std::string with_rule_for_marks(bytes_view definition) {
    constexpr bytes_view before_version = " unicode ", rule = " WB4";
    decoder in(definition);
    encoder out;
    out.u8(in.u8());
    for (int list = 0; list < 2; ++list) {
        auto count = in.count();
        for (out.u(count); count && in.ok(); --count) {
            auto const name = in.bytes(), kind = in.bytes();
            std::string reading(in.bytes());
            auto const at = reading.find(before_version);
            if (name.starts_with("words(") && at != std::string::npos && reading.find(rule) == std::string::npos)
                reading.insert(std::min(reading.find(' ', at + before_version.size()), reading.size()), rule);
            out.bytes(name);
            out.bytes(kind);
            out.bytes(reading);
        }
    }
    return in.finished() ? out.take() : std::string(definition);
}
} // namespace

/// The first files of format 1 lack this column.
int add_deadlines(store_connection& file) {
    constexpr std::int64_t columns_without = 8;
    std::int64_t columns = 0;
    if (int const rc = file.query("SELECT count(*) FROM pragma_table_info('object')", columns)) return rc;
    if (columns != columns_without) return SQLITE_OK;
    return file.run("ALTER TABLE object ADD COLUMN ends INT;"
                    "CREATE INDEX object_ends ON object(ends) WHERE ends IS NOT NULL");
}

/// They emptied the index tables when a release before 0.4 changed an object. So the indexes that are left are right.
int drop_triggers(store_connection& file) {
    return file.run("DROP TRIGGER IF EXISTS index_INSERT; DROP TRIGGER IF EXISTS index_UPDATE;"
                    "DROP TRIGGER IF EXISTS index_DELETE");
}

/// Releases 0.4 and 0.5 have a row for each term. The definitions stay, so the indexes are built again.
int drop_unsorted_terms(store_connection& file) {
    std::int64_t found = 0;
    int const rc = file.query("SELECT count(*) FROM sqlite_master WHERE name = 'index_object_doubtful'", found);
    return rc || !found ? rc : file.run("DROP TABLE IF EXISTS index_object; DROP TABLE IF EXISTS index_term");
}

/// In release 0.5 a word could begin with a mark, and no program asks for such an index any more. With the present
/// definition it is built before the first query. It has no terms: the last step, or release 0.6, has dropped them.
int redefine_word_indexes(store_connection& file) {
    std::vector<defined_index> all;
    if (int const rc = read_sound_definitions(file, all)) return rc;
    for (auto one : all) {
        one.definition = with_rule_for_marks(one.definition);
        auto const is_same = [&](defined_index const& other) {
            return other.space == one.space && other.type == one.type && other.definition == one.definition;
        };
        if (std::ranges::any_of(all, is_same)) continue;
        one.built_to = -1;
        one.terms = 0;
        store_statement update;
        if (int const rc = update.prepare(
                file.db, "UPDATE index_def SET definition = ?, built_to = -1, terms = 0, sum = ? WHERE ix = ?"))
            return rc;
        store_statement::use q(update);
        if (int const rc = q.bind(1, one.definition).bind(2, one.sum()).bind(3, one.ix).step(); rc != SQLITE_DONE)
            return rc;
    }
    return SQLITE_OK;
}

/// This row only kept release 0.5 away from the file.
int drop_note_of_switch(store_connection& file) { return file.run("DELETE FROM meta WHERE k = 4"); }

} // namespace migration
} // namespace dunlin
