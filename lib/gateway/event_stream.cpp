// Server-sent events: the answer to GET ...?watch. The stream ends when the client leaves or the node stops.
#include "connection.hpp"
#include "server.hpp"
#include <boost/asio/experimental/awaitable_operators.hpp>

namespace dunlin::web {

namespace asio = boost::asio;
using namespace asio::experimental::awaitable_operators;
using boost::system::error_code;

namespace {

/// Ends when the client closes the connection. Discards all bytes that the client sends.
awaitable<void> until_closed(stream& s) {
    std::array<char, 512> unused;
    for (error_code ec; !ec;) {
        auto [failed, n] = co_await s.async_read_some(asio::buffer(unused), as_result);
        ec = failed;
    }
}
} // namespace

/// Returns null if there is nothing to watch. Then the response contains the reason.
awaitable<std::unique_ptr<feed>> connection::begin_feed() {
    enter(phase::answering);
    auto& q = reader_.found();
    auto& router = server_->router();
    auto from = router.watch(q.target, q.field(token_field).value_or(""), router.has_read_token(q),
                             router.applicant_of(q), response_);
    if (!from) co_return nullptr;
    try {
        co_await from->begin();
    } catch (boost::system::system_error const& e) {
        if (e.code() == asio::error::operation_aborted) throw;
        response_.problem(e);
        from.reset();
    }
    co_return std::move(from);
}

awaitable<void> connection::send_events(feed& from) {
    response_.type = "text/event-stream";
    server_->writer().begin_stream(response_, false, false, server_->now(), output_);
    keep_unsent_small();
    if (auto asks = from.permitted_by())
        co_await (write_events(from) || until_closed(stream_) || asks->until_refused());
    else
        co_await (write_events(from) || until_closed(stream_));
}

/// An error ends the stream. The client then asks again, and the answer to that says what is wrong. No exception may
/// leave this coroutine: send_events() would then keep waiting until the client closes the connection.
awaitable<void> connection::write_events(feed& from) {
    try {
        for (;;) {
            if (!send_now()) {
                bool sent = co_await send();
                if (!sent) co_return;
            }
            enter(phase::sending);
            co_await stream_.async_wait(stream::socket::wait_write, as_result);
            if (last_) co_return; // the gateway is stopping
            enter(phase::watching);
            bool changed = co_await from.changed();
            if (!changed) co_return;
            phase_ = phase::answering; // so that look() writes no heartbeat into output_ meanwhile
            output_ = "data: ";
            co_await from.read(output_);
            output_ += "\n\n";
            if (!server_->has_room(output_.size())) {
                output_ = ": " + server::no_room().detail + "\n\n"; // an event-stream comment with the reason
                send_now();
                co_return;
            }
        }
    } catch (std::exception const&) { co_return; }
}

} // namespace dunlin::web
