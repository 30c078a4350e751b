// The same web service as service.cpp in this folder, with its state in Redis. It has those routes of dunlin's gateway
// that the load uses. REDIS_PORT and REDIS_PASSWORD name a server on loopback. The program prints its own address.
//
// Like the gateway, it runs on one thread with Asio. All requests share one connection to Redis, and none waits for the
// reply to another. It ignores `?wait=no`: Redis has one setting, appendfsync, for all writes, and bench.py changes it.
#include <array>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/posix/stream_descriptor.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/write.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>
#include <boost/json.hpp>
#include <cstdlib>
#include <hiredis/async.h>
#include <initializer_list>
#include <iostream>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace asio = boost::asio;
namespace http = boost::beast::http;
namespace json = boost::json;
using boost::system::error_code;
using tcp_socket = asio::basic_stream_socket<asio::ip::tcp, asio::io_context::executor_type>;

// A benchmark must not go on without its server, so nothing reconnects.
[[noreturn]] void fail(std::string_view why) {
    std::cerr << why << std::endl;
    std::_Exit(1);
}

// Runs an asynchronous connection of hiredis on Asio. It lives until the process ends.
class redis_link {
public:
    redis_link(asio::io_context& io, int port) : context_(redisAsyncConnect("127.0.0.1", port)), socket_(io) {
        if (!context_ || context_->err) fail("Cannot connect to Redis.");
        socket_.assign(context_->c.fd);
        context_->ev.data = this;
        context_->ev.addWrite = [](void* self) { static_cast<redis_link*>(self)->write_soon(); };
        context_->ev.delWrite = [](void* self) { static_cast<redis_link*>(self)->has_output_ = false; };
        context_->ev.cleanup = [](void*) { fail("The connection to Redis has ended."); };
        read();
    }

    // hiredis calls `on_reply`, if there is one, with the reply and `data`.
    void send(std::initializer_list<std::string_view> command, redisCallbackFn* on_reply, void* data) {
        std::array<char const*, 4> words{};
        std::array<std::size_t, 4> sizes{};
        std::size_t count = 0;
        for (auto word : command) words.at(count) = word.data(), sizes.at(count++) = word.size();
        redisAsyncCommandArgv(context_, on_reply, data, static_cast<int>(count), words.data(), sizes.data());
    }

private:
    void read() {
        socket_.async_wait(socket_.wait_read, [this](error_code) {
            redisAsyncHandleRead(context_);
            read();
        });
    }

    // The write comes after all requests that have already arrived, so their commands share one system call. With
    // `appendfsync always` they also share one sync of the disk.
    void write_soon() {
        if (std::exchange(has_output_, true)) return;
        asio::post(socket_.get_executor(), [this] { write(); });
    }

    void write() {
        redisAsyncHandleWrite(context_);
        if (has_output_) socket_.async_wait(socket_.wait_write, [this](error_code) { write(); });
    }

    redisAsyncContext* context_;
    asio::posix::basic_stream_descriptor<asio::io_context::executor_type> socket_;
    bool has_output_ = false;
};

// One client. It reads a request, asks Redis, writes the answer, and then reads the next request.
class session : public std::enable_shared_from_this<session> {
public:
    session(tcp_socket socket, redis_link& redis) : socket_(std::move(socket)), redis_(redis) {}

    void next_request() {
        parser_.emplace();
        parser_->eager(true);
        parse();
    }

private:
    using reply_handler = void (session::*)(redisReply const&);

    // It drives the parser itself, because http::async_read has more layers than this service needs.
    void parse() {
        error_code ec;
        if (input_.size()) input_.consume(parser_->put(input_.data(), ec));
        if (ec && ec != http::error::need_more) return;
        if (parser_->is_done()) return route(parser_->get());
        socket_.async_read_some(input_.prepare(4096), [self = shared_from_this()](error_code failed, std::size_t n) {
            self->input_.commit(n);
            if (!failed) self->parse();
        });
    }

    void route(http::request<http::string_body> const& request) {
        std::string_view path = request.target();
        path = path.substr(0, path.find('?'));
        if (path == "/constant") return answer("200 OK", R"({"n":1})");
        bool const is_cart = path.starts_with("/v1/main/cart/");
        if (!is_cart && !path.starts_with("/v1/main/counter/")) return answer("404 Not Found");
        auto const key = path.substr(std::string_view("/v1/main/").size());
        if (request.method() == http::verb::patch) return change(request, key, is_cart);
        if (request.method() != http::verb::get) return answer("405 Method Not Allowed");
        if (is_cart) return ask({"HGETALL", key}, &session::answer_cart);
        ask({"GET", key}, &session::answer_counter);
    }

    // The body is one operation, like {"op":"add","path":"/items/sku1","value":1}.
    void change(http::request<http::string_body> const& request, std::string_view key, bool is_cart) {
        unsigned char room[1024];
        json::monotonic_resource memory(room);
        std::string field, amount;
        try {
            auto const patch = json::parse(request.body(), &memory);
            if (patch.at("op").as_string() != "add") return answer("400 Bad Request");
            field = patch.at("path").as_string();
            amount = std::to_string(patch.at("value").as_int64());
        } catch (std::exception const&) { return answer("400 Bad Request"); }

        std::string_view const items = "/items/";
        if (is_cart ? !field.starts_with(items) : field != "/n") return answer("400 Bad Request");
        bool const is_minimal = request["Prefer"] == "return=minimal";
        if (!is_cart)
            return ask({"INCRBY", key, amount}, is_minimal ? &session::answer_nothing : &session::answer_counter);
        auto const sku = std::string_view(field).substr(items.size());
        if (is_minimal) return ask({"HINCRBY", key, sku, amount}, &session::answer_nothing);
        redis_.send({"HINCRBY", key, sku, amount}, nullptr, nullptr); // both commands travel together
        ask({"HGETALL", key}, &session::answer_cart);
    }

    void ask(std::initializer_list<std::string_view> command, reply_handler then) {
        waiting_ = shared_from_this();
        then_ = then;
        redis_.send(command, on_reply, this);
    }

    static void on_reply(redisAsyncContext*, void* found, void* data) {
        auto const self = std::move(static_cast<session*>(data)->waiting_);
        auto const* reply = static_cast<redisReply const*>(found);
        if (!reply || reply->type == REDIS_REPLY_ERROR) return self->answer("500 Internal Server Error");
        (*self.*self->then_)(*reply);
    }

    void answer_nothing(redisReply const&) { answer("204 No Content"); }

    void answer_counter(redisReply const& reply) {
        if (reply.type == REDIS_REPLY_NIL) return answer("404 Not Found");
        auto const n = reply.type == REDIS_REPLY_INTEGER ? std::to_string(reply.integer) : std::string(reply.str);
        answer("200 OK", R"({"n":)" + n + "}");
    }

    void answer_cart(redisReply const& reply) {
        if (!reply.elements) return answer("404 Not Found");
        unsigned char room[4096];
        json::monotonic_resource memory(room);
        json::object cart(&memory);
        auto& items = cart["items"].emplace_object();
        items.reserve(reply.elements / 2);
        for (std::size_t i = 0; i < reply.elements; i += 2)
            items.emplace(reply.element[i]->str, std::atoll(reply.element[i + 1]->str));
        answer("200 OK", json::serialize(cart));
    }

    // It appends to one string, as the gateway does. Beast's serializer would allocate each header.
    void answer(std::string_view status, std::string_view body = {}) {
        output_.assign("HTTP/1.1 ").append(status).append("\r\n");
        if (!body.empty()) output_.append("Content-Type: application/json\r\n");
        if (!status.starts_with("204"))
            output_.append("Content-Length: ").append(std::to_string(body.size())).append("\r\n");
        output_.append("\r\n").append(body);
        asio::async_write(socket_, asio::buffer(output_), [self = shared_from_this()](error_code failed, std::size_t) {
            if (!failed && self->parser_->keep_alive()) self->next_request();
        });
    }

    tcp_socket socket_;
    redis_link& redis_;
    boost::beast::flat_buffer input_;
    std::optional<http::request_parser<http::string_body>> parser_;
    std::string output_;
    std::shared_ptr<session> waiting_; // keeps this session alive until Redis replies
    reply_handler then_ = nullptr;
};

void accept_clients(asio::io_context& io, asio::ip::tcp::acceptor& acceptor, redis_link& redis) {
    acceptor.async_accept(io, [&](error_code failed, tcp_socket socket) {
        if (!failed) socket.set_option(asio::ip::tcp::no_delay(true), failed);
        if (!failed) std::make_shared<session>(std::move(socket), redis)->next_request();
        accept_clients(io, acceptor, redis);
    });
}

int main() {
    char const *port = std::getenv("REDIS_PORT"), *password = std::getenv("REDIS_PASSWORD");
    if (!port || !password) fail("Set REDIS_PORT and REDIS_PASSWORD.");
    asio::io_context io{1};
    redis_link redis(io, std::atoi(port));
    redis.send({"AUTH", password}, nullptr, nullptr);
    asio::ip::tcp::acceptor acceptor(io, {asio::ip::address_v4::loopback(), 0});
    accept_clients(io, acceptor, redis);
    std::cout << acceptor.local_endpoint() << std::endl;
    io.run();
}
