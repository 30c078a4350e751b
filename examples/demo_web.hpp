// Web: the page of the demo. It is the inspector of a node (docs/operating/inspector.md) with buttons above it.
//
//   /node3/                    the page, as node 3 sees the cluster: files in examples/demo_page/
//   /node3/v1/..., .../inspector/...    passed on to the gateway of node 3
//   /demo/state, POST /demo/ACTION      what the buttons do. Only this program has these, no gateway has.
//
// Each connection carries one request, since the next one may be for another node.
#pragma once
#include <array>
#include <boost/algorithm/string/predicate.hpp>
#include <boost/asio/as_tuple.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/experimental/awaitable_operators.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/read_until.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/asio/write.hpp>
#include <filesystem>
#include <fstream>
#include <functional>
#include <sstream>
#include <string>

namespace demo {

namespace asio = boost::asio;
using asio::awaitable;
using asio::ip::tcp;

/// What the page can see and do.
struct web_controls {
    std::function<std::string()> state;                 // returns the state of the cluster as JSON
    std::function<bool(std::string const& action)> act; // does an action such as "kill/4"; false if it is refused
    std::function<unsigned short(int node)> port;       // the port of the node's gateway; 0: the node is down
};

class web {
    static constexpr std::size_t head_max = 16 << 10;
    static constexpr auto as_result = asio::as_tuple(asio::use_awaitable);
    tcp::acceptor door_;
    std::filesystem::path files_;
    web_controls controls_;
    bool was_visited_ = false;

    /// The parsed header of an HTTP request.
    struct head {
        std::string method, target, host, origin, other;
        bool upgrades = false;

        explicit head(std::string const& text) {
            std::istringstream lines(text);
            std::string line, version;
            lines >> method >> target >> version;
            std::getline(lines, line);
            while (std::getline(lines, line) && line != "\r") {
                auto value = line.substr(std::min(line.size(), line.find(':') + 2), line.size() - line.find(':') - 3);
                if (boost::algorithm::istarts_with(line, "host:")) host = value;
                if (boost::algorithm::istarts_with(line, "origin:")) origin = value;
                if (boost::algorithm::istarts_with(line, "upgrade:")) upgrades = true;
                if (!boost::algorithm::istarts_with(line, "connection:")) other += line + "\n";
            }
        }
        std::string text(std::string const& path) const {
            return method + " " + path + " HTTP/1.1\r\n" + other +
                   (upgrades ? "Connection: Upgrade\r\n\r\n" : "Connection: close\r\n\r\n");
        }
    };

public:
    web(asio::any_io_executor io, std::filesystem::path files, web_controls controls)
        : door_(io, tcp::endpoint(asio::ip::address_v4::loopback(), 0)), files_(std::move(files)),
          controls_(std::move(controls)) {
        asio::co_spawn(io, accept_all(), [](std::exception_ptr) {}); // ends when door_ closes
    }
    web(web const&) = delete;

    std::string address() const { return "http://127.0.0.1:" + std::to_string(door_.local_endpoint().port()) + "/"; }
    bool was_visited() const { return was_visited_; }

private:
    awaitable<void> accept_all() {
        while (door_.is_open()) {
            tcp::socket came = co_await door_.async_accept(asio::use_awaitable);
            asio::co_spawn(door_.get_executor(), serve(std::move(came)),
                           [](std::exception_ptr) {}); // errors are ignored
        }
    }

    awaitable<void> serve(tcp::socket from) {
        std::string bytes;
        auto size = co_await asio::async_read_until(from, asio::dynamic_buffer(bytes, head_max), "\r\n\r\n",
                                                    asio::use_awaitable);
        head h(bytes.substr(0, size));
        was_visited_ = true;
        int node = 0;
        if (std::sscanf(h.target.c_str(), "/node%1d/", &node) == 1) {
            auto path = h.target.substr(6); // the path after /node3
            auto file = path == "/" ? "index.html" : path.substr(1);
            bool is_ours = file == "index.html" || file == "demo.js" || file == "demo.css";
            if (!is_ours) {
                auto request = h.text(path) + bytes.substr(size);
                auto port = port_for(node, path);
                co_return co_await pass_on(std::move(from), std::move(request), port);
            }
            auto text = file_answer(file);
            co_await asio::async_write(from, asio::buffer(text), asio::use_awaitable);
        } else {
            auto text = answer(h);
            co_await asio::async_write(from, asio::buffer(text), asio::use_awaitable);
        }
    }

    static std::string answer_with(std::string const& status, std::string const& headers,
                                   std::string const& body = {}) {
        return "HTTP/1.1 " + status + "\r\n" + headers +
               "Connection: close\r\nCache-Control: no-store\r\nContent-Length: " + std::to_string(body.size()) +
               "\r\n\r\n" + body;
    }

    std::string file_answer(std::string const& name) const {
        std::ifstream in(files_ / name);
        std::ostringstream text;
        text << in.rdbuf();
        std::string type = name.ends_with(".js")    ? "text/javascript"
                           : name.ends_with(".css") ? "text/css"
                                                    : "text/html";
        return answer_with("200 OK",
                           "Content-Type: " + type +
                               "; charset=utf-8\r\nContent-Security-Policy: default-src 'self'; "
                               "img-src data:; frame-ancestors 'none'\r\n",
                           text.str());
    }

    /// True if the request comes from the demo's own page. Other web pages can also send requests to this port, but the
    /// browser gives those another Origin.
    bool is_own_page(head const& h) const {
        return h.origin + "/" == address() && "http://" + h.host + "/" == address();
    }

    std::string answer(head const& h) const {
        if (h.target == "/") return answer_with("302 Found", "Location: /node1/\r\n");
        if (h.target == "/demo/state")
            return answer_with("200 OK", "Content-Type: application/json\r\n", controls_.state());
        if (!h.target.starts_with("/demo/") || h.method != "POST") return answer_with("404 Not Found", "");
        if (!is_own_page(h)) return answer_with("403 Forbidden", "");
        return answer_with(controls_.act(h.target.substr(6)) ? "204 No Content" : "409 Conflict", "");
    }

    /// Returns the port of the gateway that gets this request. If `node` is down, another node serves the files of the
    /// inspector, which are the same on all nodes. So the page still loads.
    unsigned short port_for(int node, std::string const& path) const {
        auto port = controls_.port(node);
        bool is_file = path.starts_with("/inspector/") && path.find('.') != path.npos;
        for (int other = 1; !port && is_file && other <= 9; ++other) port = controls_.port(other);
        return port;
    }

    static awaitable<void> pass_on(tcp::socket from, std::string request, unsigned short port) {
        using namespace asio::experimental::awaitable_operators;
        tcp::socket to(from.get_executor());
        tcp::endpoint gateway(asio::ip::address_v4::loopback(), port);
        auto [failed] = co_await to.async_connect(gateway, as_result);
        if (failed || !port) {
            auto text = answer_with("502 Bad Gateway", "", "This node is down.");
            co_await asio::async_write(from, asio::buffer(text), asio::use_awaitable);
            co_return;
        }
        co_await asio::async_write(to, asio::buffer(request), asio::use_awaitable);
        co_await (pump(from, to) || pump(to, from));
    }

    static awaitable<void> pump(tcp::socket& from, tcp::socket& to) {
        std::array<char, 16384> bytes;
        for (boost::system::error_code ec; !ec;) {
            auto [read_failed, n] = co_await from.async_read_some(asio::buffer(bytes), as_result);
            auto part = asio::buffer(bytes.data(), n);
            auto [write_failed, written] = co_await asio::async_write(to, part, as_result);
            ec = read_failed ? read_failed : write_failed;
        }
    }
};

} // namespace demo
