// The outcome of a call is true: late calls do not run, errors describe the whole call, and large results arrive.
#include "shard_fixture.hpp"
#include <dunlin/lib/node/node_body.hpp>
#include <dunlin/net/mesh/tool.hpp>

namespace true_outcomes {
using namespace sharded_players;

std::string host_name(std::size_t i) { return voting_cluster::name(i); }

struct caller_and_holder : fleet {
    std::size_t caller = 0, holder = 0;

    caller_and_holder() : fleet(2, sharded_players::seed(1), shards(1, 1)) {
        EXPECT_EQ(come_to_rest(), "");
        caller = find("a", false);
        holder = find("a", true);
        clock(holder).jump(-3h);
        advance(1s);
    }
    error_code act_within(nanoseconds deadline) {
        return failure(caller, at.at(caller).act.within(deadline)("a", "")).first;
    }
    void expect_only_a_new_call_to_run() {
        advance(20s);
        EXPECT_EQ(begun, 0);
        EXPECT_FALSE(act_within(100ms));
    }
    template <class F> auto offer(std::string const& name, F f) {
        at.at(holder).players.function(name, f);
        return at.at(caller).players.function(name, f);
    }
};

TEST(late_calls, do_not_run_at_a_holder_that_was_paused) {
    // Too short to be noticed; given up before the deadline; long after the deadline.
    std::vector<std::pair<nanoseconds, nanoseconds>> const cases{{100ms, 1ms}, {10s, 1ms}, {10s, 15s}};
    for (auto const& [deadline, more] : cases) {
        caller_and_holder c;
        c.hold(c.holder);
        EXPECT_EQ(c.act_within(deadline), node_errc::unknown_outcome);
        c.advance(more);
        c.release(c.holder);
        c.expect_only_a_new_call_to_run();
    }
}

TEST(late_calls, do_not_run_at_a_machine_that_has_slept) {
    caller_and_holder c;
    c.sleep(c.holder);
    EXPECT_EQ(c.act_within(10s), node_errc::unknown_outcome);
    c.wake(c.holder);
    c.expect_only_a_new_call_to_run();
}

TEST(late_calls, do_not_run_after_a_slow_way) {
    for (nanoseconds const delay : {300ms, 4000ms}) {
        caller_and_holder c;
        c.wire().clog(host_name(c.caller), host_name(c.holder), delay);
        c.wire().clog(host_name(c.holder), host_name(c.caller), delay);
        EXPECT_EQ(c.act_within(delay < 1s ? 200ms : 10s), node_errc::unknown_outcome);
        c.expect_only_a_new_call_to_run();
    }
}

TEST(late_calls, run_once_if_the_doubt_was_wrong) {
    caller_and_holder c;
    c.clock(c.holder).jump(1h);
    EXPECT_FALSE(c.act_within(1s));
    c.advance(5s);
    EXPECT_EQ(c.begun, 1);
}

TEST(late_calls, are_not_decided) {
    voting_cluster c(3, seed(1));
    auto const leader = decider(c), slow = (leader + 1) % 3;
    c.wire().clog(host_name(slow), host_name(leader), 1s);
    EXPECT_TRUE(try_claim(c, slow, "name", "ada", 500ms).first);
    c.advance(5s);
    EXPECT_TRUE(claim(c, slow, "name", "bob"));
}

TEST(late_calls, of_a_tool_change_nothing) {
    fleet c(2, seed(1), shards(1, 2));
    ASSERT_RESTS(c);
    c.points(0, "a", 7);
    auto& body = *c.node(1).body();
    auto secret = c.time().chance("cluster key");
    std::optional const key = dunlin::cluster_key::make(secret);
    auto const own = dunlin::identity::make(body.context.seams.chance);
    auto const tool = c.await(1, dunlin::connect_tool(body.context.seams, "n0:1", own, key));
    c.wire().clog("n1", "n0", 61s);
    auto const reply = c.await(1, dunlin::whole_answer(*tool, {"erase", "players", "player", "a"}));
    EXPECT_TRUE(reply.failed) << reply.text;
    EXPECT_EQ(c.points(0, "a"), 7);
}

awaitable<void> add_and_throw(dunlin::space here, std::string key, int points, int code) {
    dunlin::ref<player> p = co_await here.open<player>(key);
    if (points) p->score += points;
    throw boost::system::system_error(node_errc(code));
}

TEST(call_outcomes, invite_no_repeat_after_a_change) {
    caller_and_holder c;
    auto const fail = c.offer("fail", add_and_throw);
    for (auto const code : {node_errc::no_holder, node_errc::shard_busy, node_errc::overloaded, node_errc::no_majority})
        EXPECT_EQ(c.failure(c.caller, fail("a", 1, int(code))).first, node_errc::call_failed) << int(code);
    EXPECT_EQ(c.failure(c.caller, fail("a", 0, int(node_errc::overloaded))).first, node_errc::overloaded);
    EXPECT_EQ(c.failure(c.caller, fail("a", 1, int(node_errc::timed_out))).first, node_errc::timed_out);
}

std::string pattern_of(std::uint32_t size) {
    std::string text;
    while (text.size() < size) text += std::to_string(text.size() + size) + std::string(100, ' ');
    return text.substr(0, size);
}

awaitable<std::string> give_pattern(dunlin::space, std::string, std::uint32_t size) { co_return pattern_of(size); }

TEST(call_outcomes, may_together_be_larger_than_the_queue_of_a_link) {
    caller_and_holder c;
    auto const give = c.offer("give", give_pattern);
    EXPECT_EQ(c.failure(c.caller, give.within(5ms)("a", 1 << 20)).first, node_errc::unknown_outcome);
    EXPECT_EQ(c.failure(c.caller, give("a", (1 << 20) + 1)).first, node_errc::call_failed);
    int right = 0;
    for (std::uint32_t k = 0; k < 20; ++k)
        c.spawn(c.caller, [&, size = (1U << 20) - k * 50'000](dunlin::node&) -> awaitable<void> {
            std::string const result = co_await give("a", size);
            right += result == pattern_of(size);
        });
    c.advance(10s);
    EXPECT_EQ(right, 20);
}

} // namespace true_outcomes
