// A small change of a large text or list writes little to the disk, also while other changes fill the log.
#include "cluster_fixture.hpp"
#include <dunlin/crdt/list.hpp>
#include <dunlin/crdt/text.hpp>
#include <random>

namespace large_sequence_test {
using namespace clusters;

struct tome {
    dunlin::text letters;
    dunlin::list<std::string> words;
};
DUNLIN_OBJECT(tome, letters, words)

template <class F> void with_tome(cluster& c, F f) {
    c.run(0, [f](dunlin::node& n) -> awaitable<void> {
        dunlin::ref<tome> t = co_await n.open<tome>("t");
        f(*t);
        auto r = n.seal();
        co_await r.saved();
    });
}

/// Random letters that do not compress to half of their size.
std::string noise(std::mt19937& next, std::size_t size) {
    std::string all(size, ' ');
    for (auto& letter : all) letter = char('0' + next() % 64);
    return all;
}

/// Calls `add_a_megabyte` ten times. Then checks that ten calls of `add_one` write fewer bytes than the object's size.
template <class F, class G> void expect_small_writes(F add_a_megabyte, G add_one, std::size_t size_at_the_end) {
    cluster c(1, seed(66), [](std::size_t, dunlin::options& o) { o.log_budget(64 << 10).memory(256 << 20); });
    auto change_and_fill_the_log = [&] {
        with_tome(c, add_one);
        change(c, 0, "other", [](player& p) { p.name = std::string(40'000, 'o'); }, true);
        c.advance(5s);
    };
    for (int k = 0; k < 10; ++k) with_tome(c, add_a_megabyte);
    for (int k = 0; k < 3; ++k) change_and_fill_the_log();
    auto before = c.disk(0).counts.written_bytes;
    for (int k = 0; k < 10; ++k) change_and_fill_the_log();
    EXPECT_LT(c.disk(0).counts.written_bytes - before, 5'000'000u);
    c.crash(0);
    c.restart(0);
    with_tome(c, [&](tome& t) { EXPECT_EQ(t.letters.size() + t.words.size(), size_at_the_end); });
}

TEST(heavy_large_sequence, a_letter_does_not_rewrite_a_text_of_10_MB) {
    std::mt19937 next(1);
    expect_small_writes([&](tome& t) { t.letters.append(noise(next, 1'000'000)); },
                        [&](tome& t) { t.letters.insert(next() % t.letters.size(), "x"); }, 10'000'013);
}

TEST(heavy_large_sequence, an_element_does_not_rewrite_a_list_of_a_million) {
    std::mt19937 next(1);
    auto add_many = [&](tome& t) {
        for (int k = 0; k < 100'000; ++k) t.words.push_back(noise(next, 10));
    };
    expect_small_writes(add_many, [&](tome& t) { t.words.insert(next() % t.words.size(), "x"); }, 1'000'013);
}

} // namespace large_sequence_test
