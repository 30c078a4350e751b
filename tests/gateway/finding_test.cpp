// Keys in their order, counts and selections over HTTP (docs/reference/gateway.md).
#include "fixture.hpp"
#include <boost/json/serialize.hpp>

namespace gateway_finding {
using namespace gateway_test;

struct sale {
    dunlin::indexed<dunlin::latest<std::string>> user;
    dunlin::indexed<dunlin::counter> total;
};
DUNLIN_OBJECT(sale, user, total)

dunlin::awaitable<void> sell(running& g) {
    g.web().order_by(&sale::user);
    g.web().order_by(&sale::user, &sale::total);
    int total = 0;
    for (std::string const key : {"bob/1", "ada/2", "ada/1", "ada/ &"}) {
        dunlin::ref<sale> s = co_await g.node().open<sale>(key);
        s->user = key.substr(0, 3);
        s->total += ++total;
    }
}

/// Bob sees the keys of his own sales, but not their content.
dunlin::awaitable<bool> may_bob(dunlin::access a) {
    co_return a.action == dunlin::access::list && (a.key.empty() || a.key.starts_with("bob"));
}
dunlin::awaitable<void> restrict_to_bob(running& g) {
    g.web().authorize([](auto&, dunlin::access a) { return may_bob(std::move(a)); });
    co_return;
}

std::string part(running& g, std::string const& query, char const* name) {
    auto const a = g.get("/v1/main/sale?" + query);
    return a.status() == 200 ? serialize(a.json().at(name)) : a.body();
}

TEST(gateway_finding, lists_keys_by_prefix_with_their_objects) {
    running g;
    g.run(sell(g));
    EXPECT_EQ(part(g, "prefix=", "keys"), R"(["ada/ &","ada/1","ada/2","bob/1"])");
    auto const first = g.get("/v1/main/sale?prefix=ada/&limit=1&objects").json();
    auto const second = g.get(std::string(first.at("next").as_string())).json();
    EXPECT_EQ(serialize(second.at("keys")), R"(["ada/1"])");
    EXPECT_EQ(second.at("objects").at(0).at("total"), 3);
    EXPECT_EQ(part(g, "prefix=ada/&after=ada/1", "next"), "null");
    EXPECT_EQ(part(g, "count", "count"), "4");
    EXPECT_EQ(part(g, "count&prefix=ada", "count"), "3");
    EXPECT_EQ(g.get("/v1/main/nothing?count").status(), g.get("/v1/main/nothing").status());
    EXPECT_EQ(g.get("/v1/main/sale?prefix=a&limit=0").status(), 400);
}

TEST(gateway_finding, selects_by_one_field_and_orders_by_another) {
    running g;
    g.run(sell(g));
    EXPECT_EQ(part(g, "where.user=bob", "rows"), R"([{"key":"bob/1","value":"bob"}])");
    auto const first = g.get("/v1/main/sale?where.user=ada&order=total&descending&limit=2&objects").json();
    EXPECT_EQ(first.at("total"), 3);
    EXPECT_EQ(first.at("rows").at(1).at("object").at("total"), 3);
    auto const rest = g.get(std::string(first.at("next").as_string())).json().at("rows").as_array();
    ASSERT_EQ(rest.size(), 1u);
    EXPECT_EQ(rest[0].at("key"), "ada/2");
    EXPECT_TRUE(g.get("/v1/main/sale?order=total").has("gateway::order_by()"));
    EXPECT_EQ(g.get("/v1/main/sale?where.user=ada&where.total=many").status(), 400);
}

TEST(gateway_finding, takes_lists_and_bounds_and_counts) {
    running g;
    g.run(sell(g));
    auto const first =
        g.get("/v1/main/sale?any.user=ada&any.user=bob&below.total=4&order=total&limit=2&total=false").json();
    EXPECT_EQ(serialize(first.at("rows")), R"([{"key":"bob/1","value":1},{"key":"ada/2","value":2}])");
    EXPECT_TRUE(first.at("total").is_null());
    EXPECT_EQ(serialize(g.get(std::string(first.at("next").as_string())).json().at("rows")),
              R"([{"key":"ada/1","value":3}])");
    EXPECT_EQ(part(g, "any.user=bob&any.user=eve", "rows"), R"([{"key":"bob/1","value":null}])");
    EXPECT_EQ(part(g, "where.user=ada&from.total=3&count", "count"), "2");
    EXPECT_EQ(part(g, "count_by=user&limit=1", "counts"), R"([{"value":"ada","count":3}])");
    EXPECT_TRUE(g.get("/v1/main/sale?count_by=total").has("`scan`"));
    EXPECT_EQ(part(g, "where.total=4&scan", "rows"), R"([{"key":"ada/ &","value":4}])");
    for (auto const* wrong :
         {"null.user", "scan", "scan&order=none", "count_by=user&order=user", "count_by=user&watch"})
        EXPECT_EQ(g.get(std::string("/v1/main/sale?") + wrong).status(), 400) << wrong;
}

TEST(gateway_finding, the_pages_of_a_scan_keep_the_total_of_the_first) {
    running g;
    g.run(sell(g));
    std::string keys;
    for (boost::json::value next = "/v1/main/sale?scan&where.user=ada&limit=1"; !next.is_null();) {
        auto const page = g.get(std::string(next.as_string())).json();
        EXPECT_EQ(page.at("total"), 3);
        keys += serialize(page.at("rows").at(0).at("key"));
        next = page.at("next");
    }
    EXPECT_EQ(keys, R"("ada/ &""ada/1""ada/2")");
    EXPECT_EQ(part(g, "scan&where.user=ada&counted=7", "total"), "7");
    EXPECT_EQ(g.get("/v1/main/sale?where.user=ada&counted=7").status(), 400);
}

TEST(gateway_finding, counts_no_hidden_row) {
    running g;
    g.run(sell(g));
    g.run(restrict_to_bob(g));
    EXPECT_EQ(part(g, "any.user=ada&any.user=bob&count", "count"), "1");
    for (auto const* all_seeing : {"count_by=user", "order=total&scan"})
        EXPECT_EQ(g.get(std::string("/v1/main/sale?") + all_seeing).status(), 403) << all_seeing;
}

dunlin::awaitable<void> fail_job(dunlin::queued_job) {
    throw std::runtime_error("no mail");
    co_return;
}
dunlin::awaitable<void> fail_jobs(running& g) {
    g.node().on_alarm([](std::string const&) {});
    g.node().queue("mails").work(fail_job, dunlin::job_options().attempts(1));
    co_return;
}

TEST(gateway_finding, a_list_of_failed_jobs_says_that_there_are_more) {
    running g(dunlin::gateway_options().jobs());
    std::string const queue = "/v1/dunlin.queues/mails/";
    for (int k = 0; k < 3; ++k) g.ask("POST", queue + "push", R"({"payload":""})");
    g.run(fail_jobs(g));
    boost::json::array all;
    while (all.size() < 3) all = g.get(queue + "failed").json().at("failed").as_array();
    auto const first = g.get(queue + "failed?limit=2").json();
    EXPECT_EQ(first.at("failed").as_array().size(), 2u);
    EXPECT_EQ(g.get(std::string(first.at("next").as_string())).body(), R"({"failed":[)" + serialize(all[2]) + "]}\n");
}

TEST(gateway_finding, describes_fields_and_sizes) {
    running g;
    g.run(sell(g));
    EXPECT_EQ(g.get("/v1/main/sale?fields").json().at("fields").at("sale").at(0).at("type"), "latest<string>");
    EXPECT_EQ(g.get("/v1/main/sale?usage").json().at("types").at("sale").at("objects"), 4);
}

TEST(gateway_finding, shows_a_user_nothing_of_the_objects_of_others) {
    running g;
    g.run(sell(g));
    g.run(restrict_to_bob(g));
    EXPECT_EQ(g.get("/v1/main/sale?prefix=&limit=1&objects").body(),
              "{\"keys\":[\"bob/1\"],\"objects\":[null],\"next\":null}\n");
    EXPECT_EQ(part(g, "count", "count"), "1");
    EXPECT_EQ(part(g, "where.user=ada&objects", "total"), "0");
    EXPECT_EQ(g.get("/v1/main/sale?usage").status(), 403);
}
} // namespace gateway_finding
