// Sorted block: the bytes of a sorted table (sorted_table.hpp). This code does no I/O.
//
//   block   := entries in the order of their keys, each: u shared, bytes rest, u number
//   changes := oldest first, each: u (2 x size of the key), key, u number  |  u (2 x size + 1), erased key
//
// The key of an entry begins with `shared` bytes of the key before it.
#pragma once
#include "../../crdt/bytes/codec.hpp"
#include <optional>
#include <vector>

namespace dunlin {

struct key_change {
    bytes_view key;
    std::optional<std::uint64_t> number; // empty: the key is erased

    void write(encoder& out) const {
        out.u(2 * key.size() + (number ? 0 : 1));
        out.raw(key);
        if (number) out.u(*number);
    }
    static key_change read(decoder& in) {
        auto const head = in.u();
        auto const key = in.raw(head / 2);
        return {key, head % 2 ? std::nullopt : std::optional(in.u())};
    }
};

/// The keys from `least` on, up to `below`. If that is empty, there is no upper bound.
struct key_span {
    bytes_view least{}, below{};

    bool ends_before(bytes_view key) const { return !below.empty() && key >= below; }
};

/// Reads a block together with its changes. The bytes must outlive it. It ends at malformed bytes.
class block_reader {
public:
    block_reader(bytes_view block, bytes_view changes, key_span const& span = {});
    block_reader(block_reader const&) = delete;
    block_reader& operator=(block_reader const&) = delete;

    /// Goes to the first entry, or the next. Returns false if there is none.
    bool next();
    bytes_view key() const { return key_; }
    std::uint64_t number() const { return number_; }
    /// The entry as the block has it, if it also follows the same entry there. Otherwise this is empty.
    bytes_view unchanged() const { return unchanged_; }

private:
    decoder in_;
    key_span span_;
    std::vector<key_change> changes_; // the last one of each key, and the least key at the end
    std::string room_;                // begins with stored_key_
    bytes_view stored_key_, stored_bytes_, key_, unchanged_;
    std::uint64_t stored_number_ = 0, number_ = 0;
    bool has_stored_ = false, was_stored_ = false;

    void read_stored();
    void skip_to(bytes_view least);
};

class block_writer {
public:
    /// The key must be greater than the last one.
    void add(bytes_view key, std::uint64_t number);
    void add_all(block_reader& from);
    std::size_t size() const { return out_.size(); }
    bytes_view bytes() const { return out_.view(); }
    /// The shortest beginning of `key` that is greater than the last key.
    bytes_view fence_before(bytes_view key) const;

private:
    encoder out_;
    std::string last_;
};

/// How many bytes at the beginning are equal.
std::size_t common_beginning(bytes_view a, bytes_view b);

} // namespace dunlin
