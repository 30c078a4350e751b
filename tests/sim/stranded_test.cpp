// The rights in the pocket of a run that has ended. They can be spent again when the run is closed, but never twice.
#include "damage.hpp"
#include "rights_fixture.hpp"
#include <boost/json/parse.hpp>
#include <dunlin/lib/node/file/file_content.hpp>

namespace stranded_tests {

using namespace rights_tests;

/// A cluster that closes runs every minute. Its last node only serves to cause closings.
struct closing_soon : cluster {
    explicit closing_soon(std::uint64_t s, adjuster const& adjust = {}) : cluster(3, s, adjust, false) {
        close_runs(64, 1min);
        for (std::size_t i = 0; i < 3; ++i) restart(i);
        advance(2s);
    }
    dunlin::space_body& space(std::size_t i) { return *node(i).space("main").body(); }
    std::uint64_t closings() { return space(0).known().closed().closing(); }
    /// The others learn of a new run only from its first change.
    void write_filler(std::size_t i) {
        change(
            *this, i, "filler", [](player& p) { p.score += 1; }, true);
    }
    /// Waits for one more closing, which closes all runs that have ended. Reads no object but "filler".
    void close() {
        auto before = closings();
        write_filler(2);
        stop(2);
        restart(2);
        for (std::size_t i = 0; i < 3; ++i) write_filler(i);
        for (int k = 0; k < 600 && closings() == before; ++k) advance(1s);
        ASSERT_GT(closings(), before);
        advance(2s);
    }
    void deposit_on_all_disks(std::string const& key) {
        run(0, [=](dunlin::node& n) -> awaitable<void> {
            dunlin::ref<purse> p = co_await n.open<purse>(key);
            p->balance.deposit(100);
            co_await n.seal().copies(3);
        });
    }
    /// Node 0 deposits 100 and crashes while all of it is in the pocket.
    void strand(std::string const& key = "p") {
        deposit_on_all_disks(key);
        crash(0);
        restart(0);
        write_filler(0);
        advance(2s);
    }
    /// Node 0 deposits 100, spends `spent` of it while it is cut off, and gets a file from before that run.
    void spend_and_restore(std::int64_t spent = 100) {
        stop(0);
        auto backup = disk(0).contents();
        restart(0);
        advance(2s);
        deposit_on_all_disks("p");
        partition({0}, {1, 2});
        run(0, [=](dunlin::node& n) -> awaitable<void> {
            dunlin::ref<purse> p = co_await n.open<purse>("p");
            EXPECT_TRUE(p->balance.try_spend(spent));
            co_await n.seal().saved();
        });
        advance(2min); // the links break, so that the spend is not delivered later
        crash(0);
        disk(0).load(backup);
        heal();
        restart(0);
        write_filler(0);
        advance(20s);
    }
    void renew(std::size_t i) {
        stop(i);
        restart(i);
        advance(2s);
    }
    void lose_file(std::size_t i) {
        crash(i);
        disk(i).load({});
        skip_runs(i);
        restart(i);
        advance(20s);
    }
    std::int64_t release(std::size_t i) {
        return run(i, [](dunlin::node& n) -> awaitable<std::int64_t> { co_return co_await n.release_rights(); });
    }
    boost::json::value withheld(std::size_t i) {
        return boost::json::parse(node(i).status()).at_pointer("/spaces/main/withheld");
    }
    std::int64_t stranded(std::size_t i) {
        return asked(*this, i, [](auto& p) { return p.stranded(p->balance); });
    }
    long alarms_of_rights(std::size_t i) {
        return std::ranges::count_if(alarms(i), [](auto& a) { return a.find("dunlin release") != a.npos; });
    }
};

void tiny_memory(std::size_t, dunlin::options& o) { o.memory(8 << 10); }

TEST(stranded, rights_can_be_spent_after_one_closing) {
    for (std::size_t spender : {0, 1}) {
        closing_soon c(seed(3301));
        c.strand();
        EXPECT_EQ(spend(c, spender, 100, 2s), answer::timed_out);
        c.close();
        EXPECT_EQ(spend(c, spender, 100), answer::spent);
    }
}

void release_at_once(std::size_t, dunlin::options& o) { o.release_after_crash(true); }

TEST(stranded, rights_are_counted_until_they_are_free) {
    closing_soon c(seed(3330));
    c.strand();
    EXPECT_EQ(c.node(0).stats().spaces.at(0).rights_stranded, 100U);
    EXPECT_EQ(boost::json::parse(c.node(0).status()).at_pointer("/spaces/main/stranded/first/0/key"), "p");
    c.close();
    EXPECT_EQ(c.node(0).stats().spaces.at(0).rights_stranded, 0U);
    c.spend_and_restore();
    c.close();
    EXPECT_EQ(c.node(0).stats().spaces.at(0).rights_withheld, 100U);
}

TEST(release_after_crash, frees_the_pocket_without_a_closing_and_only_once) {
    for (std::size_t spender : {0, 1}) {
        closing_soon c(seed(3331), release_at_once);
        c.strand();
        ASSERT_EQ(c.closings(), 0U);
        EXPECT_EQ(c.stranded(1), 0);
        EXPECT_EQ(spend(c, spender, 60, 2s), answer::spent);
        c.renew(0);
        for (int k = 0; k < 3; ++k) c.close();
        ASSERT_SETTLES(c);
        EXPECT_EQ(spend(c, 0, 40), answer::spent);
        c.advance(2s);
        EXPECT_EQ(available(c, 0) + available(c, 1), 0);
        EXPECT_FALSE(try_spend(c, 0, 1));
    }
}

TEST(release_after_crash, frees_nothing_after_a_restore) {
    closing_soon c(seed(3332), release_at_once);
    c.spend_and_restore();
    for (std::size_t i : {0, 1}) EXPECT_EQ(spend(c, i, 1, 5s), answer::timed_out);
}

TEST(stranded, rights_are_not_spent_twice_after_a_restore) {
    closing_soon c(seed(3302));
    c.spend_and_restore();
    for (int k = 0; k < 3; ++k) {
        c.close();
        ASSERT_SETTLES(c); // computes the digests
        for (std::size_t i : {0, 1}) EXPECT_EQ(spend(c, i, 1, 5s), answer::timed_out) << k << " closings";
    }
}

TEST(stranded, rights_that_are_withheld_go_to_no_heir) {
    closing_soon c(seed(3333));
    c.spend_and_restore();
    c.close();
    std::optional<boost::system::error_code> result;
    c.node(0).leave(1min, [&](boost::system::error_code ec) { result = ec; });
    ASSERT_TRUE(c.time().run_until([&] { return result.has_value(); }, 2min));
    EXPECT_NE(result->message().find("dunlin release"), std::string::npos) << result->message();
    EXPECT_EQ(spend(c, 1, 1, 5s), answer::timed_out);
}

TEST(stranded, rights_in_memory_are_shown_as_free_everywhere_after_the_closing) {
    closing_soon c(seed(3303));
    c.strand();
    for (std::size_t i : {0, 1, 2}) EXPECT_EQ(c.stranded(i), 100);
    c.close();
    for (std::size_t i : {0, 1, 2}) EXPECT_EQ(c.stranded(i), 0);
    EXPECT_EQ(c.alarms_of_rights(0), 0);
    EXPECT_EQ(c.withheld(0).at("rights"), 0);
}

// The program at node 0 never names the type again, and there is more than one page of objects.
TEST(stranded, rights_of_cold_objects_are_released_too) {
    closing_soon c(seed(3304));
    c.run(0, [](dunlin::node& n) -> awaitable<void> {
        std::vector<dunlin::ref<purse>> all;
        for (int k = 0; k < 300; ++k) all.push_back(co_await n.open<purse>(key_of(k)));
        for (auto& p : all) p->balance.deposit(100);
        co_await n.seal().copies(3);
    });
    c.crash(0);
    c.restart(0);
    c.renew(0);
    c.close();
    c.run(1, [](dunlin::node& n) -> awaitable<void> {
        for (int k = 0; k < 300; ++k) {
            dunlin::ref<purse> p = co_await n.open<purse>(key_of(k));
            EXPECT_EQ(p.stranded(p->balance), 0) << k;
        }
    });
    EXPECT_EQ(spend(c, 1, 100, 10s, key_of(299)), answer::spent);
}

TEST(stranded, rights_do_not_depend_on_reads) {
    for (int closings : {0, 2})
        for (bool restored : {false, true})
            for (bool reads : {false, true}) {
                closing_soon c(seed(3305));
                restored ? c.spend_and_restore() : c.strand();
                for (int k = 0; k < closings; ++k) c.close();
                if (reads) {
                    ASSERT_SETTLES(c);
                    for (std::size_t i : {0, 1, 2}) c.renew(i);
                }
                bool is_free = closings && !restored;
                EXPECT_EQ(c.stranded(1), is_free ? 0 : 100) << closings << restored << reads;
                EXPECT_EQ(spend(c, 1, 100, 5s), is_free ? answer::spent : answer::timed_out);
                EXPECT_EQ(spend(c, 0, 1, 5s), is_free ? answer::insufficient : answer::timed_out);
            }
}

TEST(stranded, rights_stay_in_the_pocket_if_a_node_that_is_cut_off_evicts_their_object) {
    closing_soon c(seed(3306), tiny_memory);
    c.partition({1}, {0, 2});
    c.advance(1min);
    deposit(c, 1, 100);
    c.advance(2s);
    crowd_out(c);
    c.advance(2s);
    crowd_out(c);
    ASSERT_FALSE(c.node(1).local<purse>("p"));
    EXPECT_TRUE(try_spend(c, 1, 100));
}

TEST(stranded, rights_of_many_crashes_do_not_make_the_counter_grow) {
    closing_soon c(seed(3307));
    for (int k = 0; k < 12; ++k) c.strand();
    for (int k = 0; k < 4; ++k) {
        c.renew(0);
        c.close();
    }
    EXPECT_EQ(value(c, 1), 1200);
    ASSERT_SETTLES(c); // folds the object, which is in memory now
    auto gifts = asked(c, 1, [](auto& p) { return p->balance.shares().size() + p->balance.shares()[0].gifts.size(); });
    EXPECT_EQ(gifts, 1u);
    EXPECT_EQ(spend(c, 1, 1200), answer::spent);
}

TEST(withheld, rights_are_reported_until_an_operator_releases_them) {
    closing_soon c(seed(3310));
    c.spend_and_restore(30);
    EXPECT_EQ(c.release(0), 0) << "the run is not closed yet";
    c.close();
    auto report = R"({"rights":100,"objects":1,"first":[{"type":"purse","key":"p","rights":100}]})";
    EXPECT_EQ(c.withheld(0), boost::json::parse(report));
    EXPECT_EQ(c.alarms_of_rights(0), 1);
    c.renew(0);
    EXPECT_EQ(c.withheld(0), boost::json::parse(report));
    EXPECT_EQ(c.alarms_of_rights(0), 2);
    EXPECT_EQ(c.release(1), 0) << "a node releases only its own rights";
    EXPECT_EQ(c.release(0), 100);
    EXPECT_EQ(c.release(0), 0);
    EXPECT_EQ(c.withheld(0).at("rights"), 0);
    c.crash(0);
    c.restart(0);
    EXPECT_EQ(spend(c, 1, 100), answer::spent);
    EXPECT_EQ(c.alarms_of_rights(0), 2);
    EXPECT_EQ(c.alarms_of_rights(1), 0);
}

TEST(withheld, rights_stay_so_if_the_file_is_lost_after_their_run_was_folded) {
    closing_soon c(seed(3311));
    c.spend_and_restore();
    for (int k = 0; k < 3; ++k) c.close();
    ASSERT_SETTLES(c);
    c.lose_file(0);
    EXPECT_EQ(spend(c, 0, 1, 5s), answer::timed_out);
    EXPECT_EQ(c.withheld(0).at("rights"), 100);
    EXPECT_EQ(c.release(0), 100);
    EXPECT_EQ(spend(c, 0, 100), answer::spent);
}

TEST(withheld, rights_are_only_those_of_the_run_whose_file_is_gone) {
    closing_soon c(seed(3312));
    c.strand();
    c.spend_and_restore();
    c.strand();
    for (int k = 0; k < 3; ++k) c.close();
    ASSERT_SETTLES(c);
    EXPECT_EQ(c.withheld(0).at("rights"), 100);
    EXPECT_EQ(spend(c, 1, 200), answer::spent);
    EXPECT_EQ(spend(c, 1, 1, 5s), answer::timed_out);
}

TEST(withheld, rights_of_a_file_without_a_record_are_those_of_all_runs_but_the_last) {
    closing_soon c(seed(3313));
    c.strand("earlier");
    c.deposit_on_all_disks("p");
    c.kill(0);
    auto const keys = std::to_string(dunlin::meta_file_runs) + " AND " + std::to_string(dunlin::meta_closed_space);
    ASSERT_EQ(change_file(c, 0, "DELETE FROM meta WHERE k BETWEEN " + keys), 1);
    c.restart(0);
    c.renew(0);
    c.close();
    EXPECT_EQ(spend(c, 1, 100), answer::spent);
    EXPECT_EQ(c.withheld(0).at_pointer("/first/0/key"), "earlier");
}

// The case that remains: a copy from the time when the run was running looks like its file after a crash.
TEST(withheld, rights_of_a_snapshot_are_released_without_spends_that_have_two_copies) {
    closing_soon c(seed(3314));
    c.deposit_on_all_disks("p");
    auto snapshot = c.disk(0).contents();
    c.run(0, [](dunlin::node& n) -> awaitable<void> {
        dunlin::ref<purse> p = co_await n.open<purse>("p");
        EXPECT_TRUE(p->balance.try_spend(60));
        co_await n.seal().copies(2);
    });
    c.crash(0);
    c.disk(0).load(snapshot);
    c.restart(0);
    c.close();
    EXPECT_EQ(spend(c, 1, 41), answer::insufficient);
    EXPECT_EQ(spend(c, 1, 40), answer::spent);
}

// Node 0 spends, is cut off, crashes and gets backups of its stopped self. Every spend that it has saved counts.
TEST(heavy_withheld, rights_keep_saved_spends_within_the_deposits_in_random_histories) {
    for (auto s = seed(3320), end = s + 3; s < end; ++s) {
        closing_soon c(s, [s](std::size_t, dunlin::options& o) { o.release_after_crash(s % 2); });
        std::mt19937 random(s);
        std::int64_t deposited = 0, spent = 0;
        auto pay = [&](std::size_t i, std::int64_t n, nanoseconds deadline) {
            if (spend(c, i, n, deadline) != answer::spent) return false;
            c.run(i, [](dunlin::node& node) -> awaitable<void> { co_await node.seal().saved(); });
            return bool(spent += n);
        };
        for (int round = 0; round < 8; ++round) {
            c.stop(0);
            auto backup = c.disk(0).contents();
            c.restart(0);
            c.advance(2s);
            c.deposit_on_all_disks("p");
            deposited += 100;
            if (random() % 2) c.partition({0}, {1, 2});
            for (auto k = random() % 8; k; --k) pay(0, 10, 100ms);
            if (random() % 2) c.advance(40s);
            c.crash(0);
            if (random() % 2) c.disk(0).load(backup);
            c.heal();
            c.restart(0);
            c.advance(20s);
            if (random() % 2) c.close();
            if (random() % 2) { EXPECT_SETTLES(c); }
        }
        c.close();
        c.close();
        for (std::int64_t n : {100, 10, 1})
            while (pay(0, n, 5s)) {}
        EXPECT_LE(spent, deposited) << "seed " << s;
        ASSERT_SETTLES(c);
        EXPECT_EQ(value(c, 0), c.withheld(0).at("rights").as_int64()) << "seed " << s;
    }
}

} // namespace stranded_tests
