// Connection: reads HTTP requests from a socket and writes the answers, one after the other. A request takes this way:
//
//   bytes ──▶ request_reader ──▶ router::begin ──▶ answers, collected in one text ──▶ one write
//                                     │ if the request has to wait
//                                     └──▶ router::finish
//
// All requests that have arrived are answered before anything is written. A request has no timer of its own. Instead,
// the server checks every connection for timeouts once a second.
#pragma once
#include "input.hpp"
#include "memory_share.hpp"
#include "router.hpp"
#include "stream.hpp"
#include <boost/asio/as_tuple.hpp>
#include <boost/asio/awaitable.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/intrusive/list_hook.hpp>

namespace dunlin::web {

/// co_await returns the error instead of throwing it.
inline constexpr auto as_result = boost::asio::as_tuple(boost::asio::use_awaitable);

class server;
struct request_counter;

class connection final
    : public std::enable_shared_from_this<connection>,
      private part_sender,
      public boost::intrusive::list_base_hook<boost::intrusive::link_mode<boost::intrusive::auto_unlink>> {
public:
    /// `with` is the TLS certificate, or null for no TLS. `is_local` is true if the client is on this machine.
    /// `requests` counts the requests from the client's IP address.
    connection(std::shared_ptr<server> s, stream::socket from, certificate const* with, bool is_local,
               std::shared_ptr<request_counter> requests);
    ~connection();

    /// Marks a connection beyond the limit. It gets one answer, which is 503 unless it asks for a probe.
    void be_spare() { is_spare_ = true; }
    void close();
    /// Adds bytes that another server has already read from the socket. Call it before run().
    void add(std::string_view bytes);
    awaitable<void> run();
    /// Called once a second. Closes the socket if the client was silent for too long.
    void look(std::uint64_t second);
    /// Closes the socket as soon as the request that runs now is answered.
    void finish();
    /// The token of the request, watch or WebSocket that runs now. Empty if there is none.
    std::string secret_in_use() const;
    /// That token was removed. Closes the socket, unless a change waits for its answer.
    void revoke();

private:
    enum class phase { idle, receiving, answering, sending, watching, upgraded, closing, leaving };
    enum class step { read, go_on, wait, watch, upgrade, close };

    std::shared_ptr<server> server_;
    stream stream_;
    std::shared_ptr<request_counter> requests_;
    bool const is_local_;
    input input_;
    request_reader reader_;
    response response_;
    std::string output_;
    phase phase_ = phase::idle;
    std::uint64_t since_ = 0;        // the second in which the phase began, or the client last took bytes
    memory_share arriving_, unsent_; // the memory used by input_ and by output_
    bool last_ = false;              // the current request is the last one on this connection
    bool is_serving_ = false;        // the request of reader_ was admitted, and its answer is not complete
    bool is_revoked_ = false;        // its token was removed since
    bool is_spare_ = false, sends_parts_ = false;
    std::function<void()> say_goodbye_; // of a WebSocket: sends its close frame

    awaitable<void> answer_all();
    void enter(phase p);
    void enter_reading();
    step answer_arrived();
    step refuse(refusal const& why);
    bool count_memory();
    step begin_one();
    void limit_answer();
    void write_answer();
    bool send_now();
    awaitable<bool> send();
    awaitable<void> drain();
    void keep_unsent_small();
    // answer_parts.cpp
    awaitable<void> send_part() override;
    bool has_begun() const override { return sends_parts_; }
    void append_part();
    void end_parts();
    // event_stream.cpp
    awaitable<std::unique_ptr<feed>> begin_feed();
    awaitable<void> send_events(feed& from);
    awaitable<void> write_events(feed& from);
    // websocket.cpp
    awaitable<void> serve_websocket();
};

} // namespace dunlin::web
