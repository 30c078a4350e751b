// Two builds of one service in one cluster, with fields that were added, removed, renamed or given another type.
#include "cluster_fixture.hpp"
#include <boost/json/object.hpp>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <dunlin/lib/node/node_status.hpp>

namespace {
namespace old_build {
struct slot {
    static constexpr dunlin::dropped_names dropped{"weight"};
    dunlin::counter uses;
    dunlin::latest<std::string> label;
};
DUNLIN_OBJECT_AS("schema.slot", slot, uses, label)
struct basket {
    static constexpr dunlin::dropped_names dropped{"bag, note"};
    dunlin::map<std::string, dunlin::counter> bag;
    dunlin::counter score;
    dunlin::set<std::string> tags;
    dunlin::map<std::string, slot> slots;
};
DUNLIN_OBJECT_AS("schema.basket", basket, bag, score, tags, slots)
struct ticket {
    dunlin::counter uses;
    dunlin::expiry ends;
};
DUNLIN_OBJECT_AS("schema.ticket", ticket, uses, ends)
} // namespace old_build

namespace new_build {
struct slot {
    static constexpr dunlin::dropped_names dropped{"label"};
    dunlin::counter uses;
    dunlin::latest<std::int64_t> weight;
};
DUNLIN_OBJECT_AS("schema.slot", slot, uses, weight)
/// Unlike the old basket, this one has `note` but no `tags`, has `points` for `score`, and another type of `bag`.
struct basket {
    static constexpr dunlin::dropped_names dropped{"bag, tags"};
    dunlin::map<std::string, dunlin::latest<long>> bag;
    dunlin::counter points;
    dunlin::latest<std::string> note;
    dunlin::map<std::string, slot> slots;
};
struct ticket { // note was added
    dunlin::counter uses;
    dunlin::latest<std::string> note;
    dunlin::expiry ends;
};
DUNLIN_OBJECT_AS("schema.ticket", ticket, uses, note, ends)
} // namespace new_build
} // namespace

template <> inline constexpr auto dunlin::fields_of<new_build::basket> = dunlin::fields(
    "schema.basket", dunlin::named("bag", &new_build::basket::bag), dunlin::named("score", &new_build::basket::points),
    dunlin::named("note", &new_build::basket::note), dunlin::named("slots", &new_build::basket::slots));

using namespace clusters;

namespace {
template <class T, class F> void edit(cluster& c, std::size_t i, F f) {
    c.run(i, [f](dunlin::node& n) -> awaitable<void> {
        dunlin::ref<T> b = co_await n.open<T>("b");
        f(*b);
        co_await n.seal().saved();
    });
}
template <class T> std::string text(cluster& c, std::size_t i) {
    return c.run(i, [](dunlin::node& n) -> awaitable<std::string> {
        dunlin::ref<T> b = co_await n.open<T>("b");
        co_return b.json();
    });
}
void edit_old(cluster& c, std::size_t i, int n) {
    edit<old_build::basket>(c, i, [n](old_build::basket& b) {
        b.bag["pen"] += n;
        b.score += n;
        b.tags.insert("t" + std::to_string(n));
        b.slots["s"]->uses += n;
        b.slots["s"]->label = "l" + std::to_string(n);
    });
}
void edit_new(cluster& c, std::size_t i, int n) {
    edit<new_build::basket>(c, i, [n](new_build::basket& b) {
        b.bag["pen"] = n;
        b.points += n;
        b.note = "n" + std::to_string(n);
        b.slots["s"]->uses += n;
        b.slots["s"]->weight = n;
    });
}
/// The schema of node i, as tools receive it.
boost::json::object schema(cluster& c, std::size_t i) {
    auto const answer = c.run(i, [](dunlin::node& n) { return dunlin::schema_of(*n.body()); });
    c.advance(1s);
    return boost::json::parse(answer).as_object();
}
std::string id(cluster& c, std::size_t i) { return dunlin::to_hex(dunlin::view_of(c.node(i).id())); }
constexpr char all_of_it[] =
    R"({"bag":{"pen":3},"score":7,"tags":["t3"],"slots":{"s":{"uses":7,"label":"l3","weight":4}},"bag:MsRi":{"pen":4},"note":"n4"})";

/// Compares the basket at node i with all_of_it. The order of the JSON members does not matter.
void expect_all_of_it(cluster& c, std::size_t i, bool knows_old) {
    auto seen =
        boost::json::parse(knows_old ? text<old_build::basket>(c, i) : text<new_build::basket>(c, i)).as_object();
    auto want = boost::json::parse(all_of_it).as_object();
    // A node shows a field under its plain name if its own struct has that kind, and otherwise as "name:kind".
    if (!knows_old) {
        want["bag:MsC"] = want["bag"];
        want["bag"] = want["bag:MsRi"];
        want.erase("bag:MsRi");
    }
    EXPECT_EQ(seen, want) << boost::json::serialize(seen);
}
} // namespace

TEST(kinds, of_one_name_are_kept_apart) {
    cluster c(3, seed(701));
    edit_old(c, 0, 3);
    ASSERT_SETTLES(c);
    edit_new(c, 1, 4);
    ASSERT_SETTLES(c);
    expect_all_of_it(c, 0, true);
    expect_all_of_it(c, 1, false);
    for (std::size_t i : {0, 1, 2}) EXPECT_EQ(c.alarms(i), std::vector<std::string>()) << "the change is declared";
}

// A snapshot omits the fields that the program does not declare, and keeps all other data.
TEST(schema, of_another_build_leaves_snapshots_whole) {
    cluster c(2, seed(81));
    edit<old_build::basket>(c, 0, [](old_build::basket& b) {
        for (auto name : {"a", "b", "c"}) {
            b.slots[name]->uses += 2;
            b.slots[name]->label = name;
        }
        b.slots["only a label"]->label = "x";
        b.tags.insert("t");
        b.score += 5;
    });
    ASSERT_SETTLES(c);
    auto copied = c.run(1, [](dunlin::node& n) -> awaitable<std::string> {
        dunlin::ref<new_build::basket> b = co_await n.open<new_build::basket>("b");
        auto copy = b.snapshot();
        std::string text = std::to_string(long(copy.points));
        for (auto [name, slot] : copy.slots.ordered())
            text += " " + std::string(name) + std::to_string(long(slot.uses));
        co_return text;
    });
    EXPECT_EQ(copied, "5 a2 b2 c2");
}

TEST(kinds, of_a_space_are_told_to_tools) {
    cluster c(2, seed(702));
    edit_old(c, 0, 3);
    edit_new(c, 1, 4);
    ASSERT_SETTLES(c);
    auto all = schema(c, 1);
    auto& basket = all.at("main").at("schema.basket").as_object();
    EXPECT_EQ(basket.at("bag").as_object().size(), 2u);
    EXPECT_EQ(basket.at("bag").at("MsC").as_string(), id(c, 0));
    EXPECT_EQ(basket.at("bag").at("MsRi").as_string(), id(c, 1));
    EXPECT_EQ(basket.at("note").at("Rs").as_string(), id(c, 1));
    EXPECT_TRUE(basket.contains("score"));
    EXPECT_FALSE(basket.contains("points")) << "the wire's name stays";
    for (auto const* const field : {"uses", "label", "weight"})
        EXPECT_TRUE(all.at("main").at("schema.slot").as_object().contains(field)) << field;
    EXPECT_TRUE(all.contains("dunlin"));
}

// Tests both orders of upgrade. With `cut`, the log is cut while one node is away, so that node gets a state.
TEST(kinds, survive_an_upgrade_in_either_order_with_a_cut_log) {
    for (bool old_first : {true, false})
        for (bool cut : {false, true}) {
            SCOPED_TRACE((old_first ? "old first" : "new first") + std::string(cut ? ", cut" : ""));
            cluster c(2, seed(703), [](std::size_t, dunlin::options& o) { o.log_budget(64 << 10); });
            auto first = [&](std::size_t i) { old_first ? edit_old(c, i, 3) : edit_new(c, i, 4); };
            auto second = [&](std::size_t i) { old_first ? edit_new(c, i, 4) : edit_old(c, i, 3); };
            first(0);
            ASSERT_SETTLES(c);
            if (cut) {
                c.crash(1);
                c.stop(0);
                c.restart(0); // from now on, node 0 uses the other build
                second(0);
                fill_log(c, 0);
                c.advance(10s);
                ASSERT_GT(cut_entries(c, 0), 100u);
                c.restart(1);
            } else {
                c.stop(1);
                c.restart(1);
                second(1);
            }
            ASSERT_SETTLES(c);
            auto runs_old = [&](std::size_t i) { return (i == (cut ? 1u : 0u)) == old_first; };
            for (std::size_t i : {0, 1}) expect_all_of_it(c, i, runs_old(i));
            c.stop(0);
            c.stop(1);
            c.restart(1);
            c.restart(0);
            ASSERT_SETTLES(c);
            for (std::size_t i : {0, 1}) expect_all_of_it(c, i, !runs_old(i));
        }
}

// An expired object reads as empty inside an atomic. An atomic that only reads it makes no entry for that. But the
// schema learns of the new field `note`, so that the next version is checked against it.
TEST(kinds, are_said_once_by_atomics_that_only_look) {
    cluster c(2, seed(704));
    c.run(0, [](dunlin::node& n) -> awaitable<void> {
        dunlin::ref<old_build::ticket> t = co_await n.open<old_build::ticket>("t");
        t->uses += 3;
        t->ends(10s);
        co_await n.seal().saved();
    });
    ASSERT_SETTLES(c);
    c.advance(11s);
    auto made = entries(c, 1);
    auto use = [&](bool writes) {
        c.run(1, [writes](dunlin::node& n) -> awaitable<void> {
            dunlin::ref<new_build::ticket> t = co_await n.open<new_build::ticket>("t");
            n.atomic([&] {
                EXPECT_EQ(long(t->uses), 0);
                if (writes) t->uses += 1;
            });
        });
        c.advance(1s);
    };
    auto notes = [&] { return schema(c, 1).at("main").at("schema.ticket").as_object().contains("note"); };
    use(false);
    use(false);
    EXPECT_EQ(entries(c, 1), made + 1);
    EXPECT_TRUE(notes());
    use(true);
    EXPECT_EQ(entries(c, 1), made + 2);
}
