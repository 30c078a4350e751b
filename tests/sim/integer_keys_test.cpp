// Integer keys, and references to them, sort as numbers. tests/python/test_everyday_calls.py has the other callers.
#include "decision_fixture.hpp"

namespace numbered {
struct tram;
}
template <> inline constexpr auto dunlin::keys_of_type<numbered::tram> = dunlin::key_form::integer;

namespace numbered {

using namespace decided;
using texts = std::vector<std::string>;

struct tram {
    dunlin::indexed<dunlin::latest<int>> line;
};
DUNLIN_OBJECT(tram, line)

struct trip {
    dunlin::reference<tram> by;
};
DUNLIN_OBJECT(trip, by)

namespace {

template <class Rows> std::string keys_in(Rows const& rows) {
    std::string all;
    for (auto const& row : rows) all += row.key + ' ';
    return all;
}

awaitable<texts> orders_at(dunlin::node& node) {
    using dunlin::the;
    for (std::string const key : {"10", "9", "100", "-2"}) {
        auto const one = co_await node.open<tram>(key);
        one->line = 4;
        auto const its = co_await node.open<trip>("of" + key);
        its->by = key;
    }
    auto const trams = node.all<tram>();
    auto const listed = co_await trams.keys().after("9").read();
    auto const count = co_await trams.keys().after("9").count();
    auto const of_line = co_await trams.where(&tram::line, 4).limit(2).read();
    auto const rest = co_await trams.where(&tram::line, 4).after(of_line[1]).read();
    auto const above = dunlin::the_key<tram>() > "9" && the(&tram::line) == 4;
    auto const later = co_await trams.where(above).read();
    auto const by_tram = node.all<trip>().order_by(&trip::by, dunlin::descending);
    auto const trips = co_await by_tram.at_least("9").read();
    EXPECT_EQ(listed.keys, (texts{"10", "100"}));
    EXPECT_EQ(count, 2u);
    EXPECT_EQ(of_line[0].value, 4);
    EXPECT_EQ(trips[0].value, "100");
    EXPECT_EQ(by_tram.rank("of9"), 2u);
    co_return texts{keys_in(of_line), keys_in(rest), keys_in(later), keys_in(trips), keys_in(by_tram.local().value())};
}

TEST(integer_keys, typed_queries_sort_them_as_numbers) {
    cluster c(1, 1);
    EXPECT_EQ(c.run(0, orders_at), (texts{"-2 9 ", "10 100 ", "10 100 ", "of100 of10 of9 ", "of100 of10 of9 of-2 "}));
}

} // namespace
} // namespace numbered
