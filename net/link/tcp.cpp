#include "tcp.hpp"
#include "../error.hpp"
#include "../system.hpp"
#include "../system/address.hpp"
#include "../system/lookup.hpp"
#include "../system/parent_only.hpp"
#include "../system/platform.hpp"
#include "folder_sockets.hpp"
#include <algorithm>
#include <boost/asio/associated_cancellation_slot.hpp>
#include <boost/asio/connect.hpp>
#include <boost/asio/deferred.hpp>
#include <boost/asio/experimental/parallel_group.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/redirect_error.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/asio/write.hpp>
#include <fcntl.h>
#include <optional>
#include <sys/stat.h>
#include <unistd.h>

namespace dunlin {

namespace {

namespace asio = boost::asio;
using asio::ip::tcp;
using local = asio::local::stream_protocol;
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

template <class Socket> class socket_stream final : public stream {
    Socket socket_;
    parent_only const mark_ = keep_from_children(socket_);
    std::string remote_;
    unsigned const forks_ = forks(); // differs from forks() in a child process that inherited this stream

public:
    socket_stream(Socket socket, std::string remote) : socket_(std::move(socket)), remote_(std::move(remote)) {
        keep_from_programs(socket_.native_handle());
    }
    ~socket_stream() override { close(); }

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
        socket_.shutdown(Socket::shutdown_send, failed);
        return !failed;
    }
    void close() override {
        error_code ignored;
        // A child process skips shutdown(), which would end the connection for its parent too.
        if (forks() == forks_) socket_.shutdown(Socket::shutdown_both, ignored);
        socket_.close(ignored);
    }
    std::string remote_address() const override { return remote_; }
    bool is_of_other_user() override {
        if (std::is_same_v<Socket, local::socket>) return false; // only the owner of the folder can open its sockets
        auto const user = platform::user_at_other_end(socket_.native_handle());
        if (user == platform::peer_user::gone) throw system_error(asio::error::connection_reset, remote_);
        return user != platform::peer_user::own_or_root;
    }
};

std::unique_ptr<stream> stream_of(tcp::socket socket) {
    error_code ignored; // if the peer is gone already, the first read fails
    socket.set_option(tcp::no_delay(true), ignored);
#ifdef TCP_NOTSENT_LOWAT
    // Otherwise a slow link would count as idle, and old ephemeral values would pile up in the socket.
    int const unsent_bytes = 8 << 10;
    ::setsockopt(socket.native_handle(), IPPROTO_TCP, TCP_NOTSENT_LOWAT, &unsent_bytes, sizeof unsent_bytes);
#endif
    auto remote = text_of(socket.remote_endpoint(ignored));
    return std::make_unique<socket_stream<tcp::socket>>(std::move(socket), std::move(remote));
}

std::unique_ptr<stream> stream_of(local::socket socket, std::string remote) {
    return std::make_unique<socket_stream<local::socket>>(std::move(socket), std::move(remote));
}

class tcp_acceptor final : public acceptor {
    static constexpr int backlog = 128;
    tcp::acceptor acceptor_;
    parent_only const mark_ = keep_from_children(acceptor_);
    std::string local_;
    unsigned const forks_ = forks();
    folder_sockets folder_;
    local::acceptor in_folder_{acceptor_.get_executor()};
    parent_only const folder_mark_ = keep_from_children(in_folder_);

    /// Null if nobody has called.
    std::unique_ptr<stream> accept_either() {
        error_code error;
        if (auto socket = in_folder_.accept(error); !error)
            return stream_of(std::move(socket), folder_sockets::dialled_as(local_));
        if (error == asio::error::would_block)
            if (auto socket = acceptor_.accept(error); !error) return stream_of(std::move(socket));
        if (error != asio::error::would_block && error != asio::error::connection_aborted) throw system_error(error);
        return nullptr;
    }

    void close_in_folder() {
        error_code ignored;
        if (in_folder_.is_open() && forks() == forks_) ::unlink(in_folder_.local_endpoint(ignored).path().c_str());
        in_folder_.close(ignored);
    }

public:
    tcp_acceptor(any_io_executor executor, tcp::endpoint const& at, std::string folder)
        : acceptor_(std::move(executor), at.protocol()), folder_(std::move(folder)) {
        keep_from_programs(acceptor_.native_handle());
        acceptor_.set_option(tcp::acceptor::reuse_address(true));
        acceptor_.bind(at);
        // The backlog is short on purpose. In a flood, further connections then wait on the callers' machines.
        acceptor_.listen(backlog);
        local_ = text_of(acceptor_.local_endpoint());
    }

    ~tcp_acceptor() override { close_in_folder(); }

    /// Returns false if a node in another network has this address. A file system without sockets leaves only TCP.
    bool listen_in_folder() {
        auto const at = folder_.of(folder_sockets::dialled_as(local_));
        if (!at) return true;
        folder_.sweep();
        error_code error;
        in_folder_.open();
        keep_from_programs(in_folder_.native_handle());
        in_folder_.bind(*at, error);
        if (error) return in_folder_.close(), error != asio::error::address_in_use;
        ::chmod(at->path().c_str(), 0600);
        in_folder_.listen(backlog);
        in_folder_.non_blocking(true);
        acceptor_.non_blocking(true);
        return true;
    }

    awaitable<std::unique_ptr<stream>> accept() override {
        while (in_folder_.is_open()) {
            if (auto made = accept_either()) co_return made;
            auto either = asio::experimental::make_parallel_group(
                acceptor_.async_wait(tcp::acceptor::wait_read, asio::deferred),
                in_folder_.async_wait(local::acceptor::wait_read, asio::deferred));
            auto const ended = co_await either.async_wait(asio::experimental::wait_for_one(), asio::use_awaitable);
            if (std::get<1>(ended) && std::get<2>(ended)) throw system_error(std::get<1>(ended));
            if (!in_folder_.is_open()) throw system_error(asio::error::operation_aborted);
        }
        auto socket = co_await acceptor_.async_accept(asio::use_awaitable);
        std::unique_ptr<stream> made = stream_of(std::move(socket));
        co_return made;
    }
    void close() override {
        error_code ignored;
        close_in_folder();
        acceptor_.cancel(ignored);
        // This frees the port even if a forked child still has the socket.
        if (acceptor_.is_open() && forks() == forks_) ::shutdown(acceptor_.native_handle(), SHUT_RDWR);
        acceptor_.close(ignored);
    }
    std::string local_address() const override { return local_; }
};

std::unique_ptr<acceptor> listen_at(any_io_executor const& executor, tcp::endpoint const& at,
                                    std::string const& folder) {
    for (int tries = at.port() ? 1 : 8; tries; --tries)
        if (auto made = std::make_unique<tcp_acceptor>(executor, at, folder); made->listen_in_folder()) return made;
    throw system_error(asio::error::address_in_use);
}

/// Null if no node of the folder has this address. Such a connection is made or refused at once.
std::unique_ptr<stream> connect_in_folder(any_io_executor const& executor, std::string const& folder,
                                          std::string const& address) {
    folder_sockets const sockets(folder);
    auto const at = sockets.of(address);
    if (!at) return nullptr;
    local::socket socket(executor, local());
    socket.non_blocking(true);
    return ::connect(socket.native_handle(), at->data(), socklen_t(at->size())) == 0
               ? stream_of(std::move(socket), address)
               : nullptr;
}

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
        if (std::find(all.begin(), all.end(), text) == all.end()) all.push_back(text);
    }
    co_return all;
}

awaitable<std::unique_ptr<stream>> tcp_transport::connect(any_io_executor executor, std::string address) {
    auto found = co_await endpoints_of(executor, address);
    if (auto sibling = connect_in_folder(executor, folder, address)) co_return sibling;
    tcp::socket socket(executor);
    auto const mark = keep_from_children(socket);
    error_code error;
    auto token = asio::redirect_error(asio::use_awaitable, error);
    co_await asio::async_connect(socket, found, token);
    if (error) throw system_error(error, address);
    std::unique_ptr<stream> made = stream_of(std::move(socket));
    co_return made;
}

std::unique_ptr<acceptor> tcp_transport::listen(any_io_executor executor, std::string const& address) {
    auto at = parse_address(address);
    if (at.host == "localhost") at.host = "127.0.0.1";
    error_code error;
    auto ip = asio::ip::make_address(at.host, error);
    try {
        if (!error) return listen_at(executor, tcp::endpoint(ip, at.port), folder);
        tcp::resolver resolver(executor); // this blocks, but only once, at the start
        auto found = resolver.resolve(at.host, std::to_string(at.port), tcp::resolver::numeric_service, error);
        if (error || found.empty()) fail(net_error::not_found, address);
        return listen_at(executor, found.begin()->endpoint(), folder);
    } catch (system_error const& e) {
        if (e.code().category() == net_category()) throw;
        throw system_error(e.code(), "listen on " + address);
    }
}

} // namespace dunlin
