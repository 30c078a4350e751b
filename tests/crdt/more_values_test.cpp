// Values that are stored as another kind: float as a double, time as an integer, lists as bytes.
#include "rig.hpp"
#include <boost/describe/class.hpp>
#include <boost/json/value.hpp>
#include <cmath>
#include <dunlin/crdt/json/json_text.hpp>
#include <gtest/gtest.h>
#include <random>

namespace more_values_test {
using namespace dunlin;
using time_point = std::chrono::sys_time<std::chrono::nanoseconds>; // a time of the system clock

template <class T> std::string bytes_of(T const& x) {
    encoder out;
    value_codec<T>::put(out, x);
    return out.take();
}
template <class T> void comes_back(T const& x) {
    auto bytes = bytes_of(x);
    ASSERT_TRUE(check_value(value_codec<T>::kind, bytes));
    T y{};
    EXPECT_EQ(value_codec<T>::get(bytes, y), fit::exact);
    EXPECT_EQ(bytes_of(y), bytes);
    if (x == x) { EXPECT_EQ(y, x); }
}
template <class T> std::string shown(T const& x) {
    boost::json::value out;
    value_to_json(value_codec<T>::kind, bytes_of(x), out);
    return json_text(out);
}

struct tag {
    std::string name;
    std::vector<float> weights;
    bool operator==(tag const&) const = default;
};
BOOST_DESCRIBE_STRUCT(tag, (), (name, weights))
struct tree {
    std::vector<tree> below;
};
BOOST_DESCRIBE_STRUCT(tree, (), (below))

TEST(more_values, every_float_comes_back) {
    using limits = std::numeric_limits<float>;
    for (float x : {0.0f, -0.0f, 0.1f, -1.5f, limits::max(), limits::lowest(), limits::min(), limits::denorm_min(),
                    limits::infinity(), -limits::infinity(), limits::quiet_NaN()})
        comes_back(x);
    EXPECT_TRUE(std::signbit([] {
        float x = 1;
        value_codec<float>::get(bytes_of(-0.0f), x);
        return x;
    }()));
    std::mt19937 chance(1);
    float last = 0;
    for (int n = 0; n < 50'000; ++n, last = std::nextafter(last, 1.0f) + last / 100)
        if (auto x = std::bit_cast<float>(std::uint32_t(chance())); std::isfinite(x)) {
            comes_back(x);
            auto next = std::nextafter(x, limits::infinity());
            ASSERT_LT(bytes_of(x), bytes_of(next)) << x;
        }
}

TEST(more_values, a_float_is_the_double_with_the_same_digits) {
    EXPECT_EQ(bytes_of(0.1f), bytes_of(0.1));
    EXPECT_EQ(shown(0.1f), "0.1");
    EXPECT_EQ(shown(std::numeric_limits<float>::quiet_NaN()), "\"NaN\"");
    float x = 0;
    EXPECT_EQ(value_codec<float>::get(bytes_of(1e300), x), fit::nearest);
    EXPECT_EQ(x, std::numeric_limits<float>::max());
    EXPECT_EQ(value_codec<float>::get(bytes_of(0.1 + 1e-17 * 4), x), fit::nearest);
    EXPECT_EQ(value_codec<float>::get("1234567", x), fit::none);
}

TEST(more_values, a_time_point_is_exact) {
    using namespace std::chrono;
    for (auto t : {time_point(), time_point(nanoseconds(-1)), time_point::min(), time_point::max(),
                   time_point(sys_days(2026y / 12 / 18) + 1ns)})
        comes_back(t);
    EXPECT_EQ(shown(time_point(1s)), "1000000000");
    EXPECT_LT(bytes_of(time_point(-1s)), bytes_of(time_point(1s)));
}

TEST(more_values, time_points_of_all_units_are_stored_in_one) {
    using namespace std::chrono;
    comes_back(sys_time<microseconds>(-1us)); // the resolution of system_clock in libc++
    comes_back(sys_seconds(5s));
    comes_back(sys_days(2026y / 12 / 18));
    EXPECT_EQ(bytes_of(sys_seconds(5s)), bytes_of(time_point(5s)));
    sys_seconds whole;
    EXPECT_EQ(value_codec<sys_seconds>::get(bytes_of(time_point(1500ms)), whole), fit::nearest);
    EXPECT_EQ(whole, sys_seconds(1s));
    EXPECT_EQ(value_codec<sys_seconds>::get(bytes_of(sys_seconds::max()), whole), fit::exact);
    EXPECT_EQ(floor<days>(whole), sys_days(2262y / 4 / 11)) << "the last that there is";

    using in_32_bits = sys_time<duration<std::int32_t>>;
    in_32_bits narrow;
    EXPECT_EQ(value_codec<in_32_bits>::get(bytes_of(sys_seconds(5'000'000'000s)), narrow), fit::nearest)
        << "else the bytes of the other program would be lost";
    EXPECT_EQ(narrow, in_32_bits::max());
    EXPECT_EQ(value_codec<in_32_bits>::get(bytes_of(sys_seconds(-5'000'000'000s)), narrow), fit::nearest);
    EXPECT_EQ(narrow, in_32_bits::min());
}

TEST(more_values, lists_come_back) {
    comes_back(std::vector<int>());
    comes_back(std::vector<int>{1, -2, 1 << 30});
    comes_back(std::vector<bool>{true, false, true});
    comes_back(std::vector<std::string>{"", "two", std::string("\0\xff", 2)});
    comes_back(std::vector<std::vector<double>>{{}, {0.5, -0.0}, {}});
    comes_back(std::vector<std::optional<int>>{std::nullopt, 3});
    comes_back(std::vector<tag>{{"a", {0.1f}}, {}});
    comes_back(std::vector<std::byte>{std::byte(0), std::byte(255)});
    EXPECT_EQ(bytes_of(std::vector<std::byte>{std::byte(7)}), "\7") << "raw, as std::uint8_t";
}

TEST(more_values, lists_are_lists_in_json) {
    EXPECT_EQ(shown(std::vector<int>()), "[]");
    EXPECT_EQ(shown(std::vector<std::vector<double>>{{0.5}, {}}), "[[0.5],[]]");
    EXPECT_EQ(shown(std::vector<tag>{{"a", {0.1f}}}), R"([{"name":"a","weights":[0.1]}])");
    EXPECT_EQ(shown(std::vector<std::uint8_t>{0xFF, '[', 0xFF, ']', 'i', 0xFF}), R"({"$bytes":"/1v/XWn/"})")
        << "no integer follows";
}

TEST(more_values, bytes_that_are_no_list_of_this_type_read_as_an_empty_one) {
    std::vector<int> x{1};
    for (auto& bad :
         {std::string(), std::string("x"), std::string("\xFF[\xFF"), bytes_of(std::vector<int>{1000}).substr(0, 6),
          bytes_of(std::vector<std::string>{"a"}), bytes_of(std::vector<std::uint8_t>{1, 2, 3})}) {
        x = {1};
        EXPECT_EQ(value_codec<std::vector<int>>::get(bad, x), fit::none);
        EXPECT_TRUE(x.empty());
    }
    std::vector<std::int8_t> narrow;
    EXPECT_EQ(value_codec<std::vector<std::int8_t>>::get(bytes_of(std::vector<int>{5, 1000}), narrow), fit::nearest);
    EXPECT_EQ(narrow, (std::vector<std::int8_t>{5, 127}));
}

TEST(more_values, damaged_lists_do_no_harm) {
    std::mt19937 chance(2);
    auto good = bytes_of(std::vector<tag>{{"ab", {0.1f, 2}}, {"c", {}}});
    for (int n = 0; n < 20'000; ++n) {
        auto bad = good;
        for (int k = 0; k < 3; ++k) bad[chance() % bad.size()] = char(chance());
        bad.resize(chance() % (bad.size() + 1));
        std::vector<tag> x;
        value_codec<std::vector<tag>>::get(bad, x);
        boost::json::value out;
        value_to_json('y', bad, out);
    }
}

TEST(more_values, lists_nested_without_end_are_refused) {
    tree deep;
    for (int n = 0; n < 10; ++n) deep = tree{{deep}};
    EXPECT_TRUE(value_fits(deep));
    for (int n = 0; n < 10; ++n) deep = tree{{deep}};
    EXPECT_FALSE(value_fits(deep));
    std::string bytes;
    for (int n = 0; n < 20'000; ++n) { // lists nested so deeply that recursion would overflow the stack
        encoder out;
        open_list(out, 'y');
        if (n) out.bytes(bytes);
        bytes = out.take();
    }
    std::vector<std::vector<int>> x;
    EXPECT_EQ((value_codec<std::vector<std::vector<int>>>::get(bytes, x)), fit::none);
    boost::json::value out;
    value_to_json('y', bytes, out);
    latest<tree> field;
    EXPECT_THROW(field = deep, boost::system::system_error);
}

struct all {
    latest<float> size;
    latest<time_point> born;
    latest<std::vector<std::string>> names;
    siblings<std::vector<int>> page;
    maximum<time_point> seen;
    minimum<float> least;
    set<float> sizes;
    set<std::vector<int>> paths;
    map<time_point, counter> by_time;
};
DUNLIN_OBJECT(all, size, born, names, page, seen, least, sizes, paths, by_time)
static_assert(!ordered_value<std::vector<int>> && ordered_value<std::vector<std::byte>>);

TEST(more_values, replicas_agree_on_them) {
    rig::replica a(rig::writer(1), {&struct_of<all>()}), b(rig::writer(2), {&struct_of<all>()});
    auto& x = a.get<all>();
    x.size = 1.8f;
    x.born = time_point(std::chrono::seconds(5));
    x.names = std::vector<std::string>{"a", "b"};
    x.page = std::vector<int>{1};
    x.seen.raise(time_point(std::chrono::seconds(7)));
    x.least.lower(-0.5f);
    x.sizes.insert(0.1f);
    x.paths.insert({1, 2});
    x.by_time[time_point()] += 1;
    b.absorb(*a.seal());
    auto& y = b.get<all>();
    EXPECT_EQ(y.size.value(), 1.8f);
    EXPECT_EQ(y.names.value(), (std::vector<std::string>{"a", "b"}));
    EXPECT_TRUE(y.paths.contains({1, 2}));
    EXPECT_TRUE(y.sizes.contains(0.1f));
    EXPECT_EQ(b.save(), a.save());
    EXPECT_EQ(json_text(b.json()),
              R"({"size":1.8,"born":5000000000,"names":["a","b"],"page":[[1]],"seen":7000000000,"least":-0.5,)"
              R"("sizes":[0.1],"paths":[[1,2]],"by_time":{"0":1}})");
}
} // namespace more_values_test
