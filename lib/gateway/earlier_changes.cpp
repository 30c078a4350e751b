#include "earlier_changes.hpp"
#include "../call/change_token.hpp"
#include "../shards/shard_queries.hpp"
#include "../space/space_body.hpp"
#include <boost/asio/use_awaitable.hpp>

namespace dunlin::web {

earlier_changes::earlier_changes(target& t, std::string_view more) {
    constexpr std::size_t tokens_max = 64;
    if (auto ms = t.take_number("deadline", 1, 600'000)) deadline_ = std::chrono::milliseconds(*ms);
    auto const in_query = t.take("reach").value_or("");
    std::size_t count = 0;
    for (auto list : {std::string_view(in_query), more})
        for (auto one : items_of(list)) tokens_.append(count++ ? "," : "").append(one);
    if (count > tokens_max) t.refuse("A request has at most 64 tokens of changes. Send only the latest ones.");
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
    if (in.shards()) {
        for (auto one : items_of(tokens_)) {
            auto reaching = sharding::reach(*in.shards(), std::string(one), deadline());
            co_await std::move(reaching);
        }
        co_return;
    }
    auto& time = *in.in().body()->context().setup.clock;
    auto const end = time.steady_now() + deadline();
    for (auto one : items_of(tokens_)) {
        std::string token(one);
        co_await in.in().reach(token, end - time.steady_now(), boost::asio::use_awaitable);
    }
}

} // namespace dunlin::web
