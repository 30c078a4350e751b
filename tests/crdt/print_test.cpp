// Printing fields with <<. A field prints like its value. A field without a single printable value prints as JSON.
#include "rig.hpp"
#include <boost/describe/class.hpp>
#include <gtest/gtest.h>
#include <iomanip>
#include <sstream>

/// A program may define << for a type from another library, outside the namespace of that type.
namespace geometry {
struct place {
    int x = 0, y = 0;
};
BOOST_DESCRIBE_STRUCT(place, (), (x, y))
enum class color { red, green };
} // namespace geometry
std::ostream& operator<<(std::ostream& out, geometry::place const& p) { return out << "(" << p.x << "," << p.y << ")"; }
std::ostream& operator<<(std::ostream& out, geometry::color c) {
    return out << (c == geometry::color::red ? "red" : "green");
}
std::ostream& operator<<(std::ostream& out, std::vector<std::uint8_t> const& b) { return out << b.size() << " bytes"; }
template <class Out> Out& operator<<(Out& out, dunlin::set<long> const& s) {
    out << "a set of " << s.size();
    return out;
}
template <class Out> Out& operator<<(Out& out, dunlin::latest<short> const& s) {
    out << "short " << s.value();
    return out;
}

dunlin::latest<double>& operator+=(dunlin::latest<double>& x, double more) { return x = x.value() + more; }

namespace {
struct point {
    double x = 0, y = 0;
};
BOOST_DESCRIBE_STRUCT(point, (), (x, y))
struct price {
    int cents = 0;
    friend std::ostream& operator<<(std::ostream& out, price const& p) {
        return out << p.cents / 100 << "." << p.cents % 100;
    }
};
BOOST_DESCRIBE_STRUCT(price, (), (cents))

template <class F> std::string printed(F const& f) {
    std::ostringstream out;
    out << f;
    return out.str();
}

TEST(print, a_field_prints_as_its_value_does) {
    dunlin::latest<std::string> voucher;
    voucher = "ten \"off\"";
    EXPECT_EQ(printed(voucher), "ten \"off\"");
    dunlin::counter n;
    n += 7;
    EXPECT_EQ(printed(n), "7");
    dunlin::flag on;
    on = true;
    EXPECT_EQ(printed(on), "1");
    dunlin::latest<price> p;
    p = price{1250};
    EXPECT_EQ(printed(p), "12.50");
    dunlin::maximum<double> most;
    most.raise(0.25);
    EXPECT_EQ(printed(most), "0.25");
}

TEST(print, the_settings_of_the_stream_hold) {
    dunlin::latest<double> d;
    dunlin::flag on;
    d = 2.0 / 3, on = true;
    std::ostringstream out;
    out << std::fixed << std::setprecision(2) << d << " " << std::boolalpha << on;
    EXPECT_EQ(out.str(), "0.67 true");
}

TEST(print, what_has_no_single_value_prints_its_json) {
    dunlin::set<std::string> tags;
    tags.insert("new");
    EXPECT_EQ(printed(tags), R"(["new"])");
    dunlin::map<std::string, dunlin::counter> scores;
    scores["ann"] += 2;
    EXPECT_EQ(printed(scores), R"({"ann":2})");
    EXPECT_EQ(printed(scores["ann"]), "2");
    EXPECT_EQ(printed(scores["bob"]), "0");
    EXPECT_FALSE(scores.contains("bob"));
    dunlin::siblings<int> page;
    page = 3;
    EXPECT_EQ(printed(page), "[3]");
    dunlin::latest<point> at;
    at = point{0.5, 2};
    EXPECT_EQ(printed(at), R"({"x":0.5,"y":2})");
    dunlin::latest<std::vector<int>> list;
    list = std::vector<int>{1, 2};
    EXPECT_EQ(printed(list), "[1,2]");
    dunlin::latest<std::optional<int>> maybe;
    EXPECT_EQ(printed(maybe), "null");
}

TEST(print, operators_of_the_program_come_first) {
    dunlin::latest<geometry::place> at;
    at = geometry::place{1, 2};
    EXPECT_EQ(printed(at), "(1,2)");
    dunlin::latest<geometry::color> color;
    color = geometry::color::green;
    EXPECT_EQ(printed(color), "green");
    dunlin::latest<std::vector<std::uint8_t>> raw;
    EXPECT_EQ(printed(raw), "0 bytes");
    dunlin::map<std::string, dunlin::latest<geometry::place>> all;
    all["a"] = geometry::place{3, 4};
    EXPECT_EQ(printed(all["a"]), "(3,4)");
    EXPECT_EQ(printed(dunlin::set<long>()), "a set of 0");
    EXPECT_EQ(printed(dunlin::latest<short>()), "short 0");

    dunlin::latest<double> height;
    height += 2; // passes an int, although the operator takes a double
    EXPECT_EQ(height.value(), 2);
}
} // namespace
