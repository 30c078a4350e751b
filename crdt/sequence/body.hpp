// Body: the state of a text or a list that several writers edit. It is a list CRDT (Fugue). Its items, the units, keep
// their ids for ever.
//
// Concurrent  if two writers insert at the same place, the units of each writer stay together. They are not
//             interleaved. An erase removes exactly the units that it names.
//
// Each unit remembers the two neighbours that it had when it was inserted (author.hpp). Another node needs only these
// two neighbours to place the unit (integrate.hpp). An erased unit leaves a marker, which has its id but no content.
// Neighbours and markers stay for ever, because a node that was away for any time may insert beside any unit. So the
// order depends only on the changes that a node has seen. freed.hpp deals with what release 0.2 has freed.
//
// A delta lists the authors that it names, and then n operations (notation: bytes/codec.hpp):
//   delta   := u 8 * n + 4 * inserts + 2 * others + own | [own: u first] | [others: u k, k x {u writer, u number}]
//              | [inserts: u n of the first new unit] | n x op
//   op      := u 16 * units + 4 * how + kind | [kind 0: id] | [kind 1, 2; how < 3: id left, id right]
//              | [how 2: u m, m x id] | [kind 1: content]
//   id      := u author | [author > 0: i n minus n of the previous id]
// The names in it mean:
//   first    The number of the author's first entry in this sequence. 0 is the entry that contains this delta.
//   kind     0 erases the units, and 1 inserts them. 2 inserts them as erased, because one turn did both.
//   how      0 is an ordinary insert. With 1, the right unit had been inserted directly behind the left one. 2 skips
//            markers, and only release 0.2 writes it (freed.hpp). 3 inserts behind the author's last unit, with the
//            same right neighbour.
//   author   0 is none, 1 is the delta's own author, and k + 1 is the k-th of the others.
//   content  For a text, the UTF-8 of the code points. For a list, one cell for each unit (cell.hpp).
//
// The design allows formatting and undo to be added. A formatting range can begin and end beside a unit, and `name`
// gives each unit a name that all nodes know. An erase can be undone by inserting the same content between the same
// neighbours. Kind 3 is unused.
//
// Size    Each span of units that were typed together takes 12 bytes. Typing at a new place takes 20 bytes each time.
// Cost    insert and erase are O(log n), or O(1) next to the last edit. The delta of one typed letter has 6 to 10
//         bytes. If a unit of another node competes with others for its place, it needs at most O(log^2 n) look-ups,
//         amortised.
// Source  Weidner and Kleppmann, The Art of the Fugue, 2023 (arXiv 2305.00583).
//
// Folder crdt/sequence/: a list or text that several writers edit. Read next: unit.hpp (what a sequence consists of),
// tree.hpp (its layout in memory) and integrate.hpp (the place of a unit from another node).
#pragma once
#include "../type/ops_context.hpp"
#include "ancestors.hpp"
#include "author.hpp"
#include "tree.hpp"
#include "unread_state.hpp"
#include "version.hpp"
#include <optional>
#include <string>

namespace dunlin::sequence {

struct placed_span; // columns.hpp
class free_entry;
struct history; // history.hpp

/// Consecutive units of one author: `first` and those with the following numbers.
struct range {
    unit_id first;
    std::uint32_t units;
};

/// Pass this as the kind of a list's values if the values need no check.
constexpr char any_value = '?';

template <class Content> class body {
public:
    using tree = sequence::tree<Content>;
    using piece = typename Content::piece;
    using place = typename tree::place;
    static constexpr std::uint32_t units_max = std::uint32_t(1) << 30; // limit per author, and for the whole sequence

    body() = default;
    body(body&&) noexcept = default;
    body& operator=(body&&) noexcept = default;

    std::uint32_t size() const { return tree_.total().units; }
    tree const& units() const { return tree_; }
    std::shared_ptr<void const> relocate(std::uint32_t position, std::uint32_t units) {
        return tree_.relocate(position, units);
    }

    /// Inserts content before the unit at `position`. The content must be valid.
    void insert(std::uint32_t position, piece const* from, std::size_t pieces);
    void erase(std::uint32_t position, std::uint32_t units);

    /// A place beside a unit. It stays beside that unit when others edit. Anchors at the start and at the end of the
    /// sequence use `edge` as their unit.
    struct anchor {
        unit_id beside;
        bool is_behind;
        bool operator==(anchor const&) const = default;
    };
    /// Makes an anchor between two units. It stays behind the left unit if `behind_left`, else before the right unit.
    anchor hold(std::uint32_t position, bool behind_left) const;
    /// The current position of the anchor. If its unit is erased: the position where the unit was. Empty if the marker
    /// of the unit is gone too.
    std::optional<std::uint32_t> position(anchor const& a) const;
    /// The name of a unit on all nodes: its author's first entry in this sequence, and n. The dot is empty until the
    /// author's first turn is sealed.
    std::pair<dot, std::uint32_t> name(unit_id x) const { return {authors_[x.author].first, x.n}; }
    /// The first entry in which this node's current writer has inserted units. Empty if there is none. This dot is the
    /// writer's name as an author.
    dot own_first_entry() const { return me_ == none ? dot() : authors_[me_].first; }
    std::optional<unit_id> find(dot author, std::uint32_t n) const;
    version seen() const;
    /// Who has inserted and erased which units, and in which entries.
    std::vector<author> const& authors() const { return authors_; }
    std::vector<eraser> const& erasers() const { return erasers_; }
    std::size_t insertion_count() const {
        std::size_t all = 0;
        for (auto const& one : authors_) all += one.insertions.size();
        return all;
    }
    std::uint32_t author_count() const { return std::uint32_t(authors_.size()); }

    // The following functions are for lists, which decide themselves which units are shown (crdt/list.hpp). Changes
    // that they make are local: no delta contains them.
    unit_id at(std::uint32_t position) const {
        auto p = tree_.before(position);
        return p.span().at(p.offset);
    }
    bool is_new(unit_id x) const { return turn_ && turn_->begin != none && x.author == me_ && x.n >= turn_->begin; }
    bool is_there(unit_id x) const { return bool(tree_.find(x)); }
    bool is_shown(unit_id x) const {
        auto p = tree_.find(x);
        return p && p.span().is_shown();
    }
    piece const& content(unit_id x) const {
        auto p = tree_.find(x);
        return p.at->content[tree::content_before(p)];
    }
    void write(unit_id x, piece const& now) { tree_.write(tree_.find(x), now); }
    void show(unit_id x, piece const& content) {
        is_typing_ = false;
        forget_encoded();
        tree_.show(tree_.find(x), 1, &content, 1);
    }
    void hide(unit_id x) {
        is_typing_ = false;
        forget_encoded();
        tree_.erase(tree_.find(x), 1, state::erased);
    }
    bool is_before(unit_id x, unit_id y) const { return tree::is_before(tree_.find(x), tree_.find(y)); }
    /// While `ranges` is not null, `join_delta` appends to it the units that the delta erases.
    void tell_erased(std::vector<range>* ranges) { erased_ = ranges; }

    /// True if the sequence holds nothing, not even a marker.
    bool is_vacant() const { return !aside_ && !has_changed() && tree_.begin().at->spans.empty(); }

    bool has_changed() const { return turn_ && !turn_->is_empty(); }
    /// Writes the changes since the last flush. If there are none, writes nothing and returns false.
    bool flush(dunlin::delta_writer& f);
    /// An upper limit for the bytes that flush would write.
    std::size_t weigh() const;
    /// Call this when a user gets the ids of units. The ids of the running turn must then not be reused.
    void keep_new_ids() const {
        if (has_changed()) turn_->has_given_ids = true;
    }
    /// True if all units inserted since the last flush were erased again, nobody has their ids, and nothing else has
    /// changed.
    bool is_undone() const;
    /// Undoes what has changed since the last flush.
    void rollback();

    /// Checks a delta and changes nothing. `kind` is the kind of a list's values, or 0 if its elements are fields.
    static void check_delta(delta_validator& c, char kind = any_value);
    void join_delta(dunlin::delta_reader& a);

    /// Joins another state. Units keep their ids.
    void join(body const& other, join_context const& j);

    /// These two fill an empty body with only what is shown, and keep the history aside (history.hpp). Its content can
    /// be read. All else needs whole(), except that `with_ids` keeps the names of the shown units.
    /// Call the first only between two turns. The second takes the rest of `l.in`, a sound state with this content.
    void copy_for_reading(body const& of, bool with_ids);
    void decode_content(dunlin::state_reader& l, std::span<piece const> content);
    /// This body with its history. If that was kept aside, the first call is O(n).
    body const& whole() const { return aside_ ? restored() : *this; }
    /// Call it before the first change after decode_content().
    void make_whole() {
        if (aside_) [[unlikely]]
            become_whole();
    }

    /// Call this only between two turns.
    void encode(dunlin::state_writer& s) const;
    /// Decodes into an empty body. l.in fails if `encode` would not have written these bytes.
    void decode(dunlin::state_reader& l, char kind = any_value);
    void each_slot(slot_set& s) const;

    std::size_t heap_bytes() const;
    void check() const;

private:
    static constexpr std::uint32_t none = ~std::uint32_t(0);

    friend struct freeing_node;                    // in tests, it frees markers as release 0.2 does
    static constexpr std::uint32_t short_walk = 8; // a climb of up to this many steps does not use `above_`

    /// What has changed since the last flush.
    struct turn {
        std::uint32_t begin = none;     // the number of the first unit that this node has inserted in the turn
        std::uint32_t insertions = 0;   // how many insertions this node's author had before the turn
        buffer<piece> typed;            // the content of all new units, in the order of their ids
        std::vector<range> erased;      // the erased units, in the order in which they were erased
        buffer<piece> removed;          // the content of the erased units, for rollback
        std::vector<range> gone, holes; // flush splits `erased` into older units (gone) and this turn's units (holes)
        bool was_cleared = false;       // at some point in this turn, all units were erased
        bool has_given_ids = false;     // a user holds ids of this turn's units, so they must not be reused
        turn() = default;
        turn(turn const&) = delete;
        ~turn() { clear(); }
        bool is_empty() const { return begin == none && erased.empty(); }
        void clear();
        static void drop(buffer<piece>& from, std::uint32_t pieces) {
            Content::free(from.data(), pieces);
            from.erase(0, pieces);
        }
    };
    /// One operation of a delta. Authors are given as indices into authors_.
    struct op {
        enum kind_of : std::uint8_t { erases, inserts, inserts_erased };
        kind_of kind = erases;
        bool follows = false; // continues the author's last unit, with the same right neighbour
        range what{edge, 0};
        unit_id left = edge, right = edge;
        bool under_right = false;
        std::vector<unit_id> covered{}; // the sender knew these units, and all earlier units of their authors
        piece const* content = nullptr;
        std::uint32_t pieces = 0;
        dunlin::delta_reader const* delta = nullptr; // null in a join of states
    };
    /// The history of a body that has only what it shows. It is either frozen or unread.
    struct aside {
        std::shared_ptr<history const> frozen;
        std::shared_ptr<unread_state const> unread;
        /// A second body, because other threads may have views of the content of the first.
        std::unique_ptr<body> whole;
    };
    /// What saves the next snapshot and the next encode() from going through the whole history.
    struct cache {
        std::shared_ptr<history const> frozen; // that of the last snapshot
        std::string encoded;                   // the state without its content, until the next change
        std::vector<std::uint32_t> indices;    // that `encoded` uses for the writers of authors_ and erasers_
    };
    /// What a state lacks, compared with another one, because release 0.2 has freed it (freed.hpp).
    enum class loss { nothing, markers, needed };
    class delta_writer;
    struct delta_reader;
    class guess;
    class joiner;
    struct state_reader;

    void begin_turn();
    void note_typed(piece const* from, std::uint32_t pieces);
    std::uint32_t insert_some(std::uint32_t position, piece const* from, std::uint32_t pieces);
    void sort_erased();
    void join_gone();
    std::uint32_t write_inserted(delta_writer& w, dot at);
    void keep_rest(std::size_t gone_written, std::uint32_t next);
    std::uint32_t author_of(dot first);
    bool is_less(std::uint32_t a, std::uint32_t b, writers const* table) const;
    place place_of(op const& o, insertion& x, writers const* table);
    class gap;
    place find_right(place const& after, insertion& x, op const& o);
    bool is_next(unit_id x) const;
    void integrate(op const& o, writers const* table);
    void erase_units(range r);
    eraser& eraser_of(std::uint32_t slot);
    void note_erased(std::uint32_t slot, erasure const& x);
    void copy(body const& other);
    template <class F> void each_span(range r, F f);

    void note_covered(unit_id last);
    place first_known(place const& after, place const& limit, std::vector<unit_id> const& covered);
    place first_freed(place const& after, place const& limit, dunlin::delta_reader const& delta);
    std::uint32_t units_seen(author const& a, version_vector const& mine) const;
    loss loss_against(body const& other, version_vector const& mine, version_vector const& theirs) const;

    cache& caches() const { return cache_ ? *cache_ : *(cache_ = std::make_unique<cache>()); }
    void forget_encoded() {
        if (cache_) [[unlikely]]
            std::string().swap(cache_->encoded);
    }
    std::shared_ptr<history const> frozen_history() const;
    std::vector<piece> all_content() const;
    void build(std::vector<span> const& spans, std::span<piece const> content);
    void build_without_ids(std::span<piece const> content);
    body& restored() const;
    void become_whole();

    std::vector<std::uint32_t> sorted_authors(dunlin::state_writer& s) const;
    std::vector<placed_span> all_spans() const;
    void encode_history(dunlin::state_writer& s) const;
    void encode_digest(dunlin::state_writer& s, std::vector<placed_span> const& spans) const;
    void encode_insertions(encoder& out, std::uint32_t a, guess const& guessed) const;
    void encode_spans(encoder& out, std::vector<placed_span>& spans) const;
    static void encode_batches(encoder& out, author const& a);
    void encode_erased(dunlin::state_writer& s) const;
    void encode_erasures(encoder& out, free_entry next, std::vector<erasure> const& all) const;

    tree tree_;
    std::vector<author> authors_;
    mutable author_index by_first_;
    std::vector<eraser> erasers_; // the erases of each writer, sorted by the writer's slot
    std::uint32_t me_ = none;     // the index in authors_ under which this node inserts
    bool is_typing_ = false;      // nothing has changed since this node's last insertion
    bool has_collected_ = false;  // author::common is above 0 for some author
    std::unique_ptr<turn> turn_;
    std::unique_ptr<ancestors> above_; // made by the first long climb
    std::vector<range>* erased_ = nullptr;
    std::unique_ptr<aside> aside_;
    mutable std::unique_ptr<cache> cache_;
};

} // namespace dunlin::sequence
