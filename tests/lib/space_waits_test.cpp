// Operations that wait for a space. Each handler is called exactly once, and never inside the call that completes it. A
// cancelled handler gets `operation_aborted`.
#include "real_space.hpp"
#include <boost/asio/bind_cancellation_slot.hpp>
#include <boost/asio/cancellation_signal.hpp>
#include <boost/asio/error.hpp>
#include <dunlin/crdt/latest.hpp>
#include <dunlin/lib/space/features/space_waits.hpp>
#include <gtest/gtest.h>
#include <sys/wait.h>
#include <unistd.h>

namespace space_waits_tests {

using namespace dunlin;
using namespace std::chrono_literals;
using boost::system::error_code;
using strings = std::vector<std::string>;

struct awaited_note {
    latest<std::string> text;
};
DUNLIN_OBJECT(awaited_note, text)

/// A space that has not caught up with its cluster. It is overloaded when `full` bytes wait for the disk.
struct space_waiting : testing::Test {
    static constexpr std::size_t full = 64 << 10;
    strings answers;
    error_code error; // that of the last answer
    real::space s{{.file = true,
                   .adjust =
                       [](space_setup& setup) {
                           setup.alone = false;
                           setup.log_bytes = full;
                           setup.keep = std::make_shared<int>(); // as in a real node, which notices a fork
                       },
                   .starts = false}};
    awaited_note* changed = nullptr;

    space_waiting() {
        any_io_executor on = s.host->storage.get_executor();
        auto runner = make_inline_store_runner(on, s.clock, [] { return 0ns; });
        s.host->file = std::make_unique<store>(on, s.clock, std::move(runner), full);
        s.host->open_file(true);
        s.start();
        changed = &s.get<awaited_note>();
    }
    space_waits& waits() { return s->waits(); }
    dot change(std::size_t bytes = 1) {
        changed->text = std::string(bytes, char('a' + s.number_of(s.writer)));
        return dot(s->self(), s->seal());
    }
    void overload() {
        s.hold_disk();
        change(full + 1);
    }
    /// Another member reports that it has our entries up to `d` on its disk.
    void copy_to(std::uint8_t node, dot d) {
        s->gossip().peer_up(node, real::writer_of(node).node, true);
        s->receive(node, word::heads{true, false, true, {}, {{s.writer, d.number()}}});
    }
    done_handler note(std::string name) {
        return [this, name](error_code ec) {
            answers.push_back(name + (ec ? " failed" : ""));
            error = ec;
        };
    }
    strings later(std::chrono::nanoseconds time = 1ms) {
        s.advance(time);
        return std::exchange(answers, {});
    }
};

TEST_F(space_waiting, for_saving_ends_in_order) {
    s.hold_disk();
    auto first = change(), second = change();
    waits().for_saving(first, note("1"));
    waits().for_saving(second, note("2"));
    waits().for_saving(dot(s->self(), second.number() + 1), note("3"));
    EXPECT_TRUE(later().empty());
    s.release_disk();
    EXPECT_EQ(later(), (strings{"1", "2"}));
    s->file().fail(store_errc::unknown_outcome);
    EXPECT_TRUE(answers.empty()) << "not inside another call";
    EXPECT_EQ(later(), strings{"3 failed"});
    EXPECT_EQ(error, node_errc::unsaved);
    EXPECT_EQ(waits().size(), 0u);
}

TEST_F(space_waiting, for_copies_ends_when_they_are_there_or_with_its_deadline) {
    auto made = change();
    waits().for_copies(made, 2, 5s, note("two"));
    waits().for_copies(made, 3, 5s, note("three"));
    waits().for_copies(made, 4, std::chrono::nanoseconds::max(), note("four"));
    EXPECT_TRUE(later().empty());
    copy_to(2, made);
    EXPECT_TRUE(answers.empty()) << "not inside another call";
    EXPECT_EQ(later(), strings{"two"});
    EXPECT_EQ(later(10s), strings{"three failed"});
    EXPECT_EQ(error, node_errc::timed_out);
    EXPECT_EQ(waits().size(), 1u) << "without a deadline";
}

TEST_F(space_waiting, for_copies_needs_our_own_disk_however_many_peers_have_the_change) {
    change(); // the first entry of a run is sent only when it is on disk
    later();
    s.hold_disk();
    auto made = change();
    waits().for_copies(made, 2, 5s, note("soon"));
    waits().for_copies(made, 1, 1min, note("one"));
    waits().for_copies(made, 2, 1min, note("two"));
    copy_to(2, made);
    copy_to(3, made);
    EXPECT_EQ(later(10s), strings{"soon failed"});
    EXPECT_NE(error.message().find("not on this node's disk after 5000 ms"), std::string::npos) << error.message();
    s.release_disk();
    EXPECT_EQ(later(), (strings{"one", "two"}));
}

TEST_F(space_waiting, for_copies_fails_at_once_while_the_file_has_failed) {
    s.fail_file();
    waits().for_copies(change(), 1, 1min, note("one"));
    EXPECT_EQ(later(), strings{"one failed"});
    EXPECT_EQ(error, node_errc::unsaved);
}

TEST_F(space_waiting, for_what_is_there_ends_at_once) {
    auto saved = change();
    s.settle();
    s->machine().set_synced();
    s.hold_disk();
    waits().for_saving(saved, note("saved"));
    waits().for_saving(dot(), note("nothing"));
    waits().for_sync(1h, note("synced"));
    waits().for_room(note("room"));
    EXPECT_TRUE(answers.empty()) << "not inside the call";
    EXPECT_EQ(later(), (strings{"saved", "nothing", "synced", "room"}));
    waits().for_saving(change(), note("unsaved"));
    EXPECT_TRUE(later().empty());
}

TEST_F(space_waiting, for_saving_fails_at_once_while_the_file_has_failed) {
    s.fail_file();
    waits().for_saving(change(), note("saved"));
    EXPECT_EQ(later(), strings{"saved failed"});
    EXPECT_EQ(error, node_errc::unsaved);
}

TEST_F(space_waiting, for_saving_fails_in_a_forked_child_even_if_the_change_is_saved) {
    auto saved = change();
    s.settle();
    auto child = fork();
    ASSERT_GE(child, 0);
    if (child == 0) {
        waits().for_saving(saved, note("saved"));
        s.settle();
        _exit(error == node_errc::forked ? 0 : 1);
    }
    int status = -1;
    waitpid(child, &status, 0);
    EXPECT_EQ(status, 0);
}

TEST_F(space_waiting, for_copies_says_how_many_there_were) {
    waits().for_copies(change(), 2, 5s, note("two"));
    ASSERT_EQ(later(10s).size(), 1u);
    EXPECT_NE(error.message().find("1 of 2 copies after 5000 ms"), std::string::npos) << error.message();
}

TEST_F(space_waiting, for_room_ends_when_the_disk_is_no_longer_behind) {
    overload();
    waits().for_room(note("room"));
    EXPECT_TRUE(later(1s).empty());
    s.release_disk();
    EXPECT_EQ(later(), strings{"room"});
}

// No commit has an entry of this space, so the space must ask the store, and ask again while the queue stays full.
TEST_F(space_waiting, for_room_ends_also_if_others_have_filled_the_queue_of_the_store) {
    int writes = 0;
    std::function<void(write_result const&)> fill = [&](auto&) {
        if (++writes <= 3) s.file().write(meta_write{meta_run, std::string(full, 'x')}, fill);
    };
    fill({});
    ASSERT_TRUE(s->overloaded());
    waits().for_room(note("room"));
    s.wait([&] { return !answers.empty(); });
    EXPECT_FALSE(s->overloaded());
    EXPECT_EQ(later(), strings{"room"});
}

TEST_F(space_waiting, for_room_fails_when_the_node_is_stopping) {
    overload();
    waits().for_room(note("before"));
    s->end_changes();
    waits().for_room(note("after"));
    EXPECT_EQ(later(), (strings{"before failed", "after failed"}));
    EXPECT_EQ(error, node_errc::stopped);
}

TEST_F(space_waiting, that_is_cancelled_ends_once) {
    overload();
    boost::asio::cancellation_signal cancel;
    waits().for_room(boost::asio::bind_cancellation_slot(cancel.slot(), note("room")));
    cancel.emit(boost::asio::cancellation_type::terminal);
    EXPECT_EQ(waits().size(), 0u);
    s.release_disk();
    EXPECT_EQ(later(), strings{"room failed"});
    EXPECT_EQ(error, boost::asio::error::operation_aborted);
}

TEST_F(space_waiting, ends_with_an_error_when_the_space_ends) {
    overload();
    waits().for_sync(1h, note("synced"));
    waits().for_room(note("room"));
    s->stop();
    EXPECT_EQ(later(2h), (strings{"synced failed", "room failed"}));
    EXPECT_EQ(error, node_errc::stopped);
}

} // namespace space_waits_tests
