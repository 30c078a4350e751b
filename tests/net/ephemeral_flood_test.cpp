// Ephemeral values reach every node of any connected graph of tables. After that, nothing more is sent.
#include "ephemeral_values.hpp"
#include <deque>
#include <gtest/gtest.h>
#include <random>

namespace dunlin {
namespace {

/// Several tables, over links that deliver in order.
struct flood {
    struct wire {
        std::size_t a, b;
        bool open = true;
    };
    std::vector<std::unique_ptr<ephemeral_table>> all;
    std::vector<wire> wires;
    // The messages in transit. The key is the index of the sending table, and that of the receiving table.
    std::map<std::pair<std::size_t, std::size_t>, std::deque<word::ephemerals>> on_way;
    std::size_t words = 0, carried = 0;

    explicit flood(std::size_t n) {
        for (std::size_t i = 0; i < n; ++i) all.push_back(std::make_unique<ephemeral_table>());
    }
    static peer_number number(std::size_t i) { return peer_number(i + 1); }
    void link(std::size_t a, std::size_t b) {
        wires.push_back({a, b});
        all[a]->peer_up(number(b), some_node(std::uint8_t(b + 1)));
        all[b]->peer_up(number(a), some_node(std::uint8_t(a + 1)));
    }
    void cut(std::size_t w) {
        auto [a, b, open] = wires[w];
        wires.erase(wires.begin() + std::ptrdiff_t(w));
        all[a]->peer_down(number(b));
        all[b]->peer_down(number(a));
        on_way.erase({a, b});
        on_way.erase({b, a});
    }
    /// Each table sends its next message on every link that has something to send.
    void speak() {
        for (std::size_t i = 0; i < all.size(); ++i)
            for (auto p : all[i]->wanting())
                if (auto w = all[i]->next(p)) {
                    ++words;
                    carried += w->list.size();
                    on_way[{i, p - 1}].push_back(std::move(*w));
                }
    }
    bool hear_one(std::mt19937_64& random) {
        std::vector<std::pair<std::size_t, std::size_t>> some;
        for (auto& [way, queue] : on_way)
            if (!queue.empty()) some.push_back(way);
        if (some.empty()) return false;
        auto way = some[random() % some.size()];
        auto w = std::move(on_way[way].front());
        on_way[way].pop_front();
        auto& t = *all[way.second];
        t.note_sender(number(way.first), w);
        for (auto& c : w.list) take(t, c, number(way.first));
        return true;
    }
    void settle(std::mt19937_64& random) {
        for (int quiet = 0; quiet < 3; ++quiet) {
            for (speak(); hear_one(random); speak()) ASSERT_LT(words, 100'000u) << "it does not come to an end";
            for (auto& t : all) t->tick();
        }
    }
};
} // namespace

TEST(ephemeral_table, come_to_all_and_to_an_end_over_any_links) {
    for (std::uint64_t seed = 1; seed <= 200; ++seed) {
        std::mt19937_64 random(seed);
        flood f(2 + random() % 5);
        auto n = f.all.size();
        for (std::size_t i = 1; i < n; ++i) f.link(random() % i, i); // a spanning tree; more links are added below
        std::uint64_t stamp = 0;
        for (int step = 0; step < 150; ++step) {
            switch (random() % 8) {
            case 0:
                f.speak();
                break;
            case 1: {
                auto a = random() % n, b = random() % n;
                bool linked = a == b;
                for (auto& w : f.wires) linked |= (w.a == a && w.b == b) || (w.a == b && w.b == a);
                if (!linked) f.link(a, b);
                break;
            }
            case 2:
                if (f.wires.size() > n) f.cut(f.wires.size() - 1); // never a link of the spanning tree
                break;
            case 3:
                f.all[random() % n]->tick();
                break;
            case 4:
            case 5:
                f.speak();
                f.hear_one(random);
                break;
            default: {
                auto i = random() % n;
                auto key = std::string(1, char('a' + random() % 3));
                auto field = std::uint32_t(random() % 6 ? 1 + random() % 2 : 0);
                ++stamp;
                if (field)
                    take(*f.all[i], said(key, field, stamp, std::uint8_t(i + 1), std::to_string(stamp)));
                else
                    take(*f.all[i], taken_back(key, 0, stamp, std::uint8_t(i + 1)));
            }
            }
        }
        f.settle(random);
        for (auto& t : f.all) ASSERT_EQ(content(*t), content(*f.all[0])) << "seed " << seed;
        auto before = f.words;
        f.settle(random);
        EXPECT_EQ(f.words, before) << "seed " << seed << ": then there is silence";
    }
}

TEST(ephemeral_table, in_a_full_mesh_are_told_by_the_writer_alone) {
    std::mt19937_64 random(3);
    flood f(5);
    for (std::size_t i = 0; i < 5; ++i)
        for (std::size_t k = 0; k < i; ++k) f.link(i, k);
    take(*f.all[0], said("a", 1, 1, 1, "x"));
    f.settle(random);
    auto before = f.carried;
    for (std::uint64_t k = 2; k <= 61; ++k) {
        take(*f.all[0], said("a", 1, k, 1, "x"));
        for (f.speak(); f.hear_one(random); f.speak()) {}
    }
    EXPECT_EQ(f.carried - before, 4u * 60);
    f.settle(random);
    EXPECT_LE(f.carried - before, 4u * 60 + 12) << "and once more for whom it may have missed";
}

} // namespace dunlin
