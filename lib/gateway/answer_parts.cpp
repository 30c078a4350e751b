// Answers in parts: sends the answer of a program's page while the page is still writing it (gateway_page::flush).
// With HTTP/1.1 the parts are chunks. With HTTP/1.0 the answer ends when the connection is closed.
#include "connection.hpp"
#include "server.hpp"
#include <charconv>

namespace dunlin::web {

void connection::append_part() {
    auto const part = std::exchange(response_.body, {});
    auto& q = reader_.found();
    if (part.empty() || q.method == verb::head) return;
    if (q.version < 11) return void(output_ += part);
    std::array<char, 16> size{};
    output_.append(size.data(), std::to_chars(size.data(), size.data() + size.size(), part.size(), 16).ptr);
    output_.append("\r\n").append(part).append("\r\n");
}

/// It waits even if the socket has room, so that a long answer leaves time for other clients.
awaitable<void> connection::send_part() {
    auto& q = reader_.found();
    if (!std::exchange(sends_parts_, true)) {
        last_ |= !q.keep_alive || q.version < 11 || q.method == verb::head;
        server_->writer().begin_stream(response_, q.version >= 11, !last_, server_->now(), output_);
    }
    append_part();
    bool sent = co_await send();
    phase_ = phase::answering;
    if (q.method == verb::head) stream_.close(); // the client has its whole answer, so the page need not go on
    if (!sent || q.method == verb::head)
        throw boost::system::system_error(boost::asio::error::broken_pipe, "the client has left");
}

void connection::end_parts() {
    append_part();
    if (reader_.found().version >= 11 && reader_.found().method != verb::head) output_ += "0\r\n\r\n";
    sends_parts_ = false;
}

} // namespace dunlin::web
