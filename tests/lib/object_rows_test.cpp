// Reads of rows wait for earlier writes, so that they miss nothing. These tests use a real file.
#include "open_store.hpp"
#include <boost/asio/post.hpp>
#include <dunlin/lib/object/object_rows.hpp>

namespace dunlin {
namespace {

struct rows_of_objects : testing::Test, answer_host, row_host {
    open_store disk;
    std::shared_ptr<int> alive = std::make_shared<int>();
    answers answer{*this, {}};
    object_rows rows{&disk.file, answer, *this};
    object_type lamp;
    bool lost = false;
    int rooms = 0, retries = 0;
    std::vector<std::string> loaded;

    rows_of_objects() { lamp.name = "type 1"; }

    bool stopped() const override { return false; }
    std::weak_ptr<void const> life() const override { return alive; }
    bool has_lost_file() const override { return lost; }
    std::uint32_t readable_space() const override { return 1; }
    void make_room() override { ++rooms; }
    void take_in_again() override { ++retries; }
    void load(object_type&, std::string const& key) override { loaded.push_back(key); }
    void later(std::function<void()> f) override { boost::asio::post(disk.io, std::move(f)); }

    void write_delta(std::string const& key) {
        rows.write_cold({&lamp, key}, delta_write{named(key), "delta", 0, 0}, [](auto& r) { EXPECT_FALSE(r.error); });
    }
};

TEST_F(rows_of_objects, are_read_with_the_deltas_that_were_being_written) {
    write_delta("a");
    std::optional<list_page> read;
    rows.read_page({0, 0, -1, 256, 1 << 20, true}, [&](auto ec, list_page const& page) {
        EXPECT_FALSE(ec);
        EXPECT_TRUE(rows.must_wait({&lamp, "b"})) << "no delta is written before the page is read";
        read = page;
    });
    disk.wait([&] { return read.has_value(); });
    ASSERT_EQ(read->items.size(), 1u);
    EXPECT_EQ(read->items[0].object.deltas, "delta");
    EXPECT_EQ(rooms, 2) << "after the write, and after the page";
    EXPECT_FALSE(rows.must_wait({&lamp, "b"}));
}

TEST_F(rows_of_objects, delay_a_load_until_all_writes_of_the_object_are_done) {
    write_delta("a");
    write_delta("a");
    write_delta("b");
    EXPECT_TRUE(rows.load_after({&lamp, "a"}));
    EXPECT_FALSE(rows.load_after({&lamp, "c"})) << "its row is not being written";
    disk.wait([&] { return rows.none(); });
    EXPECT_EQ(loaded, std::vector<std::string>{"a"});
    EXPECT_EQ(retries, 2) << "once for each object";
}

TEST_F(rows_of_objects, resume_a_checkpoint_when_half_of_many_writes_are_done) {
    int queued = 0, written = 0;
    for (; !rows.is_writing_much(); ++queued)
        rows.write(state_write{named(std::to_string(queued)), "state", 0}, [&](auto&) { ++written; });
    bool resumed = false;
    rows.wait([&] { resumed = true; });
    disk.wait([&] { return resumed; });
    EXPECT_GE(written, queued / 2);
    EXPECT_FALSE(rows.is_writing_much());
    disk.wait([&] { return written == queued; });
}

TEST_F(rows_of_objects, are_loaded_in_the_order_of_their_names) {
    write_delta("a");
    std::optional<std::vector<object_state>> found;
    rows.load({named("b"), named("a")}, [&](std::vector<object_state>&& all) { found = std::move(all); });
    disk.wait([&] { return found.has_value(); });
    ASSERT_EQ(found->size(), 2u);
    EXPECT_EQ((*found)[0].is, row_presence::absent);
    EXPECT_EQ((*found)[1].deltas, "delta");
}

TEST_F(rows_of_objects, are_all_erased_in_one_space) {
    int written = 0;
    auto count = [&](write_result const&) { ++written; };
    for (int n = 0; n < 1000; ++n) rows.write_other(state_write{named(std::to_string(n), 1, 2), "state", 0}, count);
    rows.write_other(state_write{named("a"), "state", 0}, count);
    std::optional<bool> erased;
    rows.erase_all(2, [&](bool) { ADD_FAILURE() << "the later call goes on"; });
    rows.erase_all(2, [&](bool ok) { erased = ok; });
    disk.wait([&] { return erased.has_value(); });
    EXPECT_TRUE(*erased);
    EXPECT_EQ(written, 1001);
    EXPECT_EQ(disk.keys(1), std::vector<std::string>{"a"});
    EXPECT_TRUE(disk.keys(2).empty());
}

TEST_F(rows_of_objects, are_left_alone_while_the_file_has_failed) {
    lost = true;
    std::optional<bool> erased;
    rows.erase_all(1, [&](bool ok) { erased = ok; });
    EXPECT_EQ(erased, false);
    rows.when_written([] { ADD_FAILURE(); });
    int cancelled = 0;
    auto count = [&](write_result const& r) { cancelled += r.error == boost::system::errc::operation_canceled; };
    rows.write(delta_write{named("a"), "delta", 0, 0}, count);
    rows.write_cold({&lamp, "b"}, delta_write{named("b"), "delta", 0, 0}, count);
    rows.write_other(delta_write{named("c"), "delta", 0, 0}, count);
    disk.wait([&] { return rows.none(); });
    EXPECT_EQ(cancelled, 3);
}

} // namespace
} // namespace dunlin
