// Claims, sequences, stock, owners and jobs over HTTP: they are those of the program, and only for clients it allows.
#include "../lib/folder.hpp"
#include "watcher.hpp"
#include <fstream>

namespace gateway_calls {
using namespace gateway_test;
using namespace std::chrono_literals;
using dunlin::access, dunlin::awaitable, dunlin::gateway_options;
using rule = std::function<bool(access const&)>;

std::string const writer = "Authorization: Bearer 0123456789abcdef\r\n",
                  reader = "Authorization: Bearer fedcba9876543210\r\n";

gateway_options serving() { return gateway_options().decisions().jobs(); }
gateway_options with_tokens() { return serving().token("0123456789abcdef").read_token("fedcba9876543210"); }

struct good_call {
    std::string method, path, body;
    bool only_reads = false;
    answer send(running& g, std::string const& more = {}) const {
        return g.ask(method, "/v1/dunlin." + path, body, more);
    }
};
std::vector<good_call> const decisions{{"POST", "claims/email/claim", R"({"name":"a","holder":"b"})"},
                                       {"POST", "claims/email/holder", R"({"name":"a"})", true},
                                       {"POST", "claims/email/release", R"({"name":"a","holder":"b"})"},
                                       {"POST", "sequences/page/next", ""},
                                       {"GET", "stock/page/left", "", true},
                                       {"POST", "stock/page/add", R"({"amount":1,"delivery":"d"})"},
                                       {"POST", "stock/page/take", R"({"amount":1,"order":"o"})"},
                                       {"POST", "stock/page/give_back", R"({"order":"o"})"},
                                       {"GET", "owners/page/owner", "", true}};
std::vector<good_call> const jobs{{"POST", "queues/page/push", R"({"payload":"p"})"},
                                  {"GET", "queues/page/failed", "", true},
                                  {"POST", "queues/page/retry", R"({"id":"1"})"},
                                  {"POST", "queues/page/cancel", R"({"id":"1"})"}};

answer post(running& g, std::string const& path, std::string const& body = {}, std::string const& more = {}) {
    return g.ask("POST", "/v1/dunlin." + path, body, more);
}

void expect_all_get(running& g, int status, std::string const& more = {}) {
    for (auto const* const all : {&decisions, &jobs})
        for (auto const& c : *all) EXPECT_EQ(c.send(g, more).status(), status) << c.path << " " << more;
}

awaitable<bool> uses_decisions(dunlin::node& n) { co_return n.stats().decisions.has_value(); }

void expect_untouched(running& g, std::string const& more = {}) {
    EXPECT_FALSE(g.run(uses_decisions(g.node())));
    auto const types = g.get("/v1/main", more);
    EXPECT_TRUE(types.has("\"page\"") && !types.has("dunlin.job")) << types.text;
}

awaitable<bool> decide(rule const& allows, access a) { co_return allows(a); }
awaitable<void> install(dunlin::gateway const& web, rule allows) {
    web.authorize([allows](auto&, access a) { return decide(allows, std::move(a)); });
    co_return;
}

awaitable<bool> claim(dunlin::node& n, std::string name, std::string holder) {
    co_return co_await n.claim("email", name, holder);
}

TEST(gateway_calls, a_name_has_one_holder_for_clients_and_the_program) {
    running g(serving());
    std::string const ada = R"({"name":"ada@example.org")";
    ASSERT_TRUE(g.run(claim(g.node(), "ada@example.org", "1")));
    EXPECT_EQ(post(g, "claims/email/claim", ada + R"(,"holder":"2"})").status(), 409);
    EXPECT_EQ(post(g, "claims/email/claim", ada + R"(,"holder":"1"})").status(), 204);
    EXPECT_EQ(post(g, "claims/email/release", ada + R"(,"holder":"2"})").status(), 204);
    EXPECT_EQ(post(g, "claims/email/holder", ada + "}").body(), "{\"holder\":\"1\"}\n");
    EXPECT_EQ(post(g, "claims/login/holder", ada + "}").body(), "{\"holder\":null}\n");
    EXPECT_EQ(post(g, "claims/email/release", ada + R"(,"holder":"1"})").status(), 204);
    EXPECT_EQ(post(g, "claims/email/claim", ada + R"(,"holder":"2"})").status(), 204);
    EXPECT_FALSE(g.run(claim(g.node(), "ada@example.org", "1")));
}

TEST(gateway_calls, stock_counts_each_id_once_and_numbers_differ) {
    running g(serving());
    auto const left = [&] { return g.get("/v1/dunlin.stock/a%2Fb/left").json().at("left"); };
    for (int n = 1; n <= 2; ++n) {
        EXPECT_EQ(post(g, "stock/a%2Fb/add", R"({"amount":3,"delivery":"1"})").status(), 204);
        EXPECT_EQ(post(g, "stock/a%2Fb/take", R"({"amount":2,"order":"1"})").status(), 204);
        EXPECT_EQ(post(g, "sequences/orders/next").json().at("number"), n);
    }
    EXPECT_EQ(post(g, "stock/a%2Fb/take", R"({"amount":2,"order":"2"})").status(), 409);
    EXPECT_EQ(post(g, "stock/a%2Fb/take", R"({"amount":1,"order":"1"})").status(), 422);
    EXPECT_EQ(left(), 1);
    EXPECT_EQ(post(g, "stock/a%2Fb/give_back", R"({"order":"1"})").status(), 204);
    EXPECT_EQ(post(g, "stock/a%2Fb/take", R"({"amount":2,"order":"1"})").status(), 409);
    EXPECT_EQ(left(), 3);
}

awaitable<void> own(dunlin::node& n, dunlin::ownership& owned) { owned = co_await n.own("match"); }
awaitable<void> release(dunlin::ownership& owned) {
    co_await owned.release();
    owned = {};
}

TEST(gateway_calls, clients_and_the_inspector_see_the_owner) {
    running g(serving());
    EXPECT_TRUE(g.get("/inspector/node").json().at("decisions").is_null());
    dunlin::ownership owned;
    g.run(own(g.node(), owned));
    auto const shown = g.get("/inspector/node").json();
    EXPECT_EQ(g.get("/v1/dunlin.owners/match/owner").json().at("node"), shown.at("node"));
    EXPECT_EQ(shown.at("decisions").at("tokens").at("owner/match"), owned.token());
    g.run(release(owned));
    EXPECT_EQ(g.get("/v1/dunlin.owners/match/owner").body(), "{\"node\":null}\n");
}

awaitable<void> fail(dunlin::queued_job job) {
    throw std::runtime_error("no mail for " + job.payload);
    co_return;
}
awaitable<void> work(dunlin::node& n) {
    n.on_alarm([](std::string const&) {});
    n.queue("mails").work(fail, dunlin::job_options().attempts(1));
    co_return;
}

boost::json::array wait_for_failed(running& g) {
    boost::json::array all;
    for (int n = 0; n < 20'000 && all.empty(); ++n)
        all = g.get("/v1/dunlin.queues/mails/failed").json().at("failed").as_array();
    return all;
}

TEST(gateway_calls, a_pushed_job_runs_and_can_be_retried_and_cancelled) {
    running g(serving());
    post(g, "queues/mails/push", R"({"payload":"bob","delay":3600000})");
    auto const pushed = post(g, "queues/mails/push", R"({"payload":"ada"})");
    EXPECT_TRUE(pushed.has("Dunlin-Token: "));
    EXPECT_EQ(post(g, "queues/mails/retry", pushed.body()).status(), 404) << "it has not failed";
    g.run(work(g.node()));
    boost::json::value const failed{
        {"id", pushed.json().at("id")}, {"payload", "ada"}, {"failures", 1}, {"error", "no mail for ada"}};
    EXPECT_EQ(wait_for_failed(g), boost::json::array(1, failed));
    EXPECT_EQ(post(g, "queues/mails/retry", pushed.body()).status(), 204);
    EXPECT_EQ(wait_for_failed(g).size(), 1u);
    EXPECT_EQ(g.get("/inspector/node").json().at("decisions").at("queues").at(0).at("failures"), 2);
    EXPECT_EQ(post(g, "queues/other/cancel", pushed.body()).status(), 404);
    EXPECT_EQ(post(g, "queues/mails/cancel", pushed.body()).status(), 204);
    EXPECT_EQ(g.get("/v1/dunlin.queues/mails/failed").body(), "{\"failed\":[]}\n");
}

TEST(gateway_calls, a_repeated_push_adds_nothing_even_if_the_job_is_gone) {
    running g(serving().kept_max(1));
    std::string const job = R"({"payload":"ada"})", key = "Idempotency-Key: 1\r\n";
    auto const first = post(g, "queues/mails/push", job, key);
    ASSERT_EQ(post(g, "queues/mails/cancel", first.body()).status(), 204);
    EXPECT_EQ(post(g, "queues/mails/push?deadline=5000", job, key).body(), first.body());
    EXPECT_EQ(post(g, "queues/mails/push", R"({"payload":"bob"})", key).status(), 422);
    EXPECT_EQ(post(g, "queues/mails/push", job, "Idempotency-Key: 2\r\n").status(), 503) << "kept_max";
    EXPECT_EQ(g.get("/v1/main/dunlin.job").json().at("keys"), boost::json::array());
    EXPECT_FALSE(g.run(uses_decisions(g.node()))) << "a push needs no voters";
}

TEST(gateway_calls, a_push_takes_an_id) {
    running g(serving());
    for (int k = 0; k < 2; ++k)
        EXPECT_EQ(post(g, "queues/mails/push", R"({"payload":"","id":"a","unique_for":9000})").json().at("id"), "a");
    EXPECT_EQ(post(g, "queues/mails/cancel", R"({"id":"a"})").status(), 204);
    EXPECT_EQ(post(g, "queues/mails/cancel", R"({"id":"a"})").status(), 404);
    EXPECT_EQ(post(g, "queues/mails/push", R"({"payload":"","unique_for":9000})").status(), 400);
}

TEST(gateway_calls, a_push_is_answered_when_the_job_is_in_the_file) {
    dunlin::test::temporary_folder const folder;
    running g(serving(), dunlin::options().data(folder.file()).save_delay(10s));
    for (std::string const payload : {"the first job", "the second job"}) {
        ASSERT_EQ(post(g, "queues/mails/push", R"({"payload":")" + payload + R"("})").status(), 200);
        std::ifstream wal(folder.file() + "-wal", std::ios::binary);
        EXPECT_NE(std::string(std::istreambuf_iterator<char>(wal), {}).find(payload), std::string::npos) << payload;
    }
    auto const late = post(g, "queues/mails/push?copies=2&deadline=1", R"({"payload":""})");
    EXPECT_EQ(late.status(), 504);
    EXPECT_TRUE(late.has("dunlin.node.timed_out") && late.has("Only with an Idempotency-Key")) << late.text;
}

TEST(gateway_calls, without_a_majority_the_answer_says_to_repeat) {
    asio::io_context io;
    tcp::acceptor const silent(io, {asio::ip::make_address("127.0.0.1"), 0});
    dunlin::test::temporary_folder const folder;
    auto const peer = "127.0.0.1:" + std::to_string(silent.local_endpoint().port());
    running g(serving(), dunlin::options().data(folder.file()).listen("127.0.0.1:0").join(peer).sync_deadline(1ms));
    for (auto c : decisions) {
        c.path += "?deadline=30";
        auto const a = c.send(g);
        EXPECT_EQ(a.status(), 503) << a.text;
        EXPECT_TRUE(a.has("is safe to repeat") && a.has("Retry-After: 1")) << a.text;
    }
    auto const a = g.get("/v1/dunlin.stock/tea/left?deadline=30");
    EXPECT_EQ(a.json().at("code"), "dunlin.node.no_majority");
    EXPECT_EQ(jobs[0].send(g).status(), 200);
}

TEST(gateway_calls, are_served_only_if_the_options_say_so) {
    running plain, only_jobs(gateway_options().jobs()), only_decisions(gateway_options().decisions());
    expect_all_get(plain, 404);
    plain.run(install(plain.web(), [](auto&) { return true; }));
    expect_all_get(plain, 404);
    expect_untouched(plain);
    for (auto const& c : decisions) EXPECT_TRUE(c.send(only_jobs).has("gateway_options::decisions()")) << c.path;
    for (auto const& c : jobs) EXPECT_TRUE(c.send(only_decisions).has("gateway_options::jobs()")) << c.path;
}

TEST(gateway_calls, obey_tokens_and_origins) {
    running g(with_tokens().origin("https://app.example.org"));
    expect_all_get(g, 401);
    expect_all_get(g, 403, writer + "Origin: https://other.example.org\r\n");
    expect_all_get(g, 403, writer + "Sec-Fetch-Site: cross-site\r\n");
    for (auto const* const all : {&decisions, &jobs})
        for (auto const& c : *all) EXPECT_TRUE(c.only_reads || c.send(g, reader).status() == 403) << c.path;
    std::string const app = "Origin: https://app.example.org\r\n";
    auto const asked =
        g.ask("OPTIONS", "/v1/dunlin.stock/tea/take", "", app + "Access-Control-Request-Method: POST\r\n");
    EXPECT_TRUE(asked.has("Allow: POST, OPTIONS\r\n") && asked.has("OPTIONS, POST\r\n")) << asked.text;
    expect_untouched(g, reader);
    for (auto const* const all : {&decisions, &jobs})
        for (auto const& c : *all) EXPECT_TRUE(!c.only_reads || c.send(g, reader).status() == 200) << c.path;
    EXPECT_TRUE(decisions[0].send(g, writer + app).has("Access-Control-Allow-Origin: https://app.example.org"));
}

TEST(gateway_calls, need_a_rule_of_their_own) {
    running g(serving());
    g.run(install(g.web(), [](access const& a) {
        return a.type == "page" || a.space == "main" || a.action == access::read || a.action == access::change;
    }));
    expect_all_get(g, 403);
    expect_untouched(g);
    g.run(install(g.web(), [](access const& a) {
        return a.action == access::call && a.type == "dunlin.stock" && a.key == "tea" &&
               a.operations[0].name == "add" && a.operations[0].argument.at("amount") == 1;
    }));
    EXPECT_EQ(post(g, "stock/tea/add", R"({"amount":1,"delivery":"1"})").status(), 204);
    EXPECT_EQ(post(g, "stock/tea/add", R"({"amount":2,"delivery":"2"})").status(), 403);
    EXPECT_EQ(post(g, "stock/tea/take", R"({"amount":1,"order":"1"})").status(), 403);
}

TEST(gateway_calls, bad_input_is_refused_before_the_node_is_asked) {
    running g(serving());
    std::vector<std::array<std::string, 3>> const wrong{
        {"claims/email/claim", "", "'name' must be"},
        {"claims/email/claim", "{", "not JSON"},
        {"claims/email/claim", "[]", "JSON object"},
        {"claims/email/claim", R"({"name":"","holder":"b"})", "'name' must be"},
        {"claims/email/claim", R"({"name":"a","holder":7})", "'holder' must be"},
        {"claims/email/claim", R"({"name":"a","holder":")" + std::string(1025, 'x') + "\"}", "1 to 1024 bytes"},
        {"claims/email/holder", R"({"name":"a","holder":"b"})", "'holder' is not known"},
        {"claims/email/holder?name=a", R"({"name":"a"})", "'name' is not known"},
        {"sequences//next", "", "1 to 250 bytes"},
        {"sequences/" + std::string(251, 'x') + "/next", "", "1 to 250 bytes"},
        {"sequences/%FF/next", "", "UTF-8"},
        {"sequences/a/next?deadline=0", "", "'deadline'"},
        {"stock/tea/take", R"({"amount":0,"order":"o"})", "'amount' must be"},
        {"stock/tea/take", R"({"amount":1.5,"order":"o"})", "'amount' must be"},
        {"stock/tea/add", R"({"amount":4611686018427387905,"delivery":"d"})", "'amount' must be"},
        {"queues/a%2Fb/push", R"({"payload":""})", "no slash"},
        {"queues/a/push", R"({"payload":"","delay":-1})", "'delay' must be"},
        {"queues/a/push", R"({"payload":")" + std::string((512 << 10) + 1, 'x') + "\"}", "'payload' must be"},
        {"queues/a/cancel", R"({"id":""})", "'id' must be"}};
    for (auto const& [path, body, detail] : wrong) {
        auto const a = post(g, path, body);
        EXPECT_TRUE(a.status() == 400 && a.has(detail)) << path << "\n" << a.text;
    }
    expect_all_get(g, 400, "If-Match: *\r\n");
    expect_all_get(g, 400, "Idempotency-Key:\r\n");
    EXPECT_EQ(post(g, "sequences/a/next", "", "Idempotency-Key: 1\r\n").status(), 400);
    EXPECT_EQ(jobs[0].send(g, "Content-Encoding: gzip\r\n").status(), 415);
    EXPECT_EQ(g.get("/v1/dunlin.sequences/a/next").status(), 405);
    for (auto const* const path : {"stock", "stock/tea", "stock/tea/next", "stock/tea/take/1"})
        EXPECT_EQ(post(g, path).status(), 404) << path;
    expect_untouched(g);
}

awaitable<std::string> keep_secrets(dunlin::node& n) {
    co_await n.claim("email", "ada", "secret");
    co_return n.queue("mails").push("secret");
}

void expect_on_all_routes(running& g, std::string const& space, std::string const& type, std::string const& key,
                          int status) {
    auto const all = space + "/" + type, one = all + "/" + key;
    for (auto const& target : {all, all + "?objects", one})
        EXPECT_EQ(g.get("/v1/" + target).status(), status) << target;
    EXPECT_EQ(g.ask("DELETE", "/v1/" + one).status(), 403) << one;
    watcher w(g);
    auto const is_refused = [&](std::string const& target) {
        w.send(R"({"watch":")" + target + "\"}");
        return w.read().find(R"("status":403)") != std::string::npos;
    };
    ASSERT_EQ(is_refused("/inspector/" + one), status == 403);
    if (status != 403) return;
    for (auto const& target : {"/v1/" + all, "/v1/" + one}) {
        ASSERT_TRUE(is_refused(target)) << target;
        EXPECT_EQ(g.get(target + "?watch").status(), 403) << target;
    }
}

/// An empty rule stands for a gateway without authorize().
void expect_inner_objects(gateway_options const& o, rule const& allows, int status_of_jobs) {
    running g(o);
    auto const job = "mails%2F" + g.run(keep_secrets(g.node()));
    if (allows) g.run(install(g.web(), allows));
    expect_on_all_routes(g, "main", "dunlin%2Ejob", job, status_of_jobs);
    expect_on_all_routes(g, "main", "dunlin.schema", "schema", 403);
    expect_on_all_routes(g, "dunlin.decisions", "dunlin.group", "group", 403);
    EXPECT_EQ(g.get("/v1/dunlin").status(), 403);
    auto const spaces = g.get("/v1");
    EXPECT_TRUE(spaces.status() == 403 || !spaces.has("\"dunlin")) << spaces.body();
    if (!allows) { EXPECT_EQ(g.get("/v1/main").has("\"dunlin"), status_of_jobs == 200); }
}

TEST(gateway_calls, jobs_are_hidden_unless_the_program_grants_them_and_other_inner_objects_always) {
    rule const all = [](access const&) { return true; };
    rule const inspects = [](access const& a) { return a.action == access::inspect; };
    expect_inner_objects(gateway_options(), nullptr, 403);
    expect_inner_objects(gateway_options(), all, 403);
    expect_inner_objects(serving(), nullptr, 200);
    expect_inner_objects(serving(), std::not_fn(inspects), 403);
    expect_inner_objects(serving(), inspects, 200);
}
} // namespace gateway_calls
