#include "stream.hpp"
#include <boost/asio/compose.hpp>
#include <boost/asio/post.hpp>

namespace dunlin::web {

namespace asio = boost::asio;

namespace {
/// Repeats a call of `tls` until it no longer reports would_block, and waits for the socket between the attempts. The
/// handler is never called from within the function that starts the operation.
template <class Call> class until_done {
    tls& tls_;
    stream::socket& socket_;
    Call call_;
    std::size_t n_ = 0;
    boost::system::error_code result_;
    enum { begins, waits, is_done } state_ = begins;

public:
    until_done(tls& t, stream::socket& s, Call c) : tls_(t), socket_(s), call_(std::move(c)) {}

    template <class Self> void operator()(Self& self, boost::system::error_code ec = {}) {
        if (state_ == is_done) return self.complete(result_, n_);
        if (ec) return self.complete(ec, 0);
        n_ = call_(tls_, result_);
        if (result_ == asio::error::would_block) {
            state_ = waits;
            socket_.async_wait(tls_.wanted(), std::move(self));
        } else if (state_ == waits) {
            self.complete(result_, n_);
        } else {
            state_ = is_done;
            asio::post(socket_.get_executor(), std::move(self));
        }
    }
};
} // namespace

stream::stream(socket from, certificate const* with) : socket_(std::move(from)) {
    error_code gone; // ignored: after an error, the first read fails too
    socket_.set_option(asio::ip::tcp::no_delay(true), gone);
    socket_.non_blocking(true, gone);
    if (with) tls_.emplace(socket_, *with);
}

void stream::read_tls(asio::mutable_buffer to, io_handler handler) {
    auto read = [to](tls& from, error_code& ec) { return from.read_some(to, ec); };
    asio::async_compose<io_handler, io_signature>(until_done(*tls_, socket_, read), handler, socket_);
}

void stream::write_tls(io_handler handler) {
    auto write = [this](tls& to, error_code& ec) { return to.write_some(asio::buffer(encrypting_), ec); };
    asio::async_compose<io_handler, io_signature>(until_done(*tls_, socket_, write), handler, socket_);
}

void stream::end() {
    if (tls_) tls_->end();
    error_code ignored;
    socket_.shutdown(socket::shutdown_send, ignored);
}

void stream::close() {
    if (tls_ && socket_.is_open()) tls_->end();
    error_code ignored;
    socket_.close(ignored);
}

} // namespace dunlin::web
