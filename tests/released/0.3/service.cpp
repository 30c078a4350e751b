// What 0.3 has added for services. It is one file, because each file that includes dunlin takes long to compile.
// Never edited: see README.md.
//
//   service FOLDER         prints "ok"
#include "../0.2/http.hpp"
#include <dunlin/lib/drop_options.hpp>
#include <dunlin/lib/dynamic.hpp>
#include <dunlin/lib/gateway/gateway.hpp>
#include <filesystem>

struct purchase {
    dunlin::indexed<dunlin::latest<std::string>> user;
    dunlin::indexed<dunlin::counter> amount;
};
DUNLIN_OBJECT(purchase, user, amount)

namespace {
using errc = dunlin::node_errc;
static_assert(errc::bad_call != errc::bad_token && errc::forbidden != errc::closed &&
              errc::last_copy != errc::no_majority && errc::not_owner != errc::backup_failed &&
              errc::purge_failed != errc::no_holder && errc::shard_busy != errc::unknown_outcome &&
              errc::call_failed != errc::bad_call && dunlin::crdt_errc::bad_amount != dunlin::crdt_errc::bad_struct);

void settings() {
    dunlin::options o;
    o.node_memory(1).save_delay(2ms).presence_timeout(30s).detect_failures(true).release_after_crash(true);
    o.zone("z").disk("d").all_spaces(true).voters(5);
    for (auto const* one : {"NODE_MEMORY", "DETECT_FAILURES", "RELEASE_AFTER_CRASH"})
        ::setenv(("DUNLIN_" + std::string(one)).c_str(), "1", 1);
    ::setenv("DUNLIN_SAVE_DELAY", "2", 1);
    ::setenv("DUNLIN_PRESENCE_TIMEOUT", "30", 1);
    ::setenv("DUNLIN_ZONE", "z", 1);
    ::setenv("DUNLIN_DISK", "d", 1);
    ::setenv("DUNLIN_VOTERS", "5", 1);
    for (auto const& x : {o, dunlin::options::from_env()}) {
        CHECK(x.node_memory() == 1 && x.save_delay() == 2ms && x.presence_timeout() == 30s && x.detect_failures());
        CHECK(x.release_after_crash() && x.zone() == "z" && x.disk() == "d" && x.voters() == 5 && o.all_spaces());
    }
    CHECK(dunlin::shard_options().shards() == 256 && dunlin::shard_options().copies() == 3);
    auto const s = dunlin::shard_options().shards(1).copies(2).visits(3).executors({});
    CHECK(s.shards() == 1 && s.copies() == 2 && s.visits() == 3 && s.executors().empty());
    auto const j = dunlin::job_options().concurrency(1).attempts(2).pauses(3s, 4s).time_limit(5s);
    CHECK(j.concurrency() == 1 && j.attempts() == 2 && j.first_pause() == 3s && j.longest_pause() == 4s);
    auto const d = dunlin::drop_options().copies_left(2).deadline(3s);
    CHECK(j.time_limit() == 5s && d.copies_left() == 2 && d.deadline() == 3s);
}

awaitable<void> finding(dunlin::node& node) {
    node.declare<purchase, player>();
    for (int k = 1; k <= 3; ++k) {
        dunlin::ref<purchase> x = co_await node.open<purchase>("p/" + std::to_string(k));
        x->user = k < 3 ? "ada" : "bob";
        x->amount += k;
    }
    dunlin::key_query const keys = node.all<purchase>().keys().prefix("p/");
    dunlin::key_page page = co_await keys.limit(1).with_objects().read();
    CHECK(page.keys[0] == "p/1" && page.has_more && shows(page.objects[0], R"({"amount":1})"));
    page = co_await keys.after("p/1").read();
    std::size_t const all = co_await node.count<purchase>();
    std::size_t const by_name = co_await dunlin::any_objects(node.space("main")).keys("purchase").count();
    CHECK(page.keys.size() == 2 && !page.has_more && all == 3 && by_name == 3);
    auto const hers = node.all<purchase>().where(&purchase::user, "ada").order_by(&purchase::amount);
    auto const first = co_await hers.limit(1).read();
    auto const rest = co_await hers.after(first[0]).read();
    CHECK(first[0].key == "p/1" && rest.size() == 1 && rest[0].value == 2);
}

awaitable<void> rights_and_spaces(dunlin::node& node) {
    dunlin::ref<player> ada = co_await node.open<player>("ada");
    ada->coins.deposit(5);
    auto const pay = [&] { return ada->coins.try_spend(3); };
    dunlin::receipt paid = co_await node.spend(1min, pay);
    co_await node.reach(paid.token(), 1min);
    std::int64_t const released = co_await node.release_rights();
    CHECK(ada->coins.value() == 2 && released == 0);
    co_await node.space("match 1").open<player>("ada");
    co_await node.space("match 1").close();
    co_await node.space("match 2").open<player>("ada");
    co_await node.space("match 2").drop(dunlin::drop_options().copies_left(0));
}

awaitable<void> decisions(dunlin::node& node) {
    bool const won = co_await node.claim("email", "ada", "1");
    bool const won_too = co_await node.claim("email", "ada", "2", 5s, boost::asio::use_awaitable);
    co_await node.release_claim("email", "ada", "1");
    std::optional<std::string> const holder = co_await node.holder_of("email", "ada");
    dunlin::unique_numbers orders = node.sequence("orders");
    std::uint64_t const number = co_await orders.next();
    CHECK(won && !won_too && !holder && number == 1);

    dunlin::decided_stock tea = node.stock("tea");
    co_await tea.add(3, "delivery");
    bool const sold = co_await tea.take(2, "first");
    bool const oversold = co_await tea.take(2, "second");
    co_await tea.give_back("first");
    std::int64_t const left = co_await tea.left();
    CHECK(sold && !oversold && left == 3);

    dunlin::ownership first = co_await node.own("match");
    std::optional<dunlin::node_id> const owner = co_await node.owner_of("match");
    co_await first.store("round 4");
    co_await first.release();
    co_await first.ended();
    dunlin::ownership second = co_await node.own("match", 5s);
    CHECK(owner == node.id() && !first.valid() && second.valid() && second.token() > first.token());
    CHECK(second.value() == "round 4" && node.stats().decisions);
    static_assert(requires { node.force_decisions(); });
}

void jobs() {
    int ticks = 0;
    std::string sent, bad;
    bool is_mended = false;
    auto const send = [&](dunlin::queued_job job) -> awaitable<void> {
        if (job.id == bad && !is_mended) throw std::runtime_error("no such address");
        CHECK(job.attempt == 1 && job.due.time_since_epoch() > 0s);
        sent += job.payload;
        co_return;
    };
    auto const tick = [&]() -> awaitable<void> {
        ++ticks;
        co_return;
    };
    dunlin::sim::cluster c(2, 1);
    c.run(0, [&](dunlin::node& node) -> awaitable<void> {
        dunlin::job_queue const mails = node.queue("mails");
        mails.work(send, dunlin::job_options().attempts(2));
        node.every("tick", 20s, tick);
        node.atomic([&] { mails.push("a"); });
        mails.push("b", 30s);
        bad = mails.push("c");
        dunlin::job_queue::time_point const due = std::chrono::sys_days(2060y / 1 / 1);
        dunlin::receipt set = co_await mails.remind("weekly", due, "d", 7 * 24h);
        dunlin::receipt gone = co_await mails.cancel("weekly");
        CHECK(set && gone && mails.name() == "mails");
    });
    c.advance(1min);
    is_mended = true;
    c.run(1, [&](dunlin::node& node) -> awaitable<void> {
        std::vector<dunlin::queued_job> const failed = co_await node.queue("mails").failed();
        CHECK(failed.size() == 1 && failed[0].attempt == 2 && has(failed[0].error, "no such address"));
        co_await node.queue("mails").retry(bad);
    });
    c.advance(10s);
    CHECK(sent == "abc" && ticks >= 3);
}

dunlin::sharded purchases(dunlin::node& node) {
    return node.sharded("purchases", dunlin::shard_options().shards(4).copies(2));
}

awaitable<std::int64_t> buy(dunlin::space here, std::string key, int amount) {
    if (amount < 0) throw std::runtime_error("too little");
    dunlin::ref<purchase> x = co_await here.open<purchase>(key);
    x->amount += amount;
    co_await here.seal().copies(2);
    co_return x->amount.value();
}

void shards() {
    std::vector<dunlin::shard_function<std::int64_t, int>> buy_at;
    dunlin::sim::cluster c(2, 1, {}, false);
    c.set_thresholds({});
    c.compare_objects({});
    c.before_start([&](std::size_t, dunlin::node& node) {
        purchases(node).declare<purchase>();
        buy_at.push_back(purchases(node).function("buy", buy));
    });
    c.restart(0);
    c.restart(1);
    std::size_t const third = c.add();
    if (!c.running(third)) c.restart(third);
    c.advance(1min);
    c.run(third, [&](dunlin::node& node) -> awaitable<void> {
        dunlin::sharded const all = purchases(node);
        dunlin::shard_watch changes = co_await all.watch<purchase>();
        std::int64_t const amount = co_await buy_at[third]("ada", 2);
        auto const change = co_await changes.next();
        co_await buy_at[third].within(2s)("{ada}/more", 3);
        CHECK(amount == 2 && change->key == "ada" && !change->erased);
        CHECK(all.name() == "purchases" && all.holders("ada").size() == 2);
        std::size_t const count = co_await all.count<purchase>();
        dunlin::key_page const page = co_await all.all<purchase>().keys().read();
        auto const rows = co_await all.all<purchase>().order_by(&purchase::amount, dunlin::descending).read();
        CHECK(count == 2 && page.keys[0] == "ada" && rows[0].value == 3);
        dunlin::ref<purchase> ada = co_await all.open<purchase>("ada");
        dunlin::space shard = co_await all.shard_of("ada");
        dunlin::ref<purchase> more = co_await shard.open<purchase>("{ada}/more");
        CHECK(ada->amount.value() == 2 && more->amount.value() == 3 && shard.name().starts_with("purchases#"));
        all.drain();
    });
    c.advance(10s);
    c.run(third, [](dunlin::node& node) -> awaitable<void> {
        dunlin::sharded_stats const stats = purchases(node).stats();
        CHECK(stats.name == "purchases" && stats.copies == 2 && stats.is_draining && stats.shards.size() == 4);
        purchases(node).drain(false);
        co_return;
    });
    CHECK(error_of([&] { c.run(0, [&](dunlin::node&) { return buy_at[0]("ada", -1); }); }) ==
          "dunlin.node.call_failed");
    buy_at.clear();
}

dunlin::dynamic_type page_type() {
    auto const structs = dunlin::read_types(R"({"line": {"count": "counter"}, "session": {"ends": "expiry"}})");
    std::vector<dunlin::field_declaration> fields{{"title", "indexed<string>"}, {"visits", "indexed<counter>"},
                                                  {"tags", "set<string>"},      {"cart", "map<string, line>"},
                                                  {"stops", "list<int>"},       {"lines", "list<line>"}};
    for (auto const* type : {"unsigned", "bool", "double", "bytes", "time", "struct", "vector", "variant", "flag",
                             "disable_wins_flag", "text", "maximum<int>", "minimum<double>", "line",
                             "set<int, remove_wins>", "set<int, grow_only>", "indexed<vector>"})
        fields.push_back({"field" + std::to_string(fields.size()), type});
    fields.push_back({"coins", "bounded_counter"});
    return {"page", fields, structs};
}

void dynamic_fields(dunlin::dynamic_ref const& home) {
    CHECK(home["title"].set("Start") && home["title"].get().as<std::string>() == "Start");
    home["visits"].as<dunlin::counter>() += 2;
    home["coins"].as<dunlin::bounded_counter>().deposit(1);
    home["cart"].at("nails")["count"].as<dunlin::counter>() += 1;
    CHECK(home["visits"].view<dunlin::counter>().value() == 2 && home["cart"].size() == 1);
    CHECK(home["tags"].insert("new") && home["tags"].contains("new") && home["tags"].remove("new"));
    dunlin::dynamic_field const stops = home["stops"];
    std::vector<dunlin::dynamic_value> const three{1, 2, 3};
    stops.insert_at(0, three);
    stops.move(2, 0);
    stops.set_at(1, 7);
    stops.erase_at(2);
    CHECK(stops.values().size() == 2 && stops.value_at(0) == three[2] && three[0].kind() == 'i');
    CHECK(stops.identity() == home["stops"].identity() && stops.form().name == "list<int>");
    home["lines"].insert_field(0)["count"].as<dunlin::counter>() += 1;
    home["cart"].erase();
    CHECK(home["lines"].field_at(0).exists() && !home["cart"].exists() && shows(home.json(), R"({"stops":[3,7]})"));
}

awaitable<void> dynamic_types(dunlin::node& node) {
    dunlin::dynamic_type const page = page_type();
    dunlin::dynamic_objects const all(node.space("main"));
    all.declare(page);
    dunlin::dynamic_ref home = co_await all.open(page, "home");
    dunlin::dynamic_watch changes = all.watch(page);
    dynamic_fields(home);
    {
        dunlin::dynamic_objects::atomic together(all.space());
        home["visits"].as<dunlin::counter>() += 1;
        CHECK(together.commit());
    }
    co_await all.seal_all().saved();
    std::optional<dunlin::dynamic_change> const change = co_await changes.next();
    CHECK(change->key == home.key() && !change->touched.empty() && !change->erased && !change->remote);
    dunlin::receipt spent = co_await home["coins"].spend(1, 1min);
    auto const query = all.all(page).where("title", "Start").order_by("visits").at_least(1).at_most(9).skip(0).limit(5);
    dunlin::index_page const found = co_await query.read();
    CHECK(spent && found.rows.size() == 1 && query.rank("home") == 0u && all.local(page, "home"));
    CHECK(error_of([&] { home["title"].set(1); }) == "dunlin.node.bad_call");
}

struct exchange {
    std::string request, body;
    int status;
    std::string answer;
};

std::vector<exchange> const exchanges{
    {"GET /v1/main/purchase?prefix=p/1&objects", "", 200, R"({"keys":["p/1"]})"},
    {"GET /v1/main/purchase?count", "", 200, R"({"count":3})"},
    {"GET /v1/main/purchase?fields", "", 200, ""},
    {"GET /v1/main/purchase?usage", "", 200, ""},
    {"GET /v1/main/purchase?where.user=bob&order=amount", "", 200, R"({"rows":[{"key":"p/3","value":3}]})"},
    {"PATCH /v1/purchases/purchase/ada", R"({"op":"add","path":"/amount","value":"4"})", 200, R"({"amount":4})"},
    {"GET /v1/purchases/purchase", "", 200, R"({"keys":["ada"]})"},
    {"GET /v1/main/player/secret", "", 403, R"({"code":"dunlin.node.forbidden"})"},
    {"POST /v1/dunlin.claims/email/claim", R"({"name":"ada","holder":"1"})", 204, ""},
    {"POST /v1/dunlin.claims/email/claim", R"({"name":"ada","holder":"2"})", 409, ""},
    {"POST /v1/dunlin.claims/email/holder", R"({"name":"ada"})", 200, R"({"holder":"1"})"},
    {"POST /v1/dunlin.claims/email/release", R"({"name":"ada","holder":"1"})", 204, ""},
    {"POST /v1/dunlin.sequences/orders/next", "", 200, R"({"number":1})"},
    {"POST /v1/dunlin.stock/tea/add", R"({"amount":3,"delivery":"d"})", 204, ""},
    {"POST /v1/dunlin.stock/tea/take", R"({"amount":2,"order":"o"})", 204, ""},
    {"GET /v1/dunlin.stock/tea/left", "", 200, R"({"left":1})"},
    {"POST /v1/dunlin.stock/tea/give_back", R"({"order":"o"})", 204, ""},
    {"GET /v1/dunlin.owners/match/owner", "", 200, R"({"node":null})"},
    {"POST /v1/dunlin.queues/mails/push", R"({"payload":"ada","delay":5})", 200, ""},
    {"GET /v1/dunlin.queues/mails/failed", "", 200, R"({"failed":[]})"},
    {"POST /v1/dunlin.queues/mails/retry", R"({"id":"none"})", 404, ""},
    {"POST /v1/dunlin.queues/mails/cancel", R"({"id":"none"})", 404, ""},
    {"PATCH /v1/main/player/bob?wait=rights", add_one, 200, R"({"score":1})"}};

awaitable<bool> is_allowed(dunlin::gateway_request const&, dunlin::access a) {
    using kind = dunlin::access;
    static_assert(kind::read != kind::list && kind::erase != kind::watch && kind::inspect != kind::call);
    if (a.action == kind::change) CHECK(a.operations.at(0).name == "add" && !a.space.empty() && !a.type.empty());
    co_return a.key != "secret" && !a.has_token;
}

awaitable<void> routes(dunlin::node& node) {
    dunlin::gateway web{node, dunlin::gateway_options().listen("127.0.0.1:0").anonymous().decisions().jobs()};
    web.declare<purchase, player>();
    web.declare(page_type());
    web.order_by(&purchase::user, &purchase::amount);
    web.authorize(is_allowed);
    web.start();
    {
        client c(node, web.address());
        c.token.clear();
        for (auto const& one : exchanges) {
            co_await c.ask(one.request, one.body);
            if (c.status != one.status) std::cerr << one.request << ": " << c.body << "\n";
            CHECK(c.status == one.status && (one.answer.empty() || shows(c.body, one.answer)));
        }
        CHECK(has(c.head, "dunlin-token: "));
    }
    static_assert(requires(dunlin::gateway_page page) { page.flush(); });
    co_await web.stop();
}

awaitable<void> with_a_file(dunlin::node& node, std::string folder) {
    purchases(node).declare<purchase>();
    co_await finding(node);
    co_await routes(node);
    co_await node.backup(folder + "/backup");
    CHECK(std::filesystem::file_size(folder + "/backup") > 0);
    static_assert(requires { node.purge(1min); });
    co_await node.stop();
}
} // namespace

int main(int, char** arguments) {
    {
        dunlin::sim::cluster c(3, 1);
        for (auto* part : {rights_and_spaces, decisions, dynamic_types}) c.run(0, part);
    }
    jobs();
    shards();
    boost::asio::io_context io;
    dunlin::node node{io.get_executor(), dunlin::options().data(arguments[1] + std::string("/a.db"))};
    bool done = false;
    boost::asio::co_spawn(io, with_a_file(node, arguments[1]), [&](std::exception_ptr failed) {
        if (failed) std::rethrow_exception(failed);
        done = true;
    });
    io.run();
    CHECK(done);
    settings();
    std::cout << "ok" << std::endl;
}
