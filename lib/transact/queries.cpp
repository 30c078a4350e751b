// Queries of a transaction: the holders answer without its changes, and the private copies correct that answer.
// Each is recorded when it has ended, because a full page narrows its outline.
#include "../../crdt/type/index_values.hpp"
#include "../../net/explain.hpp"
#include "../../net/system/rare_path.hpp"
#include "../space/core/index/query_answer.hpp"
#include "../space/features/cleanups.hpp"
#include "attempt.hpp"

namespace dunlin::transacting {

namespace {
std::size_t with_more(std::size_t limit, std::size_t more) { return std::min(limit, SIZE_MAX - more - 1) + more + 1; }

std::set<std::string> keys_of(std::vector<private_copy*> const& all) {
    std::set<std::string> keys;
    for (auto const* const one : all) keys.insert(one->get().key);
    return keys;
}

bool is_listed_by(service::keys_request const& r, object const& o) {
    return o.shows() && o.key.starts_with(r.prefix) && o.key > r.after;
}

/// `page` has the first rows behind `after`, and so many that it is full also without the changed objects.
index_page corrected(index_page page, sharding::index_query const& r, std::vector<private_copy*> const& changed) {
    auto const& range = r.range;
    auto const shape = r.index.shape_in(*changed[0]->type.ops);
    index_order const is_before{range.descending};
    auto const is_passed = [&](index_row const& row) { return range.after && !is_before(*range.after, row); };
    auto const row_of = [&](object const& o) { return o.shows() ? selected_row(o, shape, range) : std::nullopt; };
    std::erase_if(page.rows, [keys = keys_of(changed)](index_row const& row) { return keys.contains(row.key); });
    for (auto* const one : changed) {
        auto const old = row_of(one->before()), now = row_of(one->get());
        page.total = page.total + bool(now) - bool(old);
        page.first = page.first + (now && is_passed(*now)) - (old && is_passed(*old));
        if (now && !is_passed(*now)) page.rows.push_back(*now);
    }
    std::ranges::sort(page.rows, is_before);
    if (!range.wants_total) {
        page.first = 0;
        page.total = std::min(page.rows.size(), with_more(rows_needed(range), 0));
    }
    auto const skipped = std::min(range.skip, page.rows.size());
    page.rows.erase(page.rows.begin(), page.rows.begin() + std::ptrdiff_t(skipped));
    page.rows.resize(std::min(range.limit, page.rows.size()));
    page.first += skipped;
    return page;
}

/// A least value cannot be taken out of sums, so the holders leave the changed objects out.
sharding::index_query widened(sharding::index_query r, std::vector<private_copy*> const& changed) {
    r.range.limit = r.range.result == index_result::rows ? with_more(rows_needed(r.range), changed.size())
                                                         : query_answer::groups_max + 1;
    r.range.skip = 0;
    if (r.range.result != index_result::sums) return r;
    auto const keys = keys_of(changed);
    auto const others = std::make_shared<examination>(*r.index.examined);
    auto const not_changed = query_expression::combined(
        query_expression::form::none, {query_expression::among(key_for_query(), {keys.begin(), keys.end()})});
    others->where = {.parts = {not_changed, others->where}};
    r.index.examined = others;
    return r;
}

index_page corrected_groups(index_page const& page, sharding::index_query const& r,
                            std::vector<private_copy*> const& changed) {
    query_answer all(r.index.shape_in(*changed[0]->type.ops), r.range);
    all.add(page);
    for (auto* const one : changed) {
        if (r.range.result != index_result::sums && !all.is_too_large()) all.remove(one->before());
        all.add(one->get());
    }
    return all.finish();
}

void require_exact(index_page const& page) {
    if (!page.exact) throw boost::system::system_error(node_errc::object_unknown);
}

/// Only an examination can show another moment than the present one.
sharding::index_query query_for(struct_ops const& type, service::keys_request const& r) {
    query_wish wish{.examines = true};
    wish.orders.push_back({key_for_query()});
    if (!r.prefix.empty()) wish.where.push_back({query_expression::form::prefix, key_for_query(), {r.prefix}});
    if (!r.after.empty()) wish.where.push_back({query_expression::form::above, key_for_query(), {r.after}});
    wish.page.limit = r.limit;
    auto const plan = plan_query(type, wish);
    return {sharding::index_name::of(type, plan.shape, plan.origin), plan.range};
}

outline both(outline a, outline b) { return outline::combined(outline::form::all, {std::move(a), std::move(b)}); }
} // namespace

class_terms const& attempt::terms_in(query_scope const& in, std::string const& type) const {
    auto const* const ops =
        in.shards() ? service::declared_type(in, type) : in.in().body()->types().registry.named(type).ops;
    if (!ops) throw boost::system::system_error(node_errc::unknown_type, "'" + printable(type) + "'");
    return shared_->terms_of(*ops);
}

std::vector<private_copy*> attempt::changed(query_scope const& in, class_terms const& terms, outline const& where) {
    auto const it = changes_.find(name_in(place_of(in), terms.type().name(), 't'));
    if (it == changes_.end()) return {};
    auto all = it->second.candidates(terms, where);
    std::erase_if(all, [&](auto const* one) {
        return !one->is_changed() || (!in.shards() && one->from().name != in.in().name());
    });
    return all;
}

template <class Result, class Request>
awaitable<Result> attempt::ask_storage(query_scope in, std::string type, Request r) {
    auto there = in.within(nullptr);
    if (!in.shards() && in.executor() == executor() && is_at_position(in.in(), *shared_->feed, seen_.position))
        admit_type(*in.in().body(), type);
    else
        co_await rules::run_at(main_, in.executor(), at_position(there, seen_.position, type));
    try {
        auto found = co_await rules::run_at(main_, in.executor(), service::ask(there, std::move(r)));
        advance();
        co_return found;
    } catch (boost::system::system_error const& e) {
        lose_if_unpinned(e);
        throw;
    }
}

/// An index answers for the present time of its holder. If this run has seen an object that has expired by then, only a
/// scan can answer for the time of the run.
awaitable<index_page> attempt::ask_rows(query_scope in, sharding::index_query r, struct_ops const& type) {
    if (needs_moment(type)) r.moment = terms_.report ? terms_.report->moment() : sharding::query_moment();
    bool const has_times = r.moment && !r.moment->pin;
    auto page = co_await ask_storage<index_page>(in, type.name(), r);
    if (rare_path<"commit: a query keeps the time of its run">(
            has_times && page.since_ms >= std::min(seen_.until_ms, page.until_ms))) {
        r.moment->time_ms = std::max(now_ms_, seen_.since_ms);
        page = co_await ask_storage<index_page>(in, type.name(), r);
    }
    require_exact(page);
    if (!has_times) co_return page;
    seen_.since_ms = std::max(seen_.since_ms, page.since_ms);
    seen_.until_ms = std::min(seen_.until_ms, page.until_ms);
    advance();
    co_return page;
}

/// A holder does not show the undecided commits that this run follows, so it waits for them. Returns the position.
awaitable<std::uint64_t> attempt::begin_query(query_scope in) {
    if (!erased_.empty()) co_await cascade();
    auto const are_decided = [this] { return !std::ranges::count(followed_, flight::stage::sent, &flight::at); };
    if (!are_decided()) co_await shared_->feed->until(are_decided, terms_.deadline);
    advance();
    note_place(in);
    if (terms_.report) co_await cover(in);
    co_return seen_.position;
}

/// `position` is that at which the query has begun.
void attempt::note_query(query_scope const& in, std::string const& type, outline where, std::uint64_t position) {
    constexpr std::size_t outline_bytes_max = 64 << 10;
    if (terms_.report) return;
    where.shorten();
    encoder bytes;
    where.write(bytes);
    outline_bytes_ += bytes.size() + 8;
    if (outline_bytes_ > outline_bytes_max) where = {};
    auto const name = name_in(place_of(in), type, 't');
    deciding::read_query own{name, std::move(where)};
    queried_types_.emplace(name, type);
    auto const& window = shared_->feed->window();
    bool const is_current = position == window.last() ||
                            window.check(std::span(&own, 1), position).is == deciding::standing_of_reads::current;
    own.where.takes_all() ? void(note_read(name, type)) : seen_.queries.push_back(std::move(own));
    if (!is_current) lose({loss::cause::commit, name});
}

std::vector<std::uint64_t> attempt::names_of_value(std::string_view place, struct_ops const& type,
                                                   struct_ops::member const& field, bytes_view value) {
    std::vector<std::uint64_t> all;
    for (auto const& hash : hashes_of_name(field, value))
        all.push_back(name_in(place, type.name(), 'v', hash + field.name));
    return all;
}

/// Beyond some thousand values it reads the whole class, so that a cascade of any size fits into a commit.
awaitable<std::vector<std::string>> attempt::keys_with_any(rules::scoped_field where, std::vector<std::string> values,
                                                           std::size_t limit) {
    auto const& in = where.in;
    auto const& type = *where.type;
    if (!type.is_transactional()) co_return co_await in.storage().keys_with(where, values.at(0), limit);
    advance();
    note_place(in);
    if (terms_.report) co_await cover(in);
    auto const place = place_of(in);
    auto const most = main_.body()->context().setup.thresholds.value_reads;
    if (rare_path<"lookup: it reads a class in place of values">(seen_.reads.size() + values.size() > most))
        note_read(name_in(place, type.name(), 't'), type.name());
    else
        for (auto const& value : values)
            for (auto const name : names_of_value(place, type, *where.member, value)) note_read(name, type.name());
    if (in.executor() == main_.executor()) in.storage().declare(in, type);
    for (auto& value : values) value = sortable_value(where.kind(), std::move(value));
    std::ranges::sort(values);
    auto const& terms = shared_->terms_of(type);
    auto const own = changed(in, terms, terms.one_of(where.indexed(), values));
    conditions equal;
    values.size() == 1 ? equal.add_equal(where.indexed(), values[0]) : equal.add_one_of(where.indexed(), values);
    sharding::index_query asked{{type.name(), {name_of_field(type, where.indexed())}}, equal.plan().range};
    asked.range.limit = limit + own.size();
    asked.range.wants_total = false;
    auto page = co_await ask_rows(in, std::move(asked), type);
    std::vector<std::string> found, now;
    for (auto const changed_keys = keys_of(own); auto& row : page.rows)
        if (!changed_keys.contains(row.key)) found.push_back(std::move(row.key));
    for (auto const* const one : own) {
        auto const& o = one->get();
        now.clear();
        add_terms_of(where.indexed(), *o.made_by(), o.key, o.value(), now);
        if (o.shows() && std::ranges::binary_search(values, now.at(0)) &&
            where.has_value(o, plain_value(where.kind(), now[0])))
            found.push_back(o.key);
    }
    found.resize(std::min(found.size(), limit));
    co_return found;
}

/// Without a total, no object behind the next row matters. So it asks for that row too.
awaitable<index_page> attempt::ask(query_scope in, sharding::index_query r) {
    auto const position = co_await begin_query(in);
    auto const& terms = terms_in(in, r.index.type);
    auto where = terms.of(r);
    auto const limit = r.range.limit;
    bool const ends_early = r.range.result == index_result::rows && !r.range.wants_total && !terms_.report;
    if (ends_early) r.range.limit = with_more(limit, 0);
    auto const own = changed(in, terms, where);
    auto asking = ask_rows(in, own.empty() ? r : widened(r, own), terms.type());
    auto page = co_await std::move(asking);
    if (!own.empty())
        page =
            r.range.result == index_result::rows ? corrected(std::move(page), r, own) : corrected_groups(page, r, own);
    if (ends_early) {
        auto const* const next = page.rows.size() > limit ? &page.rows.back() : nullptr;
        where = both(std::move(where), terms.between_rows(r, r.range.after ? &*r.range.after : nullptr, next));
        page.total = std::min(page.total, page.first + page.rows.size());
        if (next) page.rows.pop_back();
    }
    note_query(in, r.index.type, std::move(where), position);
    co_return page;
}

awaitable<key_page> attempt::ask(query_scope in, service::keys_request r) {
    if (r.with_objects) allow_unchecked("a listing as JSON");
    auto const& terms = terms_in(in, r.type);
    key_page page;
    if (needs_moment(terms.type())) {
        auto asked = query_for(terms.type(), r);
        asked.range.wants_total = false;
        auto found = co_await ask(in, std::move(asked));
        page.has_more = found.has_more();
        for (auto& row : found.rows) page.keys.push_back(std::move(row.key));
        co_return page;
    }
    auto const position = co_await begin_query(in);
    auto where = terms.of(r);
    auto const own = changed(in, terms, where);
    auto wider = r;
    wider.limit = with_more(r.limit, own.size());
    page = co_await ask_storage<key_page>(in, r.type, wider);
    std::erase_if(page.keys, [all = keys_of(own)](std::string const& key) { return all.contains(key); });
    for (auto const* const one : own)
        if (is_listed_by(r, one->get())) page.keys.push_back(one->get().key);
    std::ranges::sort(page.keys);
    if (page.keys.size() > r.limit) where = both(std::move(where), terms.up_to_key(page.keys[r.limit]));
    page.has_more = page.has_more || page.keys.size() > r.limit;
    page.keys.resize(std::min(page.keys.size(), r.limit));
    note_query(in, r.type, std::move(where), position);
    co_return page;
}

awaitable<std::size_t> attempt::ask(query_scope in, service::count_request r) {
    auto const& terms = terms_in(in, r.type);
    if (needs_moment(terms.type())) {
        r.limit = 0;
        auto asked = query_for(terms.type(), r);
        auto const found = co_await ask(in, std::move(asked));
        co_return found.total;
    }
    auto const position = co_await begin_query(in);
    auto sum = co_await ask_storage<std::size_t>(in, r.type, r);
    auto where = terms.of(r);
    for (auto* const one : changed(in, terms, where))
        sum = sum + is_listed_by(r, one->get()) - is_listed_by(r, one->before());
    note_query(in, r.type, std::move(where), position);
    co_return sum;
}

} // namespace dunlin::transacting
