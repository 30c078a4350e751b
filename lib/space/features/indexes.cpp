// Keeps the indexes up to date when objects change. indexes_queries.cpp answers the queries.
#include "../../../crdt/type/shown_value.hpp"
#include "../../error.hpp"
#include "../core/object/deadlines.hpp"
#include "indexed_type.hpp"
#include <algorithm>

namespace dunlin {

indexes::indexes(space_parts const& parts)
    : context_(parts.context), objects_(parts.objects), turns_(parts.turns), lister_(parts.lister),
      bytes_max_(context_.setup.memory_bytes / 2), timer_(context_.make_timer()), timer_at_ms_(never_ms) {}
indexes::~indexes() = default;

field_index& indexes::of(object_type& type, indexed_fields const& fields) {
    if (!type.indexes) {
        all_.push_back(std::unique_ptr<indexed_type>(new indexed_type{type, {}}));
        type.indexes = all_.back().get();
    }
    for (auto& x : type.indexes->all)
        if (std::ranges::equal(x->fields, fields, {}, &indexed_field::offset, &indexed_field::offset)) return *x;
    std::uint64_t members = 0;
    for (auto const& field : fields) members |= struct_ops::bit(field.number);
    type.indexes->all.push_back(std::unique_ptr<field_index>(new field_index{*type.indexes, fields, members}));
    return *type.indexes->all.back();
}

field_index* indexes::find(object_type const& type, std::string_view field) const {
    if (type.indexes)
        for (auto& x : type.indexes->all)
            if (x->fields.size() == 1 && type.ops->at_offset(x->fields[0].offset).name == field) return x.get();
    return nullptr;
}

// ---- rows

void indexes::count(std::size_t grown) {
    bytes_ += grown;
    objects_.count_feature_bytes(grown);
}

/// Calls f to change a row, and records which positions have changed, for the waiting queries. If a row is added or
/// removed, the positions of all later rows change too.
template <class Change> void indexes::change_row(field_index& x, bytes_view key, Change f) {
    auto place = [&] { return x.waiting.empty() ? field_index::all : x.rows.place(key).value_or(field_index::all); };
    auto before = x.rows.bytes(), from = place();
    bool moved = f(x.rows);
    count(x.rows.bytes() - before);
    if (!moved) return;
    ++x.version;
    moved_ = true;
    auto to = place();
    x.moved_from = std::min({x.moved_from, from, to});
    x.moved_to = std::max({x.moved_to, from, to});
}

void indexes::clear(field_index& x) {
    auto before = x.rows.bytes();
    x.rows.clear();
    count(x.rows.bytes() - before);
    x.all_moved();
}

/// Writes the current value of the object to the index, or removes its row if the object does not exist any more.
bool indexes::put(field_index& x, object const& o) {
    if (!o.shows()) {
        if (o.live()) x.hidden_ms = std::max(x.hidden_ms, std::min(o.fields().deadline_ms(o.value()), o.now_ms()));
        return x.rows.erase(o.key);
    }
    encoder value(std::move(scratch_));
    bool held = false;
    for (auto const& one : x.fields) {
        auto const* const field = static_cast<char const*>(o.value()) + one.offset;
        held = held || one.type->live(field);
        auto const put_to = [&](encoder& out) {
            one.put ? one.put(field, out) : put_shown_value(*one.type, field, out);
        };
        if (&one == &x.fields.back()) {
            put_to(value);
        } else {
            encoder part;
            put_to(part);
            value.bytes(part.view());
        }
    }
    bool surely = held || !o.type->may_end_below;
    auto ends = surely ? o.fields().deadline_ms(o.value()) : next_end_ms(o);
    bool moved = x.rows.put(o.key, value.view(), ends, surely, held);
    scratch_ = value.take();
    return moved;
}

void indexes::take(field_index& x, object const& o) {
    change_row(x, o.key, [&](object_index&) { return put(x, o); });
    if (bytes_ > bytes_max_) give_up_memory(x);
}

/// Drops one index, because the memory limit is exceeded. Prefers one that only counts, because a count can do without
/// it. Then it prefers one that is still being built, because the complete ones are in use. Otherwise it drops `x`.
void indexes::give_up_memory(field_index& x) {
    auto const need_of = [](field_index const& i) {
        return i.fields.empty() && i.rows.size() ? 0 : i.is == field_index::reading ? 1 : 2;
    };
    auto victim = &x;
    for (auto& t : all_)
        for (auto& other : t->all)
            if (need_of(*other) < need_of(*victim)) victim = other.get();
    victim->is = field_index::none;
    ++victim->round;
    clear(*victim);
    refuse(*victim, context_.memory_full(), true);
}

/// Removes the rows of expired objects. If an object may still exist after the time in its row, its row is computed
/// again.
void indexes::look_at_ends(field_index& x) {
    if (x.is == field_index::none) return;
    auto now = context_.now_ms();
    // If the clock was set back, objects that were left out as expired exist again. The index must then be rebuilt.
    if (now < x.hidden_ms) {
        if (x.is == field_index::whole) begin(x);
        return;
    }
    for (auto& [ends_ms, name] : x.rows.expired(now)) {
        bytes_view key = name;
        // An object in the turn has changes of an atomic, which may still be undone.
        if (auto o = objects_.find(x.of.type, key); o && !o->in_turn && o->made_by == x.of.type.ops)
            take(x, *o);
        else if (x.rows.ends_surely(key)) {
            x.hidden_ms = std::max(x.hidden_ms, ends_ms);
            change_row(x, key, [&](object_index& rows) { return rows.erase(key); });
        } else { // the object may still exist: load it to find out
            change_row(x, key, [&](object_index& rows) {
                rows.forget_end(key);
                return false;
            });
            load(x.of, key);
        }
    }
}

void indexes::changed(object const& o) {
    if (o.made_by != o.type->ops) return;
    for (auto& x : o.type->indexes->all)
        if (x->is != field_index::none) take(*x, o);
}

// ---- reading all objects of a type

/// Starts to build the index by reading all objects of its type. The read of the first page is posted, because the
/// caller may be in the middle of a change.
void indexes::begin(field_index& x) {
    x.is = field_index::reading;
    x.lacks = false;
    x.hidden_ms = std::numeric_limits<std::int64_t>::min();
    ++x.round;
    clear(x);
    context_.post([this, &x, round = x.round] {
        if (x.round == round) read_on(x, -1);
    });
}

void indexes::read_on(field_index& x, std::int64_t after) {
    auto arrived = [this, &x, round = x.round](auto ec, auto const& objects, std::int64_t last, bool end) {
        if (!context_.is_stopped() && x.round == round) page_arrived(x, ec, objects, last, end);
    };
    // while_alive is needed because stop() may make the page arrive after the space was destroyed.
    lister_.list(&x.of.type, after, page_objects, while_alive(context_.life(), arrived));
}

/// Adds a page of objects to the index that is being built. An object may have changed since the page was read from the
/// file, but the index does not miss that change: either the page has the object from memory, or the object is already
/// queued for loading.
void indexes::page_arrived(field_index& x, boost::system::error_code ec,
                           std::vector<std::shared_ptr<object>> const& objects, std::int64_t last, bool end) {
    auto const round = x.round;
    for (auto& o : objects)
        if (x.round == round) take(x, *o);
    if (x.round != round) return;
    x.lacks = x.lacks || ec == node_errc::object_unknown;
    if (ec && (ec != node_errc::object_unknown || context_.state.is(rows_stage::mismatched))) {
        x.is = field_index::none;
        refuse(x, ec, false);
        return wake();
    }
    if (!end)
        return context_.post([this, &x, round, last] {
            if (x.round == round) read_on(x, last);
        });
    x.is = field_index::whole;
    x.all_moved();
    answer(x);
}

void indexes::rows_replaced() {
    for (auto& t : all_) outdated(*t);
}

void indexes::outdated(object_type& type) {
    if (type.indexes) outdated(*type.indexes);
}

void indexes::outdated(indexed_type& t) {
    t.loads.clear();
    for (auto& x : t.all) {
        x->is = field_index::none;
        ++x->round;
        clear(*x);
    }
    moved_ = true;
    hold_no_more();
}

void indexes::object_unknown(object_type& type) {
    if (!type.indexes) return;
    for (auto& x : type.indexes->all)
        if (!std::exchange(x->lacks, true)) {
            x->all_moved();
            moved_ = true;
        }
    // The space calls notify() after each entry. But no entry is involved here, so post a call of notify().
    notify_soon();
}

// ---- objects that are not in memory

void indexes::cold_object_changed(object_type& type, std::string_view key, object_change const& change) {
    if (!type.indexes || change.cause != change_cause::entry) return;
    auto& t = *type.indexes;
    bool wanted = false;
    for (auto& x : t.all)
        wanted = wanted || (x->is != field_index::none &&
                            (type.may_end || (change.members & x->members) || !x->rows.is_held(key)));
    if (wanted) load(t, key);
}

/// Loads an object, unless it is already queued or being loaded. One load is enough: the object then has all changes
/// that waited for it.
void indexes::load(indexed_type& t, bytes_view key) {
    if (t.loads.contains(key)) return;
    if (t.loads.size() >= waiting_max) return outdated(t);
    t.loads.add(key);
    load_more(t);
}

void indexes::load_more(indexed_type& t) {
    while (auto next = t.loads.start()) {
        auto arrived = [this, &t, l = *next](boost::system::error_code ec, object* o) {
            loaded(t, l, ec, o);
            if (o) objects_.unpin(*o);
        };
        objects_.open(t.type, next->key, while_alive(context_.life(), arrived));
    }
}

void indexes::loaded(indexed_type& t, load_queue::load const& l, boost::system::error_code ec, object* o) {
    if (o) changed(*o);
    if (!t.loads.is_under_way(l) || context_.is_stopped()) return;
    if (ec && ec != node_errc::object_unknown) {
        t.loads.fail(l); // the next query repeats the load
        hold_no_more();
        for (auto& x : t.all) refuse(*x, ec, false);
        return wake();
    }
    if (ec) object_unknown(t.type);
    t.loads.finish(l);
    if (t.loads.empty()) hold_no_more();
    load_more(t);
    moved_ = true;
    notify();
}

void indexes::hold_no_more() {
    if (!std::exchange(hold_, false)) return;
    context_.post([this] { objects_.pull_refused(); });
}

} // namespace dunlin
