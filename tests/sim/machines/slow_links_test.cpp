// A distant site catches up over any link that carries bytes.
#include "platform.hpp"

namespace machines::slow_links {
namespace {

/// Node 1 is the site.
class site : public cluster {
public:
    dunlin::sim::generator chance;

    explicit site(std::uint64_t of_seed) : cluster(2, of_seed), chance(of_seed, "slow link") { advance(3s); }

    void write(std::string const& space, int key, std::size_t bytes) {
        std::string noise(bytes, ' ');
        for (auto& c : noise) c = char('!' + chance.below(90));
        matches::edit(
            *this, 0, space, [&](matches::board& b) { b.notes = noise; }, key_of(key));
    }
    void cut() {
        wire().reset("n0", "n1");
        partition({0}, {1});
    }
    void connect(std::uint64_t bytes_per_s) {
        dunlin::sim::faults way;
        way.bandwidth_bytes_per_s = bytes_per_s;
        way.delay_min = std::chrono::milliseconds(chance.below(200));
        way.segment_bytes = 1400;
        way.window_bytes = std::size_t(64 << 10) << chance.below(5);
        way.stall_limit = 10min;
        wire().set_faults(way);
        heal();
    }
    bool has(std::string const& space) { return vector(0, space) == vector(1, space); }

    /// Cuts each connection after at least 32 kB, and at most `most`. Returns the bytes that all have carried.
    std::uint64_t catch_up(std::vector<std::string> const& spaces, std::uint64_t most, std::uint64_t limit) {
        auto const before = wire().carried_bytes();
        auto const carried = [&] { return wire().carried_bytes() - before; };
        auto const is_done = [&] { return std::ranges::all_of(spaces, [&](auto const& one) { return has(one); }); };
        for (auto const until = time().now() + 6h; !is_done() && carried() < limit && time().now() < until;) {
            auto const end = std::min(carried() + 32'000 + chance.below(most - 32'000 + 1), limit);
            time().run_until([&] { return carried() >= end || is_done(); }, 1h);
            if (!is_done()) wire().reset("n0", "n1");
        }
        EXPECT_TRUE(is_done()) << "after " << carried() << " bytes";
        return carried();
    }
};

void play(std::uint64_t of_seed) {
    SCOPED_TRACE("DUNLIN_SEED=" + std::to_string(of_seed));
    site c(of_seed);
    std::vector<std::string> spaces{"main"};
    for (auto k = c.chance.happens(0.3) ? c.chance.below(5) : 0; k; --k) spaces.push_back("s" + std::to_string(k));
    for (auto const& name : spaces) {
        c.node(1).space(name);
        c.write(name, 0, 10);
    }
    c.advance(3s);
    c.cut();
    auto const size = std::size_t(200) << c.chance.below(13);
    auto const objects = std::max<std::size_t>(600'000 / size / spaces.size(), 1);
    auto const rounds = 1 + c.chance.below(c.chance.happens(0.5) ? 2 : 8);
    for (std::uint64_t round = 0; round < rounds; ++round)
        for (auto const& name : spaces)
            for (std::size_t k = 0; k < objects; ++k) c.write(name, int(k), size);
    auto const rate = std::uint64_t(8000) << c.chance.below(9);
    auto const most = c.chance.happens(0.2) ? 100'000'000 : std::uint64_t(32'000) << c.chance.below(5);
    SCOPED_TRACE(std::to_string(spaces.size()) + " x " + std::to_string(objects) + " x " + std::to_string(size) +
                 " B, " + std::to_string(rounds) + " times; " + std::to_string(rate) + " B/s, cuts up to " +
                 std::to_string(most));
    c.connect(rate);
    c.catch_up(spaces, most, 3 * spaces.size() * objects * (size + 40));
    EXPECT_EQ(c.digest(0), c.digest(1));
}

TEST(a_slow_link, needs_at_most_three_times_the_state) {
    for (auto k = seed(1), end = k + 8; k < end; ++k) play(k);
}

TEST(heavy_slow_links, need_at_most_three_times_the_state) {
    for (auto k = seed(100), end = k + 200; k < end; ++k) play(k);
    expect_paths_reached("slow: an entry");
    expect_paths_reached("slow: a state");
}

TEST(a_slow_link, lets_small_changes_pass_a_large_value_of_another_space) {
    site c(seed(2));
    c.node(1).space("large");
    c.write("large", 0, 10);
    c.advance(3s);
    c.connect(8000);
    c.write("large", 0, 1'000'000);
    for (int k = 0; k < 10; ++k) {
        c.write("main", k, 100);
        c.advance(4s);
        EXPECT_TRUE(c.has("main")) << k;
    }
    EXPECT_FALSE(c.has("large"));
    EXPECT_FALSE(health_says(c, 1, "no progress"));
    c.advance(5min);
    EXPECT_TRUE(c.has("large"));
}

TEST(a_slow_link, that_brings_nothing_is_named_by_health) {
    site c(seed(3));
    c.cut();
    for (int k = 0; k < 400; ++k) c.write("main", k, 1000);
    c.connect(8000);
    c.advance(10s);
    auto const is_linked = [&] { return c.node(1).stats().peers.at(0).linked; };
    for (auto const until = c.time().now() + 2min; c.time().now() < until;) { // each link ends as soon as it is up
        c.wire().reset("n0", "n1");
        c.advance(300ms);
        c.time().run_until(is_linked, 1min);
    }
    c.cut(); // asking takes time, in which the link would bring something
    EXPECT_TRUE(health_says(c, 1, "'n0' at n0:1 has made no progress")) << answer_to(c, 1, {"health"});
    c.heal();
    c.advance(3min);
    EXPECT_TRUE(c.has("main"));
    EXPECT_FALSE(health_says(c, 1, "no progress"));
}

} // namespace
} // namespace machines::slow_links
