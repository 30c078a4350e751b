#include "lookup.hpp"
#include "../system.hpp"
#include "platform.hpp"
#include <algorithm>
#include <atomic>
#include <boost/asio/error.hpp>
#include <boost/asio/execution/context.hpp>
#include <boost/asio/execution/outstanding_work.hpp>
#include <boost/asio/execution_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/prefer.hpp>
#include <boost/asio/query.hpp>
#include <csignal>
#include <deque>
#include <map>
#include <netdb.h>
#include <system_error>
#include <thread>
#include <utility>

namespace dunlin {
namespace {

namespace asio = boost::asio;
using lookups = std::vector<std::shared_ptr<lookup>>;

/// Drops the waiting lookups when a context ends. Otherwise a thread would call into the destroyed context later.
class lookups_of_context : public asio::execution_context::service {
    std::mutex mutex_;
    std::vector<std::weak_ptr<lookup>> all_;

public:
    static asio::execution_context::id id;
    explicit lookups_of_context(asio::execution_context& context) : service(context) {}
    void add(std::shared_ptr<lookup> const& one) {
        std::lock_guard lock(mutex_);
        std::erase_if(all_, [](auto& old) { return old.expired(); });
        all_.push_back(one);
    }
    void shutdown() override {
        std::unique_lock lock(mutex_);
        auto all = std::exchange(all_, {});
        lock.unlock();
        for (auto& weak : all)
            if (auto one = weak.lock()) one->drop();
    }
};
asio::execution_context::id lookups_of_context::id;

/// Asks the system's resolver for the IP addresses of `host`. Returns an empty list if that fails.
lookup::addresses find_addresses(std::string const& host) {
    addrinfo hints{};
    hints.ai_socktype = SOCK_STREAM;
    addrinfo* first = nullptr;
    lookup::addresses found;
    if (::getaddrinfo(host.c_str(), nullptr, &hints, &first) != 0) return found;
    for (auto* at = first; at; at = at->ai_next) {
        asio::ip::tcp::endpoint endpoint;
        if (at->ai_addrlen > endpoint.capacity()) continue;
        std::copy_n(reinterpret_cast<char const*>(at->ai_addr), at->ai_addrlen,
                    reinterpret_cast<char*>(endpoint.data()));
        endpoint.resize(at->ai_addrlen);
        found.push_back(endpoint.address());
    }
    ::freeaddrinfo(first);
    return found;
}

class searches {
    std::mutex mutex_;
    std::map<std::string, lookups> waiting_; // for each host name, the lookups that wait for its addresses
    std::deque<std::string> line_;           // names that no thread looks up yet
    int threads_ = 0;
    unsigned const forks_ = forks(); // differs from forks() in a child process that inherited this object

public:
    /// Returns the one `searches` object of this process. It is never destroyed, because its threads may still run
    /// while the program exits. A forked process does not have these threads, so it gets a new object.
    static searches& all() {
        static std::atomic<searches*> now = new searches;
        if (now.load()->forks_ != forks()) now = new searches;
        return *now;
    }

    void add(std::string const& host, std::shared_ptr<lookup> one) {
        std::lock_guard lock(mutex_);
        auto& those = waiting_[host];
        those.push_back(std::move(one));
        if (those.size() > 1) return;
        line_.push_back(host);
        if (threads_ < lookup::threads_max) start_thread();
    }

private:
    lookups take(std::string const& host) { return std::move(waiting_.extract(host).mapped()); }

    void start_thread() {
        sigset_t all, before;
        sigfillset(&all);
        pthread_sigmask(SIG_SETMASK, &all, &before); // the new thread must not get signals that are for the program
        try {
            platform::start_thread([this] { run(); }).detach();
            ++threads_;
        } catch (std::system_error const&) {
            if (!threads_) answer_line();
        }
        pthread_sigmask(SIG_SETMASK, &before, nullptr);
    }

    /// Fails all queued lookups. It is called when no thread is running and none can be started.
    void answer_line() {
        for (auto& host : std::exchange(line_, {}))
            for (auto& one : take(host)) one->answer(asio::error::try_again, {});
    }

    void run() {
        std::unique_lock lock(mutex_);
        while (!line_.empty()) {
            auto host = std::move(line_.front());
            line_.pop_front();
            lock.unlock();
            auto found = find_addresses(host);
            lock.lock();
            auto error = found.empty() ? lookup::error_code(asio::error::host_not_found) : lookup::error_code();
            for (auto& one : take(host)) one->answer(error, found);
        }
        --threads_;
    }
};

} // namespace

std::shared_ptr<lookup> lookup::begin(asio::any_io_executor const& executor, std::string const& host, handler done) {
    auto one = std::make_shared<lookup>();
    auto work = asio::prefer(executor, asio::execution::outstanding_work.tracked);
    auto plain = asio::prefer(executor, asio::execution::outstanding_work.untracked);
    one->waiting_.emplace(waiting{std::move(plain), std::move(work), std::move(done)});
    asio::use_service<lookups_of_context>(asio::query(executor, asio::execution::context)).add(one);
    searches::all().add(host, one);
    return one;
}

void lookup::answer(error_code error, addresses found) {
    // The lock is held during post(), so that shutdown() of the context waits until the handler is posted.
    std::lock_guard lock(mutex_);
    if (!waiting_) return;
    auto to = std::exchange(waiting_, std::nullopt);
    // `work` keeps the io_context running. It is moved into the handler, so that it is released on the executor. If a
    // lookup thread released it, that could stop a context that was just restarted.
    auto call = [work = std::move(to->work), done = std::move(to->done), error, found = std::move(found)]() mutable {
        std::move(done)(error, std::move(found));
    };
    asio::post(to->executor, std::move(call));
}

void lookup::drop() {
    std::unique_lock lock(mutex_);
    auto dropped = std::exchange(waiting_, std::nullopt);
    lock.unlock();
}

} // namespace dunlin
