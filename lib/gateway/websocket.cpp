// WebSocket: lets a client run many watches on one connection. The client names each target by its path, as in GET
// ...?watch. These are the messages:
//
//   client  {"watch":"/v1/main/page/home"}                         starts a watch
//   client  {"unwatch":"/v1/main/page/home"}                       ends it
//   server  {"watch":"/v1/main/page/home","state":{"visits":2}}    is sent at once, and after each change
//   server  {"watch":"/v1/main/page/home","error":{...}}           reports an error as over HTTP; the watch has ended
//   client  {"ping":7}                                             is answered by {"pong":7}
//
// If the client has offered the subprotocol "patches", a message may have a JSON Patch instead of the next state:
//
//   server  {"watch":"/v1/main/page/home","patch":[{"op":"replace","path":"/visits","value":3}]}
//
// A message that starts a watch may have a member "reach", with tokens of changes that the watch must show.
//
// A message is built only when the client can receive it, and only one at a time. So a slow client gets the latest
// states. The client's own messages count towards its request limit.
#include "../../crdt/json/json_text.hpp"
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
constexpr std::size_t watches_max = 1000, message_max = 64 << 10;
constexpr std::size_t targets_max = 1 << 20; // the bytes of the targets of one connection
constexpr std::size_t states_max = 8 << 20;  // and of the states that it keeps for patches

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
        state_patches patches;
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
    std::size_t target_bytes_ = 0, state_bytes_ = 0;
    bool is_leaving_ = false, takes_patches_ = false, is_read_only_ = false;
    task_group telling_{executor_};        // sends the errors of watches that have ended
    std::shared_ptr<applicant const> who_; // null if the program does not authorize requests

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

    awaitable<void> reply(std::string text) {
        auto held = co_await take_turn();
        if (held) co_await send(text);
    }

    awaitable<void> refuse(std::string const& target, response a) {
        a.body.pop_back(); // remove the final newline
        return reply(begin_of(target) + ",\"error\":" + a.body + "}");
    }

    std::optional<std::string> patch_to(subscription& w, std::string_view state) {
        if (!takes_patches_ || w.is_over) return std::nullopt;
        state_bytes_ -= w.patches.bytes();
        auto patch = w.patches.to(state_bytes_ + state.size() <= states_max ? state : std::string_view());
        state_bytes_ += w.patches.bytes();
        return patch;
    }

    /// Sends one state. Returns false if the watch ends. Then `problem` may contain the reason.
    awaitable<bool> send_state(std::shared_ptr<subscription> w, response& problem) {
        auto held = co_await take_turn();
        if (!held) co_return false;
        w->is_sending = true;
        co_await stream_.async_wait(stream::socket::wait_write, as_result);
        auto text = begin_of(w->target) + ",\"state\":";
        auto const begin = text.size();
        co_await w->from->read(text);
        if (auto const patch = patch_to(*w, std::string_view(text).substr(begin)))
            text = begin_of(w->target) + ",\"patch\":" + *patch;
        text += '}';
        bool has_room = server_.has_room(text.size());
        if (!has_room) problem.problem(server::no_room());
        if (has_room && !w->is_over) co_await send(text);
        w->is_sending = false;
        co_return has_room && !w->is_over;
    }

    awaitable<void> send_states(std::shared_ptr<subscription> w, response& problem) {
        try {
            co_await w->from->begin();
            if (w->from->permitted_by()) w->work.spawn(check_again(w), shared_from_this());
            for (bool goes_on = true; goes_on;) {
                goes_on = co_await w->from->changed();
                if (!goes_on) throw boost::system::system_error(make_error_code(node_errc::stopped));
                goes_on = co_await send_state(w, problem);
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
            w->is_sending = false;
            end(w, problem);
        } catch (std::exception const&) { // cancelled, or no memory
            if (!w->is_over) close();
            w->work.cancel();
        }
    }

    awaitable<void> check_again(std::shared_ptr<subscription> w) {
        try {
            co_await w->from->permitted_by()->until_refused();
            response problem;
            problem.problem(permit::refusal());
            end(w, problem);
        } catch (std::exception const&) { // cancelled, or no memory
            if (!w->is_over) close();
        }
    }

    awaitable<void> tell_why(std::string target, response problem) {
        try {
            co_await refuse(target, std::move(problem));
        } catch (std::exception const&) { close(); }
    }

    /// Only the first call for a watch removes it, because the client may already have a new watch on its target.
    void end(std::shared_ptr<subscription> const& w, response const& problem = {}) {
        if (!std::exchange(w->is_over, true)) {
            state_bytes_ -= w->patches.bytes();
            target_bytes_ -= all_.erase(w->target) * w->target.size();
            if (!problem.body.empty()) telling_.spawn(tell_why(w->target, problem), shared_from_this());
        }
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

    refusal check_watch(boost::json::value const& message, std::string const& target) {
        auto members = message.is_object() ? message.get_object().size() : 0;
        auto reach = members ? message.get_object().if_contains("reach") : nullptr;
        if (target.empty() || members != 1u + (reach && reach->is_string()))
            return {400, R"(Send {"watch":"/v1/SPACE/TYPE/KEY"} or {"unwatch":"/v1/SPACE/TYPE/KEY"}.)"};
        if (all_.size() + telling_.running() >= watches_max || target_bytes_ + target.size() > targets_max)
            return {429, "One connection has at most 1,000 watches, whose targets have 1 MiB. Open another one."};
        return {};
    }

    awaitable<void> take(std::string_view text) {
        error_code ec;
        auto message = boost::json::parse(boost::json::string_view(text.data(), text.size()), ec);
        auto target = text_in(message, "watch"), over = text_in(message, "unwatch");
        bool is_admitted = server_.admit(*requests_);
        auto ping = message.is_object() && is_admitted ? message.get_object().if_contains("ping") : nullptr;
        if (ping) co_return co_await reply("{\"pong\":" + json_text(*ping) + "}");
        if (auto found = all_.find(over); found != all_.end()) end(std::shared_ptr(found->second));
        if ((!over.empty() && target.empty()) || all_.contains(target)) co_return;
        response a;
        auto w = std::make_shared<subscription>(executor_, target);
        if (auto why = is_admitted ? check_watch(message, target) : server::too_many_requests())
            a.problem(why);
        else
            w->from = server_.router().watch(target, text_in(message, "reach"), is_read_only_, who_, a);
        if (!w->from) co_return co_await refuse(target, a);
        all_[target] = w;
        target_bytes_ += target.size();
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

    /// Tells the client that the gateway stops. The connection ends when the client has answered.
    void say_goodbye() {
        is_leaving_ = true;
        if (!to_.is_open()) return; // run() calls this again when the handshake has ended
        to_.async_close(beast::websocket::close_code::going_away,
                        [self = shared_from_this()](error_code) { self->close(); });
    }

    awaitable<void> run(request const& q) {
        auto choose = [](beast::websocket::response_type& r) {
            r.set(beast::http::field::sec_websocket_protocol, "dunlin");
        };
        auto const offered = q.protocols();
        if (std::ranges::count(items_of(offered), "dunlin"))
            to_.set_option(beast::websocket::stream_base::decorator(choose));
        takes_patches_ = std::ranges::count(items_of(offered), "patches") > 0;
        is_read_only_ = server_.router().has_read_token(q);
        who_ = server_.router().applicant_of(q);
        ending at_the_end{*this};
        auto refused = co_await accept(q.header);
        if (is_leaving_) say_goodbye();
        beast::flat_buffer buffer;
        for (error_code ec = refused; !ec;) {
            auto [failed, n] = co_await to_.async_read(buffer, as_result);
            ec = failed;
            std::string_view text(static_cast<char const*>(buffer.cdata().data()), buffer.size());
            if (!ec) co_await take(text);
            buffer.clear();
            if (buffer.capacity() > 4096) buffer.shrink_to_fit();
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
    say_goodbye_ = [this, weak = std::weak_ptr(watches)] {
        auto alive = weak.lock();
        alive ? alive->say_goodbye() : close();
    };
    co_await watches->run(reader_.found());
}

} // namespace dunlin::web
