#include "tcp.hpp"
#include "../error.hpp"
#include "../system.hpp"
#include "../system/address.hpp"
#include "../system/lookup.hpp"
#include "../system/parent_only.hpp"
#include <algorithm>
#include <boost/asio/associated_cancellation_slot.hpp>
#include <boost/asio/connect.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/redirect_error.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/asio/write.hpp>
#include <fcntl.h>
#include <optional>
#include <unistd.h>

namespace dunlin {

namespace {

namespace asio = boost::asio;
using asio::ip::tcp;
using boost::system::error_code;
using boost::system::system_error;

std::string text_of(tcp::endpoint const& e) {
    auto ip = e.address();
    if (ip.is_v6() && ip.to_v6().is_v4_mapped()) ip = asio::ip::make_address_v4(asio::ip::v4_mapped, ip.to_v6());
    return address_text(ip.to_string(), e.port());
}

/// Programs that this process starts must not inherit its sockets. Asio does not set FD_CLOEXEC.
void keep_from_programs(int socket) { ::fcntl(socket, F_SETFD, FD_CLOEXEC); }

/// Asio's close() would also change the epoll, which the child shares with its parent.
template <class Socket> parent_only keep_from_children(Socket& socket) {
    return parent_only([&socket] {
        if (socket.is_open()) ::close(socket.native_handle());
    });
}

class tcp_stream final : public stream {
    tcp::socket socket_;
    parent_only const mark_ = keep_from_children(socket_);
    std::string remote_;
    unsigned const forks_ = forks(); // differs from forks() in a child process that inherited this stream

public:
    explicit tcp_stream(tcp::socket socket) : socket_(std::move(socket)) {
        error_code ignored; // if the peer is gone already, the first read fails
        socket_.set_option(tcp::no_delay(true), ignored);
        keep_from_programs(socket_.native_handle());
        remote_ = text_of(socket_.remote_endpoint(ignored));
    }
    ~tcp_stream() override { close(); }

    awaitable<std::size_t> read_some(asio::mutable_buffer into) override {
        return socket_.async_read_some(into, asio::use_awaitable);
    }
    awaitable<void> write(asio::const_buffer bytes) override {
        co_await asio::async_write(socket_, bytes, asio::use_awaitable);
    }
    std::size_t try_write(asio::const_buffer bytes) override {
        error_code failed;
        if (!socket_.non_blocking()) socket_.non_blocking(true, failed);
        return failed ? 0 : socket_.write_some(bytes, failed);
    }
    bool end_writing() override {
        error_code failed;
        socket_.shutdown(tcp::socket::shutdown_send, failed);
        return !failed;
    }
    void close() override {
        error_code ignored;
        // A child process skips shutdown(), which would end the connection for its parent too.
        if (forks() == forks_) socket_.shutdown(tcp::socket::shutdown_both, ignored);
        socket_.close(ignored);
    }
    std::string remote_address() const override { return remote_; }
};

class tcp_acceptor final : public acceptor {
    static constexpr int backlog = 128;
    tcp::acceptor acceptor_;
    parent_only const mark_ = keep_from_children(acceptor_);
    std::string local_;
    unsigned const forks_ = forks();

public:
    tcp_acceptor(any_io_executor executor, tcp::endpoint const& at) : acceptor_(std::move(executor), at.protocol()) {
        keep_from_programs(acceptor_.native_handle());
        acceptor_.set_option(tcp::acceptor::reuse_address(true));
        acceptor_.bind(at);
        // The backlog is short on purpose. In a flood, further connections then wait on the callers' machines.
        acceptor_.listen(backlog);
        local_ = text_of(acceptor_.local_endpoint());
    }

    awaitable<std::unique_ptr<stream>> accept() override {
        auto socket = co_await acceptor_.async_accept(asio::use_awaitable);
        std::unique_ptr<stream> made = std::make_unique<tcp_stream>(std::move(socket));
        co_return made;
    }
    void close() override {
        error_code ignored;
        acceptor_.cancel(ignored);
        // This frees the port even if a forked child still has the socket.
        if (acceptor_.is_open() && forks() == forks_) ::shutdown(acceptor_.native_handle(), SHUT_RDWR);
        acceptor_.close(ignored);
    }
    std::string local_address() const override { return local_; }
};

/// Begins a lookup that ends at once when it is cancelled.
auto looking_up(any_io_executor const& executor, std::string const& host) {
    return [executor, host](auto handler) {
        auto slot = asio::get_associated_cancellation_slot(handler);
        auto one = lookup::begin(executor, host, [slot, h = std::move(handler)](error_code error, auto found) mutable {
            if (slot.is_connected()) slot.clear();
            std::move(h)(error, std::move(found));
        });
        if (slot.is_connected())
            slot.assign([weak = std::weak_ptr(one)](asio::cancellation_type) {
                if (auto waiting = weak.lock()) waiting->answer(asio::error::operation_aborted, {});
            });
    };
}

/// The endpoints of an address. Throws not_found if there are none.
awaitable<std::vector<tcp::endpoint>> endpoints_of(any_io_executor executor, std::string address) {
    auto to = parse_address(address);
    error_code error;
    std::vector<tcp::endpoint> all;
    auto ip = asio::ip::make_address(to.host, error);
    if (!error) {
        all.emplace_back(ip, to.port);
        co_return all;
    }
    auto begin = looking_up(executor, to.host);
    auto token = asio::redirect_error(asio::use_awaitable, error);
    auto found = co_await asio::async_initiate<decltype(token), void(error_code, lookup::addresses)>(begin, token);
    if (error == asio::error::operation_aborted) throw system_error(error, address);
    if (error || found.empty()) fail(net_error::not_found, address);
    for (auto& one : found) all.emplace_back(one, to.port);
    co_return all;
}

} // namespace

awaitable<std::vector<std::string>> tcp_transport::lookup(any_io_executor executor, std::string address) {
    std::vector<std::string> all;
    if (!is_name(address)) {
        all.push_back(address);
        co_return all;
    }
    auto found = co_await endpoints_of(executor, address);
    for (auto& one : found) {
        auto text = text_of(one);
        if (all.size() < addresses_max && std::find(all.begin(), all.end(), text) == all.end()) all.push_back(text);
    }
    co_return all;
}

awaitable<std::unique_ptr<stream>> tcp_transport::connect(any_io_executor executor, std::string address) {
    auto found = co_await endpoints_of(executor, address);
    tcp::socket socket(executor);
    auto const mark = keep_from_children(socket);
    error_code error;
    auto token = asio::redirect_error(asio::use_awaitable, error);
    co_await asio::async_connect(socket, found, token);
    if (error) throw system_error(error, address);
    std::unique_ptr<stream> made = std::make_unique<tcp_stream>(std::move(socket));
    co_return made;
}

std::unique_ptr<acceptor> tcp_transport::listen(any_io_executor executor, std::string const& address) {
    auto at = parse_address(address);
    if (at.host == "localhost") at.host = "127.0.0.1";
    error_code error;
    auto ip = asio::ip::make_address(at.host, error);
    try {
        if (!error) return std::make_unique<tcp_acceptor>(executor, tcp::endpoint(ip, at.port));
        tcp::resolver resolver(executor); // this blocks, but only once, at the start
        auto found = resolver.resolve(at.host, std::to_string(at.port), tcp::resolver::numeric_service, error);
        if (error || found.empty()) fail(net_error::not_found, address);
        return std::make_unique<tcp_acceptor>(executor, found.begin()->endpoint());
    } catch (system_error const& e) {
        if (e.code().category() == net_category()) throw;
        throw system_error(e.code(), "listen on " + address);
    }
}

} // namespace dunlin
