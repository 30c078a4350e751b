// Sorted table: a map in the file from keys to numbers, in which a change costs about the same at any size.
//
// A B-tree writes a whole page for each change at a random place. This table keeps its entries in blocks of about a
// page (sorted_block.hpp), and writes a block only when its changes add up to a quarter of it. Until then they wait in
// memory, and in a journal. So it is a buffer tree of one level (Arge 1995). All is in one table of SQLite:
//
//   id           sum               bytes
//   1, 2, ...    of id and bytes   the journal. Its last row is empty
//   from 2^32    NULL              a block
//
//   journal := records, each:  u8 0, change
//                            | u8 1, bytes fence, u id, u size, u64 sum, bytes changes
//                            | u8 2, bytes fence
//
// A block has the keys from its fence up to the next fence. Record 1 sets a block, and record 2 removes one. When the
// journal has doubled, it is replaced by one record for each block. It names each block with its checksum, so no damage
// can hide an entry.
// Size     The waiting changes take at most `memory_bytes`; near that limit, blocks are written sooner. What they
//          leave of it caches the blocks that were read. Each block takes 150 bytes and its fence. Beyond 32,768
//          blocks, the blocks grow instead.
// Errors   An error of SQLite fails the transaction, or breaks the file. After that, and once is_damaged(), the table
//          ignores changes, and its answers mean nothing.
// Threads  Only the thread that uses the store_file. Private to lib/store/.
#pragma once
#include "sorted_block.hpp"
#include "store_connection.hpp"
#include <boost/unordered/unordered_flat_map.hpp>
#include <map>
#include <memory>

namespace dunlin {

class store_file;

class sorted_table {
public:
    using visitor = std::function<bool(bytes_view key, std::uint64_t number)>;

    sorted_table(store_file& file, std::string name, std::size_t memory_bytes)
        : file_(file), name_(std::move(name)), memory_bytes_(memory_bytes) {}

    /// Reads nothing yet. Returns SQLite's error code.
    int open();
    bool is_damaged() const { return is_damaged_; }

    /// Reads all blocks.
    bool is_sound();
    /// Calls f for the entries until it returns false, and returns false then. f may read the table.
    bool each(key_span const& span, bool descending, visitor const& f);
    std::optional<std::uint64_t> get(bytes_view key);

    // ---- inside of a transaction
    /// In place of open(): makes an empty table.
    void create();
    void put(bytes_view key, std::uint64_t number) { apply({key, number}); }
    void erase(bytes_view key) { apply({key, std::nullopt}); }
    /// Leaves no byte of an erased key in the rows of the table.
    void scrub();
    /// Lets the next commit shorten the journal, if that makes the next start much quicker. Returns true then.
    bool prepare_stop();
    void before_commit();
    void committed();
    void rolled_back();

    /// A journal that could not be replaced must first grow to this size.
    std::size_t postponed_to = 0;

private:
    struct block {
        std::int64_t id = 0;
        std::size_t size = 0; // 0: it has no row
        std::uint64_t sum = 0;
        encoder changes{};
    };
    using directory = std::map<std::string, block, std::less<>>; // by their fences; the first is empty
    using block_bytes = std::shared_ptr<std::string const>;

    store_file& file_;
    std::string name_;
    std::size_t memory_bytes_;
    store_statement get_, put_, erase_, read_journal_, erase_journal_;
    directory blocks_; // empty until the journal is read
    std::size_t stored_bytes_ = 0, waiting_bytes_ = 0;
    std::int64_t next_block_ = 0, journal_end_ = 1;
    std::size_t journal_bytes_ = 0, added_bytes_ = 0; // all, and those since it was replaced
    bool is_damaged_ = false;
    boost::unordered_flat_map<std::int64_t, block_bytes> cached_; // by id
    std::size_t cached_bytes_ = 0;
    // ---- of the running transaction
    encoder records_;
    bool is_changed_ = false, replaces_journal_ = false;
    std::size_t replaced_bytes_ = 0;

    bool is_usable();
    bool load();
    bool replay(bytes_view records);
    directory::iterator block_with(bytes_view key) { return std::prev(blocks_.upper_bound(key)); }
    void set(bytes_view fence, block made);
    void remove(directory::iterator it);
    /// Null if it cannot be read.
    block_bytes read(block const& b);
    void forget_block(std::int64_t id);
    void forget_blocks();

    std::size_t full_block_bytes() const;
    std::size_t short_journal_bytes() const;
    void apply(key_change const& change);
    bool add_entries(block const& of, block_writer& to);
    void rewrite(directory::iterator it);
    void write_block(bytes_view fence, std::int64_t id, bytes_view bytes);
    void record(bytes_view fence, block const& b);
    void drop_block(directory::iterator it);
    void write_records();
};

} // namespace dunlin
