// Rate limit: a number of requests per time window, counted by all nodes together. Also a quota that is never exceeded.
#pragma once
#include <dunlin/dunlin.hpp>

namespace rate_limit {

struct usage {
    dunlin::counter requests;
    dunlin::expiry window;
};
DUNLIN_OBJECT(usage, requests, window)

/// Reads and writes memory only. When the window ends, the object is empty and the count starts again at 0.
inline bool allow(dunlin::ref<usage> const& client, std::int64_t limit, std::chrono::milliseconds window) {
    if (client->requests >= limit) return false;
    if (!client->window.is_set()) client->window(window);
    client->requests += 1;
    return true;
}

struct quota {
    dunlin::bounded_counter left;
};
DUNLIN_OBJECT(quota, left)

/// Only one node calls this, once in each period. For each request, any node calls `client->left.try_spend(1)`.
inline void refill(dunlin::ref<quota> const& client, std::int64_t limit) {
    std::int64_t left = client->left.value();
    if (left < limit) client->left.deposit(limit - left);
}

} // namespace rate_limit
