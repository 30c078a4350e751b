// type: kind A
// Text: a string that several people edit together, such as a note, a document or a chat message (a list CRDT).
//
// Concurrent  if two nodes type at the same place, their texts are not interleaved. An erase removes exactly the
//             characters that its node saw, so text that others have typed between these characters stays.
//
// A text is a sequence of code points. sequence/body.hpp describes its deltas, and sequence/state.hpp its state.
//
// The content is valid UTF-8. Positions count code points from 0. For editors, they can be converted to offsets in
// UTF-8 or UTF-16. An erased character leaves a marker of its id, which stays for ever. Formatting and undo are not
// part of this type; the format has room for both.
//
// Size    An unchanged text takes 16 bytes. From the first change on, it takes about 400 bytes, its content, and 12
//         bytes for each place where someone typed.
// Cost    insert, erase and reading at a position are O(log n), or O(1) next to the previous access. A delta has 6 to
//         10 bytes per keystroke, without the name of the field.
// Bounds  one writer can insert 2^30 code points, and a text can hold 2^30 in total.
// Errors  out_of_bound for a position that is not there, not_utf8 for bytes that are not valid UTF-8.
// Source  Weidner and Kleppmann, The Art of the Fugue, 2023 (arXiv 2305.00583).
#pragma once
#include "sequence/shared.hpp"
#include "sequence/version.hpp"
#include "type/type_ops.hpp"
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace dunlin {

class text : public field {
public:
    static constexpr std::size_t npos = std::string_view::npos; // as a count: up to the end

    text();
    text(text&& other);
    ~text();

    /// Changes only what differs, so that the concurrent edits of others stay.
    text& operator=(std::string_view now);
    text& operator=(text const& other) { return *this = other.str(); }
    void insert(std::size_t at, std::string_view what) { replace(at, 0, what); }
    void append(std::string_view what) { insert(size(), what); }
    text& operator+=(std::string_view what) {
        append(what);
        return *this;
    }
    void erase(std::size_t at, std::size_t count = npos) { replace(at, count, {}); }
    void replace(std::size_t at, std::size_t count, std::string_view what);
    void clear() { erase(0); }

    /// The number of code points.
    std::size_t size() const;
    bool empty() const { return size() == 0; }
    std::string str() const { return slice(0); }
    /// The same as str(): all fields with one value have this function.
    std::string value() const { return str(); }
    operator std::string() const { return str(); }
    std::string slice(std::size_t at, std::size_t count = npos) const;

    /// Returns the text in pieces, without copying it: for (std::string_view piece : note.pieces()). No piece ends
    /// inside a code point. A loop sees the text as it was at this call. A piece lasts as long as its range, and after
    /// that until the next change.
    class piece_range;
    piece_range pieces(std::size_t at = 0, std::size_t count = npos) const;

    /// The position of the next or the previous visible character, for moving a caret. A letter with an accent may be
    /// two code points, and a flag emoji is always two. At the ends of the text, these functions return `at`.
    std::size_t next_visible(std::size_t at) const;
    std::size_t previous_visible(std::size_t at) const;

    /// A place between two characters that stays there when anyone edits: a caret, or an end of a selection. By default
    /// the cursor stays directly after the character on its left, so text that others type there appears after the
    /// cursor.
    class cursor;
    enum class keeps { left, right };
    cursor hold(std::size_t at, keeps neighbour = keeps::left) const;
    /// Returns the current position of the cursor. If its character was erased, returns the position where that
    /// character was. If release 0.2 has freed its marker, returns the position that the last call returned.
    std::size_t position(cursor const& c) const;
    /// Inserts at the cursor, and moves the cursor to the end of the inserted text.
    void insert(cursor& at, std::string_view what);

    /// Records which characters a user has seen. Use it to find out later what has changed, or to edit at positions of
    /// that time. A version takes 12 bytes for each stretch of characters that were typed together.
    using version = sequence::version;
    /// At position `at`, `erased` code points were replaced by `inserted` new ones: slice(at, inserted).
    using edit = sequence::edit;
    version seen() const;
    /// The edits since `v`, from left to right. An editor that shows `v` applies them in this order.
    std::vector<edit> edits_since(version const& v) const { return v.edits_to(seen()); }
    /// A cursor at the place that had position `at` in version `in`.
    cursor hold(version const& in, std::size_t at, keeps neighbour = keeps::left) const;

    /// Makes a change whose positions refer to version `in`. Erases those of the `count` characters that still exist,
    /// and inserts after the character that preceded them in that version. Returns the position of the inserted text.
    std::size_t replace(version const& in, std::size_t at, std::size_t count, std::string_view what);
    /// Returns what an editor shows after its own replace(): version `in` with that change, but without the changes of
    /// others. `at` and `count` are as given to replace(), `from` is its result, and `inserted` is the number of new
    /// code points. Call it after the turn in which replace() was called has ended.
    version seen_after(version const& in, std::size_t at, std::size_t count, std::size_t from,
                       std::size_t inserted) const {
        return in.after({at, count, inserted}, seen(), from);
    }

    /// Offsets for editors that count bytes, or units of UTF-16, as JavaScript does. An offset inside a code point
    /// gives the position of that code point.
    std::size_t utf8_offset(std::size_t at) const;
    std::size_t utf16_offset(std::size_t at) const;
    std::size_t from_utf8(std::size_t offset) const;
    std::size_t from_utf16(std::size_t offset) const;

    friend bool operator==(text const& x, std::string_view y) { return x.is(y); }
    friend bool operator==(text const& x, text const& y) { return x.is(y.str()); }

    static type_ops const& of();

private:
    friend class text_ops;
    friend class text_summary;
    class body;
    boost::intrusive_ptr<body> body_; // null if the text holds nothing, not even markers of erased characters

    static void check_utf8(std::string_view what);
    void check_place(std::size_t at, std::size_t count) const;
    bool is(std::string_view other) const;
    std::size_t position_of(std::size_t offset, std::size_t all, bool in_utf8) const;
    std::u32string code_points(std::size_t at, std::size_t count) const;
    static std::string_view piece(sequence::loop const& of, std::size_t at, std::size_t most, std::size_t& units);
};
static_assert(sizeof(text) == 16);

class text::cursor {
    friend class text;
    /// Identifies the author of the character next to the cursor, by the dot of that author's first entry. Empty if
    /// that entry was not sealed when the cursor was made.
    dot first_;
    std::uint32_t author_, n_;
    bool is_behind_;
    mutable std::size_t last_; // the position when it was last looked up
    cursor(dot first, std::uint32_t author, std::uint32_t n, bool is_behind, std::size_t at)
        : first_(first), author_(author), n_(n), is_behind_(is_behind), last_(at) {}
};

class text::piece_range {
    sequence::loop of_;
    std::size_t at_, end_;

public:
    class iterator {
        sequence::loop of_;
        std::size_t at_, end_, units_ = 0;
        std::string_view piece_;
        void read() {
            if (at_ < end_) piece_ = piece(of_, at_, end_ - at_, units_);
        }

    public:
        using value_type = std::string_view;
        using difference_type = std::ptrdiff_t;
        iterator(sequence::loop of, std::size_t at, std::size_t end) : of_(std::move(of)), at_(at), end_(end) {
            read();
        }
        std::string_view operator*() const { return piece_; }
        iterator& operator++() {
            at_ += units_;
            read();
            return *this;
        }
        void operator++(int) { ++*this; }
        bool operator==(std::default_sentinel_t) const { return at_ == end_; }
    };
    piece_range(text const& of, std::size_t at, std::size_t end);
    iterator begin() const { return {of_, at_, end_}; }
    std::default_sentinel_t end() const { return {}; }
};

} // namespace dunlin
