// A view that is built from a watch, and a query, show what a plain scan shows. One test for each way to miss a change.
#include "damage.hpp"
#include "view_fixture.hpp"

namespace views {

using dunlin::sim::disk_fault;

void small_log(std::size_t, dunlin::options& o) { o.log_budget(64 << 10); }
auto const like = [](auto& x) { x->likes += 1; };
auto const take_away = [](auto& x) { x.erase(); };
/// After this, node 1 has its objects only in its file.
void make_cold(cluster& c) {
    ASSERT_SETTLES(c);
    c.stop(1);
    c.restart(1);
}
/// Node 0 calls f while node 1 is cut off. Node 1 then needs a whole state.
template <class F> void behind_the_log(cluster& c, F f) {
    c.partition({0}, {1});
    c.advance(2min);
    f();
    auto made = entries(c, 0);
    while (cut_entries(c, 0) < made) fill_log(c, 0, 50);
    c.heal();
}

TEST(views, and_queries_lose_an_object_whose_expiry_is_noticed_when_it_is_evicted) {
    cluster c(1, seed(3320), {}, false);
    dunlin::thresholds in_file;
    in_file.index_memory_rows = 1;
    c.set_thresholds(in_file);
    c.restart(0);
    edit<ticket>(c, 0, 0, 200, like);
    edit<ticket>(c, 0, 0, 1, [](auto& x) { x->expires(1h); });
    view<ticket> v;
    v.follow(c, 0);
    EXPECT_EQ(queried<ticket>(c, 0).size(), 200u);
    auto& space = *c.node(0).space("main").body();
    space.checkpoints().begin();
    c.advance(5s);
    EXPECT_EQ(queried<ticket>(c, 0).size(), 200u);
    auto& type = *space.find_type("ticket");
    c.clock(0).jump(2h);
    space.objects().evict(*space.find(type, key_of(0)));
    ASSERT_FALSE(space.find(type, key_of(0)));
    EXPECT_EQ(queried<ticket>(c, 0).size(), 199u);
    c.advance(5s);
    EXPECT_EQ(v.objects.size(), 199u);
}

TEST(views, get_the_keys_of_all_objects_that_a_whole_state_erases) {
    cluster c(2, seed(3321),
              [](std::size_t i, dunlin::options& o) { i ? o.memory(64 << 10) : o.log_budget(64 << 10); });
    for (int k = 0; k < 1'200; k += 200) edit<note>(c, 0, k, k + 200, like), c.advance(1s);
    make_cold(c);
    view<note> v;
    v.follow_cold(c, 1);
    ASSERT_EQ(v.objects.size(), 1'200u);
    behind_the_log(c, [&] {
        for (int k = 0; k < 1'200; k += 200) edit<note>(c, 0, k, k + 200, take_away), c.advance(1s);
    });
    ASSERT_SETTLES(c);
    EXPECT_EQ(v.objects.size(), 0u);
    EXPECT_EQ(v.without_key, 0);
}

TEST(views, get_the_keys_of_a_large_turn_when_it_is_saved) {
    cluster c(1, seed(3322));
    view<note> v;
    v.follow(c, 0, dunlin::saved);
    edit<note>(c, 0, 0, 200, like);
    c.advance(1s);
    EXPECT_EQ(v.objects.size(), 200u);
    EXPECT_EQ(v.without_key, 0);
}

TEST(views, of_what_is_saved_get_an_expiry_after_the_change_before_it) {
    cluster c(1, seed(3323));
    edit<ticket>(c, 0, 0, 1, like);
    c.advance(1s);
    std::vector<bool> erased;
    c.spawn(0, [&](dunlin::node& n) -> awaitable<void> {
        auto changes = n.watch<ticket>(dunlin::saved);
        while (auto change = co_await changes.next()) erased.push_back(change->erased());
    });
    c.disk(0).timing.sync = 5s;
    edit<ticket>(c, 0, 0, 1, [](auto& t) { t->expires(1s); });
    c.advance(30s);
    ASSERT_FALSE(erased.empty());
    EXPECT_TRUE(erased.back());
}

TEST(views, of_one_object_get_an_erase_before_the_first_report) {
    cluster c(1, seed(3324));
    c.run(0, [](dunlin::node& n) -> awaitable<void> {
        dunlin::ref<note> x = co_await n.open<note>("x");
        x->likes += 1;
        n.seal();
        auto changes = x.watch();
        x.erase();
        n.seal();
        auto first = co_await changes.next();
        EXPECT_TRUE(first->erased());
    });
}

TEST(views, get_the_deadlines_of_objects_that_are_not_in_memory) {
    for (bool has_state : {false, true}) { // the row has the state, or deltas that nobody has decoded
        cluster c(2, seed(3325));
        edit<ticket>(c, 0, 0, 1, [](auto& t) { t->likes += 1, t->expires(30s); });
        edit<ticket>(c, 0, 1, 2, [](auto& t) { t->likes += 1, t->expires(90min); });
        edit<room>(c, 0, 0, 1, [](auto& r) { r->guests["ada"](30s), r->guests["bob"](90min); });
        c.advance(1s);
        if (has_state) edit<ticket>(c, 1, 0, 2, [](auto&) {}), edit<room>(c, 1, 0, 1, [](auto&) {});
        make_cold(c);
        view<ticket> tickets;
        view<room> rooms;
        tickets.follow_cold(c, 1);
        rooms.follow_cold(c, 1);
        c.partition({0}, {1}); // so no erase arrives
        c.advance(33s);
        EXPECT_EQ(tickets.objects.size(), 1u);
        EXPECT_EQ(rooms.objects, scan<room>(c, 1));
        c.advance(90min - 30s);
        EXPECT_EQ(tickets.objects.size() + rooms.objects.size(), 0u);
        c.advance(10min);
        EXPECT_EQ(tickets.reports, 2) << "each expiry is reported once";
    }
}

/// Opening other objects is no sure way to get it out of memory.
void evict_ticket(cluster& c) {
    c.advance(1s); // the view reads it
    auto& space = *c.node(0).space("main").body();
    auto const find = [&] { return space.find(*space.find_type("ticket"), key_of(0)); };
    ASSERT_TRUE(find());
    space.objects().evict(*find());
    c.advance(1s);
    ASSERT_FALSE(find());
}

TEST(views, get_the_second_deadline_of_a_large_object_that_is_not_in_memory) {
    cluster c(1, seed(3340), {}, false);
    c.set_thresholds({.large_object_bytes = 0});
    c.restart(0);
    view<ticket> tickets;
    tickets.follow_cold(c, 0);
    for (int round = 0; round < 2; ++round) {
        edit<ticket>(c, 0, 0, 1, [](auto& t) { t->likes += 1, t->expires(10s); });
        evict_ticket(c);
        EXPECT_EQ(tickets.objects.size(), 1u);
        c.advance(20s);
        EXPECT_EQ(tickets.objects.size(), 0u) << "round " << round;
    }
}

// The first deadline passes while the ticket is in memory, and its row still has that deadline.
TEST(views, get_the_extended_deadline_of_a_large_object_that_has_left_the_memory) {
    cluster c(1, seed(3344), {}, false);
    c.set_thresholds({.large_object_bytes = 0});
    c.restart(0);
    view<ticket> tickets;
    tickets.follow_cold(c, 0);
    edit<ticket>(c, 0, 0, 1, [](auto& t) { t->likes += 1, t->expires(10s); });
    evict_ticket(c);
    edit<ticket>(c, 0, 0, 1, like); // its row has deltas, so the next write replaces it with a state
    evict_ticket(c);
    edit<ticket>(c, 0, 0, 1, [](auto& t) { t->expires(30s); });
    c.advance(20s);
    evict_ticket(c);
    EXPECT_EQ(tickets.objects.size(), 1u);
    c.advance(10s);
    EXPECT_EQ(tickets.objects.size(), 0u);
}

// The view reads the room after each report. The room is larger than the memory, so each of these reads loads it.
TEST(views, do_not_get_an_expiry_again_whenever_they_load_its_object) {
    cluster c(1, seed(3341), [](std::size_t, dunlin::options& o) { o.memory(16 << 10); });
    view<room> v;
    v.follow_cold(c, 0);
    edit<room>(c, 0, 0, 1, [](auto& r) {
        r->topic = std::string(20'000, 'x');
        r->guests["ada"](30s), r->guests["bob"](30'200ms);
    });
    c.advance(30'400ms); // the sweeper has found the first deadline in the file, and rests
    v.reports = 0;
    edit<room>(c, 0, 0, 1, [](auto&) {});
    c.advance(5s);
    EXPECT_EQ(v.reports, 1);
    EXPECT_EQ(v.objects, scan<room>(c, 0));
}

struct hall {
    dunlin::map<std::string, ticket> by_name;
    dunlin::list<ticket> queue;
};
DUNLIN_OBJECT(hall, by_name, queue)

TEST(views, get_the_deadlines_in_rows_that_were_written_before_the_type_was_declared) {
    cluster c(2, seed(3334));
    edit<hall>(c, 0, 0, 1, [](auto& h) { h->by_name["ada"]->expires(30s), h->by_name["ada"]->likes += 1; });
    edit<hall>(c, 0, 1, 2, [](auto& h) { h->queue.push_back().expires(30s); });
    c.advance(1s);
    c.kill(1);
    c.restart(1); // loads the objects of the log, and saves them
    c.advance(1s);
    make_cold(c);
    std::set<std::string> keys;
    c.spawn(1, [&](dunlin::node& n) -> awaitable<void> {
        auto changes = n.watch<hall>();
        while (auto change = co_await changes.next()) keys.insert(change->key());
    });
    c.advance(40s);
    EXPECT_EQ(keys, (std::set<std::string>{"p0", "p1"}));
}

TEST(views, and_queries_follow_the_leases_of_objects_that_are_not_in_memory) {
    for (bool by_watch : {false, true}) { // not both, because the loads for one would help the other
        cluster c(2, seed(3326), [](std::size_t i, dunlin::options& o) { i ? o.memory(32 << 10) : o; });
        edit<room>(c, 0, 0, 60, [](auto& r) { r->who.announce("ada", std::string(1'000, 'a')); });
        make_cold(c);
        view<room> v;
        if (by_watch) v.follow_cold(c, 1);
        auto rooms = [&] {
            c.advance(3s);
            return by_watch ? v.objects.size() : queried<room>(c, 1).size();
        };
        c.partition({0}, {1});
        c.advance(95s);
        EXPECT_EQ(rooms(), 0u) << "the lease has run out";
        c.heal();
        c.advance(1min);
        EXPECT_EQ(rooms(), 60u) << "the run is back";
        c.stop(0);
        EXPECT_EQ(rooms(), 0u) << "the run has ended its lease";
    }
}

TEST(views, get_the_end_of_what_the_previous_run_announced) {
    cluster c(2, seed(3327), small_log);
    edit<room>(c, 1, 0, 1, [](auto& r) { r->who.announce("ada", "here"); });
    auto made = entries(c, 1);
    while (cut_entries(c, 1) < made) fill_log(c, 1, 50); // so the next start replays nothing of the room
    c.advance(2s);
    c.partition({0}, {1});
    c.kill(1);
    c.restart(1);
    view<room> v;
    v.follow_cold(c, 1);
    ASSERT_EQ(v.objects.size(), 1u);
    c.advance(95s);
    EXPECT_EQ(v.objects.size(), 0u);
}

TEST(views, get_the_earlier_announcement_when_the_run_of_the_later_one_fails) {
    cluster c(2, seed(3328));
    ASSERT_SETTLES(c);
    c.partition({0}, {1});
    edit<room>(c, 1, 0, 1, [](auto& r) { r->who.announce("ada", "earlier"); });
    c.advance(3s);
    edit<room>(c, 0, 0, 1, [](auto& r) { r->who.announce("ada", "later"); });
    c.heal();
    ASSERT_SETTLES(c);
    std::string seen;
    c.spawn(1, [&](dunlin::node& n) -> awaitable<void> {
        dunlin::ref<room> r = co_await n.open<room>("p0");
        auto changes = r.watch();
        while (auto change = co_await changes.next())
            for (auto [name, here] : r->who) seen = here.value();
    });
    c.kill(0);
    c.advance(95s);
    EXPECT_EQ(seen, "earlier");
}

TEST(views, get_what_exists_again_when_the_clock_is_set_back) {
    cluster c(1, seed(3329));
    view<ticket> v;
    v.follow(c, 0);
    edit<ticket>(c, 0, 0, 1, [](auto& t) { t->likes += 1, t->expires(10min); });
    c.clock(0).jump(9min);
    c.advance(70s);
    ASSERT_EQ(v.objects.size(), 0u);
    c.clock(0).jump(-9min);
    c.advance(61s);
    EXPECT_EQ(v.objects.size(), 1u);
    c.advance(8min);
    EXPECT_EQ(v.objects.size(), 0u);
}

TEST(views, get_the_erase_of_an_object_whose_row_is_damaged) {
    cluster c(2, seed(3330));
    edit<note>(c, 0, 0, 2, [](auto& x) { x->topic = "its erase leaves no tombstone"; });
    ASSERT_SETTLES(c);
    auto before = scan<note>(c, 1);
    c.stop(1);
    ASSERT_EQ(flip(c, 1, "p0", "tail") + flip(c, 1, "p0", "state"), 1);
    edit<note>(c, 0, 0, 1, take_away);
    c.partition({0}, {1});
    c.restart(1);
    view<note> v;
    v.follow(c, 1, dunlin::object_watch::when::applied, before);
    c.heal();
    c.advance(1min);
    EXPECT_EQ(v.objects, scan<note>(c, 0));
}

TEST(views, and_queries_go_on_while_the_program_holds_all_memory) {
    cluster c(2, seed(3331), [](std::size_t i, dunlin::options& o) { i ? o.memory(32 << 10) : o; });
    edit<note>(c, 0, 0, 2, like);
    make_cold(c);
    view<note> v;
    v.follow_cold(c, 1);
    contents rows;
    follow_query<note>(c, 1, rows);
    c.spawn(1, [&](dunlin::node& n) -> awaitable<void> {
        dunlin::ref<player> large = co_await n.open<player>("large");
        large->name = std::string(40'000, 'x');
        co_await c.time().sleep(5s);
    });
    c.advance(1s);
    edit<note>(c, 0, 0, 1, take_away);
    c.advance(10s);
    EXPECT_EQ(v.objects.size(), 1u);
    EXPECT_EQ(rows.size(), 1u);
}

TEST(views, miss_nothing_if_the_file_fails_during_a_join) {
    for (std::uint64_t syncs = 1; syncs < 6; ++syncs) {
        cluster c(2, seed(3332), small_log);
        edit<note>(c, 0, 0, 300, like);
        make_cold(c);
        view<note> v;
        v.follow_cold(c, 1);
        behind_the_log(c, [&] { edit<note>(c, 0, 0, 299, take_away); });
        while (!c.node(1).space("main").body()->context().state.is_rebuilding()) c.advance(500us);
        c.disk(1).add(disk_fault(dunlin::sim::on_sync, syncs));
        c.advance(1min);
        EXPECT_EQ(v.objects.size(), 1u) << "sync " << syncs;
    }
}

TEST(views, of_a_query_keep_nothing_of_an_atomic_that_is_undone) {
    cluster c(1, seed(3333));
    edit<ticket>(c, 0, 0, 1, [](auto& t) { t->likes += 1, t->expires(1s); });
    ASSERT_EQ(queried<ticket>(c, 0).size(), 1u);
    c.run(0, [&](dunlin::node& n) -> awaitable<void> {
        dunlin::ref<ticket> t = co_await n.open<ticket>("p0");
        c.clock(0).jump(2s);
        n.atomic([&] {
            t->likes += 7;
            (void)by_likes<ticket>(n).local();
            return false;
        });
        auto rows = co_await by_likes<ticket>(n).read();
        EXPECT_EQ(rows.size(), 0u);
    });
}

} // namespace views
