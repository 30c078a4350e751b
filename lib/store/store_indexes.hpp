// Store indexes: the indexes in the file of a node. These are their tables, which the first index makes
// (docs/internals/disk.md):
//
//   table          columns                                                    holds
//   index_def      ix, space, type, layout, definition, built_to, terms, sum  a row for each index; space < 0: dropped
//   index_object   type, id, sum, terms                                       the terms of each row (index_objects.hpp)
//   index_term     a sorted table                                             all terms in their order (index_keys.hpp)
//
// One rule holds: the stored terms of an object are those of its stored row, unless the object is doubtful. So the
// terms are written in the transaction of their row, and a row that comes without terms becomes stale. Changes that are
// not saved yet are patches in memory (index_patches.hpp).
//
// If the table of the terms is missing, the definitions stay, and their indexes are built again.
// Threads  Only the thread that uses the store_file. Private to lib/store/.
#pragma once
#include "index_audit.hpp"
#include "index_objects.hpp"
#include "index_patches.hpp"
#include "sorted_table.hpp"

namespace dunlin {

class store_indexes {
public:
    explicit store_indexes(store_file& file) : file_(file) {}

    /// Reads the definitions. Returns SQLite's error code.
    int open();
    /// The indexes that have changed since the last call. One that is gone has no info.
    std::map<index_id, std::optional<index_info>> take_news();

    // ---- inside of a transaction (store_indexes.cpp)
    void begin();
    /// The row of an object, with this id, was written or erased. `existed` and `exists` say which.
    void row_written(object_name const& object, std::int64_t id, row_terms const& terms, bool existed, bool exists);
    /// The rows with this hash are about to leave the table, or have left it, without a known key.
    void rows_lost(std::uint32_t space, std::uint64_t hash);
    void drop_space(std::uint32_t space);
    write_result apply(index_write const& w);
    write_result apply(terms_write const& w);
    /// Deletes up to so many terms or rows of dropped indexes.
    void sweep(std::size_t count);
    bool has_more_to_sweep() const { return !dropped_.empty(); }
    /// Deletes all that is left of erased terms, and of indexes that are dropped or have lost their definition.
    void scrub();
    bool prepare_stop() { return tables_ && tables_->terms.prepare_stop(); }
    void before_commit();
    void committed();
    /// Returns SQLite's error code.
    int rolled_back();

    // ---- between transactions (store_index_reader.cpp)
    index_answer read(index_read request);

private:
    using use = store_statement::use;
    class reader;
    struct tables {
        store_statement def_put, def_erase;
        index_objects objects;
        sorted_table terms;

        explicit tables(store_file& file);
    };
    struct index {
        std::int64_t ix;
        index_info info;
        bool is_changed = false; // by the running transaction
        bool is_damaged = false; // a read has found that, and may have made patches from damaged terms
        std::optional<bool> may_have_doubtful{};
        std::unique_ptr<index_patches> patches{};
        std::unique_ptr<index_audit> audit{}; // after a rollback, it begins anew
    };
    struct dropped_index {
        index_id id;
        std::int64_t next_row; // of index_object; the rows before it are swept
    };
    struct saved_terms {
        index_id index;
        index_patches::name of;
        stored_terms stored;
        std::uint64_t version;
    };
    /// A row of index_object while it is changed.
    struct changed_row {
        std::uint64_t hash;
        object_indexes terms;
        bool is_changed = false;
    };

    store_file& file_;
    std::unique_ptr<tables> tables_; // null if there are none that can be used
    bool has_bad_tables_ = false;    // they are damaged, or some are missing; the next commit replaces them
    std::map<index_id, index> indexes_;
    std::map<std::int64_t, dropped_index> dropped_;
    std::set<index_id> news_;
    // ---- of the running transaction
    bool is_changed_ = false;
    std::vector<saved_terms> saved_;

    bool is_damaged() const { return tables_ && (tables_->terms.is_damaged() || tables_->objects.is_damaged()); }
    int prepare();
    int read_definitions(bool have_terms);
    void forget_all();
    void replace_tables(bool makes_new);
    void create(index_info const& info);
    void drop(index_id const& id);
    void put_definition(std::int64_t ix, index_info const& info, bool is_dropped = false);
    bool sweep_terms(key_span const& span, std::size_t count);

    changed_row row_to_change(std::uint32_t type, std::int64_t id, std::uint64_t hash, std::string const& key);
    stored_terms::stage stage_of(index& in, std::uint64_t hash, bytes_view key);
    void change_marks(index& in, changed_row const& row, stored_terms const& old, stored_terms const& now);
    stored_terms get(index& in, index_patches::name const& of);
    /// These two return false if the index is damaged.
    bool put(index& in, changed_row& row, stored_terms now, std::uint64_t version, bool checks = false);
    bool change_terms(index const& in, bytes_view key, object_terms const& of, object_terms const& other, int sign);
};

} // namespace dunlin
