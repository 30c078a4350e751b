// The players of queries.py from C++: players FILE open|create COUNT. It has two indexes, and saves every 1,000.
// After each tenth, it prints the CPU time in seconds and the bytes that it has written so far. players.lua does the
// same.
#include <ctime>
#include <dunlin/dunlin.hpp>
#include <fstream>
#include <iostream>
#include <ranges>

namespace {

struct player {
    dunlin::latest<std::string> name;
    dunlin::indexed<dunlin::latest<std::string>> city;
    dunlin::indexed<dunlin::latest<std::int64_t>> score;
};
DUNLIN_OBJECT(player, name, city, score)

void print_costs() {
    std::string word;
    std::ifstream("/proc/self/io") >> word >> word >> word >> word;
    std::cout << double(std::clock()) / CLOCKS_PER_SEC << ' ' << word << '\n';
}

void fill(player& p, std::int64_t k) {
    p.name = "player number " + std::to_string(k);
    p.city = "city" + std::to_string(k % 1000);
    p.score = k * 7919 % 100'000'007 + 1;
}

std::string key_of(std::int64_t k) { return std::to_string(100'000'000 + k).replace(0, 1, "p"); }

boost::asio::awaitable<void> create(dunlin::node& node, bool opens, std::int64_t count) {
    constexpr std::int64_t saved_every = 1000;
    auto const all = node.all<player>();
    auto const best = all.order_by(&player::score);
    auto const in_city = all.where(&player::city, "city1");
    co_await best.read();
    co_await in_city.count();
    for (std::int64_t first = 0; first < count; first += saved_every) {
        if (first % (count / 10) == 0) print_costs();
        if (!opens) co_await all.create_many(std::views::iota(first, first + saved_every), fill, key_of);
        for (auto k = first; opens && k < first + saved_every; ++k) {
            auto const key = key_of(k);
            dunlin::ref<player> const p = co_await node.open<player>(key);
            fill(*p, k);
        }
        co_await node.seal().saved();
    }
    auto const found = co_await in_city.count();
    if (std::int64_t(found) != count / 1000) throw std::runtime_error("the index is wrong");
}

} // namespace

int main(int argc, char** argv) try {
    if (argc != 4) throw std::runtime_error("usage: players FILE open|create COUNT");
    dunlin::threaded_node db(dunlin::options().data(argv[1]));
    db.run([&](dunlin::node& n) { return create(n, argv[2] == std::string_view("open"), std::stoll(argv[3])); });
    db.stop();
    print_costs();
} catch (std::exception const& e) {
    std::cerr << e.what() << '\n';
    return 1;
}
