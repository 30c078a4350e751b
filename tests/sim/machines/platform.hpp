// A platform that replaces machines, as a Kubernetes Deployment does. All machines have the same settings. It waits
// only for the readiness probe, kills a machine 30 s after it has told it to stop, and drops its disk.
#pragma once
#include "../match_fixture.hpp"
#include "../shard_fixture.hpp"
#include <dunlin/net/mesh/tool.hpp>

namespace machines {

using namespace sharded_players;
using dunlin::readiness;
using numbers = std::vector<std::size_t>;

inline std::string host(std::size_t i) { return "n" + std::to_string(i); }

inline awaitable<dunlin::tool_reply> ask_as_tool(dunlin::node& n, std::vector<std::string> words) {
    auto& body = *n.body();
    auto const tool = dunlin::identity::make(body.context.seams.chance);
    auto const address = n.address();
    co_return co_await dunlin::ask_node(body.context.seams, address, tool, body.members.keys().all().front(), words);
}
inline std::string answer_to(cluster& c, std::size_t i, std::vector<std::string> const& words) {
    return c.run(i, [&](dunlin::node& n) { return ask_as_tool(n, words); }).text;
}
inline bool health_says(cluster& c, std::size_t i, std::string const& part) {
    return answer_to(c, i, {"health"}).find(part) != std::string::npos;
}
inline std::size_t roster_size(cluster& c, std::size_t i) {
    return c.node(i).body()->members.links()->roster.nodes().size();
}

class platform : public fleet {
public:
    static constexpr int players = 40;
    numbers live;
    bool has_stale_name = false;
    int calls = 0;
    std::vector<std::string> failures;

    platform(std::uint64_t of_seed, adjuster settings, dunlin::shard_options o = shards(16, 3))
        : fleet(0, of_seed, std::move(o)), settings_(std::move(settings)) {}

    void publish(numbers const& some) {
        std::vector<std::string> hosts;
        for (auto const i : some) hosts.push_back(host(i));
        wire().set_name("peers", hosts);
    }
    numbers boot(std::size_t count) {
        numbers fresh;
        while (fresh.size() < count)
            fresh.push_back(add([&](std::size_t i, dunlin::options& o) { settings_(i, o.join("peers:1")); }));
        live.insert(live.end(), fresh.begin(), fresh.end());
        if (!has_stale_name) publish(live);
        for (auto const i : fresh) {
            clock(i).jump(days_);
            restart(i);
        }
        return fresh;
    }
    bool is_ready(std::size_t i) { return node(i).readiness() == readiness::ready; }
    void await_ready(numbers const& some) {
        for (auto const until = time().now() + 2min; auto const i : some) {
            while (!is_ready(i) && time().now() < until) advance(50ms);
            ASSERT_TRUE(is_ready(i)) << answer_to(*this, i, {"health"});
        }
    }
    numbers start(std::size_t count) {
        auto fresh = boot(count);
        await_ready(fresh);
        return fresh;
    }
    /// Starts the first machines, and gives them data and decisions.
    void install(std::size_t count) {
        start(count);
        EXPECT_TRUE(claim(*this, 0, "first", "test"));
        EXPECT_EQ(come_to_rest(), "");
        for (int k = 0; k < players; ++k) add_point(0, k);
        change(
            *this, 0, "p", [](player& p) { p.score += 7; }, true);
        matches::add_points(*this, 0, "tenant", 5);
        advance(2s);
    }

    /// Stops them at once. Meanwhile a machine that stays makes calls.
    void stop_together(numbers const& some) {
        auto const stopped = std::make_shared<std::size_t>();
        for (auto const i : some) {
            std::erase(live, i);
            node(i).stop([stopped](error_code) { ++*stopped; });
        }
        for (auto const until = time().now() + 30s; *stopped < some.size() && time().now() < until; advance(50ms))
            if (!live.empty() && !scores_.empty()) make_calls(live.back());
        EXPECT_EQ(*stopped, some.size());
        for (auto const i : some) kill(i);
    }
    void retire(numbers const& some) {
        stop_together(some);
        for (auto const i : some) disk(i).load({});
        publish(live);
    }
    void lose(std::size_t i) {
        crash(i);
        std::erase(live, i);
        publish(live);
    }
    void replace_oldest() {
        start(1);
        retire({live.front()});
    }

    /// Only the wall clocks pass it.
    void pass_a_day() {
        days_ += 24h;
        for (auto const i : live) clock(i).jump(24h);
        advance(130s);
    }

    void expect_everything() {
        advance(1s);
        auto const i = live.back();
        EXPECT_EQ(failures, std::vector<std::string>());
        EXPECT_FALSE(claim(*this, i, "first", "other"));
        EXPECT_EQ(score(*this, i, "p"), 7);
        EXPECT_EQ(matches::points(*this, i, "tenant"), 5);
        for (auto const& [k, expected] : scores_) ASSERT_EQ(points(i, key_of(k)), expected) << k;
    }

private:
    adjuster settings_;
    std::chrono::hours days_{};
    std::map<int, std::int64_t> scores_;

    static std::string key_of(int k) { return "p" + std::to_string(k); }
    void add_point(std::size_t i, int k) {
        auto const [failed, text] = failure(i, at.at(i).add(key_of(k), 1, 1));
        failed ? failures.push_back(text) : void(++scores_[k]);
    }
    void make_calls(std::size_t i) {
        add_point(i, ++calls % players);
        if (auto const failed = try_claim(*this, i, "first", "test").first) failures.push_back(failed.message());
    }
};

inline void without_options(std::size_t, dunlin::options&) {}
inline void disposable(std::size_t, dunlin::options& o) { o.expect(3).disposable(true); }

} // namespace machines
