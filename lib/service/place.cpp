#include "place.hpp"
#include "../../net/explain.hpp"
#include "../call/awaited.hpp"
#include "../space/listing.hpp"

namespace dunlin::service {

namespace {
struct key_search {
    std::vector<std::string> keys;
    std::vector<pinned> found;
    std::size_t next = 0;
};

awaitable<void> find_in_turn(query_scope in, struct_ops const& type, std::shared_ptr<key_search> all) {
    while (all->next < all->keys.size()) {
        auto const at = all->next++;
        if (rules::can_be_key(all->keys[at])) all->found[at] = co_await in.place().find(in, type, all->keys[at]);
    }
}
} // namespace

awaitable<std::vector<pinned>> find_each(query_scope in, struct_ops const& type, std::vector<std::string> keys,
                                         std::size_t at_once) {
    auto const all = std::make_shared<key_search>();
    all->found.resize(keys.size());
    all->keys = std::move(keys);
    std::vector<awaitable<void>> searches;
    while (searches.size() < std::min(at_once, all->keys.size())) searches.push_back(find_in_turn(in, type, all));
    co_await run_together(in.executor(), std::move(searches));
    co_return std::move(all->found);
}

awaitable<std::vector<pinned>> place::open(query_scope const& in, struct_ops const& type,
                                           std::span<index_row const> rows) {
    std::vector<std::string> keys;
    for (auto const& row : rows) keys.push_back(row.key);
    return load(in, type, std::move(keys));
}

awaitable<write_result> with_failure(awaitable<write_result> writing) {
    try {
        co_return co_await std::move(writing);
    } catch (...) { co_return write_result{.failure = failure_unless_cancelled()}; }
}

awaitable<write_results> write_in_turn(query_scope in, std::span<write_request> rows) {
    write_results all;
    while (all.size() < rows.size() && (all.empty() || !all.back().failure)) {
        auto done = co_await with_failure(in.place().write(in, rows[all.size()]));
        all.push_back(std::move(done));
    }
    co_return all;
}

struct_ops const* declared_type(query_scope const& in, std::string_view name) {
    auto const all = in.storage().declared(in);
    auto const found = std::ranges::find(all, name, &struct_ops::name);
    return found == all.end() ? nullptr : *found;
}

awaitable<void> ready(space const& in) {
    return awaited([&in](auto done) { when_ready(in, done); });
}

std::string text_of(std::exception const& thrown) {
    auto const* const e = dynamic_cast<boost::system::system_error const*>(&thrown);
    if (!e) return thrown.what();
    auto subject = subject_of(*e);
    bool const is_about_operation = e->code() == crdt_errc::bad_operation || e->code() == crdt_errc::too_few_rights;
    if (is_about_operation && !subject.empty()) return subject;
    return code_of(*e).message() + (subject.empty() ? "" : ": " + subject);
}

} // namespace dunlin::service
