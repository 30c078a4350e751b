// Dot sets and removals: a dot set holds the dots of the changes that keep an element or a value alive. A removal names
// the dots that a change removes.
//
// A dot_set has at most one dot per writer, and takes 8 bytes. It stores a single dot inline, and several in a sorted
// array.
//
// A removal has only the greatest removed dot of each writer concerned. It removes all dots of that writer up to this
// one, and these are exactly the right dots. To see why, take a live dot d whose number is at most the removal's number
// for its writer. The remover had seen d, because a vector has no gaps. If d was live at the remover, removing it is
// correct. If not, an earlier entry had removed d, and causal order has applied that entry here too. A dot that the
// remover had not seen has a greater number and survives, so an add wins.
// Source  Optimised observed-remove set, Bieniusa et al. 2012 (arXiv 1210.3368). Its causal context is the space's
//         version vector.
#pragma once
#include "dot.hpp"
#include <boost/container/small_vector.hpp>
#include <cstdint>
#include <utility>
#include <vector>

namespace dunlin {

class removal {
    static constexpr std::size_t few = 16;
    boost::container::small_vector<dot, 4> upto_; // at most one for each slot; sorted if there are more than a few

    void add_to_many(dot d);
    bool many_cover(dot d) const;

public:
    void add(dot d) {
        if (upto_.size() >= few) return add_to_many(d);
        for (auto& u : upto_)
            if (u.slot() == d.slot()) return void(u = std::max(u, d));
        upto_.push_back(d);
    }
    bool covers(dot d) const {
        if (upto_.size() > few) return many_cover(d);
        for (auto u : upto_)
            if (u.slot() == d.slot()) return d.number() <= u.number();
        return false;
    }
    void drop_first(std::size_t n);
    bool empty() const { return upto_.empty(); }
    std::size_t size() const { return upto_.size(); }
    auto begin() const { return upto_.begin(); }
    auto end() const { return upto_.end(); }
};

class dot_set {
    using many = std::vector<dot>; // sorted by slot
    std::uint64_t word_ = 0;       // 0, or a dot shifted left by one, or a pointer with the low bit set

    bool is_many() const { return word_ & 1; }
    many& array() const { return *reinterpret_cast<many*>(word_ & ~std::uint64_t(1)); }
    dot one() const { return dot(std::uint32_t(word_ >> 45), word_ >> 1 & dot::number_max); }
    static std::uint64_t word(dot d) { return (std::uint64_t(d.slot()) << 44 | d.number()) << 1; }
    void shrink();

public:
    dot_set() = default;
    dot_set(dot_set&& other) noexcept : word_(std::exchange(other.word_, 0)) {}
    dot_set& operator=(dot_set&& other) noexcept {
        std::swap(word_, other.word_);
        return *this;
    }
    ~dot_set() {
        if (is_many()) delete &array();
    }

    bool empty() const { return word_ == 0; }
    std::size_t size() const { return is_many() ? array().size() : word_ ? 1 : 0; }
    /// The writer's dot, or none.
    dot find(std::uint32_t slot) const;
    /// Replaces an earlier dot of the same writer; a later one stays.
    void put(dot d);
    /// Makes d the only dot.
    void assign(dot d);
    void clear() { dot_set gone(std::move(*this)); }
    void drop(removal const& r);
    void collect(removal& r) const {
        each([&](dot d) { r.add(d); });
    }
    /// Joins two pairs (set, vector). A dot that only one side has stays if the other side's vector does not cover it.
    void join(dot_set const* theirs, version_vector const& my_vector, version_vector const& their_vector);
    std::size_t heap_bytes() const { return is_many() ? sizeof(many) + array().capacity() * sizeof(dot) + 32 : 0; }

    template <class F> void each(F f) const {
        if (is_many())
            for (auto d : array()) f(d);
        else if (word_)
            f(one());
    }
};
static_assert(sizeof(dot_set) == 8);

} // namespace dunlin
