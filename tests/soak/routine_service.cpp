// routine_service HOST:PORT JOURNAL: the C++ service of `./run soak routine`. routine_app.py is the same in Python.
// DUNLIN_* variables set up the node. Each job appends a line to the file JOURNAL. With ROUTINE_EXTRAS=1 it is a newer
// release, which has a second sharded space.
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/signal_set.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <csignal>
#include <cstdlib>
#include <dunlin/dunlin.hpp>
#include <dunlin/lib/gateway/gateway.hpp>
#include <fstream>
#include <iostream>
#include <optional>
#include <unistd.h>

namespace routine {

using dunlin::awaitable;

struct sheet {
    dunlin::list<std::string> ids;
};
DUNLIN_OBJECT(sheet, ids)

awaitable<void> confirm(dunlin::receipt done, std::int64_t copies) {
    if (copies == 1) co_return co_await done.saved();
    co_await done.copies(std::size_t(copies), std::chrono::seconds(10));
}

awaitable<void> add_id(dunlin::space here, std::string key, std::string id, std::int64_t copies) {
    auto one = co_await here.open<sheet>(key);
    dunlin::receipt const done = here.atomic([&] { one->ids.push_back(id); });
    co_await confirm(done, copies);
}

awaitable<std::string> read_ids(dunlin::space here, std::string key) {
    auto const one = co_await here.open<sheet>(key);
    std::string all;
    for (std::string_view const id : one->ids) all.append(id).append(" ");
    co_return all;
}

struct sharded_sheets {
    dunlin::sharded all;
    dunlin::shard_function<void, std::string, std::int64_t> add = all.function("add_id", add_id);
    dunlin::shard_function<std::string> read = all.function("read_ids", read_ids);

    sharded_sheets(dunlin::node const& at, std::string const& name)
        : all(at.sharded(name, dunlin::shard_options().shards(8))) {
        all.declare<sheet>();
    }
};

class service {
    dunlin::node node_;
    dunlin::gateway web_;
    std::ofstream journal_;
    dunlin::job_queue queue_ = node_.queue("routine");
    sharded_sheets sheets_{node_, "sheets"};
    std::optional<sharded_sheets> extras_;

    awaitable<void> run_job(dunlin::queued_job job) {
        std::chrono::duration<double> const now = std::chrono::steady_clock::now().time_since_epoch();
        journal_ << std::to_string(now.count()) << " " << ::getpgrp() << " " << job.payload << std::endl;
        if (job.payload.starts_with("fatal")) ::kill(::getpid(), SIGKILL);
        co_return;
    }

    awaitable<void> answer(dunlin::gateway_request const& q, dunlin::gateway_page& a) {
        auto const kind = q.query_value("kind"), key = q.query_value("key"), id = q.query_value("id");
        std::int64_t const copies = std::stol(q.query_value("copies"));
        if (kind == "claim") {
            bool const won = co_await node_.claim("routine", key, id);
            a.body = won ? "won" : "lost";
        } else if (kind == "read") {
            auto const holder = co_await node_.holder_of("routine", key);
            a.body = holder.value_or("");
        } else if (kind == "number") {
            auto const number = co_await node_.sequence("routine").next();
            a.body = std::to_string(number);
        } else if (kind == "push") {
            dunlin::receipt const done = node_.atomic([&] { queue_.push(id); });
            co_await confirm(done, copies);
        } else if (kind == "write") {
            co_await add_id(node_.space("main"), key, id, copies);
        } else if (kind == "write-ids") {
            a.body = co_await read_ids(node_.space("main"), key);
        } else if (kind == "shard") {
            co_await sheets_.add(key, id, copies);
        } else if (kind == "shard-ids") {
            a.body = co_await sheets_.read(key);
        } else if (kind == "extra" && extras_) {
            co_await extras_->add(key, id, copies);
        } else if (kind == "extra-ids" && extras_) {
            a.body = co_await extras_->read(key);
        } else {
            a.status = 404;
        }
    }

public:
    service(boost::asio::io_context& io, char const* address, char const* journal)
        : node_(io.get_executor(), dunlin::options::from_env()),
          web_(node_, dunlin::gateway_options().listen(address).anonymous()), journal_(journal, std::ios::app) {}

    awaitable<void> serve() {
        boost::asio::signal_set stop(node_.executor(), SIGTERM);
        if (char const* const extras = std::getenv("ROUTINE_EXTRAS"); extras && *extras)
            extras_.emplace(node_, "extras");
        queue_.work([this](dunlin::queued_job job) { return run_job(std::move(job)); },
                    dunlin::job_options().attempts(2));
        co_await node_.start();
        web_.page("/call", [this](dunlin::gateway_request const& q, dunlin::gateway_page& a) { return answer(q, a); });
        web_.page("/status", [this](dunlin::gateway_page& a) { a.body = node_.status(); });
        web_.start();
        co_await stop.async_wait(boost::asio::use_awaitable);
        node_.prepare_stop();
        co_await web_.stop();
        co_await node_.stop();
    }
};

} // namespace routine

int main(int count, char** arguments) {
    try {
        if (count != 3) throw std::invalid_argument("it takes HOST:PORT JOURNAL; routine.py starts this program");
        boost::asio::io_context io{1};
        routine::service service(io, arguments[1], arguments[2]);
        boost::asio::co_spawn(io, service.serve(), [](std::exception_ptr const& failed) {
            if (failed) std::rethrow_exception(failed);
        });
        io.run();
        return 0;
    } catch (std::exception const& e) { std::cerr << "routine_service: " << e.what() << "\n"; }
    return 1;
}
