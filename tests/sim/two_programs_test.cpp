// Two versions of a program in one cluster: which are refused, whose rules hold, and what the older one reads.
#include "cluster_fixture.hpp"
#include <dunlin/crdt/type/program_structs.hpp>
#include <dunlin/dunlin.hpp>

namespace two_programs {

using namespace clusters;
using dunlin::latest;
namespace rule = dunlin::rule;

struct limited_line {
    dunlin::field_of<std::int64_t, rule::max<9>> count;
};
DUNLIN_OBJECT_AS("two.line", limited_line, count)
struct limited_wallet {
    dunlin::field_of<std::int64_t, rule::min<0>> balance;
    dunlin::map<std::string, limited_line> lines;
};
DUNLIN_OBJECT_AS("two.wallet", limited_wallet, balance, lines)

struct bare_line {
    latest<std::int64_t> count;
};
DUNLIN_OBJECT_AS("two.line", bare_line, count)
struct bare_wallet {
    latest<std::int64_t> balance;
    dunlin::map<std::string, bare_line> lines;
};
DUNLIN_OBJECT_AS("two.wallet", bare_wallet, balance, lines)

struct bare_shelf {
    dunlin::set<std::int64_t> sizes;
    dunlin::list<std::int64_t> steps;
    dunlin::map<std::int64_t, dunlin::map<std::string, dunlin::counter>> stock;
};
DUNLIN_OBJECT_AS("two.shelf", bare_shelf, sizes, steps, stock)

struct old_photo {
    std::int64_t width = 0;
};
BOOST_DESCRIBE_STRUCT(old_photo, (), (width))
struct photo {
    std::int64_t width = 0;
    std::string caption;
};
BOOST_DESCRIBE_STRUCT(photo, (), (width, caption))

inline std::int64_t length_of(std::string const& text) {
    if (text == "?") throw std::invalid_argument("no price");
    return std::ssize(text);
}

struct old_lot {
    latest<std::string> title, price;
    latest<old_photo> cover;
};
DUNLIN_OBJECT_AS("two.lot", old_lot, title, price, cover)
struct new_lot {
    latest<std::string> title;
    dunlin::changed_from<std::string, latest<std::int64_t>, length_of> price;
    latest<photo> cover;
};
DUNLIN_OBJECT_AS("two.lot", new_lot, title, price, cover)
struct finished_lot {
    latest<std::string> title;
    latest<std::int64_t> price;
    latest<photo> cover;
};
DUNLIN_OBJECT_AS("two.lot", finished_lot, title, price, cover)
struct lot_without_title {
    static constexpr dunlin::dropped_names dropped{"title"};
    latest<std::string> name, price;
};
DUNLIN_OBJECT_AS("two.lot", lot_without_title, name, price)

/// Empty if the call succeeds.
template <class F> std::string refusal_of(F call) {
    try {
        call();
    } catch (boost::system::system_error const& e) { return e.what(); }
    return {};
}

void start_again(cluster& c, std::size_t i) {
    c.stop(i);
    c.restart(i);
    c.advance(2s);
    ASSERT_SETTLES(c);
}

TEST(two_programs, a_rule_holds_for_all_while_its_member_runs) {
    cluster c(3, seed(1));
    auto const overdraw = [&] { return refusal_of([&] { c.node(1).open_now<bare_wallet>("w")->balance = -5; }); };
    auto const overdraw_by_name = [&] {
        dunlin::any_objects const all(c.node(2).space("main"));
        auto const found =
            c.run(2, [&](dunlin::node&) { return all.open("two.wallet", "w", boost::asio::use_awaitable); });
        return refusal_of([&] { found.apply(std::vector{dunlin::operation{{"balance"}, "set", -5}}); });
    };
    c.node(0).open_now<limited_wallet>("w")->balance = 10;
    ASSERT_SETTLES(c);
    c.node(1).open_now<bare_wallet>("w")->balance = 20;
    ASSERT_SETTLES(c);
    EXPECT_NE(overdraw().find("it must be at least 0, as long as the program of the member"), std::string::npos);
    EXPECT_NE(overdraw_by_name().find("it must be at least 0"), std::string::npos);
    EXPECT_NE(refusal_of([&] { c.node(1).open_now<bare_wallet>("w")->lines["a"]->count = 10; }), "");
    EXPECT_EQ(c.node(1).open_now<bare_wallet>("w")->balance, 20);

    c.kill(0);
    c.advance(4min);
    EXPECT_NE(overdraw(), "");
    c.advance(2min);
    EXPECT_EQ(overdraw(), "");
    EXPECT_EQ(overdraw_by_name(), "");

    c.restart(0);
    c.node(0).declare<limited_wallet>();
    ASSERT_SETTLES(c);
    EXPECT_NE(overdraw(), "");
    start_again(c, 0);
    EXPECT_EQ(overdraw(), "");
}

TEST(two_programs, a_rule_holds_for_elements_and_keys) {
    cluster c(2, seed(11));
    c.advance(2s);
    dunlin::dynamic_type const dated(
        "two.shelf", {{"sizes", "set<date>"}, {"steps", "list<date>"}, {"stock", "map<date, map<uuid, counter>>"}});
    dunlin::dynamic_objects(c.node(0).space("main")).open_now(dated, "s");
    auto const shelf = [&] { return c.node(1).open_now<bare_shelf>("s"); };
    shelf();
    c.advance(2s);
    ASSERT_SETTLES(c);
    std::string const id = "00000000-0000-0000-0000-000000000001";
    std::int64_t const day = std::chrono::nanoseconds(24h).count(), noon = day / 2;
    shelf()->sizes.insert(day), shelf()->steps.push_back(day), shelf()->stock[day][id] += 1;
    std::vector<std::function<void()>> const wrong{[&] { shelf()->sizes.insert(noon); },
                                                   [&] {
                                                       shelf()->sizes = {2 * day, noon};
                                                   },
                                                   [&] { shelf()->steps.push_back(noon); },
                                                   [&] { shelf()->steps.set(0, noon); },
                                                   [&] {
                                                       shelf()->steps.insert_all(0, std::vector{day, noon});
                                                   },
                                                   [&] { shelf()->stock[noon][id] += 1; },
                                                   [&] { shelf()->stock[day]["no uuid"] += 1; }};
    for (auto const& change : wrong) EXPECT_NE(refusal_of(change).find("as long as the program"), std::string::npos);
    EXPECT_TRUE(shelf()->sizes.size() == 1 && shelf()->sizes.contains(day));
    EXPECT_TRUE(shelf()->steps.size() == 1 && shelf()->steps.at(0) == day);
    EXPECT_TRUE(shelf()->stock.size() == 1 && (*shelf()->stock[day]).size() == 1);
}

TEST(two_programs, a_conversion_that_throws_makes_only_its_field_unreadable) {
    cluster c(2, seed(12));
    c.advance(2s);
    auto const lot = c.node(1).open_now<new_lot>("k");
    c.node(0).open_now<old_lot>("k")->price = "?";
    c.node(0).open_now<old_lot>("k")->title = "bicycle";
    ASSERT_SETTLES(c);
    EXPECT_NE(refusal_of([&] { lot->price.value(); }).find("cannot convert"), std::string::npos);
    EXPECT_EQ(lot->title, "bicycle");
}

TEST(two_programs, the_old_one_cannot_read_a_replaced_value_but_may_assign_it) {
    cluster c(2, seed(2));
    auto const old = [&] { return c.node(0).open_now<old_lot>("k"); };
    old()->title = "bicycle", old()->price = "four";
    ASSERT_SETTLES(c);
    EXPECT_EQ(c.node(1).open_now<new_lot>("k")->price, 4);
    c.node(1).open_now<new_lot>("k")->price = 7;
    ASSERT_SETTLES(c);
    for (int run = 0; run < 2; ++run) {
        EXPECT_NE(refusal_of([&] { old()->price.value(); }).find("two.lot.price of the key 'k'"), std::string::npos);
        EXPECT_NE(refusal_of([&] { old().frozen()->price.value(); }), "");
        EXPECT_EQ(old()->title, "bicycle");
        start_again(c, 0);
        c.run(0, [](dunlin::node& n) { return n.get<old_lot>("k"); });
    }
    old()->price = "ten";
    EXPECT_EQ(old()->price, "ten");
    ASSERT_SETTLES(c);
    EXPECT_EQ(old()->price, "ten");
    EXPECT_EQ(c.node(1).open_now<new_lot>("k")->price, 3);
}

TEST(two_programs, the_old_one_keeps_a_member_that_it_lacks) {
    cluster c(2, seed(3));
    c.advance(5s);
    c.node(1).open_now<new_lot>("k")->cover = photo{100, "red"};
    ASSERT_SETTLES(c);
    for (std::int64_t const width : {200, 300}) {
        c.node(0).open_now<old_lot>("k")->cover = old_photo{width};
        ASSERT_SETTLES(c);
        auto const lot = c.node(1).open_now<new_lot>("k");
        EXPECT_EQ(lot->cover->width, width);
        EXPECT_EQ(lot->cover->caption, "red");
    }
}

TEST(two_programs, a_change_can_be_finished_when_all_have_it) {
    cluster c(2, seed(4));
    auto const backfill = [&] { return c.run(1, [](dunlin::node& n) { return n.backfill<new_lot>("price"); }); };
    for (int k = 1; k <= 250; ++k) c.node(0).open_now<old_lot>(key_of(k))->price = std::string(std::size_t(k), 'x');
    ASSERT_SETTLES(c);
    EXPECT_NE(refusal_of([&] { c.node(1).declare<finished_lot>(); }).find("dunlin::changed_from<string, ...>"),
              std::string::npos);
    EXPECT_NE(refusal_of(backfill).find("still has the earlier type"), std::string::npos);
    start_again(c, 0);
    EXPECT_EQ(backfill(), 250U);
    EXPECT_EQ(backfill(), 0U);
    ASSERT_SETTLES(c);
    EXPECT_EQ(c.run(0, [](dunlin::node& n) { return n.get<finished_lot>(key_of(17)); })->price, 17);
}

TEST(two_programs, a_new_field_beside_a_missing_one_needs_a_declaration) {
    cluster c(3, seed(5));
    c.node(0).open_now<old_lot>("k")->title = "bicycle";
    ASSERT_SETTLES(c);
    auto const said = refusal_of([&] { c.node(1).declare<lot_without_title>(); });
    EXPECT_NE(said.find("two.lot.cover is gone, and name is new"), std::string::npos) << said;
    EXPECT_EQ(said.find("two.lot.title"), std::string::npos) << said;
}

struct renamed_note {
    latest<std::string> body;
};
DUNLIN_OBJECT_AS("two.note", renamed_note, body)

TEST(two_programs, a_node_with_a_struct_that_would_hide_values_does_not_start) {
    cluster c(1, seed(6));
    dunlin::dynamic_type const earlier("two.note", {{"text", "string"}});
    dunlin::dynamic_objects(c.node(0).space("main")).open_now(earlier, "k")["text"].set("kept");
    c.stop(0);
    static_cast<void>(dunlin::struct_of<renamed_note>());
    dunlin::hide_program_structs(false);
    auto const said = refusal_of([&] { c.restart(0); });
    dunlin::hide_program_structs();
    EXPECT_NE(said.find("two.note.text is gone, and body is new"), std::string::npos) << said;
}

} // namespace two_programs
