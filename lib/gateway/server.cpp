#include "server.hpp"
#include "../../net/explain.hpp"
#include "../../net/system/address.hpp"
#include "../node/node_body.hpp"
#include <boost/asio/as_tuple.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <fcntl.h>
#include <sys/resource.h>

namespace dunlin::web {

namespace asio = boost::asio;
using boost::system::error_code;

namespace {
constexpr std::chrono::seconds last_answers{5};       // how long stop() waits for running requests
constexpr std::chrono::seconds last_cancellations{1}; // and then for those that it has cancelled
constexpr int backlog = 1024;
constexpr std::size_t spare_max = 32;        // connections beyond the limit, so that probes get through
constexpr std::size_t files_kept = 256;      // open files for these, for peers, for the data file and for the program
constexpr std::size_t handshakes_least = 10; // lowest limit for TLS handshakes per second and address

/// Sets FD_CLOEXEC, so that programs that this process starts do not inherit the socket. Asio does not set this flag.
void keep_from_programs(int socket) { ::fcntl(socket, F_SETFD, FD_CLOEXEC); }

bool is_lack_of_room(error_code const& ec) {
    return ec == asio::error::no_descriptors || ec == asio::error::no_memory || ec == asio::error::no_buffer_space ||
           ec == boost::system::errc::too_many_files_open_in_system;
}
} // namespace

server::server(std::shared_ptr<node_body> node, gateway_options o)
    : options_(std::move(o)), node_(std::move(node)), clock_(node_->context.seams.clock), router_(node_, options_),
      executor_(node_->context.executor), acceptor_(executor_), ticks_(clock_.make_timer(executor_)),
      rest_(clock_.make_timer(executor_)), token_looks_(clock_.make_timer(executor_)), work_(executor_),
      spare_work_(executor_) {
    if (options_.has_tls()) certificate_.emplace(options_.tls_certificate(), options_.tls_key());
}

/// Without this limit, clients could take all open files, and then no peer could connect.
void server::fit_into_open_files() {
    rlimit files{};
    if (::getrlimit(RLIMIT_NOFILE, &files) != 0 || files.rlim_cur == RLIM_INFINITY) return;
    auto room = std::size_t(files.rlim_cur - std::min<rlim_t>(files_kept, files.rlim_cur / 2));
    if (room >= connections_max_) return;
    auto text = "the gateway takes only " + std::to_string(room) + " connections, not " +
                std::to_string(connections_max_) + ", because the process may open only " +
                std::to_string(files.rlim_cur) + " files; raise that limit with `ulimit -n " +
                std::to_string(connections_max_ + files_kept) + "`, or lower gateway_options::connections_max()";
    node_->context.alarm({alarm_kind::setting, text, severity::warning});
    connections_max_ = room;
}

void server::listen() {
    if (!router_.authorizes()) router_.guard().require_access_rule();
    auto at = parse_address(options_.listen());
    if (at.host == "localhost") at.host = "127.0.0.1";
    error_code ec;
    auto ip = asio::ip::make_address(at.host, ec);
    if (ec)
        throw boost::system::system_error(ec, "gateway_options.listen '" + options_.listen() + "' (use an IP address)");
    tcp::endpoint where(ip, at.port);
    try {
        acceptor_.open(where.protocol());
        keep_from_programs(acceptor_.native_handle());
        acceptor_.set_option(tcp::acceptor::reuse_address(true));
        acceptor_.bind(where);
        acceptor_.listen(backlog);
    } catch (boost::system::system_error const& e) {
        acceptor_.close(ec);
        throw boost::system::system_error(explained(e.code(), "gateway_options.listen '" + options_.listen() + "'"));
    }
    where = acceptor_.local_endpoint();
    address_ = address_text(where.address().to_string(), where.port());
    fit_into_open_files();
    work_.spawn(accept(), shared_from_this());
    // The result is ignored here, because the node itself reports a failed start as an alarm.
    asio::post(executor_, [node = node_] { node->start([](error_code) {}); });
}

awaitable<void> server::accept() {
    while (acceptor_.is_open()) {
        bool has_room = true;
        try {
            has_room = co_await accept_one();
        } catch (std::exception const&) { has_room = false; }   // no memory
        if (!has_room && acceptor_.is_open()) co_await pause(); // wait until some connections have ended
    }
}

/// False if the system has no room for another connection.
awaitable<bool> server::accept_one() {
    auto [ec, from] = co_await acceptor_.async_accept(asio::as_tuple(asio::use_awaitable));
    if (!ec) serve(std::move(from), {}, present_certificate());
    co_return !is_lack_of_room(ec);
}

/// The certificate for a new connection: read again if its files have changed and are usable.
certificate const* server::present_certificate() {
    if (!certificate_) return nullptr;
    auto& problem = certificate_->refresh();
    if (!problem.empty())
        node_->context.alarm(
            {alarm_kind::setting, problem + "; the gateway goes on with the old files", severity::error});
    return &*certificate_;
}

void server::follow_token_files() {
    if (router_.guard().files().empty() || stopping_) return;
    token_looks_->expires_after(std::chrono::seconds(1), [weak = weak_from_this()] {
        auto const alive = weak.lock();
        if (!alive) return;
        alive->follow_token_files();
        for (auto& file : alive->router_.guard().files()) alive->read_again(file);
    });
}

void server::reload() {
    for (auto& file : router_.guard().files()) {
        read_again(file);
        read_again(file); // only the second read drops tokens
    }
    present_certificate();
}

void server::read_again(token_file& file) {
    auto const before = file;
    file.read_again();
    if (file.problem() != before.problem()) {
        if (!before.problem().empty()) node_->context.alarm(end_of_alarm(alarm_kind::setting, before.problem()));
        if (!file.problem().empty()) node_->context.alarm({alarm_kind::setting, file.problem(), severity::error});
    }
    if (file.tokens() == before.tokens()) return;
    node_->context.alarm(
        {alarm_kind::event, "the gateway uses the changed tokens of '" + file.path() + "'", severity::note});
    for (auto& one : open_) {
        auto const secret = one.secret_in_use();
        if (std::ranges::binary_search(before.tokens(), secret) && !router_.guard().knows(secret)) one.revoke();
    }
}

/// Waits for a second.
awaitable<void> server::pause() {
    co_await asio::async_initiate<asio::use_awaitable_t<> const, void()>(
        [this](auto handler) {
            auto kept = std::make_shared<decltype(handler)>(std::move(handler));
            rest_->expires_after(std::chrono::seconds(1), [kept] { std::move (*kept)(); });
        },
        asio::use_awaitable);
}

void server::serve(tcp::socket from, std::string_view already_read, certificate const* with) {
    if (stopping_) return;
    keep_from_programs(from.native_handle());
    error_code gone;
    auto address = from.remote_endpoint(gone).address();
    if (gone) return;
    auto counter = counter_of(address);
    if (with && !admit_handshake(*counter)) return;
    auto one = std::make_shared<connection>(shared_from_this(), std::move(from), with, is_this_machine(address),
                                            std::move(counter));
    one->add(already_read);
    open_.push_back(*one);
    // The test is > and not >=, because accept() is one of the running tasks.
    if (work_.running() > connections_max_)
        add_spare(one);
    else
        work_.spawn(one->run(), one);
    if (!std::exchange(ticking_, true)) tick();
}

/// A probe sends its request at once. So closing the oldest spare connection leaves it enough time.
void server::add_spare(std::shared_ptr<connection> const& one) {
    std::erase_if(spare_, [](auto& weak) { return weak.expired(); });
    if (spare_.size() >= std::clamp<std::size_t>(connections_max_ / 4, 4, spare_max)) {
        spare_.front().lock()->close();
        spare_.pop_front();
    }
    one->be_spare();
    spare_.push_back(one);
    spare_work_.spawn(one->run(), one);
}

/// Runs once a second while there are connections, and lets each connection check its timeout.
void server::tick() {
    ++second_;
    for (auto it = open_.begin(); it != open_.end();) {
        auto& one = *it++;
        one.look(second_);
    }
    // Forget the request counters of addresses that have no open connection.
    std::erase_if(counters_, [](auto& c) { return c.second.use_count() == 1; });
    ticking_ = !open_.empty();
    if (ticking_)
        ticks_->expires_after(std::chrono::seconds(1), [weak = weak_from_this()] {
            if (auto alive = weak.lock()) alive->tick();
        });
}

std::shared_ptr<request_counter> server::counter_of(asio::ip::address const& from) {
    std::string name;
    if (from.is_v6() && !from.to_v6().is_v4_mapped()) {
        auto bytes = from.to_v6().to_bytes();
        name.assign(bytes.begin(), bytes.begin() + 8); // one user usually has a whole /64 network
    } else {
        auto v4 = from.is_v4() ? from.to_v4() : asio::ip::make_address_v4(asio::ip::v4_mapped, from.to_v6());
        auto bytes = v4.to_bytes();
        name.assign(bytes.begin(), bytes.end());
    }
    auto& known = counters_[name];
    if (!known) known = std::make_shared<request_counter>();
    return known;
}

refusal server::no_room() {
    return {503, "Too many clients are slow to take their answers. Try again later, or ask for less at once."};
}

refusal server::too_many_requests() { return {429, "This address has sent too many requests. Go on in a second."}; }

refusal server::too_many_connections() {
    return {503, "Too many connections are open. Try again later, or close some."};
}

void server::count_anew(request_counter& c) const {
    if (c.second != second_) c = {0, 0, second_};
}

bool server::admit(request_counter& c) const {
    count_anew(c);
    return ++c.requests <= options_.requests_max();
}

bool server::admit_handshake(request_counter& c) const {
    count_anew(c);
    return ++c.handshakes <= std::max(handshakes_least, options_.requests_max() / 200);
}

awaitable<void> server::stop() {
    stopping_ = true;
    error_code ignored;
    acceptor_.close(ignored);
    rest_->cancel();
    for (auto it = open_.begin(); it != open_.end();) {
        auto& one = *it++;
        one.finish();
    }
    auto const limit = clock_.make_timer(executor_);
    co_await work_.join(*limit, last_answers);
    drop();
    // Some waits ignore the cancellation: a shared save, or code of the program. Their requests keep this server alive.
    co_await work_.join(*limit, last_cancellations);
    co_await spare_work_.join(*limit, last_cancellations);
    for (auto& one : open_) one.close();
}

void server::drop() {
    stopping_ = true;
    error_code ignored;
    acceptor_.close(ignored);
    rest_->cancel();
    ticks_->cancel();
    token_looks_->cancel();
    work_.cancel();
    spare_work_.cancel();
}

} // namespace dunlin::web
