// How rights to spend move out of the reserve. There is no space: the test decides whether a move is witnessed.
#include "plain_host.hpp"
#include <boost/asio/post.hpp>
#include <dunlin/lib/dunlin.hpp>
#include <dunlin/lib/escrow/rights.hpp>
#include <dunlin/lib/object/type_registry.hpp>
#include <dunlin/lib/sim/node_clock.hpp>
#include <gtest/gtest.h>

namespace dunlin {

struct spent_purse {
    bounded_counter coins;
};
DUNLIN_OBJECT_AS("spent purse", spent_purse, coins)

namespace {

using namespace std::chrono_literals;

struct moved_rights : testing::Test, rights_host, move_witnesses {
    sim::world world{1};
    sim::node_clock clock{world, "one"};
    any_io_executor executor = world.make_process("one").get_executor();
    plain_host owner;
    type_registry types;
    writers table;
    heads known{table};
    std::uint32_t us = table.intern({{1}, 1});
    removed_nodes removed;
    thread_check threads;
    std::shared_ptr<object> purse{object::make(owner, types.of(struct_of<spent_purse>()), "a"), object::destroy};
    rights all{*this, *this, clock, executor, known, removed, threads};
    std::uint64_t entries = 0;
    bool witnessed = false, atomic = false;
    std::optional<dot> spent; // the answer of the last spend
    boost::system::error_code failed;

    moved_rights() {
        all.own(us);
        coins().deposit(8);
        coins().put_back(8);
        seal();
    }
    ~moved_rights() { all.stop(); }
    bounded_counter& coins() { return static_cast<spent_purse*>(purse->value())->coins; }
    void spend(std::int64_t n, std::chrono::nanoseconds deadline = 1min) {
        spent.reset();
        all.spend(*purse, coins(), n, deadline, [this](boost::system::error_code ec, dot at) {
            failed = ec;
            spent = at;
        });
        world.run_for(10ms);
    }

    void pin(object& o) override { ++o.pins; }
    void unpin(object& o) override { --o.pins; }
    bool may_change() const override { return true; }
    bool in_atomic() const override { return atomic; }
    std::uint64_t seal() override {
        if (owner.changed.empty()) return 0;
        ++entries;
        for (auto o : std::exchange(owner.changed, {})) {
            encoder delta;
            entry_writers named;
            named.begin(us);
            delta_writer f{delta, named, dot(us, entries), entries};
            EXPECT_TRUE(o->fields().flush(o->value(), f));
            o->in_turn = false;
        }
        return entries;
    }
    void later(std::function<void()> f) override { boost::asio::post(executor, std::move(f)); }
    bool has_file() const override { return true; }
    bool is_saved(dot) const override { return true; }
    bool synced() const override { return true; }
    void uses_pockets() override {}
    bool wrote_file(writer_id const&) const override { return true; }
    bool is_near(node_id const&) const override { return false; }
    bool knows_witnesses() const override { return true; }
    bool reaches_witnesses() const override { return true; }
    bool is_witnessed(std::uint64_t, std::vector<std::pair<std::uint32_t, std::uint64_t>> const&) const override {
        return witnessed;
    }
};

TEST_F(moved_rights, are_spent_when_the_move_is_witnessed) {
    EXPECT_EQ(coins().available(), 0);
    spend(3);
    EXPECT_FALSE(spent);
    witnessed = true;
    all.look_again();
    world.run_for(10ms);
    ASSERT_TRUE(spent);
    EXPECT_FALSE(failed);
    EXPECT_EQ(*spent, dot(us, entries));
    EXPECT_EQ(coins().value(), 5);
}

TEST_F(moved_rights, are_waited_for_until_the_deadline) {
    spend(3, 1s);
    world.run_for(2s);
    ASSERT_TRUE(spent);
    EXPECT_TRUE(failed);
    EXPECT_EQ(coins().value(), 8);
}

TEST_F(moved_rights, are_not_waited_for_if_the_whole_counter_is_too_low) {
    spend(9);
    ASSERT_TRUE(spent);
    EXPECT_FALSE(failed);
    EXPECT_EQ(*spent, dot());
}

} // namespace
} // namespace dunlin
