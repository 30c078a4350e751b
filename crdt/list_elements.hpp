// Elements of a list: keeps the order of the elements, and a record for each element that needs more data than its unit
// in that order can hold.
//
// The order is a sequence of units (sequence/unit.hpp). An element is shown at its first unit or, if it was moved, at
// the unit that its last move has inserted. The unit holds the element's value, unless the element has a record.
//
// A record has these members:
//   lives   each writer's last change that no erase has seen; the element exists if there is any
//   place   the unit where the element is shown, and the version of the move that has put it there
//   value   in a list of values: the value, and the version of the write
//   child   in a list of fields: the field
//
// An element without a record exists as long as its unit is not erased. The record of an erased element stays. `lives`,
// `place` and `value` only move to later versions, so the order in which changes arrive makes no difference.
//
// A list of "the latest 20 events" consists mostly of markers. When it is loaded, only its values are read. The order
// and the records stay bytes until a change, a cursor or a value in a record is needed.
//
// A snapshot copies only the shown elements. It shares the markers (sequence/history.hpp) and the records of erased
// elements with other snapshots, and reads them only when it needs them.
//
// Private to the sources of lists.
#pragma once
#include "list.hpp"
#include "map_clock.hpp"
#include "sequence/body.hpp"
#include "sequence/shared_log.hpp"
#include "type/undeclared_fields.hpp"
#include <compare>
#include <map>

namespace dunlin {

/// Decides which of two concurrent changes is later. A change that has seen another change is always later.
struct list_version {
    std::uint64_t stamp = 0, count = 0;
    auto operator<=>(list_version const&) const = default;
    static constexpr std::uint64_t count_max = std::uint64_t(1) << 62;
    list_version next(std::uint64_t now) const {
        return now > stamp ? list_version{now, 0} : list_version{stamp, std::min(count + 1, count_max)};
    }
};

struct list_body::record final : owner {
    /// What this turn has done with the element. `ended` means erased, `fresh` means inserted in this turn, and `noted`
    /// means that elements::steps has a copy of the record.
    enum mark : unsigned { moved = 1, set = 2, changed = 4, ended = 8, fresh = 16, noted = 32 };

    elements& of;
    sequence::unit_id const element;
    sequence::unit_id place;
    list_version moved_at, set_at;
    dot_set lives;
    std::string value;
    header* child = nullptr; // the child's value follows this header in memory
    std::unique_ptr<undeclared_fields> undeclared;
    std::unique_ptr<std::shared_ptr<bool>> is_there; // null until a handle points into the child
    unsigned marks = 0;
    bool is_doomed = false; // it was erased at the first walk of a purge, and has stayed so

    record(elements& all, sequence::unit_id unit);
    ~record();
    record(record const&) = delete;

    void* child_value() const { return child + 1; }
    void* make_child();
    bool was_moved() const { return place != element; }
    /// True if the record adds nothing to what the unit holds.
    bool is_blank() const;

    void touched(header&) override;
    undo_log* undo(header&) override;
    undeclared_fields* unknown(header&, bool make) override;
    std::int64_t now_ms(header&) override;
    std::int64_t lease_ms(header&, std::uint32_t writer, std::uint64_t stamp) override;
    void announced(header&) override;
    void adds_to_value(header&) override;
    bool is_transactional(header&) override;
    field_place place_of(header&, unsigned member) override;
    bool schema_has(header&, std::string_view type, std::uint32_t id) override;
    writers const* writer_ids(header&) override;
    std::size_t path_bytes(header&) override;
    owner* read_only() override;
    std::shared_ptr<bool const> lifetime(header&) override;

private:
    /// The header of the list; null if the list is detached.
    header* above() const;
};

class list_body::elements final : public sequence::shared_content {
public:
    using unit_id = sequence::unit_id;
    using body = sequence::body<sequence::cells>;

    /// A copy of a record as it was before its first change in this turn.
    struct step {
        record* of;
        unit_id place;
        list_version moved_at, set_at;
        std::string value;
        bool is_new; // the element had no record before this turn
    };

    list_body* list;
    char const kind;
    type_ops const* const child;
    std::vector<step> steps;
    /// A cursor identifies an element by its author's first entry in this list. If that entry is not sealed yet, the
    /// cursor shares this pointer instead, and `flush` stores the entry's dot here.
    std::shared_ptr<dot> next_entry;

    elements(list_body& l, char k, type_ops const* c) : list(&l), kind(k), child(c) {}
    elements(elements const&) = delete;

    body& order() {
        if (is_listed_) [[unlikely]]
            read_rest();
        return order_;
    }
    body const& order() const { return const_cast<elements*>(this)->order(); }
    std::uint32_t size() const { return is_listed_ ? std::uint32_t(listed_->size()) : order_.size(); }
    /// Reads only the values of a state, which must be sound, and fill the rest of `l.in`. Returns false if that does
    /// not pay.
    bool decode_values(state_reader& l);
    /// Becomes a copy that can only be read. Call it only between two turns.
    void copy_for_reading(elements const& of, owner& refusing);
    /// True for such a copy if it is mostly markers. Only its values are encoded.
    bool lacks_history = false;
    /// Lets several snapshots have this copy, from `now_ms` until its next deadline. Returns false if it cannot know
    /// that deadline.
    bool share(owner& refusing, std::int64_t now_ms);
    /// Returns false if the shared copy is out of date at this time.
    bool advance_to(std::int64_t now_ms);
    bool has_changed() const { return order_.has_changed() || !steps.empty(); }
    /// See list.hpp.
    std::size_t marker_bytes() const;

    /// Call it before each change of the order or of a value.
    elements& changing() {
        if (is_listed_) [[unlikely]]
            read_rest();
        is_listed_ = false;
        if (loops.is_lent()) hand_over();
        return *this;
    }
    /// Lets it outlive its list.
    void leave_list(owner& refusing);
    bytes_view value_at(std::size_t at) const;
    void* child_at(std::size_t at, bool makes);

    bool is_vacant() const { return !is_listed_ && order_.is_vacant() && records_.empty(); }
    /// True if this object can be freed without losing anything.
    bool is_unused() const { return is_vacant() && early_.empty(); }
    /// The record of the element that is shown at this unit, or null.
    record* find(unit_id shown) const;

    /// The position of an element or, if it was erased, the position where it was.
    std::optional<std::size_t> position(unit_id element) const;

    void insert(std::size_t at, std::span<sequence::cell const> cells);
    void erase(std::size_t at, std::size_t count);
    void move(std::size_t from, std::size_t to);
    void set(std::size_t at, bytes_view value);
    void note(record& r, unsigned mark, bool is_new = false);
    /// The record of the element that is shown at this unit; makes one if there is none.
    record& reach(unit_id shown, bool* is_new = nullptr);
    void rollback();

    bool flush(delta_writer& f);
    std::size_t weigh() const;
    static void check_delta(delta_validator& c, char kind, type_ops const* child);
    void join_delta(delta_reader& a);
    void join(elements const& other, join_context const& j);
    void fold(folded_runs const& d);
    void sweep(tombstone_walk& w);
    void free_erased(tombstone_walk& w);
    /// Erases the expired elements that are due; `e.goes_at_ms` says when an element is due. Also searches the other
    /// elements for nested maps and lists with expired elements.
    void end(expiry_walk& e);

    // ---- ephemerals in the elements (list_ephemerals.cpp)
    writers const* writer_ids() const;
    static ephemeral_ops const* ephemeral_at(decoder& below, unsigned depth, type_ops const& child);
    bool holds_ephemeral() const;
    void show(showing const& s);
    void drop_ephemerals();
    void copy_ephemerals(elements const& from);

    void each_slot(slot_set& s) const;
    void encode(state_writer& s) const;
    void decode(state_reader& l);
    std::size_t heap_bytes() const;

    /// Calls f(unit, content) for the elements from `at` on.
    template <class F> void each(std::size_t at, std::size_t count, F f) const {
        if (count == 0) return;
        for (auto p = order().units().before(std::uint32_t(at)); count; p = body::tree::next(p)) {
            if (!p.span().is_shown()) continue;
            auto content = p.at->content.data() + body::tree::content_before(p);
            for (auto n = p.offset; n < p.span().length && count; ++n, --count) f(p.span().at(n), *content++);
        }
    }

private:
    /// An immutable copy of the record of an erased element.
    struct erased_record {
        unit_id element, place;
        list_version moved_at, set_at;
        std::string value;                // or the state of the child
        std::vector<std::uint32_t> slots; // the writers of that state
    };
    using erased_log = sequence::shared_log<std::shared_ptr<erased_record const>>;
    /// The copies that snapshots share. Of several copies of one record, the last one counts.
    struct erased_copies {
        std::vector<unit_id> changed; // since the last snapshot
        std::vector<std::shared_ptr<erased_record const>> all;
        erased_log shared;
        std::size_t bytes = 0;
    };
    body order_;
    std::shared_ptr<sequence::unread_state const> unread_;
    /// It stays, because loops may have views of it. It lacks the values that are in records.
    std::shared_ptr<std::vector<std::optional<std::string>> const> listed_;
    bool is_listed_ = false; // listed_ has the present values
    mutable std::unique_ptr<erased_copies> copies_;
    erased_log unread_erased_; // in a snapshot: the records that records_ still lacks
    boost::unordered_flat_map<std::uint64_t, std::unique_ptr<record>> records_; // key: the element's first unit
    boost::unordered_flat_map<std::uint64_t, record*> moved_;                   // moved elements, by their new unit
    removal seen_;            // the changes in `lives` of the elements that this turn has erased or moved
    std::size_t written_ = 0; // how many of `steps` the entries of this turn have written so far

    /// Stands in for the list after leave_list().
    struct no_list {
        header head;
        struct : list_body {
        } field;
    };
    std::unique_ptr<no_list> no_list_;
    std::unique_ptr<map_clock> clock_; // of a shared copy whose elements expire

    void hand_over();
    void read_rest();
    /// The order with its markers. A snapshot also gets its erased records.
    body const& whole() const;
    bool is_mostly_markers() const;
    void copy_shown_record(record const& from, owner& refusing);
    erased_log share_erased() const;
    /// Call it for each record that a turn or a delta has changed.
    void note_for_snapshots(record const& r) {
        if (!copies_ || !r.lives.empty()) return;
        copies_->changed.push_back(r.element);
        if (copies_->changed.size() + copies_->all.size() > 2 * records_.size() + 16) copies_.reset();
    }
    static std::uint64_t key(unit_id x) { return std::uint64_t(x.author) << 32 | x.n; }
    record& record_of(unit_id element, bool* is_new = nullptr);
    /// True if the unit itself holds a value. If an element has a record, the value is in the record instead.
    bool has_value(unit_id x) const { return kind && order().is_shown(x) && !order().content(x).is_none(); }
    void place(record& r, unit_id unit);
    void drop(record& r);
    void end(record& r, expiry_walk& e);

    /// A received value of an ephemeral whose element is not known here yet.
    struct early {
        std::string value;
        std::uint64_t stamp;
        std::int64_t told_ms;
    };
    std::map<std::string, early, std::less<>> early_; // key: the path from this list to the ephemeral
    bool flush_child(record& r, delta_writer& f);
    std::optional<unit_id> read_name(decoder& path) const;
    void show(unit_id element, showing const& s);
    void show_early(std::uint32_t author = writers::none);

    struct id_writer;
    struct id_reader;
    bool flush_part_of_seen(delta_writer& f);
    void write_ends(std::span<record* const> erased, removal const& part, delta_writer& f);
    std::uint64_t write_changes(delta_writer& f, bool written);
    bool write_change(step& s, id_writer& ids, delta_writer& f);
    void end_turn();

    void raise_place(record& r, unit_id unit, list_version at);
    static void raise_value(record& r, bytes_view value, list_version at);
    void show_or_hide(record& r);
    void drop_seen(sequence::range const& erased, removal const& seen, std::vector<record*>& changed);
    void join_change(id_reader& ids, record& r, unsigned how, removal const& seen);
    void decode_content(record& r, bool has_child, state_reader& l);
    void join_missing_records(elements const& other, join_context const& j);
    void join_record(record& r, elements const& other, record const& theirs, join_context const& j);
    std::vector<record const*> sorted(state_writer const& s) const;
};

} // namespace dunlin
