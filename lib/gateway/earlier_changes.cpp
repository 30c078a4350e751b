#include "earlier_changes.hpp"
#include "../call/change_token.hpp"
#include "../service/place.hpp"

namespace dunlin::web {

earlier_changes::earlier_changes(target& t, std::string_view more) {
    constexpr std::size_t tokens_max = 64;
    if (auto ms = t.take_number("deadline", 1, 600'000)) deadline_ = std::chrono::milliseconds(*ms);
    auto const in_query = t.take("reach").value_or("");
    std::size_t count = 0;
    for (auto one : items_of(in_query)) tokens_.append(count++ ? "," : "").append(one);
    if (count > tokens_max) t.refuse("A request has at most 64 tokens of changes. Send only the latest ones.");
    // The header of an answer may have one more than its request had.
    for (auto one : items_of(more)) tokens_.append(count++ ? "," : "").append(one);
    if (count > 2 * tokens_max)
        t.refuse("A header has at most 128 tokens of changes. Send only that of the last answer.");
}

std::string earlier_changes::split_off_others(std::string_view space) {
    std::string others;
    auto const all = std::exchange(tokens_, {});
    for (auto one : items_of(all)) {
        auto& list = change_token::read(one, space) ? tokens_ : others;
        list.append(list.empty() ? "" : ",").append(one);
    }
    return others;
}

awaitable<void> earlier_changes::wait(query_scope in) const {
    std::vector<std::string> all;
    for (auto one : items_of(tokens_)) all.emplace_back(one);
    return in.storage().reach(in, std::move(all), deadline());
}

} // namespace dunlin::web
