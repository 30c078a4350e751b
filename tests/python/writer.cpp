// The C++ caller of test_equal_writes.py. It prints the addresses of its node and of its gateway. Then it makes the
// request of each input line, [space, action, key, values], and prints its error, or an empty line.
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/use_future.hpp>
#include <boost/json.hpp>
#include <dunlin/dunlin.hpp>
#include <dunlin/lib/gateway/gateway.hpp>
#include <iostream>
#include <thread>

namespace writer {
using namespace dunlin;

struct patron {
    with_rules<unique<std::string>, "required, max_length 8"> email;
    with_rules<latest<int>, "min 0, max 150"> age;
    with_rules<latest<std::string>, "secret, max_length 4"> pin;
    with_rules<latest<std::optional<std::string>>, "choices(basic, gold)"> plan;
    erase_wins life;
};
DUNLIN_OBJECT(patron, email, age, pin, plan, life)

template <class Place> awaitable<void> write(Place in, boost::json::value line) {
    std::string const key(line.at(2).as_string());
    auto const fill = [&](patron& p) {
        for (auto const& [name, value] : line.at(3).as_object()) {
            if (name == "email") p.email = value.as_string().c_str();
            if (name == "age") p.age = int(value.as_int64());
            if (name == "pin") p.pin = value.as_string().c_str();
            if (name == "plan") p.plan = value.as_string().c_str();
        }
    };
    if (line.at(1) == "create") {
        co_await in.template create<patron>(key, fill);
        co_return;
    }
    auto const found = co_await in.template get<patron>(key);
    if (line.at(1) == "update")
        co_await in.update(found, fill);
    else if constexpr (std::same_as<Place, sharded>)
        co_await in.erase(found);
    else
        found.erase();
}

awaitable<void> start(node& n, gateway& web) {
    co_await n.start();
    web.start();
    std::cout << n.address() << ' ' << web.address() << '\n' << std::flush;
}

void serve() {
    boost::asio::io_context io;
    node n{io.get_executor(), options().data("c.db").listen("127.0.0.1:0")};
    gateway web(n, gateway_options().listen("127.0.0.1:0"));
    auto const spread = n.sharded("spread", shard_options().shards(8).copies(1));
    std::map<std::string, space> const spaces{{"main", n.space("main")}, {"named", n.space("named")}};
    spread.declare<patron>();
    for (auto const& [name, one] : spaces) one.declare<patron>();
    auto const keeps_running = boost::asio::make_work_guard(io);
    std::jthread const thread([&] { io.run(); });
    auto const run = [&](awaitable<void> work) {
        boost::asio::co_spawn(io, std::move(work), boost::asio::use_future).get();
    };
    run(start(n, web));
    for (std::string text; std::getline(std::cin, text); std::cout << '\n' << std::flush) try {
            auto const line = boost::json::parse(text);
            run(line.at(0) == "spread" ? write(spread, line) : write(spaces.at(line.at(0).as_string().c_str()), line));
        } catch (boost::system::system_error const& e) { std::cout << e.what(); }
    io.stop();
}
} // namespace writer

int main() try { writer::serve(); } catch (std::exception const& e) {
    std::cerr << e.what() << '\n';
    return 1;
}
