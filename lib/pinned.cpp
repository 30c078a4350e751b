#include "pinned.hpp"
#include "../crdt/erase_wins.hpp"
#include "../crdt/json/json_text.hpp"
#include "../crdt/type/copies.hpp"
#include "../crdt/type/description.hpp"
#include "../net/explain.hpp"
#include "call/any_waiter.hpp"
#include "call/transaction_mark.hpp"
#include "service/place.hpp"
#include "snapshot.hpp"
#include "space/core/object/snapshots.hpp"
#include "space/features/rights.hpp"
#include "space/space_body.hpp"
#include "space/turns/atomic_now.hpp"
#include "threads/node_thread.hpp"
#include "transact/private_copy.hpp"
#include <boost/json/monotonic_resource.hpp>
#include <boost/json/value.hpp>

namespace dunlin {

std::string object_json(object const& o) {
    unsigned char memory[4096]; // avoids allocations for most objects: many are converted each second
    boost::json::monotonic_resource there(memory, sizeof memory);
    boost::json::value v(&there);
    if (o.is_over()) { // an expired object is shown as empty
        std::unique_ptr<object, void (*)(object*)> nothing(object::make(o.host(), *o.type(), o.key), object::destroy);
        nothing->fields().to_json(nothing->value(), v);
        return json_text(v);
    }
    o.fields().to_json(o.value(), v);
    o.host().show_undeclared_ephemerals(o, v.as_object());
    hide_secrets(*o.made_by(), o.type()->schema, v);
    return json_text(v);
}

void copy_fields(struct_ops const& type, void const* from, void* to) {
    for (auto& m : type.members()) {
        auto source = static_cast<char const*>(from) + m.offset;
        auto target = static_cast<char*>(to) + m.offset;
        if (m.type->ephemerals() != ephemerals_in::all) copy_field(*m.type, source, target);
        type.lend(from, m, target);
        m.type->copy_ephemerals(source, target);
    }
    type.copy_marks(from, to);
}

/// A threaded_node's live handle may be copied and destroyed anywhere. That is rare, so it stays off the usual path.
[[gnu::noinline]] static void pin_without_lock(space_body& in, object& o) {
    thread_check::borrowed_lock const locked(in.context().threads());
    in.objects().pin(o);
}

[[gnu::noinline]] static void unpin_without_lock(std::shared_ptr<space_body>& in, object& o) {
    thread_check::borrowed_lock const locked(in->context().threads());
    std::exchange(in, nullptr)->unpin(o);
}

pinned::pinned(pinned const& other) : space_(other.space_), object_(other.object_), tie_(other.tie_) {
    if (!object_) return;
    if (!space_)
        pin_snapshot(*object_);
    else if (space_->context().threads().lacks_lock())
        pin_without_lock(*space_, *object_);
    else
        space_->objects().pin(*object_);
}

pinned::~pinned() {
    if (!object_) return;
    if (!space_)
        unpin_snapshot(*object_);
    else if (space_->context().threads().lacks_lock())
        unpin_without_lock(space_, *object_);
    else
        space_->unpin(*object_);
}

object& pinned::used() const {
    if (space_) space_->context().threads().require_lock();
    return held();
}

namespace {
/// The temporary snapshots that a thread keeps.
class lingering {
    struct place {
        void const* code;
        std::uintptr_t frame;
        pinned object;
    };
    std::array<pinned, 4> last_; // a coroutine may go on in another frame
    std::size_t next_ = 0;
    std::vector<place> places_;

public:
    static inline thread_local constinit bool has_ended = false; // destructors of static variables run later

    lingering() = default;
    lingering(lingering const&) = delete;
    lingering& operator=(lingering const&) = delete;
    ~lingering() { has_ended = true; }

    /// The stack grows downwards, so lower frames have returned.
    void keep(pinned const& object, void const* code, std::uintptr_t frame) {
        constexpr std::size_t places_max = 64;
        last_[next_++ % last_.size()] = object;
        std::erase_if(places_, [&](place const& p) { return p.frame < frame || (p.frame == frame && p.code == code); });
        if (places_.size() == places_max) places_.erase(places_.begin());
        places_.push_back({code, frame, object});
    }
};
} // namespace

void pinned::linger() const {
    if (lingering::has_ended) return;
    static thread_local lingering kept;
    kept.keep(*this, __builtin_return_address(0), reinterpret_cast<std::uintptr_t>(__builtin_frame_address(0)));
}

std::string_view pinned::space_name() const { return space_ ? std::string_view(space_->name()) : std::string_view(); }
std::string const& pinned::key() const { return held().key; }
bool pinned::exists() const {
    return space_ ? used().shows() && !is_replaced() : snapshot_host::of(held()).exists(*object_);
}
bool pinned::is_in_transaction() const { return is_frozen() && snapshot_host::of(held()).is_open(); }
object_type* pinned::held_type() const { return held().type(); }

pinned pinned::tied(std::optional<std::uint64_t> to_life) && {
    auto const& o = held();
    auto const has_some = [&](std::string_view kinds) {
        return std::ranges::any_of(o.made_by()->members(), [&](struct_ops::member const& m) {
            return kinds.find(m.type->kind()[0]) != std::string_view::npos &&
                   m.type->live(static_cast<char const*>(o.value()) + m.offset);
        });
    };
    bool const has_values = has_some("RXN");
    tie_ = {to_life.value_or(o.life()), o.ends(), true, has_values,
            space_ && (has_values || o.type()->has_lives || has_some("CB") ||
                       (o.undeclared() && struct_ops::find_own_field(o.value(), created_line, "F")))};
    return std::move(*this);
}

std::optional<std::uint64_t> pinned::life() const {
    if (is_frozen()) return held().life();
    constexpr std::uint64_t of_no_object = 2; // random lives are odd, and shared ones are 0 or large
    if (!tie_.is_tied) return std::nullopt;
    return tie_.ends == object_->ends() ? tie_.life : of_no_object;
}

/// A life that a concurrent creation hides has not ended, so its refs go on with the life that is shown.
bool pinned::is_replaced() const {
    if (!tie_.is_tied || !space_) return false;
    return tie_.ends != object_->ends() || !object_->made_by()->find_life(object_->value(), tie_.life);
}

bool pinned::has_ended() const {
    if (exists()) return false;
    // The program may empty an object, and fill it again in the same turn.
    bool const is_being_changed = object_->in_turn && !(object_->head().dirty & header::erased) && !is_replaced();
    return !is_being_changed;
}

void pinned::require_tied_object() const {
    if (tie_.had_values && has_ended()) throw_not_found(object_->type()->name, object_->key);
}

void pinned::require_not_gone() const {
    if (!is_gone()) return;
    throw boost::system::system_error(
        reworded(node_errc::not_found,
                 "this object was erased or has expired since it was fetched; to keep its values, "
                 "take a snapshot first, and to write its key again, use open()"),
        printable(object_->type()->name) + " '" + printable(object_->key) + "'");
}

void pinned::keep_existing() const {
    if (tie_.can_tell_end && !object_->has_lives() && exists()) space_->turns().set_own_flag(*object_, created_line);
}

one_moment pinned::hold_time() const {
    used();
    return one_moment(space_.get());
}

/// An empty object without a life, so the space refuses each change of it.
static object& stand_in_for(object const& gone) {
    auto& one = gone.type()->stand_in;
    if (!one) one.reset(object::make(gone.host(), *gone.type(), gone.key), object::destroy);
    one->key = gone.key;
    return *one;
}

/// The running turn would drop a change of such an object.
static bool is_ending(object const& o) {
    auto const* const life = o.made_by()->life_in(o.value());
    return o.in_turn ? life && life->is_ending() : o.is_over();
}

/// The function of a transaction must not read a transactional object that is not one of its copies, nor change an
/// ordinary one. A field reports only its first change in a turn, so the turn that has changed this one must end.
[[gnu::noinline]] static void check_use_in_transaction(pinned const& one, space_body* live_in) {
    auto const& o = object_in(one);
    if (o.type()->name.starts_with("dunlin")) return;
    if (live_in && o.in_turn) live_in->turns().try_seal();
    if (!o.made_by()->is_transactional() || !o.made_by()->is_struct() || one.is_in_transaction()) return;
    throw_bad_call("the function of a transaction reads a '" + printable(o.type()->name) +
                   "' that was fetched outside of it, so that read could not be checked; get the object again inside "
                   "the function, or keep it in a dunlin::snapshot<T> to read its old values");
}

void* pinned::fields(bool has_expiry) const {
    auto& o = used();
    if ((transaction_mark::now() || blocking::node_thread::runs_plain_function()) && !tie_.is_meant_frozen) [[unlikely]]
        check_use_in_transaction(*this, space_.get());
    if (o.type()->has_lives && (is_replaced() || is_ending(o))) return stand_in_for(o).value();
    if (has_expiry || o.undeclared()) o.prepare();
    return o.value();
}

void* pinned::user_struct(bool has_expiry) const {
    if (tie_.is_tied) {
        require_not_gone();
        if (held().made_by()->has_defaults()) require_tied_object();
    }
    return fields(has_expiry);
}

std::shared_ptr<space_body> const& pinned::own_space() const {
    used();
    if (!space_) refuse_change_of_snapshot();
    return space_;
}

static void require_unchanged_copy(pinned const& one) {
    if (auto& o = const_cast<object&>(object_in(one)); one.is_frozen() && o.type()->is_transactional && o.head().dirty)
        throw_bad_call(
            "this transaction has changed the object, so it cannot be copied; take the snapshot before or after");
}

pinned pinned::frozen() const {
    auto& o = used();
    if (!space_ && !o.type()->is_transactional) return *this;
    require_unchanged_copy(*this);
    if (space_ && space_->is_shut_out()) throw boost::system::system_error(space_->context().ended());
    o.prepare();
    if (o.in_turn) space_->seal();
    if (!exists()) throw_not_found(o.type()->name, o.key);
    return {nullptr, space_ ? space_->objects().snapshot(o) : take_snapshot(o)};
}

pinned snapshot_or_nothing(pinned const& object) {
    if (object.is_empty() || (object.is_frozen() && !object_in(object).type()->is_transactional)) return object;
    auto const moment = object.hold_time();
    if (!object.exists()) return {};
    if (object.is_in_transaction() && transacting::private_copy::of(object).is_dirty())
        return transacting::private_copy::of(object).closed_twin().frozen();
    if (auto const& o = object_in(object); !object.is_frozen() && o.in_turn && atomic_now)
        throw_bad_call("the running atomic has changed this " + printable(o.type()->name) +
                       ", so it has no snapshot yet; return its ref from the atomic, and convert that");
    return object.frozen();
}

bool pinned::synced() const { return is_frozen() || own_space()->synced(); }
std::string pinned::json() const {
    auto const& o = used();
    if (space_ || !o.type()->schema) return object_json(is_replaced() ? stand_in_for(o) : o);
    thread_check::borrowed_lock const for_schema(*transacting::private_copy::of(*this).from().threads);
    return object_json(o);
}
void pinned::erase() const {
    auto& o = used();
    if (!is_replaced()) space_ ? space_->turns().erase(o) : snapshot_host::of(o).erase(o);
}
std::int64_t pinned::stranded(bounded_counter const& c) const {
    auto& o = held();
    return own_space()->features().rights.stranded(o, c);
}

void pinned::copy_to(struct_ops const& type, void* to) const {
    auto& o = used();
    if (o.undeclared()) o.prepare();
    space_ ? void(space_->seal()) : require_unchanged_copy(*this);
    require_not_gone();
    if (type.has_defaults()) require_tied_object();
    if (!o.is_over() && !is_replaced()) copy_fields(type, o.value(), to);
}

call_start<receipt> pinned::spending(bounded_counter& from, std::int64_t n, std::chrono::nanoseconds deadline) const {
    own_space();
    transaction_mark::refuse("spend()");
    return [self = *this, &from, n, deadline](auto who) {
        auto handler = handler_of(std::move(who), self.space_->executor());
        auto slot = boost::asio::get_associated_cancellation_slot(handler);
        auto spent = [space = std::weak_ptr(self.space_), h = std::move(handler)](boost::system::error_code ec,
                                                                                  dot at) mutable {
            std::move(h)(ec || at ? ec : rights::too_low(),
                         at ? receipt(space.lock(), at) : receipt::undone(space.lock()));
        };
        self.space_->features().rights.spend(*self.object_, from, n, deadline,
                                             boost::asio::bind_cancellation_slot(slot, std::move(spent)));
    };
}

} // namespace dunlin
