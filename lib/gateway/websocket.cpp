// WebSocket: lets a client run many watches on one connection. The client names each target by its path, as in GET
// ...?watch. These are the messages:
//
//   client  {"watch":"/v1/main/page/home"}                         starts a watch
//   client  {"unwatch":"/v1/main/page/home"}                       ends it
//   server  {"watch":"/v1/main/page/home","state":{"visits":2}}    is sent at once, and after each change
//   server  {"watch":"/v1/main/page/home","error":{...}}           reports an error as over HTTP; the watch has ended
//
// A message is built only when the client can receive it, and only one at a time. So a slow client gets the latest
// states. The client's own messages count towards its request limit.
#include "../../net/system/task_group.hpp"
#include "connection.hpp"
#include "server.hpp"
#include <boost/asio/experimental/channel.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/websocket.hpp>
#include <boost/json/parse.hpp>

namespace dunlin::web {

namespace asio = boost::asio;
namespace beast = boost::beast;
using boost::system::error_code;

/// Beast calls this function when it closes a WebSocket.
template <class Handler> void async_teardown(beast::role_type role, stream& s, Handler&& handler) {
    s.end();
    using beast::websocket::async_teardown;
    async_teardown(role, s.next_layer(), std::forward<Handler>(handler));
}

namespace {
constexpr std::size_t watches_max = 1000, message_max = 16 << 10;

/// The text of the member `name`; empty if the message has none.
std::string text_in(boost::json::value const& message, char const* name) {
    auto object = message.if_object();
    auto found = object ? object->if_contains(name) : nullptr;
    auto text = found ? found->if_string() : nullptr;
    return text ? std::string(text->data(), text->size()) : std::string();
}

class many_watches : public std::enable_shared_from_this<many_watches> {
    struct subscription {
        std::string target;
        std::unique_ptr<feed> from;
        task_group work;
        bool is_over = false, is_sending = false;
        subscription(any_io_executor const& e, std::string t) : target(std::move(t)), work(e) {}
    };
    using turns = asio::experimental::channel<void(error_code)>;

    std::shared_ptr<connection> owner_; // keeps the socket and the server alive
    server& server_;
    std::shared_ptr<request_counter> requests_; // the counter for the client's address
    stream& stream_;
    beast::websocket::stream<stream&> to_;
    /// The executor of the node. The socket may have a different executor, if it came from the program's own server.
    any_io_executor executor_;
    turns sending_{executor_, 1}; // a channel used as a lock: it is full while a message is being sent
    std::map<std::string, std::shared_ptr<subscription>> all_;

    static std::string begin_of(std::string const& target) {
        std::string text = "{\"watch\":";
        append_json(target, text);
        return text;
    }

    void close() { stream_.close(); }

    awaitable<void> send(std::string const& text) {
        memory_share unsent(server_.unsent_bytes, text.size());
        auto [ec, n] = co_await to_.async_write(asio::buffer(text), as_result);
        if (ec) close();
    }

    /// Holds the lock `sending_`, and releases it in the destructor. Only the holder may send a message. This class has
    /// nothing to do with the turns of a space.
    class turn {
        many_watches* of_;

    public:
        explicit turn(many_watches* of) : of_(of) {}
        turn(turn&& other) noexcept : of_(std::exchange(other.of_, nullptr)) {}
        ~turn() {
            if (of_) of_->sending_.try_receive([](error_code) {});
        }
        explicit operator bool() const { return of_; }
    };

    /// Waits until no other message is being sent, and returns the right to send. The result converts to false if the
    /// connection ends first.
    awaitable<turn> take_turn() {
        many_watches* of = nullptr;
        try {
            auto [closed] = co_await sending_.async_send(error_code(), as_result);
            if (!closed) of = this;
        } catch (std::exception const&) { close(); }
        co_return turn(of);
    }

    awaitable<void> refuse(std::string target, response a) {
        auto held = co_await take_turn();
        if (!held) co_return;
        a.body.pop_back(); // remove the final newline
        auto text = begin_of(target) + ",\"error\":" + a.body + "}";
        co_await send(text);
    }

    /// Sends one state. Returns false if the watch ends. Then `problem` may contain the reason.
    awaitable<bool> send_state(std::shared_ptr<subscription> w, response& problem) {
        auto held = co_await take_turn();
        if (!held) co_return false;
        w->is_sending = true;
        co_await stream_.async_wait(stream::socket::wait_write, as_result);
        auto text = begin_of(w->target) + ",\"state\":";
        co_await w->from->read(text);
        text += '}';
        bool has_room = server_.has_room(text.size());
        if (!has_room) problem.problem(server::no_room());
        if (has_room && !w->is_over) co_await send(text);
        w->is_sending = false;
        co_return has_room && !w->is_over;
    }

    awaitable<void> send_states(std::shared_ptr<subscription> w, response& problem) {
        try {
            for (bool goes_on = true; goes_on;) {
                goes_on = co_await w->from->changed();
                if (goes_on) goes_on = co_await send_state(w, problem);
            }
        } catch (boost::system::system_error const& e) {
            if (e.code() == asio::error::operation_aborted) throw;
            problem.problem(e);
        }
    }

    awaitable<void> follow(std::shared_ptr<subscription> w) {
        try {
            response problem;
            co_await send_states(w, problem);
            if (w->is_over) co_return; // the client may already have a new watch on this target
            all_.erase(w->target);
            if (!problem.body.empty()) co_await refuse(w->target, problem);
        } catch (std::exception const&) { // cancelled, or no memory
            if (!w->is_over) close();
        }
    }

    void end(std::shared_ptr<subscription> w) {
        all_.erase(w->target);
        w->is_over = true;
        // Do not cancel while a message is being sent, because the message would be cut off.
        if (!w->is_sending) w->work.cancel();
    }

    /// Parses the upgrade request here, because Beast's WebSocket stream accepts only 1,536 bytes. A request with
    /// cookies may be larger.
    awaitable<error_code> accept(std::string_view request) {
        beast::http::request_parser<beast::http::empty_body> asked;
        asked.header_limit(std::uint32_t(request.size()));
        error_code wrong;
        asked.put(asio::buffer(request), wrong);
        if (wrong) co_return wrong;
        auto [refused] = co_await to_.async_accept(asked.get(), as_result);
        co_return refused;
    }

    awaitable<void> take(std::string_view text) {
        error_code ec;
        auto message = boost::json::parse(boost::json::string_view(text.data(), text.size()), ec);
        auto target = text_in(message, "watch"), over = text_in(message, "unwatch");
        bool is_admitted = server_.admit(*requests_);
        if (auto found = all_.find(over); found != all_.end()) end(found->second);
        if (!over.empty() || all_.contains(target)) co_return;
        response a;
        if (!is_admitted)
            a.problem(server::too_many_requests());
        else if (target.empty())
            a.problem(400, R"(Send {"watch":"/v1/SPACE/TYPE/KEY"} or {"unwatch":"/v1/SPACE/TYPE/KEY"}.)");
        else if (all_.size() >= watches_max)
            a.problem(429, "One connection has at most 1,000 watches. Open another one.");
        auto w = std::make_shared<subscription>(executor_, target);
        if (a.body.empty()) w->from = server_.router().watch(target, a);
        if (!w->from) co_return co_await refuse(target, a);
        all_[target] = w;
        w->work.spawn(follow(w), shared_from_this());
    }

public:
    many_watches(std::shared_ptr<connection> owner, server& by, std::shared_ptr<request_counter> requests, stream& s)
        : owner_(std::move(owner)), server_(by), requests_(std::move(requests)), stream_(s), to_(s),
          executor_(by.executor()) {
        auto limits = beast::websocket::stream_base::timeout::suggested(beast::role_type::server);
        limits.idle_timeout = std::chrono::seconds(60);
        to_.set_option(limits);
        to_.read_message_max(message_max);
        to_.text(true);
    }

    /// `has_protocols`: the client offers subprotocols. Browsers then require the response to name one of them.
    awaitable<void> run(std::string_view request, bool has_protocols) {
        auto choose = [](beast::websocket::response_type& r) {
            r.set(beast::http::field::sec_websocket_protocol, "dunlin");
        };
        if (has_protocols) to_.set_option(beast::websocket::stream_base::decorator(choose));
        ending at_the_end{*this};
        auto refused = co_await accept(request);
        beast::flat_buffer buffer;
        for (error_code ec = refused; !ec;) {
            auto [failed, n] = co_await to_.async_read(buffer, as_result);
            ec = failed;
            std::string_view text(static_cast<char const*>(buffer.cdata().data()), buffer.size());
            if (!ec) co_await take(text);
            buffer.clear();
        }
    }

private:
    /// Its destructor cancels all watches, no matter how the connection ends.
    struct ending {
        many_watches& of;
        ~ending() {
            for (auto& [target, w] : std::exchange(of.all_, {})) w->work.cancel();
            of.sending_.close();
            of.sending_.cancel();
            of.close(); // aborts a send that is blocked because the client does not read
        }
    };
};
} // namespace

awaitable<void> connection::serve_websocket() {
    phase_ = phase::upgraded;
    keep_unsent_small();
    auto watches = std::make_shared<many_watches>(shared_from_this(), *server_, requests_, stream_);
    co_await watches->run(input_.bytes(), !reader_.found().protocols.empty());
}

} // namespace dunlin::web
