// Keeps the indexes up to date when objects change. indexes_stored.cpp uses the file, and indexes_queries.cpp answers.
#include "../../../crdt/type/index_values.hpp"
#include "../../../net/system/rare_path.hpp"
#include "../../error.hpp"
#include "indexed_type.hpp"
#include <algorithm>

namespace dunlin {

field_index::field_index(space_parts const& parts, indexed_type& type, index_shape fields,
                         std::function<void()> progressed)
    : of(type), shape(std::move(fields)), title(index_title(definition_of(shape, *type.type.ops))),
      builder(parts, type.type, shape, std::move(progressed)), stored(parts, type.type, shape, builder, type.version),
      sets(shape, parts.context.setup.thresholds.index_set_elements) {
    for (auto const* some : {&shape.fields, &shape.filters})
        for (auto const& field : *some)
            members |= field.term == term_kind::unique_name ? struct_ops::all_members : struct_ops::bit(field.number);
}

indexes::indexes(space_parts const& parts)
    : space_(parts), context_(parts.context), objects_(parts.objects), bytes_max_(context_.setup.memory_bytes / 2),
      timer_(context_.make_timer()), timer_at_ms_(never_ms) {}
indexes::~indexes() = default;

field_index& indexes::of(object_type& type, index_shape const& shape) {
    if (!type.indexes) {
        all_.push_back(std::unique_ptr<indexed_type>(
            new indexed_type{type, {}, load_queue(context_.setup.thresholds.index_loads)}));
        type.indexes = all_.back().get();
    }
    auto const is_storable = [](index_shape const& s) {
        return std::ranges::all_of(s.fields, &indexed_field::is_storable) &&
               std::ranges::all_of(s.filters, &indexed_field::is_storable);
    };
    auto& all = type.indexes->all;
    for (auto& x : all)
        if (is_same_index(x->shape, shape) && is_storable(x->shape) == is_storable(shape)) return *x;
    auto const progressed = [this, &all, at = all.size()] { answer_soon(*all[at]); };
    return *all.emplace_back(std::make_unique<field_index>(space_, *type.indexes, shape, progressed));
}

bool indexes::exists(field_index const& x) { return x.wanted || x.builder.is_kept(); }

index_shape const& indexes::shape_of(field_index const& x) { return x.shape; }

std::string const& indexes::title_of(field_index const& x) { return x.title; }

field_index* indexes::find(object_type const& type, std::string_view field) const {
    if (type.indexes)
        for (auto& x : type.indexes->all) {
            auto const& [fields, filters, is_counted, examined] = x->shape;
            if (fields.size() == 1 && filters.empty() && !is_counted && !has_elements(*fields[0].type) &&
                fields[0].term == term_kind::value && type.ops->at_offset(fields[0].offset).name == field)
                return x.get();
        }
    return nullptr;
}

// ---- changes

void indexes::changed(object const& o, std::uint64_t members) {
    if (o.made_by() != o.type()->ops) return;
    for (auto& x : o.type()->indexes->all) {
        x->stored.changed(o);
        if (x->newer) x->newer->emplace(o.key);
        if (x->is == field_index::none) {
            auto const few = x->is_watched ? x->sets.follow(o) : std::nullopt;
            if (x->is_watched && !few) read_terms(x->shape, o, scratch_);
            note_change(*x, o.key, few ? few->added : scratch_);
        } else if (x->is == field_index::reading || (members & x->members) || o.type()->may_end ||
                   !x->rows.is_held(o.key)) {
            take(*x, o);
        }
    }
}

void indexes::evicted(object const& o) {
    for (auto& x : o.type()->indexes->all) {
        x->stored.evicted(o);
        x->sets.forget(o.key);
        if (o.is_pointed_at) x->rows.forget_target(o.key);
    }
}

void indexes::add_terms(object const& o, row_terms& to) {
    if (o.made_by() != o.type()->ops) return;
    to.version = ++o.type()->indexes->version;
    for (auto& x : o.type()->indexes->all) {
        x->stored.saved(o);
        if (!x->builder.is_kept()) continue;
        read_terms(x->shape, o, saved_terms_);
        to.add(x->builder.definition_hash(), saved_terms_);
    }
}

/// Watches look at the recent changes, and read their page again only if one of them may matter.
void indexes::note_change(field_index& x, bytes_view key, object_terms const& terms) {
    constexpr std::size_t recent_max = 64, values_max = 64;
    moved_ = moved_ || !x.waiting.empty();
    if (!x.is_watched) {
        // The change is not looked at, but a later watch must notice when its object expires.
        if (x.of.type.may_end) x.next_end_ms = std::numeric_limits<std::int64_t>::min();
        return x.all_moved();
    }
    x.next_end_ms = std::min(x.next_end_ms, terms.ends_ms);
    if (terms.values.size() > values_max) return x.all_moved();
    ++x.version;
    x.recent.push_back({std::string(key), terms});
    if (x.recent.size() > recent_max) x.recent.pop_front();
}

// ---- the copy in memory

template <class Change> bool indexes::change_rows(field_index& x, Change f) {
    auto const before = x.rows.bytes();
    bool const moved = f(x.rows);
    bytes_ += x.rows.bytes() - before;
    objects_.count_feature_bytes(x.rows.bytes() - before);
    return moved;
}

/// Returns true if a query may see a difference.
bool indexes::put(field_index& x, bytes_view key, object_terms const& terms, bool held) {
    bool const may_be_hidden = terms.ends_ms != never_ms || !terms.is_certain;
    if (auto const now = may_be_hidden ? context_.now_ms() : 0;
        may_be_hidden && (terms.ends_ms <= now || terms.values.empty())) {
        x.hidden_ms = std::max(x.hidden_ms, std::min(terms.ends_ms, now));
        return change_rows(x, [&](object_index& rows) { return rows.erase(key); });
    }
    return change_rows(x, [&](object_index& rows) { return rows.put(key, terms, held); });
}

void indexes::take_all_terms(field_index& x, object const& o) {
    read_terms(x.shape, o, scratch_);
    bool const held = std::ranges::any_of(x.shape.fields, [&](indexed_field const& one) {
        return !one.is_key() && one.type->live(static_cast<char const*>(o.value()) + one.offset);
    });
    // While the copy is not whole, watches read the file, where any change may matter.
    if (put(x, o.key, scratch_, held) || x.is != field_index::whole) note_change(x, o.key, scratch_);
}

void indexes::take(field_index& x, object const& o) {
    auto const size = x.rows.size();
    auto const few = x.is == field_index::whole ? x.sets.follow(o) : std::nullopt;
    if (!few || !x.rows.is_held(o.key)) {
        take_all_terms(x, o);
    } else if (!few->added.values.empty() || !few->removed.values.empty()) {
        change_rows(x, [&](object_index& rows) { return rows.change(o.key, *few), true; });
        note_change(x, o.key, few->added);
    }
    if (bytes_ > bytes_max_) return give_up_memory(x);
    if (x.rows.size() <= size || x.stays || x.rows.size() / 2 <= rows_paid_for(x)) return;
    if (!rare_path<"index: it outgrows its copy in memory">(x.builder.is_built())) return;
    x.unpaid_rows = x.rows.size();
    discard(x);
}

void indexes::discard(field_index& x) {
    x.is = field_index::none;
    ++x.round;
    x.sets.clear();
    x.newer.reset();
    change_rows(x, [](object_index& rows) {
        rows.clear();
        return true;
    });
    x.all_moved();
    moved_ = true;
}

/// Discards one copy, because the memory limit is exceeded. Prefers one that only counts, because a count can do
/// without it. Then it prefers one that the file can replace, and then one that is still being read. Otherwise it takes
/// `x`.
void indexes::give_up_memory(field_index& x) {
    auto const need_of = [](field_index const& i) {
        if (!i.rows.size()) return 4;
        return i.shape.fields.empty() ? 0 : i.builder.is_built() && !i.stays ? 1 : i.is == field_index::reading ? 2 : 3;
    };
    auto victim = &x;
    for (auto& t : all_)
        for (auto& other : t->all)
            if (need_of(*other) < need_of(*victim)) victim = other.get();
    victim->too_many_rows = victim->rows.size();
    victim->is_large = true;
    victim->work = 0;
    discard(*victim);
    may_use_file(*victim) ? answer_soon(*victim) : refuse(*victim, why_it_has_no_room(*victim), true);
}

/// Removes the rows of expired objects. If an object may still exist after the time in its row, its row is computed
/// again.
void indexes::look_at_ends(field_index& x) {
    auto now = context_.now_ms();
    if (now < x.stored.patched_ms() && x.of.type.may_end) { // the patches of uncertain objects are from a later time
        x.stored.begin_anew();
        x.next_end_ms = now;
    }
    if (now >= x.next_end_ms && x.is != field_index::whole) {
        x.next_end_ms = never_ms;
        x.all_moved();
    }
    if (x.is == field_index::none) return;
    // If the clock was set back, objects that were left out as expired exist again.
    if (now < x.hidden_ms) {
        if (x.is == field_index::whole) discard(x);
        return;
    }
    for (auto& [ends_ms, name] : x.rows.expired(now)) {
        bytes_view key = name;
        // An object in the turn has changes of an atomic, which may still be undone.
        if (auto o = objects_.find(x.of.type, key); o && !o->in_turn && o->made_by() == x.of.type.ops)
            take(x, *o);
        else if (x.rows.ends_surely(key)) {
            x.hidden_ms = std::max(x.hidden_ms, ends_ms);
            put(x, key, {}, false);
            note_change(x, key, {});
        } else { // the object may still exist: load it to find out
            change_rows(x, [&](object_index& rows) {
                rows.forget_end(key);
                return false;
            });
            load(x.of, key);
        }
        if (x.is == field_index::none) return;
    }
}

void indexes::begin_reading(field_index& x) {
    discard(x);
    x.is = field_index::reading;
    x.lacks = false;
    x.listed = 0;
    x.hidden_ms = std::numeric_limits<std::int64_t>::min();
}

void indexes::end_reading(field_index& x) {
    x.is = field_index::whole;
    x.newer.reset();
    x.all_moved();
    answer(x);
}

// ---- reading all objects of a type

/// The read of the first page is posted, because the caller may be in the middle of a change.
void indexes::list_objects(field_index& x) {
    begin_reading(x);
    list_after(x, -1);
}

void indexes::list_after(field_index& x, std::int64_t after) {
    auto arrived = [this, &x, round = x.round](auto ec, auto const& objects, std::int64_t last, bool end) {
        if (!context_.is_stopped() && x.round == round) page_arrived(x, ec, objects, last, end);
    };
    context_.post([this, &x, round = x.round, after, arrived] {
        if (x.round != round) return;
        // while_alive is needed because stop() may make the page arrive after the space was destroyed.
        space_.lister.list(&x.of.type, after, context_.setup.thresholds.index_page_objects,
                           while_alive(context_.life(), arrived));
    });
}

/// Adds a page of objects to the copy in memory. An object may have changed since the page was read from the file, but
/// the index does not miss that change: either the page has the object from memory, or the object is already queued for
/// loading. A small type is read like this while the file builds its index, so that its query waits for no sync.
void indexes::page_arrived(field_index& x, error_code ec, std::vector<std::shared_ptr<object>> const& objects,
                           std::int64_t last, bool end) {
    auto const round = x.round;
    for (auto& o : objects)
        if (x.round == round) take(x, *o);
    if (x.round != round) return answer_soon(x);
    x.lacks = x.lacks || ec == node_errc::object_unknown;
    if (ec && (ec != node_errc::object_unknown || context_.state.is(rows_stage::mismatched))) {
        discard(x);
        return stall(x, ec);
    }
    if (end) return end_reading(x);
    x.listed += objects.size();
    if (x.listed <= small_rows() || !may_use_file(x)) return list_after(x, last);
    x.is_large = true;
    discard(x);
    answer_soon(x);
}

// ---- changes without entries

void indexes::rows_replaced() {
    for (auto& t : all_) outdated(*t);
    take_stored();
}

void indexes::type_declared(object_type& type) {
    if (type.indexes)
        for (auto& x : type.indexes->all) x->stored.begin_anew(); // the objects have new addresses
    take_stored();
}

void indexes::outdated(object_type& type) {
    if (type.indexes) outdated(*type.indexes);
}

void indexes::outdated(indexed_type& t) {
    t.loads.clear();
    for (auto& x : t.all) {
        discard(*x);
        x->stored.begin_anew();
        x->is_stalled = false;
    }
    hold_no_more();
    if (std::ranges::any_of(t.all, [](auto const& x) { return x->builder.is_kept(); })) load_pending(t);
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

/// Only a copy in memory can show that a delta changes no term.
void indexes::cold_object_changed(object_type& type, std::string_view key, object_change const& change) {
    if (!type.indexes || change.cause != change_cause::entry) return;
    auto const may_move = [&](auto const& x) {
        return (x->is != field_index::none || x->builder.is_kept()) &&
               (type.may_end || (change.members & x->members) || !x->rows.is_held(key));
    };
    if (std::ranges::any_of(type.indexes->all, may_move)) load(*type.indexes, key);
}

/// Loads an object, unless it is already queued or being loaded. One load is enough: the object then has all changes
/// that waited for it. If the loads fall far behind, the deltas of most objects are in their rows, which are stale.
void indexes::load(indexed_type& t, bytes_view key) {
    if (t.loads.contains(key)) return;
    t.loads.add(key);
    auto const& cold = objects_.cold();
    auto const most = context_.setup.thresholds.index_waiting_loads + cold.received.size() + cold.replayed.size();
    if (rare_path<"index: too many objects wait for a load">(t.loads.size() > most)) return outdated(t);
    load_more(t);
}

/// Loads the objects whose rows lack deltas, but are not stale.
void indexes::load_pending(indexed_type& t) {
    if (context_.ended()) return;
    auto const add = [&](std::string const& key) {
        if (!t.loads.contains(key)) t.loads.add(key);
    };
    for (auto const* waiting : {&objects_.cold().received, &objects_.cold().replayed})
        waiting->each_after(-1, [&](auto, pending_deltas::place const& where) {
            if (where.type == t.type.number) add(where.key);
            return true;
        });
    objects_.rows().each_object([&](type_and_key const& name) {
        if (name.type == &t.type) add(name.key);
    });
    load_more(t);
}

void indexes::load_more(indexed_type& t) {
    while (auto next = t.loads.start()) {
        auto arrived = [this, &t, l = *next](error_code ec, object* o) {
            loaded(t, l, ec, o);
            if (o) objects_.unpin(*o);
        };
        objects_.open(t.type, next->key, while_alive(context_.life(), arrived));
    }
}

void indexes::loaded(indexed_type& t, load_queue::load const& l, error_code ec, object* o) {
    if (o && o->in_turn) space_.turns.try_seal();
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
