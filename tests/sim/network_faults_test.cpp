#include "two_hosts.hpp"

namespace {
using namespace two_hosts;

TEST(network_faults, a_partition_holds_bytes_and_the_heal_brings_or_breaks_them) {
    for (bool breaks : {false, true}) {
        pair_of_hosts two;
        sim::faults f;
        f.heal_break = breaks;
        two.net.set_faults(f);
        two.join();
        two.net.partition({{"n1"}});
        auto const data = noise(10'000);
        two.on1(write_all(*two.a, data));
        two.world.run_for(5s);
        EXPECT_EQ(two.net.carried_bytes(), 0u);
        two.net.heal();
        bytes got;
        error_code how;
        two.p2.spawn(read_to_end(*two.b, got, how));
        two.world.run_for(5s);
        EXPECT_EQ(got, breaks ? bytes() : data);
        EXPECT_EQ(how, breaks ? error_code(asio::error::connection_reset) : error_code());
    }
}

TEST(network_faults, a_long_partition_breaks_the_sender_and_leaves_the_peer_half_open) {
    pair_of_hosts two;
    two.join();
    two.net.partition({{"n1"}, {"n2"}});
    two.on1(write_all(*two.a, noise(10)));
    error_code how_a = {}, how_b = {};
    two.p1.spawn(outcome(read_some_once(*two.a), how_a));
    two.p2.spawn(outcome(read_some_once(*two.b), how_b));
    two.world.run_for(14s);
    EXPECT_FALSE(how_a);
    two.world.run_for(12s);
    EXPECT_EQ(how_a, asio::error::timed_out);
    two.net.heal();
    two.world.run_for(24h);
    EXPECT_FALSE(how_b) << "nobody told it";
    two.on2(write_all(*two.b, noise(10)));
    two.world.run_for(1s);
    EXPECT_EQ(how_b, asio::error::connection_reset);
}

TEST(network_faults, a_one_way_partition_stops_one_direction_and_starves_the_other_of_answers) {
    pair_of_hosts two;
    two.join();
    two.net.block("n1", "n2");
    auto const data = noise(10);
    two.on2(write_all(*two.b, data));
    EXPECT_EQ(two.on1(read_n(*two.a, 10)), data);
    two.on1(write_all(*two.a, data));
    two.world.run_for(5s);
    EXPECT_EQ(two.net.carried_bytes(), 10u);
    two.world.run_for(25s);
    EXPECT_EQ(two.try1(write_all(*two.a, data)), asio::error::timed_out);
    EXPECT_EQ(two.try2(write_all(*two.b, data)), asio::error::timed_out);
}

TEST(network_faults, a_short_one_way_partition_is_forgotten) {
    pair_of_hosts two;
    sim::faults f;
    f.heal_break = 0;
    two.net.set_faults(f);
    two.join();
    two.net.block("n1", "n2");
    two.on2(write_all(*two.b, noise(10)));
    two.on1(write_all(*two.a, noise(10)));
    two.world.run_for(5s);
    two.net.unblock("n1", "n2");
    two.world.run_for(1h);
    two.on1(read_n(*two.a, 10));
    two.on2(read_n(*two.b, 10));
}

TEST(network_faults, a_clog_delays_what_is_in_flight_and_what_comes_and_loses_nothing) {
    pair_of_hosts two;
    two.join();
    two.on1(write_all(*two.a, noise(10)));
    two.net.clog("n1", "n2", 30s);
    two.on2(read_n(*two.b, 10));
    EXPECT_GE(two.world.now(), 30s);
    EXPECT_LE(two.world.now(), 31s);
    two.net.clog("n1", "n2", 30s);
    two.on1(write_all(*two.a, noise(10)));
    two.on2(read_n(*two.b, 10));
    EXPECT_GE(two.world.now(), 60s);
    EXPECT_LE(two.world.now(), 61s);
}

TEST(network_faults, a_reset_breaks_both_sides_and_half_open_one) {
    pair_of_hosts two;
    two.join();
    two.net.reset("n1", "n2");
    EXPECT_EQ(two.try1(read_some_once(*two.a)), asio::error::connection_reset);
    EXPECT_EQ(two.try2(read_some_once(*two.b)), asio::error::connection_reset);
    EXPECT_EQ(two.net.connections(), 0u);
    two.b.reset();
    two.join();
    two.net.half_open("n1", "n2");
    EXPECT_EQ(two.try1(read_some_once(*two.a)), asio::error::connection_reset);
    EXPECT_FALSE(two.on2(read_within(two.world, *two.b, 1h)));
    two.on2(write_all(*two.b, noise(1)));
    EXPECT_EQ(two.try2(read_some_once(*two.b)), asio::error::connection_reset);
}

TEST(network_faults, a_dead_process_is_noticed_and_a_dead_machine_is_not) {
    for (auto how : {sim::death::process, sim::death::power}) {
        pair_of_hosts two;
        two.join();
        error_code seen;
        bytes got;
        two.p1.spawn(read_to_end(*two.a, got, seen));
        two.p2.spawn(write_all(*two.b, noise(300'000)));
        two.world.run_for(10s);
        two.net.crash("n2", how);
        two.world.kill(two.p2);
        two.b.reset();
        two.acceptor.reset();
        two.world.run_for(1h);
        stream_ptr again;
        auto const connect = two.try1(connect_one(two.t1, two.p1.get_executor(), "n2:7", again));
        if (how == sim::death::process) {
            EXPECT_EQ(seen, asio::error::eof);
            EXPECT_EQ(connect, asio::error::connection_refused);
            continue;
        }
        EXPECT_FALSE(seen);
        EXPECT_EQ(connect, asio::error::timed_out);
        two.net.restart("n2");
        two.on1(write_all(*two.a, noise(1)));
        two.world.run_for(1s);
        EXPECT_EQ(seen, asio::error::connection_reset);
        auto& second_run = two.world.make_process("n2");
        two.acceptor = two.t2.listen(second_run.get_executor(), "n2:7");
        EXPECT_FALSE(two.try1(connect_one(two.t1, two.p1.get_executor(), "n2:7", again)));
    }
}

TEST(network_faults, a_write_blocked_by_a_machine_that_lost_power_times_out) {
    pair_of_hosts two;
    two.join();
    error_code how;
    two.p1.spawn(outcome(write_all(*two.a, noise(300'000)), how));
    two.world.run_for(10s);
    two.net.crash("n2", sim::death::power);
    two.world.kill(two.p2);
    two.b.reset();
    two.world.run_for(1min);
    EXPECT_EQ(how, asio::error::timed_out);
}

TEST(network_faults, kills_and_ends_with_everything_under_way_leak_nothing) {
    for (int how = 0; how < 4; ++how) {
        auto two = std::make_unique<pair_of_hosts>();
        two->join();
        stream_ptr none, connecting;
        bytes got;
        error_code code;
        two->p1.spawn(read_to_end(*two->a, got, code));
        two->p1.spawn(quietly(write_all(*two->a, noise(300'000))));
        two->p2.spawn(quietly(accept_one(*two->acceptor, none)));
        two->net.half_open("n1", "n2");
        two->p1.spawn(quietly(connect_one(two->t1, two->p1.get_executor(), "n2:7", connecting)));
        if (how == 1) two->world.run_for(200us);
        if (how == 2) {
            two->world.kill(two->p1);
            two->net.crash("n1", sim::death::power);
        }
        if (how == 3) {
            two->world.run_for(1s);
            two->net.crash("n2", sim::death::process);
            two->world.kill(two->p2);
        }
    }
}

awaitable<void> echo(stream_ptr s) {
    std::uint8_t space[500];
    for (;;) {
        auto const n = co_await s->read_some(asio::buffer(space));
        co_await s->write(asio::const_buffer(space, n));
    }
}
awaitable<void> serve(dunlin::acceptor& a, sim::process& p) {
    for (;;) {
        auto s = co_await a.accept();
        p.spawn(quietly(echo(std::move(s))));
    }
}
awaitable<void> call(dunlin::transport& t, sim::process& p, sim::generator chance, int& answered) {
    auto const to = "n" + std::to_string(1 + chance.below(5)) + ":1";
    auto s = co_await t.connect(p.get_executor(), to);
    for (int i = 0; i < 20; ++i) {
        auto const data = noise(1 + chance.below(2000), chance());
        co_await s->write(asio::buffer(data));
        auto got = co_await read_n(*s, data.size());
        EXPECT_EQ(got, data);
        ++answered;
    }
}
awaitable<void> client(sim::world& w, dunlin::transport& t, sim::process& p, sim::generator chance, int& answered) {
    for (;;) {
        auto const seed = chance();
        co_await quietly(call(t, p, sim::generator(seed), answered));
        co_await w.sleep(10ms);
    }
}

/// Disturbs the links between the hosts a and b, or heals the network. `what`, from 0 to 6, selects the action.
void disturb_links(sim::network& net, std::uint64_t what, std::string const& a, std::string const& b) {
    switch (what) {
    case 0:
        net.partition({{a, b}});
        break;
    case 1:
        net.block(a, b);
        break;
    case 2:
    case 3:
        net.heal();
        break;
    case 4:
        net.half_open(a, b);
        break;
    case 5:
        net.reset(a, b);
        break;
    default:
        net.clog(a, b, 1s);
    }
}

/// Five hosts call each other under all kinds of faults. All data that arrives must be correct, and the run must end.
std::uint64_t chaos(std::uint64_t seed, int& answered) {
    sim::world w(seed);
    sim::network net(w);
    auto chance = w.chance("chaos");
    net.set_faults(sim::faults::harsh(chance));
    struct node {
        sim::process* p = nullptr;
        std::unique_ptr<dunlin::acceptor> a;
    };
    node nodes[5];
    auto start = [&](int i) {
        auto const name = "n" + std::to_string(i + 1);
        auto& t = net.attach(name);
        nodes[i].p = &w.make_process(name);
        nodes[i].a = t.listen(nodes[i].p->get_executor(), name + ":1");
        nodes[i].p->spawn(quietly(serve(*nodes[i].a, *nodes[i].p)));
        nodes[i].p->spawn(client(w, t, *nodes[i].p, w.chance(name, chance()), answered));
    };
    for (int i = 0; i < 5; ++i) start(i);
    for (int round = 0; round < 40; ++round) {
        w.run_for(std::chrono::milliseconds(chance.below(3000)));
        int const i = int(chance.below(5)), j = int(chance.below(5));
        auto const a = "n" + std::to_string(i + 1), b = "n" + std::to_string(j + 1);
        if (auto const what = chance.below(8); what < 7) {
            disturb_links(net, what, a, b);
        } else {
            net.crash(a, chance.below(2) ? sim::death::power : sim::death::process);
            w.kill(*nodes[i].p);
            nodes[i].a.reset();
            net.restart(a);
            start(i);
        }
    }
    return w.fingerprint();
}

TEST(network_faults, chaos_of_everything_at_once_stays_right_and_repeats) {
    int answered = 0;
    for (std::uint64_t seed = 0; seed < 12; ++seed) {
        auto const once = chaos(seed, answered);
        if (seed < 3) {
            int again = 0;
            EXPECT_EQ(once, chaos(seed, again)) << "seed " << seed;
        }
    }
    EXPECT_GT(answered, 1000);
}

} // namespace
