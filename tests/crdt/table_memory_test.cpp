// The memory use of sets and maps while they grow, and after most elements were erased.
#include "lone_object.hpp"

namespace table_memory_test {

struct shelf {
    dunlin::set<std::uint64_t> numbers;
    dunlin::map<std::uint64_t, dunlin::counter> counts;
    dunlin::map<std::uint64_t, dunlin::latest<int>> values;
};
DUNLIN_OBJECT(shelf, numbers, counts, values)

template <class Field> std::size_t heap_of(Field const& f) { return Field::of().heap_bytes(&f); }

TEST(table_memory, little_is_kept_in_reserve_at_any_size) {
    rig::lone_object<shelf> s;
    for (std::uint64_t n = 1; n <= 20'000; ++n) {
        s->numbers.insert(~n);
        s->counts[n] += 1;
        if (n % 1000) continue;
        s.seal(n);
        ASSERT_LE(heap_of(s->numbers), 39 * n);
        ASSERT_LE(heap_of(s->counts), 103 * n);
    }
}

TEST(table_memory, is_given_back_when_most_elements_are_erased) {
    rig::lone_object<shelf> s;
    for (std::uint64_t n = 0; n < 10'000; ++n) {
        s->numbers.insert(n);
        s->values[n] = 1;
    }
    s.seal(1);
    for (std::uint64_t n = 0; n < 10'000; ++n) {
        if (n % 100 == 0) continue;
        s->numbers.erase(n);
        s->values.erase(n);
    }
    s.seal(2);
    EXPECT_LE(heap_of(s->numbers), 100 * 150u);
    EXPECT_LE(heap_of(s->values), 100 * 220u);
    for (std::uint64_t n = 0; n < 10'000; ++n) {
        ASSERT_EQ(s->numbers.contains(n), n % 100 == 0);
        ASSERT_EQ(s->values.contains(n), n % 100 == 0);
    }
}

} // namespace table_memory_test
