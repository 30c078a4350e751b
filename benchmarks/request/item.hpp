// The items of request.hpp in dunlin.
#pragma once
#include "request.hpp"
#include <dunlin/dunlin.hpp>

namespace request_bench {

struct item {
    dunlin::latest<std::string> name;
    dunlin::latest<std::int64_t> link;
    dunlin::counter count;
};
DUNLIN_OBJECT(item, name, link, count)

inline dunlin::awaitable<void> fill(dunlin::node& node) {
    for (std::int64_t k = 0; k < items; ++k) {
        auto const one = co_await node.open<item>(std::to_string(k));
        one->name = name_of(k);
        one->link = link_of(k);
    }
    co_await node.seal().saved();
}

} // namespace request_bench
