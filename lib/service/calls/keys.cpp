#include "keys.hpp"
#include "../../query_builder.hpp"
#include "../../space/core/index/integer_keys.hpp"
#include "../rules/places.hpp"

namespace dunlin::service {

namespace {
query_builder query_of_keys(query_scope const& in, keys_request const& r) {
    query_builder all(in, *declared_type(in, r.type));
    if (!r.after.empty()) all.after(r.after, {});
    all.limit(r.limit);
    return all;
}
} // namespace

bool lists_numbers(query_scope const& in, keys_request const& r) {
    auto const* const type = r.prefix.empty() ? declared_type(in, r.type) : nullptr;
    return type && has_integer_keys(*type);
}

awaitable<key_page> list_keys(query_scope in, keys_request r) {
    if (!lists_numbers(in, r)) co_return co_await ask(in, r);
    auto query = query_of_keys(in, r);
    query.wish.page.wants_total = false;
    query.with_json = r.with_objects;
    for (key_page found;;) {
        auto page = co_await rules::read_exactly(query.body());
        for (std::size_t k = 0; k < page.rows.size(); ++k) {
            if (r.with_objects && page.objects[k] == "null") continue; // it is gone since its row was read
            found.keys.push_back(page.rows[k].key);
            if (r.with_objects) found.objects.push_back(std::move(page.objects[k]));
        }
        found.has_more = page.has_more();
        if (!found.keys.empty() || !found.has_more || page.rows.empty()) co_return found;
        query.wish.page.after = page.rows.back();
    }
}

awaitable<std::size_t> count_keys(query_scope in, count_request r) {
    if (r.after.empty() || !lists_numbers(in, r)) co_return co_await ask(in, r);
    auto const query = query_of_keys(in, r);
    auto const page = co_await rules::read_exactly(query.body());
    co_return page.total - page.first;
}

} // namespace dunlin::service
