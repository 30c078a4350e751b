// Defaults and decimals, in structs and in types that are declared at run time (docs/reference/types.md).
#include "query_fixture.hpp"
#include <boost/asio/use_awaitable.hpp>
#include <dunlin/lib/dynamic.hpp>

namespace defaults {
namespace {

using namespace queries;
using boost::asio::use_awaitable;
using dunlin::decimal;

struct product {
    dunlin::indexed<dunlin::with_default<std::string, "draft">> status;
    dunlin::with_default<league, league::iron> level;
    dunlin::indexed<dunlin::latest<decimal>> price;
};
DUNLIN_OBJECT(product, status, level, price)

struct product_shop : cluster {
    product_shop() : cluster(1, clusters::seed(1)) {
        for (auto const* price : {"-2.5", "10", "9.99"}) node(0).open_now<product>(price)->price = decimal(price);
        node(0).open_now<product>("10")->status = "sold";
    }
    template <class T> T await(awaitable<T> work) {
        return run(0, [&](dunlin::node&) { return std::move(work); });
    }
    std::size_t with_status(char const* status) {
        return await(node(0).all<product>().where(&product::status, status).count(use_awaitable));
    }
};

TEST(with_default, is_what_reads_and_queries_give_until_a_write_and_after_a_reset) {
    product_shop c;
    auto const sold = c.node(0).open_now<product>("10");
    EXPECT_TRUE(sold->level == league::iron && sold.snapshot().level == league::iron);
    EXPECT_FALSE(c.node(0).open_now<product>("none").exists());
    EXPECT_EQ(c.with_status("draft"), 2u);
    c.node(0).atomic([&] { return sold.erase(), false; });
    EXPECT_EQ(sold->status, "sold");
    sold->status = "";
    EXPECT_EQ(c.with_status(""), 1u);
    sold->status.reset();
    EXPECT_EQ(sold->status, "draft");
    EXPECT_EQ(c.with_status("draft"), 3u);
    EXPECT_EQ(sold->status, "draft");
    EXPECT_EQ(sold.json(), R"({"status":null,"level":null,"price":"10"})");
}

TEST(with_default, may_change_between_two_runs_of_a_node_with_an_index) {
    product_shop c;
    ASSERT_EQ(c.with_status("draft"), 2u);
    for (std::string const status : {"new", ""}) {
        c.stop(0);
        c.restart(0);
        dunlin::dynamic_type const type("product", {{"status", "indexed<string> = \"" + status + "\""}});
        dunlin::dynamic_objects const all(c.node(0).space("main"));
        EXPECT_EQ(all.open_now(type, "9.99")["status"].get().as<std::string>(), status);
        EXPECT_EQ(c.await(all.all(type).where("status", status).count(use_awaitable)), 2u);
        EXPECT_EQ(c.await(all.all(type).where("status", "draft").count(use_awaitable)), 0u);
    }
    for (auto const* wrong : {"counter = 1", "map<int, int> = 1", "string = draft", "int = 0.5", "decimal = 0.5"})
        EXPECT_THROW(dunlin::dynamic_type("t", {{"a", wrong}}), boost::system::system_error) << wrong;
}

TEST(decimal_field, is_ordered_as_a_number_and_is_zero_until_it_is_written) {
    product_shop c;
    c.node(0).open_now<product>("free")->status = "gift";
    std::string order;
    for (auto const& row : c.await(c.node(0).all<product>().order_by(&product::price).read(use_awaitable)))
        order += row.key + ":" + row.value.text() + " ";
    EXPECT_EQ(order, "-2.5:-2.5 free:0 9.99:9.99 10:10 ");
}

} // namespace
} // namespace defaults
