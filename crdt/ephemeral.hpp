// type: kind T
// Ephemeral: one value that is sent but never logged or stored. The newest value wins.
//
//   struct avatar {
//       dunlin::latest<std::string> name;
//       dunlin::ephemeral<point> position;                        may change 60 times a second without a disk write
//   };
//   alice->position = point{3, 4};
//   if (alice->position.age() < 2s) draw(alice->position.value());
//   room->cursors["alice"] = point{3, 4};                         `cursors` is a map<std::string, ephemeral<point>>
//
// Concurrent  the newest stamp wins; if stamps are equal, the greater writer. So nodes that have received the same
//             values show the same one. A write always wins over a value that its node had seen, whatever the clocks
//             say.
//
// The last write of a turn is sent to the linked nodes, with its object, field, stamp and writer. A newer value
// replaces one that still waits for its link (net/gossip/ephemeral_table.hpp). The value stays until a newer one
// arrives, until reset(), or until its object is erased. The space keeps a bounded table of values; when it is full,
// the oldest is dropped. A node that joins later receives the values in this table.
//
// No delta, state or digest contains the value. An entry or a state that names an ephemeral field is malformed. The
// rollback of an `atomic` restores the old value.
//
// An object, or a map element that is a struct, counts as absent if only its ephemerals have values. A map of
// ephemerals is ephemeral itself: its keys are those that have a value. An element of a list exists from its insert to
// its erase, even if only ephemerals are in it.
// Size    The field takes 24 bytes plus the value. The space's table takes about 400 bytes plus the value
//         (lib/space/features/ephemeral_exchange.hpp).
// Cost    A write is O(1). Each link sends the type, the key, about 40 bytes, and the value.
// Errors  out_of_bound if the value exceeds 16 KiB, or if all map keys on the path to it together exceed 16 KiB.
// Source  The awareness protocol of Yjs (y-protocols), in which the newest value wins. Here it uses hybrid stamps, and
//         a newer value replaces one that was not sent yet.
#pragma once
#include "bytes/value.hpp"
#include "type/type_ops.hpp"
#include <chrono>
#include <concepts>
#include <optional>

namespace dunlin {

constexpr std::size_t ephemeral_bytes_max = 16 << 10, ephemeral_path_max = 16 << 10;

/// The functions through which ephemeral_ops accesses a value without knowing its C++ type.
struct ephemeral_access {
    char kind;
    std::size_t size;
    void (*make)(void* at);
    void (*destroy)(void* v);
    void (*put)(void const* v, encoder& out);
    fit (*get)(void* v, bytes_view bytes);
    void (*clear)(void* v);  // sets the value to T(); this is not a change of the turn
    void (*drop)(void* v);   // resets the ephemeral, as a change of the turn; called by an erase
    bool is_declared = true; // false: a raw_value, of a type that this program does not know
};

/// The base class of ephemeral<T>. It holds all data except the value.
class ephemeral_body : public field {
    friend class ephemeral_ops;
    enum class change : std::uint8_t { none, said, dropped };
    change change_ = change::none;
    bool held_ = false;
    std::uint64_t stamp_ = 0;  // stamp of the present or the last value; the next write gets a later stamp
    std::int64_t told_ms_ = 0; // ms since 1970 when the value was written, but not later than its arrival here

    template <class T> class step final : public undo_step {
        ephemeral_body& of_;
        T& value_;
        T old_;
        bool held_;

    public:
        step(ephemeral_body& of, T& value) : of_(of), value_(value), old_(value), held_(of.held_) {}
        void undo() override {
            value_ = std::move(old_);
            of_.held_ = held_;
        }
    };
    template <class T> void change_to(T& value, T&& with, change what) {
        if (touch())
            if (auto log = undo()) log->push_back(std::make_unique<step<T>>(*this, value));
        value = std::move(with);
        change_ = what;
    }

protected:
    ephemeral_body() = default;
    ephemeral_body(ephemeral_body&&) = default;

    template <class T> void say(T& value, T&& with) {
        check_times(with);
        if (!fits(with)) throw_out_of_bound("an ephemeral value is at most 16 KiB");
        if (is_attached() && !is_dirty()) check_place();
        change_to(value, std::move(with), change::said);
        held_ = true;
    }
    template <class T> void say_nothing(T& value) {
        if (empty()) return;
        change_to(value, T(), change::said);
        held_ = false;
    }
    /// Removes the value; an erase calls this. It records a change even if there is no value, so that a rollback leaves
    /// the ephemeral empty again.
    template <class T> void drop(T& value) {
        change_to(value, T(), held_ ? change::dropped : change_);
        held_ = false;
    }
    template <class T> static bool fits(T const& x) {
        if constexpr (std::is_arithmetic_v<T> || std::is_enum_v<T>) return true;
        encoder out;
        value_codec<T>::put(out, x);
        return out.size() <= ephemeral_bytes_max;
    }

private:
    void check_place();

public:
    /// Throws if the map keys on the path to an ephemeral are too long.
    static void check_path(std::size_t bytes);
    /// True if there is no value: none was written, or it was reset or dropped.
    bool empty() const { return !held_; }
    /// The time since the value was written, by this node's clock; 0 in the turn that writes it, and in a detached
    /// field. milliseconds::max() if there is no value.
    std::chrono::milliseconds age() const;
    /// When the value was written, in milliseconds since 1970: by the writer's clock, but not later than it was
    /// received.
    std::int64_t told_ms() const { return told_ms_; }
};

/// The operations of an ephemeral: those of every type, and those that a space needs.
class ephemeral_ops final : public type_ops {
    ephemeral_access access_;
    static ephemeral_body& at(void* v) { return *static_cast<ephemeral_body*>(v); }
    static ephemeral_body const& at(void const* v) { return *static_cast<ephemeral_body const*>(v); }
    class old_value;

public:
    explicit ephemeral_ops(ephemeral_access const& a)
        : type_ops(std::string{'T', a.kind}, a.size, ephemerals_in::all), access_(a) {}

    ephemeral_ops const* ephemeral_at(decoder& below, unsigned) const override {
        return below.finished() ? this : nullptr;
    }
    bool holds_ephemeral(void const* v) const override { return !at(v).empty(); }
    void show(void* v, showing const& s) const override;
    void drop_ephemerals(void* v) const override {
        if (!at(v).empty()) access_.drop(v);
    }
    void copy_ephemerals(void const* from, void* to) const override;
    /// True if the bytes are a valid value for this field. Used to check received values.
    bool fits(bytes_view value) const {
        return value.size() <= ephemeral_bytes_max && check_value(access_.kind, value);
    }

    /// Like an assignment, or without a value like reset().
    void say(void* v, std::optional<bytes_view> value) const;
    void put(void const* v, encoder& out) const { access_.put(v, out); }

    void make(void* v) const override { access_.make(v); }
    void destroy(void* v) const override { access_.destroy(v); }
    void attach(void* v, header& h, unsigned member) const override { at(v).attach(h, member); }
    /// A map of ephemerals uses this to decide which keys it has: those whose ephemeral has a value.
    bool live(void const* v) const override { return !at(v).empty(); }
    bool vacant(void const*) const override { return true; }
    bool flush(void* v, delta_writer& f) const override;
    std::size_t weigh(void const*) const override { return 0; }
    void rollback(void* v) const override;
    void erase(void* v) const override { access_.drop(v); }
    void to_json(void const* v, boost::json::value& out) const override;
    void apply(applying& a) const override;
    std::size_t heap_bytes(void const*) const override { return 0; }

    // No entry and no state contains an ephemeral.
    void collect(void const*, removal&) const override {}
    void check(delta_validator& c) const override { c.in.fail(); }
    void join_delta(void*, delta_reader& a) const override { a.in.fail(); }
    void drop(void*, removal const&) const override {}
    void join(void*, void const*, join_context const&) const override {}
    void each_slot(void const*, slot_set&) const override {}
    void encode(void const*, state_writer&) const override {}
    void decode(void*, state_reader& l) const override { l.in.fail(); }
};

template <class T> class ephemeral : public ephemeral_body {
    checked<T> value_{};

public:
    ephemeral() = default;
    ephemeral(ephemeral&&) = default;

    ephemeral& operator=(T v) {
        say(value_, std::move(v));
        return *this;
    }
    ephemeral& operator=(ephemeral const& other) { return *this = other.value_; }
    void set(T v) { say(value_, std::move(v)); }
    /// Removes the value on all nodes; reads give T().
    void reset() { say_nothing(value_); }
    T const& value() const { return value_; }
    operator T const&() const { return value_; }
    T const* operator->() const { return &value_; }
    template <not_a_field U> friend bool operator==(ephemeral const& x, U const& y) requires requires(T const& v) {
        v == y;
    }
    { return x.value_ == y; }

    static type_ops const& of() {
        static auto const& one = *new ephemeral_ops(access(value_codec<T>::kind));
        return one;
    }
    static ephemeral_access access(char kind) {
        return {kind,
                sizeof(ephemeral),
                [](void* v) { new (v) ephemeral; },
                [](void* v) { static_cast<ephemeral*>(v)->~ephemeral(); },
                [](void const* v, encoder& out) { value_codec<T>::put(out, static_cast<ephemeral const*>(v)->value_); },
                [](void* v, bytes_view b) { return value_codec<T>::get(b, static_cast<ephemeral*>(v)->value_); },
                [](void* v) { static_cast<ephemeral*>(v)->value_ = T(); },
                [](void* v) {
                    auto& x = *static_cast<ephemeral*>(v);
                    x.drop(x.value_);
                }};
    }
};

} // namespace dunlin
