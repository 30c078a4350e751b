#include "connection.hpp"
#include "server.hpp"
#include <netinet/tcp.h>

namespace dunlin::web {

namespace asio = boost::asio;
using boost::system::error_code;

namespace {
constexpr std::size_t header_max = 16 << 10;
constexpr std::size_t arriving_max = 256 << 20; // limit for bytes of incomplete requests, over all connections
constexpr std::size_t output_max = 64 << 10;    // more output than this is sent before the next request is read
constexpr std::uint64_t drain_max = 5;          // seconds in which a client may read the last answer
constexpr std::uint64_t brief = 1; // seconds for the request of a spare connection, and for closing a WebSocket
constexpr std::uint64_t beat = 15; // seconds between heartbeats to a client that watches
} // namespace

connection::connection(std::shared_ptr<server> s, stream::socket from, certificate const* with, bool is_local,
                       std::shared_ptr<request_counter> requests)
    : server_(std::move(s)), stream_(std::move(from), with), requests_(std::move(requests)), is_local_(is_local),
      reader_(header_max, server_->options().body_max()), since_(server_->second()), arriving_(server_->arriving_bytes),
      unsent_(server_->unsent_bytes) {
    response_.parts = this;
}
connection::~connection() = default;

void connection::add(std::string_view bytes) {
    while (!bytes.empty()) { // the buffer grows as bytes are added
        auto n = asio::buffer_copy(input_.room(bytes.size()), asio::buffer(bytes));
        input_.added(n);
        bytes.remove_prefix(n);
    }
}

void connection::enter(phase p) {
    phase_ = p;
    since_ = server_->second();
}

/// A reset tells the client that an answer in parts is not complete, also if it has no chunks.
void connection::close() {
    error_code gone;
    if (sends_parts_) stream_.next_layer().set_option(asio::socket_base::linger(true, 0), gone);
    stream_.close();
}

void connection::look(std::uint64_t second) {
    auto const patience = std::uint64_t(server_->options().patience().count());
    auto const passed = second - since_;
    if (is_spare_ && passed > brief && (phase_ == phase::idle || phase_ == phase::receiving)) {
        if (stream_.is_ready()) refuse(server::too_many_connections());
        send_now();
        return close();
    }
    if (is_revoked_ && sends_parts_) return close();
    switch (phase_) {
    case phase::closing:
        if (passed > brief) close();
        break;
    case phase::answering:
    case phase::upgraded: // Beast handles the timeouts of a WebSocket
        break;
    case phase::watching:
        if (passed < beat) break;
        since_ = second;
        // Send an empty comment of the event stream as a heartbeat, so that each side notices if the other is gone.
        output_ = ":\n\n";
        if (!send_now()) close();
        break;
    case phase::idle:
        if (passed > (stream_.is_ready() ? 2 * patience : patience)) close();
        break;
    case phase::leaving:
        if (passed > drain_max) close();
        break;
    case phase::receiving:
    case phase::sending:
        if (passed > patience) close();
        break;
    }
}

void connection::finish() {
    last_ = true;
    if (auto goodbye = std::exchange(say_goodbye_, nullptr)) {
        enter(phase::closing);
        goodbye();
    } else if (phase_ != phase::answering && phase_ != phase::sending) {
        close();
    }
}

std::string connection::secret_in_use() const { return is_serving_ ? secret_in(reader_.found()) : std::string(); }

void connection::revoke() {
    is_revoked_ = last_ = true;
    if (!is_write(reader_.found()) || sends_parts_) close();
}

/// Catches exceptions and closes the socket. So a failure of one connection, such as a lack of memory, does not affect
/// the program or its other clients.
awaitable<void> connection::run() {
    try {
        co_await answer_all();
    } catch (std::exception const&) { close(); }
}

awaitable<void> connection::answer_all() {
    for (;;) {
        auto next = answer_arrived();
        is_serving_ = next == step::wait || next == step::watch || next == step::upgrade;
        if (!send_now()) {
            bool sent = co_await send();
            if (!sent) co_return;
        }
        if (next == step::read) {
            enter_reading();
            auto [ec, n] = co_await stream_.async_read_some(input_.room(reader_.size()), as_result);
            if (ec) co_return;
            input_.added(n);
        } else if (next == step::wait) {
            enter(phase::answering);
            co_await server_->router().finish(reader_.found(), response_);
            write_answer();
        } else if (next == step::watch) {
            auto from = co_await begin_feed();
            if (from) co_return co_await send_events(*from);
            write_answer();
        } else if (next == step::upgrade) {
            co_return co_await serve_websocket();
        } else if (next == step::close) {
            co_return co_await drain();
        }
    }
}

/// Answers all whole requests that have arrived, up to the first one that has to wait.
connection::step connection::answer_arrived() {
    while (!last_) {
        if (output_.size() > output_max) return step::go_on;
        // Some clients send an empty line after a body (RFC 9112, section 2.2).
        if (input_.bytes().starts_with("\r\n")) input_.drop(2), reader_.reset();
        auto found = reader_.read(input_.bytes());
        if (found == request_reader::state::refused) return refuse(reader_.why());
        if (found == request_reader::state::incomplete) {
            if (!count_memory()) return refuse({503, "Too many large requests arrive at once. Try again later."});
            if (reader_.take_expectation()) output_ += "HTTP/1.1 100 Continue\r\n\r\n";
            return step::read;
        }
        response_.clear();
        auto next = begin_one();
        if (next != step::go_on) return next;
        write_answer();
    }
    return step::close;
}

/// Answers a request that cannot be read to its end.
connection::step connection::refuse(refusal const& why) {
    request begun;
    begun.header = input_.bytes().substr(0, header_max);
    auto const origin = begun.field("Origin").value_or("");
    begun.origin = origin;
    if (begun.header.starts_with("HEAD ")) begun.method = verb::head;
    response_.clear();
    server_->router().add_cors(begun, response_);
    response_.problem(why);
    if (why.status == 503) response_.add_header("Retry-After", "1");
    server_->writer().write(response_, begun, false, server_->now(), output_);
    return step::close;
}

/// Records the size of the input buffer. Returns false if the input buffers of all connections together are over the
/// limit, and this connection's buffer is larger than `header_max`.
bool connection::count_memory() {
    arriving_.set(input_.capacity());
    return server_->arriving_bytes <= arriving_max || arriving_.own() <= header_max;
}

connection::step connection::begin_one() {
    auto& q = reader_.found();
    last_ |= is_spare_;
    if (is_spare_ && !router::is_probe(q) && q.method != verb::options) return refuse(server::too_many_connections());
    if (!server_->admit(*requests_)) {
        server_->router().add_cors(q, response_);
        response_.problem(server::too_many_requests());
        response_.add_header("Retry-After", "1");
        return step::go_on;
    }
    switch (server_->router().begin(q, is_local_, response_)) {
    case outcome::answered:
        return step::go_on;
    case outcome::waits:
        return step::wait;
    case outcome::watches:
        return step::watch;
    case outcome::upgrades:
        return step::upgrade;
    }
    return step::close;
}

/// Answers stay in memory until their clients read them. If they use too much memory, this function replaces a large
/// answer with a short one.
void connection::limit_answer() {
    auto size = output_.size() + response_.body.size();
    if (server_->has_room(size)) return;
    // A write that has succeeded must not be reported as an error. So only its body is left out.
    if (is_write(reader_.found()) && response_.status == 200) {
        response_.status = 204;
        response_.body.clear();
    } else {
        response_.problem(server::no_room());
        response_.add_header("Retry-After", "1");
    }
}

void connection::write_answer() {
    auto& q = reader_.found();
    last_ |= !q.keep_alive;
    if (sends_parts_) {
        end_parts();
    } else {
        limit_answer();
        server_->writer().write(response_, q, !last_, server_->now(), output_);
    }
    is_serving_ = false;
    input_.drop(reader_.size());
    reader_.reset();
    phase_ = phase::idle;
}

/// Writes the output without waiting. False if the client does not take all of it now.
bool connection::send_now() {
    if (output_.empty()) return true;
    error_code ec;
    auto n = stream_.write_some(asio::buffer(output_), ec);
    output_.erase(0, n);
    if (output_.capacity() > 2 * output_max) output_.shrink_to_fit(); // free the memory after a large answer
    return output_.empty();
}

/// Writes the rest of the output. False if the client is gone.
awaitable<bool> connection::send() {
    unsent_.set(output_.capacity());
    for (std::size_t sent = 0; sent < output_.size();) {
        enter(phase::sending);
        auto [ec, n] = co_await stream_.async_write_some(asio::buffer(output_) + sent, as_result);
        if (ec) co_return false;
        sent += n;
    }
    output_.clear();
    if (output_.capacity() > 2 * output_max) output_.shrink_to_fit(); // free the memory after a large answer
    unsent_.set(0);
    phase_ = phase::idle;
    co_return true;
}

/// Sets the phase before a read. enter() restarts the timeout, so it is not called again while a request is being
/// received: the timeout of a request counts from its first byte.
void connection::enter_reading() {
    if (input_.bytes().empty())
        enter(phase::idle);
    else if (phase_ != phase::receiving)
        enter(phase::receiving);
}

/// Ends the connection, but first reads what the client still sends. If the socket were closed at once, the system
/// could reset the connection before the client has read the last answer.
awaitable<void> connection::drain() {
    enter(phase::leaving);
    stream_.end();
    std::array<char, 4096> unused;
    for (error_code ec; !ec;) {
        auto [failed, n] = co_await stream_.next_layer().async_read_some(asio::buffer(unused), as_result);
        ec = failed;
    }
}

/// From now on the socket accepts a message only when the previous one has left this machine. Otherwise old states
/// would pile up in the send buffer, and a slow client would have to read them all first.
void connection::keep_unsent_small() {
#ifdef TCP_NOTSENT_LOWAT
    int const bytes = 1;
    ::setsockopt(stream_.next_layer().native_handle(), IPPROTO_TCP, TCP_NOTSENT_LOWAT, &bytes, sizeof bytes);
#endif
}

} // namespace dunlin::web
