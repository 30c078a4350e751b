// The request of request.hpp on dunlin. A node with DUNLIN_JOIN only receives the changes. The first line of the output
// is the node's address.
#include "item.hpp"
#include "request.hpp"
#include <boost/asio/as_tuple.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/posix/stream_descriptor.hpp>
#include <boost/asio/read_until.hpp>
#include <boost/asio/steady_timer.hpp>
#include <dunlin/dunlin.hpp>
#include <dunlin/net/link/tcp.hpp>
#include <dunlin/net/system.hpp>

namespace request_bench {
namespace asio = boost::asio;

asio::awaitable<std::int64_t> request(dunlin::node& node, std::int64_t from, bool saves) {
    std::int64_t sum = 0;
    std::array<dunlin::ref<item>, steps.size()> changed;
    for (std::size_t step = 0; step < steps.size(); ++step) {
        std::int64_t links = 0;
        for (std::int64_t k = 0; k < steps[step]; ++k) {
            auto one = co_await node.open<item>(std::to_string(item_at(from, k)));
            links += one->link.value();
            sum += std::ssize(one->name.value()) + one->count.value();
            if (!k) changed[step] = std::move(one);
        }
        sum += from = links;
    }
    auto const made = node.atomic([&] {
        for (auto const& one : changed) one->count += 1;
    });
    if (saves) co_await made.saved();
    co_return sum;
}

/// Makes requests until `number`, which all callers share, has reached `end`.
asio::awaitable<std::int64_t> caller(dunlin::node& node, std::int64_t& number, std::int64_t end, bool saves) {
    std::int64_t sum = 0;
    while (number < end) {
        auto const own = number++;
        auto const read = co_await request(node, own, saves);
        sum += read;
        // Only a program that does nothing else can be faster than the disk.
        if (own % 256 == 0) co_await node.ready();
    }
    co_return sum;
}

asio::awaitable<std::int64_t> requests(dunlin::node& node, std::int64_t& number, command const& next) {
    std::int64_t sum = 0, running = next.callers;
    asio::steady_timer all_done(node.executor(), asio::steady_timer::time_point::max());
    auto const ended = [&](std::exception_ptr const& failure, std::int64_t read) {
        if (failure) std::rethrow_exception(failure);
        sum += read;
        if (--running == 0) all_done.cancel();
    };
    auto const end = number + next.count;
    for (std::int64_t k = 0; k < next.callers; ++k)
        asio::co_spawn(node.executor(), caller(node, number, end, next.saves()), ended);
    if (running > 0) co_await all_done.async_wait(asio::as_tuple(asio::use_awaitable));
    co_return sum;
}

asio::awaitable<std::int64_t> total(dunlin::node& node) {
    std::vector<std::string> keys;
    for (std::int64_t k = 0; k < items; ++k) keys.push_back(std::to_string(k));
    auto const all = co_await node.open_many<item>(keys);
    std::int64_t sum = 0;
    for (auto const& one : all) sum += one->count.value();
    co_return sum;
}

asio::awaitable<void> serve_node(dunlin::node& node, bool is_first) {
    co_await node.start();
    if (is_first) co_await fill(node);
    std::cout << node.address() << std::endl;
    asio::posix::stream_descriptor input(node.executor(), STDIN_FILENO);
    std::int64_t number = 0;
    for (std::string line;; line.clear()) {
        auto buffer = asio::dynamic_buffer(line);
        co_await asio::async_read_until(input, buffer, '\n', asio::use_awaitable);
        command const next(line);
        auto work = next.is_total() ? total(node) : requests(node, number, next);
        auto const sum = co_await std::move(work);
        std::cout << sum << std::endl;
    }
}

/// For counts.py. Under callgrind, a time slice of open() would end after a few calls, and sooner on a slower machine.
struct coarse_clock final : dunlin::clock {
    dunlin::machine_clock real;

    std::chrono::milliseconds wall_now() const override { return real.wall_now(); }
    std::chrono::nanoseconds steady_now() const override {
        auto const now = real.steady_now();
        return now - now % std::chrono::milliseconds(100);
    }
    std::unique_ptr<dunlin::timer> make_timer(dunlin::any_io_executor on) override { return real.make_timer(on); }
};
} // namespace request_bench

int main() {
    return request_bench::status_of([] {
        request_bench::coarse_clock clock;
        dunlin::machine_chance chance;
        dunlin::tcp_transport transport;
        boost::asio::io_context io{1};
        auto const settings = dunlin::options::from_env();
        dunlin::surroundings const counted{{clock, chance, transport}, {}, {}, {}, {}};
        auto node = std::getenv("REQUEST_IS_COUNTED") // NOLINT(concurrency-mt-unsafe)
                        ? dunlin::node(io.get_executor(), settings, counted)
                        : dunlin::node(io.get_executor(), settings);
        boost::asio::co_spawn(io, request_bench::serve_node(node, settings.join().empty()),
                              [](std::exception_ptr const& e) { std::rethrow_exception(e); });
        io.run();
    });
}
