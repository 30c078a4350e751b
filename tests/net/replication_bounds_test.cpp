// Replication with cloned nodes, at its limits, with states relayed over several nodes, and with hostile peers.
#include "replication_bounds_fixture.hpp"
#include <cstdlib>

namespace dunlin::replication_bounds_tests {

TEST(fork, two_heads_heard_from_the_writers_own_node_prove_it_and_freeze_the_writer_alone) {
    cloned w;
    w.nodes[0]->write("original");
    w.nodes[3]->write("copy");
    w.pass(2s);
    EXPECT_EQ(w.has(1), 4u);
    w.down(0, 1);
    w.up(1, 3);
    w.pass(2s);
    EXPECT_EQ(w.proofs, 1u);
    EXPECT_TRUE(w.nodes[1]->machine.frozen(w.nodes[0]->own));
    w.nodes[3]->write("more of the copy");
    w.nodes[2]->write("somebody else");
    w.up(1, 2);
    w.pass(3s);
    EXPECT_EQ(w.has(1), 4u) << "nothing more of a frozen writer";
    EXPECT_EQ(w.nodes[1]->known_.of(w.nodes[2]->own).number, 1u);
    EXPECT_EQ(violations(), std::set<std::string>());
}

TEST(fork, another_hash_from_a_third_party_is_an_alarm_is_not_applied_and_freezes_nobody) {
    cloned w;
    w.down(0, 2);
    w.nodes[0]->write("original");
    w.nodes[3]->write("copy");
    w.pass(2s);
    w.up(2, 3);
    w.pass(2s);
    ASSERT_EQ(w.has(1), 4u);
    ASSERT_EQ(w.has(2), 4u);
    auto theirs = w.nodes[2]->contents, ours = w.nodes[1]->contents;
    ASSERT_NE(theirs, ours);
    w.up(1, 2);
    w.pass(3s);
    EXPECT_EQ(w.proofs, 0u);
    EXPECT_GE(w.alarms, 2u) << "both sides hear of it";
    EXPECT_EQ(w.nodes[1]->contents, ours);
    w.nodes[0]->write("goes on");
    w.nodes[2]->write("somebody else");
    w.pass(3s);
    EXPECT_EQ(w.has(1), 5u) << "nobody is frozen";
    EXPECT_EQ(w.nodes[1]->known_.of(w.nodes[2]->own).number, 1u);
    EXPECT_EQ(w.has(2), 4u);
}

TEST(fork, a_branch_is_never_spliced_onto_another) {
    cloned w;
    w.down(0, 2);
    w.nodes[0]->write("original");
    w.nodes[3]->write("copy");
    w.nodes[3]->write("copy goes on");
    w.pass(2s);
    w.up(2, 3);
    w.pass(2s);
    ASSERT_EQ(w.has(1), 4u);
    ASSERT_EQ(w.has(2), 5u);
    w.up(1, 2); // node 2 offers entry 5, but its entry 4 differs from that of node 1
    w.pass(3s);
    EXPECT_EQ(w.has(1), 4u);
    EXPECT_GE(w.alarms, 1u);
}

TEST_F(bound, entries_of_a_removed_node_are_taken_only_up_to_its_limit) {
    struct after_a_removal : toy {
        using toy::toy;
        std::uint64_t most_of(writer_id const&) const override { return 2; }
    } here(writer_id{node_named(0), 1, 1}, &now);
    toy removed(writer_id{node_named(2), 1, 1}, &now);
    for (int k = 0; k < 3; ++k) removed.write("change");
    here.machine.peer_up(1, node_named(1), true, now, here.out);
    for (auto& s : removed.log) here.machine.receive(1, word::push{s}, now, here.out);
    EXPECT_EQ(here.known_.of(removed.own).number, 2u);
}

TEST_F(bound, what_waits_is_bounded_in_number_and_bytes_and_is_dropped_in_the_end) {
    peer(1);
    for (std::uint64_t i = 0; i < 3000; ++i) hear(1, word::push{alone({node_named(1), 1, 1}, 2 + 2 * i, 10)});
    EXPECT_LE(t.machine.waiting_entries(), 1024u);
    EXPECT_GT(t.machine.waiting_entries(), 1000u);
    toys::seeded luck(1);
    now += 11s;
    t.machine.tick(now, luck, t.out);
    EXPECT_EQ(t.machine.waiting_entries(), 0u);
    for (std::uint64_t i = 0; i < 100; ++i) hear(1, word::push{alone({node_named(1), 1, 1}, 2 + 2 * i, 50'000)});
    EXPECT_LE(t.machine.waiting_bytes(), 1u << 20);
    sort_out();
    EXPECT_LE(pulls, 3u) << "one pull at a time";
}

TEST_F(bound, three_states_are_given_at_a_time_and_one_place_is_kept_for_counted_members) {
    t.write("something");
    t.commit();
    for (peer_number n = 1; n <= 6; ++n) peer(n, n >= 4);
    t.out.clear();
    for (peer_number n = 1; n <= 3; ++n) hear(n, word::state_pull{});
    sort_out();
    EXPECT_EQ(busy, 1u) << "guests have two places";
    hear(4, word::state_pull{});
    hear(5, word::state_pull{});
    sort_out();
    EXPECT_EQ(busy, 2u);
    while (!t.pending.empty()) t.complete();
    sort_out();
    EXPECT_EQ(chunks, 3u);
}

TEST_F(bound, a_pull_below_the_floor_is_answered_with_it_and_a_peer_has_one_read_at_a_time) {
    for (int i = 0; i < 5; ++i) t.write("entry");
    t.commit();
    peer(1);
    hear(1, word::pull{1, {}, 1000});
    hear(1, word::pull{2, {}, 1000});
    sort_out();
    EXPECT_EQ(busy, 1u);
    EXPECT_EQ(t.pending.size(), 1u);
    t.complete();
    t.out.clear();
    t.cut_log(2);
    hear(1, word::pull{3, {}, 1000});
    ASSERT_EQ(t.out.size(), 1u);
    auto& answer = std::get<word::behind>(std::get<event::send>(t.out[0]).content);
    EXPECT_EQ(answer.last_dropped, (id_vector{{t.own, 2}}));
    EXPECT_EQ(answer.ticket, 3u);
}

TEST_F(bound, a_peer_gets_entries_if_it_takes_no_state_though_that_is_less_or_if_none_can_be_given) {
    auto answers = [this](peer_number to, std::uint64_t ticket) {
        t.out.clear();
        hear(to, word::pull{ticket, {}, 1000});
        while (!t.pending.empty()) t.complete();
        std::string content;
        for (auto& a : t.out)
            if (auto s = std::get_if<event::send>(&a); s && s->to == to) {
                if (auto b = std::get_if<word::behind>(&s->content))
                    content += b->last_dropped.empty() ? "state " : "floor ";
                if (std::holds_alternative<word::range>(s->content)) content += "entries ";
            }
        return content;
    };
    for (int i = 0; i < 5; ++i) t.write("entry");
    t.commit();
    t.state_is_less = true;
    peer(1);
    for (std::uint64_t ticket = 1; ticket <= 3; ++ticket) EXPECT_EQ(answers(1, ticket), "state ");
    EXPECT_EQ(answers(1, 4), "entries ");
    for (peer_number n = 2; n <= 4; ++n) {
        peer(n);
        hear(n, word::state_pull{});
    }
    peer(5);
    EXPECT_EQ(answers(5, 5), "entries ");
}

TEST_F(bound, a_range_for_another_state_or_that_nobody_asked_for_does_no_harm) {
    peer(1);
    writer_id w{node_named(1), 1, 1};
    auto first = alone(w, 1, 5);
    first.prior = 0;
    hear(1, word::range{77, {{w, 5}}, {first}, true});
    EXPECT_EQ(t.known_.of(w).number, 0u) << "its basis is not ours";
    hear(1, word::range{78, {}, {first}, true});
    EXPECT_EQ(t.known_.of(w).number, 1u) << "it connects";
    hear(1, word::range{78, {}, {first}, true});
    sort_out();
    EXPECT_EQ(pulls, 1u) << "a late range goes on like a timely one, but only if it has brought something";
    EXPECT_EQ(violations(), std::set<std::string>());
}

TEST_F(bound, an_entry_that_the_space_refuses_is_not_asked_for_again) {
    peer(1);
    writer_id w{node_named(1), 1, 1};
    series s;
    s.writer = w;
    encoder body;
    body.u8(0);
    body.u(0);
    body.raw("poison");
    s.add(body.view());
    for (int i = 0; i < 5; ++i) {
        hear(1, word::push{s});
        hear(1, word::heads{true, false, false, {{w, 1, 5}}, {}});
    }
    auto refused = std::count_if(t.out.begin(), t.out.end(),
                                 [](auto& a) { return std::holds_alternative<event::entry_refused>(a); });
    EXPECT_EQ(refused, 1);
    sort_out();
    EXPECT_LE(pulls, 1u);
}

namespace {
/// Makes random messages about the writers of a world, and about writers that nobody knows.
class hostile_speaker {
    world& w_;
    std::mt19937_64& r_;

    std::uint64_t number() { return 1 + r_() % (r_() % 2 ? 5 : dot::number_max - 1); }
    writer_id someone() {
        if (r_() % 2) return w_.nodes[r_() % 3]->own;
        return {node_named(50 + r_() % 5), std::uint32_t(r_() % 3), 7};
    }
    id_vector vector() {
        std::map<writer_id, std::uint64_t> m;
        for (auto n = r_() % 5; n--;) m[someone()] = number();
        id_vector v;
        for (auto& [x, k] : m) v.push_back({x, k});
        return v;
    }
    series stranger_series() { return bound::alone({node_named(60 + r_() % 3), 1, 7}, 1 + r_() % 4, r_() % 20); }

public:
    hostile_speaker(world& w, std::mt19937_64& r) : w_(w), r_(r) {}

    space_message any_message() {
        switch (r_() % 11) {
        case 0:
            return word::digest{r_(), r_(), false};
        case 1:
            return word::same{r_(), false};
        case 2: {
            word::heads h{bool(r_() % 2), bool(r_() % 2), false, {}, vector()};
            for (auto& x : vector()) h.list.push_back({x.writer, x.number, r_()});
            return h;
        }
        case 3:
            return word::pull{r_(), vector(), r_()};
        case 4:
            return word::range{r_() % 20, vector(), {stranger_series(), stranger_series()}, true};
        case 5:
            return word::push{stranger_series()};
        case 6:
            return word::durable{vector()};
        case 7:
            return word::behind{r_() % 20, vector()};
        case 8:
            return word::state_pull{r_() % 3, std::to_string(r_() % 3)};
        case 9:
            return word::state_chunk{1 + r_() % 2, "", "junk", "1", false};
        default:
            return word::busy{r_() % 20, std::chrono::milliseconds(r_() % 3'600'000)};
        }
    }
};
} // namespace

TEST(hostile_peer, says_anything_at_all_and_stops_nothing) {
    for (std::uint64_t seed = 1; seed <= 30; ++seed) {
        world w(seed, 4, {});
        for (std::size_t b = 1; b < 3; ++b) w.up(0, b);
        std::mt19937_64 r(seed);
        hostile_speaker enemy(w, r);
        w.nodes[0]->machine.peer_up(9, node_named(9), false, w.now, w.nodes[0]->out);
        for (int i = 0; i < 400; ++i) {
            auto m = enemy.any_message();
            w.nodes[0]->machine.receive(9, std::move(m), w.now, w.nodes[0]->out);
            if (r() % 4 == 0) {
                w.nodes[r() % 3]->write("text");
                w.rest();
            }
            if (r() % 20 == 0) {
                w.now += 200ms;
                w.tick_all();
            }
            w.collect();
        }
        w.nodes[0]->machine.peer_down(9, w.now, w.nodes[0]->out);
        w.pass(10s);
        w.check_bounds();
        ASSERT_EQ(violations(), std::set<std::string>()) << seed;
        for (std::size_t i = 1; i < 3; ++i)
            ASSERT_EQ(w.nodes[i]->known_.digest(), w.nodes[0]->known_.digest()) << "seed " << seed << " node " << i;
    }
}

TEST(chain, a_state_goes_from_a_to_b_and_the_log_from_b_to_c_while_a_is_away) {
    world w(3, 3, {});
    for (int i = 0; i < 20; ++i) w.nodes[0]->write("old");
    w.nodes[0]->commit();
    w.up(1, 2);
    w.nodes[2]->write("of c");
    w.nodes[1]->write("of b");
    w.pass(2s);
    w.nodes[0]->cut_log(15);
    w.up(0, 1);
    w.nodes[0]->write("while it goes on");
    w.pass(3s);
    EXPECT_GT(w.nodes[0]->chunks_served, 1u);
    w.down(0, 1);
    w.nodes[1]->write("after");
    w.pass(3s);
    EXPECT_EQ(w.nodes[1]->contents, w.nodes[2]->contents);
    EXPECT_GT(w.nodes[1]->chunks_served, 1u) << "c was below the floor that b's own transfer left";
    w.down(1, 2);
    for (int i = 0; i < 5; ++i) w.nodes[1]->write("by log");
    auto chunks = w.nodes[1]->chunks_served;
    w.up(1, 2);
    w.pass(3s);
    EXPECT_EQ(w.nodes[1]->contents, w.nodes[2]->contents);
    EXPECT_EQ(w.nodes[1]->chunks_served, chunks) << "above the floor the log is enough";
    w.up(0, 1);
    w.pass(3s);
    EXPECT_TRUE(w.converged());
    EXPECT_EQ(violations(), std::set<std::string>());
}

TEST(hold, keeps_a_first_entry_out_of_a_state_that_is_being_given) {
    world w(11, 2, {});
    for (int i = 0; i < 30; ++i) w.nodes[0]->write("old");
    w.nodes[0]->commit();
    w.nodes[0]->cut_log(25);
    w.restart(0); // the next entry is the first of a run
    auto& giver = *w.nodes[0];
    auto go_on = [&](int steps, std::size_t chunks) {
        for (; steps-- && giver.chunks_served < chunks; w.now += 1ms) {
            w.deliver_some();
            for (auto& n : w.nodes)
                if (!n->pending.empty()) n->complete();
            w.tick_all();
        }
    };
    w.up(0, 1);
    go_on(5000, 1);
    ASSERT_EQ(giver.chunks_served, 1u);
    giver.write("held");
    w.collect();
    go_on(300, 1000);
    EXPECT_EQ(violations(), std::set<std::string>());
    EXPECT_EQ(w.nodes[1]->known_.of(giver.own).number, 0u);
    giver.commit();
    w.pass(5s);
    EXPECT_TRUE(w.converged());
    EXPECT_EQ(violations(), std::set<std::string>());
}

TEST(full, takes_in_nothing_asks_for_nothing_and_pulls_when_there_is_room) {
    world w(7, 3, {});
    w.up(0, 1);
    w.up(1, 2);
    w.nodes[0]->write("before");
    w.pass(2s);
    auto& middle = *w.nodes[1];
    middle.is_full = true; // the toy records a violation if it still has to absorb an entry
    for (int i = 0; i < 5; ++i) {
        w.nodes[0]->write("pushed");
        w.nodes[2]->write("pushed");
    }
    auto pulls = [&] { return w.said_beside_digests; };
    w.pass(5s);
    auto content = pulls();
    w.pass(5s);
    EXPECT_LE(pulls() - content, 40u) << "no loop of questions";
    EXPECT_EQ(middle.known_.of(w.nodes[0]->own).number, 1u);
    middle.is_full = false;
    middle.machine.room(w.now, middle.out);
    w.collect();
    w.pass(100ms);
    EXPECT_EQ(middle.known_.of(w.nodes[0]->own).number, 6u) << "at once, without waiting for the second's question";
    w.pass(3s);
    EXPECT_TRUE(w.converged());
    EXPECT_EQ(violations(), std::set<std::string>());
}

} // namespace dunlin::replication_bounds_tests
