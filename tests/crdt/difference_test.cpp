#include <dunlin/crdt/bytes/value.hpp>
#include <dunlin/crdt/sequence/difference.hpp>
#include <gtest/gtest.h>
#include <random>

namespace differences {
namespace {
using namespace dunlin::sequence;
using items = std::vector<std::string_view>;

template <class Sequence>
Sequence applied(Sequence before, Sequence const& after, std::vector<replacement> const& all) {
    auto const at = [](auto& of, std::size_t k) { return of.begin() + std::ptrdiff_t(k); };
    for (auto const& one : all) {
        before.erase(at(before, one.new_from), at(before, one.new_from + one.to - one.from));
        before.insert(at(before, one.new_from), at(after, one.new_from), at(after, one.new_to));
    }
    return before;
}

std::size_t size_of(std::vector<replacement> const& all) {
    std::size_t sum = 0;
    for (auto const& one : all) sum += one.to - one.from + one.new_to - one.new_from;
    return sum;
}

std::size_t least_edits(items const& a, items const& b) {
    std::vector common(a.size() + 1, std::vector<std::size_t>(b.size() + 1));
    for (std::size_t x = 0; x < a.size(); ++x)
        for (std::size_t y = 0; y < b.size(); ++y)
            common[x + 1][y + 1] = a[x] == b[y] ? common[x][y] + 1 : std::max(common[x][y + 1], common[x + 1][y]);
    return a.size() + b.size() - 2 * common.back().back();
}

items random_items(std::mt19937& chance, std::size_t count) {
    static items const words{"a", "b", "ab", " ", "\n", "é", "è", "語", "誤", "😀", "😁"};
    items all;
    while (all.size() < count) all.push_back(words[chance() % words.size()]);
    return all;
}

TEST(a_difference, is_the_shortest) {
    std::mt19937 chance(1); // NOLINT(cert-msc32-c, cert-msc51-cpp)
    for (int k = 0; k < 2000; ++k) {
        auto const before = random_items(chance, chance() % 30), after = random_items(chance, chance() % 30);
        auto const found = difference(before, after);
        ASSERT_EQ(applied(before, after, found), after);
        ASSERT_EQ(size_of(found), least_edits(before, after));
    }
}

TEST(a_difference, of_texts_keeps_code_points_whole) {
    std::mt19937 chance(2); // NOLINT(cert-msc32-c, cert-msc51-cpp)
    for (int k = 0; k < 5000; ++k) {
        std::string before, after;
        for (auto* const text : {&before, &after})
            for (auto const one : random_items(chance, chance() % 12)) *text += one;
        auto const found = difference_of_texts(before, after);
        ASSERT_EQ(applied(before, after, found), after);
        for (auto const& one : found)
            ASSERT_TRUE(dunlin::is_utf8(before.substr(one.from, one.to - one.from)) &&
                        dunlin::is_utf8(after.substr(one.new_from, one.new_to - one.new_from)));
    }
}

TEST(a_difference, stays_small_for_thousands_of_edits_and_is_right_for_any) {
    std::string before, after;
    for (int k = 0; k < 20'000; ++k) {
        before += "line " + std::to_string(k) + " for Jon\n";
        after += (k == 500 ? std::string(2000, '\n') : "") + "line " + std::to_string(k) + " for John\n";
    }
    auto const found = difference_of_texts(before, after);
    EXPECT_EQ(applied(before, after, found), after);
    EXPECT_LT(size_of(found), 22'100u);

    std::mt19937 chance(3); // NOLINT(cert-msc32-c, cert-msc51-cpp)
    auto const one = random_items(chance, 50'000), other = random_items(chance, 40'000);
    EXPECT_EQ(applied(one, other, difference(one, other)), other);
}

} // namespace
} // namespace differences
