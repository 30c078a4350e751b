// Variables, names and calls of 0.6 that no other C++ test uses. A check that fails ends the program.
#pragma once
#include <cstdio>
#include <cstdlib>
#include <dunlin/dunlin.hpp>
#include <dunlin/lib/any_objects.hpp>
#include <dunlin/lib/dynamic.hpp>
#include <dunlin/net/key.hpp>

#define CHECK(...)                                                                                                     \
    do {                                                                                                               \
        if (!(__VA_ARGS__)) std::fprintf(stderr, "%s:%d: %s\n", __FILE__, __LINE__, #__VA_ARGS__), std::exit(1);       \
    } while (false)

namespace calls {
using namespace std::chrono_literals;
using dunlin::awaitable;

struct bird {
    dunlin::latest<std::string> name;
    dunlin::counter seen;
};
DUNLIN_OBJECT(bird, name, seen)

inline void variables() {
    std::pair<std::string, char const*> const all[]{{"ANNOUNCE", "relay:1"},
                                                    {"FOUNDERS", "a:1,b:2"},
                                                    {"ZONE", "z"},
                                                    {"DISK", "d"},
                                                    {"VOTERS", "5"},
                                                    {"EXPECT", "3"},
                                                    {"DISPOSABLE", "1"},
                                                    {"NODE_MEMORY", "1"},
                                                    {"SAVE_DELAY", "2"},
                                                    {"PUSH_DELAY", "3"},
                                                    {"STOP_GRACE", "4"},
                                                    {"PRESENCE_TIMEOUT", "30"},
                                                    {"REMOVE_AFTER", "600"},
                                                    {"TRUST_CLEAN_STOP", "1"},
                                                    {"DETECT_FAILURES", "1"},
                                                    {"RELEASE_AFTER_CRASH", "1"}};
    for (auto const& [name, value] : all) ::setenv(("DUNLIN_" + name).c_str(), value, 1);
    auto const o = dunlin::options::from_env();
    CHECK(o.announce() == "relay:1" && o.founders().size() == 2 && o.zone() == "z" && o.disk() == "d");
    CHECK(o.voters() == 5 && o.expect() == 3 && o.disposable() && o.node_memory() == 1);
    CHECK(o.save_delay() == 2ms && o.push_delay() == 3ms && o.stop_grace() == 4ms && o.presence_timeout() == 30s);
    CHECK(o.remove_after() == 600s && o.trust_clean_stop() && o.detect_failures() && o.release_after_crash());
}

inline void without_a_node() {
    auto const key = dunlin::cluster_key::parse("dunlin-key-1:AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8");
    CHECK(key.id() == std::array<std::uint8_t, 4>{0xf1, 0xab, 0x0e, 0xda});
    auto const jobs = dunlin::job_options().pauses(3s, 4s);
    CHECK(jobs.first_pause() == 3s && jobs.longest_pause() == 4s);
    dunlin::ephemeral<int> pointer;
    pointer = 1;
    CHECK(pointer.told_ms() == 0 && pointer.age() == 0s);
    static_assert(std::is_class_v<dunlin::unique_numbers> && std::is_class_v<dunlin::sharded_stats>);
}

inline awaitable<void> by_name(dunlin::space space) {
    dunlin::ref<bird> tern = co_await space.open<bird>("tern");
    dunlin::any_objects all(space);
    dunlin::any_ref same = co_await all.open("bird", "tern");
    dunlin::any_watch states = same.watch();
    dunlin::any_type_watch birds = all.watch("bird");
    std::optional<std::string> const before = co_await states.next();
    tern->name = "Arctic Tern";
    std::optional<dunlin::changed_object> const changed = co_await birds.next();
    CHECK(before == "null" && changed->key == "tern" && !changed->erased);

    auto const name = dunlin::the(&bird::name);
    auto const query = space.all<bird>().scan().where(name.icontains("CTIC") && name.iends_with("TERN"));
    std::size_t const found = co_await query.count();
    CHECK(found == 1);
}

inline awaitable<void> dynamic_types(dunlin::space space) {
    std::vector<dunlin::field_declaration> const fields{{"stops", "list<int>"}};
    dunlin::dynamic_type const route("route", fields, {});
    dunlin::dynamic_objects const all(space);
    all.declare(route);
    dunlin::dynamic_ref south = co_await all.open(route, "south");
    dunlin::dynamic_watch changes = all.watch(route);
    dunlin::dynamic_field const stops = south["stops"];
    std::vector<dunlin::dynamic_value> const three{1, 2, 3};
    stops.insert_at(0, three);
    stops.move(2, 0);
    std::optional<dunlin::dynamic_change> const change = co_await changes.next();
    CHECK(stops.value_at(0) == three[2] && change->key == "south" && !change->erased && !change->remote);
}

/// The node must be empty, and have a file and default options.
inline awaitable<void> check_all(dunlin::node& node) {
    variables();
    without_a_node();
    node.on_log(dunlin::log_to_standard_error);
    co_await by_name(node.space("main"));
    co_await dynamic_types(node.space("main"));
    dunlin::node_stats const stats = node.stats();
    dunlin::health_stats const& health = stats.health;
    CHECK(stats.memory_limit_bytes == 256u << 20 && stats.file_bytes + stats.save_queue_bytes > 0 && health.can_save);
}
} // namespace calls
