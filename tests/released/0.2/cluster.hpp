// Part of service.cpp: concurrent edits and a removal, in a simulated cluster. Never edited: see README.md.
#pragma once
#include "checks.hpp"

inline void with_paper(dunlin::sim::cluster& c, std::size_t i, std::function<void(paper&)> const& f) {
    c.run(i, [&](dunlin::node& node) -> awaitable<void> {
        dunlin::ref<paper> x = co_await node.open<paper>("p");
        f(*x);
        co_await node.seal().saved();
    });
}

inline void concurrent_edits() {
    dunlin::sim::cluster c(2, 1);
    with_paper(c, 0, [](paper& x) {
        x.body = "[old]";
        for (auto name : {"a", "b", "c"}) x.stops.push_back(name);
        x.tasks.push_back().title = "pack";
    });
    CHECK(c.settle(1min));
    c.partition({0}, {1});
    for (auto letter : {"3", "2", "1"}) with_paper(c, 0, [&](paper& x) { x.body.insert(0, letter); });
    for (auto letter : {"z", "y", "x"}) with_paper(c, 1, [&](paper& x) { x.body.insert(0, letter); });
    with_paper(c, 0, [](paper& x) { x.body.erase(4, 3), x.stops.move(2, 0), x.tasks.erase(0); });
    with_paper(c, 1, [](paper& x) { x.body.insert(5, "!"), x.stops.move(2, 0), x.tasks[0].done = true; });
    c.heal();
    CHECK(c.settle(1min));
    for (std::size_t i : {0u, 1u})
        with_paper(c, i, [](paper& x) {
            CHECK(x.body == "123xyz[!]" || x.body == "xyz123[!]");
            CHECK(shown(x)["stops"] == "cab" && shown(x)["tasks"] == "pack+ ");
        });
}

inline void removal() {
    CHECK(dunlin::options().remove_after(1h).remove_after() == 1h && dunlin::options().remove_after() == 0s);
    ::setenv("DUNLIN_REMOVE_AFTER", "600", 1);
    CHECK(dunlin::options::from_env().remove_after() == 10min);
    ::unsetenv("DUNLIN_REMOVE_AFTER");

    dunlin::sim::cluster c(3, 1, [](std::size_t i, dunlin::options& o) { o.name("name" + std::to_string(i)); });
    c.run(2, [](dunlin::node& node) -> awaitable<void> {
        dunlin::ref<player> ada = co_await node.open<player>("ada");
        ada->coins.deposit(100);
        co_await node.seal().copies(3, 1min);
    });
    c.advance(1min);
    dunlin::node_stats const stats = c.node(0).stats();
    CHECK(stats.peers.size() == 2);
    for (dunlin::peer_stats const& p : stats.peers) {
        CHECK(p.linked && p.name.starts_with("name") && !p.address.empty() && p.node != stats.node);
        CHECK(p.lag_changes == 0 && p.lag_seconds == 0 && p.unsent_bytes < 1'000'000);
    }

    dunlin::node_id const id = c.node(2).id();
    std::string const prefix(boost::json::parse(c.node(2).status()).at("node").as_string().subview(0, 12));
    auto by_id = [&](dunlin::node& node) -> awaitable<void> { co_await node.remove(id); };
    auto by_prefix = [&](dunlin::node& node) -> awaitable<void> { co_await node.remove(prefix); };
    CHECK(error_of([&] { c.run(0, by_id); }) == "dunlin.node.bad_member"); // it is connected
    c.crash(2);
    c.advance(5min);
    c.run(0, by_prefix);
    c.advance(5min);
    CHECK(shows(c.node(1).status(), R"({"removed":1,"being_removed":[],"roster":[{"member":true},{"member":true}]})"));
    c.run(1, [](dunlin::node& node) -> awaitable<void> { // the rights of the removed node have an heir
        dunlin::ref<player> ada = co_await node.open<player>("ada");
        dunlin::receipt spent = co_await ada.spend(ada->coins, 100, 1min);
        CHECK(spent && ada->coins.value() == 0);
    });
}

static_assert(dunlin::node_errc::removed != dunlin::node_errc::bad_member &&
              dunlin::node_errc::outdated != dunlin::node_errc::forked &&
              dunlin::node_errc::unknown_type != dunlin::node_errc::not_indexed &&
              dunlin::node_errc::read_only != dunlin::node_errc::older_member &&
              dunlin::crdt_errc::bad_operation != dunlin::crdt_errc::too_few_rights &&
              dunlin::crdt_errc::not_utf8 != dunlin::crdt_errc::out_of_bound);
static_assert(dunlin::readiness::awaiting_cluster != dunlin::readiness::file_failed &&
              dunlin::readiness::removed != dunlin::readiness::ready);
