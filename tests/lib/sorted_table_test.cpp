// A sorted table of the file is a map, through commits, full disks, restarts and purges.
#include "store_folder.hpp"
#include <dunlin/lib/sim/disk.hpp>
#include <dunlin/lib/store/sorted_table.hpp>

namespace sorted_table_test {
namespace {

using dunlin::commit_outcome;
using entries = std::vector<std::pair<std::string, std::uint64_t>>;

struct table_in_file {
    dunlin::sim::disk disk{"sorted", 1};
    dunlin::store_file file;
    std::optional<dunlin::sorted_table> table;
    std::size_t memory_bytes;

    explicit table_in_file(dunlin::thresholds const& thresholds, std::size_t memory = 1 << 20) : memory_bytes(memory) {
        dunlin::store_options with;
        with.path = "sorted.db";
        with.vfs = disk.vfs_name();
        with.thresholds = thresholds;
        EXPECT_FALSE(file.open(with));
        EXPECT_TRUE(change([&](dunlin::sorted_table& t) { t.create(); }));
    }
    dunlin::sorted_table& get() { return table ? *table : table.emplace(file, "sorted", memory_bytes); }
    void restart() {
        table.reset();
        EXPECT_EQ(get().open(), SQLITE_OK);
    }
    template <class F> bool change(F f) {
        file.begin(0);
        f(get());
        get().before_commit();
        bool const is_saved = file.commit().outcome == commit_outcome::ok;
        is_saved ? get().committed() : get().rolled_back();
        return is_saved;
    }
    entries read(dunlin::key_span const& span = {}, bool descending = false) {
        entries found;
        get().each(span, descending, [&](auto key, auto number) { return found.emplace_back(key, number), true; });
        return found;
    }
    std::uint64_t bytes_written() const { return disk.counts.written_bytes; }
};

std::string any_key(dunlin::sim::generator& draw) {
    std::string key(draw.happens(0.03) ? 500 : 0, 'l');
    for (auto n = draw.below(7); n; --n) key += std::array{'\0', 'a', 'b', '\xFF'}.at(draw.below(4));
    return key;
}

TEST(sorted_table, is_a_map) {
    for (std::uint64_t seed = 1; seed <= 30 && !HasFailure(); ++seed) {
        SCOPED_TRACE(seed);
        dunlin::sim::generator draw(seed, "sorted");
        table_in_file t({.block_bytes = 20 + draw.below(300), .journal_bytes = draw.below(500)}, draw.below(4000));
        std::map<std::string, std::uint64_t> right;
        for (int step = 0; step < 80; ++step) {
            auto next = right;
            if (draw.happens(0.1)) t.disk.add(dunlin::sim::disk_fault(dunlin::sim::on_write, 1).for_good().no_room());
            bool const is_saved = t.change([&](dunlin::sorted_table& table) {
                for (auto n = draw.below(60); n; --n) {
                    auto key = any_key(draw);
                    if (draw.happens(step / 20 % 2 ? 0.1 : 0.8)) {
                        table.put(key, next[key] = draw.below(1000));
                        continue;
                    }
                    if (auto const near = next.lower_bound(key); near != next.end() && n % 4) key = near->first;
                    table.erase(key);
                    next.erase(key);
                }
                if (draw.happens(0.05)) table.scrub();
                if (draw.happens(0.05)) table.prepare_stop();
            });
            t.disk.clear_faults();
            if (is_saved) right = next;
            if (draw.happens(0.2)) t.restart();
            ASSERT_EQ(t.read(), entries(right.begin(), right.end()));
            auto const least = any_key(draw), below = least + any_key(draw) + 'a';
            entries part(right.lower_bound(least), right.lower_bound(below));
            ASSERT_EQ(t.read({least, below}), part);
            std::ranges::reverse(part);
            ASSERT_EQ(t.read({least, below}, true), part);
            ASSERT_EQ(t.get().get(least), right.contains(least) ? std::optional(right.at(least)) : std::nullopt);
        }
    }
}

TEST(sorted_table, writes_no_more_for_a_change_when_it_is_ten_times_as_large) {
    table_in_file t({}, 16 << 20);
    dunlin::sim::generator draw(1, "growth");
    auto const bytes_of_a_change = [&](std::uint64_t changes) {
        auto const before = t.bytes_written();
        for (auto left = changes; left; left -= 1000) {
            t.change([&](dunlin::sorted_table& table) {
                for (int k = 0; k < 1000; ++k) table.put("key " + std::to_string(draw.below(1ULL << 60)), 0);
            });
            t.file.checkpoint();
        }
        return (t.bytes_written() - before) / changes;
    };
    bytes_of_a_change(5000);
    auto const small = bytes_of_a_change(10'000);
    bytes_of_a_change(35'000);
    EXPECT_LT(bytes_of_a_change(100'000), small * 3 / 2);
    EXPECT_LT(small, 600U);
}

TEST(sorted_table, with_many_keys_that_begin_alike_stores_that_beginning_seldom) {
    table_in_file t({});
    t.change([&](dunlin::sorted_table& table) {
        for (int k = 0; k < 500; ++k) table.put(std::string(10'000, 'v') + std::to_string(k), 0);
    });
    t.file.checkpoint();
    EXPECT_LT(t.disk.contents().files.at("sorted.db").size(), 200'000U);
}

} // namespace
} // namespace sorted_table_test
