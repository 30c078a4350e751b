// Owners of names (docs/guides/decisions.md).
#include "decision_fixture.hpp"
#include <boost/asio/bind_cancellation_slot.hpp>

namespace decided {
namespace {

error_code store(cluster& c, std::size_t i, dunlin::ownership const& o, std::string const& value) {
    return call<bool>(c, i, [&](dunlin::node&, auto done) { o.store(value, 10s, done); }).first;
}
std::optional<dunlin::node_id> owner_of(cluster& c, std::size_t i, std::string const& name) {
    return value_of(
        call<std::optional<dunlin::node_id>>(c, i, [&](dunlin::node& n, auto done) { n.owner_of(name, 10s, done); }));
}

TEST(owners, take_turns_with_growing_tokens_and_pass_their_value_on) {
    voting_cluster c(3, seed(1));
    auto first = own(c, 0, "match");
    EXPECT_TRUE(first.valid());
    EXPECT_EQ(first.value(), "");
    EXPECT_FALSE(store(c, 0, first, "round 3"));
    EXPECT_EQ(owner_of(c, 2, "match"), c.node(0).id());
    for (std::size_t const i : {0, 1}) EXPECT_SAYS(try_own(c, i, "match", 30s).first, "has another owner");
    EXPECT_TRUE(first.valid());

    dunlin::ownership second;
    c.node(1).own("match", 1h, [&](error_code, dunlin::ownership o) { second = std::move(o); });
    c.advance(10s);
    EXPECT_FALSE(call<bool>(c, 0, [&](dunlin::node&, auto done) { first.release(10s, done); }).first);
    c.advance(50ms);
    EXPECT_FALSE(first.valid());
    ASSERT_TRUE(second.valid());
    EXPECT_GT(second.token(), first.token());
    EXPECT_EQ(second.value(), "round 3");
    EXPECT_EQ(store(c, 0, first, "late"), node_errc::not_owner);
    EXPECT_EQ(store(c, 1, second, std::string(70'000, 'x')), node_errc::bad_call);
    second = {};
    EXPECT_EQ(owner_of(c, 1, "match"), std::nullopt);
}

TEST(owners, are_replaced_soon_after_a_kill_or_a_stop) {
    for (bool const decides : {false, true})
        for (bool const is_killed : {false, true}) {
            voting_cluster c(3, seed(2));
            auto const i = (decider(c) + (decides ? 0 : 1)) % 3;
            auto const first = own(c, i, "match");
            dunlin::ownership second;
            c.node((i + 1) % 3).own("match", 1h, [&](error_code, dunlin::ownership o) { second = std::move(o); });
            c.advance(10s);
            auto const began = c.time().now();
            is_killed ? c.kill(i) : c.stop(i);
            EXPECT_FALSE(first.valid());
            EXPECT_TRUE(c.time().run_until([&] { return second.valid(); }, 1min));
            EXPECT_LT(c.time().now() - began, is_killed ? 6000ms : 500ms) << decides;
        }
}

TEST(owners, learn_of_the_end_before_another_node_begins) {
    using fault = void (*)(voting_cluster&, std::size_t);
    fault const faults[] = {[](voting_cluster& c, std::size_t i) { c.cut_off(i); },
                            [](voting_cluster& c, std::size_t i) { c.hold(i); },
                            [](voting_cluster& c, std::size_t i) { c.sleep(i); }};
    for (auto const strike : faults)
        for (std::size_t i = 0; i < 3; ++i) {
            voting_cluster c(3, seed(3));
            auto const first = own(c, i, "match");
            bool was_told = false;
            first.ended([&](error_code ec) { was_told = !ec; });
            c.advance(2300ms);
            strike(c, i);
            auto const second = own(c, (i + 1) % 3, "match");
            EXPECT_FALSE(first.valid());
            if (c.held(i)) c.release(i);
            c.heal();
            c.advance(1min);
            EXPECT_TRUE(was_told);
            EXPECT_FALSE(first.valid());
            EXPECT_TRUE(second.valid());
        }
}

TEST(owners, count_their_lease_from_the_request) {
    voting_cluster c(3, seed(7));
    auto const d = decider(c), i = (d + 1) % 3;
    auto const first = own(c, i, "match");
    c.wire().clog(c.name(d), c.name(i), 3500ms); // the reply to the next renewal comes late
    c.advance(1500ms);
    c.wire().block(c.name(i), c.name(d));
    auto const second = own(c, d, "match");
    EXPECT_FALSE(first.valid());
}

TEST(owners, keep_their_names_when_only_the_decider_fails) {
    for (int phase = 0; phase < 10; ++phase) {
        voting_cluster c(3, seed(4));
        auto const d = decider(c);
        auto const match = own(c, (d + 1) % 3, "match");
        c.advance(3s + phase * 99ms);
        c.crash(d);
        c.advance(20s);
        EXPECT_TRUE(match.valid()) << phase;
    }
}

TEST(owners, keep_their_names_behind_a_long_queue_of_calls) {
    cluster c(3, seed(8), {}, false);
    dunlin::thresholds small;
    small.decision_bytes = 1;
    c.set_thresholds(small);
    for (std::size_t i = 0; i < 3; ++i) {
        c.restart(i);
        c.disk(i).timing.sync = 20ms;
    }
    auto const match = own(c, 1, "match");
    std::size_t won = 0;
    for (std::size_t k = 0; k < 900; ++k)
        c.node(k / 300).claim("email", std::to_string(k), "1", 1min, [&](error_code, bool is) { won += is ? 1 : 0; });
    c.advance(1min);
    EXPECT_EQ(won, 900U);
    EXPECT_TRUE(match.valid());
}

TEST(owners, can_stop_waiting_for_the_end) {
    cluster c(1, seed(9), make_lone);
    auto const match = own(c, 0, "match");
    boost::asio::cancellation_signal stop;
    error_code answer;
    match.ended(boost::asio::bind_cancellation_slot(stop.slot(), [&](error_code ec) { answer = ec; }));
    for (int k = 0; k < 2; ++k, c.advance(1s)) stop.emit(boost::asio::cancellation_type::terminal);
    EXPECT_EQ(answer, boost::asio::error::operation_aborted);
    EXPECT_TRUE(match.valid());
}

TEST(owners, cost_no_writes_while_they_are_idle) {
    voting_cluster c(3, seed(5));
    std::vector<dunlin::ownership> all;
    for (int k = 0; k < 10'000; ++k)
        for (std::size_t const i : {0, 1}) // one of the two waits
            c.node(i).own(std::to_string(k), 1h, [&](error_code, dunlin::ownership o) { all.push_back(std::move(o)); });
    c.advance(2min);
    ASSERT_EQ(all.size(), 10'000U);
    auto const writes = [&] { return c.disk(0).counts.changes + c.disk(1).counts.changes + c.disk(2).counts.changes; };
    auto const writes_before = writes(), bytes_before = c.wire().carried_bytes();
    c.advance(100s);
    EXPECT_EQ(writes(), writes_before);
    EXPECT_LT(c.wire().carried_bytes() - bytes_before, 100 * 2000U) << "all nodes together";
    EXPECT_TRUE(std::ranges::all_of(all, &dunlin::ownership::valid));
}

TEST(owners, do_not_keep_a_name_whose_caller_has_given_up) {
    voting_cluster c(3, seed(6));
    boost::asio::cancellation_signal stop;
    error_code cancelled;
    c.node(0).own("a", 1h,
                  boost::asio::bind_cancellation_slot(
                      stop.slot(), [&](error_code ec, dunlin::ownership const&) { cancelled = ec; }));
    stop.emit(boost::asio::cancellation_type::terminal);
    EXPECT_TRUE(own(c, 0, "b").valid());
    EXPECT_EQ(try_own(c, 0, "c", 1us).first, node_errc::timed_out);
    EXPECT_EQ(cancelled, boost::asio::error::operation_aborted);
    for (auto const* name : {"a", "b", "c"}) EXPECT_FALSE(try_own(c, 1, name, 1s).first) << name;
}

} // namespace
} // namespace decided
