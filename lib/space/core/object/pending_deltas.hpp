// Pending deltas: keeps the deltas for objects that are not in memory, so that these objects need not be loaded. The
// deltas wait here as bytes, in one string for each object, until the object is loaded. If too many deltas wait, they
// are appended to the object's row without being decoded.
//
// Each delta is stored as a record, which also says from which entry it came. In the notation of crdt/bytes/codec.hpp,
// the bytes are:
//
//   record := u row | u writer | u number | 8 stamp | u n, n x u writer | bytes delta
//
// A `writer` is the number that the writer has in the file. `row` is the log row from which the record was replayed at
// start, or 0 if it was not replayed.
//
// A load first reads the state in the row, then applies the deltas in the row, and then the pending deltas. It skips a
// replayed record if the stored state already includes that log row. So replayed records must never be appended to a
// row.
//
// Objects are kept here in the order of their hashes, so that a page of a listing finds them quickly. From the first
// call of each_key() on, they are in the order of their keys too.
// Size    Each object takes about 160 bytes, plus its records. The space limits the size by writing records to rows.
#pragma once
#include "../../../../crdt/type/ops_context.hpp"
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace dunlin {

class pending_deltas {
public:
    struct waiting {
        std::string records;
        std::uint64_t since = 0; // log position of the first record; 0 if it is from before the node started
    };
    struct place {
        std::uint32_t type;
        std::string key;
        auto operator<=>(place const&) const = default;
    };

    struct record {
        std::uint64_t row = 0;
        std::uint32_t writer = 0;
        std::uint64_t number = 0, stamp = 0;
        std::vector<std::uint32_t> writers;
        bytes_view delta;
    };

    /// Returns the name of the type with this number. The name is needed to compute the hash of an object.
    using type_names = std::function<std::string(std::uint32_t number)>;
    explicit pending_deltas(type_names names) : name_of_(std::move(names)) {}

    /// Returns how many records the object has now.
    std::size_t add(std::uint32_t type, bytes_view key, bytes_view record_bytes, std::uint64_t position);
    bool contains(std::uint32_t type, bytes_view key) const;
    /// Returns the records of an object without removing them.
    bytes_view look(std::uint32_t type, bytes_view key) const;
    /// Removes the records of an object and returns them; empty if there are none.
    waiting take(std::uint32_t type, bytes_view key);
    /// Finds the object whose records have waited longest. Returns false if there are no records.
    bool oldest(place& where, std::uint64_t& since) const;
    std::size_t bytes() const { return bytes_; }
    std::size_t size() const { return size_; }
    void clear();
    /// Calls f(hash, place) for each object with a hash above `after`, in the order of hashes, until f returns false.
    template <class F> void each_after(std::int64_t after, F f) const {
        for (auto p = part_of(std::uint64_t(after < 0 ? 0 : after)); p < parts_.size(); ++p)
            for (auto& i : parts_[p])
                if (std::int64_t(i.hash) > after && !f(i.hash, i.of->where)) return;
    }
    /// Calls f(key) for the objects of a type in the order of their keys, from `least` on, until f returns false.
    void each_key(std::uint32_t type, bytes_view least, std::function<bool(std::string const&)> const& f) const;

    /// Calls f for each record. False if f returned false or the bytes are not records.
    static bool read(bytes_view records, std::function<bool(record const&)> const& f);
    static void write(encoder& out, record const& r);

private:
    struct content {
        place where;
        waiting held;
        std::size_t count = 1;
    };
    struct item {           // small, so that a search reads little memory
        std::uint64_t hash; // object_hash(type name, key)
        std::unique_ptr<content> of;
    };
    using items = std::vector<item>; // one part of the hash table, sorted by hash
    /// The bytes that each object takes besides its key and its records: its item, its pair in order_, and unused
    /// capacity.
    static constexpr std::size_t overhead = 160;
    static constexpr std::size_t part_items = 16; // the limit for the average number of items in a part

    struct place_less {
        bool operator()(place const* a, place const* b) const { return *a < *b; }
    };

    type_names name_of_;
    mutable std::optional<std::set<place const*, place_less>> by_key_;
    mutable std::vector<std::string> names_;           // type names by number, filled on demand
    std::vector<items> parts_ = std::vector<items>(1); // indexed by the upper hash bits; the size is a power of two
    unsigned part_bits_ = 0;
    std::size_t size_ = 0, bytes_ = 0;
    /// The pair (since, hash) of each object, oldest first. A pair may remain after its records were removed.
    mutable std::deque<std::pair<std::uint64_t, std::uint64_t>> order_;

    std::uint64_t hash_of(std::uint32_t type, bytes_view key) const;
    std::size_t part_of(std::uint64_t hash) const;
    /// Returns null if the object has no records here.
    item const* find(std::uint32_t type, bytes_view key) const;
    item const* find(std::pair<std::uint64_t, std::uint64_t> const& since_and_hash) const;
    void grow();
    void forget_taken();
};

} // namespace dunlin
