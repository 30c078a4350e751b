// Many watches on one object. Each gets every change, even if watches are added or removed or the node stops meanwhile.
#include "cluster_fixture.hpp"
#include <dunlin/lib/space/core/watch/watch_group.hpp>

using namespace clusters;

namespace {
using player_watch = dunlin::watch<player>;
using player_change = std::optional<dunlin::change<player>>;
using boost::system::error_code;

/// Watches of one object that use callbacks, so that a callback can do anything to any of the watches.
struct crowd {
    dunlin::ref<player> of;
    std::vector<std::unique_ptr<player_watch>> all;
    int told = 0, ended = 0, cancelled = 0;
    std::function<void(std::size_t)> also; // called in the callback of each watch, with its index

    void ask(std::size_t k) {
        all[k]->next([this, k](error_code ec, player_change c) {
            if (ec) return void(++cancelled);
            if (!c) return void(++ended);
            ++told;
            if (also) also(k);
        });
    }
    void add() {
        all.push_back(std::make_unique<player_watch>(of.watch()));
        ask(all.size() - 1);
    }
};

/// Creates a hundred watches that have received the present state and wait for a change.
awaitable<void> gather(cluster& c, dunlin::node& n, crowd& who) {
    who.of = co_await n.open<player>("p");
    for (int k = 0; k < 100; ++k) who.add();
    co_await c.time().sleep(1ms);
    EXPECT_EQ(who.told, 100);
    who.told = 0;
    for (std::size_t k = 0; k < 100; ++k) who.ask(k);
}
} // namespace

TEST(many_watches, are_told_each_change_once_whether_they_ask_early_or_late) {
    cluster c(1, seed(91));
    c.run(0, [&c](dunlin::node& n) -> awaitable<void> {
        crowd who;
        co_await gather(c, n, who);
        who.of->score += 1;
        n.seal();
        EXPECT_EQ(who.told, 0) << "nobody is told inside of what the user does";
        co_await c.time().sleep(1ms);
        EXPECT_EQ(who.told, 100);
        // Makes more changes than the node keeps for a watch that does not call next(). The watches must still report
        // all touched fields.
        for (int k = 0; k < 300; ++k) {
            who.of->score += 1;
            if (k == 200) who.of->name = "N";
            n.seal();
        }
        auto late = who.of.watch();
        int touched_name = 0;
        for (auto& w : who.all) {
            auto one = co_await w->next();
            touched_name += one->touched(&player::name) && one->touched(&player::score) && !one->touched(&player::bag);
        }
        EXPECT_EQ(touched_name, 100);
        who.told = 0;
        for (std::size_t k = 0; k < 100; ++k) who.ask(k);
        co_await c.time().sleep(1ms);
        EXPECT_EQ(who.told, 0) << "what was told is not told again";
        who.all.clear();
        co_await c.time().sleep(1ms);
        EXPECT_EQ(who.cancelled, 100);
    });
}

TEST(many_watches, may_be_added_and_removed_by_whom_they_tell) {
    cluster c(1, seed(92));
    c.run(0, [&c](dunlin::node& n) -> awaitable<void> {
        crowd who;
        co_await gather(c, n, who);
        who.also = [&](std::size_t k) { // each callback destroys the next watch and its own, and adds a new one
            if (k >= 100) return;
            who.all[k + 1 < 100 ? k + 1 : 0].reset();
            who.all[k].reset();
            who.add();
        };
        who.of->score += 1;
        n.seal();
        co_await c.time().sleep(1ms);
        EXPECT_EQ(who.told, 100) << "fifty of the hundred, and the fifty new ones, of the present state";
        EXPECT_EQ(who.cancelled, 50);
        who.also = {};
        who.all.clear();
        co_await c.time().sleep(1ms);
    });
}

TEST(many_watches, end_when_one_of_them_stops_the_node) {
    cluster c(1, seed(93));
    c.run(0, [&c](dunlin::node& n) -> awaitable<void> {
        crowd who;
        co_await gather(c, n, who);
        who.also = [&](std::size_t) {
            who.also = {};
            n.stop([](error_code) {});
        };
        who.of->score += 1;
        n.seal();
        co_await c.time().sleep(1ms);
        EXPECT_EQ(who.told + who.ended, 100);
        EXPECT_GE(who.told, 1);
        EXPECT_EQ(who.cancelled, 0);
        who.all.clear();
    });
}
