// Name lookups run concurrently, and a name server that does not answer blocks nothing else.
#include <boost/asio/bind_cancellation_slot.hpp>
#include <boost/asio/cancellation_signal.hpp>
#include <boost/asio/io_context.hpp>
#include <condition_variable>
#include <dlfcn.h>
#include <dunlin/net/link/tcp.hpp>
#include <dunlin/net/system/lookup.hpp>
#include <gtest/gtest.h>
#include <map>
#include <netdb.h>
#include <sys/wait.h>
#include <unistd.h>

#include "run.hpp"

namespace {

/// A fake resolver. Names "slow..." resolve to 127.0.0.1, but only after answer_all(). "nobody" has no address. No name
/// server is asked.
struct slow_names {
    std::mutex mutex;
    std::condition_variable changed;
    bool answer = false;
    int asked = 0, answered = 0;

    int look_up(char const* service, addrinfo const* hints, addrinfo** found);
    void wait_until_asked(int times) {
        std::unique_lock lock(mutex);
        changed.wait(lock, [&] { return asked >= times; });
    }
    int times() {
        std::lock_guard lock(mutex);
        return asked;
    }
    /// Lets all waiting lookups continue, and waits until their threads have woken up.
    void answer_all() {
        std::unique_lock lock(mutex);
        answer = true;
        changed.notify_all();
        changed.wait(lock, [&] { return asked == answered; });
    }
} slow;

using system_lookup = int (*)(char const*, char const*, addrinfo const*, addrinfo**);
int ask_system(char const* host, char const* service, addrinfo const* hints, addrinfo** found) {
    static auto const system = reinterpret_cast<system_lookup>(dlsym(RTLD_NEXT, "getaddrinfo"));
    return system(host, service, hints, found);
}

int slow_names::look_up(char const* service, addrinfo const* hints, addrinfo** found) {
    std::unique_lock lock(mutex);
    ++asked;
    changed.notify_all();
    changed.wait(lock, [&] { return answer; });
    ++answered;
    changed.notify_all();
    return ask_system("127.0.0.1", service, hints, found);
}

/// The name "crowd" has two addresses for each machine of the largest cluster.
constexpr int crowd_size = 512;
int look_up_crowd(char const* service, addrinfo const* hints, addrinfo** found) {
    for (int n = 0; n < crowd_size; ++n) {
        auto const address = "127.0." + std::to_string(n / 256) + "." + std::to_string(n % 256);
        if (int const error = ask_system(address.c_str(), service, hints, found)) return error;
        while (*found) found = &(*found)->ai_next;
    }
    return 0;
}

} // namespace

/// Replaces the system's getaddrinfo in this test program.
extern "C" int getaddrinfo(char const* host, char const* service, addrinfo const* hints, addrinfo** found) {
    if (host && std::string_view(host) == "nobody") return EAI_NONAME;
    if (host && std::string_view(host) == "crowd") return look_up_crowd(service, hints, found);
    bool is_slow = host && std::string_view(host).starts_with("slow");
    return is_slow ? slow.look_up(service, hints, found) : ask_system(host, service, hints, found);
}

namespace dunlin {
namespace {

namespace asio = boost::asio;

struct a_lookup : testing::Test {
    std::map<std::string, std::string> answers;
    asio::io_context io;
    /// Each test uses its own host name. Otherwise a lookup could share the result of one from the previous test.
    std::string const host = std::string("slow.") + testing::UnitTest::GetInstance()->current_test_info()->name();

    a_lookup() {
        std::lock_guard lock(slow.mutex);
        slow.answer = false;
        slow.asked = slow.answered = 0;
    }
    std::shared_ptr<lookup> begin(std::string const& name) {
        return lookup::begin(io.get_executor(), name,
                             [this, name](lookup::error_code error, lookup::addresses const& found) {
                                 answers[name] = error ? error.message() : found.front().to_string();
                             });
    }
};

TEST_F(a_lookup, is_not_held_up_by_another) {
    auto first = begin(host);
    slow.wait_until_asked(1);
    begin("127.0.0.1");
    while (answers.empty()) io.run_one();
    EXPECT_EQ(answers, (std::map<std::string, std::string>{{"127.0.0.1", "127.0.0.1"}}));
    slow.answer_all();
    io.run();
    EXPECT_EQ(answers[host], "127.0.0.1");
}

TEST_F(a_lookup, of_a_name_that_is_looked_up_shares_the_answer) {
    begin(host);
    int second = 0;
    lookup::begin(io.get_executor(), host, [&](auto, auto const& found) { second = int(found.size()); });
    slow.wait_until_asked(1);
    slow.answer_all();
    io.run();
    EXPECT_EQ(answers[host], "127.0.0.1");
    EXPECT_EQ(second, 1);
    EXPECT_EQ(slow.times(), 1);
}

TEST_F(a_lookup, waits_in_line_when_there_are_too_many) {
    int const many = lookup::threads_max + 5;
    for (int n = 0; n < many; ++n) begin("slow" + std::to_string(n));
    slow.wait_until_asked(lookup::threads_max);
    EXPECT_EQ(slow.times(), lookup::threads_max);
    slow.answer_all();
    io.run();
    EXPECT_EQ(answers.size(), std::size_t(many));
}

TEST_F(a_lookup, holds_up_no_context_that_ends) {
    auto held = std::make_shared<int>();
    {
        asio::io_context ends;
        lookup::begin(ends.get_executor(), host, [held](auto, auto const&) { FAIL() << "it has ended"; });
        slow.wait_until_asked(1);
    }
    EXPECT_EQ(held.use_count(), 1) << "its handler is still there";
    slow.answer_all();
}

TEST_F(a_lookup, that_is_cancelled_is_answered_at_once) {
    tcp_transport transport;
    asio::cancellation_signal cancel;
    int answered = 0;
    asio::co_spawn(io.get_executor(), transport.lookup(io.get_executor(), host + ":80"),
                   asio::bind_cancellation_slot(
                       cancel.slot(), [&](std::exception_ptr const& e, auto const&) { answered += e ? 1 : 100; }));
    while (!slow.times()) io.poll();
    cancel.emit(asio::cancellation_type::terminal);
    io.run();
    EXPECT_EQ(answered, 1);
    slow.answer_all();
}

TEST_F(a_lookup, gives_all_addresses_of_a_large_cluster) {
    tcp_transport transport;
    EXPECT_EQ(test::run(io, transport.lookup(io.get_executor(), "crowd:80")).size(), std::size_t(crowd_size));
}

TEST_F(a_lookup, of_a_forked_process_waits_for_no_thread_of_its_parent) {
    begin(host);
    slow.wait_until_asked(1);
    auto child = ::fork();
    if (child == 0) {
        slow.answer = true; // lookups in the child process do not wait
        asio::io_context own;
        bool found = false;
        lookup::begin(own.get_executor(), host, [&](auto error, auto const&) { found = !error; });
        own.run();
        ::_exit(found ? 0 : 1);
    }
    int status = 0;
    ASSERT_EQ(::waitpid(child, &status, 0), child);
    EXPECT_EQ(status, 0);
    slow.answer_all();
    io.run();
}

// A lookup counts as work of the io_context, and that work must end with the handler. If it ended later, on the
// lookup's thread, it could stop a context that the program has just restarted.
TEST_F(a_lookup, leaves_no_work_behind_when_its_handler_has_run) {
    for (int round = 0; round < 1000; ++round) {
        io.restart();
        {
            asio::any_io_executor on = io.get_executor();
            if (round % 2) on = asio::prefer(on, asio::execution::outstanding_work.tracked);
            lookup::begin(on, "127.0.0.1", [](auto, auto const&) {});
        }
        ASSERT_EQ(io.run_one(), 1u) << "round " << round;
        ASSERT_TRUE(io.stopped()) << "round " << round;
    }
}

TEST_F(a_lookup, of_nothing_is_an_error) {
    begin("nobody");
    io.run();
    EXPECT_FALSE(answers["nobody"].empty());
    EXPECT_NE(answers["nobody"], "127.0.0.1");
}

} // namespace
} // namespace dunlin
