// An older program runs between two newer ones. The newer programs use field kinds that the older one does not know.
#include "../crdt/later.hpp"
#include "cluster_fixture.hpp"
#include <boost/json/object.hpp>
#include <boost/json/parse.hpp>
#include <dunlin/lib/node/node_status.hpp>

using namespace clusters;

namespace {
constexpr std::size_t first = 0, old = 1, second = 2;

template <class T, class F> auto use(cluster& c, std::size_t i, std::string key, F f) {
    using answer = std::invoke_result_t<F, dunlin::ref<T>&>;
    return c.run(i, [key = std::move(key), f](dunlin::node& n) -> awaitable<answer> {
        dunlin::ref<T> x = co_await n.open<T>(key);
        if constexpr (std::is_void_v<answer>) {
            f(x);
            co_await n.seal().saved();
        } else
            co_return f(x);
    });
}
void fill(cluster& c, std::string key) {
    use<later::order>(c, first, std::move(key), [](dunlin::ref<later::order>& x) {
        x->lines[2] = "two";
        x->lines[1] = "one";
        x->lines[3] = "three";
        x->total = later::money{500};
        x->paid.insert({200});
        x->paid.insert({300});
        x->coins[later::money{50}] += 4;
        x->lists["l"][7] = "seven";
        for (auto name : {"pen", "cup"}) {
            x->items[name]->steps[1] = name;
            x->items[name]->price = later::money{9};
        }
    });
}
/// All fields of an order as the newer program reads them.
std::string read(cluster& c, std::size_t i, std::string key) {
    return use<later::order>(c, i, std::move(key), [](dunlin::ref<later::order>& ref) {
        if (!ref.exists()) return std::string("none");
        auto& x = *ref;
        auto text = x.lines.text() + " total " + std::to_string(x.total->cents) + " paid";
        for (int cents : {200, 300}) text += x.paid.contains({cents}) ? " " + std::to_string(cents) : "";
        text += " coins " + std::to_string(long(*x.coins[later::money{50}]));
        for (auto [name, lines] : x.lists.ordered()) text += " " + std::string(name) + " " + lines.text();
        for (auto [name, one] : x.items.ordered())
            text += " " + std::string(name) + " " + one.steps.text() + std::to_string(one.price->cents) + " used " +
                    std::to_string(long(one.uses));
        return text;
    });
}
boost::json::object schema(cluster& c, std::size_t i) {
    auto const answer = c.run(i, [](dunlin::node& n) { return dunlin::schema_of(*n.body()); });
    c.advance(1s);
    return boost::json::parse(answer).as_object().at("main").as_object();
}
constexpr auto as_filled = "one;two;three; total 500 paid 200 300 coins 4 l seven; cup cup;9 used 0 pen pen;9 used 0";
} // namespace

TEST(later_kinds, pass_through_an_earlier_program_its_restart_and_its_cut_log) {
    cluster c(3, seed(731), [](std::size_t, dunlin::options& o) { o.log_budget(64 << 10); }, false);
    c.restart(first);
    c.restart(old);
    for (auto key : {"kept", "changed", "erased"}) fill(c, key);
    ASSERT_SETTLES(c);
    EXPECT_EQ(c.alarms(old), std::vector<std::string>());
    c.stop(first);
    use<earlier::order>(c, old, "changed", [](dunlin::ref<earlier::order>& x) {
        x->items.erase("cup");
        x->items["pen"]->uses += 2;
    });
    use<earlier::order>(c, old, "erased", [](dunlin::ref<earlier::order>& x) { x.erase(); });
    fill_log(c, old);
    c.advance(10s);
    ASSERT_GT(cut_entries(c, old), 100u);
    c.crash(old);
    c.restart(old);

    c.restart(second); // this node can ask only the older program, and gets a state
    ASSERT_SETTLES(c);
    auto expect_all = [&](std::size_t i) {
        EXPECT_EQ(read(c, i, "kept"), as_filled);
        EXPECT_EQ(read(c, i, "changed"), "one;two;three; total 500 paid 200 300 coins 4 l seven; pen pen;9 used 2");
        EXPECT_EQ(read(c, i, "erased"), "none");
    };
    expect_all(second);
    c.stop(second);
    c.stop(old);
    c.restart(old); // an upgrade: from now on this node uses the newer structs, on the same file
    expect_all(old);
    c.restart(first);
    c.restart(second);
    ASSERT_SETTLES(c);
    for (auto i : {first, old, second}) expect_all(i);
}

TEST(later_kinds, are_erased_by_an_earlier_program_as_far_as_it_has_seen_them) {
    cluster c(3, seed(732));
    fill(c, "x");
    ASSERT_SETTLES(c);
    c.partition({first}, {old, second});
    use<earlier::order>(c, old, "x", [](dunlin::ref<earlier::order>& x) { x.erase(); });
    use<later::order>(c, first, "x", [](dunlin::ref<later::order>& x) {
        x->lines[9] = "nine";
        x->items["cup"]->steps[2] = "more";
    });
    c.heal();
    ASSERT_SETTLES(c);
    for (auto i : {first, second}) EXPECT_EQ(read(c, i, "x"), "nine; total 0 paid coins 0 cup more;0 used 0");
}

TEST(later_kinds, are_named_by_the_schema_and_shown_as_json) {
    cluster c(2, seed(733));
    fill(c, "x");
    ASSERT_SETTLES(c);
    auto kinds = schema(c, old);
    EXPECT_TRUE(kinds.at("later.order").at("lines").as_object().contains("<list>MuRs"));
    EXPECT_TRUE(kinds.at("later.order").at("lists").as_object().contains("Ms<list>MuRs"));
    EXPECT_TRUE(kinds.at("later.item").at("price").as_object().contains("Rm"));
    auto text = use<earlier::order>(c, old, "x", [](dunlin::ref<earlier::order>& x) { return x.json(); });
    auto all = boost::json::parse(text).as_object();
    EXPECT_EQ(all.at("lines").at("2"), "two");
    EXPECT_TRUE(all.at("total").as_object().contains("$bytes"));
    EXPECT_EQ(all.at("items").at("pen").at("steps").at("1"), "pen");
}
