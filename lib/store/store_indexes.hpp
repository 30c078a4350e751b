// Store indexes: the indexes in the file of a node. These are their tables, which the first index makes
// (docs/internals/disk.md):
//
//   table          columns                                                    a row holds
//   index_def      ix, space, type, layout, definition, built_to, terms, sum  one index; space 0: it was dropped
//   index_object   ix, hash, key, stage, ends, terms, sum                     the terms of one object in one index
//   index_term     ix, value, key, number, sum                                a term and its end, or a count
//
// One rule holds: the stored terms of an object are those of its stored row, unless the object is doubtful. So the
// terms are written in the transaction of their row, and a row that comes without terms becomes stale. Changes that are
// not saved yet are patches in memory (index_patches.hpp).
//
// An older release does not keep the rule. Therefore triggers empty these tables when it changes an object. Our own
// connection has no triggers.
// Threads  Only the thread that uses the store_file. Private to lib/store/.
#pragma once
#include "index_audit.hpp"
#include "index_patches.hpp"
#include "store_connection.hpp"

namespace dunlin {

class store_file;

class store_indexes {
public:
    explicit store_indexes(store_file& file) : file_(file) {}

    /// Reads the definitions. Returns SQLite's error code.
    int open();
    /// The indexes that have changed since the last call. One that is gone has no info.
    std::map<index_id, std::optional<index_info>> take_news();

    // ---- inside of a transaction (store_indexes.cpp)
    /// The row of an object was written, or erased if it does not `exist`.
    void row_written(object_name const& object, row_terms const& terms, bool exists);
    /// The rows with this id, but for its slot, have left the table without a known key.
    void rows_lost(std::int64_t window);
    void drop_space(std::uint32_t space);
    write_result apply(index_write const& w);
    write_result apply(terms_write const& w);
    /// Deletes up to so many rows of dropped indexes.
    void sweep(std::size_t rows_max);
    bool has_more_to_sweep() const { return !dropped_.empty(); }
    /// Deletes the rows of all indexes that are dropped, or have lost their definition.
    void sweep_all();
    void before_commit();
    void committed();
    /// Returns SQLite's error code.
    int rolled_back();

    // ---- between transactions (store_index_reader.cpp)
    index_answer read(index_read request);

    static bool has_tables(store_connection& c);
    /// Takes the tables out of a file without reading their pages. Returns SQLite's error code.
    static int abandon_tables(store_connection& c);

private:
    using use = store_statement::use;
    class reader;
    struct statements {
        store_statement def_put, def_erase, object_get, object_put, object_erase, objects_after, objects_doubtful,
            objects_due, first_end, term_get, term_put, term_erase, terms_up, terms_down, terms_from_last, sweep_terms,
            sweep_objects, row_sum;
        int prepare(sqlite3* db);
    };
    struct index {
        std::int64_t ix;
        index_info info;
        bool is_changed = false; // by the running transaction
        bool is_damaged = false; // a read has found that, and may have made patches from damaged terms
        std::unique_ptr<index_patches> patches{};
        std::unique_ptr<index_audit> audit{}; // after a rollback, it begins anew
    };
    struct term_change {
        std::string value, key;
        std::int64_t ends_ms;
        int grows;
    };
    struct saved_terms {
        index_id index;
        index_patches::name of;
        stored_terms stored;
        std::uint64_t version;
    };

    store_file& file_;
    std::unique_ptr<statements> sql_; // null if there are no tables, or they are damaged
    bool has_damaged_tables_ = false;
    std::map<index_id, index> indexes_;
    std::set<std::int64_t> dropped_;
    std::int64_t next_ix_ = 1;
    std::set<index_id> news_;
    // ---- of the running transaction
    bool is_changed_ = false;
    std::vector<term_change> changes_;
    std::vector<saved_terms> saved_;

    int step(use& q);
    int step(use&& q) { return step(q); }
    int read_definitions();
    void create(index_info const& info);
    void drop(index_id const& id);
    void put_definition(std::int64_t ix, index_info const& info);
    /// Nothing if the row is damaged.
    std::optional<stored_terms> get(index const& in, std::uint64_t hash, bytes_view key);
    static std::optional<stored_terms> terms_in(std::int64_t ix, use& row);
    static std::int64_t term_sum(std::int64_t ix, bytes_view value, bytes_view key, std::int64_t number);
    /// These two return false if the index is damaged.
    bool put(index& in, std::uint64_t hash, std::string const& key, stored_terms now, std::uint64_t version,
             bool checks = false);
    bool write_terms(index const& in);
    bool add_to_count(index const& in, std::string const& value, std::int64_t grows);
    /// The sum of the stored row; 0 if there is none.
    std::uint64_t sum_of_row(index_id const& in, std::uint64_t hash, bytes_view key);
};

} // namespace dunlin
