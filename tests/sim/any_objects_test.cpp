// Objects by name: a node whose program has no struct for them reads, changes, lists and watches them.
#include "cluster_fixture.hpp"
#include <boost/asio/as_tuple.hpp>
#include <dunlin/lib/any_objects.hpp>
#include <dunlin/net/explain.hpp>

namespace any_objects_test {
using namespace clusters;
using dunlin::any_objects;
using dunlin::any_ref;
using dunlin::crdt_errc;
using dunlin::node_errc;
using dunlin::read_operations;

struct rune {
    dunlin::counter power;
};
DUNLIN_OBJECT_AS("named.rune", rune, power)
struct hero {
    dunlin::latest<std::string> name;
    dunlin::indexed<dunlin::counter> score;
    dunlin::set<std::string> tags;
    dunlin::map<std::string, rune> runes;
    dunlin::expiry ends;
    dunlin::ephemeral<int> mood;
};
DUNLIN_OBJECT_AS("named.hero", hero, name, score, tags, runes, ends, mood)
struct shop {
    dunlin::bounded_counter stock;
};
DUNLIN_OBJECT_AS("named.shop", shop, stock)

auto const returned = boost::asio::as_tuple(boost::asio::deferred); // errors are returned, not thrown
constexpr char const* hero_type = "named.hero";

/// Node 0 has the structs and writes the first object. Node 1 knows the type only from the replicated schema.
void begin(cluster& c) {
    c.run(0, [](dunlin::node& n) -> awaitable<void> {
        dunlin::ref<hero> h = co_await n.open<hero>("ada");
        h->name = "Ada";
        h->score += 3;
        h->runes["fire"]->power += 1;
    });
    ASSERT_TRUE(c.settle(1min)) << "seed " << c.seed();
}

/// Applies the operations on node i, and waits until they are saved.
void apply_at(cluster& c, std::size_t i, std::string type, std::string key, std::string operations) {
    c.run(i, [=](dunlin::node& n) -> awaitable<void> {
        any_objects all(n.space("main"));
        any_ref o = co_await all.open(type, key);
        auto r = o.apply(read_operations(operations));
        co_await r.saved();
    });
}

std::string json_at(cluster& c, std::size_t i, std::string type, std::string key) {
    return c.run(i, [=](dunlin::node& n) -> awaitable<std::string> {
        any_objects all(n.space("main"));
        any_ref o = co_await all.open(type, key);
        co_return o.exists() ? o.json() : "null";
    });
}

TEST(any_objects, a_node_without_the_struct_changes_what_others_read) {
    cluster c(2, seed(1));
    begin(c);
    apply_at(c, 1, hero_type, "ada",
             R"([{"op":"add","path":"/score","value":4},{"op":"insert","path":"/tags","value":"new"},
               {"op":"add","path":"/runes/fire/power","value":2},{"op":"set","path":"/mood","value":7}])");
    apply_at(c, 1, hero_type, "bob", R"({"op":"set","path":"/name","value":"Bob"})");
    ASSERT_TRUE(c.settle(1min)) << "seed " << c.seed();
    c.advance(1s);
    c.run(0, [](dunlin::node& n) -> awaitable<void> {
        dunlin::ref<hero> h = co_await n.open<hero>("ada");
        EXPECT_EQ(h->score.value(), 7);
        EXPECT_TRUE(h->tags.contains("new"));
        EXPECT_EQ(h->runes["fire"]->power.value(), 3);
        EXPECT_EQ(h->mood.value(), 7);
        dunlin::ref<hero> b = co_await n.open<hero>("bob");
        EXPECT_EQ(b->name.value(), "Bob");
    });
    EXPECT_EQ(c.digest(0), c.digest(1));
}

TEST(any_objects, changes_of_a_node_without_the_struct_survive_its_restart) {
    cluster c(2, seed(1));
    begin(c);
    apply_at(c, 1, hero_type, "ada", R"({"op":"add","path":"/score","value":4})");
    c.crash(0);
    c.crash(1);
    c.restart(1);
    auto shown = json_at(c, 1, hero_type, "ada");
    EXPECT_NE(shown.find(R"("score":7)"), shown.npos) << shown;
    apply_at(c, 1, hero_type, "ada", R"({"op":"add","path":"/score","value":1})");
    c.restart(0);
    ASSERT_TRUE(c.settle(2min)) << "seed " << c.seed();
    shown = json_at(c, 0, hero_type, "ada");
    EXPECT_NE(shown.find(R"("score":8)"), shown.npos) << shown;
}

TEST(any_objects, one_wrong_operation_undoes_all) {
    for (std::size_t i : {0, 1}) {
        cluster c(2, seed(1));
        begin(c);
        auto before = json_at(c, i, hero_type, "ada");
        c.run(i, [](dunlin::node& n) -> awaitable<void> {
            any_objects all(n.space("main"));
            any_ref o = co_await all.open(hero_type, "ada");
            for (auto last :
                 {R"({"op":"add","path":"/score","value":"x"})", R"({"op":"add","path":"/nothing","value":1})",
                  R"({"op":"set","path":"/score","value":1})"})
                try {
                    o.apply(read_operations(
                        R"([{"op":"set","path":"/name","value":"Eve"},{"op":"reset","path":"/score"},
                            {"op":"insert","path":"/tags","value":"x"},{"op":"add","path":"/runes/ice/power","value":1},)" +
                        std::string(last) + "]"));
                    ADD_FAILURE() << last;
                } catch (boost::system::system_error const& e) {
                    EXPECT_EQ(e.code(), crdt_errc::bad_operation);
                    EXPECT_NE(dunlin::subject_of(e), "") << last;
                }
        });
        EXPECT_EQ(json_at(c, i, hero_type, "ada"), before);
        auto digest = c.digest(i);
        EXPECT_EQ(digest, c.digest(1 - i));
    }
}

TEST(any_objects, what_belongs_to_dunlin_is_read_and_not_changed) {
    cluster c(2, seed(1));
    begin(c);
    c.run(1, [](dunlin::node& n) -> awaitable<void> {
        auto spaces = any_objects::spaces(n);
        EXPECT_EQ(spaces, (std::vector<std::string>{"dunlin", "main"}));
        EXPECT_FALSE(any_objects::find(n, "other"));
        auto roster = any_objects::find(n, "dunlin");
        auto types = co_await roster->types();
        std::size_t objects = 0;
        for (auto& type : types) {
            auto [keys, cursor] = co_await roster->list(type, dunlin::page_cursor(), 100);
            for (auto& key : keys) {
                any_ref o = co_await roster->open(type, key);
                ++objects;
                try {
                    o.erase();
                    ADD_FAILURE() << type << " " << key;
                } catch (boost::system::system_error const& e) { EXPECT_EQ(e.code(), node_errc::read_only); }
                EXPECT_THROW(o.apply(read_operations(R"({"op":"reset","path":"/x"})")), boost::system::system_error);
            }
        }
        EXPECT_GT(objects, 1u) << "the roster lists two nodes";
        any_objects all(n.space("main"));
        any_ref schema = co_await all.open("dunlin.schema", "schema");
        EXPECT_TRUE(schema.exists());
        EXPECT_THROW(schema.erase(), boost::system::system_error);
    });
}

TEST(any_objects, types_and_keys_are_listed_and_an_unknown_type_is_an_error) {
    cluster c(2, seed(1));
    begin(c);
    c.crash(1);
    c.restart(1); // now the objects are only in the file
    c.run(1, [](dunlin::node& n) -> awaitable<void> {
        any_objects all(n.space("main"));
        auto types = co_await all.types();
        EXPECT_TRUE(std::count(types.begin(), types.end(), hero_type));
        EXPECT_FALSE(std::count(types.begin(), types.end(), "named.rune")) << "it is only an element of a map";
        auto [keys, cursor] = co_await all.list(hero_type, dunlin::page_cursor(), 10);
        EXPECT_EQ(keys, std::vector<std::string>{"ada"});
        EXPECT_TRUE(cursor.end);
        std::string fields;
        for (auto& f : all.fields(hero_type)) fields += f.name + ":" + f.kind + " ";
        EXPECT_EQ(fields, "ends:Ei mood:Ti name:Rs runes:Ms{named.rune} score:C tags:Ss ");
        auto [ec, none] = co_await all.open("named.nothing", "x", returned);
        EXPECT_EQ(ec, node_errc::unknown_type);
        EXPECT_NE(ec.message().find("named.nothing"), std::string::npos) << ec.message();
        auto [bad, nobody] = co_await all.open(hero_type, "", returned);
        EXPECT_EQ(bad, node_errc::bad_name);
    });
}

TEST(any_objects, keys_are_listed_in_the_order_of_a_field_that_the_program_has_queried) {
    cluster c(2, seed(1));
    begin(c);
    apply_at(c, 0, hero_type, "bob", R"({"op":"add","path":"/score","value":9})");
    apply_at(c, 0, hero_type, "cat", R"({"op":"add","path":"/score","value":5})");
    for (bool queried : {false, true})
        c.run(0, [queried](dunlin::node& n) -> awaitable<void> {
            if (queried) {
                auto rows = co_await n.all<hero>().order_by(&hero::score).read();
                EXPECT_EQ(rows.size(), 3u);
            }
            any_objects all(n.space("main"));
            dunlin::page_cursor cursor;
            std::vector<std::string> found;
            while (!cursor.end) {
                auto [ec, page] = co_await all.list(hero_type, "score", true, cursor, 2, returned);
                EXPECT_EQ(ec, queried ? boost::system::error_code() : make_error_code(node_errc::not_indexed));
                found.insert(found.end(), page.first.begin(), page.first.end());
                cursor = page.second;
                if (ec) break;
            }
            std::vector<std::string> expected;
            if (queried) expected = {"bob", "cat", "ada"};
            EXPECT_EQ(found, expected);
        });
}

TEST(any_objects, a_watch_of_a_type_names_what_has_changed) {
    cluster c(2, seed(1));
    begin(c);
    std::vector<std::string> seen;
    c.spawn(1, [&](dunlin::node& n) -> awaitable<void> {
        any_objects all(n.space("main"));
        auto changes = all.watch(hero_type);
        while (auto change = co_await changes.next()) {
            seen.push_back(change->key);
            if (change->erased) seen.back() += " erased";
        }
    });
    c.advance(1s);
    EXPECT_TRUE(seen.empty());
    apply_at(c, 0, hero_type, "bob", R"({"op":"add","path":"/score","value":9})");
    c.advance(1s);
    c.run(1, [](dunlin::node& n) -> awaitable<void> {
        any_objects all(n.space("main"));
        any_ref o = co_await all.open(hero_type, "ada");
        EXPECT_TRUE(all.local(hero_type, "ada"));
        EXPECT_FALSE(all.local(hero_type, "nobody"));
        o.erase();
    });
    c.advance(1s);
    EXPECT_EQ(seen, (std::vector<std::string>{"bob", "ada erased"}));
}

TEST(any_objects, a_watch_gives_the_present_state_and_then_the_latest) {
    for (std::size_t i : {0, 1}) {
        cluster c(2, seed(1));
        begin(c);
        std::vector<std::string> seen;
        c.spawn(i, [&](dunlin::node& n) -> awaitable<void> {
            any_objects all(n.space("main"));
            any_ref o = co_await all.open(hero_type, "ada");
            auto states = o.watch();
            while (auto state = co_await states.next()) seen.push_back(*state);
        });
        c.advance(1s);
        ASSERT_EQ(seen.size(), 1u);
        EXPECT_NE(seen[0].find(R"("score":3)"), std::string::npos) << seen[0];
        apply_at(c, 1 - i, hero_type, "ada", R"({"op":"add","path":"/score","value":1})");
        c.advance(1s);
        ASSERT_EQ(seen.size(), 2u);
        EXPECT_NE(seen[1].find(R"("score":4)"), std::string::npos) << seen[1];
        c.run(1 - i, [](dunlin::node& n) -> awaitable<void> {
            any_objects all(n.space("main"));
            any_ref o = co_await all.open(hero_type, "ada");
            o.erase();
        });
        c.advance(1s);
        ASSERT_EQ(seen.size(), 3u);
        EXPECT_EQ(seen[2], "null");
    }
}

/// The program begins to use a type while it holds one of its objects by name. The node then rebuilds that object.
TEST(any_objects, refs_and_watches_stay_when_the_program_begins_to_use_the_type) {
    cluster c(2, seed(1));
    begin(c);
    std::vector<std::string> seen;
    c.spawn(1, [&](dunlin::node& n) -> awaitable<void> {
        any_objects all(n.space("main"));
        any_ref o = co_await all.open(hero_type, "ada");
        auto states = o.watch();
        while (auto state = co_await states.next()) seen.push_back(*state);
    });
    c.advance(1s);
    c.run(1, [](dunlin::node& n) -> awaitable<void> {
        any_objects all(n.space("main"));
        any_ref o = co_await all.open(hero_type, "ada");
        dunlin::ref<hero> h = co_await n.open<hero>("ada");
        h->score += 1;
        o.apply(read_operations(R"({"op":"add","path":"/score","value":1})"));
        EXPECT_EQ(h->score.value(), 5);
        EXPECT_NE(o.json().find(R"("score":5)"), std::string::npos) << o.json();
    });
    c.advance(1s);
    ASSERT_GE(seen.size(), 2u);
    EXPECT_NE(seen.back().find(R"("score":5)"), std::string::npos) << seen.back();
}

TEST(any_objects, rights_that_a_node_without_the_struct_deposits_can_be_spent_elsewhere) {
    cluster c(2, seed(1));
    c.run(0, [](dunlin::node& n) -> awaitable<void> {
        dunlin::ref<shop> s = co_await n.open<shop>("s");
        s->stock.deposit(1);
    });
    ASSERT_TRUE(c.settle(1min));
    apply_at(c, 1, "named.shop", "s", R"({"op":"deposit","path":"/stock","value":10})");
    ASSERT_TRUE(c.settle(1min));
    c.run(0, [](dunlin::node& n) -> awaitable<void> {
        dunlin::ref<shop> s = co_await n.open<shop>("s");
        auto spent = co_await s.spend(s->stock, 8, 30s);
        EXPECT_TRUE(bool(spent));
    });
    ASSERT_TRUE(c.settle(1min));
    c.run(1, [](dunlin::node& n) -> awaitable<void> {
        any_objects all(n.space("main"));
        any_ref o = co_await all.open("named.shop", "s");
        try {
            o.apply(read_operations(R"({"op":"spend","path":"/stock","value":4})"));
            ADD_FAILURE() << "spent more than there is";
        } catch (boost::system::system_error const& e) { EXPECT_EQ(e.code(), crdt_errc::too_few_rights); }
    });
    EXPECT_EQ(json_at(c, 1, "named.shop", "s"), R"({"stock":3})");
}

TEST(any_objects, an_expired_object_begins_empty_when_it_is_changed_by_name) {
    for (std::size_t i : {0, 1}) {
        cluster c(2, seed(1));
        begin(c);
        apply_at(c, i, hero_type, "ada", R"({"op":"after","path":"/ends","value":60000})");
        c.advance(30s);
        EXPECT_NE(json_at(c, i, hero_type, "ada"), "null");
        c.advance(31s);
        EXPECT_EQ(json_at(c, i, hero_type, "ada"), "null") << "node " << i;
        apply_at(c, i, hero_type, "ada", R"({"op":"add","path":"/score","value":1})");
        ASSERT_TRUE(c.settle(1min));
        c.run(0, [](dunlin::node& n) -> awaitable<void> {
            dunlin::ref<hero> h = co_await n.open<hero>("ada");
            EXPECT_EQ(h->score.value(), 1);
            EXPECT_EQ(h->name.value(), "");
            EXPECT_FALSE(h->ends.is_set());
        });
    }
}

} // namespace any_objects_test
