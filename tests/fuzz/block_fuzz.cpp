// Fuzzes the readers of sorted tables and of the indexes in them. The journal gets valid checksums.
//
//   input := mode u8 | piece first | piece second | third       mode mod 3
//     0  a block, its changes, and the least key
//     1  a row of index_object, and a key of index_term
//     2  a journal
#include "driver.hpp"
#include <dunlin/lib/sim/disk.hpp>
#include <dunlin/lib/store/index_keys.hpp>
#include <dunlin/lib/store/sorted_table.hpp>
#include <dunlin/lib/store/store_file.hpp>

namespace {
using namespace dunlin;
using entries = std::vector<std::pair<std::string, std::uint64_t>>;

entries entries_in(bytes_view block, bytes_view changes, bytes_view least = {}) {
    entries all;
    for (block_reader in(block, changes, {least}); in.next();) all.emplace_back(in.key(), in.number());
    return all;
}

int block_of(bytes_view bytes, bytes_view changes, bytes_view least) {
    entries_in(bytes, changes, least);
    auto const all = entries_in(bytes, changes);
    std::map<std::string, std::uint64_t> const sorted(all.begin(), all.end());
    block_writer again;
    for (auto const& [key, number] : sorted) again.add(key, number);
    fuzz::must(entries_in(again.bytes(), {}, least) == entries(sorted.lower_bound(std::string(least)), sorted.end()),
               "a search in a block misses an entry");
    return all.empty() ? -1 : 0;
}

int terms_of(bytes_view row, bytes_view key) {
    auto const term = term_key(1, row, key);
    index_key const any(key), read(term);
    fuzz::must(read.value == row && read.key == key, "a term is read otherwise than it was written");
    auto const terms = object_indexes::decode(row);
    fuzz::must(!terms || terms->encode() == row, "terms have two encodings");
    return terms ? 0 : -1;
}

int journal_of(bytes_view records) {
    sim::disk disk("journal", 1);
    store_options with;
    with.path = "fuzz.db";
    with.vfs = disk.vfs_name();
    with.thresholds.block_bytes = 16;
    store_file file;
    fuzz::must(!file.open(with), "a new file");
    file.close();
    {
        store_connection c;
        store_statement insert;
        c.open(with.path, SQLITE_OPEN_READWRITE, with.vfs.c_str());
        c.run("PRAGMA locking_mode = EXCLUSIVE; CREATE TABLE sorted(id INTEGER PRIMARY KEY, sum INT, bytes BLOB)");
        insert.prepare(c.db, "INSERT INTO sorted VALUES(?,?,?)");
        for (auto const& [id, bytes] : {std::pair<std::int64_t, bytes_view>(1, records), {2, {}}})
            store_statement::use(insert)
                .bind(1, id)
                .bind(2, lasting_hash().number(id).words(bytes).value())
                .bind(3, bytes)
                .step();
    }
    sorted_table table(file, "sorted", 1000);
    fuzz::must(!file.open(with) && !table.open(), "the file with the journal");
    for (bool const descending : {false, true})
        table.each({}, descending, [](bytes_view, std::uint64_t) { return true; });
    file.begin(0);
    table.put("a longer key", 1);
    fuzz::must(table.get("a longer key") == 1 || table.is_damaged(), "a new key is missing");
    file.commit();
    return table.is_damaged() ? -1 : 0;
}
} // namespace

int fuzz_one(std::uint8_t const* data, std::size_t size) {
    fuzz::input in(data, size);
    auto const mode = in.u8() % 3;
    auto const first = in.piece(), second = in.piece();
    return mode == 0 ? block_of(first, second, in.rest()) : mode == 1 ? terms_of(first, second) : journal_of(first);
}

std::vector<std::string> fuzz_samples() {
    using fuzz::piece;
    block_writer block;
    encoder changes, journal;
    for (auto const* const key : {"a", "ab", "abc", "b", "ba"}) block.add(key, 300);
    key_change{"ab", std::nullopt}.write(changes);
    key_change{"bb", 7}.write(changes);
    for (auto const* const fence : {"", "b", "c"}) {
        journal.u8(1);
        journal.bytes(fence);
        journal.u((std::uint64_t(1) << 32) + journal.size());
        journal.u(0);
        journal.u64(0);
        journal.bytes(changes.view());
    }
    journal.raw({"\2\1c\0\2k\5", 7});
    object_indexes const terms{"key", {{1, {{"a", "b"}, "filter", 1000}}, {2, {{""}}}}};
    return {'\0' + piece(block.bytes()) + piece(changes.view()) + "abb",
            '\1' + piece(terms.encode()) + piece(end_key(1, 1000, 77, "key")), '\2' + piece(journal.view())};
}
