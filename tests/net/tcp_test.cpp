#include "run.hpp"
#include <boost/asio/bind_cancellation_slot.hpp>
#include <boost/asio/cancellation_signal.hpp>
#include <boost/asio/error.hpp>
#include <boost/asio/post.hpp>
#include <dunlin/net/error.hpp>
#include <dunlin/net/link/link.hpp>
#include <dunlin/net/link/tcp.hpp>
#include <dunlin/net/system.hpp>
#include <dunlin/net/system/address.hpp>
#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

namespace dunlin {
namespace {

using boost::system::system_error;
using namespace std::chrono_literals;

TEST(address, host_and_port_come_apart_and_together_again) {
    for (std::string text : {"node1:7700", "127.0.0.1:0", "[::1]:65535", "[fe80::1%eth0]:80"}) {
        auto a = parse_address(text);
        EXPECT_EQ(address_text(a.host, a.port), text);
        EXPECT_EQ(host_of(text), a.host);
    }
    EXPECT_EQ(parse_address("[::1]:9").host, "::1");
}

TEST(address, what_is_not_host_and_port_is_refused) {
    for (std::string text : {"", ":", ":80", "host", "host:", "host:65536", "host:-1", "host:8x", "::1:80", "[::1]",
                             "[host]:80", "[]:80", "a b:80", "host:80 ", "[::1:80", "http://host:80"})
        EXPECT_THROW(parse_address(text), system_error) << text;
}

TEST(address, only_what_stays_on_this_machine_is_loopback) {
    for (auto yes :
         {"127.0.0.1:7700", "127.9.9.9:1", "[::1]:7700", "localhost:80", "[::ffff:127.0.0.1]:80", "::1", "127.0.0.1"})
        EXPECT_TRUE(is_loopback(yes)) << yes;
    for (auto no : {"0.0.0.0:7700", "[::]:7700", "10.0.0.1:80", "127.0.0.1.example.org:80", "localhost.example.org:80",
                    "[::ffff:10.0.0.1]:80", "", "example.org:80"})
        EXPECT_FALSE(is_loopback(no)) << no;
}

struct tcp : testing::Test {
    boost::asio::io_context io;
    tcp_transport transport;
    any_io_executor executor = io.get_executor();
};

awaitable<std::string> read_all(stream& s) {
    std::string all, part(64, '\0');
    try {
        for (;;) {
            auto n = co_await s.read_some(boost::asio::buffer(part));
            all.append(part, 0, n);
        }
    } catch (system_error const& e) {
        if (e.code() != boost::asio::error::eof) throw;
    }
    co_return all;
}

awaitable<void> greet(transport& t, any_io_executor executor, std::string address, std::string host) {
    auto listening = t.listen(executor, address);
    auto at = listening->local_address();
    EXPECT_NE(parse_address(at).port, 0);
    auto near = co_await t.connect(executor, address_text(host, parse_address(at).port));
    auto far = co_await listening->accept();
    EXPECT_EQ(near->remote_address(), at);
    EXPECT_TRUE(is_loopback(far->remote_address()));
    std::string hello = "hello";
    co_await near->write(boost::asio::buffer(hello));
    near->close();
    near->close();
    auto heard = co_await read_all(*far);
    EXPECT_EQ(heard, hello);
}

TEST_F(tcp, bytes_go_over_loopback_by_number_by_name_and_by_ipv6) {
    test::run(io, greet(transport, executor, "127.0.0.1:0", "127.0.0.1"));
    test::run(io, greet(transport, executor, "localhost:0", "localhost"));
    test::run(io, greet(transport, executor, "[::1]:0", "::1"));
}

awaitable<void> read_one(stream& s) {
    std::string part(8, '\0');
    co_await s.read_some(boost::asio::buffer(part));
}

awaitable<void> close_while_reading(transport& t, any_io_executor executor, bool& ended) {
    auto listening = t.listen(executor, "127.0.0.1:0");
    auto near = co_await t.connect(executor, listening->local_address());
    auto far = co_await listening->accept();
    boost::asio::co_spawn(executor, read_one(*near), [&](std::exception_ptr e) { ended = e != nullptr; });
    machine_clock clock;
    auto timer = clock.make_timer(executor);
    timer->expires_after(1ms, [&] { near->close(); });
    auto heard = co_await read_all(*far); // ends because near closes
    EXPECT_EQ(heard, "");
}

struct linked_pair {
    std::unique_ptr<acceptor> door;
    std::unique_ptr<stream> caller, answerer;
};
awaitable<void> link_both(tcp_transport& transport, any_io_executor executor, linked_pair& both) {
    both.door = transport.listen(executor, "127.0.0.1:0");
    both.caller = co_await transport.connect(executor, both.door->local_address());
    both.answerer = co_await both.door->accept();
}

TEST_F(tcp, knows_its_own_user_at_the_other_end_until_that_has_closed) {
    linked_pair both;
    test::run(io, link_both(transport, executor, both));
    EXPECT_FALSE(both.caller->is_of_other_user());
    EXPECT_FALSE(both.answerer->is_of_other_user());
    both.caller->close();
    test::run(io, read_all(*both.answerer));
    EXPECT_THROW(both.answerer->is_of_other_user(), system_error);
}

/// The sockets that are made meanwhile belong to another user.
struct as_other_user {
    as_other_user() { EXPECT_EQ(::seteuid(12345), 0); }
    ~as_other_user() { EXPECT_EQ(::seteuid(0), 0); }
};

struct keyless_tcp : tcp {
    using errors = std::pair<boost::system::error_code, boost::system::error_code>;
    machine_clock clock;
    machine_chance chance;
    std::unique_ptr<acceptor> door = transport.listen(executor, "127.0.0.1:0");
    std::unique_ptr<stream> caller, answerer;

    void SetUp() override {
        if (::geteuid() != 0) GTEST_SKIP() << "only root can act as another user";
    }
    awaitable<void> connect() { caller = co_await transport.connect(executor, door->local_address()); }
    awaitable<void> accept() { answerer = co_await door->accept(); }

    /// The errors of the caller and of the answerer.
    errors shake_hands(bool is_tool) {
        link_options calling(clock, chance, identity::make(chance));
        calling.is_tool = is_tool;
        auto const answering = std::make_shared<link_options const>(clock, chance, identity::make(chance));
        errors found;
        std::vector<std::unique_ptr<link>> made;
        auto const noting = [&](boost::system::error_code& into) {
            return [&made, &into](std::exception_ptr const& e, std::unique_ptr<link> one) {
                made.push_back(std::move(one));
                try {
                    if (e) std::rethrow_exception(e);
                } catch (system_error const& failure) { into = failure.code(); }
            };
        };
        boost::asio::co_spawn(executor, initiate(std::move(caller), calling), noting(found.first));
        boost::asio::co_spawn(executor, respond(std::move(answerer), answering, {}), noting(found.second));
        for (io.restart(); made.size() < 2;) io.run_one();
        return found;
    }
};

TEST_F(keyless_tcp, refuses_the_tool_of_another_user_and_tells_it_why) {
    {
        as_other_user const other;
        test::run(io, connect());
    }
    test::run(io, accept());
    EXPECT_EQ(shake_hands(true), errors(net_error::other_user, net_error::other_user));
}

TEST_F(keyless_tcp, lets_only_a_tool_link_to_the_port_of_another_user) {
    for (bool const is_tool : {false, true}) {
        test::run(io, connect());
        {
            as_other_user const other;
            test::run(io, accept());
        }
        auto const refusal = shake_hands(is_tool).first;
        EXPECT_EQ(refusal, is_tool ? boost::system::error_code() : make_error_code(net_error::other_user));
    }
}

TEST_F(tcp, no_program_that_is_started_inherits_a_socket) {
    linked_pair both;
    test::run(io, link_both(transport, executor, both));
    int sockets = 0;
    for (int fd = 0; fd < 256; ++fd) {
        struct stat is {};
        if (::fstat(fd, &is) != 0 || !S_ISSOCK(is.st_mode)) continue;
        sockaddr_storage at{};
        socklen_t size = sizeof at;
        bool of_ip = ::getsockname(fd, reinterpret_cast<sockaddr*>(&at), &size) == 0 && at.ss_family == AF_INET;
        if (!of_ip) continue;
        ++sockets;
        EXPECT_TRUE(::fcntl(fd, F_GETFD) & FD_CLOEXEC) << fd;
    }
    EXPECT_EQ(sockets, 3);
}

// The child process destroys its copies of the sockets. That must not shut down the connection of the parent.
TEST_F(tcp, a_forked_process_that_ends_leaves_the_links_of_its_parent) {
    linked_pair both;
    test::run(io, link_both(transport, executor, both));
    auto child = ::fork();
    ASSERT_GE(child, 0);
    if (child == 0) {
        both = {};
        ::_exit(0);
    }
    int status = 0;
    ASSERT_EQ(::waitpid(child, &status, 0), child);
    auto talk = [&]() -> awaitable<std::string> {
        co_await both.caller->write(boost::asio::buffer("hello", 5));
        both.caller->end_writing();
        co_return co_await read_all(*both.answerer);
    };
    EXPECT_EQ(test::run(io, talk()), "hello");
}

TEST_F(tcp, closing_ends_a_waiting_read_with_an_error) {
    bool ended = false;
    test::run(io, close_while_reading(transport, executor, ended));
    EXPECT_TRUE(ended);
}

TEST_F(tcp, a_port_in_use_is_an_error_that_names_the_address) {
    auto first = transport.listen(executor, "127.0.0.1:0");
    try {
        transport.listen(executor, first->local_address());
        FAIL() << "two listen on one port";
    } catch (system_error const& e) {
        EXPECT_NE(std::string(e.what()).find(first->local_address()), std::string::npos) << e.what();
    }
}

TEST_F(tcp, connecting_where_nobody_listens_is_an_error_that_names_the_address) {
    auto gone = transport.listen(executor, "127.0.0.1:0");
    auto address = gone->local_address();
    gone->close();
    try {
        test::run(io, transport.connect(executor, address));
        FAIL() << "connected to nobody";
    } catch (system_error const& e) {
        EXPECT_EQ(e.code(), boost::asio::error::connection_refused);
        EXPECT_NE(std::string(e.what()).find(address), std::string::npos) << e.what();
    }
}

TEST_F(tcp, a_lookup_gives_numbers_and_a_number_is_its_own_answer) {
    EXPECT_EQ(test::run(io, transport.lookup(executor, "[::1]:80")), std::vector<std::string>{"[::1]:80"});
    auto found = test::run(io, transport.lookup(executor, "localhost:80"));
    ASSERT_FALSE(found.empty());
    for (auto& a : found) EXPECT_TRUE(!is_name(a) && is_loopback(a) && a.ends_with(":80")) << a;
}

TEST_F(tcp, a_lookup_that_is_cancelled_ends_at_once_and_once) {
    boost::asio::cancellation_signal stop;
    int ended = 0;
    boost::system::error_code how;
    auto settle = [&](std::exception_ptr e, std::vector<std::string>) {
        ++ended;
        try {
            if (e) std::rethrow_exception(e);
        } catch (system_error const& s) { how = s.code(); }
    };
    boost::asio::co_spawn(executor, transport.lookup(executor, "localhost:80"),
                          boost::asio::bind_cancellation_slot(stop.slot(), settle));
    boost::asio::post(executor, [&] { stop.emit(boost::asio::cancellation_type::terminal); });
    io.run();
    EXPECT_EQ(ended, 1);
    // The lookup may have finished just before it was cancelled.
    EXPECT_TRUE(!how || how == boost::asio::error::operation_aborted) << how.message();
}

TEST_F(tcp, a_timer_rings_once_and_never_after_it_was_called_off_or_replaced) {
    machine_clock clock;
    int rung = 0;
    auto a = clock.make_timer(executor), b = clock.make_timer(executor), c = clock.make_timer(executor);
    a->expires_after(0ms, [&] { rung += 1; });
    a->expires_after(1ms, [&] { rung += 10; });
    b->expires_after(0ms, [&] { rung += 100; });
    b->cancel();
    c->expires_after(0ms, [&] { rung += 1000; });
    c.reset();
    io.run();
    EXPECT_EQ(rung, 10);
    EXPECT_GT(clock.wall_now().count(), 1600000000000);
    auto before = clock.steady_now();
    EXPECT_LE(before, clock.steady_now());
}

TEST_F(tcp, a_timer_called_off_by_the_handler_before_it_does_not_ring) {
    machine_clock clock;
    auto a = clock.make_timer(executor), b = clock.make_timer(executor);
    int rung = 0;
    a->expires_after(0ms, [&] {
        ++rung;
        b->cancel();
    });
    b->expires_after(0ms, [&] {
        ++rung;
        a->cancel();
    });
    io.run(); // both timers expire together, so the first handler cancels a timer that has already expired
    EXPECT_EQ(rung, 1);
}

} // namespace
} // namespace dunlin
