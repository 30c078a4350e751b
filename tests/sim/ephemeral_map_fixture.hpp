// A lobby with ephemeral values below maps, and functions that change and read it on a node.
#pragma once
#include "cluster_fixture.hpp"
#include <dunlin/lib/space/features/ephemeral_exchange.hpp>

namespace ephemeral_map_tests {

using namespace clusters;

struct guest {
    dunlin::latest<std::string> name;
    dunlin::ephemeral<std::int64_t> at;
};
DUNLIN_OBJECT_AS("lobby.guest", guest, name, at)

struct lobby {
    dunlin::latest<std::string> title;
    dunlin::map<std::string, dunlin::ephemeral<std::int64_t>> cursors;
    dunlin::map<std::string, guest> guests;
    dunlin::map<std::string, dunlin::map<std::int64_t, dunlin::ephemeral<std::string>>> typing;
};
DUNLIN_OBJECT_AS("lobby", lobby, title, cursors, guests, typing)

namespace before_maps {
struct guest {
    dunlin::latest<std::string> name;
};
DUNLIN_OBJECT_AS("lobby.guest", guest, name)
struct lobby {
    dunlin::latest<std::string> title;
    dunlin::map<std::string, guest> guests;
};
DUNLIN_OBJECT_AS("lobby", lobby, title, guests)
} // namespace before_maps

template <class Lobby = lobby, class F> void use(cluster& c, std::size_t i, F f) {
    c.run(i, [f](dunlin::node& n) -> awaitable<void> {
        dunlin::ref<Lobby> r = co_await n.open<Lobby>("main");
        f(*r);
        n.seal();
    });
}
template <class Lobby = lobby> std::string json(cluster& c, std::size_t i) {
    return c.run(i, [](dunlin::node& n) -> awaitable<std::string> {
        dunlin::ref<Lobby> r = co_await n.open<Lobby>("main");
        co_return r.json();
    });
}
template <class F> auto look(cluster& c, std::size_t i, F f) {
    using answer = std::invoke_result_t<F, dunlin::ref<lobby>&>;
    return c.run(i, [f](dunlin::node& n) -> awaitable<answer> {
        dunlin::ref<lobby> r = co_await n.open<lobby>("main");
        co_return f(r);
    });
}
inline std::size_t known(cluster& c, std::size_t i) {
    return c.node(i).space("main").body()->features().ephemerals.table().size();
}
inline std::string everywhere(cluster& c, std::string const& text) {
    for (std::size_t i = 0; i < c.size(); ++i)
        if (auto is = json(c, i); is != text) return std::to_string(i) + ": " + is;
    return text;
}

} // namespace ephemeral_map_tests
