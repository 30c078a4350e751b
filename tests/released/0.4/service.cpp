// What 0.4 has added for services. Never edited: see README.md.
//
//   service FOLDER         prints "ok"
#include "../0.2/http.hpp"
#include "blog.hpp"
#include <dunlin/lib/dynamic.hpp>
#include <dunlin/lib/gateway/gateway.hpp>

struct old_product {
    dunlin::latest<std::string> maker, price;
};
DUNLIN_OBJECT_AS("product", old_product, maker, price)

inline std::int64_t cents_in(std::string const& price) { return 100 * std::atoll(price.c_str()); }

struct product {
    dunlin::changed_from<std::string, dunlin::latest<std::optional<std::string>>> maker;
    dunlin::indexed<dunlin::changed_from<std::string, dunlin::latest<std::int64_t>, cents_in>> price;
};
DUNLIN_OBJECT(product, maker, price)

namespace {
using errc = dunlin::node_errc;
using ready = dunlin::readiness;
using keys = std::vector<std::string>;
static_assert(ready::refused != ready::cannot_save && ready::catching_up != ready::no_decisions &&
              ready::left != ready::stopping && ready::wrong_shards != ready::ready);

template <class T> awaitable<void> fails_with(errc wanted, awaitable<T> call) {
    boost::system::error_code found;
    try {
        co_await std::move(call);
    } catch (boost::system::system_error const& e) { found = e.code(); }
    CHECK(found == wanted);
}

void settings() {
    dunlin::options o;
    o.founders("a:1,b:2").push_delay(2ms).stop_grace(3ms).trust_clean_stop(true);
    ::setenv("DUNLIN_FOUNDERS", "a:1,b:2", 1);
    ::setenv("DUNLIN_PUSH_DELAY", "2", 1);
    ::setenv("DUNLIN_STOP_GRACE", "3", 1);
    ::setenv("DUNLIN_TRUST_CLEAN_STOP", "1", 1);
    for (auto const& one : {o, dunlin::options::from_env()})
        CHECK(one.founders().size() == 2 && one.push_delay() == 2ms && one.stop_grace() == 3ms &&
              one.trust_clean_stop());
}

awaitable<void> with_rules(dunlin::node& node) {
    node.declare<author, story>();
    auto const as_ada = [](author& a) { a.email = "ada@example.org"; };
    dunlin::ref<author> ada = co_await node.create<author>("ada", as_ada);
    co_await fails_with(errc::taken, node.create<author>(as_ada));
    co_await fails_with(errc::not_found, node.get<author>("bob"));
    dunlin::ref<author> const before = ada.frozen();
    dunlin::receipt renamed = co_await node.update(ada, [](author& a) { a.email = "ada@example.com"; });
    co_await renamed.saved();
    dunlin::ref<author> const found = co_await node.get(&author::email, "ada@example.com");
    CHECK(found == ada && before->email.value() == "ada@example.org" && ada->language.value() == "en");
    for (int k = 1; k <= 3; ++k)
        co_await node.create<story>("s" + std::to_string(k), [&](story& s) {
            s.by = ada, s.editor = ada, s.price = dunlin::decimal(std::to_string(k) + ".5");
            s.tags.insert("all"), s.tags.insert("t" + std::to_string(k));
            if (k > 1) s.year = 2000 + k;
        });

    node.atomic([&] {
        node.create_now<player>("ada", [](player& p) { p.name = "Ada"; });
        node.open_now<player>("ada")->score += 2;
    });
    keys const both{"ada", "bob"};
    std::vector<dunlin::ref<player>> const loaded = co_await node.load<player>(both);
    std::vector<dunlin::ref<player>> const opened = co_await node.open_many<player>(both);
    CHECK(loaded[0]->score.value() == 2 && !loaded[1] && opened[0]->name.value() == "Ada" && opened[1]);
    CHECK(node.queue("mails").push("a", dunlin::unique_job_id("one", 1h)) == "one");
}

awaitable<void> queries(dunlin::node& node) {
    auto const all = node.all<story>();
    keys const tags{"t1", "t3"};
    auto const dearest = all.where_any(&story::tags, tags).order_by(&story::price, dunlin::descending);
    auto const page = co_await dearest.limit(1).with_json().read();
    CHECK(page[0].value.text() == "3.5" && page.has_more() && shows(page.json()[0], R"({"year":2003})"));
    auto const rows = co_await dearest.without_total().read();
    std::optional<std::size_t> const rank = co_await dearest.read_rank("s1");
    CHECK(rows.size() == 2 && rank == 1);
    dunlin::decimal const low("1.5"), high("3.5");
    auto const inside = co_await all.where_above(&story::price, low).where_below(&story::price, high).count();
    auto const within = co_await all.where_at_least(&story::price, low).where_at_most(&story::price, high).count();
    auto const drafts = co_await all.where(&story::year, std::nullopt).count();
    auto const of_ada = co_await all.where(&story::by, "ada").count();
    auto const named = co_await node.all<player>().scan().where(&player::name, "Ada").count();
    CHECK(inside == 1 && within == 3 && drafts == 1 && of_ada == 3 && named == 1);
    auto const counts = co_await all.count_by(&story::tags).limit(1).read();
    CHECK(counts[0].value == "all" && counts[0].count == 3);
    auto cursor = dearest.objects();
    auto const batch = co_await cursor.next();
    CHECK(batch.at(0).key() == "s3");
}

awaitable<void> dynamic_types(dunlin::node& node) {
    dunlin::dynamic_type const seat("seat", {{"place", "string unique"}, {"row", "indexed<int> as line"}});
    dunlin::dynamic_objects const objects(node.space("main"));
    std::string place = "a1";
    dunlin::dynamic_objects::filler const fill = [&](dunlin::dynamic_ref const& s) { s["place"].set(place); };
    co_await objects.create(seat, "one", fill);
    co_await fails_with(errc::taken, objects.create(seat, "two", fill));
    place = "a2";
    co_await objects.update(seat, "one", fill);
    auto const opened = co_await objects.open_many(seat, keys(1, "one"));
    CHECK(shows(opened[0].json(), R"({"place":"a2"})") && objects.open_now(seat, "one").json() == opened[0].json());
}

awaitable<std::string> sign_up(dunlin::space here, std::string key) {
    dunlin::ref<author> made = co_await here.create<author>(key, [&](author& a) { a.email = key + "@example.net"; });
    co_return made->email.value();
}

awaitable<void> shards(dunlin::node& node) {
    dunlin::sharded people = node.sharded("people", dunlin::shard_options().shards(4));
    people.declare<author>();
    auto const sign = people.function("sign_up", sign_up).within(1min);
    std::string const email = co_await sign("eve");
    dunlin::ref<author> const by_key = co_await people.get<author>("eve");
    dunlin::ref<author> const by_email = co_await people.get(&author::email, email);
    auto const loaded = co_await people.load<author>(keys(1, "eve"));
    CHECK(by_key->email.value() == email && by_email.key() == "eve" && loaded.at(0));
}

struct exchange {
    std::string request, body;
    int status;
    std::string answer;
};

std::vector<exchange> const exchanges{
    {"GET /v1/main/story?any.tags=t1&any.tags=t2&count", "", 200, R"({"count":2})"},
    {"GET /v1/main/story?null.year&count", "", 200, R"({"count":1})"},
    {"GET /v1/main/story?from.price=1.5&to.price=2.5&count", "", 200, R"({"count":2})"},
    {"GET /v1/main/story?above.price=1.5&below.price=3.5&order=price&total=false", "", 200,
     R"({"rows":[{"key":"s2","value":"2.5"}]})"},
    {"GET /v1/main/story?count_by=tags&limit=1", "", 200, R"({"counts":[{"value":"all","count":3}]})"},
    {"GET /v1/main/player?scan&where.name=Ada&count", "", 200, R"({"count":1})"},
    {"PATCH /v1/main/author/bob", R"({"op":"set","path":"/language","value":"de"})", 404,
     R"({"code":"dunlin.node.not_found"})"},
    {"PATCH /v1/main/author/ada", R"({"op":"set","path":"/email","value":"a"})", 200, R"({"email":"a"})"}};

awaitable<void> routes(dunlin::node& node) {
    dunlin::gateway web{node, dunlin::gateway_options().listen("127.0.0.1:0").token(writer_token)};
    web.declare<author, story, player>();
    web.order_by(&story::price), web.order_by(&story::tags), web.order_by(&story::year);
    web.start();
    web.reload();
    {
        client c(node, web.address());
        for (auto const& one : exchanges) {
            co_await c.ask(one.request, one.body);
            if (c.status != one.status) std::cerr << one.request << ": " << c.body << "\n";
            CHECK(c.status == one.status && shows(c.body, one.answer));
        }
    }
    co_await web.stop();
}

awaitable<void> first_run(dunlin::node& node) {
    dunlin::ref<old_product> tea = co_await node.open<old_product>("tea");
    tea->maker = "Leaf", tea->price = "3";
    co_await with_rules(node);
    co_await queries(node);
    co_await dynamic_types(node);
    co_await routes(node);
    co_await node.stop();
}

awaitable<void> second_run(dunlin::node& node) {
    dunlin::ref<product> tea = co_await node.open<product>("tea");
    CHECK(tea->maker.value() == "Leaf" && tea->price.value() == 300);
    auto const stored = dunlin::fields_json({&dunlin::struct_of<old_product>()});
    CHECK(dunlin::check_types<product>(stored).empty() && !dunlin::check_types<player>(stored).empty());
    co_await queries(node);
    co_await shards(node);
    dunlin::health_stats const health = node.stats().health;
    CHECK(health.is_founded);
    static_assert(requires { health.can_save&& health.has_caught_up&& health.gets_decisions; });
    static_assert(requires { node.leave(1min), node.force_remove("id"), node.cancel_purge(); });
    co_await node.stop();
}
} // namespace

int main(int, char** arguments) {
    for (auto* run : {first_run, second_run}) {
        boost::asio::io_context io;
        dunlin::node node{io.get_executor(), dunlin::options().data(arguments[1] + std::string("/a.db"))};
        bool done = false;
        boost::asio::co_spawn(io, run(node), [&](std::exception_ptr failed) {
            if (failed) std::rethrow_exception(failed);
            done = true;
        });
        io.run();
        CHECK(done);
    }
    settings();
    std::cout << "ok" << std::endl;
}
