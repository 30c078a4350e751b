// Reads of rows wait for running writes, and writes wait for running reads.
#include <dunlin/lib/space/objects/row_writes.hpp>
#include <gtest/gtest.h>

namespace dunlin {
namespace {

struct written_rows : testing::Test {
    object_type lamp;
    row_writes rows;
    using row = row_writes::row;

    written_rows() { lamp.name = "lamp"; }
    type_and_key object(std::string key) { return {&lamp, std::move(key)}; }
};

TEST_F(written_rows, let_an_object_be_loaded_after_the_last_write) {
    rows.begin(object("a"));
    rows.begin(object("a"));
    EXPECT_FALSE(rows.load_after(object("b"))) << "its row is not being written";
    EXPECT_TRUE(rows.load_after(object("a")));
    EXPECT_EQ(rows.end(object("a")), row::being_written);
    EXPECT_EQ(rows.end(object("a")), row::wanted);
    rows.begin(object("a"));
    EXPECT_EQ(rows.end(object("a")), row::written);
    EXPECT_TRUE(rows.none());
}

TEST_F(written_rows, take_no_delta_while_a_page_is_read) {
    EXPECT_FALSE(rows.must_wait(object("a")));
    rows.begin_page();
    EXPECT_TRUE(rows.must_wait(object("a")));
    rows.end_page();
    rows.begin(object("a"));
    EXPECT_TRUE(rows.must_wait(object("a")));
    EXPECT_FALSE(rows.must_wait(object("b")));
}

TEST_F(written_rows, give_up_objects_that_somebody_waits_for_when_the_disk_is_full) {
    for (std::string key : {"a", "b", "c"}) rows.begin(object(key));
    rows.load_after(object("a"));
    rows.load_after(object("b"));
    auto given_up = rows.give_up_loading([](type_and_key const& o) { return o.key != "b"; });
    EXPECT_EQ(given_up, std::vector{object("a")});
    EXPECT_EQ(rows.end(object("a")), row::written);
    EXPECT_EQ(rows.end(object("b")), row::wanted);
}

TEST_F(written_rows, call_each_waiter_once) {
    int calls = 0;
    rows.wait([&] { ++calls; });
    rows.begin();
    EXPECT_FALSE(rows.none());
    EXPECT_TRUE(rows.end());
    for (auto& f : rows.take_waiting()) f();
    EXPECT_TRUE(rows.take_waiting().empty());
    EXPECT_EQ(calls, 1);
}

} // namespace
} // namespace dunlin
