// The steps by which nodes agree that runs are over, without a cluster: who may answer, and when the caller may close.
#include <dunlin/lib/space/core/members/closing.hpp>
#include <gtest/gtest.h>

namespace dunlin {
namespace {

/// Two nodes that know the same three runs. `over` is an earlier run of the node that now runs as `caller`, so `over`
/// has ended. The constructor lets `caller` propose to close it.
struct closing_of_two {
    writers table;
    heads known{table};
    version_vector on_disk;
    cluster_view cluster;
    closing_object said;
    writer_id over, caller, answerer;
    closing steps{{1, std::chrono::hours(24), 1024}};

    closing_of_two() {
        over.node[0] = caller.node[0] = 1;
        answerer.node[0] = 2;
        over.run = answerer.run = 1;
        caller.run = 2;
        applied(over, 5);
        applied(caller, 1);
        applied(answerer, 3);
        cluster.is_known = true;
        cluster.members = {caller.node, answerer.node};
        steps.take(closing::step::call, view_of(caller), said, 7);
    }
    void applied(writer_id const& w, std::uint64_t number) {
        auto slot = table.intern(w);
        head h;
        h.number = number;
        h.stamp = 1;
        h.hash[0] = std::uint8_t(number);
        known.adopt(slot, h);
        on_disk.raise(slot, number);
    }
    closing_view view_of(writer_id const& own) const {
        auto other = own.node == caller.node ? answerer.node : caller.node;
        auto nobody = [](writer_id const&, std::uint64_t) { return false; };
        return {known, &on_disk, own, {other}, cluster, std::chrono::hours(100), false, true, nobody};
    }
};

TEST(closing_steps, are_a_call_an_answer_and_the_closing) {
    closing_of_two c;
    EXPECT_EQ(c.steps.next(c.view_of(c.caller), c.said), closing::step::none) << "it waits for the answer";
    EXPECT_EQ(c.steps.next(c.view_of(c.answerer), c.said), closing::step::answer);
    c.steps.take(closing::step::answer, c.view_of(c.answerer), c.said, 0);
    EXPECT_EQ(c.steps.next(c.view_of(c.answerer), c.said), closing::step::none);
    EXPECT_EQ(c.steps.next(c.view_of(c.caller), c.said), closing::step::close);
}

TEST(closing_steps, wait_for_the_disk_before_an_answer) {
    closing_of_two c;
    c.on_disk = {};
    c.on_disk.raise(c.table.find(c.caller), 1);
    c.on_disk.raise(c.table.find(c.answerer), 3);
    c.on_disk.raise(c.table.find(c.over), 4);
    EXPECT_EQ(c.steps.next(c.view_of(c.answerer), c.said), closing::step::none);
    c.on_disk.raise(c.table.find(c.over), 5);
    EXPECT_EQ(c.steps.next(c.view_of(c.answerer), c.said), closing::step::answer);
}

// A new node may have reached only the answering node so far, and may have entries that the caller lacks. So a node
// does not answer while it knows a member that the caller has not asked.
TEST(closing_steps, are_not_agreed_to_while_a_member_was_not_asked) {
    closing_of_two c;
    auto known = c.cluster.members;
    c.cluster.members.insert(node_id{3});
    EXPECT_EQ(c.steps.next(c.view_of(c.answerer), c.said), closing::step::none);
    c.cluster.members = known;
    c.cluster.is_known = false;
    EXPECT_EQ(c.steps.next(c.view_of(c.answerer), c.said), closing::step::none) << "the roster is not read yet";
    c.cluster.is_known = true;
    EXPECT_EQ(c.steps.next(c.view_of(c.answerer), c.said), closing::step::answer);
}

// A node that has answered may drop the space, and take it again from a node that lacks entries of the ended runs.
TEST(closing_steps, are_withdrawn_when_a_holder_has_a_new_stay) {
    closing_of_two c;
    c.cluster.stays = 11;
    c.steps.take(closing::step::call, c.view_of(c.caller), c.said, 8);
    EXPECT_EQ(c.steps.next(c.view_of(c.answerer), c.said), closing::step::answer);
    c.cluster.stays = 12;
    EXPECT_EQ(c.steps.next(c.view_of(c.answerer), c.said), closing::step::none);
    EXPECT_EQ(c.steps.next(c.view_of(c.caller), c.said), closing::step::withdraw);
}

// A call of release 0.2 also names the caller's last entry of each run that stays open. That release then assumes that
// every node has these entries, and frees markers. So a node answers only when it has them on disk.
TEST(closing_steps, wait_until_an_answering_node_has_the_entries_of_runs_that_go_on) {
    closing_of_two c;
    closing_call call;
    ASSERT_TRUE(call.read(c.said.call.value()) && call.others.empty());
    call.others = {{c.caller, 1}, {c.answerer, 3}};
    c.said.call = call.write();
    c.on_disk = {};
    c.on_disk.raise(c.table.find(c.over), 5);
    c.on_disk.raise(c.table.find(c.answerer), 2);
    c.on_disk.raise(c.table.find(c.caller), 1);
    EXPECT_EQ(c.steps.next(c.view_of(c.answerer), c.said), closing::step::none);
    c.on_disk.raise(c.table.find(c.answerer), 3);
    EXPECT_EQ(c.steps.next(c.view_of(c.answerer), c.said), closing::step::answer);
}

TEST(closing_steps, promise_with_an_answer_to_take_no_more_of_the_run) {
    closing_of_two c;
    EXPECT_FALSE(closing::promised(c.view_of(c.answerer), c.said).contains(c.over));
    c.steps.take(closing::step::answer, c.view_of(c.answerer), c.said, 0);
    EXPECT_TRUE(closing::promised(c.view_of(c.answerer), c.said).contains(c.over));
    EXPECT_FALSE(closing::promised(c.view_of(c.answerer), c.said).contains(c.caller));
}

TEST(closing_steps, take_as_many_runs_as_fit_into_one_call) {
    for (bool has_twins : {false, true}) {
        closing_of_two c;
        for (std::uint32_t run = 1; run <= 9000; ++run) c.applied({{3}, run}, 1);
        // A call holds at most 8192 runs. `over` and the runs 1 to 8191 fill it, so a second run with the number 8191
        // does not fit. Runs with the same number must be closed together, so the call must leave out both.
        if (has_twins) c.applied({{3}, 8191, 1}, 1);
        c.steps.take(closing::step::call, c.view_of(c.caller), c.said, 8);
        closing_call call;
        ASSERT_TRUE(call.read(c.said.call.value()));
        EXPECT_EQ(call.runs.size(), has_twins ? 8191u : 8192u);
    }
}

} // namespace
} // namespace dunlin
