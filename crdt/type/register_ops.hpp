// The operations (type_ops.hpp) of a register. These files implement them:
//
//   register_ops.cpp    deltas and states, and which of the writes are kept and shown
//   register_json.cpp   the register as JSON, and operations that come as JSON
#pragma once
#include "register.hpp"

namespace dunlin {

struct logical_type;

class register_ops final : public type_ops {
    using body = register_body;
    using change = body::change;
    friend type_ops const& with_constructor(type_ops const& base, void (*make)(void* at));
    value_access access_;
    register_view view_;
    std::string default_; // what the register reads as while it is empty

    bool stamped() const { return view_ == register_view::latest || view_ == register_view::presence; }

    static body& at(void* v) { return *static_cast<body*>(v); }
    static body const& at(void const* v) { return *static_cast<body const*>(v); }

    static bool says(body const& x) { return x.change_ == change::written || x.change_ == change::added; }
    static bool is_borrowed(body const& x) { return x.beside() && x.beside()->is_borrowed; }
    static bool settle(body& x, bool written) {
        x.change_ = change::none;
        x.settle();
        return written;
    }
    /// The value of the face. The result may point into `room`, which must be empty.
    bytes_view face_bytes(void const* v, encoder& room) const {
        if (access_.view) return access_.view(v);
        access_.put(v, room);
        return room.view();
    }
    /// The same for the shown write.
    bytes_view bytes(void const* v, encoder& room) const {
        if (auto b = at(v).beside(); b && b->near && at(v).change_ == change::none) return b->exact;
        return face_bytes(v, room);
    }
    std::string bytes(void const* v) const {
        encoder room;
        auto const found = bytes(v, room);
        return room.size() ? room.take() : std::string(found);
    }
    /// Frees `beside()` if nothing in it is needed.
    static void tidy(body& x) {
        if (x.beside() && x.beside()->losers.empty() && !x.beside()->near) x.drop_beside();
    }
    void show(void* v, dot d, std::uint64_t stamp, bytes_view value) const {
        auto& x = at(v);
        x.at_ = d;
        x.shown_stamp() = stamp;
        bool near = access_.get(v, value) != fit::exact;
        if (near) x.make_beside().exact.assign(value);
        if (x.beside()) x.beside()->near = near;
        if (x.beside()) x.beside()->is_borrowed = false;
        if (x.beside() && !near) x.beside()->exact.clear();
    }
    void show_nothing(void* v) const {
        auto& x = at(v);
        x.at_ = dot();
        x.shown_stamp() = 0;
        if (x.beside()) {
            x.beside()->near = x.beside()->is_borrowed = false;
            x.beside()->exact.clear();
        }
        access_.get(v, default_);
    }

public:
    register_ops(value_access const& a, register_view view) : register_ops(a, view, std::string(zero_of(a.kind))) {}
    register_ops(value_access const& a, register_view view, std::string default_value)
        : type_ops(std::string{char(view), a.kind}, a.size), access_(a), view_(view),
          default_(std::move(default_value)) {}

    void make(void* v) const override { access_.make(v); }
    void destroy(void* v) const override { access_.destroy(v); }
    void attach(void* v, header& h, unsigned member) const override { at(v).attach(h, member); }
    bool live(void const* v) const override {
        auto& x = at(v);
        return x.change_ == change::none ? x.at_ || is_borrowed(x) : says(x);
    }
    bool vacant(void const* v) const override { return !at(v).at_ && !says(at(v)); }
    bool may_end() const override { return view_ == register_view::expiry || view_ == register_view::presence; }
    std::int64_t deadline_ms(void const* v, deadline_setters* set_by) const override;
    bool shows(void const* v, std::int64_t now_ms) const override;

    bool flush(void* v, delta_writer& f) const override;
    void sweep(void* v, tombstone_walk& w) const override;
    /// Removes the writes that are not shown. Seal the turn before and after it.
    static void drop_losers(body& x);
    std::size_t weigh(void const* v) const override;
    void rollback(void* v) const override {
        settle(at(v), false);
        if (auto* const kept = at(v).beside()) kept->least_stamp = 0, kept->yields = false;
    }
    redo_step redo(void const* v) const override;
    void erase(void* v) const override { access_.reset(v); }
    void collect(void const* v, removal& r) const override;

    void check(delta_validator& c) const override;
    void join_delta(void* v, delta_reader& a) const override;
    void drop(void* v, removal const& r) const override;
    void join(void* v, void const* other, join_context const& j) const override;

    void freeze(void const* from, void* to, owner& refusing) const override;
    void each_slot(void const* v, slot_set& s) const override;
    void encode(void const* v, state_writer& s) const override;
    void decode(void* v, state_reader& l) const override;

    bool has_default() const override { return !may_end() && default_value(); }
    bool is_time() const override { return access_.is_time; }
    void to_json(void const* v, boost::json::value& out) const override;
    void apply(applying& a) const override;
    std::size_t heap_bytes(void const* v) const override;

    /// The bytes of the value that the program sees.
    void put_shown(void const* v, encoder& out) const { live(v) ? access_.put(v, out) : out.raw(default_); }
    /// The same without a copy, where that is possible. The result may point into `room`, which must be empty.
    bytes_view shown(void const* v, encoder& room) const { return live(v) ? face_bytes(v, room) : default_; }
    std::string shown(void const* v) const {
        encoder out;
        put_shown(v, out);
        return out.take();
    }
    static bytes_view zero_of(char kind) {
        switch (kind) {
        case 'i':
        case 'n':
            return "\x80";
        case 'u':
        case 'b':
            return bytes_view("\0", 1);
        case 'd':
            return bytes_view("\x80\0\0\0\0\0\0\0", 8);
        case 'v':
        case 'a':
            return bytes_view("\0", 1);
        default:
            return {};
        }
    }
    bytes_view empty_value() const { return default_; }
    /// Nothing if an empty register reads as zero.
    std::optional<bytes_view> default_value() const {
        return default_ == zero_of(access_.kind) ? std::nullopt : std::optional<bytes_view>(default_);
    }
    /// The bytes that the program would see if the register had this value.
    std::string shown_for(bytes_view value) const {
        std::vector<std::max_align_t> blank(size() / sizeof(std::max_align_t) + 1);
        encoder out;
        make(blank.data());
        access_.get(blank.data(), value);
        access_.put(blank.data(), out);
        destroy(blank.data());
        return out.take();
    }
    /// The value with the members that only the present one has (kept_members.hpp).
    std::string keeping_members(void const* v, bytes_view value, logical_type const* as) const;
    /// Writes the value, unless a maximum or a minimum has a better one. Returns whether it has written.
    bool offer(void* v, bytes_view value) const {
        bool const is_ordered = view_ == register_view::maximum || view_ == register_view::minimum;
        if (is_ordered && !exceeds(v, value)) return false;
        return write(v, value), true;
    }

    // ---- for an element of a presence
    void announce(void* v, bytes_view value) const;
    void put_announced(void const* v, encoder& out) const;

    // ---- for a latest with rules (field_rules.hpp)
    /// True if the running turn has written it.
    static bool is_written(void const* v) { return says(at(v)); }
    /// The same, or it has erased it.
    static bool is_assigned(void const* v) { return says(at(v)) || at(v).change_ == change::erased; }
    static bool is_readable(void const* v) { return !at(v).is_unreadable() || at(v).pending(); }
    static void require_readable(void const* v) { at(v).require_readable(); }
    /// The write of the running turn loses against each concurrent one.
    static void yield(void* v) { at(v).make_beside().yields = true; }
    static bool yields(void const* v) { return at(v).beside() && at(v).beside()->yields; }
    /// These two leave out the running turn.
    static bool has_write(void const* v) { return bool(at(v).at_); }
    static std::uint64_t stamp(void const* v) { return at(v).shown_stamp(); }
    /// The write of the running turn gets at least this stamp.
    static void raise_stamp(void* v, std::uint64_t least) {
        auto& own = at(v).make_beside().least_stamp;
        own = std::max(own, least);
    }
    /// Shows this value, or else the default, in place of its own. That is no change, and no state has it.
    void borrow(void* v, std::optional<std::string> const& value) const;
    void give_back(void* v) const;
    std::vector<body::write> writes(void const* v) const;
    static bool has_concurrent_writes(void const* v) { return at(v).beside() && !at(v).beside()->losers.empty(); }

private:
    class old_value;
    void write(void* v, bytes_view value) const;
    std::string argument(applying const& a) const;
    bool exceeds(void const* v, bytes_view value) const;
    void apply_to_expiry(applying& a) const;
    /// True if a value is encoded with its length in front. That applies to all kinds except numbers and bool.
    bool has_length() const {
        auto k = access_.kind;
        return k != 'i' && k != 'u' && k != 'b' && k != 'd';
    }
    std::vector<body::write> not_held(body& x, std::uint32_t self) const;
    static std::int64_t lease_ms(body const& x, deadline_setters* set_by);
    void all_to_json(void const* v, boost::json::array& out) const;
    void put_own(void const* v, encoder& out) const {
        if (!has_length()) return access_.put(v, out);
        encoder room;
        out.bytes(bytes(v, room));
    }
    bool check_bytes(bytes_view value) const;
    /// True if the register holds this write, or a later one of the same writer.
    static bool later_held(body const& x, dot d) {
        auto as_late = [&](dot mine) { return mine.slot() == d.slot() && mine.number() >= d.number(); };
        if (as_late(x.at_)) return true;
        if (x.beside())
            for (auto& l : x.beside()->losers)
                if (as_late(l.at)) return true;
        return false;
    }
    /// True if the write (stamp, value) is to be shown instead of the write (shown_stamp, shown). The greater pair
    /// wins. In a minimum, the lesser bytes win.
    bool beats(std::uint64_t stamp, bytes_view value, std::uint64_t shown_stamp, bytes_view shown) const {
        if (view_ == register_view::minimum) return value < shown;
        return std::pair(stamp, value) > std::pair(shown_stamp, shown);
    }
    void add(void* v, dot d, std::uint64_t stamp, bytes_view value) const;
    template <class Keep> void keep(void* v, Keep kept) const;
    void take(void* v, std::vector<body::write>&& more) const;
};

} // namespace dunlin
