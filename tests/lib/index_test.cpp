// Compares an index with a sorted vector, after random sequences of puts and erases.
#include <dunlin/crdt/type/type_ops.hpp>
#include <dunlin/lib/sim/random.hpp>
#include <dunlin/lib/space/core/index/index.hpp>
#include <gtest/gtest.h>
#include <map>

namespace {
using dunlin::index_range;
using dunlin::index_row;
using dunlin::object_index;

struct plain_index { // a slow but simple reference implementation
    struct row {
        std::string value;
        std::int64_t ends_ms;
        bool held;
    };
    std::map<std::string, row> rows;

    std::vector<index_row> range(index_range const& r) const {
        std::vector<index_row> all;
        for (auto& [key, x] : rows)
            if ((!r.from || x.value >= *r.from) && (!r.to || x.value <= *r.to)) all.push_back({key, x.value});
        std::sort(all.begin(), all.end(),
                  [](auto& a, auto& b) { return std::tie(a.value, a.key) < std::tie(b.value, b.key); });
        if (r.descending) std::reverse(all.begin(), all.end());
        return all;
    }
    void expect_same(object_index& x, index_range r) const {
        auto all = range(r);
        auto page = x.page(r);
        EXPECT_EQ(page.total, all.size());
        auto first = std::min(r.skip, all.size());
        EXPECT_EQ(page.first, first);
        std::vector<index_row> some(all.begin() + std::ptrdiff_t(first),
                                    all.begin() + std::ptrdiff_t(std::min(all.size(), first + r.limit)));
        EXPECT_EQ(page.rows, some);
        auto const passed = x.select(r);
        EXPECT_EQ(std::tie(passed.rows, passed.first, passed.total), std::tie(page.rows, page.first, page.total));
        auto const rank = [&](std::string const& key) {
            auto of_key = r;
            of_key.result = dunlin::index_result::rank;
            of_key.after = index_row{key, {}};
            auto const found = x.page(of_key);
            EXPECT_EQ(x.select(of_key).total, found.total);
            return found.total ? std::optional(found.first) : std::nullopt;
        };
        for (std::size_t k = 0; k < all.size(); ++k) EXPECT_EQ(rank(all[k].key), k);
        for (auto& [key, one] : rows) {
            bool in = std::any_of(all.begin(), all.end(), [&](auto& a) { return a.key == key; });
            EXPECT_EQ(rank(key).has_value(), in);
            EXPECT_EQ(x.is_held(key), one.held);
        }
    }
};

/// Makes the same random changes to an index and to the reference, and compares their answers.
class compared_index {
    dunlin::sim::generator& chance_;
    object_index index_;
    plain_index plain_;
    std::int64_t now_ = 0;

    std::string const& any_value() {
        static std::string const values[] = {"", "a", "ab", "b", std::string(40, 'c'), std::string("\0", 1), "\xFF"};
        return values[chance_.below(std::size(values))];
    }
    void erase(std::string const& key) {
        EXPECT_EQ(index_.erase(key), plain_.rows.contains(key));
        plain_.rows.erase(key);
    }
    void let_time_pass() {
        now_ += std::int64_t(chance_.below(5));
        for (auto& [ends, expired] : index_.expired(now_)) {
            EXPECT_EQ(ends, plain_.rows[expired].ends_ms);
            ASSERT_TRUE(plain_.rows.contains(expired) && plain_.rows[expired].ends_ms <= now_);
            EXPECT_EQ(index_.ends_surely(expired), !plain_.rows[expired].held);
            if (chance_.happens(0.5)) {
                index_.erase(expired);
                plain_.rows.erase(expired);
            } else {
                index_.forget_end(expired);
                plain_.rows[expired].ends_ms = dunlin::never_ms;
            }
        }
        for (auto& [one, r] : plain_.rows) EXPECT_GT(r.ends_ms, now_) << one;
    }
    void put(std::string const& key) {
        auto found = plain_.rows.find(key);
        auto value = any_value();
        auto ends = chance_.happens(0.3) ? now_ + 1 + std::int64_t(chance_.below(9)) : dunlin::never_ms;
        bool held = chance_.happens(0.5);
        EXPECT_EQ(index_.put(key, {{value}, {}, ends, !held}, held),
                  found == plain_.rows.end() || found->second.value != value);
        plain_.rows[key] = {value, ends, held};
    }

public:
    explicit compared_index(dunlin::sim::generator& source) : chance_(source) {}

    void change() {
        auto key = (chance_.happens(0.2) ? std::string(30, 'k') : "k") + std::to_string(chance_.below(20));
        switch (chance_.below(8)) {
        case 0:
            return erase(key);
        case 1:
            return let_time_pass();
        default:
            return put(key);
        }
    }
    void expect_same_pages() {
        EXPECT_EQ(index_.size(), plain_.rows.size());
        for (bool descending : {false, true})
            for (int k = 0; k < 10; ++k) {
                index_range r;
                r.descending = descending;
                r.skip = chance_.below(10);
                r.limit = chance_.below(12);
                if (chance_.happens(0.5)) r.from = any_value();
                if (chance_.happens(0.5)) r.to = any_value();
                plain_.expect_same(index_, r);
            }
    }
    void erase_all_and_expect_nothing_left() {
        while (!plain_.rows.empty()) {
            index_.erase(plain_.rows.begin()->first);
            plain_.rows.erase(plain_.rows.begin());
        }
        EXPECT_EQ(index_.bytes(), 0u);
        EXPECT_EQ(index_.first_end_ms(), dunlin::never_ms) << "nothing is left of who had a deadline";
    }
};
} // namespace

TEST(object_index, is_a_sorted_list_of_what_is_in_it) {
    dunlin::sim::generator chance(7, "index");
    for (int run = 0; run < 60; ++run) {
        compared_index x(chance);
        for (int k = 0; k < 60; ++k) ASSERT_NO_FATAL_FAILURE(x.change());
        x.expect_same_pages();
        x.erase_all_and_expect_nothing_left();
    }
}
