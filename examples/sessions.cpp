// Sessions: one user signs out, another one goes away. sessions_test.cpp does the same on several nodes.
#include "sessions.hpp"
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <iostream>

using namespace std::chrono_literals;
using sessions::session;

boost::asio::awaitable<bool> serve(dunlin::node& node) {
    dunlin::ref<session> ada = co_await node.open<session>("5f0c7a"); // in a service: a long random id from a cookie
    dunlin::ref<session> bob = co_await node.open<session>("91be3d");
    sessions::sign_in(ada, "ada", 30min);
    sessions::sign_in(bob, "bob", 1s);
    std::string first = sessions::user_of(ada, 30min);
    std::cout << "signed in: " << first << ", " << bob->user.value() << "\n";

    sessions::sign_out(ada);
    std::cout << "ada signed out: " << !ada.exists() << "\n";

    boost::asio::steady_timer pause(node.executor());
    while (bob.exists()) {
        pause.expires_after(20ms);
        co_await pause.async_wait(boost::asio::use_awaitable);
    }
    std::string last = sessions::user_of(bob, 1s);
    std::cout << "bob's session ended: " << last.empty() << "\n";
    co_await node.stop();
    co_return first == "ada" && last.empty();
}

int main() {
    boost::asio::io_context io;
    dunlin::node node{io.get_executor(), dunlin::options().data(":memory:")};
    bool good = false;
    boost::asio::co_spawn(io, serve(node), [&](std::exception_ptr failed, bool result) {
        if (failed) std::rethrow_exception(failed);
        good = result;
    });
    io.run();
    return good ? 0 : 1;
}
