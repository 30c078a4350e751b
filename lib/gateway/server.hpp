// Server: listens on the port of a gateway, accepts connections, and enforces the limits on them.
#pragma once
#include "../../net/system/task_group.hpp"
#include "connection.hpp"
#include <boost/intrusive/list.hpp>
#include <map>

namespace dunlin::web {

/// Counts the requests from one IPv4 address, or from one IPv6 /64 network.
struct request_counter {
    std::size_t requests = 0, handshakes = 0; // how many arrived during `second`
    std::uint64_t second = 0;
};

class server : public std::enable_shared_from_this<server> {
public:
    using tcp = boost::asio::ip::tcp;

    server(std::shared_ptr<node_body> node, gateway_options o);

    /// Opens the port. Throws the system's error.
    void listen();
    std::string address() const { return address_; }
    /// Serves a connection from which another server may already have read some bytes. `with` is the TLS certificate,
    /// or null for a connection without TLS.
    void serve(tcp::socket from, std::string_view already_read = {}, certificate const* with = nullptr);
    /// Finishes the running requests, and closes all connections and the port.
    awaitable<void> stop();
    /// Closes everything at once.
    void drop();
    /// From now on, reads the token files each second.
    void follow_token_files();
    /// Reads the token files and the certificate now.
    void reload();

    gateway_options const& options() const { return options_; }
    web::router& router() { return router_; }
    response_writer& writer() { return writer_; }
    std::chrono::milliseconds now() const { return clock_.wall_now(); }
    std::uint64_t second() const { return second_; }
    any_io_executor const& executor() const { return executor_; }
    /// The memory that all connections together use for requests that are still arriving, and for unsent answers.
    std::size_t arriving_bytes = 0, unsent_bytes = 0;
    /// True if an answer of this size may stay in memory until the client reads it. Always true for a small answer.
    bool has_room(std::size_t bytes) const {
        return bytes <= 16 << 10 || unsent_bytes + bytes <= options_.unsent_max();
    }
    static refusal no_room();
    /// Counts a request. False if the address has sent too many in this second.
    bool admit(request_counter& c) const;
    /// Like admit(), but counts a TLS handshake, which takes much more time than a request.
    bool admit_handshake(request_counter& c) const;
    static refusal too_many_requests();
    static refusal too_many_connections();

private:
    gateway_options const options_;
    std::shared_ptr<node_body> node_;
    clock& clock_;
    web::router router_;
    response_writer writer_;
    any_io_executor executor_;
    std::optional<certificate> certificate_; // none: the port does not speak TLS
    tcp::acceptor acceptor_;
    std::string address_;
    std::unique_ptr<timer> ticks_, rest_, token_looks_;
    bool ticking_ = false, stopping_ = false;
    std::uint64_t second_ = 1;
    std::map<std::string, std::shared_ptr<request_counter>> counters_; // by address, shared by its connections
    boost::intrusive::list<connection, boost::intrusive::constant_time_size<false>> open_;
    /// The connections beyond the limit, oldest first. Some of them may have ended.
    std::deque<std::weak_ptr<connection>> spare_;
    std::size_t connections_max_ = options_.connections_max(); // or less, if the process may not open so many files
    task_group work_, spare_work_;

    awaitable<void> accept();
    awaitable<bool> accept_one();
    certificate const* present_certificate();
    awaitable<void> pause();
    void tick();
    void read_again(token_file& file);
    std::shared_ptr<request_counter> counter_of(boost::asio::ip::address const& from);
    void count_anew(request_counter& c) const;
    void fit_into_open_files();
    void add_spare(std::shared_ptr<connection> const& one);
};

} // namespace dunlin::web
