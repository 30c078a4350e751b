// The C++ caller of test_equal_writes.py. It prints the addresses of its node and of its gateway. Then it makes the
// request of each input line, [type, space, action, key, values], and prints its error, or an empty line.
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

struct patron_fields {
    with_rules<unique<std::string>, "required, max_length 8"> email;
    with_rules<latest<int>, "min 0, max 150"> age;
    with_rules<latest<std::string>, "secret, max_length 4"> pin;
    with_rules<latest<std::optional<std::string>>, "choices(basic, gold)"> plan;
};
struct patron : patron_fields {
    erase_wins life;
};
DUNLIN_OBJECT(patron, email, age, pin, plan, life)
struct strict_patron : patron_fields {
    transactional life;
};
DUNLIN_OBJECT(strict_patron, email, age, pin, plan, life)

template <class T, class Place> awaitable<void> write(Place in, boost::json::value line) {
    std::string const key(line.at(3).as_string());
    auto const fill = [&](T& p) {
        for (auto const& [name, value] : line.at(4).as_object()) {
            if (name == "email") p.email = value.as_string().c_str();
            if (name == "age") p.age = int(value.as_int64());
            if (name == "pin") p.pin = value.as_string().c_str();
            if (name == "plan") p.plan = value.as_string().c_str();
        }
    };
    if (line.at(2) == "create") {
        co_await in.template create<T>(key, fill);
        co_return;
    }
    auto const found = co_await in.template get<T>(key);
    if (line.at(2) == "update")
        co_await in.update(found, fill);
    else
        co_await in.erase(found);
}

template <class Place> awaitable<void> write_in(Place const& in, boost::json::value const& line) {
    return line.at(0) == "patron" ? write<patron>(in, line) : write<strict_patron>(in, line);
}

awaitable<void> start(node& n, gateway& web) {
    co_await n.start();
    web.start();
    std::cout << n.address() << ' ' << web.address() << '\n' << std::flush;
}

void serve() {
    boost::asio::io_context io;
    node n{io.get_executor(), options().data("c.db").listen("127.0.0.1:0")};
    gateway web(n, gateway_options().listen("127.0.0.1:0").anonymous());
    auto const spread = n.sharded("spread", shard_options().shards(8).copies(1));
    std::map<std::string, space> const spaces{{"main", n.space("main")}, {"named", n.space("named")}};
    spread.declare<patron, strict_patron>();
    for (auto const& [name, one] : spaces) one.declare<patron, strict_patron>();
    auto const keeps_running = boost::asio::make_work_guard(io);
    std::jthread const thread([&] { io.run(); });
    auto const run = [&](awaitable<void> work) {
        boost::asio::co_spawn(io, std::move(work), boost::asio::use_future).get();
    };
    run(start(n, web));
    for (std::string text; std::getline(std::cin, text); std::cout << '\n' << std::flush) try {
            auto const line = boost::json::parse(text);
            std::string const space(line.at(1).as_string());
            run(space == "spread" ? write_in(spread, line) : write_in(spaces.at(space), line));
        } catch (boost::system::system_error const& e) { std::cout << e.what(); }
    io.stop();
}
} // namespace writer

int main() try { writer::serve(); } catch (std::exception const& e) {
    std::cerr << e.what() << '\n';
    return 1;
}
