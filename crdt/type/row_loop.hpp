// Row loop: the iterator of a set or a map, without their C++ types.
//
// It meets each element once that was there at its beginning, unless that is erased before its turn. It may miss later
// inserts. After the table has handed its rows over (loan.hpp), the loop reads the old keys, and looks each of them up.
#pragma once
#include "frozen_rows.hpp"
#include "loan.hpp"

namespace dunlin {

class row_loop {
public:
    row_loop() = default;
    /// For the rows of a table. Call next() for the first.
    row_loop(loan_ptr of, void const* rows, std::uint32_t stride, std::uint32_t count)
        : loan_(std::move(of)), rows_(static_cast<char const*>(rows)), stride_(stride), end_(count) {}
    row_loop(frozen_rows of, std::uint32_t from, std::uint32_t to)
        : frozen_(std::move(of)), stride_(sizeof(frozen_rows::row)), next_(from), end_(to) {}

    bool has_ended() const { return !row_; }
    bool operator==(row_loop const& other) const { return row_ == other.row_; }
    bytes_view key() const {
        if (!row_) throw_out_of_bound("the end of a set or a map has no element");
        return reinterpret_cast<short_bytes const*>(row_)->view();
    }
    /// Only for a map.
    void const* child() const { return *reinterpret_cast<header* const*>(row_ + sizeof(short_bytes)) + 1; }

    template <class Body> void next() {
        while (next_ < end_) {
            if (!loan_) return next_frozen();
            if (meets<Body>(next_++)) return;
        }
        row_ = nullptr;
    }

protected:
    loan_ptr loan_;
    frozen_rows frozen_;
    char const *rows_ = nullptr, *row_ = nullptr;
    std::uint32_t stride_ = 0, next_ = 0, end_ = 0, leaf_end_ = 0;

    char const* row_at(std::uint32_t position) const { return rows_ + std::size_t(position) * stride_; }

    /// Goes to this row. False if the collection does not show it.
    template <class Body> bool meets(std::uint32_t position) {
        auto const* const of = static_cast<Body const*>(loan_->collection);
        row_ = row_at(position);
        return loan_->is_old ? of && of->still_has(*this) : bool(of->shown(position));
    }

    void next_frozen() {
        if (next_++ < leaf_end_) return void(row_ += stride_);
        auto const leaf = frozen_.from(next_ - 1);
        row_ = reinterpret_cast<char const*>(leaf.data());
        leaf_end_ = next_ - 1 + std::uint32_t(leaf.size());
    }
};

} // namespace dunlin
