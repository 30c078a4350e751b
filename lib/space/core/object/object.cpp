#include "object.hpp"
#include "../../../../crdt/erase_wins.hpp"
#include "../../../error.hpp"
#include "../../../store/store_rows.hpp"

namespace dunlin {

object::object(object_host& h, object_type& t, std::string_view k, std::uint64_t key_hash)
    : host(h), type(&t), made_by(t.ops), key(k), hash(key_hash) {}

object* object::make(object_host& host, object_type& t, std::string_view key) {
    return make(host, t, key, object_hash(t.name, key));
}

object* object::make(object_host& host, object_type& t, std::string_view key, std::uint64_t key_hash) {
    auto block = ::operator new(sizeof(object) + sizeof(header) + t.ops->size());
    auto o = new (block) object(host, t, key, key_hash);
    auto h = new (&o->head()) header;
    h->up = o;
    t.ops->make(o->value());
    t.ops->attach(o->value(), *h, 0);
    return o;
}

void object::destroy(object* o) {
    o->made_by->destroy(o->value());
    o->~object();
    ::operator delete(o);
}

/// The 64 bytes are for the allocator, and for the entries in object_table and hash_order.
std::size_t object::bytes() const {
    return sizeof(object) + sizeof(header) + made_by->size() + made_by->heap_bytes(value()) + 64 +
           (key.size() > 15 ? key.size() + 16 : 0);
}

std::uint64_t object::life() const {
    auto const* const member = made_by->life_in(value());
    return member ? member->shown() : 0;
}

void object::touched(header&) { beginning_ ? host.take_in_turn(*this) : host.touched(*this); }
void object::rights_changed(header&) { host.rights_changed(*this); }
std::int64_t object::now_ms() const { return host.now_ms(); }
std::int64_t object::now_ms(header&) { return now_ms(); }
std::int64_t object::lease_ms(header&, std::uint32_t writer, std::uint64_t stamp) {
    return host.lease_ms(writer, stamp);
}
void object::announced(header&) { host.announced(); }
void object::changes_sequence(header&) { host.changes_sequence(); }
void object::changes_guarded(header&, std::string_view name) { host.changes_guarded(*this, name); }
/// Outside of a transaction, a transactional object refuses the assignment itself. So does a snapshot.
void object::adds_to_value(header&) {
    if (made_by->is_transactional() || read_only()) return;
    throw_bad_call("+= and -= on a single value of " + type->name +
                   " would lose concurrent changes; use a dunlin::counter, or give the struct a "
                   "dunlin::transactional member and change it in a transaction");
}
std::string object::name_of_member(unsigned number) const {
    return type->name + "." + std::ranges::find(made_by->members(), number, &struct_ops::member::number)->name;
}
bool object::schema_has(header&, std::string_view of_type, std::uint32_t id) { return host.schema_has(of_type, id); }
writers const* object::writer_ids(header&) { return &host.table(); }
undo_log* object::undo(header&) {
    // If begin_anew() has emptied this expired object, changes are recorded in its undo log `past`. So take_past_back()
    // undoes them together with the emptying.
    if (host.undo()) host.saves_old_value(*this);
    return past ? past.get() : host.undo();
}

void object::begin_anew() {
    if (in_turn || !is_over() || !host.may_begin_anew(*this)) return;
    past = std::make_unique<undo_log>();
    past_kept = false;
    beginning_ = true;
    try {
        made_by->begin_anew(value());
    } catch (...) { // the space has refused the change, and the object is still as it was
        beginning_ = false;
        past.reset();
        throw;
    }
    beginning_ = false;
}
bool object::was_only_looked_at() const { return past && !past_kept && !made_by->has_begun(value()); }

void object::take_past_back() {
    auto log = std::move(past);
    for (; !log->empty(); log->pop_back()) log->back()->undo();
    made_by->rollback(value());
}

undeclared_fields* object::unknown(header& of, bool make) {
    if (!undeclared && make) undeclared = std::make_unique<undeclared_fields>(&of);
    return undeclared.get();
}

} // namespace dunlin
