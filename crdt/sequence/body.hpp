// Body: the state of a sequence that several writers edit: a list CRDT whose ids are kept (Fugue).
//
// Concurrent  units that two writers insert at one place stay together: what one has typed is not interleaved with what
//             the other has. An erase removes exactly the units that it names.
//
// Each unit remembers its neighbours when it was inserted, until every node has it (author.hpp). Another node finds its
// place from these two alone (integrate.hpp). An erased unit leaves a marker of its id, and no content.
//
//   delta   := u 8 * n + 4 * inserts + 2 * others + own | [own: u first] | [others: u k, k x {u writer, u number}]
//              | [inserts: u n of the first new unit] | n x op
//   first   := the entry in which the author began here; 0: this one
//   op      := u 16 * units + 4 * how + kind | [kind 0: id] | [kind 1, 2; how < 3: id left, id right]
//              | [how 2: u m, m x id] | [kind 1: content]
//   kind    := 0 erases these units | 1 inserts them | 2 inserts them as erased: it was done in the same turn
//   how     := 0 | 1 the right unit had been inserted right behind the left one | 2 skips settled markers (collect.hpp)
//              | 3 behind the author's last unit, with the same unit at the right
//   id      := u author | [author > 0: i n less that of the id before]     0 none, 1 own, k + 1 the k-th of the others
//   content := UTF-8 of so many code points | units x cell                                                 cell.hpp
//
// Room for formatting and undo: a mark begins and ends beside a unit, and `name` gives each unit a name that all nodes
// know. To undo an erase is to insert the same content between the same neighbours. Kind 3 is free.
//
// Size    12 bytes a span of units that were typed together, 20 for each time that somebody began to type elsewhere.
// Cost    insert, erase O(log n), next to the last one O(1); a delta of one typed letter 6 to 10 bytes.
//         A unit of another node that competes with others for its place: at most O(log^2 n) look-ups, amortised.
// Source  Weidner and Kleppmann, The Art of the Fugue, 2023 (arXiv 2305.00583).
//
// Folder crdt/sequence/: a list or text that several writers edit. Read next: unit.hpp (what a sequence consists of),
// tree.hpp (how it lies in memory) and integrate.hpp (the place of a unit from another node).
#pragma once
#include "../type/ops_context.hpp"
#include "ancestors.hpp"
#include "author.hpp"
#include "tree.hpp"
#include "version.hpp"
#include <optional>
#include <string>

namespace dunlin::sequence {

struct placed_span; // columns.hpp
class free_entry;

/// Units that one op or one entry names.
struct range {
    unit_id first;
    std::uint32_t units;
};

/// Stands for the kind of a list's values where they need no check.
constexpr char any_value = '?';

template <class Content> class body {
public:
    using tree = sequence::tree<Content>;
    using piece = typename Content::piece;
    using place = typename tree::place;
    static constexpr std::uint32_t units_max = std::uint32_t(1) << 30; // of one author, and in all

    body() = default;
    body(body&&) noexcept = default;
    body& operator=(body&&) noexcept = default;

    std::uint32_t size() const { return tree_.total().units; }
    tree const& units() const { return tree_; }

    /// Inserts content before the unit at `position`. The content must be valid.
    void insert(std::uint32_t position, piece const* from, std::size_t pieces);
    void erase(std::uint32_t position, std::uint32_t units);

    /// A place beside a unit, which stays there when others edit. The start and the end are beside `edge`.
    struct anchor {
        unit_id beside;
        bool is_behind;
        bool operator==(anchor const&) const = default;
    };
    /// Between two units: stays behind the left one, or before the right one.
    anchor hold(std::uint32_t position, bool behind_left) const;
    /// The position of the anchor now, or where its unit was if that is erased. Nothing if the marker is gone too.
    std::optional<std::uint32_t> position(anchor const& a) const;
    /// The name of a unit on all nodes: its author's first entry here, and n. No dot before that turn is over.
    std::pair<dot, std::uint32_t> name(unit_id x) const { return {authors_[x.author].first, x.n}; }
    /// The first entry of the own author, or none.
    dot own_first_entry() const { return me_ == none ? dot() : authors_[me_].first; }
    std::optional<unit_id> find(dot author, std::uint32_t n) const;
    version seen() const;
    std::uint32_t author_count() const { return std::uint32_t(authors_.size()); }

    // For lists, which decide themselves which units are shown (crdt/list.hpp). None of these changes is sent.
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
        auto at = tree_.find(x);
        touch(at);
        tree_.show(at, 1, &content, 1);
    }
    void hide(unit_id x) {
        is_typing_ = false;
        tree_.erase(tree_.find(x), 1, state::erased);
    }
    /// Hides the unit for ever. The next delta of its author erases the unit, so that its marker can be freed.
    void hide_for_good(unit_id x) {
        hide(x);
        if (x.author == me_) unused_.push_back(x);
    }
    bool is_before(unit_id x, unit_id y) const { return tree::is_before(tree_.find(x), tree_.find(y)); }
    /// While this is set, `join_delta` appends the units that the delta erases.
    void tell_erased(std::vector<range>* ranges) { erased_ = ranges; }

    /// True if nothing is there, not even a marker.
    bool is_vacant() const { return !has_changed() && tree_.begin().at->spans.empty(); }

    bool has_changed() const { return turn_ && !turn_->is_empty(); }
    /// Writes what has changed since the last time. False, and nothing written, if nothing has.
    bool flush(dunlin::delta_writer& f);
    /// An upper limit for the bytes that flush would write.
    std::size_t weigh() const;
    /// Call this when a user gets the ids of units: those of the running turn must then not be given out again.
    void keep_new_ids() const {
        if (has_changed()) turn_->has_given_ids = true;
    }
    /// True if all that was inserted since the last flush was erased again, nobody has its ids, and nothing else has
    /// changed.
    bool is_undone() const;
    /// Undoes what has changed since the last flush.
    void rollback();

    /// `kind`: of a list's values; 0 if its elements are fields.
    static void check_delta(delta_validator& c, char kind = any_value);
    void join_delta(dunlin::delta_reader& a);

    /// Joins another state. `mine`: what this side has seen.
    void join(body const& other, version_vector const& mine, writers const* table);

    /// Frees what no node needs any more (collect.hpp), between two turns. `stable`: the entries that have reached all
    /// nodes that can still write. `settled`: the entries that each of these nodes has announced as stable, after its
    /// earlier entries.
    void collect(version_vector const& stable, version_vector const& settled);

    /// Call this only between two turns.
    void encode(dunlin::state_writer& s) const;
    /// Decodes into an empty body. l.in fails if `encode` would not have written these bytes.
    void decode(dunlin::state_reader& l, char kind = any_value);
    /// Returns the content from the bytes of a state without building a body, for callers that only read.
    static bytes_view content_of(bytes_view state) { return decoder(state).bytes(); }
    void each_slot(slot_set& s) const;

    std::size_t heap_bytes() const;
    void check() const;

private:
    static constexpr std::uint32_t none = ~std::uint32_t(0);

    /// Settled markers that stand side by side.
    struct settled_run {
        unit_id right = edge;         // the first unit behind them
        std::vector<unit_id> markers; // the latest one of each author
    };
    /// The results of long walks, so that no walk is repeated. Valid until the next collection.
    struct shortcuts {
        ancestors above;
        boost::unordered_flat_map<unit_id, settled_run, id_hash> runs; // by their first marker
        std::size_t heap_bytes() const;
    };
    static constexpr std::uint32_t short_walk = 8; // so many steps need no shortcut

    /// What has changed since the last flush.
    struct turn {
        std::uint32_t begin = none;   // the first new unit of the own author
        std::uint32_t insertions = 0; // that the own author had before
        buffer<piece> typed;          // the content of all new units, in the order of their ids
        struct skip : settled_run {
            std::uint32_t n; // of the insertion
        };
        std::vector<skip> skips;        // in the order of n
        std::vector<range> erased;      // in the order of the calls
        buffer<piece> removed;          // their content, for rollback
        std::vector<range> gone, holes; // only used by flush: of erased, the old ones and the new ones
        bool was_cleared = false;       // at some time everything was erased
        bool has_given_ids = false;     // see keep_new_ids()
        turn() = default;
        turn(turn const&) = delete;
        ~turn() { clear(); }
        bool is_empty() const { return begin == none && erased.empty(); }
        /// What the insertion that begins with unit n has skipped; or null.
        skip const* skipped_by(std::uint32_t n) const {
            auto at = std::partition_point(skips.begin(), skips.end(), [n](auto& s) { return s.n < n; });
            return at == skips.end() || at->n != n ? nullptr : &*at;
        }
        void clear();
        static void drop(buffer<piece>& from, std::uint32_t pieces) {
            Content::free(from.data(), pieces);
            from.erase(0, pieces);
        }
    };
    /// A piece of a delta. The authors are numbers in authors_.
    struct op {
        enum kind_of : std::uint8_t { erases, inserts, inserts_erased };
        kind_of kind = erases;
        bool follows = false; // the unit before it, with the same neighbour at the right
        range what{edge, 0};
        unit_id left = edge, right = edge;
        bool under_right = false;
        std::vector<unit_id> covered{}; // the author knew these, and all that their authors had inserted before
        piece const* content = nullptr;
        std::uint32_t pieces = 0;
    };
    class delta_writer;
    struct delta_reader;
    class guess;
    class joiner;
    struct state_reader;
    struct earlier_state_reader;

    void begin_turn();
    void note_typed(piece const* from, std::uint32_t pieces);
    std::uint32_t insert_some(std::uint32_t position, piece const* from, std::uint32_t pieces);
    void sort_erased();
    void join_gone();
    std::uint32_t write_inserted(delta_writer& w, dot at);
    void keep_rest(std::size_t gone_written, std::uint32_t next);
    std::uint32_t author_of(dot first);
    bool is_less(std::uint32_t a, std::uint32_t b, writers const* table) const;
    place place_of(std::uint32_t author, insertion& x, std::vector<unit_id> const& covered, writers const* table);
    class gap;
    void note_covered(unit_id last);
    place first_known(place const& after, place const& limit, std::vector<unit_id> const& covered);
    place find_right(place const& after, insertion& x, std::vector<unit_id> const& covered);
    settled_run skip_settled(place after);
    shortcuts& use_shortcuts() {
        if (!shortcuts_) shortcuts_ = std::make_unique<shortcuts>();
        return *shortcuts_;
    }
    /// Called when this unit is shown again, or a new unit is inserted behind it. A node with an old copy of a file can
    /// do that even to a settled marker.
    void touch(place const& at) {
        if (shortcuts_ && at.span().state() == state::settled) shortcuts_->runs.clear();
    }
    bool is_next(unit_id x) const;
    void integrate(op const& o, writers const* table);
    void erase_units(range r);
    eraser& eraser_of(std::uint32_t slot);
    void note_erased(std::uint32_t slot, erasure const& x);
    void copy(body const& other);

    template <class F> void each_span(range r, F f);
    std::vector<std::uint64_t> erased_later(version_vector const& stable) const;
    void settle(eraser& e, std::uint64_t up_to, std::vector<std::uint64_t> const& later);
    void settle_each(eraser& e, erasure done, std::vector<std::uint64_t> const& later);
    std::vector<std::uint64_t> named_units() const;
    void free_spare_memory();
    void remove_settled(eraser& e, std::uint64_t up_to, std::vector<std::uint64_t> const& named);

    std::vector<std::uint32_t> sorted_authors(dunlin::state_writer& s) const;
    std::vector<placed_span> all_spans() const;
    void encode_digest(dunlin::state_writer& s, std::vector<placed_span> const& spans) const;
    void encode_insertions(encoder& out, std::uint32_t a, guess const& guessed) const;
    void encode_spans(encoder& out, std::vector<placed_span>& spans) const;
    static void encode_batches(encoder& out, author const& a);
    void encode_erased(dunlin::state_writer& s) const;
    void encode_erasures(encoder& out, free_entry next, std::vector<erasure> const& all) const;

    tree tree_;
    std::vector<author> authors_;
    mutable author_index by_first_;
    std::vector<eraser> erasers_; // in the order of their slots
    std::uint32_t me_ = none;     // the own author
    bool is_typing_ = false;      // nothing has changed since the last own insertion
    bool has_collected_ = false;  // an author has units that are known to be stable
    std::unique_ptr<turn> turn_;
    std::unique_ptr<shortcuts> shortcuts_;
    std::vector<range>* erased_ = nullptr;
    std::vector<unit_id> unused_; // own units that are to be erased with the next change
};

} // namespace dunlin::sequence
