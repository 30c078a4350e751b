// A node is stopped or destroyed at each wait of its procedures: when the wait has begun, and just before it ends.
// The caller gets one answer, no file is left behind, and the next run has all data and can do the same work.
#include "cluster_fixture.hpp"
#include <dunlin/lib/node/node_body.hpp>
#include <dunlin/lib/repair/repair.hpp>
#include <filesystem>
#include <unistd.h>

namespace interruptions {
using namespace clusters;
using boost::system::error_code;
namespace fs = std::filesystem;

enum class job { start, stop, backup, purge, removal, handover, refill, leave };

struct scene {
    job const what;
    fs::path const folder = fs::temp_directory_path() / ("dunlin-interruptions-" + std::to_string(::getpid()));
    std::vector<error_code> answers;
    dunlin::sim::cluster c{what == job::removal ? 3u : 2u, seed(1)};
    std::string other = dunlin::hex_of(c.node(c.size() - 1).id());

    explicit scene(job j) : what(j) {
        fs::create_directories(folder);
        c.run(0, [](dunlin::node& n) -> awaitable<void> {
            dunlin::ref<player> p = co_await n.open<player>("p");
            p->score += 7;
        });
        c.advance(5s);
        if (what == job::removal) c.stop(2);
        if (what == job::refill) body().repair.begin(other);
        c.advance(3s);
        if (what == job::start || what == job::refill) {
            c.stop(0);
            c.restart(0, 0s);
        }
    }
    ~scene() { fs::remove_all(folder); }

    dunlin::node_body& body() { return *c.node(0).body(); }
    void begin() {
        auto const done = [this](error_code ec, auto const&...) { answers.push_back(ec); };
        if (what == job::stop) return c.node(0).stop(done);
        if (what == job::backup) return c.node(0).backup((folder / "backup").string(), done);
        if (what == job::purge) return c.node(0).purge(1min, done);
        if (what == job::removal) return c.node(0).remove(other, done);
        if (what == job::leave) return c.node(0).leave(1min, done);
        if (what == job::handover) body().repair.begin(other);
        c.node(0).start(done);
    }
    bool has_ended() {
        auto const last = what == job::handover ? dunlin::repair_stage::ordered : dunlin::repair_stage::none;
        if (answers.empty() || !body().context.state.is(last)) return false;
        return what != job::removal || c.node(0).status().find(R"("being_removed":[])") != std::string::npos;
    }
    /// Runs the job to its end. Returns the numbers of steps after which a wait has just begun, or is about to end.
    std::set<int> run() {
        std::set<int> steps{0};
        answers.clear();
        begin();
        for (int step = 1; !has_ended() && step < 100'000; ++step) {
            auto const before = body().context.tasks.waits_begun();
            c.time().step();
            if (body().context.tasks.waits_begun() != before || has_ended()) steps.insert({step - 1, step});
        }
        EXPECT_TRUE(has_ended());
        return steps;
    }
};

void strike(job what, int steps, bool destroys) {
    SCOPED_TRACE((destroys ? "destroyed after step " : "stopped after step ") + std::to_string(steps));
    std::optional<error_code> stopped;
    scene s(what);
    s.begin();
    for (int k = 0; k < steps; ++k) s.c.time().step();
    if (destroys)
        dunlin::node const gone(std::move(s.c.node(0)));
    else
        s.c.node(0).stop([&](error_code ec) { stopped = ec; });
    for (auto const& file : fs::directory_iterator(s.folder)) EXPECT_EQ(file.path().filename(), "backup");
    s.c.advance(6s);
    EXPECT_TRUE(destroys || stopped == error_code());
    ASSERT_EQ(s.answers.size(), 1u);
    EXPECT_TRUE(!s.answers[0] || s.answers[0] == dunlin::node_errc::stopped) << s.answers[0].message();
    s.c.kill(0);
    s.c.restart(0);
    s.c.advance(10s);
    if (what != job::leave || s.c.node(0).readiness() != dunlin::readiness::left) {
        EXPECT_EQ(s.c.node(0).readiness(), dunlin::readiness::ready);
        EXPECT_EQ(score(s.c, 0, "p"), 7);
        EXPECT_TRUE(s.c.settle(1min));
    }
    s.run();
    ASSERT_EQ(s.answers.size(), 1u);
    auto const text = s.answers[0].message();
    EXPECT_TRUE(!s.answers[0] || text.ends_with("was removed before")) << text;
    if (what == job::leave) { EXPECT_EQ(score(s.c, 1, "p"), 7); }
}

void strike_each_wait(job what) {
    auto const steps = scene(what).run();
    EXPECT_GT(steps.size(), 3u);
    for (auto const step : steps)
        for (bool const destroys : {false, true}) strike(what, step, destroys);
}

TEST(interruptions, of_a_start) { strike_each_wait(job::start); }
TEST(interruptions, of_a_stop) { strike_each_wait(job::stop); }
TEST(interruptions, of_a_backup) { strike_each_wait(job::backup); }
TEST(interruptions, of_a_purge) { strike_each_wait(job::purge); }
TEST(interruptions, of_a_removal) { strike_each_wait(job::removal); }
TEST(interruptions, of_a_leave) { strike_each_wait(job::leave); }
TEST(interruptions, of_the_handover_of_a_repair) { strike_each_wait(job::handover); }
TEST(interruptions, of_the_refill_of_a_repair) { strike_each_wait(job::refill); }

TEST(interruptions, cannot_make_a_stopped_node_run) {
    dunlin::node_state state;
    state.enter(dunlin::node_stage::starting);
    state.enter(dunlin::node_stage::stopping);
    EXPECT_DEATH(state.enter(dunlin::node_stage::running), "cannot go from its stage");
}
} // namespace interruptions
