// Part of service.cpp: objects without their structs, and the figures of a node. Never edited: see README.md.
#pragma once
#include "checks.hpp"

inline awaitable<void> by_name(dunlin::node& node) {
    dunlin::ref<player> declares_player = co_await node.open<player>("ada");
    dunlin::ref<paper> declares_paper = co_await node.open<paper>("p");
    dunlin::any_objects all(node.space("main"));
    dunlin::any_ref bob = co_await all.open("player", "bob");
    CHECK(bob && !bob.exists() && bob.type() == "player" && bob.key() == "bob");
    dunlin::receipt done = bob.apply(dunlin::read_operations(R"([{"op":"set","path":"/name","value":"Bob"},
        {"op":"add","path":"/score","value":5}, {"op":"deposit","path":"/coins","value":9},
        {"op":"spend","path":"/coins","value":2}, {"op":"insert","path":"/tags","value":"new"},
        {"op":"add","path":"/bag/a~1b","value":1}])"));
    co_await done.saved();
    node.atomic([&] { bob.change(dunlin::operation{{"score"}, "add", 1}); });
    CHECK(shows(bob.json(), R"({"name":"Bob","score":6,"coins":7,"tags":["new"],"bag":{"a/b":1}})"));

    auto refusal = [&](char const* json) { return error_of([&] { bob.apply(dunlin::read_operations(json)); }); };
    CHECK(refusal(R"([{"op":"add","path":"/score","value":1}, {"op":"set","path":"/score","value":7}])") ==
          "dunlin.crdt.bad_operation");
    CHECK(refusal(R"({"op":"spend","path":"/coins","value":99})") == "dunlin.crdt.too_few_rights");
    CHECK(shows(all.local("player", "bob").json(), R"({"score":6,"coins":7})"));

    dunlin::any_ref p = co_await all.open("paper", "p");
    p.apply(dunlin::read_operations(R"([{"op":"set","path":"/body","value":"one"},
        {"op":"append","path":"/body","value":" two"}, {"op":"insert","path":"/body","value":{"at":0,"text":"> "}},
        {"op":"erase","path":"/body","value":{"at":1,"count":1}},
        {"op":"replace","path":"/body","value":{"at":1,"count":3,"text":"1"}},
        {"op":"push_back","path":"/stops","value":"a"}, {"op":"push_back","path":"/stops","value":"b"},
        {"op":"insert","path":"/stops","value":{"at":0,"value":"c"}}, {"op":"set","path":"/stops/1","value":"d"},
        {"op":"move","path":"/stops","value":{"from":2,"to":0}}, {"op":"erase","path":"/stops","value":1},
        {"op":"push_back","path":"/tasks"}, {"op":"set","path":"/tasks/0/title","value":"pack"}])"));
    CHECK(shows(p.json(), R"({"body":">1 two","stops":["b","d"],"tasks":[{"title":"pack","done":false}]})"));

    std::vector<std::string> types = co_await all.types();
    CHECK(std::count(types.begin(), types.end(), "player") == 1);
    auto fields = all.fields("player");
    CHECK(std::any_of(fields.begin(), fields.end(), [](auto& f) { return f.name == "score" && f.kind == "C"; }));
    auto page = co_await all.list("player", dunlin::page_cursor(), 10);
    CHECK(page.first == std::vector<std::string>{"bob"} && page.second.end);
    CHECK(dunlin::any_objects::find(node, "main") && !dunlin::any_objects::find(node, "none"));
    CHECK(!dunlin::any_objects::spaces(node).empty() && all.space().name() == "main");
    CHECK(error_of([&] { all.watch("nothing"); }) == "dunlin.node.unknown_type");
}

inline awaitable<void> watches_by_name(dunlin::node& node) {
    dunlin::any_objects all(node.space("main"));
    dunlin::any_ref eve = co_await all.open("player", "eve");
    dunlin::any_watch states = eve.watch();
    dunlin::any_type_watch players = all.watch("player");
    std::optional<std::string> state = co_await states.next();
    CHECK(state == "null");
    eve.apply(dunlin::read_operations(R"({"op":"add","path":"/score","value":2})"));
    state = co_await states.next();
    std::optional<dunlin::changed_object> changed = co_await players.next();
    CHECK(shows(*state, R"({"score":2})") && changed->key == "eve" && !changed->erased);
    node.atomic([&] { eve.erase(); });
    changed = co_await players.next();
    CHECK(changed->key == "eve" && changed->erased && !eve.exists());
}

inline void figures(dunlin::node& node) {
    dunlin::node_stats const s = node.stats();
    CHECK(s.readiness == dunlin::readiness::ready && s.node == node.id() && s.name == "first" && s.address.empty());
    CHECK(s.log_budget_bytes == 256u << 20 && s.memory_limit_bytes == 256u << 20 && s.peers.empty());
    CHECK(s.file_bytes + s.log_bytes + s.save_queue_bytes > 0);
    for (auto& [kind, count] : s.alarms) CHECK(!kind.empty() && count == 0);
    auto main = std::find_if(s.spaces.begin(), s.spaces.end(), [](auto& one) { return one.name == "main"; });
    CHECK(main != s.spaces.end());
    dunlin::space_stats const& m = *main;
    CHECK(m.synced && m.changes_made >= 3 && m.changes_received == 0 && m.opens >= 2 && m.loads < 1000);
    CHECK(m.objects_in_memory > 0 && m.memory_bytes + m.log_in_memory_bytes > 0);
    CHECK(m.saves.count() > 0 && m.saves.sum_seconds >= 0 && m.saves.counts.size() > m.saves.bounds_seconds.size());
}
