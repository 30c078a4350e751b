// The C++ node for test_cluster.py. It writes a field of each type into the object "c++". When the Python node has
// written the object "python", it checks that with its own types, and reports what differs.
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <dunlin/dunlin.hpp>
#include <iostream>

namespace peer {
using namespace dunlin;
using namespace std::chrono_literals;
using moment = std::chrono::sys_time<std::chrono::nanoseconds>;

struct place {
    std::string name;
    double height = 0;
    std::optional<int> floor;
    std::vector<std::string> doors;
    bool operator==(place const&) const = default;
};
BOOST_DESCRIBE_STRUCT(place, (), (name, height, floor, doors))

struct line {
    latest<std::string> sku;
    counter count;
};
DUNLIN_OBJECT(line, sku, count)

struct sample {
    indexed<counter> visits;
    latest<std::string> title;
    latest<int> level;
    latest<std::uint64_t> size;
    latest<double> weight;
    latest<bool> is_open;
    latest<std::vector<std::uint8_t>> blob;
    latest<moment> born;
    latest<place> home;
    maximum<int> best;
    minimum<double> fastest;
    flag done;
    set<std::string> tags;
    map<std::string, counter> likes;
    map<int, line> lines;
    list<int> numbers;
    list<line> rows;
    text body;
    expiry expires;
};
DUNLIN_OBJECT(sample, visits, title, level, size, weight, is_open, blob, born, home, best, fastest, done, tags, likes,
              lines, numbers, rows, body, expires)

struct shelf {
    bounded_counter stock;
    latest<std::string> verdict;
};
DUNLIN_OBJECT(shelf, stock, verdict)

void fill(sample& s) {
    s.visits += 3;
    s.title = "Grüße";
    s.level = -7;
    s.size = std::uint64_t(1) << 63;
    s.weight = 1.5;
    s.is_open = true;
    s.blob = std::vector<std::uint8_t>{0, 255};
    s.born = moment(1'000'000'000s);
    s.home = place{"tower", 2.5, 4, {"east", "west"}};
    s.best.raise(9);
    s.fastest.lower(0.25);
    s.tags.insert("new");
    s.likes["ada"] += 2;
    s.lines[5]->sku = "nail";
    s.lines[5]->count += 6;
    s.numbers.push_back(2);
    s.numbers.push_back(1);
    s.rows.push_back().sku = "screw";
    s.body = "a 🐦 flies";
    s.expires(1h);
    s.done.enable();
}

awaitable<std::int64_t> add(space here, std::string key, int amount) {
    auto const l = co_await here.open<line>(key);
    l->count += amount;
    co_return l->count.value();
}

awaitable<void> meet(node& n) {
    auto const lines = n.sharded("lines", shard_options().shards(8).copies(1));
    auto const add_anywhere = lines.function("add", add);
    auto const own = co_await n.open<sample>("c++");
    auto const theirs = co_await n.open<sample>("python");
    auto const shared = co_await n.open<shelf>("shelf");
    auto changes = theirs.watch();
    fill(*own);
    shared->stock.deposit(10);
    std::cout << n.address() << std::endl;
    while (!theirs->done.value()) co_await changes.next();
    for (int k = 0; k < 20; ++k) co_await add_anywhere(std::to_string(k), 100);
    bool const is_same = theirs->visits.value() == 3 && theirs->home.value() == own->home.value() &&
                         theirs->born.value() == own->born.value() && theirs->body.str() == own->body.str();
    shared->verdict = is_same ? "same" : "different: " + theirs.json();
    boost::asio::steady_timer pause(n.executor());
    for (int k = 0;; ++k) { // until a shard has moved to Python, and beyond
        co_await add_anywhere("call " + std::to_string(k), 1);
        pause.expires_after(10ms);
        co_await pause.async_wait(boost::asio::deferred);
    }
}
} // namespace peer

int main() {
    try {
        boost::asio::io_context io;
        dunlin::node node{io.get_executor(), dunlin::options::from_env()};
        boost::asio::co_spawn(io, peer::meet(node), [](std::exception_ptr const& e) {
            if (e) std::rethrow_exception(e);
        });
        io.run();
    } catch (std::exception const& e) { std::cerr << e.what() << "\n"; }
    return 1;
}
