#include "object.hpp"
#include "../../../../crdt/erase_wins.hpp"
#include "../../../error.hpp"
#include "../../../store/store_rows.hpp"
#include "snapshots.hpp"

namespace dunlin {

static_assert(hash_bits == 41, "see object::hash");

save_state const object::nothing_to_save;

object* object::make(object_host& host, object_type& t, std::string_view key) {
    return make(host, t, key, object_hash(t.name, key));
}

object* object::make(object_host& host, object_type& t, std::string_view key, std::uint64_t key_hash) {
    for (auto& home : t.homes)
        if (&home.host == &host && &home.made_by == t.ops) return make(home, key, key_hash);
    return make(t.homes.emplace_front(host, t), key, key_hash);
}

object* object::make(object_home& home, std::string_view key, std::uint64_t key_hash, std::size_t room) {
    auto block = ::operator new(sizeof(object) + sizeof(header) + home.made_by.size() + room);
    auto o = new (block) object(key, key_hash);
    auto h = new (&o->head()) header;
    h->up = &home;
    home.made_by.make(o->value());
    home.made_by.attach(o->value(), *h, 0);
    return o;
}

void object::destroy(object* o) {
    o->made_by()->destroy(o->value());
    o->~object();
    ::operator delete(o);
}

object_extras& object::make_extras() {
    extras_ = std::make_unique<object_extras>(*this);
    return *extras_;
}

void object::tidy() {
    if (extras_ && !has_undeclared_ && !watches() && !past() && !kept_snapshot() && !extras_->further_uses && !ends() &&
        saving().is(save_state::stage::clean))
        extras_.reset();
}

std::uint32_t object::count_use() {
    constexpr std::uint32_t most = (1U << use_bits) - 1;
    return uses_ < most ? ++uses_ : most + ++extras().further_uses;
}

/// The 64 bytes are for the allocator, and for the entries in object_table and hash_order. The extras come and go
/// without a measurement, so they always count.
std::size_t object::bytes() const {
    auto const block = sizeof(object) + sizeof(header) + fields().size() + (key.size() > 15 ? key.size() + 16 : 0);
    return block + sizeof(object_extras) + fields().heap_bytes(value()) + 64 +
           (was_copied ? block + unshared_bytes(*this) : 0);
}

std::uint64_t object::life() const {
    auto const* const member = made_by()->life_in(value());
    return member ? member->shown() : 0;
}

std::int64_t object::now_ms() const { return host().now_ms(); }

void object::begin_anew() {
    if (in_turn || !is_over() || !host().may_begin_anew(*this)) return;
    extras().past = std::make_unique<undo_log>();
    past_kept = false;
    beginning_ = true;
    try {
        made_by()->begin_anew(value());
    } catch (...) { // the space has refused the change, and the object is still as it was
        beginning_ = false;
        extras_->past.reset();
        throw;
    }
    beginning_ = false;
}
bool object::was_only_looked_at() const { return past() && !past_kept && !made_by()->has_begun(value()); }

void object::take_past_back() {
    auto log = std::move(extras_->past);
    for (; !log->empty(); log->pop_back()) log->back()->undo();
    made_by()->rollback(value());
}

// ---- its home

object_home::object_home(object_host& h, object_type& t) : host(h), type(t), made_by(*t.ops) {}

void object_home::touched(header& of) {
    auto& o = object::with(of);
    o.beginning_ ? host.take_in_turn(o) : host.touched(o);
}
void object_home::rights_changed(header& of) { host.rights_changed(object::with(of)); }
std::int64_t object_home::now_ms(header&) { return host.now_ms(); }
std::int64_t object_home::lease_ms(header&, std::uint32_t writer, std::uint64_t stamp) {
    return host.lease_ms(writer, stamp);
}
void object_home::announced(header&) { host.announced(); }
void object_home::changes_guarded(header& of, std::string_view name) { host.changes_guarded(object::with(of), name); }
/// Outside of a transaction, a transactional object refuses the assignment itself. So does a snapshot.
void object_home::adds_to_value(header&) {
    if (made_by.is_transactional() || read_only()) return;
    throw_bad_call("+= and -= on a single value of " + type.name +
                   " would lose concurrent changes; use a dunlin::counter, or give the struct a "
                   "dunlin::transactional member and change it in a transaction");
}
std::string object_home::name_of_member(unsigned number) const {
    return type.name + "." + std::ranges::find(made_by.members(), number, &struct_ops::member::number)->name;
}
field_place object_home::place_of(header& of, unsigned member) {
    return {&made_by, member, type.schema, type.peers, object::with(of).key};
}
bool object_home::schema_has(header&, std::string_view of_type, std::uint32_t id) {
    return host.schema_has(of_type, id);
}
writers const* object_home::writer_ids(header&) { return &host.table(); }
undo_log* object_home::undo(header& of) {
    // If begin_anew() has emptied this expired object, changes are recorded in its undo log `past`. So take_past_back()
    // undoes them together with the emptying.
    auto& o = object::with(of);
    if (host.undo()) host.saves_old_value(o);
    return o.past() ? o.past() : host.undo();
}

undeclared_fields* object_home::unknown(header& of, bool make) {
    auto& o = object::with(of);
    if (make && !o.has_undeclared_) {
        o.extras().undeclared = std::make_unique<undeclared_fields>(&of);
        o.has_undeclared_ = true;
    }
    return o.undeclared();
}

} // namespace dunlin
