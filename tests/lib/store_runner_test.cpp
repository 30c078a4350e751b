// The storage thread, and threads that stand in for it.
#include <atomic>
#include <boost/asio/io_context.hpp>
#include <dunlin/lib/store/store_runner.hpp>
#include <gtest/gtest.h>
#include <optional>
#include <thread>

namespace store_runners {
namespace {

using namespace std::chrono_literals;
using dunlin::commit_leader;

/// Each step does one piece of the work that was asked for.
struct counted_work {
    boost::asio::io_context io;
    std::atomic<int> asked = 0, done = 0, running = 0;
    std::atomic<std::thread::id> last_thread;
    std::unique_ptr<dunlin::store_runner> runner = dunlin::make_store_thread(io.get_executor());

    counted_work() {
        runner->start([this] {
            EXPECT_EQ(++running, 1);
            bool const has_work = done < asked;
            if (has_work) last_thread = std::this_thread::get_id(), ++done;
            --running;
            return has_work ? 0ns : dunlin::store_runner::until_woken;
        });
    }
    void await(int count) const {
        while (done < count) std::this_thread::yield();
    }
    /// The storage thread must have fallen asleep for that.
    void lead(std::optional<commit_leader>& leader) const {
        for (leader.emplace(), runner->wake(); !leader->leads(); leader.emplace(), runner->wake()) {
            leader.reset();
            for (int k = 0; k < 1000; ++k) std::this_thread::yield();
        }
    }
};

TEST(commit_leader, runs_the_step_on_its_own_thread) {
    counted_work work;
    std::optional<commit_leader> leader;
    work.lead(leader);
    ++work.asked;
    leader->run();
    EXPECT_EQ(work.done, 1);
    EXPECT_EQ(work.last_thread, std::this_thread::get_id());
}

TEST(commit_leader, leaves_the_rest_to_the_storage_thread) {
    for (bool const runs : {false, true}) {
        counted_work work;
        std::optional<commit_leader> leader;
        work.lead(leader);
        work.asked = 10;
        if (runs) leader->run();
        EXPECT_LT(work.done, 10);
        leader.reset();
        leader.emplace();
        work.runner->wake();
        EXPECT_TRUE(!leader->leads() || work.done == 10) << "the storage thread sleeps, although work is left";
        leader.reset();
        work.await(10);
        EXPECT_NE(work.last_thread, std::this_thread::get_id());
    }
}

TEST(commit_leader, never_runs_beside_another_step_and_loses_no_wake) {
    constexpr int threads = 3, each = 3000;
    counted_work work;
    auto const ask = [&](int number) {
        for (int k = 0; k < each; ++k) {
            commit_leader leader;
            auto const own = ++work.asked;
            (k + number) % 3 ? work.runner->wake() : work.runner->wake_within(1ms);
            leader.run();
            leader.end();
            work.await(own);
        }
    };
    std::vector<std::thread> all;
    all.reserve(threads);
    for (int k = 0; k < threads; ++k) all.emplace_back(ask, k);
    for (auto& one : all) one.join();
    EXPECT_EQ(work.done, threads * each);
}

TEST(commit_leader, keeps_its_runner_from_being_destroyed) {
    counted_work work;
    std::optional<commit_leader> leader;
    work.lead(leader);
    std::atomic<bool> has_begun = false, is_destroyed = false;
    std::thread owner([&] {
        has_begun = true;
        work.runner.reset();
        is_destroyed = true;
    });
    for (int k = 0; !has_begun || k < 10'000; ++k) std::this_thread::yield();
    EXPECT_FALSE(is_destroyed);
    leader.reset();
    owner.join();
}

} // namespace
} // namespace store_runners
