// Table: a dense hash table from keys, which are bytes, to a small payload. Sets and maps are built on it.
//
// The rows are in one array, in no particular order. Each has 16 bytes for the key and 8 for the payload. When a row is
// erased, the last row takes its place. An index leads from the hash of a key to the position of its row.
//
// A key of up to 14 bytes is stored inline, a longer one on the heap. Each row has a mark of two bits for the owner of
// the table. Positions are valid until the next erase.
// Size    Each row takes 24 bytes, up to 3 bytes of spare capacity, 6 to 12 bytes of the index, and the bytes of a long
//         key. A table that is less than a quarter full gives its memory back.
// Cost    Each operation is O(1), amortised.
#pragma once
#include "../bytes/codec.hpp"
#include "row_array.hpp"
#include "row_loop.hpp"
#include <algorithm>
#include <boost/unordered/unordered_flat_set.hpp>
#include <cstdint>
#include <cstring>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace dunlin {

/// It is not inline, because a sort is slow to compile.
void sort_addresses(std::vector<header*>& all);

std::uint64_t hash_bytes(bytes_view b);

/// The bytes of a value, with 0.0 in place of each -0.0 at any depth. 0.0 and -0.0 are the same number, so map keys and
/// set elements are stored in this form.
std::string with_plain_zeros(char kind, bytes_view value);

/// Lists the keys of a table that contain a -0.0. Older releases have stored such keys, and they stay unchanged. With
/// this list, a look-up finds such a key when it is given the same key with 0.0.
class minus_zeros {
    char kind_; // the kind of the keys (crdt/bytes/value.hpp)
    std::map<std::string, std::set<std::string>, std::less<>> by_plain_;

public:
    explicit minus_zeros(char kind);
    ~minus_zeros();
    static bool may_be_in(bytes_view key) {
        return key.find(bytes_view("\x7F\xFF\xFF\xFF\xFF\xFF\xFF\xFF", 8)) != key.npos;
    }
    void add(bytes_view key);
    void erase(bytes_view key);
    std::set<std::string> const& of(bytes_view plain) const;
};

/// Removes the first n items from `changed`, the positions that a turn has changed. After a large turn, the vector
/// frees its memory.
inline void drop_positions(std::vector<std::uint32_t>& changed, std::size_t n) {
    if (n == changed.size() && changed.capacity() > 256)
        changed = std::vector<std::uint32_t>();
    else
        changed.erase(changed.begin(), changed.begin() + std::ptrdiff_t(n));
}

/// A Payload must not point into itself, because row_array moves rows by copying their bytes.
template <class Payload> class table {
public:
    struct row {
        short_bytes key;
        Payload payload;
    };
    static constexpr std::uint32_t none = ~std::uint32_t(0);

    lender loops;
    last_snapshot snapshot;

    table() : index_(0, by_key{&rows_}, by_key{&rows_}) {}
    ~table() { part_from_loops(); }
    table(table const&) = delete;
    table& operator=(table const&) = delete;

    std::uint32_t find(bytes_view key) const {
        auto it = index_.find(key);
        return it == index_.end() ? none : *it;
    }
    /// The key's position, and whether it is new.
    std::pair<std::uint32_t, bool> insert(bytes_view key) {
        if (auto at = find(key); at != none) return {at, false};
        if (size() == rows_.capacity()) part_from_loops();
        rows_.push_back({short_bytes(key), Payload()});
        auto at = size() - 1;
        index_.insert(at);
        if (kind_ && minus_zeros::may_be_in(key)) {
            if (!zeros_) zeros_ = std::make_unique<minus_zeros>(kind_);
            zeros_->add(key);
        }
        return {at, true};
    }
    /// Sets the kind of the keys. If they can contain doubles, each_alike() and find_alike() treat -0.0 as 0.0.
    void keys_are(char kind) {
        if (kind == 'd' || kind == 'v' || kind == 'a' || kind == 'y') kind_ = kind;
    }
    /// Calls f(position) for the key, and for all keys that differ from it only in the sign of a zero.
    template <class F> void each_alike(bytes_view key, F f) const {
        if (auto at = find(key); at != none) f(at);
        if (!zeros_) return;
        for (auto& other : zeros_->of(key))
            if (auto at = other == key ? none : find(other); at != none) f(at);
    }
    /// Like find, but chooses among the keys that differ from `key` only in the sign of a zero: returns the first
    /// position for which is_wanted is true. If there is none, returns find(key).
    template <class F> std::uint32_t find_alike(bytes_view key, F is_wanted) const {
        auto own = find(key);
        if (!zeros_ || (own != none && is_wanted(own))) return own;
        auto found = none;
        each_alike(key, [&](std::uint32_t at) {
            if (found == none && is_wanted(at)) found = at;
        });
        return found == none ? own : found;
    }
    /// Erases a row, and moves the last row to its position. So to erase several positions, begin with the greatest.
    void erase(std::uint32_t at) {
        part_from_loops();
        auto last = size() - 1;
        if (zeros_) zeros_->erase(rows_[at].key.view());
        index_.erase(index_.find(rows_[at].key.view()));
        if (at != last) {
            // The last row moves to `at`. Its item in index_ can be overwritten in place, because the item's hash is
            // that of the row's key, which stays the same.
            const_cast<std::uint32_t&>(*index_.find(rows_[last].key.view())) = at;
            std::swap(rows_[at], rows_[last]);
        }
        rows_.pop_back();
        if (rows_.capacity() > 64 && size() < rows_.capacity() / 4) {
            rows_.fit_capacity();
            index_.rehash(rows_.capacity());
        }
    }
    row_loop loop(void const* collection) const {
        return {loops.lend(collection), size() ? &rows_[0] : nullptr, sizeof(row), size()};
    }
    /// Call it before rows move, or stop being those of the collection.
    void part_from_loops() {
        if (loops.is_lent()) hand_over();
    }
    /// The rows for a snapshot. make(position) gives one, or nothing if it is not shown.
    template <class Make> frozen_rows const& frozen(Make make) {
        if (!snapshot) {
            std::vector<frozen_rows::row> all;
            all.reserve(size());
            for (auto const at : sorted())
                if (auto one = make(at)) all.push_back(std::move(*one));
            snapshot.set(frozen_rows(std::move(all)));
        }
        snapshot.update([&](bytes_view key) {
            auto const at = find(key);
            return at == none ? std::nullopt : make(at);
        });
        return snapshot.rows();
    }

    bool has_alikes() const { return bool(zeros_); }
    /// Like insert, but returns the row that find_alike finds, if there is one.
    template <class F> std::pair<std::uint32_t, bool> insert_alike(bytes_view key, F is_wanted) {
        auto at = zeros_ ? find_alike(key, is_wanted) : none;
        return at == none ? insert(key) : std::pair(at, false);
    }
    std::uint32_t size() const { return rows_.size(); }
    row& operator[](std::uint32_t at) { return rows_[at]; }
    row const& operator[](std::uint32_t at) const { return rows_[at]; }

    /// Positions in the order of the keys' bytes. O(n log n).
    std::vector<std::uint32_t> sorted() const {
        std::vector<bytes_view> keys;
        keys.reserve(rows_.size());
        for (std::uint32_t k = 0; k < rows_.size(); ++k) keys.push_back(rows_[k].key.view());
        return order_of_keys(keys);
    }
    std::size_t heap_bytes() const {
        std::size_t n = rows_.capacity() * sizeof(row) + index_.bucket_count() * 5 + snapshot.heap_bytes();
        for (std::uint32_t at = 0; at < size(); ++at) n += rows_[at].key.heap_bytes();
        return n;
    }

private:
    [[gnu::noinline]] void hand_over() {
        auto const old = std::make_shared<row_array<row>>();
        old->swap(rows_);
        auto& to = loops.hand_over();
        to.to = old->size();
        to.kept->memory.push_back(old);
        for (std::uint32_t at = 0; at < old->size(); ++at) {
            auto& one = (*old)[at];
            if constexpr (std::is_pointer_v<Payload>) to.kept->elements.push_back(one.payload);
            rows_.push_back({short_bytes(one.key.view()), std::move(one.payload)});
            rows_[at].key.mark(one.key.mark());
        }
        sort_addresses(to.kept->elements);
    }

    struct by_key {
        using is_transparent = void;
        using is_avalanching = void;
        row_array<row> const* rows;
        bytes_view key(std::uint32_t at) const { return (*rows)[at].key.view(); }
        bytes_view key(bytes_view k) const { return k; }
        template <class K> std::size_t operator()(K const& k) const { return hash_bytes(key(k)); }
        template <class A, class B> bool operator()(A const& a, B const& b) const { return key(a) == key(b); }
    };
    row_array<row> rows_;
    boost::unordered_flat_set<std::uint32_t, by_key, by_key> index_;
    char kind_ = 0;
    std::unique_ptr<minus_zeros> zeros_; // the keys that contain a -0.0; null until there is one, which is rare
};

} // namespace dunlin
