// JSON numbers: written as people write them, and read back exactly.
#include <bit>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <boost/json/value.hpp>
#include <cmath>
#include <cstdlib>
#include <dunlin/crdt/json/json_text.hpp>
#include <gtest/gtest.h>
#include <limits>
#include <random>

namespace json_text_test {
using dunlin::json_text;
using dunlin::number_text;

TEST(json_text, each_byte_at_each_place_is_escaped_as_by_boost) {
    for (int byte = 0; byte < 256; ++byte)
        for (std::size_t at = 0; at < 30; ++at) {
            boost::json::value text("a long \"text\" with a \\ inside of it");
            text.as_string()[at] = char(byte);
            ASSERT_EQ(json_text(text), boost::json::serialize(text));
        }
}

TEST(json_text, numbers_look_the_way_people_write_them) {
    for (auto [number, text] : {std::pair(0.25, "0.25"),
                                {0.0, "0"},
                                {-0.0, "-0.0"},
                                {1.0, "1"},
                                {-2.5, "-2.5"},
                                {100000.0, "100000"},
                                {0.1, "0.1"},
                                {0.1 + 0.2, "0.30000000000000004"},
                                {1e20, "100000000000000000000"},
                                {1e21, "1e21"},
                                {0.000001, "0.000001"},
                                {1e-7, "1e-7"},
                                {5e-324, "5e-324"},
                                {std::numeric_limits<double>::max(), "1.7976931348623157e308"}})
        EXPECT_EQ(number_text(number), text);
}

TEST(json_text, every_double_reads_back_exactly) {
    std::mt19937_64 chance(1);
    auto comes_back = [](double d) {
        auto text = number_text(d);
        EXPECT_EQ(std::bit_cast<std::uint64_t>(std::strtod(text.c_str(), nullptr)), std::bit_cast<std::uint64_t>(d))
            << text;
        EXPECT_NO_THROW(boost::json::parse(text)) << text;
    };
    for (int n = 0; n < 20'000; ++n) {
        if (auto d = std::bit_cast<double>(chance()); std::isfinite(d)) comes_back(d);
        comes_back(std::ldexp(double(chance() >> 11), -int(chance() % 130))); // mostly printed without an exponent
    }
    comes_back(-0.0);
    comes_back(999999999999999868928.0);
    comes_back(std::nextafter(1e-6, 1.0));
}

TEST(json_text, all_else_is_as_boost_writes_it) {
    for (auto text :
         {R"({"a":[1,-2,18446744073709551615],"b\"\n":{"é":"\u0001/"},"":[],"c":{},"d":null,"e":[true,false]})", "null",
          "[]", "{}", "\"x\"", "[[],[[]]]"}) {
        auto v = boost::json::parse(text);
        EXPECT_EQ(json_text(v), boost::json::serialize(v));
    }
    EXPECT_EQ(json_text(boost::json::parse("[1.5,{\"x\":25e-2}]")), "[1.5,{\"x\":0.25}]");
}

TEST(json_text, what_is_not_finite_has_a_name) {
    EXPECT_EQ(number_text(std::nan("")), "NaN");
    EXPECT_EQ(number_text(std::numeric_limits<double>::infinity()), "Infinity");
    EXPECT_EQ(number_text(-std::numeric_limits<double>::infinity()), "-Infinity");
}
} // namespace json_text_test
