// Shards on several threads, while they move between two nodes.
#include "folder.hpp"
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/strand.hpp>
#include <boost/asio/thread_pool.hpp>
#include <boost/asio/use_future.hpp>
#include <dunlin/dunlin.hpp>
#include <future>
#include <gtest/gtest.h>

namespace sharded_threads {
namespace {

namespace asio = boost::asio;
using dunlin::awaitable;

struct meter {
    dunlin::indexed<dunlin::counter> readings;
};
DUNLIN_OBJECT(meter, readings)

awaitable<std::int64_t> add_reading(dunlin::space here, std::string key, int more) {
    dunlin::ref<meter> m = co_await here.open<meter>(key);
    if (more) m->readings += more;
    co_return m->readings.value();
}

class station {
    asio::thread_pool threads_{3};
    asio::any_io_executor own_ = asio::make_strand(threads_);
    std::optional<dunlin::node> node_;
    std::optional<dunlin::sharded> meters_;
    std::optional<dunlin::shard_function<std::int64_t, int>> add_;
    std::optional<dunlin::query_watch<std::int64_t>> highest_;

    awaitable<void> start(dunlin::options o) {
        auto terms = dunlin::shard_options().shards(8).copies(1);
        terms.executors({asio::make_strand(threads_), asio::make_strand(threads_)});
        node_.emplace(own_, o.listen("127.0.0.1:0"));
        meters_ = node_->sharded("meters", terms);
        add_ = meters_->function("add", add_reading);
        meters_->declare<meter>();
        co_await node_->start();
        highest_.emplace(meters_->all<meter>().order_by(&meter::readings, dunlin::descending).limit(100).watch());
    }
    awaitable<std::size_t> count_at(std::int64_t readings) {
        for (;;) {
            auto rows = co_await highest_->next();
            if (!rows->empty() && (*rows)[rows->size() - 1].value == readings) break;
        }
        co_return co_await meters_->count<meter>();
    }
    awaitable<void> stop() {
        highest_.reset();
        co_await node_->stop();
        node_.reset();
    }
    template <class F> static awaitable<std::invoke_result_t<F>> result_of(F f) { co_return f(); }
    template <class F> auto ask(F f) { return asio::co_spawn(own_, result_of(f), asio::use_future).get(); }

public:
    explicit station(dunlin::options const& o) { asio::co_spawn(own_, start(o), asio::use_future).get(); }
    ~station() {
        asio::co_spawn(own_, stop(), asio::use_future).get();
        threads_.join();
    }
    std::future<std::int64_t> add(int key, int more) {
        return asio::co_spawn(asio::make_strand(threads_), (*add_)(std::to_string(key), more), asio::use_future);
    }
    /// Waits until the watch shows that each meter has so many readings.
    std::size_t count(std::int64_t readings) {
        return asio::co_spawn(own_, count_at(readings), asio::use_future).get();
    }
    std::string address() {
        return ask([this] { return node_->address(); });
    }
    /// Returns true when the node has no shard left.
    bool drain() {
        return ask([this] {
            try {
                meters_->drain();
            } catch (boost::system::system_error const&) { return false; } // the other node is not known yet
            return std::ranges::none_of(meters_->stats().shards, &dunlin::shard_stats::is_here);
        });
    }
};

TEST(threads_shards, take_calls_from_any_thread_and_move_to_another_node) {
    constexpr int keys = 32;
    dunlin::test::temporary_folder const folder;
    station first(dunlin::options().data(folder.file("first.db")));
    int rounds = 0;
    auto const add_to_all = [&] {
        std::vector<std::future<std::int64_t>> calls(keys);
        for (int k = 0; auto& one : calls) one = first.add(k++, 1);
        for (auto& one : calls) one.get();
        ++rounds;
    };
    add_to_all();
    station second(dunlin::options().data(folder.file("second.db")).join(first.address()));
    while (!first.drain()) add_to_all();
    for (int k = 0; k < keys; ++k) EXPECT_EQ(second.add(k, 0).get(), rounds);
    EXPECT_EQ(first.count(rounds), std::size_t(keys));
}

} // namespace
} // namespace sharded_threads
