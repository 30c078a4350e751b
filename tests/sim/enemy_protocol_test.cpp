// A member that breaks the protocol or answers very slowly. Its requests and answers cost other nodes only bounded time
// and memory.
#include "enemy_protocol_fixture.hpp"

namespace enemy_protocol_tests {

// A node makes one pull at a time, and waits five seconds for the answer. So it must not ask the silent enemies again
// and again, or it would never ask node 0.
TEST(enemy_protocol, that_promises_entries_and_never_gives_any_keeps_no_peer_from_giving_them) {
    lagging l(421);
    std::deque<enemy> many;
    for (int k = 0; k < 3; ++k) {
        auto& e = many.emplace_back(l.c, "liar" + std::to_string(k));
        auto& line = e.call(1);
        e.spawn([](cluster& c, enemy& who, enemy_line& over) -> awaitable<void> {
            for (;;) {
                word::heads h;
                h.list.push_back({stranger(1), 1, 1});
                who.say(over, h);
                co_await c.time().sleep(5ms);
            }
        }(l.c, e, line));
    }
    l.c.advance(20s);
    EXPECT_TRUE(l.caught_up(15s)) << "it has waited for the liars in turn";
}

TEST(enemy_protocol, that_drags_a_state_out_keeps_no_peer_from_giving_entries) {
    lagging l(422);
    auto& line = l.bad.call(1);
    std::uint64_t last = 0;
    std::uint64_t chunks = 0;
    line.on_word = [&](std::string const&, dunlin::space_message& said) {
        if (auto p = std::get_if<word::pull>(&said)) l.bad.say(line, word::behind{p->ticket, {}});
        if (auto p = std::get_if<word::state_pull>(&said)) {
            encoder piece;
            if (p->token == 0) {
                piece.u8(0);
                piece.u(0);
                piece.u(0);
            } else {
                piece.u8(1);
                piece.u(0);
                piece.u(++last);
                piece.bytes({});
                piece.u(0);
            }
            word::state_chunk w{9, p->cursor, piece.take(), std::to_string(++chunks), false};
            l.bad.spawn([](cluster& c, enemy& who, enemy_line& over, word::state_chunk chunk) -> awaitable<void> {
                co_await c.time().sleep(9s);
                who.say(over, chunk);
            }(l.c, l.bad, line, w));
        }
    };
    l.bad.spawn([](cluster& c, enemy& who, enemy_line& over) -> awaitable<void> {
        for (;;) {
            word::heads h;
            h.list.push_back({stranger(1), 1, 1});
            who.say(over, h);
            co_await c.time().sleep(100ms);
        }
    }(l.c, l.bad, line));
    l.c.advance(40s);
    EXPECT_GT(chunks, 2u) << "a state is being dragged out";
    EXPECT_TRUE(l.caught_up(180s));
}

// A peer that starts one state transfer after another does not displace the transfers of other peers.
TEST(enemy_protocol, that_begins_states_again_and_again_keeps_no_newcomer_from_its_state) {
    cluster c(2, seed(423), [](std::size_t, dunlin::options& o) { o.log_budget(64 << 10); }, false);
    c.restart(0);
    enemy bad(c);
    for (int k = 0; k < 300; ++k)
        change(c, 0, "p" + std::to_string(k), [k](player& p) {
            p.score += 1;
            p.name = std::string(2000, char('a' + k % 26));
        });
    c.advance(5s);
    auto& line = bad.call(0);
    line.on_word = [&](std::string const&, dunlin::space_message& said) {
        if (std::get_if<word::state_chunk>(&said) || std::get_if<word::busy>(&said))
            bad.say(line, word::state_pull{0, {}});
    };
    for (int k = 0; k < 4; ++k) bad.say(line, word::state_pull{0, {}});
    c.wire().set_faults("n1", "n0", [] {
        dunlin::sim::faults f;
        f.delay_min = 20ms; // the newcomer is farther away than the enemy
        return f;
    }());
    c.restart(1);
    EXPECT_SETTLES(c);
    EXPECT_EQ(score(c, 1, "p299"), 1);
}

// A node refuses a state that claims more entries of the node's present run than the node has made.
TEST(enemy_protocol, cannot_move_a_nodes_own_number_by_a_state) {
    for (auto number : {std::uint64_t(1000), dunlin::dot::number_max}) {
        cluster c(2, seed(426));
        for (std::size_t i : {0, 1}) change(c, i, "p", [](player& p) { p.score += 1; });
        ASSERT_SETTLES(c);
        enemy bad(c);
        auto own = writer_at(c, 1);
        auto before = head_of(c, 1, own);
        auto& line = bad.call(1);
        bool given = false;
        line.on_word = [&](std::string const&, dunlin::space_message& said) {
            if (auto p = std::get_if<word::pull>(&said)) bad.say(line, word::behind{p->ticket, {}});
            if (auto p = std::get_if<word::state_pull>(&said)) {
                encoder piece;
                if (p->token == 0) {
                    piece.u8(0);
                    piece.u(0);
                    piece.u(1);
                    dunlin::write_writer(piece, own);
                    piece.u(number);
                    piece.u(before.stamp + 1);
                    dunlin::write_hash(piece, before.hash);
                    piece.u(0);
                } else if (p->cursor == "b") {
                    piece.u8(1);
                    piece.u(0);
                    piece.u((std::uint64_t(1) << 41) - 1);
                    piece.bytes({});
                    piece.u(0);
                } else {
                    piece.u8(2);
                    piece.u(0);
                    given = true;
                }
                bad.say(line,
                        word::state_chunk{9, p->cursor, piece.take(), p->token == 0 ? "b" : "c", p->cursor == "c"});
            }
        };
        word::heads h;
        h.list.push_back({stranger(1), 1, 1});
        bad.say(line, h);
        c.advance(10s);
        EXPECT_EQ(head_of(c, 1, own).number, before.number);
        EXPECT_FALSE(given) << "refused at its first piece";
        for (std::size_t i : {0, 1}) change(c, i, "after", [](player& p) { p.score += 1; });
        ASSERT_SETTLES(c);
        EXPECT_EQ(score(c, 0, "after"), 2);
    }
}

// The enemy gets a link because it has the cluster key. But its node id follows from its own identity, so it cannot
// choose the id.
TEST(enemy_protocol, of_an_unknown_identity_is_let_in_under_that_identity_and_counts_for_nothing) {
    cluster c(2, seed(427));
    change(c, 0, "p", [](player& p) { p.score += 1; });
    ASSERT_SETTLES(c);
    enemy bad(c);
    auto& line = bad.call(0);
    bad.say(line, word::durable{{{writer_at(c, 0), dunlin::dot::number_max}}});
    c.advance(5s);
    EXPECT_FALSE(line.ended);
    boost::system::error_code why;
    c.crash(1);
    c.run(0, [&](node& n) -> awaitable<void> {
        dunlin::ref<player> p = co_await n.open<player>("p");
        p->score += 1;
        auto r = n.seal();
        try {
            co_await r.copies(2, 10s);
        } catch (boost::system::system_error const& e) { why = e.code(); }
    });
    EXPECT_TRUE(why) << "a stranger's word is no copy";
}

TEST(enemy_protocol, that_asks_as_a_tool_without_end_is_answered_within_a_bound) {
    cluster c(1, seed(428));
    for (int k = 0; k < 50; ++k) change(c, 0, "p" + std::to_string(k), [](player& p) { p.score += 1; });
    enemy bad(c);
    auto& line = bad.call(0, true, true);
    encoder frame;
    for (std::uint64_t k = 1; k <= 100'000; ++k) {
        encoder question;
        question.u8(7);
        question.u(k);
        question.bytes("status");
        frame.bytes(question.view());
    }
    bad.raw(line, frame.view());
    auto before = c.time().steps();
    c.advance(5s);
    EXPECT_LT(c.time().steps() - before, 200'000u) << "two steps a question at most, not a digest";
    EXPECT_TRUE(line.ended) << "who asks so much at a time is closed";
    change(c, 0, "p0", [](player& p) { p.score += 1; }, true);
    EXPECT_EQ(score(c, 0, "p0"), 2);
}

} // namespace enemy_protocol_tests
