// How the pockets of closed runs are found and released. There is no space: the test decides which of its calls fail.
#include "plain_host.hpp"
#include <boost/asio/post.hpp>
#include <dunlin/lib/dunlin.hpp>
#include <dunlin/lib/escrow/ended_pockets.hpp>
#include <dunlin/lib/schema/schema.hpp>
#include <dunlin/lib/sim/node_clock.hpp>
#include <gtest/gtest.h>

namespace ended_pockets_tests {

using namespace dunlin;
using namespace std::chrono_literals;
using boost::system::error_code;

struct wallet {
    bounded_counter coins;
};
DUNLIN_OBJECT(wallet, coins)

/// The run `crashed` has left 8 rights in its pocket, and is closed.
struct closed_run : testing::Test, pocket_host {
    writer_id const crashed{{1}, 1, 7}, present{{1}, 2, 8};
    sim::world world{1};
    sim::node_clock clock{world, "one"};
    any_io_executor executor = world.make_process("one").get_executor();
    plain_host owner;
    type_registry types;
    writers table;
    heads known{table};
    std::shared_ptr<object> one{object::make(owner, types.of(struct_of<wallet>()), "a"), object::destroy};
    ended_pockets pockets{*this, types, known, clock};
    std::int64_t in_pocket = 8, reserve = 0;
    std::string record;
    bool saves = true;
    error_code refusal;
    int pages = 0, alarms = 0;

    closed_run() {
        for (auto& line : schema_lines(struct_of<wallet>())) types.add_line(line);
        closed_runs closed;
        closed.close({{crashed, 1}}, 0ms);
        known.adopt(closed);
        file_runs wrote;
        wrote.add(crashed);
        record = wrote.write();
    }
    void start(bool is_whole = true) {
        pockets.found(record, crashed.run, is_whole);
        pockets.start(present);
    }
    void look() {
        pockets.look();
        world.run_for(10ms);
    }

    error_code refuses_changes() const override { return refusal; }
    void each_object(object_type*, std::int64_t, std::size_t, page_handler done) override {
        ++pages;
        done({}, {one}, 0, true);
    }
    void open(object_type&, std::string, open_handler handler) override {
        ++one->pins;
        std::move(handler)(error_code(), one.get());
    }
    std::weak_ptr<void const> life() const override { return one; }
    void save_file_runs(std::string bytes, std::function<void()> failed) override {
        saves ? void(record = bytes) : failed();
    }
    void rights_are_withheld(std::string const&) override { ++alarms; }
    std::uint64_t seal() override { return 0; }
    void later(std::function<void()> f) override { boost::asio::post(executor, std::move(f)); }
    void unpin(object& o) override { --o.pins; }
    rights::closed_pockets pockets_in(object&) const override {
        rights::closed_pockets sums;
        (pockets.wrote_file(crashed) ? sums.safe : sums.withheld) = in_pocket;
        return sums;
    }
    wide_int release_pockets(object&, bool) override {
        reserve += in_pocket;
        return std::exchange(in_pocket, 0);
    }
};

TEST_F(closed_run, is_scanned_once_and_not_again_after_a_restart) {
    start();
    look();
    EXPECT_EQ(reserve, 8);
    look();
    ended_pockets next{*this, types, known, clock};
    next.found(record, present.run, true);
    next.start({present.node, 3, 9});
    next.look();
    world.run_for(10ms);
    EXPECT_EQ(pages, 1);
    EXPECT_EQ(one->pins, 0u);
}

TEST_F(closed_run, is_not_trusted_again_once_the_file_has_lost_entries) {
    start(false);
    look();
    EXPECT_EQ(reserve, 0);
    EXPECT_EQ(pockets.withheld().rights, 8);
    EXPECT_EQ(alarms, 1);
    EXPECT_FALSE(file_runs::read(record).has(crashed));
}

TEST_F(closed_run, is_scanned_again_a_minute_after_a_failure) {
    refusal = node_errc::overloaded;
    start();
    look();
    refusal = {};
    look();
    EXPECT_EQ(reserve, 0);
    world.advance(1min);
    look();
    EXPECT_EQ(reserve, 8);
}

TEST_F(closed_run, is_followed_in_the_record_by_this_run_also_after_a_failed_write) {
    start();
    saves = false;
    pockets.uses_pockets();
    saves = true;
    pockets.uses_pockets();
    EXPECT_TRUE(file_runs::read(record).has(present));
}

TEST_F(closed_run, is_not_released_after_a_stop_and_each_caller_is_answered) {
    start(false);
    std::vector<error_code> answers;
    for (int k = 0; k < 2; ++k) pockets.release([&](error_code ec, std::int64_t) { answers.push_back(ec); });
    pockets.stop();
    world.run_for(10ms);
    EXPECT_EQ(answers, std::vector<error_code>(2, node_errc::stopped));
    EXPECT_EQ(reserve, 0);
}

} // namespace ended_pockets_tests
