// A node that stops waits until its peers have its last entries: replication::has_sent_all().
#include "toy_replica.hpp"

namespace dunlin::last_entries_tests {

using namespace std::chrono_literals;
using toys::toy;

/// Two linked nodes with equal heads. The test decides when each message arrives.
struct last_entries : testing::Test {
    instant now = 1s;
    toys::seeded random{1};
    toy leaving{writer_id{toys::node_named(0), 1, 1}, &now}, staying{writer_id{toys::node_named(1), 1, 1}, &now};

    void SetUp() override {
        leaving.was_first = false;
        leaving.machine.peer_up(0, staying.own.node, true, now, leaving.out);
        staying.machine.peer_up(0, leaving.own.node, true, now, staying.out);
        leaving.write("first");
        exchange();
        ASSERT_EQ(arrived(), 1u);
    }
    std::uint64_t arrived() { return staying.known_.of(leaving.own).number; }
    bool has_sent_all() { return leaving.machine.has_sent_all(leaving.out); }

    static std::vector<space_message> take_messages(toy& from) {
        std::vector<space_message> all;
        for (auto& a : std::exchange(from.out, {}))
            if (auto s = std::get_if<event::send>(&a)) all.push_back(std::move(s->content));
        return all;
    }
    void deliver(toy& from, toy& to) {
        for (auto& m : take_messages(from)) to.machine.receive(0, std::move(m), now, to.out);
    }
    void exchange() {
        for (int round = 0; round < 10; ++round) {
            deliver(leaving, staying);
            deliver(staying, leaving);
            while (!leaving.pending.empty()) leaving.complete();
        }
    }
    void write_and_lose_the_push() {
        leaving.write("last");
        ASSERT_EQ(take_messages(leaving).size(), 1u);
    }
};

TEST_F(last_entries, count_as_sent_only_when_the_peer_has_answered) {
    leaving.write("last");
    EXPECT_FALSE(has_sent_all());
    deliver(leaving, staying);
    EXPECT_FALSE(has_sent_all());
    deliver(staying, leaving);
    EXPECT_TRUE(has_sent_all());
}

TEST_F(last_entries, are_sent_again_if_their_push_was_lost) {
    write_and_lose_the_push();
    EXPECT_FALSE(has_sent_all());
    deliver(leaving, staying);
    deliver(staying, leaving);
    EXPECT_FALSE(has_sent_all());
    exchange();
    EXPECT_EQ(arrived(), 2u);
    EXPECT_TRUE(has_sent_all());
}

// has_sent_all() asks each peer only once whether it has the last entries. A congested link might drop that message, so
// the node waits with it until the link is free.
TEST_F(last_entries, are_asked_about_when_a_congested_link_is_free_again) {
    leaving.machine.congested(0, true, now, leaving.out);
    leaving.write("last");
    EXPECT_FALSE(has_sent_all());
    EXPECT_TRUE(take_messages(leaving).empty());
    leaving.machine.congested(0, false, now, leaving.out);
    EXPECT_FALSE(has_sent_all());
    exchange();
    EXPECT_EQ(arrived(), 2u);
    EXPECT_TRUE(has_sent_all());
}

// A peer answers a digest with `heads` or `same`, but it also sends `heads` unasked. The node must not count these as
// an answer. Otherwise it would take the `same` that follows for the answer to a later digest.
TEST_F(last_entries, are_not_confirmed_by_the_answer_to_an_older_digest) {
    // This `same` has a wrong digest of the durable vector. That makes `staying` send its heads unasked.
    staying.machine.receive(0, word::same{1, false}, now, staying.out);
    leaving.machine.tick(now, random, leaving.out);
    deliver(leaving, staying);
    std::erase_if(staying.out, [](auto& a) { return !std::holds_alternative<event::send>(a); });
    ASSERT_EQ(staying.out.size(), 2u);
    ASSERT_TRUE(std::holds_alternative<word::heads>(std::get<event::send>(staying.out[0]).content));
    ASSERT_TRUE(std::holds_alternative<word::same>(std::get<event::send>(staying.out[1]).content));

    write_and_lose_the_push();
    EXPECT_FALSE(has_sent_all());
    deliver(staying, leaving);
    ASSERT_EQ(arrived(), 1u);
    EXPECT_FALSE(has_sent_all());
    exchange();
    EXPECT_EQ(arrived(), 2u);
    EXPECT_TRUE(has_sent_all());
}

} // namespace dunlin::last_entries_tests
