// Frozen rows: the elements of a set or a map in a snapshot, sorted by their keys. They never change, so threads can
// share them.
//
// They are a B-tree in which a change copies only the path to its leaf. A live collection keeps the rows of its last
// snapshot, and notes the keys that change. So the next snapshot costs O(log n) for each of those.
// Size    A row takes 56 bytes, and the copy of its child.
// Source  path copying: Driscoll, Sarnak, Sleator, Tarjan 1989 (JCSS 38).
#pragma once
#include "short_bytes.hpp"
#include "type_ops.hpp"
#include <array>

namespace dunlin {

/// The positions of the keys, in their order.
std::vector<std::uint32_t> order_of_keys(std::span<bytes_view const> keys);

class frozen_rows {
public:
    /// It begins like the row of a table, so that one loop reads both.
    struct row {
        short_bytes key;
        header* child = nullptr;             // in a map
        dot said{};                          // in a set
        std::shared_ptr<void const> owned{}; // the child, or in an inner node the node below
        std::uint32_t end = 0;               // how many elements its node has up to here
        bool is_inner = false;
    };

    frozen_rows() = default;
    explicit frozen_rows(std::vector<row> sorted);

    std::uint32_t size() const { return root_ ? root_->back().end : 0; }
    /// The rows from this position to the end of its leaf.
    std::span<row const> from(std::uint32_t position) const;
    row const& operator[](std::uint32_t position) const { return from(position)[0]; }
    /// How many keys are less.
    std::uint32_t rank(bytes_view key) const;
    row const* find(bytes_view key) const;
    /// Without a row, it erases the key. Copies of this object stay as they are.
    void assign(bytes_view key, std::optional<row> now);

    template <class F> void each(F f) const {
        for (std::uint32_t at = 0; at < size();)
            for (auto const& one : from(at)) f(one), ++at;
    }

    // ---- for both kinds of sets
    /// The keys that only these rows have, and those that only `other` has. It passes over the nodes that both share.
    std::array<std::vector<std::string>, 2> difference(frozen_rows const& other) const;
    void each_slot(slot_set& s) const;
    void encode(char kind, bool has_erases, state_writer& s) const;
    void to_json(char kind, boost::json::value& out) const;

private:
    std::shared_ptr<std::vector<row> const> root_; // null if there are none
};

/// In a live collection: the rows of its last snapshot. In a snapshot: its content.
class last_snapshot {
public:
    /// Gives the row for a key, or nothing if the collection does not show it.
    using row_maker = std::function<std::optional<frozen_rows::row>(bytes_view key)>;

    explicit operator bool() const { return bool(state_); }
    frozen_rows const& rows() const { return state_->rows; }
    void set(frozen_rows all);
    void forget() { state_.reset(); }
    void note(bytes_view changed_key) {
        if (state_) add(changed_key);
    }
    /// Takes in the noted changes.
    void update(row_maker const& make);
    std::size_t heap_bytes() const { return state_ ? rows().size() * sizeof(frozen_rows::row) : 0; }

private:
    struct state {
        frozen_rows rows;
        std::vector<std::string> changed{};
    };
    std::unique_ptr<state> state_;

    void add(bytes_view key);
};

} // namespace dunlin
