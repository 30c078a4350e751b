// Two clusters that differ only in hidden objects give a client the same answers and events
// (docs/reference/gateway.md). The nodes run in the simulator, so the test also sees that no event comes.
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <dunlin/dunlin.hpp>
#include <dunlin/lib/gateway/bookmark.hpp>
#include <dunlin/lib/gateway/router.hpp>
#include <dunlin/lib/sim/cluster.hpp>
#include <gtest/gtest.h>
#include <random>

namespace gateway_hidden {
using namespace std::chrono_literals;
using dunlin::awaitable;
namespace web = dunlin::web;
using lines = std::vector<std::string>;

struct account {
    dunlin::indexed<dunlin::latest<std::string>> team;
    dunlin::indexed<dunlin::counter> balance;
    dunlin::text note;
};
DUNLIN_OBJECT(account, team, balance, note)
struct audit {
    dunlin::counter n;
};
DUNLIN_OBJECT(audit, n)

/// Two nodes. Each has a router for the client, and one for the owner, who sees everything.
struct bank {
    std::map<std::string, lines> events; // by target
    std::set<std::string> unguarded;     // hidden keys that the program allows all the same
    std::size_t questions = 0;
    dunlin::gateway_options const options = dunlin::gateway_options().anonymous();
    dunlin::sim::cluster nodes{2, 1};
    std::vector<std::shared_ptr<web::router>> of_client, of_owner;
    std::string const space, type = "/v1/" + space + "/account";

    awaitable<bool> allows(dunlin::access a) {
        ++questions;
        // The usual rule allows the empty key, which lists need, whatever the action is.
        bool const is_for_operators = a.action == dunlin::access::inspect && (a.type.empty() || !a.key.empty());
        co_return a.space != "vault" && a.type != "audit" && !is_for_operators &&
            (!a.key.ends_with("h") || unguarded.contains(a.key));
    }

    awaitable<void> set_up(dunlin::node& n) {
        if (space == "sharded")
            n.sharded(space, dunlin::shard_options().shards(4).copies(1)).declare<account>();
        else
            n.space(space).all<account>().keys();
        auto const team = dunlin::indexed_field_of(&account::team), sum = dunlin::indexed_field_of(&account::balance);
        for (auto* const all : {&of_client, &of_owner}) {
            auto const one = all->emplace_back(std::make_shared<web::router>(n.body(), options));
            one->serve_shards();
            one->add(web::served_index{&dunlin::struct_of<account>(), {sum}});
            one->add(web::served_index{&dunlin::struct_of<account>(), {team}});
            one->add(web::served_index{&dunlin::struct_of<account>(), {team, sum}});
        }
        of_client.back()->authorize([this](auto&, dunlin::access a) { return allows(std::move(a)); });
        co_return;
    }

    explicit bank(std::string name) : space(std::move(name)) {
        for (std::size_t i = 0; i < nodes.size(); ++i) nodes.run(i, [&](auto& n) { return set_up(n); });
        nodes.advance(60s);
    }

    static awaitable<web::response> answer(web::router& by, web::request const& q) {
        web::response a;
        if (by.begin(q, true, a) == web::outcome::waits) co_await by.finish(q, a);
        co_return a;
    }
    web::response ask(bool as_owner, web::verb method, std::string const& target, std::string const& body = {},
                      std::size_t at = 0, std::string_view idempotency_key = {}) {
        web::request q;
        q.method = method;
        q.target = target;
        q.body = body;
        q.idempotency_key = idempotency_key;
        return nodes.run(at, [&](auto&) { return answer(*(as_owner ? of_owner : of_client)[at], q); });
    }

    /// The answer, and those for all pages behind it. The nodes answer in turn.
    lines pages(std::string target, bool as_owner = false) {
        for (lines all;;) {
            auto const a = ask(as_owner, web::verb::get, target, {}, all.size() % 2);
            all.push_back(a.body);
            auto page = boost::json::parse(a.body).as_object();
            if (page.erase("version")) all.back() = serialize(page); // it counts the changes of the node
            if (!page["next"].is_string() || all.size() == 100) return all;
            target = page["next"].as_string().c_str();
        }
    }
    lines keys(std::string const& query, bool as_owner = false) {
        lines all;
        for (auto const& text : pages(type + query, as_owner)) {
            auto const page = boost::json::parse(text).as_object();
            for (auto const& one : page.at(page.contains("keys") ? "keys" : "rows").as_array())
                all.emplace_back((one.is_string() ? one : one.at("key")).as_string().c_str());
        }
        return all;
    }

    awaitable<void> follow(std::string target) {
        web::response a;
        auto const from = of_client[0]->watch(target, "", false, of_client[0]->applicant_of({}), a);
        auto& told = events[target];
        try {
            co_await from->begin();
            for (;;) {
                bool const goes_on = co_await from->changed();
                if (!goes_on) co_return;
                co_await from->read(told.emplace_back());
            }
        } catch (boost::system::system_error const& e) { told.emplace_back(e.what()); }
    }
    void watch(std::string const& target) {
        nodes.spawn(0, [this, target](auto&) { return follow(target); });
        nodes.advance(1s);
    }

    std::string change(std::mt19937& dice, std::string const& key, bool as_owner) {
        bool const erases = dice() % 5 == 0;
        std::string const team = dice() % 2 ? "red" : "blue", amount = std::to_string(int(dice() % 9) - 4);
        auto const body = R"([{"op":"set","path":"/team","value":")" + team +
                          R"("},{"op":"add","path":"/balance","value":)" + amount + "}]";
        auto const a = ask(as_owner, erases ? web::verb::delete_ : web::verb::patch, type + "/" + key + "?wait=no",
                           erases ? "" : body);
        return std::to_string(a.status) + std::string(a.header("ETag")) + a.body;
    }

    /// Gives the accounts rising balances, or erases them, in one turn.
    void write(lines const& all, bool erases = false, std::string const& team = "red") {
        auto const writes = [&](dunlin::node& n) -> awaitable<void> {
            auto const in = n.space(space);
            std::vector<dunlin::ref<account>> held(all.size());
            for (std::size_t k = 0; k < all.size(); ++k) held[k] = co_await in.open<account>(all[k]);
            for (std::int64_t balance = 0; auto& one : held) {
                one->team = team;
                one->balance += ++balance;
                if (erases) one.erase();
            }
        };
        nodes.run(0, writes);
        nodes.advance(5s);
    }
};

lines hidden_keys(int count) {
    lines all;
    for (int k = 0; k < count; ++k) all.push_back("m" + std::to_string(k) + "h");
    return all;
}

awaitable<void> write_audits(dunlin::node& n) {
    for (auto const* const name : {"main", "vault"}) {
        auto const in = n.space(name);
        dunlin::ref<audit> one = co_await in.open<audit>("a");
        one->n += 1;
    }
}

lines drawn_orders(std::mt19937& dice) {
    lines all;
    for (std::string const query : {"order=balance", "order=balance&descending", "order=balance&from=-1&to=3",
                                    "where.team=red", "where.team=blue&order=balance"}) {
        all.push_back("?" + query + "&limit=" + std::to_string(1 + dice() % 4));
        all.back() += "&cursor=" + std::to_string(dice() % 3);
    }
    return all;
}

void compare_reads(bank& plain, bank& full, std::mt19937& dice) {
    auto const key = std::to_string(dice() % 12), limit = "?limit=" + std::to_string(2 + dice() % 3);
    lines rests{"", "?count", "?count&prefix=1", "?fields", "?usage", limit};
    for (auto const* const more :
         {"?count_by=team", "?scan&count_by=balance", "?where.team=red&count_by=balance", "?scan&order=team&objects",
          "?where.team=red&aggregate=balance", "?scan&aggregate=note&by=team", "?order=team,-balance&limit=3",
          R"(?filter={"balance__gte":0,"not":{"team":"red"}}&limit=2)", R"(?filter={"team__search":"r"}&count)",
          R"(?filter={"team__iexact":"RED"}&count_by=balance)", "?scan&where.team=red&count"})
        rests.emplace_back(more);
    for (auto const& more : lines{"&objects", "&prefix=1", "&after=" + key + "&cursor=1", "&cursor=1000000000000",
                                  "&resume=wrong", "&order=team&objects"})
        rests.push_back(limit + more);
    for (std::string const more : {"", "-0h", "?text=note", "-0h?text=note"}) rests.push_back("/" + key + more);
    std::ranges::copy(drawn_orders(dice), std::back_inserter(rests));
    lines targets{"/v1", "/v1/" + plain.space, "/v1/main/audit", "/v1/main/dunlin.reply", "/inspector/node"};
    for (auto const& rest : rests) targets.push_back(plain.type + rest);
    for (auto const& target : targets) EXPECT_EQ(plain.pages(target), full.pages(target)) << target;
    for (auto const& query : drawn_orders(dice)) EXPECT_EQ(plain.keys(query, true), full.keys(query)) << query;
    EXPECT_EQ(plain.pages(plain.type + "?count_by=team", true), full.pages(full.type + "?count_by=team"));
    EXPECT_EQ(plain.keys(limit, true), full.keys(limit));
}

void compare_clusters(std::string const& space, unsigned seed) {
    SCOPED_TRACE(space + ", seed " + std::to_string(seed));
    bank plain(space), full(space);
    std::mt19937 dice(seed);
    auto const change_both = [&](std::string const& key) {
        auto same = dice;
        EXPECT_EQ(plain.change(same, key, false), full.change(dice, key, false));
        for (auto* const b : {&plain, &full}) b->nodes.advance(1s);
    };
    auto const change_hidden = [&](unsigned count) {
        for (unsigned k = 0; k < count; ++k)
            full.change(dice, std::to_string(dice() % 12) + "-" + std::to_string(k) + "h", true);
        full.nodes.advance(1s);
    };
    for (int k = 0; k < 8; ++k) change_both(std::to_string(k));
    change_hidden(10);
    full.nodes.run(0, write_audits);
    full.ask(true, web::verb::delete_, full.type + "/h", {}, 0, "leaves a kept reply");
    auto const orders = drawn_orders(dice);
    for (auto* const b : {&plain, &full}) {
        for (auto const& rest : orders) b->watch(b->type + rest);
        for (auto const* const rest : {"?listed", "/1", "/1-0h", "/1-0h?text=note"}) b->watch(b->type + rest);
        b->watch("/inspector/" + space + "/account/1-0h");
    }
    for (int step = 0; step < 16; ++step) {
        change_hidden(step == 8 ? 300 : 3); // more than the window of a watched order
        change_both(std::to_string(dice() % 12) + (step % 8 ? "" : "-0h"));
        for (auto const& [target, told] : plain.events) ASSERT_EQ(told, full.events[target]) << target;
        for (auto const& rest : orders)
            ASSERT_EQ(full.events[full.type + rest].back() + "\n",
                      plain.ask(false, web::verb::get, plain.type + rest).body);
        if (step % 8 == 7) compare_reads(plain, full, dice);
    }
}

TEST(gateway_hidden, objects_change_no_answer_and_no_event) {
    for (unsigned seed = 0; auto const* const space : {"main", "named", "sharded"}) compare_clusters(space, ++seed);
}

TEST(heavy_gateway_hidden, objects_change_no_answer_and_no_event) {
    for (unsigned seed = 4; seed < 10; ++seed)
        for (auto const* const space : {"main", "named", "sharded"}) compare_clusters(space, seed);
}

TEST(gateway_hidden, a_watch_tells_nothing_of_a_burst_or_of_an_erased_object_that_it_never_showed) {
    bank b("main");
    b.write({"a"});
    b.watch(b.type);
    b.write(hidden_keys(1100));
    b.unguarded.insert("m1h"); // like a program that looks into the object for a mark
    b.write({"m1h"}, true);
    EXPECT_EQ(b.events[b.type].size(), 1u);
}

TEST(gateway_hidden, a_listing_gets_past_rows_that_are_too_long_for_a_link) {
    bank b("main");
    b.write({"a", "ah", "b"}, false, "blue");
    b.write({"c", "ch", "d", "e"}, false, std::string(3000, 'x'));
    for (auto const* const query : {"?order=team&limit=1", "?prefix=&limit=1"}) {
        EXPECT_EQ(b.keys(query), b.keys("?prefix="));
        EXPECT_EQ(b.keys(query, true).size(), 7u);
    }
}

TEST(gateway_hidden, a_bookmark_between_numbers_is_a_round_number) {
    using enum web::sorted_numbers;
    auto const place = [](dunlin::index_row const& a, dunlin::index_row const& b, web::sorted_numbers numbers) {
        return web::bookmark::between(a, b, 0, numbers).value().place;
    };
    EXPECT_EQ(place({"900", "red"}, {"1900", "red"}, keys), (dunlin::index_row{"1024", "red"}));
    EXPECT_EQ(place({"5", ""}, {"-1000", ""}, keys), (dunlin::index_row{"0", ""}));
    EXPECT_EQ(place({"1", "\1s900"}, {"2", "\1s1900"}, references), (dunlin::index_row{"", "\1s1024"}));
    EXPECT_EQ(place({"1900", "7"}, {"900", "7"}, references), (dunlin::index_row{"9", "7"}));
    EXPECT_FALSE(web::bookmark::between({"old", ""}, {"5", ""}, 0, keys));
}

TEST(gateway_hidden, a_bookmark_names_no_row_and_shows_nothing) {
    auto const by_key = web::bookmark::between({"user-ada", "red"}, {"user-eve", "red"}, 2).value();
    auto const by_value = web::bookmark::between({"ada", "4711"}, {"eve", "4299"}, 0).value();
    EXPECT_EQ(by_key.place, (dunlin::index_row{"user-e", "red"}));
    EXPECT_EQ(by_value.place, (dunlin::index_row{"", "47"}));
    dunlin::secret32 const key(dunlin::hash256("key"));
    auto const text = by_key.text(key, {}, "listing");
    EXPECT_EQ(text.size(), by_value.text(key, {}, "listing").size());
    EXPECT_EQ(web::bookmark::read(text, key, "listing").value().place, by_key.place);
    EXPECT_FALSE(web::bookmark::read(text, key, "another listing"));
    EXPECT_FALSE(web::bookmark::read(text, {}, "listing"));
}

TEST(heavy_gateway_hidden, pages_end_at_random_among_very_many_and_still_lead_to_all_allowed_rows) {
    bank b("main");
    auto all = hidden_keys(22'000);
    b.write(all);
    EXPECT_GT(b.pages(b.type).size(), 1u);
    all.insert(all.begin(), "a");
    all.emplace_back("z");
    b.write(all);
    b.ask(true, web::verb::patch, b.type + "/z?copies=2", R"({"op":"add","path":"/balance","value":99999})");
    EXPECT_EQ(b.keys("").size(), 2u);
    EXPECT_EQ(b.keys("?prefix="), (lines{"a", "z"}));
    EXPECT_EQ(b.keys("?where.team=red&cursor=1"), lines{"z"});
    EXPECT_EQ(b.keys("?order=balance&descending"), (lines{"z", "a"}));
    std::set<std::size_t> work;
    for (int k = 0; k < 3; ++k) {
        b.questions = 0;
        EXPECT_EQ(b.ask(false, web::verb::get, b.type + "?count").status, 400u);
        work.insert(b.questions);
    }
    EXPECT_GT(work.size(), 1u);
    EXPECT_LT(*work.rbegin(), 21'010u);
    b.watch(b.type);
    b.nodes.advance(10s);
    all.erase(all.begin());
    b.write(all, true); // more than a watch can name
    EXPECT_EQ(b.events[b.type].size(), 3u);
    EXPECT_EQ(b.events[b.type].back(), R"({"key":"z","value":null})");
}
} // namespace gateway_hidden
