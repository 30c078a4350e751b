// Queries of a transaction: the holders answer without its changes, and the private copies correct that answer.
#include "../../crdt/type/index_values.hpp"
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
} // namespace

std::vector<private_copy*> attempt::changed(query_scope const& in, std::string const& type) const {
    std::vector<private_copy*> all;
    for (auto const place = rules::name_of(in); auto const& [name, one] : copies_)
        if (one->is_changed() && one->type.name == type && rules::name_of(one.in) == place)
            all.push_back(one.operator->());
    return all;
}

template <class Result, class Request>
awaitable<Result> attempt::ask_storage(query_scope in, std::string type, Request r) {
    auto there = in.within(nullptr);
    co_await rules::run_at(main_, in.executor(), at_position(there, position_, type));
    auto found = co_await rules::run_at(main_, in.executor(), service::ask(there, std::move(r)));
    advance();
    co_return found;
}

/// A holder does not show the undecided commits that this run follows, so it waits for them.
awaitable<void> attempt::read_type(query_scope in, std::string type) {
    co_await cascade();
    auto const are_decided = [this] { return !std::ranges::count(followed_, flight::stage::sent, &flight::at); };
    co_await shared_->feed->until(are_decided, terms_.deadline);
    advance();
    note_read(name_of(in, type, 't'), type);
}

std::vector<std::uint64_t> attempt::names_of_value(query_scope const& in, struct_ops const& type,
                                                   struct_ops::member const& field, bytes_view value) {
    std::vector<std::uint64_t> all;
    for (auto const& hash : hashes_of_name(field, value))
        all.push_back(name_of(in, type.name(), 'v', hash + field.name));
    return all;
}

awaitable<std::vector<std::string>> attempt::keys_with(rules::scoped_field where, std::string value,
                                                       std::size_t limit) {
    auto const& in = where.in;
    auto const& type = *where.type;
    if (!type.is_transactional()) co_return co_await in.storage().keys_with(where, value, limit);
    advance();
    for (auto const name : names_of_value(in, type, *where.member, value)) note_read(name, type.name());
    if (in.executor() == main_.executor()) in.storage().declare(in, type);
    auto const sortable = sortable_value(where.kind(), value);
    sharding::index_query const equal{
        {type.name(), {name_of_field(type, where.indexed())}},
        {.from = sortable, .to = sortable, .limit = limit + copies_.size(), .wants_total = false}};
    auto const page = co_await ask_storage<index_page>(in, type.name(), equal);
    require_exact(page);
    std::vector<std::string> found;
    for (auto const& row : page.rows)
        if (auto const it = copies_.find(name_of(in, type.name(), 'o', row.key));
            it == copies_.end() || !it->second->is_changed())
            found.push_back(row.key);
    for (auto const* const one : changed(in, type.name()))
        if (auto const& o = one->get(); o.shows() && where.has_value(o, value)) found.push_back(o.key);
    found.resize(std::min(found.size(), limit));
    co_return found;
}

awaitable<index_page> attempt::ask(query_scope in, sharding::index_query r) {
    co_await read_type(in, r.index.type);
    auto const own = changed(in, r.index.type);
    auto const wider = own.empty() ? r : widened(r, own);
    auto page = co_await ask_storage<index_page>(in, r.index.type, wider);
    require_exact(page);
    if (own.empty()) co_return page;
    if (r.range.result != index_result::rows) co_return corrected_groups(page, r, own);
    co_return corrected(std::move(page), r, own);
}

awaitable<key_page> attempt::ask(query_scope in, service::keys_request r) {
    if (r.with_objects) allow_unchecked("a listing as JSON");
    co_await read_type(in, r.type);
    auto const own = changed(in, r.type);
    auto wider = r;
    wider.limit = with_more(r.limit, own.size());
    auto page = co_await ask_storage<key_page>(in, r.type, wider);
    std::erase_if(page.keys, [all = keys_of(own)](std::string const& key) { return all.contains(key); });
    for (auto const* const one : own)
        if (is_listed_by(r, one->get())) page.keys.push_back(one->get().key);
    std::ranges::sort(page.keys);
    page.has_more = page.has_more || page.keys.size() > r.limit;
    page.keys.resize(std::min(page.keys.size(), r.limit));
    co_return page;
}

awaitable<std::size_t> attempt::ask(query_scope in, service::count_request r) {
    co_await read_type(in, r.type);
    auto sum = co_await ask_storage<std::size_t>(in, r.type, r);
    for (auto* const one : changed(in, r.type))
        sum = sum + is_listed_by(r, one->get()) - is_listed_by(r, one->before());
    co_return sum;
}

} // namespace dunlin::transacting
