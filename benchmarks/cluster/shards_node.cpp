// A node with a sharded space of counters, for `./run bench cluster shards`. Besides the gateway it has these pages:
//
//   /rests     true if each shard has three copies, and none moves
//   /own       the counters below 1,000 whose first holder this node is
//   /latency   the median time in microseconds of a call that adds to a counter at another node
//   /fill      makes 20,000 players
//   /top, /team   runs 200 queries for the ten best players, or for ten of one team
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>
#include <dunlin/dunlin.hpp>
#include <dunlin/lib/gateway/gateway.hpp>
#include <iostream>

namespace shards_node {
using dunlin::awaitable;

struct tally {
    dunlin::counter n;
};
DUNLIN_OBJECT_AS("counter", tally, n)

struct player {
    dunlin::indexed<dunlin::counter> score;
    dunlin::indexed<dunlin::latest<int>> team;
};
DUNLIN_OBJECT(player, score, team)

constexpr int counters = 1000, players = 20'000, teams = 1000, queries = 200;

awaitable<void> make_player(dunlin::space here, std::string key, int number) {
    dunlin::ref<player> p = co_await here.open<player>(key);
    p->score += number;
    p->team = number % teams;
}

/// The page has the number of right answers.
template <class Query> awaitable<void> repeat(Query query, std::size_t total, dunlin::gateway_page& a) {
    int right = 0;
    for (int k = 0; k < queries; ++k) {
        auto const rows = co_await query.read();
        right += rows.size() == 10 && rows.total() == total;
    }
    a.body = std::to_string(right);
}

awaitable<void> add_one(dunlin::space here, std::string key) {
    dunlin::ref<tally> t = co_await here.open<tally>(key);
    t->n += 1;
}

class service {
    dunlin::node node_;
    dunlin::gateway web_{node_, dunlin::gateway_options().listen("127.0.0.1:0").anonymous().requests_max(10'000'000)};
    dunlin::sharded counters_ = node_.sharded("counters");
    dunlin::shard_function<void> add_ = counters_.function("add", add_one);
    dunlin::shard_function<void, int> make_ = counters_.function("make", make_player);

    awaitable<void> fill() const {
        for (int k = 1; k <= players; ++k) co_await make_(std::to_string(k), k);
    }

    awaitable<void> time_calls(dunlin::gateway_page& a) const {
        std::vector<std::chrono::duration<double, std::micro>> times;
        for (int k = 0; k < 10 * counters; ++k) {
            auto const key = "timed " + std::to_string(k % counters);
            if (std::ranges::count(counters_.holders(key), node_.id())) continue;
            auto const begun = std::chrono::steady_clock::now();
            co_await add_(key);
            times.emplace_back(std::chrono::steady_clock::now() - begun);
        }
        std::ranges::sort(times);
        a.body = std::to_string(times.at(times.size() / 2).count());
    }

public:
    explicit service(boost::asio::io_context& io) : node_(io.get_executor(), dunlin::options::from_env()) {}

    awaitable<void> start() {
        counters_.declare<tally, player>();
        co_await node_.start();
        web_.page("/rests", [this](dunlin::gateway_page& a) {
            auto const rests = [](auto const& s) { return s.answering == 3 && s.waits_for.empty(); };
            a.body = std::ranges::all_of(counters_.stats().shards, rests) ? "true" : "false";
        });
        web_.page("/own", [this](dunlin::gateway_page& a) {
            for (int k = 0; k < counters; ++k)
                if (counters_.holders(std::to_string(k)).at(0) == node_.id()) a.body += std::to_string(k) + " ";
        });
        web_.page("/latency", [this](auto const&, dunlin::gateway_page& a) { return time_calls(a); });
        web_.page("/fill", [this](auto const&, dunlin::gateway_page&) { return fill(); });
        web_.page("/top", [this](auto const&, dunlin::gateway_page& a) {
            return repeat(counters_.all<player>().order_by(&player::score, dunlin::descending).limit(10), players, a);
        });
        web_.page("/team", [this](auto const&, dunlin::gateway_page& a) {
            return repeat(counters_.all<player>().where(&player::team, 7).limit(10), players / teams, a);
        });
        web_.start();
        std::cout << web_.address() << " " << node_.address() << std::endl;
    }
};
} // namespace shards_node

int main() {
    try {
        boost::asio::io_context io{1};
        shards_node::service service(io);
        boost::asio::co_spawn(io, service.start(), [](std::exception_ptr const& e) {
            if (e) std::rethrow_exception(e);
        });
        io.run();
        return 0;
    } catch (std::exception const& e) { std::cerr << "shards_node: " << e.what() << "\n"; }
    return 1;
}
