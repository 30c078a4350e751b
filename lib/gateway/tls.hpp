// TLS: encrypts the connections of the gateway. Only tls.cpp uses OpenSSL.
//
// The class `certificate` holds the certificate of the gateway. The class `tls` uses it to encrypt one connection on a
// non-blocking socket. The first calls of read_some() and write_some() do the handshake.
// Bounds  Each TLS record has at most 16 KiB, and nothing is queued.
#pragma once
#include <array>
#include <boost/asio/buffer.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <memory>
#include <string>

struct ssl_st;
struct ssl_ctx_st;

namespace dunlin::web {

/// The certificate file and the key file. The user may replace them at any time.
class certificate {
    using stamp = std::array<std::int64_t, 12>;
    std::string const chain_file_, key_file_;
    stamp seen_{};
    std::string problem_;
    std::shared_ptr<ssl_ctx_st> context_;

    stamp now() const;
    /// Reads both files. Returns why they cannot be used, or an empty text on success.
    std::string read();

public:
    /// Throws bad_option if the files cannot be used.
    certificate(std::string chain_file, std::string key_file);
    /// Reads the files again if they have changed. If the new files cannot be used, returns the reason and keeps the
    /// old certificate.
    std::string const& refresh();
    ssl_ctx_st* context() const { return context_.get(); }
};

class tls {
public:
    using socket = boost::asio::ip::tcp::socket;
    using error_code = boost::system::error_code;

    tls(socket& over, certificate const& with);

    ///@{
    /// If the error is would_block, wait for wanted(), and then make the same call again with the same bytes.
    std::size_t read_some(boost::asio::mutable_buffer to, error_code& ec);
    std::size_t write_some(boost::asio::const_buffer from, error_code& ec);
    ///@}
    socket::wait_type wanted() const { return wanted_; }
    /// The handshake is over.
    bool is_ready() const;
    /// Tells the client that nothing follows.
    void end();

private:
    struct deleter {
        void operator()(ssl_st* s) const;
    };
    socket& socket_;
    std::unique_ptr<ssl_st, deleter> ssl_;
    socket::wait_type wanted_ = socket::wait_read;
    bool failed_ = false;

    error_code why(int result);
};

} // namespace dunlin::web
