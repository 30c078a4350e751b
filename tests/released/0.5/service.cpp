// What 0.5 has added for services. Never edited: see README.md.
//
//   service FOLDER         prints "ok"
#include "../0.2/http.hpp"
#include "hotel.hpp"
#include <dunlin/lib/dynamic.hpp>
#include <dunlin/lib/gateway/gateway.hpp>
#include <thread>

struct person {
    dunlin::unique<std::string> login;
    dunlin::with_rules<dunlin::indexed<dunlin::latest<std::string>>, "required, max_length 20"> name;
    dunlin::erase_wins life;
};

struct employee : person {
    dunlin::indexed<dunlin::latest<std::string>> team;
    dunlin::indexed<dunlin::latest<int>> wage;
    dunlin::optional_reference<employee> mentor;
};
DUNLIN_OBJECT(employee, login, name, life, team, wage, mentor)
template <> inline constexpr auto dunlin::keys_of_type<employee> = dunlin::key_form::integer;

struct runner {
    dunlin::latest<std::string> name;
    dunlin::indexed<dunlin::counter> score;
};
DUNLIN_OBJECT(runner, name, score)

namespace {
using dunlin::the;
using dunlin::transaction;
using errc = dunlin::node_errc;
using keys = std::vector<std::string>;
static_assert(errc::conflict != errc::unknown_outcome && dunlin::key_form::uuid != dunlin::key_form::integer);

template <class T> awaitable<void> fails_with(boost::system::error_code wanted, awaitable<T> call) {
    boost::system::error_code found;
    try {
        co_await std::move(call);
    } catch (boost::system::system_error const& e) { found = e.code(); }
    if (found != wanted) std::cerr << "found " << found.message() << ", and not " << wanted.message() << "\n";
    CHECK(found == wanted);
}

void settings() {
    dunlin::options o;
    CHECK(!o.disposable() && o.expect() == 0 && o.folder().empty() && !o.save_at_members());
    o.disposable(true).expect(3).folder("state").save_at_members(true);
    CHECK(o.folder() == "state" && o.save_at_members());
    ::setenv("DUNLIN_DISPOSABLE", "1", 1);
    ::setenv("DUNLIN_EXPECT", "3", 1);
    for (auto const& one : {o, dunlin::options::from_env()}) CHECK(one.disposable() && one.expect() == 3);
    CHECK(!dunlin::job_options().spread() && dunlin::job_options().spread(true).spread());
}

awaitable<void> transactions(dunlin::node& node) {
    auto const as_ada = [](guest& g) { g.email = "Ada@example.org", g.credit = 100, g.pin = "1234"; };
    dunlin::ref<guest> ada = co_await node.create<guest>("ada", as_ada);
    CHECK(shows(ada.json(), R"x({"credit":100,"pin":"(secret)"})x") && ada->pin.value() == "1234");
    dunlin::space annex = node.space("annex");
    auto const spend = [&](transaction t) -> awaitable<std::int64_t> {
        dunlin::ref<guest> payer = co_await t.get(&guest::email, "ADA@example.org");
        payer->credit = payer->credit.value() - 30;
        co_await t.in(annex).create<cabin>([](cabin& c) { c.title = "Hut"; });
        t.push(node.queue("mails"), "paid");
        co_return payer->credit.value();
    };
    std::int64_t const first = co_await node.transact(spend, 1min);
    std::int64_t const second = co_await node.transact_once("payment", spend);
    std::int64_t const repeated = co_await node.transact_once("payment", spend, 1min);
    CHECK(first == 70 && second == 40 && repeated == 40);

    auto const regret = [&](transaction t) -> awaitable<bool> {
        keys const both{"ada", "bob"};
        std::vector<dunlin::ref<guest>> const loaded = co_await t.load<guest>(both);
        dunlin::ref<guest> const by_key = co_await t.find<guest>("bob");
        dunlin::ref<guest> const by_email = co_await t.find(&guest::email, "bob@example.org");
        CHECK(loaded[0] && !loaded[1] && !by_key && !by_email);
        loaded[0]->credit = 0;
        auto const sums = co_await t.all<guest>().aggregate(&guest::credit);
        CHECK(sums.sum() == 0);
        co_return false;
    };
    bool const has_committed = co_await node.transact(regret);
    auto const overdraw = [](guest& g) { g.credit = -1; };
    co_await fails_with(dunlin::crdt_errc::invalid_value, node.update(ada, overdraw));
    std::size_t const huts = co_await annex.count<cabin>();
    CHECK(!has_committed && ada->credit.value() == 40 && huts == 2);
    CHECK(error_of([&] { ada->credit = 1; }) == "dunlin.node.bad_call");
}

awaitable<void> constraints(dunlin::node& node) {
    auto const as_ada = [](guest& g) { g.email = "ada@EXAMPLE.org"; };
    auto const as_bob = [](guest& g) { g.email = "bob@example.org"; };
    auto const by_the_sea = [](cabin& c) { c.title = "Quiet cabin by the sea"; };
    auto const first_night = [](booking& b) { b.place = "c1", b.night = 1, b.by = "bob"; };
    auto const praise = [](review& r) { r.by = "bob", r.site = "home", r.number = 1, r.stay = 90min; };
    co_await fails_with(errc::taken, node.create<guest>(as_ada));
    co_await node.create<guest>("bob", as_bob);
    co_await node.create<cabin>("c1", by_the_sea);
    co_await node.create<booking>(first_night);
    co_await fails_with(errc::taken, node.create<booking>(first_night));
    dunlin::ref<review> written = co_await node.create<review>("r1", praise);
    co_await fails_with(errc::taken, node.create<review>(praise));
    CHECK(written->stay.value() == 90min);

    co_await fails_with(errc::is_protected, node.all<cabin>().where(the(&cabin::title).words("SEA quiet")).erase());
    std::size_t const erased = co_await node.all<guest>().where(dunlin::the_key<guest>() == "bob").erase();
    std::size_t const bookings = co_await node.count<booking>();
    CHECK(erased == 1 && bookings == 0);
    auto without_guest = node.all<review>().where(&review::by, std::nullopt).watch();
    while (written->by.value()) co_await without_guest.next();
}

awaitable<void> many_at_once(dunlin::node& node) {
    auto const all = node.all<employee>();
    std::vector<int> const numbers{1, 2, 3};
    keys const names{"", "Ada King", "Bob Straße", "Eve Kingsley"};
    auto const fill = [&](employee& e, int n) {
        e.login = "e" + std::to_string(n), e.name = names[std::size_t(n)], e.team = n < 3 ? "desk" : "bar";
        e.wage = 10 * n;
        if (n > 1) e.mentor = "1";
    };
    std::size_t const made = co_await all.create_many(numbers, fill, [](int n) { return std::to_string(n); });
    auto const as_temp = [](employee& e) { e.name = "Temp"; };
    auto const by_key = co_await all.get_or_create("1", as_temp);
    auto const by_login = co_await all.get_or_create(&employee::login, "temp", as_temp);
    CHECK(made == 3 && !by_key.second && by_key.first->name.value() == "Ada King" && by_login.second);
    std::size_t const changed = co_await all.where(&employee::name, "Temp").update([](employee& e) { e.wage = 99; });
    std::size_t const erased = co_await all.where_above(&employee::wage, 90).erase();
    CHECK(changed == 1 && erased == 1);

    auto const nameless = [](employee& e) { e.login = "nameless"; };
    co_await fails_with(dunlin::crdt_errc::invalid_value, node.create<employee>(nameless));
    dunlin::receipt const declined = co_await node.update(by_key.first, [](employee& e) { return e.wage = 0, false; });
    dunlin::ref<employee> const ada = co_await node.get<employee>(&employee::login, "e1", boost::asio::use_awaitable);
    dunlin::ref<employee> const nobody = co_await node.find<employee>(std::string_view("4"));
    CHECK(!declined && ada->wage.value() == 10 && !nobody);
    node.atomic([&] { node.atomic([&] { node.open_now<player>("ada")->score += 2; }); });
}

awaitable<void> queries(dunlin::node& node) {
    auto const all = node.all<employee>();
    auto const name = the<employee>(&employee::name);
    auto const wage = the(&employee::wage);
    auto const mentor = the(&employee::mentor);
    std::vector<std::pair<dunlin::query_condition<employee>, std::size_t>> const counts{
        {wage < 20 || wage >= 30, 2},
        {wage > 10 && wage <= 30 && wage != 20, 1},
        {wage.one_of({10, 20}) && !name.contains("King"), 1},
        {name.starts_with("Ada") || name.istarts_with("EVE") || name.iequals("BOB STRASSE"), 3},
        {wage > 0 && (name.ends_with("ley") || name.iends_with("KING")), 2},
        {wage > 0 && name.icontains("KING") && mentor.has_value(), 1},
        {name.words("king"), 1},
        {name.search("king"), 2},
        {mentor.has(name == "Ada King"), 2},
        {mentor.from(wage == 30), 1}};
    for (auto const& [condition, wanted] : counts) {
        std::size_t const found = co_await all.where(condition).count();
        CHECK(found == wanted);
    }

    auto const ordered = all.order_by(&employee::team).then_by(&employee::wage, dunlin::descending);
    auto const page = co_await ordered.limit(2).page();
    CHECK(page.size() == 2 && page[1].key() == "2" && page.rows.total() == 3 && page.rows.has_more());
    dunlin::ref<employee> const last = co_await ordered.after(page.rows[1]).first();
    bool const has_cooks = co_await all.where(&employee::team, "kitchen").exists();
    auto const plan = co_await all.where(&employee::team, "desk").explain();
    CHECK(last.key() == "1" && !has_cooks && plan.index == "team" && plan.examined == 0 && plan.rows == 2);
    auto const by_team = co_await all.aggregate(&employee::wage, &employee::team);
    auto const& desk = by_team.at("desk");
    CHECK(desk.objects() == 2 && desk.count() == 2 && desk.sum() == 30 && desk.exact_sum().text() == "30");
    CHECK(desk.minimum() == 10 && desk.maximum() == 20 && desk.average() == 15.0);
}

awaitable<void> dynamic_types(dunlin::node& node) {
    dunlin::dynamic_type const seat("seat", {{"row", "string paired"},
                                             {"place", "int unique_with row min 1, max 9"},
                                             {"remark", "string searchable"},
                                             {"rule", "transactional"}});
    dunlin::dynamic_objects const objects(node.space("main"));
    int place = 1;
    dunlin::dynamic_objects::filler const fill = [&](dunlin::dynamic_ref const& s) {
        s["row"].set("a"), s["place"].set(place);
    };
    co_await objects.create(seat, "one", fill);
    co_await fails_with(errc::taken, objects.create(seat, "two", fill));
    place = 10;
    co_await fails_with(dunlin::crdt_errc::invalid_value, objects.create(seat, "two", fill));
}

awaitable<void> shards(dunlin::node& node) {
    dunlin::sharded league = node.sharded("league", dunlin::shard_options().shards(4));
    league.declare<runner>();
    dunlin::ref<runner> const ada = co_await league.create<runner>("ada", [](runner& p) { p.name = "Ada"; });
    dunlin::ref<runner> const other = co_await league.create<runner>([](runner& p) { p.score += 1; });
    dunlin::ref<runner> const changed = co_await league.update(ada, [](runner& p) { p.score += 2; });
    auto const ranking = league.all<runner>().order_by(&runner::score);
    std::optional<std::size_t> const rank = co_await ranking.read_rank("ada");
    bool const has_erased = co_await league.erase(other);
    dunlin::ref<runner> const gone = co_await league.find<runner>(other.key());
    auto const page = co_await ranking.page();
    CHECK(changed->score.value() == 2 && rank == 1 && has_erased && !gone && page.at(0)->name.value() == "Ada");
}

struct exchange {
    std::string request, body;
    int status;
    std::string answer;
};

std::vector<exchange> const exchanges{
    {"GET /v1/main/employee?filter=%7B%22wage__gt%22:10,%22not%22:%7B%22team%22:%22bar%22%7D%7D&count", "", 200,
     R"({"count":1})"},
    {"GET /v1/main/employee?order=team,-wage&limit=1", "", 200, R"({"rows":[{"key":"3"}]})"},
    {"GET /v1/main/employee?where.team=desk&aggregate=wage&by=team", "", 200,
     R"({"groups":[{"by":["desk"],"objects":2,"count":2,"sum":30,"min":10,"max":20}]})"},
    {"GET /v1/main/employee?where.team=desk&explain", "", 200, R"({"index":"team","examined":0})"},
    {"PATCH /v1/main/guest/ada", R"({"op":"set","path":"/credit","value":5})", 200,
     R"x({"credit":5,"pin":"(secret)"})x"},
    {"PATCH /v1/main/guest/ada", R"({"op":"set","path":"/credit","value":-5})", 422,
     R"({"code":"dunlin.crdt.invalid_value"})"}};

awaitable<void> routes(dunlin::node& node) {
    dunlin::gateway web{node, dunlin::gateway_options().listen("127.0.0.1:0").token(writer_token)};
    web.declare<guest, employee>();
    web.order_by(&employee::team), web.order_by(&employee::wage);
    web.show<employee>({.label = "name", .columns = {"team", "wage"}});
    web.start();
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
    co_await transactions(node);
    co_await constraints(node);
    co_await many_at_once(node);
    co_await queries(node);
    co_await dynamic_types(node);
    co_await routes(node);
    co_await shards(node);
}

void second_run(dunlin::threaded_node& db) {
    db.run(queries);
    auto const score = [&] { db.change<player>("ada", [](player& p) { p.score += 1; }); };
    std::thread other(score);
    score();
    other.join();
    CHECK(!db.change<player>("ada", [](player& p) { return p.score += 100, false; }));
    CHECK(db.find<player>("ada")->score.value() == 4 && !db.find<player>("bob"));

    dunlin::ref<guest> const eve = db.create<guest>("eve", [](guest& g) { g.email = "eve@example.org"; });
    dunlin::ref<guest> const richer = db.update<guest>("eve", [](guest& g) { g.credit = 7; });
    CHECK(eve->credit.value() == 0 && richer->credit.value() == 7);
    auto const twice = [](transaction t) -> awaitable<std::int64_t> {
        dunlin::ref<guest> one = co_await t.get<guest>("eve");
        one->credit = 2 * one->credit.value();
        co_return one->credit.value();
    };
    CHECK(db.transact(twice) == 14 && db.transact_once("payment", twice) == 40); // the result of the first run
    CHECK(db.find<guest>(&guest::email, "EVE@example.org")->credit.value() == 14);
    CHECK(db.erase<guest>("eve") && !db.erase<guest>("eve"));
    CHECK(db.run([](dunlin::node& n) { return n.count<guest>(); }) == 1);
    db.saved();
    db.stop();
    CHECK(error_of([&] { db.find<player>("ada"); }) == "dunlin.node.stopped");
}
} // namespace

int main(int, char** arguments) {
    auto const with_file = dunlin::options().data(arguments[1] + std::string("/a.db"));
    auto const prepare = [](dunlin::node& n) { n.declare<guest, cabin, booking, review, employee>(); };
    dunlin::threaded_node(with_file, prepare).run(first_run);
    dunlin::threaded_node db(with_file, prepare);
    second_run(db);
    settings();
    std::cout << "ok" << std::endl;
}
