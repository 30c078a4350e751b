// Objects with deadlines, and functions that change and read them on a node.
#pragma once
#include "cluster_fixture.hpp"
#include <dunlin/lib/space/core/object/object.hpp>

namespace expiry_tests {

struct session {
    dunlin::latest<std::string> user;
    dunlin::counter hits;
    dunlin::set<std::string> tags;
    dunlin::expiry expires;
};
DUNLIN_OBJECT(session, user, hits, tags, expires)
struct cart {
    dunlin::set<std::string> items;
    dunlin::expiry expires;
};
DUNLIN_OBJECT(cart, items, expires)
struct shop {
    dunlin::map<std::string, cart> carts;
    dunlin::map<std::string, dunlin::expiry> online;
};
DUNLIN_OBJECT(shop, carts, online)

namespace endless { // older versions of the structs, without deadlines
struct cart {
    dunlin::set<std::string> items;
};
DUNLIN_OBJECT_AS("cart", cart, items)
struct shop {
    dunlin::map<std::string, cart> carts;
};
DUNLIN_OBJECT_AS("shop", shop, carts)
} // namespace endless

using namespace clusters;

template <class T, class F> auto with(cluster& c, std::size_t i, std::string key, F f) {
    using answer = std::invoke_result_t<F, dunlin::ref<T>&>;
    return c.run(i, [key = std::move(key), f](dunlin::node& n) -> awaitable<answer> {
        dunlin::ref<T> x = co_await n.open<T>(key);
        co_return f(x);
    });
}
/// Creates and saves a session of `user`, with one hit, that expires after `after`.
inline void begin(cluster& c, std::size_t i, std::string key, std::chrono::milliseconds after,
                  std::string user = "Ann") {
    c.run(i, [=](dunlin::node& n) -> awaitable<void> {
        dunlin::ref<session> s = co_await n.open<session>(key);
        s->user = user;
        s->hits += 1;
        s->tags.insert("new");
        s->expires(after);
        co_await n.seal().saved();
    });
}
inline bool there(cluster& c, std::size_t i, std::string key = "s") {
    return with<session>(c, i, std::move(key), [](auto& s) { return s.exists(); });
}
inline std::string user(cluster& c, std::size_t i, std::string key = "s") {
    return with<session>(c, i, std::move(key), [](auto& s) { return std::string(s->user.value()); });
}
/// The number of objects with live data, in memory or in a row. Includes expired objects, which a listing hides.
inline std::size_t left(cluster& c, std::size_t i) {
    return c.run(i, [](dunlin::node& n) -> awaitable<std::size_t> {
        auto body = n.space("main").body();
        std::size_t found = 0;
        bool done = false;
        std::function<void(std::int64_t)> page = [&](std::int64_t after) {
            body->lister().list(nullptr, after, 256, [&](auto, auto& all, std::int64_t last, bool end) {
                for (auto& o : all) found += o->type()->name != "dunlin.schema" && o->live();
                end ? void(done = true) : page(last);
            });
        };
        page(-1);
        while (!done) co_await n.space("main").digest();
        co_return found;
    });
}
inline std::size_t bytes(cluster& c, std::size_t i) {
    auto body = c.node(i).space("main").body();
    std::size_t sum = 0;
    body->lister().list(nullptr, -1, 1000, [&](auto, auto& all, auto, auto) {
        for (auto& o : all) sum += o->bytes();
    });
    for (int k = 0; !sum && k < 1000; ++k) c.advance(1ms);
    return sum;
}

} // namespace expiry_tests
