// Remove wins: a set in which an erase wins over a concurrent insert. It is the base class of set<T, remove_wins>.
//
// Each element has a row with the dots of its inserts and the dots of its erases. The element is in the set if it has
// an insert and no erase.
//
// A delta and a state are encoded as follows (notation: bytes/codec.hpp):
//   delta := u 2 * n + cleared | [removal] | n x {element, u 2 * removed + inserted, removed x dot}
//   state := u n, n x {element, dots of inserts, dots of erases}, by element
//
// Each insert and each erase removes all dots of the element that it has seen, and adds its own. So an erased element
// leaves a row behind (a tombstone: not live, not in digests). Without it, the erase could not win over an insert that
// arrives later. A reset deletes all rows, and so does an erase of the object or element that contains the set. Neither
// counts as an erase of the set's elements.
// Size    A set takes 16 bytes, and about 50 per element, erased or not. An element longer than 14 bytes adds its size.
// Cost    insert, erase and contains are O(1), and clear is O(n). The delta of a change has 2 bytes and the element.
// Source  remove-wins set: Bieniusa et al. 2012 (arXiv 1210.3368), section 2, and AntidoteDB (set_rw).
#pragma once
#include "type/table.hpp"
#include "type/type_ops.hpp"

namespace dunlin {

class remove_wins_body : public field {
    friend class remove_wins_ops;
    friend struct set_operations;
    friend struct turn_marks;
    friend class row_loop;
    enum mark : unsigned { settled, added, removed };
    struct dots {
        dot_set inserts, erases;
        bool in() const { return !inserts.empty() && erases.empty(); }
        bool empty() const { return inserts.empty() && erases.empty(); }
        template <class F> void each(F f) const {
            inserts.each(f);
            erases.each(f);
        }
        void drop(removal const& r) {
            inserts.drop(r);
            erases.drop(r);
        }
    };
    struct rows {
        table<dots> elements;
        std::vector<std::uint32_t> changed; // positions of the elements that this turn has inserted or erased
        std::unique_ptr<rows> before;       // the rows before a reset in this turn
        bool forgotten = false;
    };
    std::uint32_t size_ = 0; // number of elements in the set
    std::unique_ptr<rows> rows_;

    bool still_has(row_loop const& at) const { return contains_bytes(at.key()); }

    bool change(bytes_view element, mark to);

protected:
    /// In a snapshot, these stand in for the table.
    frozen_rows const* frozen() const { return has_type_flag() ? &rows_->elements.snapshot.rows() : nullptr; }
    remove_wins_body() = default;
    remove_wins_body(remove_wins_body&& other);
    ~remove_wins_body();

    row_loop begin_loop() const;
    bool insert_bytes(bytes_view element) { return !change(element, added); }
    bool erase_bytes(bytes_view element);
    bool contains_bytes(bytes_view element) const;
    void clear_all();
    std::uint32_t row_count() const { return frozen() ? size_ : rows_ ? rows_->elements.size() : 0; }
    bool shown(std::uint32_t at) const;
    bytes_view bytes(std::uint32_t at) const {
        return (frozen() ? (*frozen())[at].key : rows_->elements[at].key).view();
    }

public:
    /// Removes all inserts and erases that this node has seen. The set is then empty. Unlike clear(), reset() does not
    /// win over concurrent inserts.
    void reset();
    std::size_t size() const { return size_; }
    bool empty() const { return size_ == 0; }
};
static_assert(sizeof(remove_wins_body) == 16);

} // namespace dunlin
