// A node with a gateway that runs in a thread of its own, and a client that speaks raw HTTP to it.
#pragma once
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/use_future.hpp>
#include <boost/asio/write.hpp>
#include <boost/json/parse.hpp>
#include <dunlin/dunlin.hpp>
#include <dunlin/lib/gateway/gateway.hpp>
#include <gtest/gtest.h>
#include <thread>

namespace gateway_test {
namespace asio = boost::asio;
using asio::ip::tcp;

struct page {
    dunlin::latest<std::string> title;
    dunlin::counter visits;
    dunlin::bounded_counter coins;
};
DUNLIN_OBJECT(page, title, visits, coins)

/// The raw text of an HTTP response.
struct answer {
    std::string text;
    int status() const { return text.size() < 12 ? 0 : std::stoi(text.substr(9, 3)); }
    std::string body() const {
        auto at = text.find("\r\n\r\n");
        return at == text.npos ? "" : text.substr(at + 4);
    }
    boost::json::value json() const { return boost::json::parse(body()); }
    bool has(std::string const& part) const { return text.find(part) != text.npos; }
};

/// Reads until `end` has arrived, and returns everything up to and including it. If `end` is empty, reads until the
/// server closes the connection. `left` keeps the bytes that have arrived but were not returned yet.
template <class Stream> std::string read_until(Stream& from, std::string& left, std::string const& end) {
    char bytes[4096];
    for (;;) {
        auto at = end.empty() ? std::string::npos : left.find(end);
        if (at != std::string::npos) {
            auto found = left.substr(0, at + end.size());
            left.erase(0, found.size());
            return found;
        }
        boost::system::error_code ec;
        auto n = from.read_some(asio::buffer(bytes), ec);
        if (ec) return std::exchange(left, {});
        left.append(bytes, n);
    }
}

class client {
    asio::io_context io_;
    tcp::socket socket_{io_};
    std::string left_;

public:
    explicit client(std::string const& address) {
        auto colon = address.rfind(':');
        auto port = std::uint16_t(std::stoi(address.substr(colon + 1)));
        socket_.connect({asio::ip::make_address(address.substr(0, colon)), port});
    }
    tcp::socket& socket() { return socket_; }
    void send(std::string const& text) { asio::write(socket_, asio::buffer(text)); }
    std::string read(std::string const& end = {}) { return read_until(socket_, left_, end); }
};

class running {
    asio::io_context io_{1};
    asio::executor_work_guard<asio::io_context::executor_type> work_ = asio::make_work_guard(io_);
    dunlin::node node_;
    std::optional<dunlin::gateway> web_;
    std::thread thread_;

    asio::awaitable<void> start(dunlin::gateway_options o) {
        bool const has_tokens = !o.tokens().empty() || !o.read_tokens().empty() || !o.token_files().empty() ||
                                !o.read_token_files().empty();
        if (!has_tokens) o.anonymous();
        web_.emplace(node_, std::move(o));
        dunlin::ref<page> home = co_await node_.open<page>("home");
        home->title = "Home";
        web_->start();
    }
    asio::awaitable<void> stop() {
        if (web_) co_await web_->stop();
        co_await node_.stop();
    }

public:
    explicit running(dunlin::gateway_options o = dunlin::gateway_options(),
                     dunlin::options const& of_node = dunlin::options().data(":memory:"))
        : node_(io_.get_executor(), of_node) {
        thread_ = std::thread([this] { io_.run(); });
        run(start(std::move(o.listen("127.0.0.1:0"))));
    }
    ~running() {
        run(stop());
        work_.reset();
        thread_.join();
    }
    template <class T> T run(asio::awaitable<T> work) {
        return asio::co_spawn(io_, std::move(work), asio::use_future).get();
    }
    dunlin::node& node() { return node_; }
    dunlin::gateway& web() { return *web_; }
    std::string address() const { return web_->address(); }

    /// Sends one request on a new connection. `more` holds additional header lines, each ending with \r\n.
    answer ask(std::string const& method, std::string const& target, std::string const& body = {},
               std::string const& more = {}) {
        client c(address());
        c.send(method + " " + target + " HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n" + more +
               "Content-Length: " + std::to_string(body.size()) + "\r\n\r\n" + body);
        return {c.read()};
    }
    answer get(std::string const& target, std::string const& more = {}) { return ask("GET", target, {}, more); }
    answer patch(std::string const& target, std::string const& body, std::string const& more = {}) {
        return ask("PATCH", target, body, more);
    }
};
} // namespace gateway_test
