#include "list_elements.hpp"
#include "type/register_ops.hpp"
#include <algorithm>

namespace dunlin {

namespace {
constexpr std::int64_t pause_ms = 60'000; // wait before retrying an erase that is not possible now
}

// ---- records --------------------------------------------------------------------------------------------------------

/// A string stays on the heap, so that a loop can take it over.
list_body::record::record(elements& all, sequence::unit_id unit) : of(all), element(unit), place(unit) {
    if (all.kind == 's') value.reserve(value.capacity() + 1);
}

list_body::record::~record() {
    if (is_there) **is_there = false;
    if (child) of.loops.dispose(child, *of.child);
}

owner* list_body::record::read_only() { return above() ? above()->up->read_only() : nullptr; }

std::shared_ptr<bool const> list_body::record::lifetime(header&) {
    elements::reading const locked(&of);
    if (!is_there) is_there = std::make_unique<std::shared_ptr<bool>>(std::make_shared<bool>(true));
    return *is_there;
}

void* list_body::record::make_child() {
    if (!child) {
        child = new (::operator new(sizeof(header) + of.child->size())) header;
        child->up = this;
        of.child->make(child_value());
        of.child->attach(child_value(), *child, 0);
    }
    return child_value();
}

bool list_body::record::is_blank() const {
    return !of.kind && lives.empty() && moved_at == list_version() && (!child || of.child->vacant(child_value()));
}

void list_body::record::touched(header&) {
    of.list->touch();
    // If the program changes the field of an erased element, the element stays erased.
    of.note(*this, changed | (of.order().is_shown(place) ? 0 : unsigned(ended)));
}

undo_log* list_body::record::undo(header&) { return of.list->undo(); }

undeclared_fields* list_body::record::unknown(header& h, bool make) {
    if (!undeclared && make) undeclared = std::make_unique<undeclared_fields>(&h);
    return undeclared.get();
}

header* list_body::record::above() const { return of.list->is_attached() ? &of.list->head() : nullptr; }

std::int64_t list_body::record::now_ms(header&) {
    auto h = above();
    return h ? h->up->now_ms(*h) : 0;
}

std::int64_t list_body::record::lease_ms(header&, std::uint32_t writer, std::uint64_t stamp) {
    auto h = above();
    return h ? h->up->lease_ms(*h, writer, stamp) : never_ms;
}

field_place list_body::record::place_of(header&, unsigned member) { return of.list->place_below(of.child, member); }

bool list_body::record::schema_has(header&, std::string_view type, std::uint32_t id) {
    return of.list->is_attached() && of.list->head().up->schema_has(of.list->head(), type, id);
}
writers const* list_body::record::writer_ids(header&) { return of.writer_ids(); }

void list_body::record::adds_to_value(header&) {
    if (auto h = above()) h->up->adds_to_value(*h);
}

bool list_body::record::is_transactional(header&) { return above() && above()->up->is_transactional(*above()); }

void list_body::record::announced(header&) {
    if (auto h = above()) h->up->announced(*h);
}

list_body::record* list_body::elements::find(unit_id shown) const {
    if (!moved_.empty())
        if (auto it = moved_.find(key(shown)); it != moved_.end()) return it->second;
    auto it = records_.find(key(shown));
    return it == records_.end() ? nullptr : it->second.get();
}

std::optional<std::size_t> list_body::elements::position(unit_id element) const {
    auto const position_in = [&](body const& all) {
        auto it = records_.find(key(element));
        return all.position({it == records_.end() ? element : it->second->place, false});
    };
    auto const found = position_in(order());
    return found ? found : position_in(whole());
}

list_body::record& list_body::elements::record_of(unit_id element, bool* is_new) {
    auto& r = records_[key(element)];
    if (is_new) *is_new = !r;
    if (r) return *r;
    r = std::make_unique<record>(*this, element);
    if (has_value(element)) {
        r->value = order().content(element).view();
        order().write(element, sequence::cell());
    }
    return *r;
}

list_body::record& list_body::elements::reach(unit_id shown, bool* is_new) {
    if (auto r = find(shown)) return *r;
    bool made = false;
    auto& r = record_of(shown, &made);
    // If this turn has inserted the element, add its record to `steps`, so that a rollback deletes the record too.
    if (order().is_new(shown)) note(r, 0, true);
    if (is_new) *is_new = made;
    return r;
}

void list_body::elements::place(record& r, unit_id unit) {
    if (r.was_moved()) moved_.erase(key(r.place));
    r.place = unit;
    if (r.was_moved()) moved_[key(unit)] = &r;
}

void list_body::elements::drop(record& r) {
    place(r, r.element);
    records_.erase(key(r.element));
}

// ---- reading

bytes_view list_body::elements::value_at(std::size_t at) const {
    if (is_listed_ && (*listed_)[at]) return *(*listed_)[at];
    reading const locked(this);
    auto& content = order().units()[std::uint32_t(at)];
    if (!content.is_none()) return content.view();
    auto r = find(order().at(std::uint32_t(at)));
    return r ? bytes_view(r->value) : bytes_view();
}

void* list_body::elements::child_at(std::size_t at, bool makes) {
    reading const locked(this);
    auto const unit = order().at(std::uint32_t(at));
    if (makes) return reach(unit).make_child();
    auto r = find(unit);
    return r && r->child ? r->child_value() : nullptr;
}

/// The value of a field is an empty view at its address.
void list_body::elements::hand_over() {
    auto& old = loops.hand_over();
    auto& kept = *old.kept;
    each(old.from, old.to - old.from, [&](unit_id unit, sequence::cell const& content) {
        if (child) {
            auto& r = reach(unit);
            kept.values.emplace_back(static_cast<char const*>(r.make_child()), 0);
            kept.elements.push_back(r.child);
        } else if (auto* const r = content.is_none() ? find(unit) : nullptr) {
            auto const value = std::make_shared<std::string>();
            value->swap(r->value);
            r->value.reserve(value->capacity());
            r->value = *value;
            kept.values.emplace_back(*value);
            kept.memory.push_back(value);
        } else {
            kept.values.push_back(content.view());
        }
    });
    std::ranges::sort(kept.elements);
    if (!child) kept.memory.push_back(order().relocate(old.from, old.to - old.from));
}

void list_body::elements::leave_list(owner& refusing) {
    no_list_ = std::make_unique<no_list>();
    no_list_->head = {&refusing, 0, header::frozen};
    list = &no_list_->field;
    list->attach(no_list_->head, 0);
    for (auto& [unit, r] : records_) r->undeclared.reset(); // their types belong to the space
}

// ---- changes of this turn -------------------------------------------------------------------------------------------

void list_body::elements::note(record& r, unsigned mark, bool is_new) {
    if (!(r.marks & record::noted)) {
        steps.push_back({&r, r.place, r.moved_at, r.set_at, r.value, is_new});
        r.marks = record::noted | (order().is_new(r.element) ? unsigned(record::fresh) : 0);
    }
    r.marks |= mark;
}

void list_body::elements::insert(std::size_t at, std::span<sequence::cell const> cells) {
    order().insert(std::uint32_t(at), cells.data(), cells.size());
}

void list_body::elements::erase(std::size_t at, std::size_t count) {
    if (!records_.empty())
        each(at, count, [&](unit_id unit, sequence::cell const&) {
            auto r = find(unit);
            if (!r) return;
            if (r->child) child->drop_ephemerals(r->child_value());
            note(*r, record::ended);
            r->lives.collect(seen_);
        });
    order().erase(std::uint32_t(at), std::uint32_t(count));
}

void list_body::elements::move(std::size_t from, std::size_t to) {
    bool is_new = false;
    auto& r = reach(order().at(std::uint32_t(from)), &is_new);
    note(r, record::moved, is_new);
    r.lives.collect(seen_);
    sequence::cell const none;
    order().erase(std::uint32_t(from), 1);
    order().insert(std::uint32_t(to), &none, 1);
    place(r, order().at(std::uint32_t(to)));
}

void list_body::elements::set(std::size_t at, bytes_view value) {
    std::string copy(value); // `value` may point into this element's old value, which reach() frees
    bool is_new = false;
    auto& r = reach(order().at(std::uint32_t(at)), &is_new);
    note(r, record::set, is_new);
    r.value = copy;
}

void list_body::elements::rollback() {
    order().rollback();
    next_entry.reset();
    for (auto& s : steps) {
        auto& r = *s.of;
        if (r.marks & record::changed) {
            child->rollback(r.child_value());
            r.child->dirty = 0;
        }
        place(r, s.place);
        if (r.marks & record::fresh || (kind && s.is_new)) {
            if (kind && order().is_shown(r.element)) order().write(r.element, sequence::cell(s.value));
            drop(r);
            continue;
        }
        r.value = s.value;
        r.marks = 0;
    }
    steps.clear();
    seen_ = {};
}

// ---- deadlines ------------------------------------------------------------------------------------------------------

void list_body::elements::end(expiry_walk& e) {
    std::vector<record*> all;
    all.reserve(records_.size());
    for (auto& [unit, r] : records_) all.push_back(r.get());
    for (std::size_t k = 0; k < all.size(); ++k) {
        // The records are scattered in memory, so load the next ones into the cache early.
        if (k + 16 < all.size()) __builtin_prefetch(all[k + 16]);
        if (k + 8 < all.size()) __builtin_prefetch(all[k + 8]->child);
        if (all[k]->child && !all[k]->lives.empty()) end(*all[k], e);
    }
}

/// Erases the element if it has expired and its erase is due. Until then, the element keeps its position. An element
/// that the current turn has changed is not erased.
void list_body::elements::end(record& r, expiry_walk& e) {
    ++e.looked;
    e.set_by.clear();
    auto deadline = child->deadline_ms(r.child_value(), &e.set_by);
    if (deadline > e.now_ms || !e.goes_at_ms || r.marks) {
        e.next_ms = std::min(e.next_ms, deadline);
        return child->end(r.child_value(), e);
    }
    e.expired = e.expired || deadline > e.since_ms;
    auto goes = e.goes_at_ms(deadline, e.set_by, false);
    if (goes <= e.now_ms && seen_.size() + r.lives.size() > writers_erased_max) goes = e.now_ms + pause_ms;
    if (goes > e.now_ms || e.erased == e.erase_max) {
        e.next_ms = std::min(e.next_ms, goes);
        return;
    }
    ++e.erased;
    list->erase(*position(r.element));
}

// ---- the rest -------------------------------------------------------------------------------------------------------

/// Shows the element at its place if a change keeps it alive. Removes its record if its marker was freed.
void list_body::elements::show_or_hide(record& r) {
    if (!order().is_there(r.place)) {
        copies_.reset();
        return drop(r);
    }
    note_for_snapshots(r);
    bool is_alive = !r.lives.empty();
    r.is_doomed = r.is_doomed && !is_alive;
    if (r.is_blank() || is_alive == order().is_shown(r.place)) return;
    is_alive ? order().show(r.place, sequence::cell()) : order().hide(r.place);
}

void list_body::elements::fold(folded_runs const& d) {
    for (auto& [unit, r] : records_)
        if (r->child) child->fold(r->child_value(), d);
}

void list_body::elements::sweep(tombstone_walk& w) {
    for (auto& [unit, r] : records_) {
        auto const trees = w.trees.size(), registers = w.with_losers.size();
        if (r->child) child->sweep(r->child_value(), w);
        if (!r->lives.empty()) continue;
        w.trees.resize(trees); // a change would bring the element back
        w.with_losers.resize(registers);
    }
}

/// A value keeps its record, which tells an old copy that the element is erased. Its blank is later than any value.
void list_body::elements::free_erased(tombstone_walk& w) {
    auto const blank = kind ? register_ops::zero_of(kind) : bytes_view();
    order();
    std::vector<record*> due;
    for (auto& [unit, r] : records_) {
        bool const has_content = kind ? r->value != blank : r->child && !child->vacant(r->child_value());
        if (!has_content || !r->lives.empty() || order().is_shown(r->place)) continue;
        if (w.seen_by && r->is_doomed) due.push_back(r.get());
        if (!w.seen_by) ++w.found;
        r->is_doomed = !w.seen_by;
    }
    if (due.empty()) return;
    w.found += due.size();
    changing();
    frozen.reset();
    copies_.reset();
    for (auto* const r : due) {
        if (!kind) {
            drop(*r);
            continue;
        }
        r->value = blank;
        r->set_at = r->set_at.next(0);
    }
}

void list_body::elements::each_slot(slot_set& s) const {
    (lacks_history ? order() : whole()).each_slot(s);
    for (auto& [unit, r] : records_) {
        r->lives.each([&](dot d) { s.add(d.slot()); });
        if (r->child) child->each_slot(r->child_value(), s);
    }
}

std::size_t list_body::elements::weigh() const {
    std::size_t bytes = 32 + order_.weigh() + seen_.size() * 16;
    for (auto& s : steps) {
        bytes += 96 + s.of->value.size();
        if (s.of->marks & record::changed) bytes += child->weigh(s.of->child_value());
    }
    return bytes;
}

bool list_body::elements::is_mostly_markers() const {
    return kind && !is_listed_ && records_.empty() && order_.insertion_count() / 16 > size();
}

std::size_t list_body::elements::marker_bytes() const { return is_mostly_markers() ? heap_bytes() : 0; }

std::size_t list_body::elements::heap_bytes() const {
    reading const locked(this);
    auto bytes = sizeof *this + (unread_ ? unread_->bytes.size() : 0) + order_.heap_bytes() +
                 steps.capacity() * sizeof(step) + (records_.bucket_count() + moved_.bucket_count()) * 17 +
                 early_.size() * 200;
    if (copies_) bytes += sizeof *copies_ + copies_->bytes + copies_->changed.capacity() * sizeof(unit_id);
    if (frozen) bytes += static_cast<elements const&>(*frozen).heap_bytes();
    // Measures at most 512 records and uses their average for the rest, because each one costs a cache miss.
    std::size_t measured = 0, below = 0;
    for (auto& [unit, r] : records_) {
        below += r->value.capacity() + r->lives.heap_bytes() +
                 (r->child ? sizeof(header) + child->size() + 16 + child->heap_bytes(r->child_value()) : 0);
        if (++measured == 512) break;
    }
    return bytes + (measured ? records_.size() * (sizeof(record) + 16 + below / measured) : 0);
}

} // namespace dunlin
