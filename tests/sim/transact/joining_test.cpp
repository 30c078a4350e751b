// Calls of the node that the function of a transaction makes: each joins it, or is refused.
#include "../decision_fixture.hpp"
#include <boost/asio/co_spawn.hpp>
#include <dunlin/lib/service/rules/places.hpp>

namespace joining {
using namespace decided;
using dunlin::the, dunlin::transaction;

struct purse {
    dunlin::unique<std::optional<std::string>> owner;
    dunlin::indexed<dunlin::latest<int>> coins;
    dunlin::set<std::string> marks;
    dunlin::transactional rule;
};
DUNLIN_OBJECT(purse, owner, coins, marks, rule)

struct tally {
    dunlin::counter runs;
    dunlin::reference<purse> of;
};
DUNLIN_OBJECT(tally, runs, of)

namespace {

auto holding(int coins) {
    return [coins](purse& p) { p.coins = coins; };
}

struct bank : voting_cluster {
    bank() : voting_cluster(3, clusters::seed(1)) {
        auto const fill = [](purse& p) { p.owner = "ada", p.coins = 100; };
        run(0, [&](dunlin::node& n) { return n.create<purse>("a", fill); });
        advance(1s);
    }
    template <class F> auto transact(F f) {
        return run(0, [&](dunlin::node& n) { return n.transact(f); });
    }
    template <class F> error_code error_of(F f) {
        try {
            transact(f);
        } catch (boost::system::system_error const& e) { return e.code(); }
        return {};
    }
    /// Each purse as its key and its coins.
    std::string content() {
        advance(1s);
        std::string all;
        for (auto const& one : run(1, [](dunlin::node& n) { return n.all<purse>().page(); }))
            all += one.key() + std::to_string(one->coins);
        return all;
    }
};

using call_of_node = std::function<awaitable<void>(dunlin::node&)>;

TEST(a_write_of_the_node, commits_with_the_transaction_that_awaits_it_or_not_at_all) {
    auto const five = holding(5);
    std::vector<std::pair<call_of_node, std::string>> const writes{
        {[&](dunlin::node& n) -> awaitable<void> { co_await n.create<purse>("b", five); }, "a100b5"},
        {[&](dunlin::node& n) -> awaitable<void> { co_await n.create<purse>("b", five, as_values); }, "a100b5"},
        {[&](dunlin::node& n) -> awaitable<void> { co_await n.all<purse>().get_or_create("b", five); }, "a100b5"},
        {[&](dunlin::node& n) -> awaitable<void> {
             auto making = n.all<purse>().create_many(
                 std::vector{7}, [](purse& p, int coins) { p.coins = coins; }, [](int key) { return key; });
             co_await std::move(making);
         },
         "77a100"},
        {[&](dunlin::node& n) -> awaitable<void> {
             auto const one = co_await n.get<purse>("a");
             co_await n.update(one, five);
         },
         "a5"},
        {[&](dunlin::node& n) -> awaitable<void> {
             auto const one = co_await n.get(&purse::owner, "ada");
             one->coins = 5;
         },
         "a5"},
        {[&](dunlin::node& n) -> awaitable<void> {
             auto const one = co_await n.open<purse>("a");
             one->coins = 5;
         },
         "a5"},
        {[&](dunlin::node& n) -> awaitable<void> { co_await n.all<purse>().update(five); }, "a5"},
        {[&](dunlin::node& n) -> awaitable<void> {
             auto const one = co_await n.find<purse>("a");
             co_await n.erase(one);
         },
         ""},
        {[&](dunlin::node& n) -> awaitable<void> {
             auto const inner = [&](transaction t) -> awaitable<void> { co_await t.all<purse>().update(five); };
             co_await n.transact(inner);
         },
         "a5"}};
    for (auto const& [write, after] : writes) {
        bank c;
        for (bool const commits : {false, true}) {
            c.transact([&, &write = write](transaction) -> awaitable<bool> {
                co_await write(c.node(0));
                co_return commits;
            });
            EXPECT_EQ(c.content(), commits ? after : "a100") << after;
        }
    }
}

TEST(a_read_of_the_node, shows_the_changes_of_the_transaction_that_awaits_it) {
    bank c;
    auto& n = c.node(0);
    c.run(0, [](dunlin::node& at) { return at.create<tally>([](tally& t) { t.of = "a"; }); });
    auto const poor = n.all<purse>().where(the(&purse::coins) < 50).order_by(&purse::coins); // built before
    c.run(0, [&](dunlin::node&) { return poor.count(boost::asio::use_awaitable); });
    std::vector<std::size_t> seen;
    c.transact([&](transaction t) -> awaitable<void> {
        seen.clear();
        auto const five = holding(5);
        auto const own = co_await t.get<purse>("a");
        own->coins = 7;
        co_await t.create<purse>("b", five);
        auto const add = [&](auto const& found) { seen.push_back(std::size_t(found)); };
        std::vector<std::string> const keys{"b"};
        auto const count = co_await poor.count();
        auto const rows = co_await poor.read();
        auto const page = co_await poor.page();
        auto cursor = poor.objects();
        auto const batch = co_await cursor.next();
        auto const all = co_await n.count<purse>();
        auto const listed = co_await n.all<purse>().keys().read();
        auto const sums = co_await poor.aggregate(&purse::coins);
        for (auto const one : {count, rows.size(), page.size(), batch.size(), all, listed.keys.size(), sums.count()})
            add(one);
        auto const rank = co_await poor.read_rank("a");
        auto const first = co_await poor.first();
        auto const exists = co_await poor.exists();
        auto const loaded = co_await n.load<purse>(keys);
        auto const opened = co_await n.open_many<purse>(keys);
        auto const joined = co_await n.all<tally>().where(the(&tally::of).has(the(&purse::coins) == 7)).count();
        for (bool const is_right :
             {rank == 1U, first.key() == "b", exists, bool(loaded[0]), opened[0].exists(), joined == 1, !poor.local()})
            add(is_right);
    });
    EXPECT_EQ(seen, std::vector<std::size_t>({2, 2, 2, 2, 2, 2, 2, 1, 1, 1, 1, 1, 1, 1}));
}

TEST(a_helper_of_a_transaction, takes_effect_once_while_others_compete) {
    bank c;
    int done = 0;
    auto const charge = [](dunlin::node& n) -> awaitable<void> {
        auto const payer = co_await n.get<purse>("a");
        auto const fee = [](purse& p) { p.coins = p.coins.value() - 1; };
        co_await n.update(payer, fee);
    };
    for (std::size_t k = 0; k < 30; ++k) {
        auto& n = c.node(k % 3);
        boost::asio::co_spawn(n.executor(), n.transact([&](transaction const&) { return charge(n); }),
                              [&](std::exception_ptr const& e) { done += !e; });
    }
    c.advance(30s);
    EXPECT_EQ(done, 30);
    EXPECT_EQ(c.content(), "a70");
}

TEST(another_coroutine, stays_outside_of_a_transaction_also_if_that_starts_it) {
    bank c;
    c.discard_first_runs(false); // the function has a side effect
    auto& n = c.node(0);
    auto const five = holding(5);
    auto const beside = [&](std::string key) -> awaitable<void> { co_await n.create<purse>(key, five); };
    auto const undone = [&](transaction t) -> awaitable<bool> {
        co_await t.create<purse>("x", five);
        boost::asio::co_spawn(n.executor(), beside("b"), [](std::exception_ptr const& e) { EXPECT_FALSE(e); });
        co_await dunlin::rules::pause(n.space("main"), 2s);
        co_return false;
    };
    boost::asio::co_spawn(n.executor(), n.transact(undone), [](std::exception_ptr const& e, bool) { EXPECT_FALSE(e); });
    c.advance(1s);
    c.run(0, [&](dunlin::node&) { return beside("c"); });
    c.advance(5s);
    EXPECT_EQ(c.content(), "a100b5c5");
}

TEST(a_call_that_cannot_join, is_refused) {
    bank c;
    auto& n = c.node(0);
    std::vector<call_of_node> const calls{
        [](dunlin::node& at) -> awaitable<void> { co_return void(at.local<purse>("a")); },
        [](dunlin::node& at) -> awaitable<void> { co_return void(at.open_now<purse>("a")); },
        [](dunlin::node& at) -> awaitable<void> { co_await at.list<purse>(dunlin::page_cursor(), 10U); },
        [](dunlin::node& at) -> awaitable<void> { co_return void(at.watch<purse>()); },
        [](dunlin::node& at) -> awaitable<void> {
            auto const inner = [](transaction) -> awaitable<void> { co_return; };
            co_await at.transact_once("id", inner);
        }};
    for (auto const& one : calls)
        EXPECT_EQ(c.error_of([&](transaction const&) { return one(n); }), node_errc::bad_call);
}

TEST(an_inner_transaction, that_fails_spoils_the_outer_one_only_after_a_change) {
    for (int const change : {0, 1, 2}) {
        bank c;
        auto const failed = c.error_of([&](transaction t) -> awaitable<void> {
            auto const own = co_await t.get<purse>("a");
            own->coins = 1;
            own->marks.insert("outer");
            auto const inner = [&](transaction) -> awaitable<bool> {
                if (change == 1) own->coins = 2; // these fields are marked as changed already
                if (change == 2) own->marks.insert("inner");
                co_return false;
            };
            co_await c.node(0).transact(inner);
        });
        EXPECT_EQ(failed, change ? make_error_code(node_errc::bad_call) : error_code());
        EXPECT_EQ(c.content(), change ? "a100" : "a1");
    }
}

TEST(a_call_that_could_not_be_undone_or_checked, is_refused) {
    bank c;
    auto& n = c.node(0);
    auto const count = [](tally& t) { t.runs += 1; };
    auto const outside = c.run(0, [](dunlin::node& at) { return at.get<purse>("a"); });
    auto const live = c.run(0, [&](dunlin::node& at) { return at.create<tally>("t", count); });
    auto const mails = n.queue("mails");
    auto const stock = n.stock("seats");
    std::vector<std::function<awaitable<void>()>> const calls{
        [&]() -> awaitable<void> { co_return count(*live); },
        [&]() -> awaitable<void> { co_return live.erase(); },
        [&]() -> awaitable<void> { co_return void(n.atomic([] {})); },
        [&]() -> awaitable<void> { co_await n.update(live, count); },
        [&]() -> awaitable<void> { co_await n.erase(live); },
        [&]() -> awaitable<void> { co_await n.create<tally>("u", count); },
        [&]() -> awaitable<void> { co_await n.all<tally>().get_or_create("u", count); },
        [&]() -> awaitable<void> { co_await n.all<tally>().update(count); },
        [&]() -> awaitable<void> { co_return void(outside->coins.value()); },
        [&]() -> awaitable<void> { co_await mails.cancel("id"); },
        [&]() -> awaitable<void> { co_await stock.add(1, "delivery"); },
        [&]() -> awaitable<void> { co_await n.claim("seat", "12a", "ada"); }};
    for (int k = 0; auto const& one : calls)
        EXPECT_EQ(c.error_of([&](transaction const&) { return one(); }), node_errc::bad_call) << k++;
    EXPECT_EQ(live->runs, 1);
    EXPECT_EQ(c.run(0, [](dunlin::node& at) { return at.count<tally>(boost::asio::use_awaitable); }), 1U);
}

TEST(a_job_and_a_new_ordinary_object, exist_only_if_the_transaction_commits) {
    std::vector<std::string> sent;
    bank c;
    auto& n = c.node(0);
    auto const mails = n.queue("mails");
    mails.work([&](dunlin::queued_job const& job) -> awaitable<void> { co_return sent.push_back(job.payload); });
    auto const count = [](tally& t) { t.runs += 1; };
    for (bool const commits : {false, true})
        c.transact([&](transaction) -> awaitable<bool> {
            mails.push(commits ? "kept" : "undone");
            co_await n.create<tally>(count);
            co_return commits;
        });
    c.advance(1min);
    EXPECT_EQ(sent, std::vector<std::string>{"kept"});
    EXPECT_EQ(c.run(0, [](dunlin::node& at) { return at.count<tally>(boost::asio::use_awaitable); }), 1U);
}

TEST(a_temporary_watch, lives_as_long_as_its_call) {
    bank c;
    std::vector<std::string> seen;
    auto const note = [&](error_code ec, auto change) { seen.push_back(ec ? "cancelled" : change.value().key()); };
    c.node(0).watch<tally>().next(note);
    {
        auto named = c.node(0).watch<tally>();
        named.next(note);
    }
    c.advance(1s);
    c.run(1, [](dunlin::node& n) { return n.create<tally>("t", [](tally& t) { t.runs += 1; }); });
    c.advance(1s);
    EXPECT_EQ(seen, std::vector<std::string>({"cancelled", "t"}));
}

} // namespace
} // namespace joining
