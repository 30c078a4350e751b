// Feature flags: a new checkout for a tester, then for a quarter of all users, then for nobody.
#include "feature_flags.hpp"
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>
#include <iostream>

using feature_flags::feature;

int count(dunlin::ref<feature> const& f) {
    int n = 0;
    for (int k = 0; k < 10'000; ++k) n += feature_flags::has("user " + std::to_string(k), f);
    return n;
}

boost::asio::awaitable<bool> serve(dunlin::node& node) {
    dunlin::ref<feature> checkout = co_await node.open<feature>("new checkout");
    checkout->on = true;
    checkout->testers.insert("user 7");
    int testers = count(checkout);
    std::cout << "for testers: " << testers << " of 10000 users\n";

    checkout->percent = 25;
    int quarter = count(checkout);
    std::cout << "for 25 percent: " << quarter << "\n";

    checkout->on = false;
    int nobody = count(checkout);
    std::cout << "switched off: " << nobody << "\n";
    co_await node.stop();
    co_return testers == 1 && quarter > 2400 && quarter < 2600 && nobody == 0;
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
