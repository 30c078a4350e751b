// Operations that wait for a space. Each handler is called exactly once, and never inside the call that completes it. A
// cancelled handler gets `operation_aborted`.
#include <boost/asio/bind_cancellation_slot.hpp>
#include <boost/asio/cancellation_signal.hpp>
#include <boost/asio/error.hpp>
#include <dunlin/lib/error.hpp>
#include <dunlin/lib/sim/node_clock.hpp>
#include <dunlin/lib/sim/world.hpp>
#include <dunlin/lib/space/space_waits.hpp>
#include <gtest/gtest.h>

namespace dunlin {
namespace {

using namespace std::chrono_literals;

struct space_waiting : testing::Test, waits_host {
    sim::world world{1};
    sim::process& process = world.make_process("one");
    sim::node_clock clock{world, "one"};
    thread_check threads;
    space_waits waits{*this, process.get_executor(), clock, threads};
    std::vector<std::string> answers;
    error_code is_over, file_error;
    version_vector durable;
    std::size_t copies = 0;
    bool is_synced = false, is_behind = false;
    int asked = 0;

    error_code ended() const override { return is_over; }
    bool is_saved(dot d) const override { return durable.covers(d); }
    error_code unsaved() const override { return file_error; }
    std::size_t copies_of(dot) const override { return copies; }
    bool synced() const override { return is_synced; }
    bool overloaded() const override { return is_behind; }
    void ask_for_room() override { ++asked; }

    done_handler note(std::string name) {
        return
            [this, name](boost::system::error_code ec) { answers.push_back(name + (ec ? ": " + ec.message() : "")); };
    }
    std::vector<std::string> later(std::chrono::nanoseconds time = 1ms) {
        world.advance(time);
        return std::exchange(answers, {});
    }
    static version_vector up_to(std::uint64_t number) {
        version_vector v;
        v.raise(1, number);
        return v;
    }
};
using strings = std::vector<std::string>;

TEST_F(space_waiting, for_saving_ends_in_order) {
    waits.until_saved(dot(1, 1), true, note("1"));
    waits.until_saved(dot(1, 3), true, note("3"));
    while (auto handler = waits.next_saved(up_to(2))) std::move(handler)(boost::system::error_code());
    EXPECT_EQ(answers, strings{"1"});
    waits.fail_saving(node_errc::unsaved);
    EXPECT_EQ(answers, strings{"1"}) << "not inside another call";
    EXPECT_EQ(later().size(), 2u);
    EXPECT_EQ(waits.size(), 0u);
}

TEST_F(space_waiting, for_copies_ends_when_they_are_there_or_with_its_deadline) {
    auto late = [] { return make_error_code(node_errc::timed_out); };
    waits.until_copied(dot(1, 1), 2, 5s, late, note("two"));
    waits.until_copied(dot(1, 1), 3, 5s, late, note("three"));
    waits.until_copied(dot(1, 1), 4, std::chrono::nanoseconds::max(), late, note("four"));
    copies = 2;
    waits.check_copies();
    EXPECT_EQ(later(), strings{"two"});
    EXPECT_EQ(later(10s), strings{"three: " + late().message()});
    EXPECT_EQ(waits.size(), 1u) << "without a deadline";
}

TEST_F(space_waiting, for_what_is_there_ends_at_once) {
    durable = up_to(1);
    is_synced = true;
    waits.for_saving(dot(1, 1), note("saved"));
    waits.for_saving(dot(), note("nothing"));
    waits.for_sync(1h, note("synced"));
    waits.for_room(note("room"));
    EXPECT_TRUE(answers.empty()) << "not inside the call";
    EXPECT_EQ(later(), (strings{"saved", "nothing", "synced", "room"}));
    waits.for_saving(dot(1, 2), note("saved"));
    EXPECT_TRUE(later().empty());
    file_error = node_errc::unsaved;
    waits.for_saving(dot(1, 2), note("unsaved"));
    EXPECT_EQ(later(), strings{"unsaved: " + file_error.message()});
    is_over = node_errc::forked;
    waits.for_saving(dot(1, 1), note("forked"));
    EXPECT_EQ(later(), strings{"forked: " + is_over.message()});
}

TEST_F(space_waiting, for_copies_says_how_many_there_were) {
    copies = 1;
    waits.for_copies(dot(1, 1), 2, 5s, note("two"));
    auto late = later(10s);
    ASSERT_EQ(late.size(), 1u);
    EXPECT_NE(late[0].find("1 of 2 copies after 5000 ms"), std::string::npos) << late[0];
}

TEST_F(space_waiting, for_room_ends_when_the_disk_is_no_longer_behind) {
    is_behind = true;
    waits.for_room(note("room"));
    EXPECT_EQ(asked, 1);
    waits.check_room();
    EXPECT_EQ(asked, 2) << "it is still behind";
    EXPECT_TRUE(later().empty());
    is_behind = false;
    waits.check_room();
    EXPECT_EQ(later(), strings{"room"});
    waits.fail_room(node_errc::stopped);
    waits.for_room(note("stopped"));
    EXPECT_EQ(later().size(), 1u);
}

TEST_F(space_waiting, that_is_cancelled_ends_once) {
    boost::asio::cancellation_signal cancel;
    waits.until_room(boost::asio::bind_cancellation_slot(cancel.slot(), note("room")));
    cancel.emit(boost::asio::cancellation_type::terminal);
    EXPECT_EQ(waits.size(), 0u);
    waits.check_room();
    EXPECT_EQ(later(), strings{"room: " + make_error_code(boost::asio::error::operation_aborted).message()});
}

TEST_F(space_waiting, ends_with_an_error_when_the_space_ends) {
    waits.until_synced(1h, node_errc::timed_out, note("synced"));
    waits.until_room(note("room"));
    waits.fail_all(node_errc::stopped);
    auto stopped = make_error_code(node_errc::stopped).message();
    EXPECT_EQ(later(2h), (strings{"synced: " + stopped, "room: " + stopped}));
}

} // namespace
} // namespace dunlin
