// Cascades and expiry work for the structs of a program, although it never calls declare().
#include "../decision_fixture.hpp"
#include <dunlin/lib/space/space_body.hpp>

namespace undeclared {
using namespace decided;

struct orchard {
    dunlin::latest<int> size;
    dunlin::erase_wins life;
};
DUNLIN_OBJECT_AS("undeclared.orchard", orchard, size, life)

struct sapling {
    dunlin::reference<orchard, dunlin::cascade> in;
    dunlin::erase_wins life;
};
DUNLIN_OBJECT_AS("undeclared.sapling", sapling, in, life)

struct hive {
    static constexpr dunlin::sharded_in home{"hives"};
    dunlin::reference<orchard, dunlin::cascade> in;
    dunlin::erase_wins life;
};
DUNLIN_OBJECT_AS("undeclared.hive", hive, in, life)

/// No code uses it.
struct fence {
    dunlin::reference<orchard, dunlin::cascade> around;
    dunlin::erase_wins life;
};
DUNLIN_OBJECT_AS("undeclared.fence", fence, around, life)

struct old_shed {
    dunlin::latest<int> tools;
    dunlin::erase_wins life;
};
DUNLIN_OBJECT_AS("undeclared.shed", old_shed, tools, life)

struct new_shed {
    dunlin::latest<int> tools, doors;
    dunlin::erase_wins life;
};
DUNLIN_OBJECT_AS("undeclared.shed", new_shed, tools, doors, life)

namespace {

struct structs_of_a_program : testing::Test {
    structs_of_a_program() { dunlin::hide_program_structs(false); }
    ~structs_of_a_program() override { dunlin::hide_program_structs(); }
};

/// It asks by name, so it declares nothing.
std::size_t count_by_name(cluster& c, dunlin::query_scope const& in, char const* type) {
    dunlin::key_query const keys(in, type);
    return c.run(0, [&](dunlin::node&) { return keys.count(boost::asio::use_awaitable); });
}

TEST_F(structs_of_a_program, are_erased_with_their_parent_after_a_restart) {
    cluster c(1, seed(1), {}, false);
    auto const hives = [](dunlin::node& n) { return n.sharded("hives", dunlin::shard_options().shards(2)); };
    c.before_start([&](std::size_t, dunlin::node& n) { hives(n); });
    c.restart(0);
    c.run(0, [](dunlin::node& n) { return n.create<orchard>("o", [](orchard& o) { o.size = 1; }); });
    c.run(0, [](dunlin::node& n) { return n.create<sapling>([](sapling& s) { s.in = "o"; }); });
    c.run(0, [](dunlin::node& n) { return n.create<hive>([](hive& h) { h.in = "o"; }); });
    c.stop(0);
    c.restart(0);
    auto const children = [&] {
        return count_by_name(c, c.node(0).space("main"), "undeclared.sapling") +
               count_by_name(c, hives(c.node(0)).scope(), "undeclared.hive");
    };
    EXPECT_EQ(children(), 2U);
    c.run(0, [](dunlin::node& n) { return n.get<orchard>("o"); }).erase();
    c.advance(2min);
    EXPECT_EQ(children(), 0U);
}

TEST_F(structs_of_a_program, are_declared_when_their_first_object_arrives_unless_two_have_one_name) {
    cluster c(2, seed(2));
    c.run(0, [](dunlin::node& n) { return n.create<orchard>([](orchard& o) { o.size = 1; }); });
    c.run(0, [](dunlin::node& n) { return n.create<old_shed>([](old_shed& s) { s.tools = 1; }); });
    c.advance(10s);
    auto const main = c.node(1).space("main").body();
    EXPECT_TRUE(main->find_type("undeclared.orchard")->known);
    EXPECT_NO_THROW(c.node(1).declare<new_shed>());
}

TEST_F(structs_of_a_program, include_a_child_that_no_code_uses) {
    EXPECT_EQ(std::ranges::count(dunlin::program_structs(), "undeclared.fence", &dunlin::program_struct::name), 1);
}

} // namespace
} // namespace undeclared
