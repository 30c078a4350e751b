// After a failed start, the same node can start again once the cause is gone.
#include "folder.hpp"
#include <boost/asio/as_tuple.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>
#include <dunlin/dunlin.hpp>
#include <gtest/gtest.h>

namespace {
struct started_note {
    dunlin::counter n;
};
DUNLIN_OBJECT(started_note, n)
namespace asio = boost::asio;

/// Checks that `second` cannot start while `first` runs, and can start after `first` has stopped.
asio::awaitable<void> take_over(dunlin::node& first, dunlin::node& second, boost::system::errc::errc_t why) {
    for (int k = 0; k < 2; ++k) {
        auto [failed] = co_await second.start(asio::as_tuple(asio::deferred));
        EXPECT_TRUE(failed);
        EXPECT_TRUE(failed == why || why == boost::system::errc::success) << failed.message();
    }
    co_await first.stop();
    co_await second.start();
    dunlin::ref<started_note> x = co_await second.open<started_note>("x");
    x->n += 1;
    co_await second.seal().saved();
    EXPECT_EQ(long(x->n), 1);
    co_await second.stop();
}

void run(asio::io_context& io, asio::awaitable<void> work) {
    asio::co_spawn(io, std::move(work), [](std::exception_ptr e) {
        if (e) std::rethrow_exception(e);
    });
    io.run();
}
} // namespace

TEST(starting_again, works_when_the_port_is_free) {
    dunlin::test::temporary_folder f;
    asio::io_context io;
    for (auto data : {std::string(), f.file()}) {
        dunlin::node first{io.get_executor(), dunlin::options().data(":memory:").listen("127.0.0.1:0")};
        std::optional<dunlin::node> second;
        auto work = [&]() -> asio::awaitable<void> {
            co_await first.start();
            auto o = dunlin::options().data(":memory:").listen(first.address());
            if (!data.empty()) o.data(data);
            second.emplace(io.get_executor(), o);
            co_await take_over(first, *second, boost::system::errc::address_in_use);
        };
        io.restart();
        run(io, work());
    }
}

TEST(starting_again, works_when_the_data_file_is_free) {
    dunlin::test::temporary_folder f;
    asio::io_context io;
    dunlin::node first{io.get_executor(), dunlin::options().data(f.file())};
    dunlin::node second{io.get_executor(), dunlin::options().data(f.file())};
    auto work = [&]() -> asio::awaitable<void> {
        co_await first.start();
        co_await take_over(first, second, boost::system::errc::success);
    };
    run(io, work());
}
