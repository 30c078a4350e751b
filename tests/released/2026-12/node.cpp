// A node with objects of every kind, which does what it reads on its standard input.
//
//   DUNLIN_DATA=FILE DUNLIN_JOIN=ADDRESS ... node          the environment says where it lives
//
//   change NAME N COPIES   changes every field under that name, on so many disks    changed NAME
//   spend N                from the account, with rights that peers have            spent N, or refused
//   fill N                 N small objects and a large one                          filled N
//   report                 every object of every space, and the digests             {...}
//   quit                   stops the node and ends
#include "changes.hpp"
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/posix/stream_descriptor.hpp>
#include <boost/asio/read_until.hpp>
#include <boost/asio/streambuf.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/json.hpp>
#include <iostream>
#include <sstream>
#include <unistd.h>

namespace {
using dunlin::awaitable;

template <class T> awaitable<void> change(dunlin::space space, std::string by, std::int64_t n, std::size_t copies) {
    dunlin::ref<T> x = co_await space.open<T>("shared");
    space.atomic([&] { put(*x, by, n); });
    dunlin::receipt last = space.atomic([&] { drop(*x, by, n); });
    co_await last.saved();
    if (copies > 1) co_await last.copies(copies, std::chrono::seconds(60));
}

awaitable<void> change_all(dunlin::node& node, std::string by, std::int64_t n, std::size_t copies) {
    co_await change<whole>(node.space("main"), by, n, copies);
    co_await change<whole>(node.space("second"), by, n, copies);
    co_await change<account>(node.space("passing"), by, n, copies);
    co_await change<room>(node.space("passing"), by, n, copies);

    dunlin::ref<note> own = co_await node.open<note>("of " + by); // one that stays, and one that is erased
    dunlin::ref<note> gone = co_await node.open<note>("gone " + by);
    own->text = by, gone->text = by;
    co_await node.seal().saved();
    gone.erase();
    co_await node.seal().saved();
}

awaitable<void> fill(dunlin::node& node, int count) {
    for (int k = 0; k < count; ++k) {
        dunlin::ref<note> x = co_await node.open<note>("note " + std::to_string(k));
        x->text = "text " + std::to_string(k) + std::string(std::size_t(k % 50), '.');
        x->words.insert(std::to_string(count));
    }
    dunlin::ref<note> large = co_await node.open<note>("large");
    large->text = std::string(20'000, char('a' + count % 26));
    for (int k = 0; k < 2'000; ++k) large->words.insert("word " + std::to_string(k * count));
    co_await node.seal().saved();
    large->words.erase("word 0"), large->words.insert("last");
    co_await node.seal().saved();
}

template <class T> awaitable<void> report(dunlin::space space, std::string type, boost::json::object& all) {
    for (dunlin::page_cursor at; !at.end;) {
        auto page = co_await space.list<T>(at, 100);
        for (std::string const& key : page.first) {
            dunlin::ref<T> x = co_await space.open<T>(key);
            all[space.name() + " " + type + " " + key] = boost::json::parse(x.json());
        }
        at = page.second;
    }
}

awaitable<std::string> report_all(dunlin::node& node) {
    dunlin::space main = node.space("main"), second = node.space("second"), passing = node.space("passing");
    boost::json::object all;
    co_await report<whole>(main, "whole", all);
    co_await report<whole>(second, "whole", all);
    co_await report<note>(main, "note", all);
    co_await report<account>(passing, "account", all);
    co_await report<room>(passing, "room", all);
    all["main digest"] = co_await main.digest();
    all["second digest"] = co_await second.digest();
    co_return boost::json::serialize(all);
}

awaitable<std::string> spend(dunlin::node& node, std::int64_t n) {
    dunlin::ref<account> x = co_await node.space("passing").open<account>("shared");
    dunlin::receipt spent;
    try {
        spent = co_await x.spend(x->balance, n, std::chrono::seconds(30));
    } catch (boost::system::system_error const& e) {
        if (e.code() != dunlin::crdt_errc::too_few_rights) throw;
    }
    if (!spent) co_return "refused";
    co_await spent.saved();
    co_return "spent " + std::to_string(n);
}

awaitable<std::string> answer(dunlin::node& node, std::string line) {
    std::istringstream words(line);
    std::string what, name;
    std::int64_t n = 0;
    std::size_t copies = 1;
    words >> what;
    if (what == "change") {
        words >> name >> n >> copies;
        co_await change_all(node, name, n, copies);
        co_return "changed " + name;
    }
    words >> n;
    if (what == "fill") {
        co_await fill(node, int(n));
        co_return "filled " + std::to_string(n);
    }
    if (what == "spend") co_return co_await spend(node, n);
    if (what == "report") co_return co_await report_all(node);
    co_return "not understood: " + line;
}

awaitable<void> serve(dunlin::node& node) {
    for (auto name : {"second", "passing"}) node.space(name); // a node holds copies of the spaces that it names
    co_await node.start();
    std::cout << "listening " << node.address() << std::endl;
    boost::asio::posix::stream_descriptor input(node.executor(), ::dup(0));
    boost::asio::streambuf buffer;
    std::istream lines(&buffer);
    for (std::string line; line != "quit";) {
        co_await boost::asio::async_read_until(input, buffer, '\n', boost::asio::use_awaitable);
        std::getline(lines, line);
        if (line == "quit") continue;
        std::string said = co_await answer(node, line);
        std::cout << said << std::endl;
    }
    co_await node.stop();
}
} // namespace

int main() {
    boost::asio::io_context io;
    dunlin::node node{io.get_executor(), dunlin::options::from_env()};
    node.on_alarm([](std::string const& text) { std::cerr << "alarm: " << text << std::endl; });
    int status = 1;
    boost::asio::co_spawn(io, serve(node), [&](std::exception_ptr failed) {
        if (failed) std::rethrow_exception(failed);
        status = 0;
    });
    io.run();
    return status;
}
