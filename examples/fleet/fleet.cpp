// Fleet: devices report to a sharded space, and a page shows where the shards are. docs/guides/sharding.md explains it.
//
//   fleet [HOST:PORT [REPORTS]]     default 127.0.0.1:8080; it makes up REPORTS (100) reports a second
//
//   POST /report   the body is the id of a device. Answers how often it has reported, when two disks have this report
//   POST /reports  the same, without a new report
//   GET /v1/devices/device?order=temperature&descending&limit=10     the warmest devices of all shards
#include "page.hpp"
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/signal_set.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/json.hpp>
#include <csignal>
#include <dunlin/dunlin.hpp>
#include <dunlin/lib/gateway/gateway.hpp>
#include <iostream>

namespace fleet {
namespace asio = boost::asio;
namespace json = boost::json;
using namespace std::chrono_literals;
using dunlin::awaitable;

struct device {
    dunlin::indexed<dunlin::latest<double>> temperature;
    dunlin::counter reports;
};
DUNLIN_OBJECT(device, temperature, reports)

awaitable<std::int64_t> take_report(dunlin::space here, std::string id, double celsius, bool confirms) {
    dunlin::ref<device> d = co_await here.open<device>(id);
    dunlin::receipt const change = here.atomic([&] { d->temperature = celsius, d->reports += 1; });
    if (confirms) co_await change.copies(2, 5s);
    co_return d->reports.value();
}

awaitable<std::int64_t> count_reports(dunlin::space here, std::string id) {
    dunlin::ref<device> d = co_await here.open<device>(id);
    co_return d->reports.value();
}

class service {
    dunlin::node node_;
    dunlin::gateway web_;
    dunlin::sharded devices_ = node_.sharded("devices", dunlin::shard_options().shards(64));
    dunlin::shard_function<std::int64_t, double, bool> report_ = devices_.function("report", take_report);
    dunlin::shard_function<std::int64_t> reports_ = devices_.function("reports", count_reports);
    asio::steady_timer pause_{node_.executor()};
    std::uint64_t sent_ = 0, failed_ = 0;
    bool is_stopping_ = false;

    awaitable<void> make_up_reports(int each_second) {
        while (each_second > 0 && !is_stopping_) {
            ++sent_;
            auto one = report_("sensor " + std::to_string(sent_ % 10'000), 15 + double(sent_ % 100) / 10, false);
            asio::co_spawn(node_.executor(), std::move(one),
                           [this](std::exception_ptr const& e, auto) { failed_ += e ? 1 : 0; });
            pause_.expires_after(std::chrono::microseconds(1'000'000 / each_second));
            co_await pause_.async_wait(asio::use_awaitable);
        }
    }

    static awaitable<void> answer_with(awaitable<std::int64_t> call, dunlin::gateway_page& a) {
        std::int64_t const count = co_await std::move(call);
        a.type = "application/json";
        a.body = std::to_string(count) + "\n";
    }

    void show_shards(dunlin::gateway_page& a) const {
        auto const now = node_.stats();
        json::object nodes{{dunlin::hex_of(now.node), json::array{now.name, true}}};
        for (auto const& p : now.peers) nodes[dunlin::hex_of(p.node)] = json::array{p.name, p.linked && !p.suspected};
        json::array shards;
        for (auto const& s : now.sharded.at(0).shards) {
            auto& holders = shards.emplace_back(nullptr).emplace_array();
            for (auto const& n : s.holders) holders.emplace_back(dunlin::hex_of(n));
        }
        a.type = "application/json";
        a.body =
            json::serialize(json::object{{"nodes", nodes}, {"shards", shards}, {"sent", sent_}, {"failed", failed_}});
    }

public:
    service(asio::io_context& io, std::string const& address)
        : node_(io.get_executor(), dunlin::options::from_env()),
          web_(node_, dunlin::gateway_options().listen(address).anonymous()) {}

    awaitable<void> run(int each_second) {
        asio::signal_set stop(node_.executor(), SIGINT, SIGTERM);
        devices_.declare<device>();
        web_.order_by(&device::temperature);
        co_await node_.start();
        web_.page("/", [](dunlin::gateway_page& a) { a.type = "text/html; charset=utf-8", a.body = page; });
        web_.page("/shards", [this](dunlin::gateway_page& a) { show_shards(a); });
        web_.page("/report", [this](auto& q, auto& a) { return answer_with(report_(q.body, 20, true), a); });
        web_.page("/reports", [this](auto& q, auto& a) { return answer_with(reports_(q.body), a); });
        web_.start();
        std::cout << "http://" << web_.address() << std::endl;
        asio::co_spawn(node_.executor(), make_up_reports(each_second), [this](std::exception_ptr const& e) {
            if (e && !is_stopping_) std::rethrow_exception(e);
        });
        co_await stop.async_wait(asio::use_awaitable);
        is_stopping_ = true;
        pause_.cancel();
        node_.prepare_stop();
        co_await web_.stop();
        co_await node_.stop();
    }
};

} // namespace fleet

int main(int count, char** arguments) {
    try {
        boost::asio::io_context io;
        fleet::service service(io, count > 1 ? arguments[1] : "127.0.0.1:8080");
        boost::asio::co_spawn(io, service.run(count > 2 ? std::atoi(arguments[2]) : 100), [](std::exception_ptr e) {
            if (e) std::rethrow_exception(e);
        });
        io.run();
        return 0;
    } catch (std::exception const& e) { std::cerr << "fleet: " << e.what() << "\n"; }
    return 1;
}
