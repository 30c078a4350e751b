// Columns: encodes the numbers in the state of a sequence so that most of them are small or 0. Only state.hpp includes
// this.
//
// `v` is an unsigned number. It has seven bits in each byte, the low ones first, and the high bit says that more bytes
// follow. `w` is a signed number x. It is written as the `v` of 2 * x, or of -2 * x - 1 if x is negative.
//
// A state names units by their numbers (state.hpp has the grammar). Three classes predict most of these numbers:
//   landmarks   The first unit of an insertion is named by the index of that insertion in the author's list.
//   outline     Text is typed into other text. So where an insertion ends, the interrupted insertion usually continues.
//   free_entry  An entry that has erased something has usually inserted nothing.
#pragma once
#include "../bytes/codec.hpp"
#include "author.hpp"
#include "unit.hpp"
#include <optional>
#include <span>

namespace dunlin::sequence {

inline std::uint64_t folded(std::int64_t n) { return std::uint64_t(n) << 1 ^ std::uint64_t(n >> 63); }
inline std::int64_t unfolded(std::uint64_t n) { return std::int64_t(n >> 1) ^ -std::int64_t(n & 1); }

inline void put_v(encoder& out, std::uint64_t n) {
    for (; n >= 128; n >>= 7) out.u8(std::uint8_t(n | 128));
    out.u8(std::uint8_t(n));
}
inline void put_w(encoder& out, std::int64_t n) { put_v(out, folded(n)); }
inline std::uint64_t take_v(decoder& in) {
    std::uint64_t n = in.u8();
    if (n < 128) [[likely]]
        return n;
    n &= 127;
    for (unsigned shift = 7; shift < 63; shift += 7) {
        auto b = in.u8();
        n |= std::uint64_t(b & 127) << shift;
        if (b >= 128) continue;
        if (b == 0) in.fail(); // longer than necessary
        return n;
    }
    in.fail();
    return 0;
}
inline std::int64_t take_w(decoder& in) { return unfolded(take_v(in)); }

/// Takes the bytes of the next `count` numbers from `in`, and returns a decoder for them.
inline decoder take_column(decoder& in, std::uint64_t count) {
    auto from = in.position();
    std::size_t size = 0;
    for (; count && size < in.left(); ++size) count -= std::uint8_t(from[size]) < 128;
    if (count) in.fail();
    return decoder(in.raw(in.ok() ? size : 0));
}

/// Encodes the unit numbers of one author as small numbers, called names. A unit that begins an insertion gets an even
/// name: the index of that insertion, relative to the one named before. Any other unit gets an odd name: its distance
/// from the end of the author's previous span.
class landmarks {
    std::vector<insertion> const* all_;
    std::int64_t next_ = 0, behind_ = 0;
    std::vector<bool> is_found_;

public:
    explicit landmarks(author const& a) : all_(&a.insertions) {}

    std::uint64_t name(std::uint32_t n) {
        auto at = std::lower_bound(all_->begin(), all_->end(), n, [](auto& i, auto x) { return i.n < x; });
        if (at == all_->end() || at->n != n) return folded(n - behind_) << 1 | 1;
        auto place = at - all_->begin();
        return folded(place - std::exchange(next_, place + 1)) << 1;
    }
    /// A unit, and the insertion that begins with it (or null). find() below decodes a result of name() to this. It
    /// returns nothing if name() cannot produce the given number, or if it has returned that insertion before.
    struct found {
        std::uint32_t n;
        dunlin::sequence::insertion const* insertion;
    };
    std::optional<found> find(std::uint64_t name) {
        auto x = unfolded(name >> 1);
        if (name & 1) {
            auto n = behind_ + x;
            if (n < 0 || n > ~std::uint32_t(0)) return {};
            auto at = std::lower_bound(all_->begin(), all_->end(), n, [](auto& i, auto u) { return i.n < u; });
            if (at != all_->end() && at->n == n) return {};
            return found{std::uint32_t(n), nullptr};
        }
        auto place = next_ + x;
        if (place < 0 || std::uint64_t(place) >= all_->size()) return {};
        next_ = place + 1;
        is_found_.resize(all_->size());
        if (is_found_[std::size_t(place)]) return {};
        is_found_[std::size_t(place)] = true;
        auto& i = (*all_)[std::size_t(place)];
        return found{i.n, &i};
    }
    void pass(std::uint32_t behind) { behind_ = behind; }
};

/// Writes the authors of a series of units, with run-length encoding.
class author_runs {
    encoder runs_;
    std::uint64_t count_ = 0;
    std::uint32_t last_ = 0, units_ = 0;

    void end_run() {
        if (units_ == 0) return;
        put_v(runs_, last_);
        put_v(runs_, units_);
        ++count_;
        units_ = 0;
    }

public:
    void add(std::uint32_t author) {
        if (author != last_) end_run();
        last_ = author;
        ++units_;
    }
    void write(encoder& out) {
        end_run();
        out.u(count_);
        out.raw(runs_.view());
    }
};

/// Reads what author_runs has written.
class runs_reader {
    decoder runs_;
    std::uint64_t left_ = 0;
    std::uint32_t author_ = 0, authors_;
    bool is_first_ = true;

public:
    runs_reader(decoder& in, std::uint32_t authors) : runs_(take_column(in, 2 * in.count(2))), authors_(authors) {}
    /// The author of the next unit. Fails if there is none.
    std::uint32_t next() {
        if (left_ == 0) {
            auto author = take_v(runs_);
            left_ = take_v(runs_);
            if (author >= authors_ || left_ == 0 || (!is_first_ && author == author_)) runs_.fail();
            if (!runs_.ok()) {
                left_ = 0;
                return 0;
            }
            author_ = std::uint32_t(author);
            is_first_ = false;
        }
        --left_;
        return author_;
    }
    bool ok() const { return runs_.ok(); }
    bool finished() const { return runs_.finished() && left_ == 0; }
};

struct placed_span : span {
    // The insertion that contains the span's first unit. Null if its record was dropped because every node has it.
    insertion const* in;
};

/// Goes through the spans of a document, and predicts where the next span begins.
class outline {
    struct rest { // the rest of an insertion: its units from n on
        std::uint32_t author, n, end;
        insertion const* in;
        bool is_empty() const { return n >= end; }
    };
    std::vector<author> const& authors_;
    std::vector<landmarks> named_;
    std::vector<rest> interrupted_;
    rest now_{0, 0, 0, nullptr};
    bool is_sure_ = true;

    void begin(unit_id first, insertion const* in) {
        if (!now_.is_empty()) interrupted_.push_back(now_);
        auto& a = authors_[first.author];
        now_ = {first.author, first.n, !in ? 0 : in == &a.insertions.back() ? a.end : in[1].n, in};
    }

public:
    explicit outline(std::vector<author> const& authors) : authors_(authors) {
        for (auto& a : authors) named_.emplace_back(a);
    }
    /// The predicted first unit of the next span, or `edge` if there is no prediction.
    unit_id expected() const {
        if (!now_.is_empty()) return {now_.author, now_.n};
        return interrupted_.empty() ? edge : unit_id{interrupted_.back().author, interrupted_.back().n};
    }
    /// Call this if the next span begins at expected().
    void go_on() {
        if (!now_.is_empty()) return;
        now_ = interrupted_.back();
        interrupted_.pop_back();
    }
    /// For a span that does not begin where it is expected: returns the number that names its first unit.
    std::uint64_t name(unit_id first) {
        begin(first, authors_[first.author].find(first.n));
        return named_[first.author].name(first.n);
    }
    /// The inverse of name(): the first unit of the next span. `edge` if name() cannot produce this number.
    unit_id find(std::uint32_t author, std::uint64_t name) {
        auto x = named_[author].find(name);
        if (!x || expected() == unit_id{author, x->n}) return edge;
        is_sure_ &= x->insertion != nullptr;
        begin({author, x->n}, x->insertion ? x->insertion : authors_[author].find(x->n));
        return {author, x->n};
    }
    insertion const* in() const { return now_.in; }
    /// How many units are left in the current insertion; 0 if that insertion is no longer remembered.
    std::uint32_t left() const { return now_.is_empty() ? 0 : now_.end - now_.n; }
    /// Moves past a span of this length.
    void pass(std::uint32_t units) {
        auto is_longer = units > left();
        now_.n += units;
        named_[now_.author].pass(now_.n);
        if (!is_longer) return;
        is_sure_ = false;
        now_.end = 0;
        auto in = authors_[now_.author].find(now_.n);
        if (in && in->n < now_.n) begin({now_.author, now_.n}, in);
    }
    /// True if find() and go_on() have certainly not reached any unit twice. If false, the caller must check for
    /// duplicates.
    bool is_sure() const { return is_sure_; }
};

/// The entries that have inserted something, by writer.
class inserting_entries {
public:
    struct range {
        std::uint32_t slot;
        std::uint64_t first, behind;
        friend bool operator<(range const& x, range const& y) {
            return x.slot != y.slot ? x.slot < y.slot : x.first < y.first;
        }
    };
    explicit inserting_entries(std::vector<author> const& authors) {
        for (auto& a : authors)
            for (auto& b : a.batches) {
                auto end = &b == &a.batches.back() ? a.end : (&b)[1].n;
                all_.push_back({a.first.slot(), b.number, b.behind(end + b.units - 1)});
            }
        if (!std::is_sorted(all_.begin(), all_.end())) std::sort(all_.begin(), all_.end());
    }
    std::span<range const> of(std::uint32_t slot) const {
        auto from = std::lower_bound(all_.begin(), all_.end(), range{slot, 0, 0});
        return {from, std::lower_bound(from, all_.end(), range{slot + 1, 0, 0})};
    }

private:
    std::vector<range> all_;
};

/// Predicts the entry number of a writer's next erasure: the writer's next entry that has inserted nothing.
class free_entry {
    std::span<inserting_entries::range const> inserting_;
    std::uint64_t next_ = 0;

public:
    explicit free_entry(std::span<inserting_entries::range const> inserting) : inserting_(inserting) {}
    std::uint64_t expected() {
        for (; !inserting_.empty() && inserting_[0].first <= next_; inserting_ = inserting_.subspan(1))
            next_ = std::max(next_, inserting_[0].behind);
        return next_;
    }
    void pass(erasure const& x) { next_ = x.number + (x.step ? x.units : 1); }
};

} // namespace dunlin::sequence
