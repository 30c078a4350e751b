// A node that runs by itself (docs/guides/threads.md). These tests also run under ThreadSanitizer.
#include "folder.hpp"
#include "satchel.hpp"
#include <boost/asio/signal_set.hpp>
#include <boost/asio/use_future.hpp>
#include <gtest/gtest.h>
#include <thread>

namespace satchels {
using namespace std::chrono_literals;
using dunlin::node_errc, dunlin::threaded_node;

struct walker {
    dunlin::unique<std::string> email;
    dunlin::stored_as<"city", dunlin::indexed<dunlin::latest<std::string>>> town;
    dunlin::reference<satchel> carries;
    dunlin::erase_wins life;
};
DUNLIN_OBJECT(walker, email, town, carries, life)
struct guide : walker {
    dunlin::counter tours;
};
DUNLIN_OBJECT(guide, email, town, carries, life, tours)

template <class F> void on_four_threads(F f) {
    std::array<std::thread, 4> all;
    for (unsigned k = 0; auto& one : all) one = std::thread(f, k++);
    for (auto& one : all) one.join();
}

struct journal {
    dunlin::list<int> latest;
};
DUNLIN_OBJECT(journal, latest)

TEST(threaded_node, reaches_named_spaces_from_any_thread) {
    dunlin::test::temporary_folder const folder;
    threaded_node const db(dunlin::options().data(folder.file()));
    auto const append = [](journal& j) { j.latest.push_back(1); };
    auto const tenant = db.space("tenant");
    auto const changes = tenant.watch<journal>();
    on_four_threads([&](unsigned) { db.space("tenant").change<journal>("a", append); });
    EXPECT_EQ(changes.next()->key(), "a");
    EXPECT_EQ(tenant.get<journal>("a")->latest.size(), 4U);
    EXPECT_EQ(tenant.all<journal>().count(), 1U);
    EXPECT_FALSE(db.find<journal>("a"));

    auto const undone = [&] {
        tenant.change<journal>("b", append);
        db.change<journal>("b", append);
    };
    EXPECT_THROW(tenant.atomic(undone), boost::system::system_error) << "an atomic has one space";
    EXPECT_FALSE(tenant.find<journal>("b"));

    tenant.close();
    EXPECT_THROW(tenant.find<journal>("a"), boost::system::system_error);
    EXPECT_TRUE(db.space("tenant").find<journal>("a"));
    std::thread([all = db.space("tenant").all<journal>(), &db] {
        db.space("tenant").drop(dunlin::drop_options().everywhere());
    }).join();
    EXPECT_FALSE(db.space("tenant").find<journal>("a"));
    EXPECT_THROW(db.drop(), boost::system::system_error);
}

TEST(threaded_node, a_list_of_mostly_markers_keeps_its_values_and_cursors_in_files_and_snapshots) {
    dunlin::test::temporary_folder const folder;
    int next = 0;
    for (int run = 0; run < 3; ++run) {
        threaded_node const db(dunlin::options().data(folder.file()));
        auto const check = [&](dunlin::ref<journal> const& seen, int end) {
            on_four_threads([&](unsigned) {
                std::array const wanted{end - 1, end - 2, end - 3};
                EXPECT_TRUE(std::ranges::equal(seen->latest, wanted));
                EXPECT_EQ(seen->latest.position(seen->latest.cursor(1)), 1U);
                auto const copy = seen.snapshot();
                EXPECT_TRUE(std::ranges::equal(copy.latest, wanted));
            });
        };
        auto const loaded = db.find<journal>("a");
        for (int k = 0; k < 400; ++k) {
            db.change<journal>("a", [&](journal& j) {
                j.latest.insert(0, next++);
                if (j.latest.size() > 3) j.latest.erase(3);
            });
            db.run([](auto& n) { n.seal(); });
        }
        if (run) check(loaded, next - 400);
        check(db.find<journal>("a"), next);
    }
}

TEST(threaded_node, takes_the_calls_of_many_threads_and_saves_at_its_end) {
    dunlin::test::temporary_folder const folder;
    dunlin::ref<satchel> last;
    {
        threaded_node const first(dunlin::options().data(folder.file()).listen("127.0.0.1:0"));
        threaded_node const second(
            dunlin::options().listen("127.0.0.1:0").join(first.run([](auto& n) { return n.address(); })));
        on_four_threads([&](unsigned number) {
            std::mt19937_64 dice(number);
            auto const& db = number ? first : second;
            for (int k = 0; k < 60; ++k) {
                auto const uses = db.change<satchel>("a", [&](satchel& s) { return shake(s, dice), s.uses.value(); });
                auto const seen = db.find<satchel>("a");
                EXPECT_GE(seen->uses, uses);
                EXPECT_EQ(content_of(*seen), content_of(seen.snapshot()));
                if (k % 8 == 0) db.saved();
            }
        });
        auto const token = second.run([](auto& n) { return n.seal().token(); });
        first.run([&](auto& n) { return n.reach(token, 1min); });
        first.change<satchel>("a", [](satchel& s) { s.uses += 1; });
        last = first.find<satchel>("a");
    }
    EXPECT_EQ(last->uses, 241);
    threaded_node const again(dunlin::options().data(folder.file()));
    EXPECT_FALSE(again.find<satchel>("b"));
    auto const copy = again.find<satchel>("a").snapshot();
    on_four_threads([&](unsigned) {
        for (int k = 0; k < 5; ++k) EXPECT_EQ(content_of(*dunlin::ref(last)), content_of(copy));
        EXPECT_EQ(last.json(), again.find<satchel>("a").json());
    });
}

TEST(threaded_node, waits_for_the_changes_of_named_spaces_too) {
    dunlin::test::temporary_folder const folder;
    threaded_node const db(dunlin::options().data(folder.file()).save_delay(10s));
    db.run([](auto& n) { return n.space("match").template open<satchel>("a"); });
    for (bool const is_replicated : {false, true}) {
        std::optional<dunlin::receipt> made;
        db.run([&](dunlin::node& n) {
            n.space("match").open_now<satchel>("a")->uses += 1;
            made = n.space("match").seal();
        });
        is_replicated ? db.replicated() : db.saved();
        EXPECT_TRUE(db.run([&](auto&) { return std::exchange(made, {})->is_saved(); }));
    }
}

TEST(threaded_node, undoes_what_fails_and_never_waits_for_itself) {
    EXPECT_TRUE(error_from([] { threaded_node const db(dunlin::options().data(":memory:").listen("no address")); }));
    threaded_node const db(dunlin::test::in_memory());
    EXPECT_EQ(error_from([&] { db.change<satchel>("a", [](satchel& s) { return s.uses += 1, false; }); }),
              node_errc::bad_call);
    EXPECT_EQ(error_from([&] { db.change<satchel>("a", [&](satchel& s) { s.uses += 1, db.saved(); }); }),
              node_errc::bad_call);
    EXPECT_EQ(error_from([&] { db.change<satchel>("", [](satchel&) {}); }), node_errc::bad_name);
    EXPECT_FALSE(db.find<satchel>("a"));
    std::promise<bool> refused;
    auto const handler = [&] { refused.set_value(error_from([&] { db.saved(); }) == node_errc::bad_call); };
    boost::asio::post(db.run([](auto& n) { return n.executor(); }), handler);
    EXPECT_TRUE(refused.get_future().get());
    db.stop();
    EXPECT_EQ(error_from([&] { db.find<satchel>("a"); }), node_errc::stopped);
}

TEST(threaded_node, runs_a_coroutine_here_and_lets_no_live_ref_out) {
    threaded_node const db(dunlin::test::in_memory());
    auto const seen =
        db.run([caller = std::this_thread::get_id()](dunlin::node& n) -> dunlin::awaitable<dunlin::ref<satchel>> {
            EXPECT_EQ(std::this_thread::get_id(), caller);
            auto const one = co_await n.open<satchel>(std::string_view("a"));
            one->uses += 1;
            co_return one;
        });
    db.change<satchel>("a", [](satchel& s) { s.uses += 1; });
    EXPECT_EQ(seen->uses, 1);
}

TEST(threaded_node, has_the_rules_and_queries_also_for_inherited_and_renamed_fields) {
    threaded_node const db(dunlin::test::in_memory());
    auto const bag = db.create<satchel>([](satchel& s) { s.uses += 1; });
    std::atomic<int> taken = 0;
    on_four_threads([&](unsigned) {
        auto const fill = [&](guide& g) { g.email = "ada", g.town = "Oslo", g.carries = bag; };
        taken += error_from([&] { db.create<guide>(fill); }) == node_errc::taken;
    });
    EXPECT_EQ(taken, 3);
    auto const ada = db.find<guide>(&guide::email, "ada");
    EXPECT_NE(ada.json().find(R"("city":"Oslo")"), std::string::npos);
    EXPECT_FALSE(db.find(&walker::email, "ada"));
    db.create<guide>("b", [&](guide& g) { g.email = "b", g.town = ada->town, g.carries = bag; });
    EXPECT_FALSE(db.update<guide>("b", [](guide& g) { return g.town = "Rome", false; }));
    auto const page = db.run([&](dunlin::node& n) {
        return n.all<guide>()
            .where(&guide::town, std::string_view("Oslo"))
            .where(&guide::carries, bag)
            .order_by(&guide::email)
            .limit(1)
            .page();
    });
    ASSERT_EQ(page.size(), 1U);
    EXPECT_EQ(page[0].key(), ada.key());
    EXPECT_EQ(page.rows.total(), 2U);
    EXPECT_TRUE(db.erase<guide>("b"));
    EXPECT_EQ(error_from([&] { db.update<guide>("b", [](guide&) {}); }), node_errc::not_found);
}

TEST(threaded_node, the_rules_take_completion_tokens) {
    threaded_node const db(dunlin::test::in_memory(), [](dunlin::node& n) { n.sharded("s").declare<satchel>(); });
    auto const later = boost::asio::deferred;
    auto const use = [](satchel& s) { s.uses += 1; };
    EXPECT_EQ(db.run([&](dunlin::node& n) { return n.create<satchel>("a", use, later); })->uses, 1);
    EXPECT_TRUE(db.run([&](dunlin::node& n) { return n.update(n.local<satchel>("a"), use, later); }));
    EXPECT_EQ(db.run([&](dunlin::node& n) { return n.load<satchel>({"a"}, boost::asio::use_future); }).get()[0]->uses,
              2);
    EXPECT_EQ(error_from([&] { db.run([&](dunlin::node& n) { return n.get<satchel>("b", later); }); }),
              node_errc::not_found);
    auto const fail = [](satchel&) { throw std::logic_error("of the program"); };
    EXPECT_EQ(error_from([&] { db.create<satchel>(fail, later); }), node_errc::call_failed);
    EXPECT_FALSE(db.run([&](dunlin::node& n) { return n.sharded("s").find<satchel>("a", later); }));
    EXPECT_EQ(db.run([&](dunlin::node& n) { return n.sharded("s").create<satchel>(use, later); })->uses, 1);
}

TEST(threaded_node, goes_on_after_a_handler_has_thrown_and_ends_waiting_calls) {
    std::optional<threaded_node> db(std::in_place, dunlin::test::in_memory());
    std::promise<void> third, waits;
    db->run([&](dunlin::node& n) {
        for (int k = 0; k < 2; ++k) boost::asio::post(n.executor(), [] { throw std::logic_error("of the program"); });
        boost::asio::post(n.executor(), [&] { third.set_value(); });
    });
    third.get_future().get();
    auto const for_ever = [&](dunlin::node& n) -> dunlin::awaitable<void> {
        boost::asio::signal_set none(n.executor());
        waits.set_value();
        co_await none.async_wait(boost::asio::use_awaitable);
    };
    auto begun = waits.get_future();
    auto ended = std::async(std::launch::async, [&] { return error_from([&] { db->run(for_ever); }); });
    begun.get();
    db.reset();
    EXPECT_EQ(ended.get(), node_errc::stopped);
}

} // namespace satchels
