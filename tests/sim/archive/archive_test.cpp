// The promises of docs/operating/archive.md, one by one. histories_test.cpp restores random times.
#include "fixture.hpp"
#include <dunlin/lib/archive/node_archive.hpp>

namespace archived {

struct voucher {
    dunlin::latest<std::int64_t> worth;
    dunlin::transactional rule;
};
DUNLIN_OBJECT(voucher, worth, rule)

namespace {

std::size_t start_another(cluster& c) {
    auto const i = add_lone(c);
    c.restart(i);
    return i;
}

TEST(an_archive, gives_a_new_node_what_was_confirmed) {
    cluster c(1, seed(1), lone_with_archive);
    for (std::size_t i = 0; i < 3; ++i) {
        EXPECT_FALSE(archive_points(c, i, 5));
        c.crash(i);
        EXPECT_EQ(score(c, start_another(c), "p"), 5 * long(i + 1));
    }
}

TEST(an_archive, has_everything_after_a_stop) {
    cluster c(1, seed(2), lone_with_archive);
    for (std::size_t i = 0; i < 3; ++i) {
        matches::add_one(c, i);
        c.stop(i);
        EXPECT_EQ(score(c, start_another(c), "p"), long(i + 1));
    }
}

TEST(an_archive, lacks_about_a_second_after_a_crash_under_load) {
    cluster c(3, seed(3), with_archive);
    c.advance(30s);
    auto const before = c.bucket().requests;
    for (int k = 0; k < 600; ++k) {
        for (std::size_t i = 0; i < 3; ++i) matches::add_one(c, i);
        c.advance(50ms);
    }
    for (std::size_t i = 0; i < 3; ++i) c.crash(i);
    for (auto const& [name, count] : before) EXPECT_LT(c.bucket().requests[name] - count, 65u) << "in 30 s";
    EXPECT_GE(score(c, restored(c), "p"), 1800 - 90);
}

TEST(an_archive, gets_no_requests_while_nothing_changes) {
    platform c(seed(4), disposable_with_archive);
    c.install(3);
    c.advance(1min);
    auto const before = c.bucket().requests;
    c.advance(20min);
    EXPECT_EQ(c.bucket().requests, before);
}

TEST(an_archive, lets_a_service_scale_to_zero) {
    platform c(seed(5), disposable_with_archive);
    c.install(3);
    for (int round = 0; round < 2; ++round) {
        c.retire(numbers(c.live));
        c.start(3);
        EXPECT_EQ(c.come_to_rest(), "");
        c.expect_everything();
        c.replace_oldest();
    }
}

TEST(an_archive, survives_the_loss_of_all_disks) {
    platform c(seed(6), disposable_with_archive);
    c.install(3);
    c.advance(2s);
    for (auto const i : numbers(c.live)) c.lose(i);
    c.start(3);
    c.expect_everything();
    EXPECT_FALSE(archive_points(c, c.live.front(), 1));
}

TEST(an_archive, that_does_not_answer_lets_nobody_found) {
    platform c(seed(7), disposable_with_archive);
    c.install(3);
    c.retire(numbers(c.live));
    c.bucket().is_down = true;
    auto const fresh = c.boot(3);
    c.advance(10min);
    for (auto const i : fresh) EXPECT_FALSE(c.is_ready(i));
    EXPECT_TRUE(std::ranges::any_of(fresh, [&](auto i) { return health_says(c, i, "the archive"); }));
    c.bucket().is_down = false;
    c.await_ready(fresh);
    c.expect_everything();
}

TEST(an_archive, that_does_not_answer_stops_no_member_and_no_write) {
    cluster c(3, seed(8), with_archive);
    c.advance(5s);
    EXPECT_FALSE(archive_points(c, 0, 1));
    c.bucket().is_down = true;
    for (std::size_t i = 0; i < 3; ++i) c.kill(i);
    for (std::size_t i = 0; i < 3; ++i) c.restart(i);
    EXPECT_EQ(archive_points(c, 1, 1, 5s), node_errc::timed_out);
    fill_log(c, 1);
    c.advance(2min);
    EXPECT_GT(archive_of(c, 0).lag_seconds, 120);
    EXPECT_TRUE(health_says(c, 0, "the archive"));
    c.bucket().is_down = false;
    EXPECT_FALSE(archive_points(c, 2, 1, 6min));
    c.advance(6min);
    for (std::size_t i = 0; i < 3; ++i) EXPECT_EQ(archive_of(c, i).problem, "");
    auto const copy = restored(c);
    EXPECT_EQ(c.digest(copy), c.digest(0));
}

TEST(an_archive, gets_the_changes_of_a_node_that_cannot_reach_it) {
    cluster c(3, seed(9), with_archive);
    c.advance(5s);
    c.bucket().cut_off = {"n1"};
    EXPECT_FALSE(archive_points(c, 1, 4));
    EXPECT_EQ(score(c, restored(c), "p"), 4);
}

TEST(an_archive, tells_an_older_cluster_that_it_was_replaced) {
    cluster c(1, seed(10), lone_with_archive);
    EXPECT_FALSE(archive_points(c, 0, 1));
    auto const newer = start_another(c);
    auto const refused = archive_points(c, 0, 10);
    EXPECT_EQ(refused, node_errc::archive_failed);
    EXPECT_SAYS(refused, "another cluster has taken it over");
    c.advance(2s);
    EXPECT_TRUE(has_alarm(c, 0, "another cluster has taken it over"));
    EXPECT_FALSE(archive_points(c, newer, 100));
    c.kill(0);
    c.restart(0);
    EXPECT_EQ(archive_points(c, 0, 10), node_errc::archive_failed);
    EXPECT_EQ(score(c, restored(c), "p"), 101);
}

/// Two services with other names use the same address.
TEST(an_archive, goes_to_another_service_only_on_request) {
    platform c(seed(11), disposable_with_archive);
    c.install(3);
    auto const start_other = [&](std::function<void(dunlin::options&)> const& more) {
        c.wire().set_name("other", {host(c.size())});
        auto const i = c.add([&](std::size_t k, dunlin::options& o) {
            with_archive(k, o.join("other:1").expect(1));
            more(o);
        });
        c.restart(i);
        c.advance(2min);
        return i;
    };
    auto const refused = start_other([](dunlin::options&) {});
    EXPECT_FALSE(c.is_ready(refused));
    EXPECT_TRUE(health_says(c, refused, "DUNLIN_ARCHIVE_TAKE_OVER=1"));
    c.crash(refused);

    auto const files = c.bucket().files;
    auto const staging = start_other([](dunlin::options& o) { o.archive_read_only(true); });
    EXPECT_EQ(score(c, staging, "p"), 7);
    EXPECT_EQ(archive_points(c, staging, 1), node_errc::archive_failed);
    c.stop(staging);
    EXPECT_TRUE(c.bucket().files == files);
    EXPECT_FALSE(archive_points(c, 0, 1));

    auto const successor = start_other([](dunlin::options& o) { o.archive_take_over(1); });
    EXPECT_EQ(score(c, successor, "p"), 8);
    EXPECT_EQ(archive_points(c, 0, 1), node_errc::archive_failed);
}

TEST(an_archive, can_be_added_to_a_running_cluster) {
    cluster c(1, seed(12), make_lone);
    fill_log(c, 0);
    matches::add_points(c, 0, "old", 3);
    EXPECT_FALSE(matches::close(c, 0, "old"));
    c.stop(0);
    with_archive(0, c.settings(0));
    c.restart(0);
    EXPECT_FALSE(archive_points(c, 0, 1));
    auto const copy = restored(c);
    EXPECT_EQ(c.digest(copy), c.digest(0));
    EXPECT_EQ(matches::points(c, copy, "old"), 3);
}

TEST(an_archive, that_has_lost_files_is_filled_again_before_anything_is_confirmed) {
    cluster c(3, seed(17), with_archive);
    c.advance(30s);
    for (long k = 1; k <= 3; ++k) {
        EXPECT_FALSE(archive_points(c, 0, 1));
        c.bucket().files.clear();
        EXPECT_FALSE(archive_points(c, std::size_t(k % 3), 1, 1min));
        EXPECT_EQ(score(c, restored(c), "p"), 2 * k);
    }
    std::erase_if(c.bucket().files, [](auto const& one) { return one.first.starts_with("bases/"); });
    c.stop(1);
    c.restart(1);
    EXPECT_FALSE(archive_points(c, 1, 1, 1min));
    EXPECT_EQ(score(c, restored(c), "p"), 7);
}

TEST(an_archive, confirms_nothing_while_its_folder_is_an_empty_mount_point) {
    for (bool const restarts : {false, true}) {
        cluster c(1, seed(30), [](std::size_t, dunlin::options& o) { o.listen("").archive("file:///mnt/shop"); });
        EXPECT_FALSE(archive_points(c, 0, 1));
        auto const share = std::exchange(c.bucket().files, {});
        if (restarts) c.stop(0), c.restart(0);
        EXPECT_TRUE(archive_points(c, 0, 2, 20s));
        EXPECT_TRUE(matches::has_alarm(c, 0, "mount it again"));
        c.bucket().files = share;
        EXPECT_FALSE(archive_points(c, 0, 4, 1min));
        EXPECT_EQ(score(c, restored(c), "p"), 7);
    }
}

/// Three of its four machines hold the space "tenant", which has transactions.
struct shop_with_tenant : cluster {
    std::size_t other = 0;
    numbers holders;
    std::size_t vouchers = 0;

    shop_with_tenant(std::uint64_t of_seed, bool is_in_base) : cluster(4, of_seed, with_archive) {
        advance(10s);
        issue(0, "tenant");
        advance(5s);
        for (std::size_t i = 0; i < size(); ++i)
            node(i).body()->spaces.holds("tenant") ? holders.push_back(i) : void(other = i);
        issue(other, "main");
        if (is_in_base) make_base();
        for (int k = 0; k < 3; ++k) issue(0, "tenant");
    }
    void issue(std::size_t i, std::string const& space) {
        auto const key = std::to_string(space == "tenant" ? vouchers++ : 0);
        run(i, [&](dunlin::node& n) { return n.space(space).create<voucher>(key, [](voucher& v) { v.worth = 5; }); });
        EXPECT_FALSE(archive_points(*this, i, 1, 1min));
    }
    void make_base() {
        auto& archive = *node(other).body()->archive;
        archive.begin_renewal(false);
        ASSERT_TRUE(time().run_until([&] { return archive.renewal().has_value(); }, 3min));
        EXPECT_EQ(archive.renewal(), "");
    }
    void expect_all_vouchers() {
        auto const copy = restored(*this);
        for (std::size_t k = 0; k < vouchers; ++k) {
            auto const find = [&](dunlin::node& n) {
                return n.space("tenant").open<voucher>(std::to_string(k), boost::asio::use_awaitable);
            };
            EXPECT_EQ(run(copy, find)->worth, 5) << k;
        }
        crash(copy);
    }
};

TEST(an_archive, keeps_the_transactions_of_a_space_whose_holders_miss_a_base) {
    for (bool const is_in_base : {false, true}) {
        shop_with_tenant c(seed(31), is_in_base);
        for (auto const i : c.holders) c.crash(i);
        c.advance(30s);
        for (int k = 0; k < 2; ++k) c.make_base();
        c.expect_all_vouchers();
        for (auto const i : c.holders) c.restart(i);
        c.advance(10s);
        c.issue(0, "tenant");
        c.expect_all_vouchers();
    }
}

TEST(an_archive, keeps_the_transactions_of_a_lost_space) {
    for (bool const is_in_base : {false, true}) {
        shop_with_tenant c(seed(32), is_in_base);
        std::vector<std::string> lost;
        for (auto const i : c.holders) lost.push_back(dunlin::hex_of(c.node(i).id())), c.crash(i);
        c.advance(30s);
        value_of(call<bool>(c, c.other, [](dunlin::node& n, auto done) { n.force_decisions(done); }));
        for (auto const& id : lost)
            value_of(call<bool>(c, c.other, [&](dunlin::node& n, auto done) { n.force_remove(id, done); }));
        c.advance(30s);
        for (int k = 0; k < 2; ++k) {
            c.make_base();
            c.expect_all_vouchers();
        }
    }
}

TEST(an_archive, without_manifests_lets_nobody_found) {
    cluster c(1, seed(18), lone_with_archive);
    EXPECT_FALSE(archive_points(c, 0, 1));
    c.stop(0);
    std::erase_if(c.bucket().files, [](auto const& one) { return one.first.starts_with("manifests/"); });
    for (int k = 0; k < 2; ++k) EXPECT_CONTAINS(failure_of([&] { start_another(c); }), "no complete base");
}

TEST(an_archive, follows_a_file_that_was_put_back_from_a_copy) {
    cluster c(1, seed(19), lone_with_archive);
    EXPECT_FALSE(archive_points(c, 0, 1));
    c.stop(0);
    auto const copy = c.disk(0).contents();
    c.restart(0);
    EXPECT_FALSE(archive_points(c, 0, 100));
    c.stop(0);
    c.disk(0).load(copy);
    c.advance(5s);
    c.restart(0);
    EXPECT_FALSE(archive_points(c, 0, 1));
    EXPECT_EQ(score(c, restored(c), "p"), 2);

    auto const bases = files_in(c, "manifests/");
    c.crash(0);
    c.restart(0);
    EXPECT_FALSE(archive_points(c, 0, 1));
    EXPECT_EQ(files_in(c, "manifests/"), bases) << "an ordinary restart needs no base";
}

TEST(an_archive, keeps_each_time_within_its_limit_and_deletes_the_rest) {
    cluster c(1, seed(13), [](std::size_t i, dunlin::options& o) { lone_with_archive(i, o.archive_keep(10min)); });
    std::vector<milliseconds> times;
    for (int k = 0; k < 120; ++k) {
        EXPECT_FALSE(archive_points(c, 0, 1));
        times.push_back(c.clock(0).wall_now());
        c.advance(30s);
    }
    EXPECT_LT(files_in(c, "log/"), 60u);
    EXPECT_LE(files_in(c, "manifests/"), 3u);
    for (std::size_t k = 101; k < 120; k += 6) EXPECT_EQ(score(c, restored(c, times[k]), "p"), long(k + 1));
    EXPECT_CONTAINS(failure_of([&] { restored(c, times[10]); }), "the earliest time that it can restore");
    expect_paths_reached("archive: old files");
}

TEST(an_archive, names_a_missing_or_damaged_file) {
    cluster c(1, seed(14), lone_with_archive);
    for (int k = 0; k < 4; ++k) EXPECT_FALSE(archive_points(c, 0, 1));
    c.crash(0);
    auto const whole = c.bucket().files;
    auto const last_segment = std::prev(whole.lower_bound("log0"))->first;
    for (auto const& [name, bytes] : whole) {
        if (name.starts_with("marks/")) continue;
        c.bucket().files = whole;
        c.bucket().files[name][bytes.size() / 2] ^= 1;
        EXPECT_CONTAINS(failure_of([&] { restored(c); }), name);
        c.bucket().files.erase(name);
        if (name == last_segment || name.starts_with("manifests/")) continue; // nothing else names them
        EXPECT_CONTAINS(failure_of([&] { restored(c); }), name);
    }
    c.bucket().files = whole;
    c.bucket().files[last_segment].pop_back();
    EXPECT_EQ(score(c, restored(c, milliseconds::max(), true), "p"), 3);
}

TEST(an_archive, is_restored_again_after_a_crash_at_any_moment) {
    cluster c(1, seed(15), lone_with_archive);
    fill_log(c, 0, 100);
    EXPECT_FALSE(archive_points(c, 0, 1));
    auto const digest = c.digest(0);
    c.crash(0);
    for (auto limit = 20ms; limit < 1500ms; limit += 70ms) {
        auto const i = add_lone(c);
        c.restart(i, limit);
        c.crash(i);
        c.restart(i);
        ASSERT_EQ(c.digest(i), digest) << limit.count();
        c.crash(i);
    }
}

awaitable<bool> spend(dunlin::node& n, std::int64_t coins) {
    auto const b = co_await n.open<matches::board>("b");
    co_return co_await b.spend(b->coins, coins, 30s);
}

TEST(an_archive, gives_the_rights_of_bounded_counters_to_the_new_cluster) {
    platform c(seed(16), disposable_with_archive);
    c.install(3);
    for (std::size_t i = 0; i < 3; ++i) matches::edit(c, i, "main", [](matches::board& b) { b.coins.deposit(10); });
    c.advance(3s);
    for (auto const i : numbers(c.live)) c.lose(i);
    auto const fresh = c.start(3);
    EXPECT_TRUE(c.run(fresh[1], [](dunlin::node& n) { return spend(n, 25); }));
    EXPECT_THROW(c.run(fresh[2], [](dunlin::node& n) { return spend(n, 6); }), boost::system::system_error);
    EXPECT_TRUE(c.run(fresh[0], [](dunlin::node& n) { return spend(n, 5); }));
}

} // namespace
} // namespace archived
