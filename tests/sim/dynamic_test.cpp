// Types that are declared at run time (docs/guides/dynamic.md). Node 0 has only these, and node 1 the C++ structs.
#include "decision_fixture.hpp"
#include <boost/asio/use_awaitable.hpp>
#include <dunlin/lib/dynamic.hpp>

namespace dynamic_types {
namespace {

using namespace decided;
using boost::asio::use_awaitable;
using dunlin::counter, dunlin::dynamic_type, dunlin::dynamic_value;

struct line {
    dunlin::latest<std::string> label;
    counter amount;
};
DUNLIN_OBJECT(line, label, amount)

struct sheet {
    dunlin::latest<std::string> title;
    counter visits;
    dunlin::flag open;
    dunlin::maximum<double> best;
    dunlin::set<int> numbers;
    dunlin::set<std::string, dunlin::remove_wins> banned;
    dunlin::map<std::string, dunlin::map<int, counter>> votes;
    dunlin::list<std::string> names;
    dunlin::list<line> lines;
    line total;
    dunlin::text body;
    dunlin::bounded_counter coins;
};
DUNLIN_OBJECT(sheet, title, visits, open, best, numbers, banned, votes, names, lines, total, body, coins)

std::vector<dynamic_type> sheet_types() {
    return dunlin::read_types(R"({
        "line": {"label": "string", "amount": "counter"},
        "sheet": {"title": "indexed<string>", "visits": "indexed<counter>", "open": "flag", "best": "maximum<double>",
                  "numbers": "set<int>", "banned": "set<string, remove_wins>", "votes": "map<string, map<int, counter>>",
                  "names": "list<string>", "lines": "list<line>", "total": "line", "body": "text",
                  "coins": "bounded_counter"},
        "visit": {"user": "string", "seen": "map<string, expiry>", "expires": "expiry"}})");
}

struct pair_of_nodes : cluster {
    dynamic_type const sheet_type = sheet_types().at(1), visit_type = sheet_types().at(2);

    pair_of_nodes() : cluster(2, 1) { advance(2s); }
    dunlin::dynamic_objects all() { return dunlin::dynamic_objects(node(0).space("main")); }
    template <class T> T await(std::size_t i, awaitable<T> work) {
        return run(i, [&](dunlin::node&) { return std::move(work); });
    }
    dunlin::dynamic_ref dynamic(std::string const& key) { return await(0, all().open(sheet_type, key, use_awaitable)); }
    dunlin::ref<sheet> typed(std::string const& key) { return await(1, node(1).open<sheet>(key, use_awaitable)); }
};

template <class F> std::string error_of(F f) {
    try {
        f();
    } catch (boost::system::system_error const& e) { return e.what(); }
    return "no error";
}
#define EXPECT_FAILS_WITH(part, ...) EXPECT_PRED_FORMAT2(testing::IsSubstring, part, error_of([&] { __VA_ARGS__; }))

void fill_sheet(dunlin::dynamic_ref const& s) {
    s["title"].set("Start");
    s["visits"].as<counter>() += 2;
    s["open"].set(true);
    for (double const score : {2.5, 1.0}) s["best"].set(score);
    for (int const n : {1, 2}) s["numbers"].insert(n);
    s["numbers"].remove(1);
    s["banned"].insert("eve");
    s["votes"].at("ada").at(7).as<counter>() += 1;
    s["names"].insert_at(0, std::vector<dynamic_value>{"a", "b", "c"});
    s["names"].set_at(1, "B");
    s["names"].move(0, 2);
    s["lines"].insert_field(0)["label"].set("milk");
    s["total.amount"].as<counter>() += 3;
    s["body"].as<dunlin::text>() = "hello";
    s["coins"].as<dunlin::bounded_counter>().deposit(5);
}

TEST(dynamic_type, writes_what_a_struct_reads_and_reads_what_it_writes) {
    pair_of_nodes c;
    auto const s = c.dynamic("a");
    fill_sheet(s);
    c.advance(1s);
    auto const t = c.typed("a");
    EXPECT_EQ(t.json(), s.json());
    EXPECT_EQ(t->title.value() + t->lines[0].label.value() + t->body.str(), "Startmilkhello");
    EXPECT_EQ(std::vector<std::string>(t->names.begin(), t->names.end()), (std::vector<std::string>{"B", "c", "a"}));
    EXPECT_TRUE(t->open && t->best == 2.5 && t->numbers.size() == 1 && t->banned.contains("eve") &&
                t->total.amount == 3);
    auto const milk = s["lines"].field_at(0);
    t->title.reset();
    t->votes["ada"][7] += 1;
    t->lines.insert(0).label = "bread";
    c.advance(1s);
    EXPECT_EQ(s["title"].get().as<std::string>(), "");
    EXPECT_EQ(s["votes"].at("ada").at(7).get().as<int>(), 2);
    EXPECT_EQ(s["numbers"].values(), std::vector<dynamic_value>{2});
    EXPECT_EQ(milk["label"].get(), "milk");
    s["lines"].erase_at(1);
    EXPECT_FAILS_WITH("erased", milk["label"].set("cream"));
    EXPECT_TRUE(c.alarms(0).empty() && c.alarms(1).empty());
}

TEST(dynamic_type, creates_nothing_by_reading_and_is_undone_with_its_atomic) {
    pair_of_nodes c;
    auto const s = c.dynamic("a");
    EXPECT_EQ(double(s["votes"].at("x").at(1).view<counter>().value()) + s["best"].get().as<double>(), 0);
    EXPECT_FALSE(s["votes"].at("x").remove(1) || s.exists());
    s["title"].set("kept");
    auto const before = s.json();
    {
        dunlin::dynamic_objects::atomic const undone(c.node(0).space("main"));
        s["title"].erase();
        EXPECT_EQ(s["title"].get(), "");
        fill_sheet(s);
    }
    EXPECT_EQ(s.json(), before);
    c.node(0).seal();
    EXPECT_NE(c.all().seal_all().token(), "");
}

TEST(dynamic_type, has_indexes_watches_and_spending) {
    pair_of_nodes c;
    auto changes = c.all().watch(c.sheet_type);
    for (int const n : {3, 1, 2}) {
        auto const t = c.typed(key_of(n));
        t->visits += n;
        t->title = n == 2 ? "other" : "same";
        t->coins.deposit(10);
    }
    c.advance(1s);
    auto const change = c.await(0, changes.next(use_awaitable));
    EXPECT_EQ(change.value().touched, (std::vector<std::string>{"title", "visits", "coins"}));
    auto const same = c.all().all(c.sheet_type).where("title", "same").order_by("visits", dunlin::descending);
    auto const page = c.await(0, same.read(use_awaitable));
    ASSERT_EQ(page.rows.size(), 2u);
    EXPECT_EQ(page.rows[0], (dunlin::index_row{"p3", dynamic_value(3).bytes()}));
    EXPECT_EQ(same.at_most(2).rank("p1"), 0u);
    EXPECT_FAILS_WITH("not_indexed", c.all().all(c.sheet_type).order_by("best").rank("p1"));
    EXPECT_TRUE(c.await(0, c.dynamic("p1")["coins"].spend(7, 10s, use_awaitable)));
    EXPECT_FAILS_WITH("too_few_rights", c.await(0, c.dynamic("p1")["coins"].spend(7, 10s, use_awaitable)));
}

TEST(dynamic_type, expires_as_a_whole_and_in_parts) {
    pair_of_nodes c;
    auto const v = c.await(0, c.all().open(c.visit_type, "a", use_awaitable));
    v["user"].set("ada");
    v["seen"].at("shop").as<dunlin::expiry>()(1s);
    v["expires"].as<dunlin::expiry>()(10s);
    c.advance(2s);
    EXPECT_EQ(v["seen"].size(), 0u);
    EXPECT_TRUE(v.exists());
    c.advance(10s);
    EXPECT_FALSE(v.exists());
    EXPECT_EQ(v["user"].get(), "");
}

TEST(dynamic_type, names_the_field_of_a_wrong_declaration_or_use) {
    std::string deep = "counter";
    for (int k = 0; k < 40; ++k) deep = "list<" + deep + ">";
    for (std::string const type :
         {"", "countr", "map<counter, int>", "map<int>", "set<int", "set<int, never>", "int int", "indexed<text>",
          "map<int, bounded_counter>", "maximum<struct>", deep.c_str()})
        EXPECT_FAILS_WITH("'odd' of 't'", dynamic_type("t", {{"fine", "int"}, {"odd", type}})) << type;
    EXPECT_FAILS_WITH("'b' of 't'", dynamic_type("t", {{"a", "expiry"}, {"b", "bounded_counter"}}));
    EXPECT_FAILS_WITH("twice", dynamic_type("t", {{"a", "int"}, {"a", "text"}}));
    EXPECT_FAILS_WITH("dunlin.t", dynamic_type("dunlin.t", {{"a", "int"}}));
    EXPECT_FAILS_WITH("'a' of 't'", dunlin::read_types(R"({"t": {"a": 1}})"));
    pair_of_nodes c;
    EXPECT_EQ(c.sheet_type, sheet_types().at(1));
    auto const s = c.dynamic("a");
    EXPECT_FAILS_WITH("no field 'nothing'", s["nothing"]);
    EXPECT_FAILS_WITH("cannot be set", s["visits"].set(1));
    EXPECT_FAILS_WITH("kind", s["title"].set(1));
    EXPECT_FAILS_WITH("another type", s["title"].as<counter>());
    EXPECT_FAILS_WITH("not valid", s["best"].set({'d', "x"}));
    EXPECT_FAILS_WITH("another type", s[c.visit_type.form().at("user")]);
    EXPECT_FAILS_WITH("two structs", c.all().declare(dynamic_type("sheet", {{"a", "int"}})));
}

void share_disks(std::size_t i, dunlin::options& o) { o.disk(i < 3 ? "one" : "other"); }

TEST(shared_disk, counts_as_one_copy_and_has_one_vote) {
    voting_cluster c(5, seed(2), share_disks);
    c.advance(5s);
    EXPECT_EQ(figures(c, 0).voters.size(), 2u);
    auto const copies = [&](std::size_t k) {
        auto const p = c.run(0, [](dunlin::node& n) { return n.open<player>("a", use_awaitable); });
        auto const change = c.node(0).atomic([&] { p->score += 1; });
        return call<bool>(c, 0, [&](dunlin::node&, auto done) { change.copies(k, 2s, done); }).first;
    };
    EXPECT_FALSE(copies(2));
    EXPECT_EQ(copies(3), node_errc::timed_out);
    c.crash(3);
    c.crash(4);
    EXPECT_EQ(copies(2), node_errc::timed_out);
}

TEST(shared_disk, counts_once_also_before_the_roster_names_it) {
    cluster c(2, seed(4), [](std::size_t, dunlin::options& o) { o.disk("one"); });
    c.crash(0);
    c.advance(5s);
    c.restart(0);
    auto const p = c.run(1, [](dunlin::node& n) { return n.open<player>("a", use_awaitable); });
    auto const change = c.node(1).atomic([&] { p->score += 1; });
    EXPECT_EQ(call<bool>(c, 1, [&](dunlin::node&, auto done) { change.copies(2, 5s, done); }).first,
              node_errc::timed_out);
}

TEST(all_spaces, holds_what_other_nodes_hold_but_no_shards) {
    cluster c(2, seed(3), [](std::size_t i, dunlin::options& o) { o.all_spaces(i == 1); });
    for (auto const* const name : {"room", "room#7"}) c.node(0).space(name);
    auto const players = c.node(0).sharded("players", dunlin::shard_options().shards(2));
    c.advance(5s);
    ASSERT_TRUE(players.stats().shards.at(0).is_here);
    std::vector<std::string> names;
    for (auto const& s : c.node(1).stats().spaces) names.push_back(s.name);
    EXPECT_EQ(names, (std::vector<std::string>{"main", "room", "room#7"}));
}

} // namespace
} // namespace dynamic_types
