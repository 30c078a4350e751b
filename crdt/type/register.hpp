// Register: keeps the writes that no other write has replaced. It is the base of `latest`, `maximum`, `minimum`,
// `siblings`, `joined`, `expiry` and `presence`.
//
// A write is a dot and a value. A register has at most one write per writer. One write is shown, and the others are
// kept beside it.
//
// Concurrent  all writes are kept until a write that has seen them replaces them. The new write names them by their
//             dots. The writes that are not shown must be kept, because one of them is shown if the shown write is
//             removed. A node that had dropped them would have an empty register, unlike other nodes with the same
//             version vector.
//
// Each type is a view of the register. The view decides which write is shown, and which new values are written at all:
//   latest     shows the greatest (stamp, bytes), and writes every value
//   maximum    shows the greatest bytes, and writes only a greater value
//   minimum    shows the least bytes, and writes only a lesser value
//   siblings   shows all writes, and writes every value
//   joined     shows the join of all writes
//   expiry     shows the greatest bytes, and writes every value
//   presence   works like latest, but shows only writes of runs that have a lease
// Bytes sort like the values, so no view needs to know T.
//
// A delta and a state are encoded as follows (notation: bytes/codec.hpp). Only latest (kind R) and presence (kind P)
// have stamps. In a delta, a difference of 2^64 - 1 that overflows stands for the stamp 0.
//   delta := u 2 * removed + written | removed x {u writer, u number} | [R, P: u stamp - entry's stamp] [value]
//   state := u n, n x {u writer, u number, [R, P: u stamp], value}
//
// Size    A register takes 24 bytes plus the value. Each write that is not shown takes 48 bytes plus its encoding, and
//         the first such write adds 88 bytes.
// Cost    A write is O(1) plus the assignment of the value. With n concurrent writes, it is O(n).
// Errors  out_of_bound if the encoded value exceeds 1 MiB.
// Source  multi-value register: Shapiro et al. 2011 (RR-7506).
#pragma once
#include "../bytes/value.hpp"
#include "type_ops.hpp"
#include <optional>

namespace dunlin {

/// The parameter of a write. It never moves the value away, because the function of a transaction may run again.
template <class T> using value_to_write = std::conditional_t<std::is_trivially_copyable_v<T>, T, T const&>;

/// The letter by which the schema names the kind of the register.
enum class register_view : char {
    latest = 'R',
    maximum = 'X',
    minimum = 'N',
    siblings = 'V',
    expiry = 'E',
    presence = 'P'
};

/// The functions through which a register handles a value without knowing its C++ type.
struct value_access {
    char kind;
    std::size_t size;
    void (*make)(void* at);
    void (*destroy)(void* v);
    void (*put)(void const* v, encoder& out);
    fit (*get)(void* v, bytes_view bytes); // decodes the bytes into the value; empty bytes give T()
    void (*reset)(void* v);
    /// Only for `joined`: returns true if this program can decode these bytes without loss. Only then does this node's
    /// next write include their value, and may replace the write that they came from. If `holds` is null, a write
    /// replaces all writes that it has seen.
    bool (*holds)(bytes_view bytes) = nullptr;
    void (*join)(void* v, bytes_view bytes) = nullptr;  // for `joined`: joins a value to the present one
    bool is_declared = true;                            // false: a raw_value, of a type that this program does not know
    bool is_time = false;                               // the program's type is a time point
    void (*copy)(void const* from, void* to) = nullptr; // only the value
    void (*read)(void const* v) = nullptr;              // for `joined`: fills its cache
    bytes_view (*view)(void const* v) = nullptr;        // the result of `put`, if the value consists of these bytes
};
std::unique_ptr<type_ops const> make_register_ops(value_access const& access, register_view view);
/// The same for a register that reads as these bytes while it is empty.
std::unique_ptr<type_ops const> make_register_ops(value_access const& access, register_view view,
                                                  std::string default_value);
/// The operations of `base`, for a class that derives from its register and has a constructor of its own.
type_ops const& with_constructor(type_ops const& base, void (*make)(void* at));

/// All parts of a register except the shown value. The derived class, which is called the face, holds that value.
class register_body : public field {
    friend class register_ops;
    struct write {
        dot at;
        std::uint64_t stamp;
        std::string value;
    };
    struct kept_beside {
        std::uint64_t stamp = 0; // time stamp of the shown write
        std::vector<write> losers;
        std::string exact; // the shown write's bytes, if the C++ type cannot represent them exactly
        bool near = false;
        bool is_borrowed = false;               // the face has the value of an earlier field; `near` is set too
        bool yields = false;                    // the write of the running turn loses against all concurrent ones
        std::uint64_t least_stamp = 0;          // for that write
        std::shared_ptr<void const> together{}; // for `joined`: the cached join of all writes
    };
    /// What the running turn has done to the register. Some CPUs store a single byte more slowly.
    enum class change : std::uint16_t { none, written, added, erased, loses_losers };
    change change_ = change::none;
    static constexpr std::uint16_t guarded = 1 << 15;
    std::uint16_t rules_ = 0; // that bit, and the number of its value_check
    dot at_;                  // the dot of the shown write; empty if the register is empty
    union {                   // few registers need a kept_beside, so the pointer shares its memory with the stamp
        std::uint64_t stamp_ = 0;
        kept_beside* beside_;
    };

    bool has_beside() const { return has_type_flag(); }
    std::uint64_t& shown_stamp() { return has_beside() ? beside_->stamp : stamp_; }
    std::uint64_t shown_stamp() const { return has_beside() ? beside_->stamp : stamp_; }
    kept_beside* beside() const { return has_beside() ? beside_ : nullptr; }
    kept_beside& make_beside();
    void drop_beside() {
        if (has_beside()) free_beside();
    }
    void free_beside();
    bool checks_values() const;
    void check_bytes(std::optional<bytes_view> value) const;
    void refuse_unreadable() const;
    template <class T> [[gnu::noinline]] void check_rules(T const& value) const;
    template <class T> static void save_for_undo(undo_log& log, T& value);

    template <class T> class step final : public undo_step {
        T& of_;
        T old_;

    public:
        explicit step(T& of) : of_(of), old_(of) {}
        void undo() override { of_ = std::move(old_); }
    };

protected:
    register_body() = default;
    register_body(register_body&& other);
    ~register_body() { drop_beside(); }

    // The rules of a derived class are checked here, so that no reference to a base class gets round them.
    using value_check = void (*)(field const& to, bytes_view value);
    static std::uint16_t number_for(value_check check);
    void check_values_with(std::uint16_t number) { rules_ = std::uint16_t((rules_ & guarded) | number); }
    /// From now on, only create() and update() may set it.
    void guard() { rules_ |= guarded; }
    void require_permit() const {
        if ((rules_ & guarded) && is_attached()) head().up->changes_guarded(head(), {});
    }

    bool pending() const { return change_ != change::none; }
    /// Throws bad_struct if it is unreadable, unless the running turn has assigned it.
    void require_readable() const {
        if (is_unreadable()) [[unlikely]]
            refuse_unreadable();
    }
    /// Used by `presence`. If the run that made the shown write has no lease any more, returns the latest value from a
    /// run that still has one. In all other cases the result is empty.
    std::optional<bytes_view> shown_by_lease() const;
    std::int64_t lease_ms(dot of, std::uint64_t stamp) const {
        return is_attached() ? head().up->lease_ms(head(), of.slot(), stamp) : never_ms;
    }
    /// Marks the present value as written, so that the entry that is being made contains it again.
    void say_again() {
        if (!pending() && at_) change_ = change::written;
    }
    bool holds_nothing() const { return pending() ? change_ == change::erased : !at_; }
    /// The values of all kept writes, without duplicates, sorted by their bytes. `shown` is the derived class's value,
    /// encoded. If the C++ type could not represent the shown write exactly, the original bytes are used instead.
    std::vector<bytes_view> values_of(bytes_view shown) const;

    /// Assigns `with` to `value`, the derived class's member for the shown value. Saves the old value for an undo.
    template <class T> void write_to(T& value, T&& with) {
        if (rules_ | nodes_with_peer_rules.load(std::memory_order_relaxed)) [[unlikely]]
            check_rules(with);
        check_times(with);
        if (!value_fits(with)) throw_out_of_bound("a register's value is at most 1 MiB");
        note(value);
        value = std::move(with);
        change_ = change::written;
    }
    /// Like write_to, but does not replace the writes that this program could not decode completely. Exception: after a
    /// reset or a write_to in the same turn, those writes are replaced too.
    template <class T> void add_to(T& value, T&& with) {
        bool adds = change_ == change::none || change_ == change::added;
        write_to(value, std::move(with));
        if (adds) change_ = change::added;
    }
    bool shows_all() const { return pending() || !beside() || beside_->losers.empty(); }
    /// Returns the join of all writes: a copy of `shown`, after f(copy, bytes) was called for each write that is not
    /// shown. The result is cached until one of the writes changes. Call this only if !shows_all().
    template <class T, class F> T const& together(T const& shown, F f) const {
        auto& kept = beside_->together;
        if (!kept) {
            auto all = std::make_shared<T>(shown);
            for (auto& l : beside_->losers) f(*all, bytes_view(l.value));
            kept = std::move(all);
        }
        return *static_cast<T const*>(kept.get());
    }
    /// Marks the register as erased, and saves `value` for an undo. Unlike reset_of, it does not clear `value`.
    template <class T> void forget(T& value) {
        note(value);
        change_ = change::erased;
    }
    template <class T> void reset_of(T& value) {
        forget(value);
        // A raw_value belongs to a field that this program does not declare. Nobody reads it, so it is not cleared.
        if constexpr (!std::same_as<T, raw_value>) value = T();
    }
    template <class T> void note(T& value) {
        if (!touch()) return;
        if (auto* const log = undo()) save_for_undo(*log, value);
    }
    /// Makes the value_access for Face, a derived class that has a member `value_` and a function reset().
    template <class Face, class T> static value_access access_of(char kind) {
        value_access all{
            kind,
            sizeof(Face),
            [](void* at) { new (at) Face; },
            [](void* v) { static_cast<Face*>(v)->~Face(); },
            [](void const* v, encoder& out) { value_codec<T>::put(out, static_cast<Face const*>(v)->value_); },
            [](void* v, bytes_view b) { return value_codec<T>::get(b, static_cast<Face*>(v)->value_); },
            [](void* v) { static_cast<Face*>(v)->reset(); }};
        if constexpr (requires(Face & f) { f.reset_without_permit(); })
            all.reset = [](void* v) { static_cast<Face*>(v)->reset_without_permit(); };
        all.copy = [](void const* from, void* to) {
            static_cast<Face*>(to)->value_ = static_cast<Face const*>(from)->value_;
        };
        if constexpr (std::same_as<T, std::string>)
            all.view = [](void const* v) { return bytes_view(static_cast<Face const*>(v)->value_); };
        if constexpr (std::same_as<T, raw_value>)
            all.view = [](void const* v) { return bytes_view(static_cast<Face const*>(v)->value_.bytes); };
        all.is_time = requires(T const& t) { t.time_since_epoch(); };
        all.is_time |= requires(T const& t) { t->time_since_epoch(); }; // in an optional
        return all;
    }
};

template <class T> void register_body::check_rules(T const& value) const {
    if (!checks_values()) return check_bytes(std::nullopt);
    encoder bytes;
    value_codec<T>::put(bytes, value);
    check_bytes(bytes.view());
}

template <class T> void register_body::save_for_undo(undo_log& log, T& value) {
    log.push_back(std::make_unique<step<T>>(value));
}

} // namespace dunlin
