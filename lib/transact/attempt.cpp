#include "attempt.hpp"
#include "../../net/explain.hpp"
#include "../../net/system/rare_path.hpp"
#include "../snapshot.hpp"
#include "../space/core/schema/schema.hpp"
#include "kept_result.hpp"

namespace dunlin::transacting {

using deciding::standing_of_reads;

/// No run may see a deadline as open that an earlier one has seen as passed.
attempt::attempt(std::shared_ptr<flights> shared, space main, terms given)
    : shared_(std::move(shared)), main_(std::move(main)), terms_(std::move(given)),
      now_ms_(std::max(main_.body()->now_ms(), shared_->feed->log().head().time_ms)),
      seen_{.position = shared_->feed->window().last()} {}

void attempt::close() {
    if (std::exchange(is_closed_, true)) return;
    for (auto const& [name, one] : copies_) one->close();
    for (auto const& [name, one] : spaces_) one->listener = nullptr;
    terms_.turn.reset();
    if (terms_.report) places_ = terms_.report->places();
    terms_.report.reset();
}

void attempt::will_change(private_copy& one) {
    if (terms_.is_read_only)
        throw_bad_call("this transaction is read-only, so it cannot change " + printable(one.type.name) + " '" +
                       printable(one.get().key) + "'");
    has_changed_ = true;
    ++first_changes_;
    if (terms_.report) lose({loss::cause::change});
    if (one.class_name) changes_[one.class_name].note(one);
}

bool attempt::is_at_node_of(space const& any) const {
    return rules::insider::node_of(any).lock() == rules::living_node(main_);
}

// ---- what was read

std::uint64_t attempt::name_in(std::string_view place, std::string_view type, char what, bytes_view more) {
    std::string text;
    text.reserve(place.size() + type.size() + more.size() + 3);
    return hash64(text.append(place).append(1, '\0').append(type).append({'\0', what}).append(more)) | 1;
}

std::string attempt::place_of(query_scope const& in) {
    auto name = rules::name_of(in);
    if (!in.shards() && in.in().body()->context().setup.is_shard) name.resize(name.rfind('#'));
    return name;
}

std::string attempt::type_of(std::uint64_t name) const {
    for (auto const* const all : {&read_types_, &queried_types_})
        if (auto const it = all->find(name); it != all->end()) return it->second;
    return {};
}

bool attempt::note_read(std::uint64_t name, std::string const& type, std::uint64_t after) {
    if (terms_.report || !read_types_.emplace(name, type).second) return false;
    seen_.reads.push_back({name, after});
    return true;
}

void attempt::count_read() {
    if (terms_.report || ++counted_reads_ <= reads_max) return;
    if (terms_.may_become_report && !has_changed_) lose({loss::cause::many_reads});
    throw boost::system::system_error(
        reworded(node_errc::turn_too_large,
                 "a transaction that changes something reads at most 10,000 objects; divide the work"));
}

void attempt::note_deadline(object const& o) {
    if (terms_.report || !(o.made_by()->may_end() || o.undeclared()) || !o.live()) return;
    auto const deadline = o.made_by()->deadline_ms(o.value());
    if (deadline <= now_ms_)
        seen_.since_ms = std::max(seen_.since_ms, deadline);
    else
        seen_.until_ms = std::min(seen_.until_ms, deadline);
}

void attempt::note_place(query_scope const& in) {
    if (!std::ranges::count(places_, rules::name_of(in), rules::name_of)) places_.push_back(in.within(nullptr));
}

awaitable<void> attempt::cover(query_scope in) {
    auto const report = terms_.report;
    bool const is_covered = co_await report->cover(in);
    if (!rare_path<"report: it has a place">(is_covered)) lose({loss::cause::further_place});
    seen_.position = report->position();
    now_ms_ = report->moment().time_ms;
    advance();
}

void attempt::lose_if_unpinned(boost::system::system_error const& e) {
    if (terms_.report && e.code() == node_errc::conflict) lose({loss::cause::lost_pin});
}

void attempt::lose(loss why) {
    if (!lost_) lost_ = why;
    throw boost::system::system_error(node_errc::conflict);
}

void attempt::advance() {
    if (is_closed_) throw_bad_call("this transaction has ended; await all its calls before its function returns");
    if (lost_) lose(*lost_);
    if (terms_.report) return;
    auto const& log = shared_->feed->log();
    auto const& window = log.window();
    for (auto const& one : followed_)
        if (one->at > flight::stage::committed)
            lose({loss::cause::commit, std::ranges::find(seen_.reads, one->id, &deciding::read_name::after)->name});
    auto const time_ms = log.head().time_ms;
    if (rare_path<"commit: an object has expired meanwhile">(std::max(time_ms, seen_.since_ms) >= seen_.until_ms))
        lose({loss::cause::commit});
    if (window.last() == seen_.position) return;
    auto found = window.check(seen_.reads, seen_.position);
    if (found.is != standing_of_reads::conflict && !seen_.queries.empty())
        found = window.check(seen_.queries, seen_.position);
    bool const has_read = !seen_.reads.empty() || !seen_.queries.empty();
    if (has_read && (found.is == standing_of_reads::conflict || found.is == standing_of_reads::too_old))
        lose({loss::cause::commit, found.name});
    seen_.position = window.last();
    for (auto& one : seen_.reads)
        if (one.after && window.has(one.after)) one.after = 0;
    std::erase_if(followed_, [&](auto const& one) { return window.has(one->id); });
}

// ---- copies

std::shared_ptr<copied_space> const& attempt::space_of(query_scope const& in, std::string const& key) {
    auto const name = in.storage().space_of(in, key);
    auto& found = spaces_[name];
    if (found) return found;
    note_place(in);
    if (auto& known = *shared_->spaces[name].schema; !known.kinds().peers)
        known.share(nullptr, main_.body()->context().setup.program);
    return found = std::make_shared<copied_space>(copied_space{
               name, shared_->spaces[name].schema, main_.body()->context().setup.threads, is_closed_ ? nullptr : this});
}

pinned attempt::copy_from(std::shared_ptr<copied_space> const& from, struct_ops const& type, std::string const& key,
                          std::string const& state) {
    auto& known = shared_->spaces[from->name];
    if (known.declared.insert(&type).second) {
        for (auto const& line : schema_lines(type)) known.schema->add_line(line);
        if (type.members().empty() || type.has_lives()) known.schema->kinds().add(type.name(), erase_wins::name(), "I");
    }
    auto made = private_copy::make(from, type, key, state, now_ms_);
    if (!made.is_empty()) return made;
    known.lines = 0; // another holder had as many lines, but not the same
    lose({loss::cause::commit});
}

attempt::copy& attempt::adopt(query_scope const& in, std::string const& type, struct_ops const* declared,
                              std::string const& key, std::string const& state) {
    auto const& from = space_of(in, key);
    auto const& ops = declared ? *declared : *from->schema->named(type).ops;
    auto const place = place_of(in);
    copy one{copy_from(from, ops, key, state), in.within(nullptr)};
    one->name = name_in(place, type, 'o', key);
    if (one->type.is_transactional) one->class_name = name_in(place, type, 't');
    note_deadline(one->get());
    // A value that may expire is checked with each change, because it may have expired on another clock.
    for (auto const& m : ops.members())
        if (m.is_guarded() && one.object.exists() && !(m.rules->is_unique && ops.may_end()))
            one.checked[m.id] = rules::guarded_state(one->get(), m);
    auto const name = one->name;
    return copies_.insert_or_assign(name, std::move(one)).first->second;
}

flight::version attempt::take(copied_space const& from, fetched_object found) {
    auto& known = shared_->spaces[from.name];
    if (!found.lines.empty()) {
        known.lines = 0;
        known.committed.clear();
    }
    for (decoder each(found.lines); !each.done(); ++known.lines) known.schema->add_line(each.bytes());
    return {found.common, std::move(found.state)};
}

awaitable<flight::version> attempt::fetch(query_scope in, std::string type, std::string key) {
    auto const from = space_of(in, key);
    fetch_request r{seen_.position, std::move(type), std::move(key), shared_->spaces[from->name].lines};
    if (terms_.report) r.pin = terms_.report->moment().pin;
    auto found = in.shards() || in.executor() != executor() ? std::nullopt : fetch_at_once(in.in(), *shared_->feed, r);
    try {
        if (!found) found = co_await fetch_object(main_, std::move(in), std::move(r));
    } catch (boost::system::system_error const& e) {
        lose_if_unpinned(e);
        throw;
    }
    co_return take(*from, std::move(*found));
}

/// Null unless this run has read the object before.
attempt::copy* attempt::known_copy(query_scope const& in, std::string const& type, struct_ops const* declared,
                                   std::string const& key, std::uint64_t name) {
    auto const it = copies_.find(name);
    if (it == copies_.end()) return nullptr;
    auto const& one = it->second;
    if (!declared || one->type.ops == declared || one->type.ops->has_layout_of(*declared)) return &it->second;
    if (auto const all = changes_.find(one->class_name);
        all != changes_.end() && std::ranges::count(all->second.all(), one.operator->()))
        throw_bad_struct("two structs of this program have the public name '" + type + "'");
    auto const state = one->state();
    one->close();
    return &adopt(in, type, declared, key, state);
}

/// `sent`: the undecided commit whose result it is.
attempt::copy& attempt::read_copy(query_scope const& in, std::string const& type, struct_ops const* declared,
                                  std::string const& key, std::uint64_t name, flight::version const& found,
                                  std::shared_ptr<flight> const& sent) {
    count_read();
    auto& from = *space_of(in, key);
    note_read(name, type, sent ? sent->id : 0);
    if (rare_path<"commit: it follows an undecided one">(sent != nullptr)) followed_.push_back(sent);
    if (from.common && *from.common != found.common) lose({loss::cause::commit, name});
    from.common = found.common;
    return adopt(in, type, declared, key, sent ? private_copy::of(found.copy).state() : found.state);
}

bool attempt::must_queue_for(std::uint64_t name) const {
    return seen_.reads.empty() && !terms_.turn && terms_.with_flights != manner::ignores && shared_->has_line(name);
}

std::shared_ptr<flight> attempt::flight_to(std::uint64_t name) const {
    return terms_.with_flights == manner::ignores ? nullptr : shared_->writing(name);
}

bool attempt::is_unchanged_since(std::uint64_t name, std::uint64_t position) const {
    std::array<deciding::read_name, 1> const own{{{name}}};
    return shared_->feed->window().check(own, position).is == standing_of_reads::current;
}

pinned attempt::copy_at_once(query_scope const& in, struct_ops const& type, std::string const& key) {
    if (terms_.report || !erased_.empty() || in.shards() || in.in().body()->context().setup.is_shard ||
        in.executor() != executor() || !is_at_node_of(in.in()) || &type == &struct_of<kept_result>())
        return {};
    auto const name = name_in(place_of(in), type.name(), 'o', key);
    if (must_queue_for(name)) return {};
    in.storage().declare(in, type);
    advance();
    if (auto const* const known = known_copy(in, type.name(), &type, key, name)) return known->object;
    if (flight_to(name) || !is_unchanged_since(name, seen_.position)) return {};
    auto const from = space_of(in, key);
    fetch_request const r{seen_.position, type.name(), key, shared_->spaces[from->name].lines};
    auto found = fetch_at_once(in.in(), *shared_->feed, r);
    if (!rare_path<"commit: a read needs no wait">(found.has_value())) return {};
    return read_copy(in, type.name(), &type, key, name, take(*from, std::move(*found)), nullptr).object;
}

awaitable<attempt::copy*> attempt::copy_of(query_scope in, std::string type, struct_ops const* declared,
                                           std::string key) {
    constexpr int fetches_max = 3;
    auto const kept = shared_from_this();
    if (!is_at_node_of(rules::space_beside(in)))
        throw_bad_call("this space belongs to a different node than the transaction");
    if (!in.shards() && in.in().body()->context().setup.is_shard) in = co_await rules::scope_of(in.in());
    auto const name = name_in(place_of(in), type, 'o', key);
    if (declared == &struct_of<kept_result>()) main_.body()->type_of(*declared, true);
    if (declared && in.executor() == main_.executor()) in.storage().declare(in, *declared);
    if (terms_.report) {
        co_await cover(in);
        auto const old = co_await fetch(in, type, key);
        advance();
        co_return &adopt(in, type, declared, key, old.state);
    }
    if (must_queue_for(name)) {
        if (terms_.shares_thread) lose({loss::cause::line, name});
        terms_.turn = co_await shared_->take_turn(name, terms_.deadline);
    }

    std::optional<flight::version> found;
    for (std::uint64_t fetches = 0, fetched_at = 0;;) {
        advance();
        if (auto* const known = known_copy(in, type, declared, key, name)) co_return known;
        auto const sent = flight_to(name);
        if (sent && (terms_.with_flights == manner::waits || sent->objects.at(name).copy.is_empty())) {
            auto const has_ended = [&] { return sent->at != flight::stage::sent; };
            bool const is_decided = co_await shared_->feed->until(has_ended, terms_.deadline);
            if (is_decided) continue;
            note_read(name, type);
            lose({loss::cause::own_flight, name});
        }
        if (sent) co_return &read_copy(in, type, declared, key, name, sent->objects.at(name), sent);
        if (found && is_unchanged_since(name, fetched_at))
            co_return &read_copy(in, type, declared, key, name, *found, nullptr);
        if (++fetches > fetches_max) {
            note_read(name, type);
            lose({loss::cause::commit, name});
        }
        fetched_at = seen_.position;
        found = co_await fetch(in, type, key);
    }
}

/// A report may read more than fits into memory, and has no changes to remember.
awaitable<pinned> attempt::open_copy(query_scope in, struct_ops const& type, std::string key) {
    if (!erased_.empty()) co_await cascade();
    auto const* const found = co_await copy_of(std::move(in), type.name(), &type, std::move(key));
    auto object = found->object;
    if (terms_.report) copies_.erase((*found)->name);
    co_return object;
}

/// It does not check an object of an ordinary type.
awaitable<pinned> attempt::find(query_scope in, struct_ops const& type, std::string key) {
    if (auto const* const own = type.is_transactional() ? nullptr : own_ordinary(in, type.name(), key))
        co_return own->object.exists() ? own->object : pinned();
    auto found = type.is_transactional() ? copy_at_once(in, type, key) : pinned();
    if (found.is_empty()) {
        auto finding = type.is_transactional() ? open_copy(in, type, key) : in.storage().find(in, type, key);
        found = co_await std::move(finding);
    }
    if (found.is_empty() || !found.exists()) co_return pinned();
    co_return type.is_transactional() ? found : snapshot_or_nothing(found);
}

void attempt::allow_unchecked(char const* call) const {
    throw_bad_call(std::string(call) + " is not possible in a transaction; use the rows or the page() of a query");
}

pinned attempt::add(struct_ops const& type, std::string const& key) {
    advance();
    return adopt(main_, type.name(), &type, key, {}).object;
}

void attempt::create(copy& missing) {
    missing->create(shared_->random());
    missing.checked.clear();
}

} // namespace dunlin::transacting
