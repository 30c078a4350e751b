// When a node takes the steps that close runs, and how it applies a closing. There is no space: this test is the host.
#include "plain_host.hpp"
#include <dunlin/lib/members/run_closer.hpp>
#include <dunlin/lib/object/type_registry.hpp>
#include <dunlin/net/system.hpp>
#include <gtest/gtest.h>

namespace dunlin {
namespace {

using namespace std::chrono_literals;

struct set_clock final : dunlin::clock {
    std::chrono::nanoseconds now = 1h;
    std::chrono::nanoseconds steady_now() const override { return now; }
    std::chrono::milliseconds wall_now() const override { return 100h; }
    std::unique_ptr<timer> make_timer(any_io_executor) override { return nullptr; }
};

/// The run_closer of node 2. Node 1 has had two runs, and has proposed to close the first, which has five entries.
struct closer_of_node_2 : testing::Test, closing_host {
    set_clock clock;
    machine_chance random;
    plain_host owner;
    type_registry types;
    writers table;
    heads known{table};
    cluster_view cluster;
    writer_id over{{1}, 1}, caller{{1}, 2}, us{{2}, 1};
    closing steps{{1, 24h, 1024}};
    std::shared_ptr<object> closings{object::make(owner, types.of(struct_of<closing_object>()), "closing"),
                                     object::destroy};
    run_closer closer{*this, clock, random, known, {1, 24h, 1024}};
    bool may = true;
    int entries = 0, closed = 0;
    std::uint32_t later = 0;
    bool holds_up = false;

    closer_of_node_2() {
        applied(over, 5);
        applied(caller, 1);
        applied(us, 3);
        cluster.is_known = true;
        cluster.members = {caller.node, us.node};
        steps.take(closing::step::call, view_of(caller, cluster), said(), 7);
        closer.start(*closings);
        closer.cluster_is(cluster);
    }
    void applied(writer_id const& w, std::uint64_t number) { known.adopt(table.intern(w), {number, 1, {1}, {}}); }
    closing_object& said() { return *static_cast<closing_object*>(closings->value()); }
    closing_view view_of(writer_id const& own, cluster_view const& c) const {
        auto& other = own.node == us.node ? caller.node : us.node;
        auto nobody = [](writer_id const&, std::uint64_t) { return false; };
        return {known, nullptr, own, {other}, c, 100h, false, true, nobody};
    }
    void changed() {
        closer.changed(*closings);
        closer.apply_changes();
    }

    closing_view view_of_closing(cluster_view const& c, bool) const override { return view_of(us, c); }
    bool may_close_runs() const override { return may; }
    void end_running_turn() override {}
    void end_turn_on_disk() override {
        ++entries;
        changed();
    }
    void close_runs(closed_runs const& then) override { known.adopt(then); }
    void runs_are_closed() override { ++closed; }
    void later_run_found(std::uint32_t run) override { later = run; }
    void run_holds_up_closing() override { holds_up = true; }
};

TEST_F(closer_of_node_2, answers_a_call_and_takes_no_more_entries_of_its_runs) {
    EXPECT_EQ(entries, 1) << "the answer";
    EXPECT_EQ(said().answers.size(), 1u);
    EXPECT_EQ(closer.last_of(over), 5u);
    EXPECT_FALSE(closer.last_of(caller));
    EXPECT_TRUE(closer.waits_for().empty()) << "the caller is linked, and has time for its step";
    closer.look();
    clock.now += 2min;
    EXPECT_EQ(closer.waits_for(), std::set{caller.node});
    EXPECT_EQ(closed, 0);
}

TEST_F(closer_of_node_2, closes_the_runs_when_it_hears_the_closing) {
    steps.take(closing::step::close, view_of(caller, cluster), said(), 0);
    EXPECT_FALSE(known.closed().contains(over));
    changed();
    EXPECT_TRUE(known.closed().contains(over));
    EXPECT_FALSE(known.closed().contains(caller));
    EXPECT_EQ(closed, 1);
    EXPECT_FALSE(closer.last_of(over)) << "the promise is kept";
    changed();
    EXPECT_EQ(closed, 1);
}

// A caller of release 0.2 takes each run for ended if its node has a run with a higher number.
TEST_F(closer_of_node_2, reports_a_caller_that_wants_to_close_a_run_that_goes_on) {
    writer_id const ahead{us.node, 9};
    auto propose = [&](std::uint64_t own_last) {
        said().call = closing_call{own_last, 1, 100h, caller.node, cluster.members, {{us, own_last}}, {}}.write();
        changed();
        closer.look();
    };
    EXPECT_EQ(later, 0u);
    applied(ahead, 2);
    entries = 0;
    propose(3);
    EXPECT_EQ(later, 9u);
    EXPECT_EQ(entries, 1) << "it shows that it goes on";
    head shown{4, 1, {1}, {}};
    shown.dependencies.raise(table.find(ahead), 2);
    known.adopt(table.find(us), shown);
    propose(3);
    EXPECT_FALSE(holds_up) << "the caller has not seen that entry yet";
    propose(4);
    EXPECT_TRUE(holds_up);
}

TEST_F(closer_of_node_2, looks_once_a_second) {
    closer.look();
    said().answers.clear(); // without its answer, `closer` has to answer the call again
    closer.look();
    EXPECT_EQ(entries, 1);
    clock.now += 1s;
    may = false;
    closer.look();
    EXPECT_EQ(entries, 1) << "no change can be made";
    may = true;
    closer.look();
    EXPECT_EQ(entries, 2);
}

} // namespace
} // namespace dunlin
