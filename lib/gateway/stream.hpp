// Stream: reads and writes the bytes of one connection, with or without TLS. It has the same functions as a
// non-blocking socket.
#pragma once
#include "tls.hpp"
#include <boost/asio/any_completion_handler.hpp>
#include <boost/asio/async_result.hpp>
#include <optional>

namespace dunlin::web {

class stream {
public:
    using socket = boost::asio::ip::tcp::socket;
    using executor_type = socket::executor_type;
    using error_code = boost::system::error_code;

    /// `with` is the TLS certificate, or null for a connection without TLS.
    stream(socket from, certificate const* with);
    stream(stream const&) = delete;
    ~stream() { close(); }

    executor_type get_executor() { return socket_.get_executor(); }
    socket& next_layer() { return socket_; } // Beast uses this to close the socket when a WebSocket times out
    /// False until the client has ended its handshake.
    bool is_ready() const { return !tls_ || tls_->is_ready(); }

    /// Writes without waiting. The next call must begin with the bytes that were not written.
    std::size_t write_some(boost::asio::const_buffer from, error_code& ec) {
        return tls_ ? tls_->write_some(from, ec) : socket_.write_some(from, ec);
    }
    template <class Buffers, class Token> auto async_read_some(Buffers const& to, Token&& token) {
        auto begin = [this](auto handler, auto const& all) {
            if (tls_)
                read_tls(boost::asio::buffer(*boost::asio::buffer_sequence_begin(all)), std::move(handler));
            else
                socket_.async_read_some(all, std::move(handler));
        };
        return boost::asio::async_initiate<Token, io_signature>(begin, token, to);
    }
    template <class Buffers, class Token> auto async_write_some(Buffers const& from, Token&& token) {
        auto begin = [this](auto handler, auto const& all) {
            if (tls_) {
                encrypting_.resize(std::min(boost::asio::buffer_size(all), record_max));
                boost::asio::buffer_copy(boost::asio::buffer(encrypting_), all);
                write_tls(std::move(handler));
            } else {
                socket_.async_write_some(all, std::move(handler));
            }
        };
        return boost::asio::async_initiate<Token, io_signature>(begin, token, from);
    }
    template <class Token> auto async_wait(socket::wait_type what, Token&& token) {
        return socket_.async_wait(what, std::forward<Token>(token));
    }

    /// Tells the client that no more bytes follow. The client may still send.
    void end();
    void close();

private:
    static constexpr std::size_t record_max = 16 << 10;
    using io_signature = void(error_code, std::size_t);
    using io_handler = boost::asio::any_completion_handler<io_signature>;

    socket socket_;
    std::optional<tls> tls_;
    std::string encrypting_; // a copy of the bytes that async_write_some is writing

    void read_tls(boost::asio::mutable_buffer to, io_handler handler);
    void write_tls(io_handler handler);
};

} // namespace dunlin::web
